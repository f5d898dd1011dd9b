package scan

import (
	"datapunk/index/column"
	"datapunk/types/vector"
)

// rowSource reads spans of the table's rows in key order: a sequential scan, or a range scan of the primary key.
type rowSource struct {
	*scanContext
	in      *spanReader
	stored  *storedRows
	fetcher *rowFetcher
	out     *projector
}

func (s *rowSource) next() (bool, error) {
	n, err := s.in.next()
	if n == 0 || err != nil {
		return false, err
	}
	rows := &s.in.rows
	if s.out.reset(n); s.node.DistinctPrefix > 0 {
		return true, s.firstRows()
	} else if s.budget == 1 && n == 1 && !s.readAhead {
		s.out.currentKey = append(s.out.currentKey[:0], rows.Key(0)...)
		s.fetcher.reset()
		s.fetcher.found(s.out.currentKey, rows.Value(0))
		return true, s.fetcher.decode()
	}
	s.stored.raw = s.stored.raw[:0]
	for i := range n {
		s.stored.raw = append(s.stored.raw, rows.Value(i))
	}
	return true, s.stored.project(rows.Key)
}

// firstRows decodes those of the rows that a loose scan needs.
func (s *rowSource) firstRows() error {
	rows, loose := &s.in.rows, &s.in.loose
	s.stored.raw, loose.admitted = s.stored.raw[:0], loose.admitted[:0]
	for i := range rows.Len() {
		if s.in.admits(i) {
			s.stored.raw = append(s.stored.raw, rows.Value(i))
		}
	}
	if len(s.stored.raw) == 0 {
		return s.out.filterRows(0)
	}
	err := s.stored.project(func(i int) []byte { return rows.Key(loose.admitted[i]) })
	s.in.notePassed(len(s.stored.raw))
	return err
}

// storedRows implements rowSet for rows in the row store's encoding, as opposed to column segments.
type storedRows struct {
	*scanContext
	out  *projector
	raw  [][]byte
	tids *tidLookup // nil unless the ctid of a table with a primary key is read
}

// project decodes and filters the rows in s.raw into the scan's output batch. key returns the storage key of row i, for
// scans that output it or cache it by ctid.
func (s *storedRows) project(key func(i int) []byte) error {
	if err := s.out.project(s, &s.out.decodePlan, s.out.selectAll(len(s.raw))); err != nil {
		return err
	}
	if s.tids != nil {
		s.tids.cacheTIDs(s.raw, s.out.sel, key)
	}
	if s.node.RowMark {
		marks := s.out.rowMarks()
		for _, i := range s.out.sel {
			marks.SetBytes(int(i), key(int(i)))
		}
	}
	return nil
}

func (s *storedRows) decode(sel []int32, numbers []int16, out []*vector.Vector) error {
	return s.table.DecodeRows(s.overflow(), s.raw, sel, numbers, out)
}

func (*storedRows) readPath(_ *column.Path, _ *vector.Vector, sel []int32) ([]int32, error) {
	return sel, nil
}

func (*storedRows) allMatch(*stage) bool { return false }
