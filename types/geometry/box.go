package geometry

// Width, Height and Area measure a box.
func (c *Calc) Width(b Box) float64  { return c.sub(b.High.X, b.Low.X) }
func (c *Calc) Height(b Box) float64 { return c.sub(b.High.Y, b.Low.Y) }
func (c *Calc) Area(b Box) float64   { return c.mul(c.Width(b), c.Height(b)) }

// Center is a box's.
func (c *Calc) Center(b Box) Point { return c.Middle(b.High, b.Low) }

// Overlaps reports whether two boxes share a point.
func (b Box) Overlaps(d Box) bool {
	return le(b.Low.X, d.High.X) && le(d.Low.X, b.High.X) && le(b.Low.Y, d.High.Y) && le(d.Low.Y, b.High.Y)
}

// Contains reports whether d lies in b, and Has whether a point does.
func (b Box) Contains(d Box) bool {
	return le(d.High.X, b.High.X) && le(b.Low.X, d.Low.X) && le(d.High.Y, b.High.Y) && le(b.Low.Y, d.Low.Y)
}
func (b Box) Has(p Point) bool {
	return b.High.X >= p.X && b.Low.X <= p.X && b.High.Y >= p.Y && b.Low.Y <= p.Y
}

// LeftOf and the following methods compare the positions of boxes. The Over variants report that b does not extend beyond d.
func (b Box) LeftOf(d Box) bool    { return lt(b.High.X, d.Low.X) }
func (b Box) Below(d Box) bool     { return lt(b.High.Y, d.Low.Y) }
func (b Box) BelowOrAt(d Box) bool { return le(b.High.Y, d.Low.Y) }
func (b Box) OverLeft(d Box) bool  { return le(b.High.X, d.High.X) }
func (b Box) OverRight(d Box) bool { return le(d.Low.X, b.Low.X) }
func (b Box) OverBelow(d Box) bool { return le(b.High.Y, d.High.Y) }
func (b Box) OverAbove(d Box) bool { return le(d.Low.Y, b.Low.Y) }

// Union returns the bounding box of two boxes, and Intersection their common part if they overlap.
func (b Box) Union(d Box) Box {
	return Box{Point{greatest(b.High.X, d.High.X), greatest(b.High.Y, d.High.Y)}, Point{least(b.Low.X, d.Low.X), least(b.Low.Y, d.Low.Y)}}
}
func (b Box) Intersection(d Box) Box {
	return Box{Point{least(b.High.X, d.High.X), least(b.High.Y, d.High.Y)}, Point{greatest(b.Low.X, d.Low.X), greatest(b.Low.Y, d.Low.Y)}}
}

// edges are a box's four sides, in the order in which they are looked at.
func (b Box) edges() [4]Lseg {
	left, right := Point{b.Low.X, b.High.Y}, Point{b.High.X, b.Low.Y}
	return [4]Lseg{{b.Low, left}, {b.High, left}, {b.Low, right}, {b.High, right}}
}

// CrossesLine reports whether a line meets a box's sides.
func (c *Calc) CrossesLine(l Line, b Box) bool {
	left, right := Point{b.Low.X, b.High.Y}, Point{b.High.X, b.Low.Y}
	for _, edge := range []Lseg{{b.Low, left}, {b.High, left}, {b.High, right}, {b.Low, right}} {
		if _, ok := c.CrossLine(edge, l); ok {
			return true
		}
	}
	return false
}

// NearestInBox is the point of a box that is nearest to a point.
func (c *Calc) NearestInBox(b Box, p Point) (Point, float64) {
	if b.Has(p) {
		return p, 0
	}
	return nearestEdge(b, func(edge Lseg) (Point, float64) { return c.Nearest(edge, p) })
}

func nearestEdge(b Box, f func(Lseg) (Point, float64)) (Point, float64) {
	edges := b.edges()
	p, d := f(edges[0])
	for _, edge := range edges[1:] {
		q, e := f(edge)
		p, d = nearer(p, d, q, e)
	}
	return p, d
}

// CrossBox reports whether a segment and a box share a point, and returns the segment's point nearest to the box's center.
func (c *Calc) CrossBox(s Lseg, b Box) (p Point, ok bool) {
	if !NewBox(s[0], s[1]).Overlaps(b) {
		return p, false
	}
	p, _ = c.Nearest(s, c.Center(b))
	if b.Has(s[0]) || b.Has(s[1]) {
		return p, true
	}
	for _, edge := range b.edges() {
		if _, ok := c.CrossSegment(edge, s); ok {
			return p, true
		}
	}
	return p, false
}

// NearestInBoxTo is the point of a box that is nearest to a segment.
func (c *Calc) NearestInBoxTo(b Box, s Lseg) (Point, float64) {
	if p, ok := c.CrossBox(s, b); ok {
		return p, 0
	}
	return nearestEdge(b, func(edge Lseg) (Point, float64) { return c.NearestToSegment(edge, s) })
}
