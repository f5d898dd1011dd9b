package geometry

import "math"

// lineAt is the line of a slope through a point.
func (c *Calc) lineAt(p Point, slope float64) Line {
	switch {
	case isInf(slope):
		return Line{-1, 0, p.X}
	case slope == 0:
		return Line{0, -1, p.Y}
	}
	l := Line{slope, -1, c.sub(p.Y, c.mul(slope, p.X))}
	if l.C == 0 {
		l.C = 0 // not −0
	}
	return l
}

// Through is the line through two points that differ.
func (c *Calc) Through(p, q Point) Line { return c.lineAt(p, c.Slope(p, q)) }

// Vertical and Horizontal report a line's orientation.
func (l Line) Vertical() bool   { return zero(l.B) }
func (l Line) Horizontal() bool { return zero(l.A) }

// LineSlope is a line's slope.
func (c *Calc) LineSlope(l Line) float64 {
	switch {
	case zero(l.A):
		return 0
	case zero(l.B):
		return math.Inf(1)
	}
	return c.div(l.A, -l.B)
}

func (c *Calc) acrossLine(l Line) float64 {
	switch {
	case zero(l.A):
		return math.Inf(1)
	case zero(l.B):
		return 0
	}
	return c.div(l.B, l.A)
}

// SameLine reports whether two lines are equal, that is, their coefficients are proportional.
func (c *Calc) SameLine(l, m Line) bool {
	if isNaN(l.A, l.B, l.C, m.A, m.B, m.C) {
		return exact(l.A, m.A) && exact(l.B, m.B) && exact(l.C, m.C)
	}
	ratio := 1.0
	switch {
	case !zero(m.A):
		ratio = c.div(l.A, m.A)
	case !zero(m.B):
		ratio = c.div(l.B, m.B)
	case !zero(m.C):
		ratio = c.div(l.C, m.C)
	}
	return eq(l.A, c.mul(ratio, m.A)) && eq(l.B, c.mul(ratio, m.B)) && eq(l.C, c.mul(ratio, m.C))
}

// Perpendicular reports whether two lines meet at a right angle.
func (c *Calc) Perpendicular(l, m Line) bool {
	switch {
	case zero(l.A):
		return zero(m.B)
	case zero(m.A):
		return zero(l.B)
	case zero(l.B):
		return zero(m.A)
	case zero(m.B):
		return zero(l.A)
	}
	return eq(c.div(c.mul(l.A, m.A), c.mul(l.B, m.B)), -1)
}

// Cross returns the intersection of two lines, if they have one.
func (c *Calc) Cross(l, m Line) (p Point, ok bool) {
	if zero(l.B) {
		l, m = m, l
	}
	if zero(l.B) || eq(m.A, c.mul(l.A, c.div(m.B, l.B))) {
		return p, false
	}
	p.X = c.div(c.sub(c.mul(l.B, m.C), c.mul(m.B, l.C)), c.sub(c.mul(l.A, m.B), c.mul(m.A, l.B)))
	p.Y = c.div(-c.add(c.mul(l.A, p.X), l.C), l.B)
	// Not −0.
	if p.X == 0 {
		p.X = 0
	}
	if p.Y == 0 {
		p.Y = 0
	}
	return p, true
}

// LineDistance returns the distance between two lines, which is 0 if they intersect.
func (c *Calc) LineDistance(l, m Line) float64 {
	if _, ok := c.Cross(l, m); ok {
		return 0
	}
	ratio := 1.0
	switch {
	case !zero(l.A) && !isNaN(l.A) && !zero(m.A) && !isNaN(m.A):
		ratio = c.div(l.A, m.A)
	case !zero(l.B) && !isNaN(l.B) && !zero(m.B) && !isNaN(m.B):
		ratio = c.div(l.B, m.B)
	}
	return c.div(math.Abs(c.sub(l.C, c.mul(ratio, m.C))), c.hypot(l.A, l.B))
}

// OnLine reports whether a point lies on a line.
func (c *Calc) OnLine(p Point, l Line) bool {
	return zero(c.add(c.add(c.mul(l.A, p.X), c.mul(l.B, p.Y)), l.C))
}

// NearestOnLine is the foot of the perpendicular from a point, and its distance: NaN if
// there is none.
func (c *Calc) NearestOnLine(l Line, p Point) (Point, float64) {
	foot, ok := c.Cross(c.lineAt(p, c.acrossLine(l)), l)
	if !ok {
		return p, math.NaN()
	}
	return foot, c.Distance(foot, p)
}
