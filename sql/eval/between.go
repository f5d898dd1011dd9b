package eval

import (
	"math"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/simd"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Conditions that bound one column of integers, fixed-point numbers or times, and follow each other, are tested in one pass over its rows:
//
//	day >= '2026-01-01' AND day < $1

// span is the values from low to high, both included.
type span struct{ low, high int64 }

// none has no value.
var none = span{1, 0}

// between evaluates the leading conditions that are such bounds, and returns the remaining rows and the number of conditions
// done.
func between(conds []*Eval, b *vector.Batch, sel, out []int32) (left []int32, done int) {
	var of *vector.Vector
	all := span{math.MinInt64, math.MaxInt64}
	for _, c := range conds {
		v, s := bound(c.root, b)
		if v == nil || of != nil && v != of {
			break
		}
		of, all, done = v, span{max(all.low, s.low), min(all.high, s.high)}, done+1
	}
	switch {
	case done == 0:
		return sel, 0
	case all.low > all.high:
		return out[:0], done
	case of.Phys() == types.Int16:
		left = inSpan(vector.Of[int16](of), all, sel, out)
	case of.Phys() == types.Int32:
		left = inSpan(vector.Of[int32](of), all, sel, out)
	case of.Phys() == types.Numeric:
		values, _, _ := of.Scaled()
		left = inSpan(values, all, sel, out)
	default:
		left = inSpan(vector.Of[int64](of), all, sel, out)
	}
	if len(of.Nulls) > 0 {
		left = of.Nulls.Without(left, left)
	}
	return left, done
}

// bound returns the column of a condition and the values that meet it, or nil if it is no such bound.
func bound(cond step, b *vector.Batch) (*vector.Vector, span) {
	c, ok := cond.(*call)
	if !ok || len(c.args) != 2 || c.fn.OID >= desc.FirstUser || c.fn.Return != types.BoolType || len(c.fn.Args) != 2 {
		return nil, none
	}
	col, ok := c.args[0].(*column)
	if !ok {
		return nil, none
	}
	var value *vector.Vector
	switch s := c.args[1].(type) {
	case *constant, *param:
		value, _ = s.eval(b, nil) // the call raises the error
	case *frozen:
		value = s.value() // nil before its first row
	}
	v := b.Cols[col.place]
	if value == nil || !value.Const || value.Null(0) || v.Const {
		return nil, none
	}
	floor, ceiling, ok := inUnits(v, value, c.fn.Args[0], c.fn.Args[1])
	switch name := strings.TrimSuffix(c.fn.Name, "_timestamp"); { // int48ge, date_lt, date_lt_timestamp
	case !ok:
	case strings.HasSuffix(name, "ge"):
		return v, span{ceiling, math.MaxInt64}
	case strings.HasSuffix(name, "le"):
		return v, span{math.MinInt64, floor}
	case strings.HasSuffix(name, "gt") && floor < math.MaxInt64:
		return v, span{floor + 1, math.MaxInt64}
	case strings.HasSuffix(name, "lt") && ceiling > math.MinInt64:
		return v, span{math.MinInt64, ceiling - 1}
	}
	return nil, none
}

// inUnits converts a constant of type b to the integers that a column of type a is stored as, rounding down and up.
func inUnits(column, constant *vector.Vector, a, b *types.Type) (floor, ceiling int64, ok bool) {
	switch {
	case types.IsInteger(a) && types.IsInteger(b), a == b && (a == types.Date || a == types.Timestamp || a == types.Timestamptz):
		x := integer(constant, 0)
		return x, x, true
	case a == types.Date && b == types.Timestamp:
		const day = 24 * 3600 * 1_000_000
		x := integer(constant, 0)
		floor, ceiling = x/day, x/day
		if x%day < 0 {
			floor--
		} else if x%day > 0 {
			ceiling++
		}
		return floor, ceiling, datetime.Timestamp(x).IsFinite()
	case a == types.NumericType && a == b:
		_, want, scaled := column.Scaled()
		x, scale, fits := constant.Number(0).Scaled()
		for ; scaled && scale < want && x < math.MaxInt64/10 && x > math.MinInt64/10; scale++ {
			x *= 10
		}
		return x, x, scaled && fits && scale == want
	}
	return 0, 0, false
}

// inSpan writes the rows whose values are within a span to out, which may alias sel. It is branch-free, to avoid
// mispredictions.
func inSpan[T int16 | int32 | int64](values []T, s span, sel, out []int32) []int32 {
	low, width, n := uint64(s.low), uint64(s.high)-uint64(s.low), 0
	if out = out[:len(sel)]; vector.IsSequence(sel) {
		done, selected := simd.SelectRange(out, values[:len(sel)], s.low, s.high)
		sel, n = sel[done:], selected
	}
	for _, i := range sel {
		out[n] = i
		if uint64(int64(values[i]))-low <= width {
			n++
		}
	}
	return out[:n]
}
