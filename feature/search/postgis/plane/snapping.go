package plane

import (
	"math"
	"slices"

	"datapunk/internal/sliceutil"
)

func (w linework) vertices() []coord {
	points := make([]coord, 0, 2*len(w))
	for _, e := range w {
		points = append(points, e.a, e.b)
	}
	return points
}

func sortedSet(points []coord) []coord {
	slices.SortFunc(points, compareXY)
	return slices.CompactFunc(points, coord.Same2D)
}

// representatives maps the points that are within tolerance of an earlier one to that one.
func (j *Job) representatives(points []coord, tolerance float64) map[xy]coord {
	t, moved := newTree(points, spot), map[xy]coord{}
	for i, p := range points {
		if _, ok := moved[key(p)]; !ok {
			j.each(t, spot(p).grow(tolerance), func(k int) {
				if k > i && Dist(p, points[k]) < tolerance {
					moved[key(points[k])] = p
				}
			})
		}
	}
	return moved
}

func (j *Job) mergeVertices(w linework, tolerance float64) {
	moved := j.representatives(sortedSet(w.vertices()), tolerance)
	for i := range w {
		for _, end := range [2]*coord{&w[i].a, &w[i].b} {
			if p, ok := moved[key(*end)]; ok {
				*end, w[i].noded = p, false
			}
		}
	}
}

// bendToVertices routes each edge through the vertices within tolerance of it, so that nearly collinear edges coincide.
func (j *Job) bendToVertices(w linework, tolerance float64) linework {
	var cuts []cut
	points := sortedSet(w.vertices())
	j.anyPair(newTree(w, edgeBox), newTree(points, func(c coord) rect { return spot(c).grow(tolerance) }), func(i, k int) bool {
		if segmentDist(points[k], w[i].a, w[i].b) <= tolerance { // true of its own ends, so every edge is tested again
			j.Reserve(1)
			cuts = append(cuts, cut{i, points[k]})
		}
		return false
	})
	return w.divide(cuts).dissolve()
}

// snapRound multiplies linework by scale and puts it on the integer grid by Hobby's snap rounding: each edge is routed through the
// center of every pixel on its way that has a vertex or a crossing.
func (j *Job) snapRound(w linework, scale float64) linework {
	round := func(c coord) coord { return coord{X: math.Floor(c.X + .5), Y: math.Floor(c.Y + .5), Z: c.Z} }
	for i := range w {
		e := &w[i]
		e.a.X, e.a.Y, e.b.X, e.b.Y = e.a.X*scale, e.a.Y*scale, e.b.X*scale, e.b.Y*scale
	}
	edges, hot := newTree(w, edgeBox), w.vertices()
	cuts, _ := j.findCuts(w, edges)
	for _, c := range cuts {
		hot = append(hot, c.at)
	}
	hot, cuts = sortedSet(sliceutil.Map(hot, round)), nil
	j.anyPair(edges, newTree(hot, func(c coord) rect { return spot(c).grow(.5) }), func(i, k int) bool {
		if entersPixel(w[i].a, w[i].b, spot(hot[k]).grow(.5)) {
			j.Reserve(1)
			cuts = append(cuts, cut{i, hot[k]})
		}
		return false
	})
	for i := range w {
		w[i].a, w[i].b = round(w[i].a), round(w[i].b)
	}
	return w.divide(cuts)
}

// entersPixel tests a segment whose box meets a pixel. The top and right sides are not part of the pixel.
func entersPixel(a, b coord, pixel rect) bool {
	if min(a.X, b.X) == pixel.x1 || min(a.Y, b.Y) == pixel.y1 {
		return false
	}
	side := func(x, y float64) int { return orient(a, b, coord{X: x, Y: y}) }
	corner := side(pixel.x0, pixel.y0)
	return corner == 0 || side(pixel.x0, pixel.y1) == -corner || side(pixel.x1, pixel.y0) == -corner || side(pixel.x1, pixel.y1) == -corner
}
