package session

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// An automatic partition is created in a transaction of its own, so that other writers need not wait for the inserting one
// (decision 052). The deadlock detector does not know that the two belong together, so after partitionPatience the inserting
// transaction creates it itself. It does so at once if it has changed the table's definition.
const partitionPatience = 2 * time.Second

// Extend implements table.Entered.
func (e *entered) Extend(table *desc.Relation, key int64) error {
	s, ctx := e.x.session, e.x.env.Context
	if s.standby.coordinates {
		if err := s.requestPartition(ctx, table.OID, key); err != nil {
			return err
		}
	} else if !s.createPartitionApart(ctx, table.OID, key) {
		if err := s.createPartition(ctx, table.OID, key); err != nil {
			return err
		}
	}
	now, err := s.snapshot()
	if err == nil {
		e.Snapshot = now
	}
	return err
}

// missesPartition reports whether a table has got an automatic partition between planning and taking the snapshot. The statement
// would then see only a part of the transaction that wrote there.
func (x *execution) missesPartition() bool {
	if x.session.engine.Catalog.Version() == x.catalog.Version() || x.session.kind == fragmentWorker {
		return false
	}
	return slices.ContainsFunc(x.plan.Uses, func(u logical.Use) bool {
		planned := x.catalog.Relation(u.Relation)
		if planned == nil || !partition.Automatic(planned) {
			return false
		}
		now, err := x.session.snapshot()
		return err == nil && now.Relation(u.Relation) != nil && len(now.Relation(u.Relation).Children) > len(planned.Children)
	})
}

// createPartitionApart runs createPartition in another session, and reports whether that has committed.
func (s *Session) createPartitionApart(ctx context.Context, table types.OID, key int64) bool {
	c, err := s.snapshot()
	if err != nil || s.engine.Host == nil || s.engine.dryRun != nil || c.Relation(table).Persistence == desc.Temp {
		return false
	}
	if s.writer != nil && s.writer.Dirty() {
		if committed, _ := s.writer.Since(0); committed.Relation(table) != s.writer.Snapshot().Relation(table) {
			return false
		}
	}
	ctx, cancel := context.WithTimeout(ctx, partitionPatience)
	defer cancel()
	return s.engine.commitPartition(ctx, partitionRequest{s.database.Name, table, key}) == nil
}

func (e *Engine) commitPartition(ctx context.Context, r partitionRequest) error {
	return ext.WithSession(ctx, e.Host, ext.Login{Database: r.Database, Application: "automatic partition"}, func(x ext.Session) error {
		return x.(extSession).s.createPartition(x.Context(), r.Table, r.Key)
	})
}

// createPartition creates the partition for a key, unless it exists by now. DDL hooks see that, and event triggers do not.
func (s *Session) createPartition(ctx context.Context, oid types.OID, key int64) error {
	w, err := s.changes()
	if err != nil {
		return err
	}
	if w.Snapshot().Relation(oid) == nil { // the coordinator that asks has lost its locks
		return pgerr.New(pgerr.TRSerializationFailure, "the table was dropped concurrently")
	}
	defer s.forConstraint(desc.Superuser)()
	x := s.ddl(ctx, w)
	if err := x.BeginPartition(w.Snapshot().Relation(oid)); err != nil {
		return err
	}
	c := w.Snapshot()
	table := c.Relation(oid)
	width, err := partition.WidthOf(table)
	if err != nil {
		return err
	}
	keys, missing := width.Missing(c, table, key)
	if !missing {
		return nil
	}
	reset, err := s.vars.OverrideAll([]string{"DateStyle=ISO", "default_tablespace="}, nil)
	if err != nil {
		return err
	}
	defer reset()
	literal := func(n int64) string {
		v := vector.New(width.Type, 1)
		partition.SetInteger(v, 0, n)
		return "'" + string(format.AppendText(nil, &s.format, v, 0)) + "'"
	}
	from, to := "MINVALUE", "MAXVALUE"
	if keys.First != math.MinInt64 {
		from = literal(keys.First)
	}
	if keys.Last != math.MaxInt64 {
		to = literal(keys.Last + 1)
	}
	schema := ext.QuoteName(c.Schema(table.Schema).Name)
	if table.Persistence == desc.Temp {
		schema = "pg_temp"
	}
	sql := fmt.Sprintf("CREATE TABLE %s.%s PARTITION OF %[1]s.%[3]s FOR VALUES FROM (%s) TO (%s)",
		schema, ext.QuoteName(x.PartitionName(table, width.Suffix(keys))), ext.QuoteName(table.Name), from, to)
	list, err := parser.Parse(sql)
	if err != nil {
		return err
	}
	_, err = s.withDDLHooks(ctx, sql, list[0].Node, func() (string, error) {
		change, err := ddlbind.New(s.binder(sql, c, nil, false)).Bind(list[0].Node)
		if err != nil {
			return "", err
		}
		return change.Tag(), x.Run(change)
	})
	return err
}

// A SERIALIZABLE reader has also read the partitions that do not exist yet. Each partition has a marker key in the empty storage
// of its parent: a statement reads those after the newest partition, and a writer touches that of its partition.
func partitionMarker(parent *desc.Relation, child types.OID) []byte {
	return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, kv.StorageID(parent.Storage)), uint32(child))
}

func (x *execution) readFuturePartitions(ctx context.Context) error {
	for _, u := range x.plan.Uses {
		r := x.catalog.Relation(u.Relation)
		if r == nil || !partition.Automatic(r) {
			continue
		}
		var newest types.OID
		for _, child := range r.Children {
			newest = max(newest, child)
		}
		scan := x.view.Scan(kv.Span{Start: partitionMarker(r, newest+1), End: partitionMarker(r, math.MaxUint32)}, kv.ScanOptions{})
		err := scan.Next(ctx, new(kv.Batch), 1)
		if scan.Close(); err != nil {
			return err
		}
	}
	return nil
}

func (e *entered) touchMarker(child types.OID) error {
	txn, r := e.x.session.txn, e.Relation(child)
	if txn.Options().Isolation != kv.Serializable || r.Bound == nil || !partition.Automatic(e.Relation(r.Parents[0])) {
		return nil
	}
	mark := txn.Savepoint()
	return errors.Join(txn.Put(partitionMarker(e.Relation(r.Parents[0]), child), nil), txn.RollbackTo(mark))
}
