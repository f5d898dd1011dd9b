package geometry

import (
	"math"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
)

func points(t function.Table) {
	test := func(f func(p, q point) bool) function.Impl {
		return two(func(_ *calc, p, q point) any { return f(p, q) })
	}
	t["point_left"], t["point_right"] = test(point.LeftOf), test(func(p, q point) bool { return q.LeftOf(p) })
	t["point_below"], t["point_above"] = test(point.Below), test(func(p, q point) bool { return q.Below(p) })
	t["point_vert"], t["point_horiz"] = test(point.Vertical), test(point.Horizontal)
	t["point_eq"], t["point_ne"] = test(point.Equal), test(func(p, q point) bool { return !p.Equal(q) })
	t["point_add"] = two(func(c *calc, p, q point) any { return c.Add(p, q) })
	t["point_sub"] = two(func(c *calc, p, q point) any { return c.Sub(p, q) })
	t["point_mul"] = two(func(c *calc, p, q point) any { return c.Mul(p, q) })
	t["point_div"] = two(func(c *calc, p, q point) any { return c.Div(p, q) })
	t["point_distance"] = two(func(c *calc, p, q point) any { return c.Distance(p, q) })
	t["point_slope"] = two(func(c *calc, p, q point) any { return c.Slope(p, q) })
	t["construct_point"] = two(func(_ *calc, x, y float64) any { return point{X: x, Y: y} })
}

func lines(t function.Table) {
	t["line_construct_pp"] = two(func(c *calc, p, q point) any {
		if p.Equal(q) {
			c.Err = pgerr.New(pgerr.InvalidParameterValue, "invalid line specification: must be two distinct points")
		}
		return c.Through(p, q)
	})
	meet := func(c *calc, l, m line) bool { _, ok := c.Cross(l, m); return ok }
	t["line_intersect"] = two(func(c *calc, l, m line) any { return meet(c, l, m) })
	t["line_parallel"] = two(func(c *calc, l, m line) any { return !meet(c, l, m) })
	t["line_perp"] = two(func(c *calc, l, m line) any { return c.Perpendicular(l, m) })
	t["line_eq"] = two(func(c *calc, l, m line) any { return c.SameLine(l, m) })
	t["line_vertical"] = one(func(_ *calc, l line) any { return l.Vertical() })
	t["line_horizontal"] = one(func(_ *calc, l line) any { return l.Horizontal() })
	t["line_distance"] = two(func(c *calc, l, m line) any { return c.LineDistance(l, m) })
	t["line_interpt"] = two(func(c *calc, l, m line) any { return found(c.Cross(l, m)) })
}

// found is a point, or null.
func found(p point, ok bool) any {
	if !ok {
		return nil
	}
	return p
}

// nearest is the point found, null if its distance is not known.
func nearest(p point, distance float64) any { return found(p, !math.IsNaN(distance)) }

// far returns only the distance.
func far(_ point, distance float64) any { return distance }

// met reports whether there is a point.
func met(_ point, ok bool) any { return ok }

func segments(t function.Table) {
	t["lseg_construct"] = two(func(_ *calc, p, q point) any { return lseg{p, q} })
	t["lseg_center"] = one(func(c *calc, s lseg) any { return c.Middle(s[0], s[1]) })
	t["lseg_length"] = one(func(c *calc, s lseg) any { return c.Length(s) })
	t["lseg_vertical"] = one(func(_ *calc, s lseg) any { return s[0].Vertical(s[1]) })
	t["lseg_horizontal"] = one(func(_ *calc, s lseg) any { return s[0].Horizontal(s[1]) })
	t["lseg_parallel"] = two(func(c *calc, s, u lseg) any { return c.Parallel(s, u) })
	t["lseg_perp"] = two(func(c *calc, s, u lseg) any { return c.SegmentsPerpendicular(s, u) })
	same := func(s, u lseg) bool { return s[0].Equal(u[0]) && s[1].Equal(u[1]) }
	t["lseg_eq"] = two(func(_ *calc, s, u lseg) any { return same(s, u) })
	t["lseg_ne"] = two(func(_ *calc, s, u lseg) any { return !same(s, u) })
	measured(t, "lseg_", (*calc).Length, loop.LT, loop.LE, loop.GT, loop.GE)
	t["lseg_intersect"] = two(func(c *calc, s, u lseg) any { return met(c.CrossSegment(s, u)) })
	t["lseg_distance"] = two(func(c *calc, s, u lseg) any { return far(c.NearestToSegment(s, u)) })
	t["lseg_interpt"] = two(func(c *calc, s, u lseg) any { return found(c.CrossSegment(s, u)) })
	t["inter_sl"] = two(func(c *calc, s lseg, l line) any { return met(c.CrossLine(s, l)) })
	t["inter_sb"] = two(func(c *calc, s lseg, b box) any { return met(c.CrossBox(s, b)) })
	t["inter_lb"] = two(func(c *calc, l line, b box) any { return c.CrossesLine(l, b) })
	t["on_pl"] = two(func(c *calc, p point, l line) any { return c.OnLine(p, l) })
	t["on_ps"] = two(func(c *calc, p point, s lseg) any { return c.OnSegment(p, s) })
	t["on_sl"] = two(func(c *calc, s lseg, l line) any { return c.OnLine(s[0], l) && c.OnLine(s[1], l) })
	t["on_sb"] = two(func(_ *calc, s lseg, b box) any { return b.Has(s[0]) && b.Has(s[1]) })
	t["close_pl"] = two(func(c *calc, p point, l line) any { return nearest(c.NearestOnLine(l, p)) })
	t["close_ps"] = two(func(c *calc, p point, s lseg) any { return nearest(c.Nearest(s, p)) })
	t["close_pb"] = two(func(c *calc, p point, b box) any { return nearest(c.NearestInBox(b, p)) })
	t["close_sb"] = two(func(c *calc, s lseg, b box) any { return nearest(c.NearestInBoxTo(b, s)) })
	t["close_ls"] = two(func(c *calc, l line, s lseg) any {
		if c.SegmentSlope(s) == c.LineSlope(l) {
			return nil
		}
		return nearest(c.NearestToLine(s, l))
	})
	t["close_lseg"] = two(func(c *calc, s, u lseg) any {
		if c.SegmentSlope(s) == c.SegmentSlope(u) {
			return nil
		}
		return nearest(c.NearestToSegment(u, s))
	})
}
