package geometry

import (
	"math"

	"datapunk/internal/pgerr"
)

// Same reports whether two circles are equal.
func (a Circle) Same(b Circle) bool {
	return (isNaN(a.Radius) && isNaN(b.Radius) || eq(a.Radius, b.Radius)) && a.Center.Equal(b.Center)
}

// reach is the box around a circle.
func (c *Calc) reach(a Circle) Box {
	r := a.Radius
	return Box{Point{c.add(a.Center.X, r), c.add(a.Center.Y, r)}, Point{c.sub(a.Center.X, r), c.sub(a.Center.Y, r)}}
}

// Reaches compares the bounding boxes of two circles by f.
func (c *Calc) Reaches(a, b Circle, f func(a, b Box) bool) bool { return f(c.reach(a), c.reach(b)) }

// CirclesOverlap reports whether two circles share a point, and CircleContains whether b lies
// in a.
func (c *Calc) CirclesOverlap(a, b Circle) bool {
	return le(c.Distance(a.Center, b.Center), c.add(a.Radius, b.Radius))
}
func (c *Calc) CircleContains(a, b Circle) bool {
	return le(c.Distance(a.Center, b.Center), c.sub(a.Radius, b.Radius))
}

// CircleHas reports whether a point lies in a circle.
func (c *Calc) CircleHas(a Circle, p Point) bool { return c.Distance(a.Center, p) <= a.Radius }

// CircleArea and Diameter measure a circle.
func (c *Calc) CircleArea(a Circle) float64 { return c.mul(c.mul(a.Radius, a.Radius), math.Pi) }
func (c *Calc) Diameter(a Circle) float64   { return c.mul(a.Radius, 2) }

// Gap is a distance less radii, which is at least 0.
func (c *Calc) Gap(distance float64, radii ...float64) float64 {
	sum := radii[0]
	for _, r := range radii[1:] {
		sum = c.add(sum, r)
	}
	if d := c.sub(distance, sum); !(d < 0) {
		return d
	}
	return 0
}

// MulCircle and DivCircle turn a circle and change its size.
func (c *Calc) MulCircle(a Circle, p Point) Circle {
	return Circle{c.Mul(a.Center, p), c.mul(a.Radius, c.Norm(p))}
}
func (c *Calc) DivCircle(a Circle, p Point) Circle {
	return Circle{c.Div(a.Center, p), c.div(a.Radius, c.Norm(p))}
}

// Inner is the square in a circle, and Outer the circle around a box.
func (c *Calc) Inner(a Circle) Box {
	return c.reach(Circle{a.Center, c.div(a.Radius, math.Sqrt2)})
}
func (c *Calc) Outer(b Box) Circle {
	center := c.Center(b)
	return Circle{center, c.Distance(center, b.High)}
}

// Corners is a polygon of n points on a circle.
func (c *Calc) Corners(n int32, a Circle) Polygon {
	if zero(a.Radius) {
		c.fail(pgerr.FeatureNotSupported, "cannot convert circle with radius zero to polygon")
		return nil
	}
	if n < 2 {
		c.fail(pgerr.InvalidParameterValue, "must request at least 2 points")
		return nil
	}
	step := 2 * math.Pi / float64(n)
	out := make(Polygon, n)
	for k := range out {
		angle := step * float64(k)
		out[k] = Point{c.sub(a.Center.X, c.mul(a.Radius, math.Cos(angle))), c.add(a.Center.Y, c.mul(a.Radius, math.Sin(angle)))}
	}
	return out
}
