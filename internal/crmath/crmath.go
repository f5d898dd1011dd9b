// Package crmath has correctly rounded elementary functions. They use double-double arithmetic (about 106 bits) and round once.
// PostgreSQL's C library nearly always rounds correctly too, whereas Go's own functions are often off in the last digit.
package crmath

import (
	"math"

	"datapunk/internal/fmath"
)

// series has the coefficients of a power series in a small number. The leading ones contribute most, and are double-doubles.
type series struct {
	first []double
	rest  []float64
}

func (s series) at(x double) double {
	rest := 0.0
	for i := len(s.rest) - 1; i >= 0; i-- {
		rest = rest*x.high + s.rest[i]
	}
	sum := x.scale(rest)
	for i := len(s.first) - 1; i > 0; i-- {
		sum = x.mul(s.first[i].add(sum))
	}
	return s.first[0].add(sum)
}

var (
	// (e^x - 1) / x: 1/n!
	expSeries = series{[]double{{1, 0}, {0.5, 0}, {0.16666666666666666, 9.25185853854297e-18}, {0.041666666666666664, 2.3129646346357427e-18}},
		[]float64{0.008333333333333333, 0.001388888888888889, 0.0001984126984126984, 2.48015873015873e-05, 2.7557319223985893e-06}}
	// sin(x) / x and cos(x), of x²: 1/n! with changing signs
	sinSeries = series{[]double{{1, 0}, {-0.16666666666666666, -9.25185853854297e-18}, {0.008333333333333333, 1.1564823173178714e-19}, {-0.0001984126984126984, -1.7209558293420705e-22}},
		[]float64{2.7557319223985893e-06, -2.505210838544172e-08, 1.6059043836821613e-10, -7.647163731819816e-13, 2.8114572543455206e-15, -8.22063524662433e-18}}
	cosSeries = series{[]double{{1, 0}, {-0.5, 0}, {0.041666666666666664, 2.3129646346357427e-18}, {-0.001388888888888889, 5.300543954373577e-20}},
		[]float64{2.48015873015873e-05, -2.755731922398589e-07, 2.08767569878681e-09, -1.1470745597729725e-11, 4.779477332387385e-14, -1.5619206968586225e-16}}
)

// Constants to 32 digits.
var (
	ln2    = double{0.6931471805599453, 2.3190468138462996e-17}
	ln10   = double{2.302585092994046, -2.1707562233822494e-16}
	halfPi = double{1.5707963267948966, 6.123233995736766e-17}
)

// halfPi3 is the third part of π/2, for the reduction of large angles.
const halfPi3 = -1.4973849048591833e-33

// expPair is e^p for a moderate p.
func expPair(p double) (double, int) {
	k := math.RoundToEven(p.high / ln2.high)
	r := p.sub(ln2.scale(k)).scale(1.0 / 64)
	sum := r.mul(expSeries.at(r))
	for range 6 { // (1+s)² - 1 = 2s + s²
		sum = double{2 * sum.high, 2 * sum.low}.add(sum.mul(sum))
	}
	return sum.add(double{1, 0}), int(k)
}

// expTail reports whether an exponent is far outside of the range of floats.
func expTail(x float64) bool { return !(x > -800 && x < 800) }

func preciseExp(x float64) float64 {
	if expTail(x) {
		return fmath.Exp(x)
	}
	r, k := expPair(double{x, 0})
	return ldexp(r, k)
}

// ldexp rounds once even where the result is subnormal.
func ldexp(r double, k int) float64 {
	if k > -1000 {
		return math.Ldexp(r.value(), k)
	}
	// Add in a float whose last digit is that of the subnormals.
	shift := math.Ldexp(r.high, k) + math.Ldexp(r.low, k)
	return shift
}

// logPair is the natural logarithm, by one Newton step from the float's.
func logPair(x float64) double {
	m, e := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m, e = m*2, e-1
	}
	y := fmath.Log(m)
	// y + (m·e^-y - 1), and one order more.
	q, k := expPair(double{-y, 0})
	q = double{math.Ldexp(q.high, k), math.Ldexp(q.low, k)}
	d := q.scale(m).sub(double{1, 0})
	d = d.sub(d.mul(d).scale(0.5))
	return double{y, 0}.add(d).add(ln2.scale(float64(e)))
}

