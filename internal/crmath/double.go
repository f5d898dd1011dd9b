package crmath

import "math"

// double is a number as high + low, low being at most half a digit of high.
type double struct{ high, low float64 }

func twoSum(a, b float64) double {
	s := a + b
	t := s - a
	return double{s, (a - (s - t)) + (b - t)}
}

func quickSum(a, b float64) double {
	s := a + b
	return double{s, b - (s - a)}
}

func twoProduct(a, b float64) double {
	p := float64(a * b) // the conversion forbids fusing
	return double{p, math.FMA(a, b, -p)}
}

func (p double) add(q double) double {
	s, t := twoSum(p.high, q.high), twoSum(p.low, q.low)
	s = quickSum(s.high, s.low+t.high)
	return quickSum(s.high, s.low+t.low)
}

func (p double) neg() double         { return double{-p.high, -p.low} }
func (p double) sub(q double) double { return p.add(q.neg()) }

func (p double) mul(q double) double {
	r := twoProduct(p.high, q.high)
	return quickSum(r.high, r.low+(p.high*q.low+p.low*q.high))
}

func (p double) scale(f float64) double { return p.mul(double{f, 0}) }

func (p double) div(q double) double {
	a := p.high / q.high
	r := p.sub(q.scale(a))
	b := r.high / q.high
	r = r.sub(q.scale(b))
	return quickSum(a, b).add(double{r.high / q.high, 0})
}

func (p double) value() float64 { return p.high + p.low }

func (p double) sqrt() double {
	if p.high == 0 {
		return p
	}
	x := 1 / math.Sqrt(p.high)
	a := p.high * x
	rest := p.sub(twoProduct(a, a))
	return twoSum(a, rest.high*x/2)
}
