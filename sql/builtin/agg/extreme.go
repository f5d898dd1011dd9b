package agg

import (
	"cmp"
	"math"

	"datapunk/internal/optimization"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/builtin/order"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/datetime"
	"datapunk/types/kernel"
	"datapunk/types/numeric"
	"datapunk/types/record"
	"datapunk/types/vector"
)

func extremes(t function.Table) {
	for _, name := range []string{"int2", "int4", "int8", "float4", "float8", "numeric", "text", "bpchar", "date", "time",
		"timetz", "timestamp", "timestamptz", "interval", "oid", "tid", "anyarray", "anyenum", "pg_lsn", "xid8", "inet", "money", "bytea"} {
		t["min("+name+")"] = agg(func(c *function.Call) function.Aggregator { return newExtreme(c, -1) })
		t["max("+name+")"] = agg(func(c *function.Call) function.Aggregator { return newExtreme(c, 1) })
	}
	t["min(record)"] = agg(func(c *function.Call) function.Aggregator { return newRecordExtreme(c, -1) })
	t["max(record)"] = agg(func(c *function.Call) function.Aggregator { return newRecordExtreme(c, 1) })
	t["any_value(anyelement)"] = agg(func(c *function.Call) function.Aggregator {
		// If all values compare equal, the first one stays.
		equal := func(*vector.Vector, int, *vector.Vector, int) int { return 0 }
		return &extreme{compare: equal, best: vector.New(c.Args[0], 1), limit: firstLimit}
	})
}

// newRecordExtreme is min or max of records, whose comparison fails for fields that have no order or differ in type.
func newRecordExtreme(c *function.Call, want int) function.Aggregator {
	a := &extreme{want: want, keepsLast: true, best: vector.New(c.Args[0], 1), limit: firstLimit}
	a.compare = func(x *vector.Vector, i int, y *vector.Vector, j int) (result int) {
		if a.err == nil {
			result, a.err = order.Records(c, y.Bytes(j), x.Bytes(i))
		}
		return -result
	}
	if t := c.Args[0].Root(); t.Kind == types.Composite {
		return &rowExtreme{a, t.Fields}
	}
	return a
}

// rowExtreme is min or max of a composite type. The result is an anonymous record, which must carry the field names itself.
type rowExtreme struct {
	*extreme
	fields []types.Field
}

func (a *rowExtreme) Merge(other function.Aggregator, from, to int) error {
	return a.extreme.Merge(other.(*rowExtreme).extreme, from, to)
}

func (a *rowExtreme) Result(first, n int, out *vector.Vector) error {
	var list []string
	byOID := map[types.OID]*types.Type{}
	for _, f := range a.fields {
		byOID[f.Type.OID] = f.Type
		list = append(list, f.Name)
	}
	names := record.NewNames(list)
	for i := range n {
		if a.best.Null(first + i) {
			out.SetNull(i)
			continue
		}
		fields, err := record.Decode(a.best.Bytes(first+i), func(oid types.OID) *types.Type { return cmp.Or(byOID[oid], types.Builtin(oid)) })
		if err != nil {
			return err
		}
		out.SetBytes(i, record.AppendNamed(nil, names, fields, 0))
	}
	return nil
}

func newExtreme(c *function.Call, want int) function.Aggregator {
	t := c.Args[0].Root()
	switch t.Phys {
	case types.Int16:
		return &extremeOf[int16]{want: want, compare: cmp.Compare[int16]}
	case types.Int32:
		return &extremeOf[int32]{want: want, compare: cmp.Compare[int32]}
	case types.Int64:
		if t == types.Xid8 || t == types.PgLSN {
			return &extremeOf[uint64]{want: want, compare: cmp.Compare[uint64]}
		}
		return &extremeOf[int64]{want: want, compare: cmp.Compare[int64]}
	case types.Float32:
		return &extremeOf[float32]{want: want, zeros: true, compare: func(a, b float32) int { return compareZeros(float64(a), float64(b)) }}
	case types.Float64:
		return &extremeOf[float64]{want: want, zeros: true, compare: compareZeros}
	}
	return &extreme{same: t.Phys == types.Bool || t == types.Bytea || t == types.Text && !collate.Loose(uint32(c.Collation)),
		total: true, want: want, keepsLast: t != types.BPChar, compare: kernel.Comparer(c.Args[0], c.Env.OrderCollation(t, c.Collation)),
		undecided: c.Collation == types.NoCollation, plain: !c.Env.Uses(optimization.BatchKernels), best: vector.New(c.Args[0], 1), limit: firstLimit}
}

