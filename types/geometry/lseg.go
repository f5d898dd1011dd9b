package geometry

// Length is a segment's.
func (c *Calc) Length(s Lseg) float64 { return c.Distance(s[0], s[1]) }

// SegmentSlope returns the slope of a segment.
func (c *Calc) SegmentSlope(s Lseg) float64 { return c.Slope(s[0], s[1]) }

// Parallel and SegmentsPerpendicular compare the slopes of two segments.
func (c *Calc) Parallel(s, t Lseg) bool              { return eq(c.SegmentSlope(s), c.SegmentSlope(t)) }
func (c *Calc) SegmentsPerpendicular(s, t Lseg) bool { return eq(c.SegmentSlope(s), c.across(t)) }

// OnSegment reports whether a point lies on a segment.
func (c *Calc) OnSegment(p Point, s Lseg) bool {
	return eq(c.Distance(p, s[0])+c.Distance(p, s[1]), c.Length(s))
}

func (c *Calc) lineOf(s Lseg) Line { return c.lineAt(s[0], c.SegmentSlope(s)) }

// CrossLine returns the intersection of a segment and a line. If that equals an endpoint within the tolerance, it returns the
// endpoint exactly.
func (c *Calc) CrossLine(s Lseg, l Line) (Point, bool) {
	p, ok := c.Cross(c.lineOf(s), l)
	if !ok || !c.OnSegment(p, s) {
		return p, false
	}
	for _, end := range s {
		if end.Equal(p) {
			return end, true
		}
	}
	return p, true
}

// CrossSegment returns the intersection of two segments.
func (c *Calc) CrossSegment(s, t Lseg) (Point, bool) {
	p, ok := c.CrossLine(s, c.lineOf(t))
	return p, ok && c.OnSegment(p, t)
}

// NearestToLine is the point of a segment that is nearest to a line.
func (c *Calc) NearestToLine(s Lseg, l Line) (Point, float64) {
	if p, ok := c.CrossLine(s, l); ok {
		return p, 0
	}
	_, first := c.NearestOnLine(l, s[0])
	_, second := c.NearestOnLine(l, s[1])
	if first < second {
		return s[0], first
	}
	return s[1], second
}

// Nearest is the point of a segment that is nearest to a point.
func (c *Calc) Nearest(s Lseg, p Point) (Point, float64) {
	q, _ := c.NearestToLine(s, c.lineAt(p, c.across(s)))
	return q, c.Distance(q, p)
}

// nearer keeps the nearer of two points found.
func nearer(p Point, d float64, q Point, e float64) (Point, float64) {
	if below(e, d) {
		return q, e
	}
	return p, d
}

// NearestToSegment is the point of on that is nearest to another segment.
func (c *Calc) NearestToSegment(on, to Lseg) (Point, float64) {
	if p, ok := c.CrossSegment(on, to); ok {
		return p, 0
	}
	p, d := c.Nearest(on, to[0])
	q, e := c.Nearest(on, to[1])
	p, d = nearer(p, d, q, e)
	for _, end := range on {
		_, e = c.Nearest(to, end)
		p, d = nearer(p, d, end, e)
	}
	return p, d
}

// Sum is the length of all segments.
func (c *Calc) Sum(list []Lseg) (sum float64) {
	for _, s := range list {
		sum = c.add(sum, c.Length(s))
	}
	return sum
}
