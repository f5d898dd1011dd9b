package numeric

import (
	"math"

	"datapunk/internal/crmath"
)

// Most logarithms and powers have short operands and about 17 digits, which an estimate in floats nearly always decides.

// maxExactPower is the highest power of ten that is a float.
const maxExactPower = 22

// estimate returns d, or an Estimate without a bound if d is long.
func (d Decimal) estimate() crmath.Estimate {
	value, scale, ok := d.Scaled()
	if !ok || scale > maxExactPower || value > 1<<53 || value < -1<<53 {
		return crmath.Estimate{}
	}
	return crmath.Quotient(float64(value), math.Pow10(scale))
}

// fromEstimate rounds a number to a scale, if its error leaves no doubt about the digits.
func fromEstimate(e crmath.Estimate, scale int) (Decimal, bool) {
	if scale < 0 || scale > maxExactPower {
		return Decimal{}, false
	}
	value, ok := e.Mul(crmath.Exactly(math.Pow10(scale))).Integer()
	return FromScaled(value, scale), ok
}

// fromModerateFloat is fromFloat by arithmetic, unless the float is very large or small.
func fromModerateFloat(v float64, digits int) (Decimal, bool) {
	_, exponent := math.Frexp(v)
	scale := digits - 1 - int(math.Floor(float64(exponent-1)*(math.Ln2/math.Ln10))) // right, or one too high
	if scale < 1 || scale > maxExactPower {
		return Decimal{}, false
	} else if math.Abs(v)*math.Pow10(scale) >= math.Pow10(digits) {
		scale--
	}
	product := float64(v * math.Pow10(scale))
	value := math.RoundToEven(product)
	if math.Abs(product-value) == 0.5 { // only here can the product's error matter
		if rest := math.FMA(v, math.Pow10(scale), -product); rest != 0 {
			value = product + math.Copysign(0.5, rest)
		}
	}
	return FromScaled(int64(value), scale).TrimScale(), true
}
