package window

import (
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// keys compares rows for equality in some columns.
type keys struct {
	columns []int
	compare []kernel.Compare
	whole   bool // all keys are 32- or 64-bit integers, and can be compared bitwise
}

// newKeys prepares to compare expressions. column returns the column that holds one.
func newKeys(list []expr.Expr, column func(expr.Expr) int) keys {
	k := keys{columns: sliceutil.Map(list, column), whole: true}
	for _, e := range list {
		k.compare = append(k.compare, kernel.Comparer(e.Type(), e.Collation()))
		k.whole = k.whole && (e.Type().Phys == types.Int32 || e.Type().Phys == types.Int64)
	}
	return k
}

// same reports whether row i of a and row j of b have equal keys. Two nulls count as equal.
func (k *keys) same(a []*vector.Vector, i int, b []*vector.Vector, j int) bool {
	for n, compare := range k.compare {
		x, y := a[k.columns[n]], b[k.columns[n]]
		xn, yn := x.Null(i), y.Null(j)
		switch {
		case xn || yn:
			if xn != yn {
				return false
			}
		case k.whole && x.Phys() == types.Int32:
			if vector.Of[int32](x)[x.Index(i)] != vector.Of[int32](y)[y.Index(j)] {
				return false
			}
		case compare(x, i, y, j) != 0:
			return false
		}
	}
	return true
}

// run returns the number of leading rows of sel that equal the first.
func (k *keys) run(cols []*vector.Vector, sel []int32) int {
	if !k.whole || slices.ContainsFunc(k.columns, func(c int) bool { return cols[c].Const || len(cols[c].Nulls) > 0 }) {
		n := 1
		for n < len(sel) && k.same(cols, int(sel[n-1]), cols, int(sel[n])) {
			n++
		}
		return n
	}
	// Test all keys on a few rows first, then on more, since the first key alone may stay equal for a long time.
	for from, to := 0, min(8, len(sel)); ; from, to = to-1, min(4*to, len(sel)) {
		some := sel[from:to]
		for _, c := range k.columns {
			if v := cols[c]; v.Phys() == types.Int32 {
				some = leading(vector.Of[int32](v), some)
			} else {
				some = leading(vector.Of[int64](v), some)
			}
		}
		if end := from + len(some); end < to || to == len(sel) {
			return end
		}
	}
}

// leading returns the longest prefix of sel whose rows all have the same value.
func leading[T comparable](values []T, sel []int32) []int32 {
	first := values[sel[0]]
	for n, i := range sel {
		if values[i] != first {
			return sel[:n]
		}
	}
	return sel
}

// markChanges sets changed[k] where row sel[k] differs from the row before it.
func (k *keys) markChanges(cols []*vector.Vector, sel []int32, changed []bool) {
	for n, compare := range k.compare {
		switch v := cols[k.columns[n]]; {
		case v.Const:
		case len(v.Nulls) == 0 && v.Phys() == types.Int32:
			markChanges(vector.Of[int32](v), sel, changed)
		case len(v.Nulls) == 0 && v.Phys() == types.Int64:
			markChanges(vector.Of[int64](v), sel, changed)
		default:
			for at := 1; at < len(sel); at++ {
				if i, j := int(sel[at-1]), int(sel[at]); !changed[at] {
					a, b := v.Nulls.Get(i), v.Nulls.Get(j)
					changed[at] = a != b || !a && compare(v, i, v, j) != 0
				}
			}
		}
	}
}

func markChanges[T comparable](values []T, sel []int32, changed []bool) {
	for k := 1; k < len(sel); k++ {
		differs := values[sel[k]] != values[sel[k-1]]
		changed[k] = changed[k] || differs
	}
}