// compareZeros has -0 before 0, so that the answer does not depend on which of them comes first.
func compareZeros(a, b float64) int {
	if a == 0 && b == 0 {
		return int(math.Float64bits(b)>>63) - int(math.Float64bits(a)>>63)
	}
	return loop.CompareFloats(a, b)
}

// extremeOf is min (-1) and max (1) of numbers.
type extremeOf[T int16 | int32 | int64 | uint64 | float32 | float64] struct {
	orderless
	concurrent
	want    int
	zeros   bool // there are two
	compare func(a, b T) int
	best    []T
	some    []bool
	rows    []int32 // scratch
}

// extremeValue returns the greatest of some numbers if want is positive, and otherwise the least. It returns NaN if one is.
func extremeValue[T cmp.Ordered](values []T, sel []int32, want int) T {
	best := values[sel[0]]
	if want > 0 {
		for _, i := range sel {
			best = max(best, values[i])
		}
		return best
	}
	for _, i := range sel {
		best = min(best, values[i])
	}
	return best
}

func (a *extremeOf[T]) Grow(n int) { a.best, a.some = grow(a.best, n), grow(a.some, n) }

func (a *extremeOf[T]) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	values, nulls, mask := vector.Of[T](args[0]), args[0].Nulls, args[0].Mask()
	if len(a.best) == 1 && mask != 0 {
		if len(nulls) > 0 {
			a.rows = nulls.Without(sel, a.rows)
			sel, nulls = a.rows, nil
		}
		if len(sel) > 0 {
			if best := extremeValue(values, sel, a.want); !math.IsNaN(float64(best)) {
				values, sel = []T{best}, vector.Sequence(nil, 1)
			}
		}
	}
	for k, i := range sel {
		j, g := int(i)&mask, groups[k]
		x := values[j]
		// NaN fails both tests and takes the slow way.
		if a.some[g] && (a.want > 0 && x < a.best[g] || a.want < 0 && x > a.best[g] || x == a.best[g] && (x != 0 || !a.zeros)) || nulls.Get(j) {
			continue
		}
		if !a.zeros || !a.some[g] || a.compare(x, a.best[g])*a.want > 0 {
			a.best[g], a.some[g] = x, true
		}
	}
	return nil
}

func (a *extremeOf[T]) Merge(other function.Aggregator, from, to int) error {
	o := other.(*extremeOf[T])
	if o.some[from] && (!a.some[to] || a.compare(o.best[from], a.best[to])*a.want > 0) {
		a.best[to], a.some[to] = o.best[from], true
	}
	return nil
}

func (a *extremeOf[T]) Result(first, n int, out *vector.Vector) error {
	copy(vector.Of[T](out), a.best[first:first+n])
	for i := range n {
		if !a.some[first+i] {
			out.SetNull(i)
		}
	}
	return nil
}

func (a *extremeOf[T]) Size() int { return 9 * len(a.best) }

// firstLimit is the size of the replaced values at which they are first discarded.
const firstLimit = 1 << 20

// extreme is min and max by a type's order. Values replaced stay in best's heap
// until it passes limit.
type extreme struct {
	same         bool // equal values look alike
	total        bool // compare cannot fail
	keepsLast    bool // of equal values, as PostgreSQL does for all types but character
	undecided    bool // there is no collation, so that a second value is an error
	plain        bool // batch-kernels is disabled
	want         int
	compare      kernel.Compare
	best         *vector.Vector
	n            int
	limit        int
	err          error   // the first failure of compare
	rows, groups []int32 // scratch
}

// Orderless reports whether it does not matter which of equal values is kept.
func (a *extreme) Orderless() bool { return a.same }

