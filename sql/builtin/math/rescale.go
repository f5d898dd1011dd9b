package math

import (
	"math"

	"datapunk/internal/optimization"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// A column of numerics that is held as integers of one scale stays so when it is rounded, and one of integers becomes so when it is
// cast. The sums, groups and comparisons that follow then go the quick way too.

// columnKernel computes the rows of sel from a scaled column. second is the function's constant integer argument, or 0. It
// returns false on overflow, and its output is then invalid.
type columnKernel func(in numbers, second int32, sel []int32, out *vector.Vector) bool

// scaledFirst has some functions of the table try a kernel for scaled columns first.
func scaledFirst(t function.Table) {
	for name, fast := range map[string]columnKernel{
		"numeric_round": toScale(nearest), "round(numeric)": toScale(nearest),
		"numeric_trunc": toScale(inward), "trunc(numeric)": toScale(inward),
		"numeric_ceil": toScale(upward), "numeric_floor": toScale(downward),
		"numeric": toModifier, "numeric_uminus": signed(-1, -1), "numeric_abs": signed(-1, 1), "numeric_uplus": signed(1, 1), "numeric_sign": toSign,
		"numeric_int2": toInteger[int16], "numeric_int4": toInteger[int32], "numeric_int8": toInteger[int64], "numeric_float8": toFloat8,
	} {
		impl := t[name]
		slow := impl.Eval
		impl.RowWise = false
		impl.Eval = func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
			if values, scale, ok := args[0].Scaled(); ok && scale < len(factors) && (len(args) == 1 || args[1].Const) &&
				c.Env.Uses(optimization.BatchKernels) {
				var second int32
				if len(args) > 1 {
					second = vector.Of[int32](args[1])[0]
				}
				if fast(numbers{values, -1, scale}, second, sel, out) {
					return nil
				}
			}
			return slow(c, args, sel, out)
		}
		t[name] = impl
	}
	t["int2_numeric"], t["int4_numeric"] = fromInteger[int16](t["int2_numeric"]), fromInteger[int32](t["int4_numeric"])
	t["int8_numeric"] = fromInteger[int64](t["int8_numeric"])
}

// direction is a rounding mode.
type direction uint8

const (
	nearest direction = iota // ties round away from zero
	inward
	upward
	downward
)

// cut divides by a power of ten.
func (d direction) cut(x, by int64) int64 {
	if by == 1 {
		return x
	}
	q, rest := x/by, x%by
	switch d { // the shifts give -1 for a negative number, and avoid unpredictable branches
	case nearest:
		return q - (by-1-2*rest)>>63 + (by-1+2*rest)>>63
	case upward:
		return q - (-rest)>>63
	case downward:
		return q + rest>>63
	}
	return q
}

// toScale returns a kernel that rounds numbers to a scale.
func toScale(d direction) columnKernel {
	return func(in numbers, scale int32, sel []int32, out *vector.Vector) bool {
		return rescale(in, int(scale), d, math.MaxInt64, sel, out)
	}
}

// toModifier is the cast to numeric(p, s).
func toModifier(in numbers, mod int32, sel []int32, out *vector.Vector) bool {
	precision, scale, ok := numeric.SplitTypmod(mod)
	most := int64(math.MaxInt64)
	if ok && precision < len(factors) {
		most = factors[precision] - 1
	}
	return ok && rescale(in, scale, nearest, most, sel, out)
}

// rescale brings numbers to a scale, at which none may be larger than most.
func rescale(in numbers, scale int, d direction, most int64, sel []int32, out *vector.Vector) bool {
	if scale < 0 || scale >= len(factors) {
		return false
	}
	r := out.Scale(scale)
	if r == nil {
		return false
	}
	by, times := factors[max(in.scale-scale, 0)], factors[max(scale-in.scale, 0)]
	most /= times
	for _, i := range sel {
		x := d.cut(in.values[i], by)
		if x > most || x < -most {
			return false
		}
		r[i] = x * times
	}
	return true
}

// signed multiplies the numbers below zero by one sign, and the others by another.
func signed(below, others int64) columnKernel {
	return func(in numbers, _ int32, sel []int32, out *vector.Vector) bool {
		r := out.Scale(in.scale)
		for _, i := range sel {
			switch x := in.values[i]; {
			case r == nil || x == math.MinInt64:
				return false
			case x < 0:
				r[i] = x * below
			default:
				r[i] = x * others
			}
		}
		return true
	}
}

func toSign(in numbers, _ int32, sel []int32, out *vector.Vector) bool {
	r := out.Scale(0)
	if r == nil {
		return false
	}
	for _, i := range sel {
		r[i] = min(max(in.values[i], -1), 1)
	}
	return true
}

// rounding is the general kernel of a function that gives its results one scale. The column stays scaled while they fit.
func rounding(round func(d decimal, second int32) (decimal, error)) function.Impl {
	return function.Impl{CanRaise: true, Eval: func(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		var second int32
		for _, i := range sel {
			if len(args) > 1 {
				second = loop.At[int32](args[1], int(i))
			}
			d, err := round(args[0].Number(int(i)), second)
			if err != nil {
				return loop.Fail(i, err)
			} else if value, scale, ok := d.Scaled(); ok && len(sel) > 1 {
				out.SetScaled(int(i), value, scale)
			} else {
				vector.Of[decimal](out)[i] = d
			}
		}
		return nil
	}}
}

func toInteger[T integer](in numbers, _ int32, sel []int32, out *vector.Vector) bool {
	r, by := vector.Of[T](out), factors[in.scale]
	for _, i := range sel {
		x := nearest.cut(in.values[i], by)
		if r[i] = T(x); int64(r[i]) != x {
			return false
		}
	}
	return true
}

// toFloat8 divides two floats that are exact, which gives the nearest to their quotient.
func toFloat8(in numbers, _ int32, sel []int32, out *vector.Vector) bool {
	const exact = 1 << 53
	r, by := vector.Of[float64](out), float64(factors[in.scale])
	for _, i := range sel {
		x := in.values[i]
		if x > exact || x < -exact {
			return false
		}
		r[i] = float64(x) / by
	}
	return true
}

// fromInteger is the cast to numeric that makes a scaled column.
func fromInteger[T int16 | int32 | int64](general function.Impl) function.Impl {
	slow := general.Eval
	general.Eval = func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		var r []int64
		if !args[0].Const {
			r = out.Scale(0)
		}
		if r == nil {
			return slow(c, args, sel, out)
		}
		values := vector.Of[T](args[0])
		for _, i := range sel {
			r[i] = int64(values[i])
		}
		return nil
	}
	return general
}
