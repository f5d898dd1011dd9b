package math

import (
	"datapunk/internal/optimization"
	"datapunk/sql/function"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// maxDividend bounds the dividends, as integers at the common scale, for which rounding a quotient twice is harmless. Division keeps 16
// significant digits, so its error is below 1/(2·divisor), the least distance of a quotient from a multiple of 1/2 that it does not equal.
const maxDividend = 9e15

// quotients adds integer division of scaled columns, as in floor(extract(epoch FROM t) / 300).
func quotients(t function.Table) {
	div := t["numeric_div"]
	div.Within = map[string]*function.Impl{}
	for name, d := range map[string]direction{"floor": downward, "ceil": upward, "ceiling": upward, "trunc": inward,
		"round": nearest, "int4": nearest, "int8": nearest} {
		div.Within[name] = new(tryScaled(divideScaled(d), t["numeric_div"]))
	}
	t["numeric_div"] = div
	t["numeric_div_trunc"] = tryScaled(divideScaled(inward), t["numeric_div_trunc"])
	t["numeric_mod"] = tryScaled(modScaled, t["numeric_mod"])
}

// divideShort puts division in machine words before the general kernel, which takes over at the first row that does not fit.
func divideShort(general function.Impl) function.Impl {
	slow := general.Eval
	general.Eval = func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		if len(sel) < 2 || !c.Env.Uses(optimization.BatchKernels) {
			return slow(c, args, sel, out)
		}
		a, b, r := shortOperandsOf(args[0]), shortOperandsOf(args[1]), vector.Of[decimal](out)
		for k, i := range sel {
			ok := a.load(i) && b.load(i)
			if ok {
				r[i], ok = numeric.DivShort(a.value, b.value)
			}
			if !ok {
				return slow(c, args, sel[k:], out)
			}
		}
		return nil
	}
	return general
}

// shortOperands reads the rows of a column for numeric.DivShort.
type shortOperands struct {
	numbers
	decimals []decimal // if the column is not scaled
	value    numeric.ShortOperand
	loaded   bool
}

func shortOperandsOf(v *vector.Vector) shortOperands {
	if n, ok := operand(v); ok {
		return shortOperands{numbers: n}
	}
	return shortOperands{numbers: numbers{mask: v.Mask()}, decimals: vector.Of[decimal](v)}
}

// load sets value to a row's, and reports whether that fits.
func (o *shortOperands) load(i int32) bool {
	switch {
	case o.loaded && o.mask == 0:
	case o.decimals == nil:
		o.value, o.loaded = numeric.NewShortOperand(o.values[int(i)&o.mask], o.scale), true
	default:
		x, scale, ok := o.decimals[int(i)&o.mask].Scaled()
		o.value, o.loaded = numeric.NewShortOperand(x, scale), ok
	}
	return o.loaded
}

// constantDivisor brings a positive constant b to the common scale. The values of a need a factor, and must not exceed limit.
func constantDivisor(a, b numbers) (divisor, factor, limit int64, ok bool) {
	_, fa, fb, _, _, ok := align(a, b)
	if !ok || b.mask != 0 || b.values[0] <= 0 || b.values[0] > maxDividend/fb {
		return 0, 0, 0, false
	}
	return b.values[0] * fb, fa, maxDividend / fa, true
}

func divideScaled(d direction) scaledKernel {
	return func(a, b numbers, sel []int32, out *vector.Vector) bool {
		divisor, factor, limit, ok := constantDivisor(a, b)
		if !ok || out.Scale(0) == nil {
			return false
		}
		r := out.Scale(0)
		for _, i := range sel {
			x := a.values[i]
			if x > limit || x < -limit {
				return false
			}
			r[i] = d.cut(x*factor, divisor)
		}
		return true
	}
}

func modScaled(a, b numbers, sel []int32, out *vector.Vector) bool {
	scale, fa, fb, la, lb, ok := align(a, b)
	if !ok {
		return false
	}
	r := out.Scale(scale)
	for _, i := range sel {
		x, y := a.values[int(i)&a.mask], b.values[int(i)&b.mask]
		if r == nil || y == 0 || x > la || x < -la || y > lb || y < -lb {
			return false
		}
		r[i] = x * fa % (y * fb)
	}
	return true
}
