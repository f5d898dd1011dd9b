package session

import (
	"context"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/setting"
	"datapunk/server/auth/login"
	"datapunk/server/runtime/partitions"
	"datapunk/types"
)

// An automatic partition is created in a transaction of its own, so that other writers need not wait for the inserting one
// (decision 052). The deadlock detector does not know that the two belong together, so after partitionPatience the inserting
// transaction creates it itself. It does so at once if it has changed the table's definition.
const partitionPatience = 2 * time.Second

// createPartitionApart runs partitions.Create in another session, and reports whether that has committed.
func (s *Session) createPartitionApart(ctx context.Context, table types.OID, key int64) bool {
	c, err := s.snapshot()
	if err != nil || s.engine.Host == nil || s.engine.dryRun != nil || c.Relation(table).Persistence == desc.Temp {
		return false
	}
	if s.env.CatalogChanges != nil && s.env.CatalogChanges.Dirty() {
		if committed, _ := s.env.CatalogChanges.Since(0); committed.Relation(table) != s.env.CatalogChanges.Snapshot().Relation(table) {
			return false
		}
	}
	ctx, cancel := context.WithTimeout(ctx, partitionPatience)
	defer cancel()
	return s.engine.CommitPartition(ctx, partitions.Request{Database: s.env.Database.Name, Table: table, Key: key}) == nil
}

// CommitPartition creates an automatic partition in a separate session, and commits it.
func (e *Engine) CommitPartition(ctx context.Context, r partitions.Request) error {
	return ext.WithSession(ctx, e.Host, ext.Login{Database: r.Database, Application: "automatic partition"}, func(x ext.Session) error {
		return partitions.Create(x.Context(), &x.(extSession).s.envs.partitions, r.Table, r.Key)
	})
}

// addPartition creates the automatic partition for a key, in whichever transaction and on whichever node can.
func (s *Session) addPartition(ctx context.Context, table types.OID, key int64) error {
	if t := s.coordinated(); t != nil {
		return partitions.Ask(ctx, &s.envs.partitions, t.DB(), table, key)
	}
	if s.createPartitionApart(ctx, table, key) {
		return nil
	}
	return partitions.Create(ctx, &s.envs.partitions, table, key)
}

func (x *execution) missesPartition() bool {
	s := x.session
	return !s.isLatest(x.catalog) && s.kind != login.FragmentWorker && partitions.Missed(&s.envs.partitions, x.catalog, x.plan)
}

// dumpState implements systable.Env.Dump.
func (s *Session) dumpState() (_ *partitions.Dump, query string) {
	return &s.dump, s.backend.Status().Query
}

// noteDumped recognizes pg_dump by one of its settings too, since application_name can be overridden.
func (s *Session) noteDumped(n *pg.LockStmt) {
	if setting.ApplicationName.In(s) != "pg_dump" && setting.SynchronizeSeqscans.In(s) {
		return
	}
	if c, err := s.snapshot(); err == nil {
		s.dump.Add(c, n)
	}
}
