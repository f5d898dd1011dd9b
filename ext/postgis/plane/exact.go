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
