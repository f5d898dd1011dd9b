// Package fmath has the operations on floats whose results depend on the processor in Go. math.Exp, for example, is written in
// assembly for each, and other functions call it. Here they give, everywhere, what Go gives on x86-64 with FMA, unless that is wrong.
// Indexes store their results, which must therefore never change.
package fmath

import "math"

// operands are variables, so that the compiler cannot fold them.
var operands = [3]float64{1 + 0x1p-30, 1 - 0x1p-30, -1}

// Fused reports whether the compiler has merged multiplications and additions, as it does on arm64 without
// -gcflags=all=-d=fmahash=qn. Results then differ from those of other builds.
func Fused() bool { return operands[0]*operands[1]+operands[2] != 0 }

// Truncate converts a float to an integer. NaN and a number out of range give the lowest integer; arm64 would give 0 or the nearest.
func Truncate[T int32 | int64](x float64) T {
	lowest := T(math.MinInt32)
	if wide := lowest << 16 << 16; wide != 0 { // T is int64
		lowest = wide
	}
	if x >= float64(lowest) && x < -float64(lowest) {
		return T(x)
	}
	return lowest
}

// NaNOf returns the bits of an operation on x and y whose result is NaN. A new NaN, as of Inf - Inf, would have no sign on arm64.
func NaNOf[T float32 | float64](x, y T) T {
	switch {
	case x != x:
		return x
	case y != y:
		return y
	}
	return T(math.Float64frombits(0xfff8 << 48))
}

// Result returns r, the result of one operation on x and y. If it is NaN, it gets the bits that it has on x86-64.
func Result(r, x, y float64) float64 {
	if r != r {
		return NaNOf(x, y) + 0 // the addition makes a signalling NaN quiet, as the operation did
	}
	return r
}

// MinNormal is the smallest float64 with all digits.
const MinNormal = 0x1p-1022

// Log returns the natural logarithm. The assembly of math.Log on x86-64 is wrong below MinNormal.
func Log(x float64) float64 {
	if x > 0 && x < MinNormal {
		return math.Log(x*0x1p52) - 52*math.Ln2
	}
	return math.Log(x)
}

// Exp returns e to the power x.
func Exp(x float64) float64 {
	const ln2High, ln2Low = 0.69314718055966295651160180568695068359375, 0.28235290563031577122588448175013436025525412068e-12
	switch {
	case x != x:
		return x
	case x < -746:
		return 0
	case x > 710:
		return math.Inf(1)
	}
	// With x = k·ln 2 + 16r, Taylor's series gives e^r - 1, and each of four steps doubles that exponent.
	k := math.RoundToEven(x * math.Log2E)
	if k > 1023 {
		return math.Inf(1)
	}
	r := math.FMA(-k, ln2Low, math.FMA(-k, ln2High, x)) / 16
	sum := 1.0 / 40320
	for _, c := range [...]float64{1.0 / 5040, 1.0 / 720, 1.0 / 120, 1.0 / 24, 1.0 / 6, 1.0 / 2, 1} {
		sum = math.FMA(sum, r, c)
	}
	r = float64(r * sum)
	for range 3 {
		r = float64(r * (r + 2))
	}
	if r = math.FMA(r, r+2, 1); k < -1075 {
		return 0
	}
	return math.Ldexp(r, int(k))
}

// Pow returns x to the power y.
func Pow(x, y float64) float64 {
	whole, fraction := math.Modf(math.Abs(y))
	if !(fraction > 0 && x > 0) || math.IsInf(x, 0) || x == 1 || math.Abs(y) == 0.5 {
		return math.Pow(x, y) // which needs no Exp for these
	}
	if fraction > 0.5 {
		whole, fraction = whole+1, fraction-1
	}
	// Square and multiply, with the binary exponents kept apart so that nothing overflows early.
	product, scale := Exp(fraction*Log(x)), 0
	square, squareScale := math.Frexp(x)
	for n := int64(whole); n > 0; n /= 2 {
		if max(squareScale, -squareScale) > 4096 {
			scale += squareScale
			break
		}
		if n%2 == 1 {
			product, scale = product*square, scale+squareScale
		}
		var shift int
		square, shift = math.Frexp(square * square)
		squareScale = 2*squareScale + shift
	}
	if y < 0 {
		return math.Ldexp(1/product, -scale)
	}
	return math.Ldexp(product, scale)
}

