package math

import (
	"datapunk/sql/function"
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
	divisor, factor, limit, ok := constantDivisor(a, b)
	if !ok {
		return false
	}
	r := out.Scale(max(a.scale, b.scale))
	for _, i := range sel {
		x := a.values[i]
		if r == nil || x > limit || x < -limit {
			return false
		}
		r[i] = x * factor % divisor
	}
	return true
}
