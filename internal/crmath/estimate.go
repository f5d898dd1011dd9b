package crmath

import (
	"math"
	"sync"
)

// Logarithms and powers are first estimated to about 68 bits, from tables and short series. If all numbers within the estimate's
// error round alike, that is the result. Otherwise the precise function decides (Ziv, ACM TOMS 17(3), 1991).

// Estimate is a real number with a bound on its error. The zero value has no bound.
type Estimate struct {
	double
	bound float64 // absolute; 0 if there is none
}

// Bounds on relative errors.
const (
	estimateError   = 0x1p-66  // of a short series
	tableError      = 0x1p-78  // of a logarithm's other terms
	arithmeticError = 0x1p-100 // of a double-double operation
)

// Quotient returns a/b.
func Quotient(a, b float64) Estimate {
	q := a / b
	return Estimate{double{q, math.FMA(-q, b, a) / b}, math.Abs(q) * arithmeticError}
}

// derived returns a result whose error is unbounded if that of an operand is, or if it could have underflowed.
func derived(value double, bound float64, a, b Estimate) Estimate {
	if a.bound == 0 || b.bound == 0 || !moderate(value.high) {
		return Estimate{}
	}
	return Estimate{value, bound + math.Abs(value.high)*arithmeticError}
}

// Mul returns a times b.
func (a Estimate) Mul(b Estimate) Estimate {
	return derived(a.mul(b.double), math.Abs(a.high)*b.bound+math.Abs(b.high)*a.bound+a.bound*b.bound, a, b)
}

// Div returns a divided by b.
func (a Estimate) Div(b Estimate) Estimate {
	if b.bound > math.Abs(b.high)/2 {
		return Estimate{}
	}
	q := a.div(b.double)
	return derived(q, 2*(a.bound+math.Abs(q.high)*b.bound)/math.Abs(b.high), a, b)
}

// tableSteps is the number of table entries for a factor of two.
const tableSteps = 256

type tables struct {
	inverses [tableSteps + 1]float64 // about 1/(1 + i/tableSteps)
	logs     [tableSteps + 1]double  // of their reciprocals; from the middle on, less ln 2
	powers   [tableSteps]double      // 2^(i/tableSteps)
}

var table = sync.OnceValue(func() *tables {
	t := new(tables)
	for i := range t.inverses {
		t.inverses[i] = 1 / (1 + float64(i)/tableSteps)
		if t.logs[i] = logPair(t.inverses[i]).neg(); i >= tableSteps/2 {
			t.logs[i] = logPair(2 * t.inverses[i]).neg()
		}
	}
	for i := range t.powers {
		power, k := expPair(ln2.scale(float64(i) / tableSteps))
		t.powers[i] = power.scale(math.Ldexp(1, k))
	}
	return t
})

// Log returns the natural logarithm of a.
func (a Estimate) Log() Estimate {
	if !(a.high > 0) || !moderate(a.high) || a.bound > a.high/2 {
		return Estimate{}
	}
	const fractionBits, bias, indexShift = 52, 1023, 52 - 8
	t, bits := table(), math.Float64bits(a.high)
	fraction, exponent := bits&(1<<fractionBits-1), int(bits>>fractionBits)-bias
	i := (fraction + 1<<(indexShift-1)) >> indexShift
	if i >= tableSteps/2 { // so that nothing cancels just below 1
		exponent++
	}
	product := twoProduct(math.Float64frombits(fraction|bias<<fractionBits), t.inverses[i])
	r := twoSum(product.high-1, product.low) // at most 2^-9
	x, square := r.high, twoProduct(r.high, r.high)
	tail := square.high * x * (1.0/3 + x*(-1.0/4+x*(1.0/5+x*(-1.0/6+x*(1.0/7+x*(-1.0/8))))))
	series := quickSum(x, -square.high/2)
	series = quickSum(series.high, series.low+(tail+(r.low*(1-x)-square.low/2)+a.low/a.high))
	sum := ln2.scale(float64(exponent)).add(t.logs[i]).add(series)
	return derived(sum, math.Abs(x)*estimateError+math.Abs(sum.high)*tableError+2*a.bound/a.high, a, a)
}

// Exp returns e to the power a.
func (a Estimate) Exp() Estimate {
	if !(math.Abs(a.high) < 300) || a.bound > 1 {
		return Estimate{}
	}
	k := math.RoundToEven(a.high * (tableSteps / math.Ln2))
	step := twoProduct(k, ln2.high/tableSteps)
	r := twoSum(a.high-step.high, a.low-step.low-k*(ln2.low/tableSteps)) // at most 2^-9.5
	x := r.high
	tail := x * x * (1.0/2 + x*(1.0/6+x*(1.0/24+x*(1.0/120+x*(1.0/720)))))
	const fractionBits, bias = 52, 1023
	power, factor := table().powers[int(k)&(tableSteps-1)], math.Float64frombits(uint64(int(k)>>8+bias)<<fractionBits)
	sum := power.add(power.mul(quickSum(x, tail+r.low*(1+x))))
	sum = double{sum.high * factor, sum.low * factor}
	return derived(sum, sum.high*(estimateError+2*a.bound), a, a)
}

// Float returns the nearest float, if the error leaves no doubt about it.
func (a Estimate) Float() (x float64, ok bool) {
	return a.high, a.bound != 0 && a.high+(a.low+a.bound) == a.high && a.high+(a.low-a.bound) == a.high
}

// Integer returns the nearest integer, if the error leaves no doubt about it and it has at most 62 bits.
func (a Estimate) Integer() (n int64, ok bool) {
	const restError = 0x1p-40
	whole := math.RoundToEven(a.high)
	rest := a.high - whole + a.low
	more := math.RoundToEven(rest)
	if a.bound == 0 || math.Abs(whole) >= 1<<62 || math.Abs(rest-more)+a.bound+restError >= 0.5 {
		return 0, false
	}
	return int64(whole) + int64(more), true
}

// Exactly returns x as an Estimate.
func Exactly(x float64) Estimate { return Estimate{double{x, 0}, math.Abs(x) * arithmeticError} }

// Exp returns e to the power x.
func Exp(x float64) float64 {
	if r, ok := Exactly(x).Exp().Float(); ok {
		return r
	}
	return preciseExp(x)
}

// Log returns the natural logarithm.
func Log(x float64) float64 {
	if r, ok := Exactly(x).Log().Float(); ok {
		return r
	}
	return preciseLog(x)
}

var log10E = Estimate{double{1, 0}.div(ln10), arithmeticError}

// Log10 returns the decimal logarithm.
func Log10(x float64) float64 {
	if r, ok := Exactly(x).Log().Mul(log10E).Float(); ok {
		return r
	}
	return preciseLog10(x)
}

// Pow returns x to the power y.
func Pow(x, y float64) float64 {
	if square := x * x; y == 2 && moderate(square) {
		return square
	} else if r, ok := Exactly(x).Log().Mul(Exactly(y)).Exp().Float(); ok {
		return r
	}
	return precisePow(x, y)
}
