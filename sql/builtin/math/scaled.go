package math

import (
	"math"
	"math/bits"

	"datapunk/internal/optimization"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// numbers is an operand of scaled numeric arithmetic: a column or a constant.
type numbers struct {
	values []int64
	mask   int
	scale  int
}

// scaledKernel computes the rows of sel. It returns false if a result, or an operand at the common scale, overflows. Its output
// is then invalid.
type scaledKernel func(a, b numbers, sel []int32, out *vector.Vector) bool

// tryScaled tries a kernel for scaled numbers first, where a column is held so.
func tryScaled(fast scaledKernel, general function.Impl) function.Impl {
	slow := general.Eval
	general.RowWise = false
	general.Eval = func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		if len(sel) > 1 && (!args[0].Const || !args[1].Const) && c.Env.Uses(optimization.BatchKernels) {
			a, first := operand(args[0])
			b, second := operand(args[1])
			if first && second && fast(a, b, sel, out) {
				return nil
			}
		}
		return slow(c, args, sel, out)
	}
	return general
}

// tryAligned is tryScaled for a kernel that brings its operands to the larger of their scales. One operand may then have several
// scales, as COALESCE(price, 0) does, if none exceeds that of the other.
func tryAligned(fast scaledKernel, general function.Impl) function.Impl {
	slow := general.Eval
	general.Eval = func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		if len(sel) < 2 {
			return slow(c, args, sel, out)
		}
		a, first := operand(args[0])
		b, second := operand(args[1])
		if first && !second && !args[1].Const {
			b, second = aligned(c, args[1], a.scale, sel)
		} else if second && !first && !args[0].Const {
			a, first = aligned(c, args[0], b.scale, sel)
		} else {
			first = false
		}
		if first && second && fast(a, b, sel, out) {
			return nil
		}
		return slow(c, args, sel, out)
	}
	return tryScaled(fast, general)
}

// aligned brings the selected rows of a column up to one scale. It returns false if one has a larger scale, or does not fit.
func aligned(c *function.Call, v *vector.Vector, scale int, sel []int32) (numbers, bool) {
	if len(sel) < 2 || scale >= len(factors) || !c.Env.Uses(optimization.BatchKernels) {
		return numbers{}, false
	}
	decimals := vector.Of[decimal](v)
	values, _ := c.State.([]int64)
	if n := int(sel[len(sel)-1]) + 1; len(values) < n {
		values = make([]int64, n)
		c.State = values
	}
	for _, i := range sel {
		x, own, ok := decimals[i].Scaled()
		if !ok || own > scale {
			return numbers{}, false
		}
		hi, lo := bits.Mul64(uint64(max(x, -x)), uint64(factors[scale-own]))
		if hi != 0 || lo > math.MaxInt64 {
			return numbers{}, false
		}
		values[i] = x * factors[scale-own]
	}
	return numbers{values, -1, scale}, true
}

func operand(v *vector.Vector) (numbers, bool) {
	if v.Const {
		x, scale, ok := vector.Of[decimal](v)[0].Scaled()
		return numbers{[]int64{x}, 0, scale}, ok
	}
	values, scale, ok := v.Scaled()
	return numbers{values, -1, scale}, ok
}

// align returns the factors that bring two operands to their common scale, and the largest values
// that bear them.
func align(a, b numbers) (scale int, fa, fb, la, lb int64, ok bool) {
	scale = max(a.scale, b.scale)
	if scale-a.scale > 18 || scale-b.scale > 18 {
		return 0, 0, 0, 0, 0, false
	}
	fa, fb = factors[scale-a.scale], factors[scale-b.scale]
	return scale, fa, fb, math.MaxInt64 / fa, math.MaxInt64 / fb, true
}

// factors are the powers of ten that fit.
var factors = func() (p [19]int64) {
	p[0] = 1
	for i := range 18 {
		p[i+1] = p[i] * 10
	}
	return p
}()

func addScaled(a, b numbers, sel []int32, out *vector.Vector) bool { return add(a, b, 1, sel, out) }
func subScaled(a, b numbers, sel []int32, out *vector.Vector) bool { return add(a, b, -1, sel, out) }

// add computes a + sign·b. Operands of half the range cannot overflow the sum.
func add(a, b numbers, sign int64, sel []int32, out *vector.Vector) bool {
	scale, fa, fb, la, lb, ok := align(a, b)
	if !ok {
		return false
	}
	r := out.Scale(scale)
	if r == nil {
		return false
	}
	la, lb, fb = la/2, lb/2, fb*sign
	if addDense(a, b, fa, fb, sel, r) {
		return true
	}
	for _, i := range sel {
		x, y := a.values[int(i)&a.mask], b.values[int(i)&b.mask]
		if x > la || x < -la || y > lb || y < -lb {
			return false
		}
		r[i] = x*fa + y*fb
	}
	return true
}

func mulScaled(a, b numbers, sel []int32, out *vector.Vector) bool {
	r := out.Scale(a.scale + b.scale)
	if r == nil {
		return false
	}
	if mulDense(a, b, sel, r) {
		return true
	}
	for _, i := range sel {
		x, y := a.values[int(i)&a.mask], b.values[int(i)&b.mask]
		hi, lo := bits.Mul64(uint64(x), uint64(y))
		if int64(hi)-(x>>63&y)-(y>>63&x) != int64(lo)>>63 {
			return false
		}
		r[i] = int64(lo)
	}
	return true
}

func compareScaled(op loop.Op) scaledKernel {
	return func(a, b numbers, sel []int32, out *vector.Vector) bool {
		_, fa, fb, la, lb, ok := align(a, b)
		if !ok {
			return false
		}
		r := vector.Of[bool](out)
		if a.mask != 0 && b.mask == 0 && fa == 1 && b.values[0] <= lb && b.values[0] >= -lb {
			loop.Against(op, a.values, b.values[0]*fb, sel, r)
			return true
		}
		for _, i := range sel {
			x, y := a.values[int(i)&a.mask], b.values[int(i)&b.mask]
			if x > la || x < -la || y > lb || y < -lb {
				return false
			}
			x, y = x*fa, y*fb
			switch op {
			case loop.EQ:
				r[i] = x == y
			case loop.NE:
				r[i] = x != y
			case loop.LT:
				r[i] = x < y
			case loop.LE:
				r[i] = x <= y
			case loop.GT:
				r[i] = x > y
			default:
				r[i] = x >= y
			}
		}
		return true
	}
}
