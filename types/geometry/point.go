package geometry

import "math"

// Equal reports whether two points are equal.
func (p Point) Equal(q Point) bool {
	if isNaN(p.X, p.Y, q.X, q.Y) {
		return exact(p.X, q.X) && exact(p.Y, q.Y)
	}
	return eq(p.X, q.X) && eq(p.Y, q.Y)
}

// LeftOf, Below, Above, Vertical and Horizontal compare the positions of two points.
func (p Point) LeftOf(q Point) bool     { return lt(p.X, q.X) }
func (p Point) Below(q Point) bool      { return lt(p.Y, q.Y) }
func (p Point) Vertical(q Point) bool   { return eq(p.X, q.X) }
func (p Point) Horizontal(q Point) bool { return eq(p.Y, q.Y) }

// Add, Sub, Mul and Div treat points as complex numbers.
func (c *Calc) Add(p, q Point) Point { return Point{c.add(p.X, q.X), c.add(p.Y, q.Y)} }
func (c *Calc) Sub(p, q Point) Point { return Point{c.sub(p.X, q.X), c.sub(p.Y, q.Y)} }
func (c *Calc) Mul(p, q Point) Point {
	return Point{c.sub(c.mul(p.X, q.X), c.mul(p.Y, q.Y)), c.add(c.mul(p.X, q.Y), c.mul(p.Y, q.X))}
}
func (c *Calc) Div(p, q Point) Point {
	square := c.add(c.mul(q.X, q.X), c.mul(q.Y, q.Y))
	return Point{c.div(c.add(c.mul(p.X, q.X), c.mul(p.Y, q.Y)), square), c.div(c.sub(c.mul(p.Y, q.X), c.mul(p.X, q.Y)), square)}
}

// Distance returns the distance between two points, and Norm that of a point from the origin.
func (c *Calc) Distance(p, q Point) float64 { return c.hypot(c.sub(p.X, q.X), c.sub(p.Y, q.Y)) }
func (c *Calc) Norm(p Point) float64        { return c.hypot(p.X, p.Y) }

// Middle is halfway between two points.
func (c *Calc) Middle(p, q Point) Point {
	return Point{c.div(c.add(p.X, q.X), 2), c.div(c.add(p.Y, q.Y), 2)}
}

// Slope returns the slope of the line through two points, and across that of its perpendicular.
func (c *Calc) Slope(p, q Point) float64 {
	switch {
	case eq(p.X, q.X):
		return math.Inf(1)
	case eq(p.Y, q.Y):
		return 0
	}
	return c.div(c.sub(p.Y, q.Y), c.sub(p.X, q.X))
}

func (c *Calc) across(s Lseg) float64 {
	switch p, q := s[0], s[1]; {
	case eq(p.X, q.X):
		return 0
	case eq(p.Y, q.Y):
		return math.Inf(1)
	default:
		return c.div(c.sub(p.X, q.X), c.sub(q.Y, p.Y))
	}
}
