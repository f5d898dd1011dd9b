package session

import (
	"context"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/lastwrite"
	"datapunk/catalog/privilege"
	"datapunk/executor/distribution"
	"datapunk/executor/tally"
	"datapunk/kv"
	"datapunk/server/monitor/tablestats"
)

// recentCounts is the number of recent entries that count searches for one to merge with.
const recentCounts = 16

// count records a change in a table's row count.
func (s *Session) count(more tablestats.Delta) {
	floor := max(0, len(s.counts)-recentCounts)
	if k := len(s.savepoints); k > 0 {
		floor = max(floor, s.savepoints[k-1].counts) // entries before the savepoint must stay unchanged for a rollback
	}
	for i := len(s.counts) - 1; i >= floor; i-- {
		if c := &s.counts[i]; c.Storage == more.Storage {
			c.Rows, c.Changed = c.Rows+more.Rows, c.Changed+more.Changed
			return
		}
	}
	s.counts = append(s.counts, more)
}

// recount merges the entries since a released savepoint into the earlier ones, so that many subtransactions do not leave a long
// list.
func (s *Session) recount(since int) {
	later := s.counts[since:]
	s.counts = s.counts[:since]
	for _, c := range later { // count overwrites only entries that were already read
		s.count(c)
	}
}

// recordWrites notes the tables whose rows will not show the commit: those that have shrunk, at most once a second, and those that
// a transaction with DDL may have loaded. A failure must not prevent the commit, which may be freeing a full disk.
func (s *Session) recordWrites(ctx context.Context) error {
	hidden := func(d tablestats.Delta) bool { return d.Rows < 0 || d.Rows > 0 && s.env.CatalogChanges != nil }
	if !slices.ContainsFunc(s.counts, hidden) || s.engine.Follows() {
		return nil
	}
	c, err := s.snapshot()
	if err != nil {
		return nil
	}
	tolerance := time.Second
	if s.env.CatalogChanges != nil {
		tolerance = 0
	}
	for _, oid := range s.tally.Written() {
		r := c.Relation(oid)
		if r != nil && r.Persistence != desc.Temp && !privilege.Internal(c, oid) && !distribution.Placed(s.env.Txn, r) &&
			slices.ContainsFunc(s.counts, func(d tablestats.Delta) bool { return d.Storage == r.Storage && hidden(d) }) {
			_ = lastwrite.Record(ctx, s.env.Txn, s.env.Database.OID, oid, s.engine.Now().GoTime(), tolerance)
		}
	}
	return nil
}

// findDropped lists the tables that the transaction drops, also with their database.
func (s *Session) findDropped(context.Context) error {
	w := s.env.CatalogChanges
	if w == nil || !w.Dirty() {
		return nil
	}
	_, changed := w.Since(0)
	for _, id := range changed {
		switch {
		case w.Snapshot().Get(id.Class, id.OID) != nil:
		case id.Class == desc.ClassRelation:
			s.dropped = append(s.dropped, tally.ID{Database: s.env.Database.OID, Relation: id.OID})
		case id.Class == desc.ClassDatabase:
			c, err := s.engine.Catalog.Latest(id.OID)
			if err != nil {
				continue
			}
			for o := range c.All(desc.ClassRelation) {
				s.dropped = append(s.dropped, tally.ID{Database: id.OID, Relation: o.ID().OID})
			}
		}
	}
	return nil
}

// forgetWrites removes what recordWrites has noted of those tables. It follows the commit, since cells are not rolled back.
func (s *Session) forgetWrites() {
	if s.dropped == nil || s.engine.Follows() || s.engine.dryRun != nil {
		return
	}
	own := s.engine.DB.NewSession()
	defer own.Close()
	txn := own.Begin(kv.TxnOptions{})
	defer txn.Rollback()
	for _, id := range s.dropped {
		_ = lastwrite.Forget(s.engine.Context, txn, id.Database, id.Relation) // the drop has been committed
	}
}

// RetainStorages discards the row counts and row numbers of all storages that are not in live.
func (e *Engine) RetainStorages(live map[uint32]bool) {
	e.tables.Rows.Retain(live)
	e.rows.Retain(live)
}
