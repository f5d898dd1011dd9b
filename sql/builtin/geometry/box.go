package geometry

import (
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/geometry"
)

// relations has the positional operators of boxes, which circles share.
var relations = map[string]func(a, b box) bool{
	"left": box.LeftOf, "right": func(a, b box) bool { return b.LeftOf(a) },
	"below": box.Below, "above": func(a, b box) bool { return b.Below(a) },
	"overleft": box.OverLeft, "overright": box.OverRight, "overbelow": box.OverBelow, "overabove": box.OverAbove,
}

func boxes(t function.Table) {
	test := func(f func(a, b box) bool) function.Impl {
		return two(func(_ *calc, a, b box) any { return f(a, b) })
	}
	for name, f := range relations {
		t["box_"+name] = test(f)
	}
	t["box_below_eq"], t["box_above_eq"] = test(box.BelowOrAt), test(func(a, b box) bool { return b.BelowOrAt(a) })
	t["box_same"] = test(func(a, b box) bool { return a.High.Equal(b.High) && a.Low.Equal(b.Low) })
	t["box_overlap"], t["box_contain"] = test(box.Overlaps), test(box.Contains)
	t["box_contained"] = test(func(a, b box) bool { return b.Contains(a) })
	has := func(_ *calc, b box, p point) any { return b.Has(p) }
	t["box_contain_pt"], t["on_pb"] = two(has), flipped(has)
	measured(t, "box_", (*calc).Area, loop.EQ, loop.LT, loop.LE, loop.GT, loop.GE)
	t["box_area"] = one(func(c *calc, b box) any { return c.Area(b) })
	t["box_width"] = one(func(c *calc, b box) any { return c.Width(b) })
	t["box_height"] = one(func(c *calc, b box) any { return c.Height(b) })
	t["box_center"] = one(func(c *calc, b box) any { return c.Center(b) })
	t["box_distance"] = two(func(c *calc, a, b box) any { return c.Distance(c.Center(a), c.Center(b)) })
	t["box_diagonal"] = one(func(_ *calc, b box) any { return lseg{b.High, b.Low} })
	t["box_intersect"] = two(func(_ *calc, a, b box) any {
		if !a.Overlaps(b) {
			return nil
		}
		return a.Intersection(b)
	})
	t["boxes_bound_box"] = two(func(_ *calc, a, b box) any { return a.Union(b) })
	t["point_box"] = one(func(_ *calc, p point) any { return box{High: p, Low: p} })
	t["points_box"] = two(func(_ *calc, p, q point) any { return geometry.NewBox(p, q) })
	t["box_add"] = two(func(c *calc, b box, p point) any { return box{High: c.Add(b.High, p), Low: c.Add(b.Low, p)} })
	t["box_sub"] = two(func(c *calc, b box, p point) any { return box{High: c.Sub(b.High, p), Low: c.Sub(b.Low, p)} })
	t["box_mul"] = two(func(c *calc, b box, p point) any { return geometry.NewBox(c.Mul(b.High, p), c.Mul(b.Low, p)) })
	t["box_div"] = two(func(c *calc, b box, p point) any { return geometry.NewBox(c.Div(b.High, p), c.Div(b.Low, p)) })
	t["box_poly"] = one(func(_ *calc, b box) any {
		return polygon{b.Low, {X: b.Low.X, Y: b.High.Y}, b.High, {X: b.High.X, Y: b.Low.Y}}
	})
	t["box_circle"] = one(func(c *calc, b box) any { return c.Outer(b) })
}
