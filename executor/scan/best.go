package scan

import (
	"cmp"
	"slices"

	"datapunk/types/vector"
)

// A sort with a limit wants the best rows only. It tells the scan the worst one that it has so far, and blocks behind that are
// passed over. Where the best rows come last, as the newest of a log do, that is of no use: each block beats those before it. So a scan
// without conditions first looks at the ranges of all blocks, and finds a value that enough rows are sure to reach.

// ranked is between which places the rows of the window come in the sort's order: the less, the better. ok is false if that is not known.
// With nulls some rows may come behind last.
func (s *Table) ranked() (first, last int64, nulls, ok bool, err error) {
	best := s.node.Best
	number := int(s.node.Numbers[best.Place])
	least, greatest, _, ok, err := s.segments.scan.Range(s.env.Context, number, s.node.Out[best.Place].T)
	if !ok || err != nil {
		return 0, 0, false, false, err
	}
	nulls = s.segments.scan.Nulls(number)
	if best.Desc {
		least, greatest = ^greatest, ^least
	}
	return least, greatest, nulls, !nulls || !best.NullsFirst, nil
}

// beaten tells whether all rows of the window come behind enough others.
func (s *Table) beaten() (bool, error) {
	g := &s.segments
	if g.worst == nil {
		return false, nil
	}
	worst, known := g.worst.Get()
	if s.node.Best.Desc {
		worst = ^worst
	}
	if !known && !g.foreseen {
		return false, nil
	}
	first, _, _, ok, err := s.ranked()
	return ok && (known && first > worst || g.foreseen && first > g.reached), err
}

// foresee finds the place that enough rows of the span reach, and goes back to its beginning.
func (s *Table) foresee() error {
	g := &s.segments
	if g.foreseen = false; g.worst == nil || g.worst.Rows < 0 || len(s.conds)+len(s.keyed) > 0 {
		return nil
	}
	defer g.scan.Again(s.span)
	type block struct{ last, rows int64 }
	var blocks []block
	for {
		if err := cmp.Or(s.env.Interrupt(), g.scan.Next(s.env.Context, vector.Size)); err != nil {
			return err
		}
		if g.scan.N == 0 {
			break
		}
		if _, last, nulls, ok, err := s.ranked(); err != nil {
			return err
		} else if ok && !nulls {
			blocks = append(blocks, block{last, int64(g.scan.N)})
		}
	}
	slices.SortFunc(blocks, func(a, b block) int { return cmp.Compare(a.last, b.last) })
	rows := int64(0)
	for _, b := range blocks {
		if rows += b.rows; rows >= g.worst.Rows {
			g.reached, g.foreseen = b.last, true
			break
		}
	}
	return nil
}
