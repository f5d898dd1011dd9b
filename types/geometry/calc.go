package geometry

import (
	"math"

	"datapunk/internal/fmath"
	"datapunk/internal/pgerr"
)

// Calc does floating-point arithmetic as PostgreSQL does, which raises errors where Go yields infinity, zero or NaN. Err keeps
// the first error, and later results are meaningless.
type Calc struct{ Err error }

func (c *Calc) fail(code pgerr.Code, message string) {
	if c.Err == nil {
		c.Err = pgerr.New(code, message)
	}
}

func (c *Calc) overflow() {
	c.fail(pgerr.NumericValueOutOfRange, "value out of range: overflow")
}

func (c *Calc) underflow() {
	c.fail(pgerr.NumericValueOutOfRange, "value out of range: underflow")
}

func isInf(f float64) bool { return math.IsInf(f, 0) }

func (c *Calc) add(a, b float64) float64 {
	r := fmath.Result(a+b, a, b)
	if isInf(r) && !isInf(a) && !isInf(b) {
		c.overflow()
	}
	return r
}

func (c *Calc) sub(a, b float64) float64 { return c.add(a, -b) }

func (c *Calc) mul(a, b float64) float64 {
	r := fmath.Result(a*b, a, b)
	switch {
	case isInf(r) && !isInf(a) && !isInf(b):
		c.overflow()
	case r == 0 && a != 0 && b != 0:
		c.underflow()
	}
	return r
}

func (c *Calc) div(a, b float64) float64 {
	r := fmath.Result(a/b, a, b)
	switch {
	case b == 0 && a == a:
		c.fail(pgerr.DivisionByZero, "division by zero")
	case isInf(r) && !isInf(a):
		c.overflow()
	case r == 0 && a != 0 && !isInf(b):
		c.underflow()
	}
	return r
}

// hypot is the length of the hypotenuse.
func (c *Calc) hypot(x, y float64) float64 {
	if isInf(x) || isInf(y) {
		return math.Inf(1)
	}
	if x != x || y != y {
		return math.NaN()
	}
	x, y = math.Abs(x), math.Abs(y)
	if x < y {
		x, y = y, x
	}
	if y == 0 {
		return x
	}
	ratio := y / x
	r := x * math.Sqrt(1+float64(ratio*ratio))
	switch {
	case isInf(r):
		c.overflow()
	case r == 0:
		c.underflow()
	}
	return r
}

// epsilon is the tolerance within which numbers count as equal.
const epsilon = 1e-6

func zero(a float64) bool  { return math.Abs(a) <= epsilon }
func eq(a, b float64) bool { return a == b || math.Abs(a-b) <= epsilon }
func lt(a, b float64) bool { return a+epsilon < b }
func le(a, b float64) bool { return a <= b+epsilon }
func isNaN(list ...float64) bool {
	for _, f := range list {
		if f != f {
			return true
		}
	}
	return false
}

// below is the exact order of floats, in which NaN is the greatest.
func below(a, b float64) bool { return a < b || b != b && a == a }

// exact is equality in that order.
func exact(a, b float64) bool { return a == b || a != a && b != b }

func least(a, b float64) float64 {
	if below(b, a) {
		return b
	}
	return a
}

func greatest(a, b float64) float64 {
	if below(a, b) {
		return b
	}
	return a
}

// Compare orders lengths and areas: equal are those that differ by rounding.
func Compare(a, b float64) int {
	switch {
	case eq(a, b):
		return 0
	case lt(a, b):
		return -1
	}
	return 1
}