func preciseLog(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 0) {
		return fmath.Log(x)
	}
	return logPair(x).value()
}

func preciseLog10(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 0) {
		return math.Log10(x)
	}
	return logPair(x).div(ln10).value()
}

func precisePow(x, y float64) float64 {
	plain := fmath.Pow(x, y)
	if plain == 0 || plain-plain != 0 || x == 0 || x-x != 0 || y-y != 0 || y == 0 || math.Abs(x) == 1 {
		return plain
	}
	p := logPair(math.Abs(x)).scale(y)
	if expTail(p.high) {
		return plain
	}
	r, k := expPair(p)
	v := ldexp(r, k)
	if math.Signbit(plain) {
		v = -v
	}
	return v
}

// reduce takes an angle to within ±π/4 and a quadrant; ok is false for huge ones.
func reduce(x float64) (r double, quadrant int, ok bool) {
	if math.Abs(x) > 1e9 {
		return double{}, 0, false
	}
	k := math.RoundToEven(x / halfPi.high)
	r = twoSum(x, 0).sub(twoProduct(halfPi.high, k)).sub(twoProduct(halfPi.low, k)).sub(double{halfPi3 * k, 0})
	return r, int(int64(k) & 3), true
}

// sinCos are the series for an angle within ±π/4.
func sinCos(r double) (s, c double) {
	square := r.mul(r)
	return r.mul(sinSeries.at(square)), cosSeries.at(square)
}

// circle is sine and cosine of any angle that reduce takes.
func circle(x float64) (s, c double, ok bool) {
	r, quadrant, ok := reduce(x)
	if !ok {
		return s, c, false
	}
	s, c = sinCos(r)
	switch quadrant {
	case 1:
		s, c = c, s.neg()
	case 2:
		s, c = s.neg(), c.neg()
	case 3:
		s, c = c.neg(), s
	}
	return s, c, true
}

// Sin returns the sine.
func Sin(x float64) float64 {
	if s, _, ok := circle(x); ok && x != 0 {
		return s.value()
	}
	return math.Sin(x)
}

// Cos returns the cosine.
func Cos(x float64) float64 {
	if _, c, ok := circle(x); ok {
		return c.value()
	}
	return math.Cos(x)
}

// Tan returns the tangent.
func Tan(x float64) float64 {
	if s, c, ok := circle(x); ok && x != 0 {
		return s.div(c).value()
	}
	return math.Tan(x)
}

// atanPair is the angle of (x, y), by one Newton step from the float's.
func atanPair(y, x double) double {
	a := math.Atan2(y.high, x.high)
	s, c, _ := circle(a)
	length := x.mul(x).add(y.mul(y)).sqrt()
	// sin(θ - a) = (y·cos a - x·sin a) / length
	d := y.mul(c).sub(x.mul(s)).div(length)
	return double{a, 0}.add(d)
}

// moderate reports whether the square of x neither overflows nor underflows.
func moderate(x float64) bool { return math.Abs(x) < 1e150 && math.Abs(x) > 1e-140 }

// Atan returns the arctangent.
func Atan(x float64) float64 {
	if !moderate(x) {
		return math.Atan(x)
	}
	return atanPair(double{x, 0}, double{1, 0}).value()
}

// Atan2 returns the angle of (x, y).
func Atan2(y, x float64) float64 {
	if !moderate(x) || !moderate(y) {
		return math.Atan2(y, x)
	}
	return atanPair(double{y, 0}, double{x, 0}).value()
}

// leg is √(1 - x²).
func leg(x float64) double { return double{1, 0}.sub(twoProduct(x, x)).sqrt() }

// Asin returns the arcsine.
func Asin(x float64) float64 {
	if !moderate(x) || math.Abs(x) >= 1 {
		return math.Asin(x)
	}
	return atanPair(double{x, 0}, leg(x)).value()
}

// Acos returns the arccosine.
func Acos(x float64) float64 {
	if !moderate(x) || math.Abs(x) >= 1 {
		return math.Acos(x)
	}
	return atanPair(leg(x), double{x, 0}).value()
}
