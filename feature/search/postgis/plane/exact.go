package plane

import "math"

// orient returns 1 if c is left of the line from a to b, -1 if it is right of it, and 0 if it is on it. The answer is exact: a
// floating-point filter decides most cases, and Shewchuk's expansion arithmetic the rest.
func orient(a, b, c coord) int {
	l, r := (a.X-c.X)*(b.Y-c.Y), (a.Y-c.Y)*(b.X-c.X)
	if d := l - r; math.Abs(d) >= 4e-16*(math.Abs(l)+math.Abs(r)) {
		return sign(d)
	}
	var sum [12]float64
	n := 0
	for _, f := range [6][2]float64{{a.X, b.Y}, {-a.Y, b.X}, {b.X, c.Y}, {-b.Y, c.X}, {c.X, a.Y}, {-c.Y, a.X}} {
		p := twoProduct(f[0], f[1])
		for _, term := range [2]float64{p.lo, p.hi} {
			for i := range n {
				s := twoSum(term, sum[i])
				term, sum[i] = s.hi, s.lo
			}
			sum[n] = term
			n++
		}
	}
	for n > 1 && sum[n-1] == 0 {
		n--
	}
	return sign(sum[n-1])
}

func sign(x float64) int {
	switch {
	case x > 0:
		return 1
	case x < 0:
		return -1
	}
	return 0
}

// wide is a double-double number, with 106 bits of precision.
type wide struct{ hi, lo float64 }

func twoSum(a, b float64) wide {
	s := a + b
	v := s - a
	return wide{s, (a - (s - v)) + (b - v)}
}

func twoProduct(a, b float64) wide {
	p := float64(a * b)
	return wide{p, math.FMA(a, b, -p)}
}

func (a wide) add(b wide) wide {
	s := twoSum(a.hi, b.hi)
	return twoSum(s.hi, s.lo+a.lo+b.lo)
}

func (a wide) sub(b wide) wide { return a.add(wide{-b.hi, -b.lo}) }

func (a wide) mul(b wide) wide {
	p := twoProduct(a.hi, b.hi)
	return twoSum(p.hi, p.lo+a.hi*b.lo+a.lo*b.hi)
}

func (a wide) div(b wide) float64 {
	q := a.hi / b.hi
	return q + a.sub(b.mul(wide{hi: q})).hi/b.hi
}

func wideCross(a, b, c, d coord) wide {
	return twoSum(b.X, -a.X).mul(twoSum(d.Y, -c.Y)).sub(twoSum(b.Y, -a.Y).mul(twoSum(d.X, -c.X)))
}

// lineCrossing returns where the lines ab and cd meet. It is not finite if they are parallel.
func lineCrossing(a, b, c, d coord) coord {
	num, den := wideCross(a, c, c, d), wideCross(a, b, c, d)
	at := func(from, to float64) float64 {
		return den.mul(wide{hi: from}).add(num.mul(twoSum(to, -from))).div(den) + 0
	}
	return coord{X: at(a.X, b.X), Y: at(a.Y, b.Y)}
}

// Sincos is math.Sincos, but nearly always correctly rounded, so that coordinates have the digits that the C library gives them.
func Sincos(angle float64) (sin, cos float64) {
	if !(math.Abs(angle) < 1000) {
		return math.Sincos(angle)
	}
	const halfPiLow, halfPiLower = 6.123233995736766e-17, -1.4973849048591698e-33
	quadrant := math.Round(angle / (math.Pi / 2))
	x := wide{hi: angle}.sub(twoProduct(quadrant, math.Pi/2)).sub(wide{halfPiLow, halfPiLower}.mul(wide{hi: quadrant}))
	square := x.mul(x)
	// The Taylor series by Horner's rule. Only the three leading terms need double-double precision.
	series := func(n float64, factor wide) float64 {
		tail := 1.0
		for ; n > 7; n -= 2 {
			tail = 1 - tail*(square.hi/(n*(n-1)))
		}
		sum, scale := wide{hi: tail}, 1.0
		for ; n > 1; n -= 2 {
			scale *= n * (n - 1)
			sum = wide{hi: scale}.sub(sum.mul(square))
		}
		return sum.mul(factor).div(wide{hi: scale})
	}
	sin, cos = series(19, x), series(18, wide{hi: 1})
	for range int(quadrant) & 3 {
		sin, cos = cos, -sin
	}
	return sin, cos
}
