package session

import (
	"context"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/lastwrite"
	"datapunk/catalog/privilege"
	"datapunk/executor/distribution"
	"datapunk/server/monitor/tablestats"
)

// recentCounts is how many tables may be written in turn without lengthening the list of counts.
const recentCounts = 16

// count notes rows that the transaction has written.
func (s *Session) count(more tablestats.Delta) {
	floor := max(0, len(s.counts)-recentCounts)
	if k := len(s.savepoints); k > 0 {
		floor = max(floor, s.savepoints[k-1].counts) // what a savepoint may go back to is not added to
	}
	for i := len(s.counts) - 1; i >= floor; i-- {
		if c := &s.counts[i]; c.Storage == more.Storage {
			c.Rows, c.Changed = c.Rows+more.Rows, c.Changed+more.Changed
			return
		}
	}
	s.counts = append(s.counts, more)
}

// recount joins what was noted since a savepoint that is released with what was before, so that many
// blocks leave no long list.
func (s *Session) recount(since int) {
	later := s.counts[since:]
	s.counts = s.counts[:since]
	for _, c := range later { // of which count writes over those that were read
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

// RetainStorages forgets the row counts and row numbers of all others.
func (e *Engine) RetainStorages(live map[uint32]bool) {
	e.tables.Rows.Retain(live)
	e.rows.Retain(live)
}
