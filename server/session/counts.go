package session

import (
	"datapunk/catalog/desc"
	"datapunk/executor/tally"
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

// Forget drops what is known of storages that are gone, since nobody asks for them again. One that a
// transaction has just made may go too: it is guessed anew.
func (e *Engine) Forget() {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return
	}
	live, there, functions := map[uint32]bool{}, map[tally.ID]bool{}, map[tally.ID]bool{}
	for d := range shared.All(desc.ClassDatabase) {
		database := d.ID().OID
		snapshot, err := e.Catalog.Latest(database)
		if err != nil {
			return
		}
		for o := range snapshot.All(desc.ClassRelation) {
			live[o.(*desc.Relation).Storage], there[tally.ID{Database: database, Relation: o.ID().OID}] = true, true
		}
		for o := range snapshot.All(desc.ClassProc) {
			functions[tally.ID{Database: database, Relation: o.ID().OID}] = true
		}
	}
	e.tables.Rows.Retain(live)
	e.rows.Retain(live)
	e.stats.Tally.Forget(func(id tally.ID) bool { return !there[id] })
	e.stats.Tally.ForgetCalls(func(id tally.ID) bool { return !functions[id] })
}
