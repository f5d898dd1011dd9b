package scan

import (
	"slices"

	"datapunk/executor/hash"
	"datapunk/planner/plan"
	"datapunk/types"
	"datapunk/types/vector"
)

// keyed is a column whose rows a join above may drop by its keys.
type keyed struct {
	columns
	place  int // in the output
	from   *plan.KeyFilter
	filter *hash.Filter // nil: the join has none, or it is no use
	exact  *hash.Filter // the filter if it is exact, also once it is no use for single rows
	early  bool         // conditions need the column
	few    bool         // it keeps few rows, as far as is known
	in     int
	kept   int
}

// sift drops the rows that no join above has a key for: before the conditions if there are few keys,
// else behind them.
func (s *Table) sift(before bool, buffer []int32) error {
	for n := range s.keyed {
		k := &s.keyed[n]
		if before && (k.early || k.few) || !before && !k.early && !k.few {
			if err := s.columnsOf(s.sel, k.numbers, k.of(s.batch)); err != nil {
				return err
			}
		}
		if k.filter == nil || k.few != before || len(s.sel) == 0 {
			continue
		}
		if len(s.hashes) < s.batch.N {
			s.hashes = make([]uint64, vector.Size)
		}
		in, out := len(s.sel), s.sel[:0]
		if s.batch.Sel == nil { // sel is everybody's
			out = writable(buffer)
		}
		s.sel = k.filter.Keep(s.batch.Cols[k.place], s.sel, s.hashes, out)
		s.batch.Sel = s.sel
		if k.in, k.kept = k.in+in, k.kept+len(s.sel); k.in > enough {
			if k.kept > k.in/8*7 {
				k.filter = nil
			}
			k.few = k.kept < k.in/4
		}
	}
	return nil
}

// enough rows tell whether a filter drops some.
const enough = 8 * vector.Size

// listen looks what the joins above have to say.
func (s *Table) listen() {
	for n := range s.keyed {
		k := &s.keyed[n]
		k.filter, k.in, k.kept = s.env.KeyFilters[k.from], 0, 0
		if k.few, k.exact = k.filter != nil, nil; k.few && k.filter.Exact() && numbered(s.node.Out[k.place].T) {
			k.exact = k.filter
		}
	}
}

// orderKeyFilters moves a filter before the previous one if it keeps a clearly smaller share of its rows.
func (s *Table) orderKeyFilters() {
	const minRows = vector.Size / 4
	for n := 1; n < len(s.keyed); n++ {
		a, b := &s.keyed[n-1], &s.keyed[n]
		if a.in > minRows && b.in > minRows && 1.25*float64(b.kept)*float64(a.in) < float64(a.kept)*float64(b.in) {
			*a, *b = *b, *a
		}
	}
}

// unmatched reports whether the zone map of a column shows that no row of the window has a key of a join above.
func (s *Table) unmatched() (bool, error) {
	for n := range s.keyed {
		k := &s.keyed[n]
		if k.exact == nil {
			continue
		}
		low, high, _, ok, err := s.segments.scan.Range(s.env.Context, int(k.numbers[0]), s.node.Out[k.place].T)
		if err != nil || ok && k.exact.Excludes(low, high) {
			return err == nil, err
		}
	}
	return false, nil
}

// withKeyBounds returns some bounds, and those that the keys of the joins above imply.
func (s *Table) withKeyBounds(bounds []bound) []bound {
	bounds = slices.Clip(bounds)
	for _, k := range s.keyed {
		if k.exact == nil {
			continue
		}
		t := s.node.Out[k.place].T
		low, high := k.exact.Range()
		bounds = append(bounds, bound{number: k.numbers[0], most: true, known: true, value: integerValue(t, low)},
			bound{number: k.numbers[0], least: true, known: true, value: integerValue(t, high)})
	}
	return bounds
}

func integerValue(t *types.Type, x int64) *vector.Vector {
	switch t.Phys {
	case types.Int16:
		return vector.Value(t, int16(x))
	case types.Int32:
		return vector.Value(t, int32(x))
	}
	return vector.Value(t, x)
}
