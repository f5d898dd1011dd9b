package files

import (
	"datapunk/ingest/format"
	"datapunk/types/vector"
)

// Dialect returns what was detected about the first file of a table, as options of its format, and its compression.
func Dialect(opened format.Table) (format.Options, error) {
	m := opened.(*table).members[0]
	first, err := m.table()
	if err != nil {
		return nil, err
	}
	options := format.Options{}
	if d, ok := first.(interface{ Dialect() format.Options }); ok {
		options = d.Dialect()
	}
	options["compression"] = m.compression
	return options, nil
}

// Scanner reads the parts of a table in order. It implements format.Rows and format.Traced.
type Scanner struct {
	Table      format.Table
	Columns    []int
	Conditions []format.Condition

	part  int // the next one
	rows  format.Rows
	batch vector.Batch
}

// Scan returns a Scanner of all columns.
func Scan(t format.Table) *Scanner {
	s := &Scanner{Table: t}
	for i, c := range t.Columns() {
		s.Columns, s.batch.Cols = append(s.Columns, i), append(s.batch.Cols, vector.New(c.Type, 1))
	}
	return s
}

// Next implements format.Rows.
func (s *Scanner) Next(out []*vector.Vector, max int) (n int, err error) {
	for s.rows != nil || s.part < s.Table.Parts() {
		if s.rows == nil {
			if s.rows, err = s.Table.Read(s.part, s.Columns, s.Conditions); err != nil {
				return 0, err
			}
			s.part++
		}
		if n, err = s.rows.Next(out, max); n > 0 || err != nil {
			return n, err
		}
		s.rows.Close()
		s.rows = nil
	}
	return 0, nil
}

// Batch returns the next rows of a Scanner that Scan has made, or nil at the end. They are valid until the next call.
func (s *Scanner) Batch(max int) (_ *vector.Batch, err error) {
	const maxValues = 1 << 20
	max = min(max, 1+maxValues/(1+len(s.Columns)))
	for _, v := range s.batch.Cols {
		v.Init(v.Type, max)
	}
	if s.batch.N, err = s.Next(s.batch.Cols, max); s.batch.N == 0 || err != nil {
		return nil, err
	}
	return &s.batch, nil
}

// Origins implements format.Traced.
func (s *Scanner) Origins() func(int) format.Origin { return s.rows.(format.Traced).Origins() }

// Close also closes the table's files. Another Scanner opens them again.
func (s *Scanner) Close() {
	if s.rows != nil {
		s.rows.Close()
		s.rows = nil
	}
	s.Table.Close()
}
