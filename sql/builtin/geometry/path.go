package geometry

import (
	"math"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/geometry"
)

func paths(t function.Table) {
	for op, suffix := range loop.Suffixes {
		if loop.Op(op) != loop.NE {
			t["path_n_"+suffix] = two(func(_ *calc, a, b path) any { return loop.Op(op).Holds(len(a.Points) - len(b.Points)) })
		}
	}
	t["path_isclosed"] = one(func(_ *calc, p path) any { return p.Closed })
	t["path_isopen"] = one(func(_ *calc, p path) any { return !p.Closed })
	t["path_npoints"] = one(func(_ *calc, p path) any { return int32(len(p.Points)) })
	t["path_close"] = one(func(_ *calc, p path) any { return path{Closed: true, Points: p.Points} })
	t["path_open"] = one(func(_ *calc, p path) any { return path{Points: p.Points} })
	t["path_area"] = one(func(c *calc, p path) any {
		if !p.Closed {
			return nil
		}
		return c.PathArea(p.Points)
	})
	t["path_length"] = one(func(c *calc, p path) any { return c.Sum(p.Segments()) })
	t["path_inter"] = two(func(c *calc, a, b path) any {
		if !geometry.Bounds(a.Points).Overlaps(geometry.Bounds(b.Points)) {
			return false
		}
		for _, s := range a.Segments() {
			for _, u := range b.Segments() {
				if _, ok := c.CrossSegment(s, u); ok {
					return true
				}
			}
		}
		return false
	})
	t["path_distance"] = two(func(c *calc, a, b path) any { return between(c, a.Segments(), b.Segments()) })
	t["path_add"] = two(func(_ *calc, a, b path) any {
		if a.Closed || b.Closed {
			return nil
		}
		return path{Points: append(a.Points, b.Points...)}
	})
	for name, f := range map[string]func(c *calc, p, q point) point{"add": (*calc).Add, "sub": (*calc).Sub, "mul": (*calc).Mul, "div": (*calc).Div} {
		t["path_"+name+"_pt"] = two(func(c *calc, a path, q point) any {
			for k, p := range a.Points {
				a.Points[k] = f(c, p, q)
			}
			return a
		})
	}
	on := func(c *calc, p point, a path) any {
		if a.Closed {
			return c.Inside(p, a.Points)
		}
		for _, s := range a.Segments() {
			if c.OnSegment(p, s) {
				return true
			}
		}
		return false
	}
	t["on_ppath"], t["path_contain_pt(path,point)"] = two(on), flipped(on)
	t["path_poly"] = one(func(c *calc, p path) any {
		if !p.Closed {
			c.Err = pgerr.New(pgerr.InvalidParameterValue, "open path cannot be converted to polygon")
		}
		return polygon(p.Points)
	})
}

// between is the least distance of two sets of segments, null if one is empty.
func between(c *calc, a, b []lseg) any {
	least := math.Inf(1)
	for _, s := range a {
		for _, u := range b {
			if _, d := c.NearestToSegment(s, u); d < least {
				least = d
			}
		}
	}
	if len(a) == 0 || len(b) == 0 {
		return nil
	}
	return least
}

func polygons(t function.Table) {
	bounds := func(f func(a, b box) bool) function.Impl {
		return two(func(_ *calc, a, b polygon) any { return f(geometry.Bounds(a), geometry.Bounds(b)) })
	}
	// Unlike boxes, bounds are compared to the last digit.
	t["poly_left"], t["poly_right"] = bounds(func(a, b box) bool { return a.High.X < b.Low.X }), bounds(func(a, b box) bool { return a.Low.X > b.High.X })
	t["poly_below"], t["poly_above"] = bounds(func(a, b box) bool { return a.High.Y < b.Low.Y }), bounds(func(a, b box) bool { return a.Low.Y > b.High.Y })
	t["poly_overleft"], t["poly_overright"] = bounds(func(a, b box) bool { return a.High.X <= b.High.X }), bounds(func(a, b box) bool { return a.Low.X >= b.Low.X })
	t["poly_overbelow"], t["poly_overabove"] = bounds(func(a, b box) bool { return a.High.Y <= b.High.Y }), bounds(func(a, b box) bool { return a.Low.Y >= b.Low.Y })
	t["poly_same"] = two(func(_ *calc, a, b polygon) any { return a.Same(b) })
	t["poly_overlap"] = two(func(c *calc, a, b polygon) any { return c.PolygonsOverlap(a, b) })
	contains := func(c *calc, a, b polygon) any { return c.PolygonContains(a, b) }
	t["poly_contain"], t["poly_contained"] = two(contains), flipped(contains)
	has := func(c *calc, a polygon, p point) any { return c.Inside(p, a) }
	t["poly_contain_pt"], t["pt_contained_poly"] = two(has), flipped(has)
	t["poly_npoints"] = one(func(_ *calc, a polygon) any { return int32(len(a)) })
	t["poly_center"] = one(func(c *calc, a polygon) any { return c.Around(a).Center })
	t["poly_circle"] = one(func(c *calc, a polygon) any { return c.Around(a) })
	t["poly_box"] = one(func(_ *calc, a polygon) any { return geometry.Bounds(a) })
	t["poly_path"] = one(func(_ *calc, a polygon) any { return path{Closed: true, Points: a} })
	t["poly_distance"] = two(func(c *calc, a, b polygon) any {
		if c.PolygonsOverlap(a, b) {
			return 0.0
		}
		return between(c, path{Closed: true, Points: a}.Segments(), path{Closed: true, Points: b}.Segments())
	})
}
