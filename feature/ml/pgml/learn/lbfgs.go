package learn

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
)

const corrections = 10

// lbfgs minimizes a smooth convex function plus a weighted L1 norm by orthant-wise L-BFGS (Andrew and Gao, 2007). gonum's
// optimizers have no L1 term.
type lbfgs struct {
	smooth  func(x []float64) (value float64, gradient []float64, err error)
	l1      []float64
	history []correction
	losses  []float64
}

type correction struct {
	step, change []float64
	curvature    float64
}

// point has the gradient of the smooth part, and as slope the least subgradient of the whole.
type point struct {
	x, gradient, slope []float64
	value              float64
}

func (s *lbfgs) at(x []float64) (p point, err error) {
	p.x, p.slope = x, make([]float64, len(x))
	p.value, p.gradient, err = s.smooth(x)
	for i, g := range p.gradient {
		p.value += s.l1[i] * math.Abs(x[i])
		if p.slope[i] = g + math.Copysign(s.l1[i], x[i]); x[i] == 0 {
			p.slope[i] = Shrink(g, s.l1[i])
		}
	}
	return p, err
}

func (s *lbfgs) minimize(e *Env, iterations int, tolerance float64) ([]float64, error) {
	e.Expect(iterations)
	p, err := s.at(make([]float64, len(s.l1)))
	for err == nil && len(s.losses) < iterations && floats.Norm(p.slope, math.Inf(1)) > tolerance {
		next, err := s.lineSearch(p, s.direction(p))
		if err != nil || next.value >= p.value {
			return p.x, err
		}
		c := correction{step: floats.SubTo(p.x, next.x, p.x), change: floats.SubTo(p.slope, next.gradient, p.gradient)}
		if c.curvature = floats.Dot(c.step, c.change); c.curvature > 0 {
			s.history = append(s.history[max(0, len(s.history)+1-corrections):], c)
		}
		p, s.losses = next, append(s.losses, next.value)
		e.Done.Add(1)
	}
	return p.x, err
}

// direction returns the quasi-Newton direction of ascent.
func (s *lbfgs) direction(p point) []float64 {
	d := slices.Clone(p.slope)
	var alpha [corrections]float64
	for i, c := range slices.Backward(s.history) {
		alpha[i] = floats.Dot(c.step, d) / c.curvature
		floats.AddScaled(d, -alpha[i], c.change)
	}
	if len(s.history) > 0 {
		last := s.history[len(s.history)-1]
		floats.Scale(last.curvature/floats.Dot(last.change, last.change), d)
	}
	for i, c := range s.history {
		floats.AddScaled(d, alpha[i]-floats.Dot(c.change, d)/c.curvature, c.step)
	}
	for i := range d {
		if s.l1[i] > 0 && p.x[i] == 0 && d[i]*p.slope[i] <= 0 {
			d[i] = 0
		}
	}
	return d
}

// lineSearch backtracks until the decrease is sufficient. A penalized variable stops at zero.
func (s *lbfgs) lineSearch(p point, ascent []float64) (point, error) {
	x := make([]float64, len(p.x))
	for step := 1.0; step > 1e-12; step /= 2 {
		var expected float64
		for i, old := range p.x {
			if x[i] = old - step*ascent[i]; s.l1[i] > 0 && x[i]*old < 0 {
				x[i] = 0
			}
			expected += p.slope[i] * (x[i] - old)
		}
		if next, err := s.at(x); err != nil || next.value < p.value+1e-4*min(expected, 0) {
			return next, err
		}
	}
	return p, nil
}
