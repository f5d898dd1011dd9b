package plane

import "math"

type rect struct{ x0, y0, x1, y1 float64 }

func span(a, b coord) rect {
	if a.X > b.X {
		a.X, b.X = b.X, a.X
	}
	if a.Y > b.Y {
		a.Y, b.Y = b.Y, a.Y
	}
	return rect{a.X, a.Y, b.X, b.Y}
}

func bounds(g *geometry) rect {
	r := noRect()
	for path := range g.Paths() {
		for i := range path {
			r = r.union(spot(path[i]))
		}
	}
	return r
}

func noRect() rect { return rect{math.Inf(1), math.Inf(1), math.Inf(-1), math.Inf(-1)} }

func spot(c coord) rect    { return rect{c.X, c.Y, c.X, c.Y} }
func leftRay(c coord) rect { return rect{math.Inf(-1), c.Y, c.X, c.Y} }

func (r rect) meets(o rect) bool   { return r.x0 <= o.x1 && o.x0 <= r.x1 && r.y0 <= o.y1 && o.y0 <= r.y1 }
func (r rect) has(c coord) bool    { return r.meets(spot(c)) }
func (r rect) grow(d float64) rect { return rect{r.x0 - d, r.y0 - d, r.x1 + d, r.y1 + d} }
func (r rect) size() float64       { return max(r.x1-r.x0, r.y1-r.y0) }
func (r rect) magnitude() float64  { return max(-r.x0, r.x1, -r.y0, r.y1) }

// lesser and greater ignore a NaN in b, which makes them cheaper than min and max.
func lesser(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func greater(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}

func (r rect) union(o rect) rect {
	return rect{lesser(r.x0, o.x0), lesser(r.y0, o.y0), greater(r.x1, o.x1), greater(r.y1, o.y1)}
}

func (r rect) clamp(c coord) coord {
	c.X, c.Y = min(max(c.X, r.x0), r.x1), min(max(c.Y, r.y0), r.y1)
	return c
}

func (r rect) dist(o rect) float64 {
	dx, dy := greater(greater(0, r.x0-o.x1), o.x0-r.x1), greater(greater(0, r.y0-o.y1), o.y0-r.y1)
	return math.Sqrt(dx*dx + dy*dy)
}

func (r rect) ring() []coord {
	return []coord{{X: r.x0, Y: r.y0}, {X: r.x0, Y: r.y1}, {X: r.x1, Y: r.y1}, {X: r.x1, Y: r.y0}, {X: r.x0, Y: r.y0}}
}

// tree is a bounding volume hierarchy. A node is split when it is visited for the second time, so that a single query costs no
// more than a scan, and only the regions in use are ever sorted.
type tree struct {
	rect
	items   []item
	halves  *[2]tree
	depth   int
	visited bool
}

type item struct {
	rect
	id int
}

const (
	leafSize        = 8
	maxSpatialDepth = 48 // deeper nodes are halved by count
)

func newTree[T any](list []T, box func(T) rect) *tree {
	items := make([]item, len(list))
	for i, x := range list {
		items[i] = item{box(x), i}
	}
	return new(subtree(items, 0))
}

func subtree(items []item, depth int) tree {
	r := noRect()
	for i := range items {
		r = r.union(items[i].rect)
	}
	return tree{rect: r, items: items, depth: depth}
}

// split divides a node at the middle of its longer side, and reports false for a leaf.
func (t *tree) split() bool {
	if t.halves != nil || len(t.items) <= leafSize {
		return t.halves != nil
	}
	byX := t.x1-t.x0 > t.y1-t.y0
	n := t.partition(byX)
	if n == 0 || n == len(t.items) {
		n = t.partition(!byX)
	}
	if n == 0 || n == len(t.items) || t.depth > maxSpatialDepth {
		n = len(t.items) / 2
	}
	t.halves = &[2]tree{subtree(t.items[:n], t.depth+1), subtree(t.items[n:], t.depth+1)}
	return true
}

func (t *tree) partition(byX bool) (n int) {
	for i := range t.items {
		if it := &t.items[i]; byX && it.x0+it.x1 < t.x0+t.x1 || !byX && it.y0+it.y1 < t.y0+t.y1 {
			*it, t.items[n] = t.items[n], *it
			n++
		}
	}
	return n
}

// any reports whether found is true for an item that meets r. found must not query the same tree.
func (t *tree) any(r rect, found func(id int) bool) bool {
	if !t.meets(r) {
		return false
	}
	if t.halves != nil || t.visited && t.split() {
		return t.halves[0].any(r, found) || t.halves[1].any(r, found)
	}
	t.visited = true
	for i := range t.items {
		if it := &t.items[i]; it.meets(r) && found(it.id) {
			return true
		}
	}
	return false
}

func (j *Job) each(t *tree, r rect, visit func(id int)) {
	t.any(r, func(id int) bool { j.step(1); visit(id); return false })
}

// anyPair reports whether found is true for two items that meet. If a is b, it tries each pair of different items once.
func (j *Job) anyPair(a, b *tree, found func(i, k int) bool) bool {
	switch {
	case !a.meets(b.rect):
		return false
	case a == b && a.split():
		l, r := &a.halves[0], &a.halves[1]
		return j.anyPair(l, l, found) || j.anyPair(l, r, found) || j.anyPair(r, r, found)
	case len(a.items) >= len(b.items) && a.split():
		return j.anyPair(&a.halves[0], b, found) || j.anyPair(&a.halves[1], b, found)
	case b.split():
		return j.anyPair(a, &b.halves[0], found) || j.anyPair(a, &b.halves[1], found)
	}
	j.step(leafSize)
	for i := range a.items {
		p, others := &a.items[i], b.items
		if a == b {
			others = others[i+1:]
		} else if !p.meets(b.rect) {
			continue
		}
		for k := range others {
			if p.meets(others[k].rect) && found(p.id, others[k].id) {
				return true
			}
		}
	}
	return false
}

// nearPairs visits the pairs of items within *limit of each other, by branch and bound: visit may lower the limit.
func (j *Job) nearPairs(a, b *tree, limit *float64, visit func(i, k int)) {
	a2, b2 := a, b
	switch {
	case a.dist(b.rect) > *limit:
		return
	case len(a.items) >= len(b.items) && a.split():
		a, a2 = &a.halves[0], &a.halves[1]
	case b.split():
		b, b2 = &b.halves[0], &b.halves[1]
	default:
		j.step(leafSize)
		for _, p := range a.items {
			if p.dist(b.rect) > *limit {
				continue
			}
			for _, q := range b.items {
				if p.dist(q.rect) <= *limit {
					visit(p.id, q.id)
				}
			}
		}
		return
	}
	if a2.dist(b2.rect) < a.dist(b.rect) {
		a, b, a2, b2 = a2, b2, a, b
	}
	j.nearPairs(a, b, limit, visit)
	j.nearPairs(a2, b2, limit, visit)
}
