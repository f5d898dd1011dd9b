package sort

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/types/vector"
)

var _ op.Divisible = (*Sort)(nil)

// Divide is op.Divisible's, for rows that were sorted in memory and are not given yet. Rows that agree in the first keys
// are in one part.
func (s *Sort) Divide(ask op.Ask) (*op.Parts, error) {
	t := s.sorter
	if t == nil || s.pieces != nil || t.merge != nil || t.at > 0 || ask.Together > len(s.keys) {
		return nil, nil
	}
	n, workers, release := s.env.Session.Spread(kv.Span{}, ask.Cost)
	if workers == 0 {
		return nil, nil
	}
	keys, cols := s.keys[:ask.Together], t.keyColumns(t.rows)
	p := &op.Parts{Workers: workers, Release: release}
	for from, rows := 0, len(t.order); from < rows; {
		last := t.order[min(from+max(rows/n, 1), rows)-1]
		behind, _ := slices.BinarySearchFunc(t.order[from:], last, func(row, last int32) int {
			for k := range keys {
				if order := keys[k].Order(cols[k], int(row), int(last)); order != 0 {
					return order
				}
			}
			return -1 // the search is for the first row that differs
		})
		p.Spans, from = append(p.Spans, op.Stretch(from, from+behind)), from+behind
	}
	if len(p.Spans) < 2 {
		release()
		return nil, nil
	}
	t.at = len(t.order)
	return p, nil
}

// Twin is op.Divisible's.
func (s *Sort) Twin(*op.Env) (op.Twin, error) {
	t := &twin{rows: &vector.Batch{Cols: s.sorter.rows.Cols[:s.width], N: s.sorter.rows.N}, order: s.sorter.order}
	t.Into(nil)
	return t, nil
}

// twin gives copies of sorted rows, which the others read too.
type twin struct {
	rows        *vector.Batch
	order, left []int32
	out         *vector.Batch
}

func (t *twin) Take(part kv.Span) {
	from, to := op.Ends(part)
	t.left = t.order[from:to]
}

func (t *twin) Into(b *vector.Batch) *vector.Batch {
	if b == nil {
		b = t.rows.Like()
	}
	t.out = b
	return b
}

func (t *twin) Next(budget int) (*vector.Batch, error) {
	n := vector.Fit(min(budget, vector.Size, len(t.left)), t.rows)
	if n == 0 {
		return nil, nil
	}
	for k, v := range t.out.Cols {
		v.Init(v.Type, n)
		v.Take(t.rows.Cols[k], t.left[:n], true)
	}
	t.out.N, t.left = n, t.left[n:]
	return t.out, nil
}

func (*twin) Open() error { return nil }
func (*twin) Close()      {}