// Sinh returns the hyperbolic sine.
func Sinh(x float64) float64 {
	if !(math.Abs(x) > 0.5) {
		return math.Sinh(x)
	}
	e := Exp(math.Abs(x))
	return math.Copysign((e-1/e)/2, x)
}

// Cosh returns the hyperbolic cosine.
func Cosh(x float64) float64 {
	e := Exp(math.Abs(x))
	return (e + 1/e) / 2
}

// Tanh returns the hyperbolic tangent.
func Tanh(x float64) float64 {
	if !(math.Abs(x) >= 0.625) {
		return math.Tanh(x)
	}
	return math.Copysign(1-2/(Exp(2*math.Abs(x))+1), x)
}

// polynomial evaluates coefficients, from the constant one up.
func polynomial(x float64, coefficients []float64) (sum float64) {
	for i := len(coefficients) - 1; i >= 0; i-- {
		sum = float64(sum*x) + coefficients[i]
	}
	return sum
}

// The rational approximations, in 1/x², of ln(x·erfc x) + x² + 0.5625: below and above x = 1/0.35.
var nearTail, farTail = [2][]float64{
	{-0.009864944034847148, -0.6938585727071818, -10.558626225323291, -62.375332450326006, -162.39666946257347,
		-184.60509290671104, -81.2874355063066, -9.814329344169145},
	{1, 19.651271667439257, 137.65775414351904, 434.56587747522923, 645.3872717332679, 429.00814002756783,
		108.63500554177944, 6.570249770319282, -0.0604244152148581},
}, [2][]float64{
	{-0.0098649429247001, -0.799283237680523, -17.757954917754752, -160.63638485582192, -637.5664433683896,
		-1025.0951316110772, -483.5191916086514},
	{1, 30.33806074348246, 325.7925129965739, 1536.729586084437, 3199.8582195085955, 2553.0504064331644,
		474.52854120695537, -22.44095244658582},
}

// tail is Erfc from 1.25 to 28.
func tail(x float64) float64 {
	ratio, s := farTail, 1/(x*x)
	if x < 1/0.35 {
		ratio = nearTail
	}
	short := math.Float64frombits(math.Float64bits(x) >> 32 << 32) // its square is exact
	return Exp(-short*short-0.5625) * Exp(float64((short-x)*(short+x))+polynomial(s, ratio[0])/polynomial(s, ratio[1])) / x
}

// Erf returns the error function.
func Erf(x float64) float64 {
	if a := math.Abs(x); a >= 1.25 && a < 6 {
		return math.Copysign(1-tail(a), x)
	}
	return math.Erf(x)
}

// Erfc returns the complementary error function.
func Erfc(x float64) float64 {
	switch {
	case x >= 1.25 && x < 28:
		return tail(x)
	case x <= -1.25 && x >= -6:
		return 2 - tail(-x)
	}
	return math.Erfc(x)
}

// stirlingSeries corrects Stirling's formula, in 1/x.
var stirlingSeries = []float64{1, 8.33333333333482257126e-02, 3.47222221605458667310e-03, -2.68132617805781232825e-03, -2.29549961613378126380e-04,
	7.87311395793093628397e-04}

// Gamma returns the gamma function.
func Gamma(x float64) float64 {
	a := math.Abs(x)
	floor := math.Floor(a)
	if !(a > 33 && a <= 200) || x == -floor {
		return math.Gamma(x)
	}
	// Gamma(a) is first·second, which alone may overflow.
	first, second := Pow(a, a-0.5)/Exp(a), 2.506628274631000502417*polynomial(1/a, stirlingSeries)
	if a > 143.01608 {
		first = Pow(a, a/2-0.25)
		second *= first / Exp(a)
	}
	if x > 0 {
		return first * second
	}
	sine := a * math.Sin(math.Pi*min(a-floor, floor+1-a)) // the reflection formula
	result := math.Pi / (sine * first * second)
	if result == 0 {
		result = math.Pi / sine / first / second
	}
	if int(floor)%2 == 0 {
		return -result
	}
	return result
}
