package numeric

import (
	"math"
	"math/bits"
)

// Roots and quotients of numbers below 2^170 need no big.Int. A float gives the first 50 bits of the result, and steps of Newton's method
// the rest. The operands may not fit 128 bits, but the residual does, so it is computed modulo 2^128.
const maxNewton = 0x1p170

// shortRoot returns the integer nearest to the square root of z, the coefficient times 10^shift, if z is positive and small enough.
func (d Decimal) shortRoot(shift int) (r int128, ok bool) {
	z := d.i128()
	if d.big != nil || shift < 0 || z.sign() <= 0 {
		return r, false
	}
	estimate := z.float() * math.Pow10(shift)
	if estimate >= maxNewton {
		return r, false
	}
	root := math.Sqrt(estimate)
	z, r = z.wrappingScaleUp(shift), floor128(root)
	for {
		rest, _ := z.sub(r.wrappingMul(r))
		below, _ := int128{}.sub(r)
		if rest.cmp(below) > 0 && rest.cmp(r) <= 0 { // (r - 1/2)² ≤ z < (r + 1/2)²
			return r, true
		}
		r = r.step(rest, 2*root)
	}
}

// shortQuotient returns a*10^shift/b, rounded half away from zero or cut, if the numbers are small enough. b is not zero.
func shortQuotient(a, b int128, shift int, round bool) (q int128, ok bool) {
	dividend, divisor := math.Abs(a.float())*math.Pow10(shift), math.Abs(b.float())
	if !(dividend < maxNewton && divisor < 0x1p120 && dividend < divisor*0x1p100) { // or NaN
		return q, false
	}
	negative := (a.hi < 0) != (b.hi < 0)
	a, b, q = a.magnitude().wrappingScaleUp(shift), b.magnitude(), floor128(dividend/divisor)
	for {
		rest, _ := a.sub(q.wrappingMul(b))
		if rest.sign() < 0 || rest.cmp(b) >= 0 {
			q = q.step(rest, divisor)
			continue
		}
		if twice, _ := rest.add(rest); round && twice.cmp(b) >= 0 {
			q, _ = q.add(int128{0, 1})
		}
		return fromMag(negative, uint64(q.hi), q.lo)
	}
}

// step returns a + rest/slope, but moves by at least one.
func (a int128) step(rest int128, slope float64) int128 {
	by := int64(rest.float() / slope)
	if by == 0 {
		by = int64(rest.sign())
	}
	a, _ = a.add(int128{by >> 63, uint64(by)})
	return a
}

// floor128 converts a float from 0 to 2^127.
func floor128(x float64) int128 {
	hi := math.Floor(x * 0x1p-64)
	return int128{int64(hi), uint64(x - hi*0x1p64)}
}

func (a int128) magnitude() int128 {
	hi, lo := a.abs()
	return int128{int64(hi), lo}
}

// wrappingScaleUp returns a*10^n modulo 2^128.
func (a int128) wrappingScaleUp(n int) int128 {
	for ; n > 0; n -= len(pow10u) - 1 {
		a = a.wrappingMul(int128{0, pow10u[min(n, len(pow10u)-1)]})
	}
	return a
}

// wrappingMul returns a*b modulo 2^128.
func (a int128) wrappingMul(b int128) int128 {
	hi, lo := bits.Mul64(a.lo, b.lo)
	return int128{int64(hi) + a.hi*int64(b.lo) + b.hi*int64(a.lo), lo}
}

// float approximates a.
func (a int128) float() float64 {
	hi, lo := a.abs()
	return math.Copysign(float64(hi)*0x1p64+float64(lo), float64(a.hi))
}