// beats reports whether row i of v replaces the value of a group.
func (a *extreme) beats(v *vector.Vector, i, group int) bool {
	return a.compare(v, i, a.best, group)*a.want >= a.Margin()
}

// Margin implements function.Extreme.
func (a *extreme) Margin() int {
	if a.keepsLast && !a.same {
		return 0
	}
	return 1
}

// Associative implements function.Associative: Add and Merge choose alike among equal values.
func (a *extreme) Associative() bool { return a.total }

func (a *extreme) Grow(n int) {
	if n <= a.n {
		return
	}
	a.best.Grow(n)
	for ; a.n < n; a.n++ {
		a.best.SetNull(a.n)
	}
}

func (a *extreme) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	v := args[0]
	switch _, _, scaled := v.Scaled(); {
	case a.plain:
	case a.want != 0 && v.Phys() == types.Interval:
		sel = addValues(a, groups, v, sel, datetime.Interval.Cmp)
	case a.want != 0 && v.Phys() == types.Numeric && !scaled:
		sel = addValues(a, groups, v, sel, numeric.Decimal.Cmp)
	default:
		sel, groups = a.candidates(groups, v, sel)
	}
	for k, i := range sel {
		if v.Null(int(i)) {
			continue
		}
		g := int(groups[k])
		if a.undecided && !a.best.Nulls.Get(g) {
			return function.IndeterminateCollationError(function.Comparison)
		}
		if a.best.Nulls.Get(g) || a.beats(v, int(i), g) {
			a.best.Set(g, v, int(i))
		}
	}
	if a.best.HeapBytes() > a.limit {
		fresh := vector.New(a.best.Type, a.best.Cap())
		for g := range a.n {
			fresh.Set(g, a.best, g)
		}
		a.best = fresh
		a.limit = max(firstLimit, 4*fresh.HeapBytes())
	}
	return a.err
}

// addValues is Add for a layout that has a Go type. It returns the rows that are left, which are none.
func addValues[T comparable](a *extreme, groups []int32, v *vector.Vector, sel []int32, compare func(T, T) int) []int32 {
	values, mask, best, margin := vector.Of[T](v), v.Mask(), vector.Of[T](a.best), a.Margin()
	for k, i := range sel {
		j, g := int(i)&mask, int(groups[k])
		if !v.Nulls.Get(j) && (a.best.Nulls.Get(g) || values[j] != best[g] && compare(values[j], best[g])*a.want >= margin) {
			a.best.Set(g, v, j)
		}
	}
	return nil
}

// candidates leaves out rows that cannot replace the value of their group, where that is quick to see.
func (a *extreme) candidates(groups []int32, v *vector.Vector, sel []int32) (rows, ofGroups []int32) {
	values, scale, scaled := v.Scaled()
	best, bestScale, bestScaled := a.best.Scaled()
	rows, ofGroups = a.rows[:0], a.groups[:0]
	switch empty := a.best.Nulls; {
	case a.want == 0 && a.n == 1 && !empty.Get(0):
	case scaled && bestScaled && scale == bestScale && !v.Const:
		for k, i := range sel {
			if g := groups[k]; (values[i] > best[g]) == (a.want > 0) && values[i] != best[g] || empty.Get(int(g)) {
				rows, ofGroups = append(rows, i), append(ofGroups, g)
			}
		}
	default:
		return sel, groups
	}
	a.rows, a.groups = rows, ofGroups
	return rows, ofGroups
}

func (a *extreme) Merge(other function.Aggregator, from, to int) error {
	o := other.(*extreme)
	if a.undecided && !o.best.Null(from) && !a.best.Null(to) {
		return function.IndeterminateCollationError(function.Comparison)
	}
	if !o.best.Null(from) && (a.best.Null(to) || a.beats(o.best, from, to)) {
		a.best.Set(to, o.best, from)
	}
	return a.err
}

func (a *extreme) Result(first, n int, out *vector.Vector) error {
	for i := range n {
		out.Set(i, a.best, first+i)
	}
	return nil
}

func (a *extreme) Size() int { return 32*a.n + a.best.HeapBytes() }
