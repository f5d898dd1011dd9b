package session

import (
	"datapunk/server/tablestats"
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

// RetainStorages forgets the row counts and row numbers of all others.
func (e *Engine) RetainStorages(live map[uint32]bool) {
	e.tables.Rows.Retain(live)
	e.rows.Retain(live)
}
