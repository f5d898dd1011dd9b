package geometry

import "math"

// Bounds is the smallest box around points.
func Bounds(points []Point) Box {
	b := Box{points[0], points[0]}
	for _, p := range points[1:] {
		b = b.Union(Box{p, p})
	}
	return b
}

// segments are the lines between points, the first of them from the last point to the
// first where closed.
func segments(points []Point, closed bool) []Lseg {
	list := make([]Lseg, 0, len(points))
	for k, p := range points {
		switch {
		case k > 0:
			list = append(list, Lseg{points[k-1], p})
		case closed:
			list = append(list, Lseg{points[len(points)-1], p})
		}
	}
	return list
}

// Segments are the lines of a path.
func (p Path) Segments() []Lseg { return segments(p.Points, p.Closed) }

// PathArea returns the area that a closed path encloses.
func (c *Calc) PathArea(points []Point) float64 {
	area := 0.0
	for i, p := range points {
		q := points[(i+1)%len(points)]
		area = c.sub(c.add(area, c.mul(p.X, q.Y)), c.mul(p.Y, q.X))
	}
	return c.div(math.Abs(area), 2)
}

// onEdge is the result of crossing for a point on the segment.
const onEdge = math.MaxInt32

// crossing counts how a segment from (px, py) to (x, y) crosses the right half of the X
// axis: 2 upwards, −2 downwards, 1 or −1 if it only begins or ends there.
func (c *Calc) crossing(x, y, px, py float64) int {
	if zero(y) {
		switch {
		case zero(x):
			return onEdge
		case lt(0, x):
			switch {
			case zero(py) && lt(0, px):
				return 0
			case zero(py):
				return onEdge
			case lt(py, 0):
				return 1
			}
			return -1
		case zero(py) && !lt(px, 0):
			return onEdge
		}
		return 0
	}
	sign := -1
	if lt(0, y) {
		sign = 1
	}
	switch {
	case zero(py):
		if lt(px, 0) {
			return 0
		}
		return sign
	case sign < 0 && lt(py, 0), sign > 0 && lt(0, py):
		return 0
	case le(0, x) && lt(0, px):
		return 2 * sign
	case lt(x, 0) && le(px, 0):
		return 0
	}
	z := c.sub(c.mul(c.sub(x, px), y), c.mul(c.sub(y, py), x))
	switch {
	case zero(z):
		return onEdge
	case sign < 0 && lt(z, 0), sign > 0 && lt(0, z):
		return 0
	}
	return 2 * sign
}

// Inside reports whether a point is inside a polygon, or on its boundary.
func (c *Calc) Inside(p Point, points []Point) bool {
	total := 0
	first := c.Sub(points[0], p)
	last := first
	for k := 1; k <= len(points); k++ {
		next := first
		if k < len(points) {
			next = c.Sub(points[k], p)
		}
		n := c.crossing(next.X, next.Y, last.X, last.Y)
		if n == onEdge {
			return true
		}
		total, last = total+n, next
	}
	return total != 0
}

// Same reports whether two polygons have the same vertices, from any starting point and in either direction.
func (p Polygon) Same(q Polygon) bool {
	n := len(p)
	if n != len(q) {
		return false
	}
	for i := range q {
		for _, step := range []int{1, n - 1} {
			k := 0
			for k < n && q[(i+k*step)%n].Equal(p[k]) {
				k++
			}
			if k == n {
				return true
			}
		}
	}
	return false
}

// PolygonsOverlap reports whether two polygons share a point.
func (c *Calc) PolygonsOverlap(p, q Polygon) bool {
	if !Bounds(p).Overlaps(Bounds(q)) {
		return false
	}
	for _, s := range segments(p, true) {
		for _, t := range segments(q, true) {
			if _, ok := c.CrossSegment(s, t); ok {
				return true
			}
		}
	}
	return c.Inside(p[0], q) || c.Inside(q[0], p)
}

// PolygonContains reports whether q lies in p: each of its edges does.
func (c *Calc) PolygonContains(p, q Polygon) bool {
	if !Bounds(p).Contains(Bounds(q)) {
		return false
	}
	for _, s := range segments(q, true) {
		if !c.edgeInside(s, p, 0) {
			return false
		}
	}
	return true
}

// edgeInside reports whether a segment is inside a polygon whose edges before start are known not to cross it. If an edge
// crosses it, both parts are checked.
func (c *Calc) edgeInside(t Lseg, p Polygon, start int) bool {
	crossed := false
	edges := segments(p, true)
	for i := start; i < len(edges); i++ {
		s := edges[i]
		first, second := c.OnSegment(t[0], s), c.OnSegment(t[1], s)
		inside := true
		if first && second {
			return true
		} else if first {
			inside = c.touching(t, s, p, i+1)
		} else if second {
			inside = c.touching(Lseg{t[1], t[0]}, s, p, i+1)
		} else if at, ok := c.CrossSegment(t, s); ok {
			crossed = true
			inside = c.edgeInside(Lseg{t[0], at}, p, i+1) && c.edgeInside(Lseg{t[1], at}, p, i+1)
		}
		if !inside {
			return false
		}
	}
	return crossed || c.Inside(c.Middle(t[0], t[1]), p)
}

// touching is edgeInside for a segment that starts on the edge s. If an endpoint of s is on the segment, only the part after
// that must be checked.
func (c *Calc) touching(t, s Lseg, p Polygon, start int) bool {
	ends := s[:]
	switch {
	case t[0].Equal(s[0]):
		ends = s[1:]
	case t[0].Equal(s[1]):
		ends = s[:1]
	}
	for _, end := range ends {
		if c.OnSegment(end, t) {
			return c.edgeInside(Lseg{t[1], end}, p, start)
		}
	}
	return true
}

// DistanceToPolygon is 0 for a point inside.
func (c *Calc) DistanceToPolygon(p Point, q Polygon) float64 {
	if c.Inside(p, q) {
		return 0
	}
	return c.DistanceToSegments(p, segments(q, true))
}

// DistanceToSegments returns the distance to the nearest segment.
func (c *Calc) DistanceToSegments(p Point, list []Lseg) float64 {
	least := 0.0
	for k, s := range list {
		if _, d := c.Nearest(s, p); k == 0 || below(d, least) {
			least = d
		}
	}
	return least
}

// Around is the circle about the middle of a polygon's points at their mean distance.
func (c *Calc) Around(p Polygon) Circle {
	n, out := float64(len(p)), Circle{}
	for _, q := range p {
		out.Center = c.Add(out.Center, q)
	}
	out.Center = Point{c.div(out.Center.X, n), c.div(out.Center.Y, n)}
	for _, q := range p {
		out.Radius = c.add(out.Radius, c.Distance(q, out.Center))
	}
	out.Radius = c.div(out.Radius, n)
	return out
}
