package scan

import (
	"sync/atomic"

	"datapunk/executor/tally"
)

// counting is what a scan knows of its counts. They belong to the index that is read, or to the table if
// there is none.
type counting struct {
	tally  tally.Relation
	begun  bool         // the scan itself is counted
	whole  *counting    // of the scan that a twin helps, which counts for both
	helped atomic.Int64 // rows that twins have read and that are not counted yet
}

// begin counts a scan when its first row is asked for: as PostgreSQL does, one for each key that is looked up.
func (s *Table) begin() {
	if s.begun {
		return
	}
	if s.begun = true; s.node.Cursor == "" {
		s.tally.Now().Scans += int64(len(s.spans))
	}
}

// read counts rows of the table or entries of the index.
func (s *Table) read(n int) {
	if s.node.Cursor != "" {
		return
	}
	s.entriesRead, s.stretches.rows = s.entriesRead+n, s.stretches.rows+n
	s.count(int64(n))
}

// count adds rows or entries to the cumulative statistics.
func (s *Table) count(n int64) {
	c := s.tally.Now()
	c.Read += n
	if s.node.Index != nil && s.index == nil { // the rows themselves are in the order of the key
		c.Fetched += n
	}
}

// gathered counts what twins have read, once they are done. That of a twin goes to the scan that it helps.
func (s *Table) gathered() {
	if s.whole != nil {
		c := s.tally.Now()
		s.whole.helped.Add(c.Read)
		c.Read = 0
	} else if s.helped.Load() > 0 {
		s.read(int(s.helped.Swap(0)))
	}
}
