package plane

import (
	"math"
	"slices"
)

// douglasPeucker replaces sections of a path by their chords, if they are within tolerance and allow, unless nil, agrees.
func (j *Job) douglasPeucker(path []coord, tolerance float64, least int, allow func(from, to int) bool) []coord {
	if len(path) < 3 {
		return path
	}
	out, from := []coord{path[0]}, 0
	for stack := []int{len(path) - 1}; len(stack) > 0; {
		to, split, farthest := last(stack), 0, -1.0
		j.step(to - from)
		for i := from + 1; i < to; i++ {
			if d := chordDist(path[i], path[from], path[to]); d > farthest {
				split, farthest = i, d
			}
		}
		if split > 0 && (farthest > tolerance || len(out)+len(stack) < least || allow != nil && !allow(from, to)) {
			stack = append(stack, split)
		} else {
			out, from, stack = append(out, path[to]), to, stack[:len(stack)-1]
		}
	}
	return out
}

// chordDist is segmentDist, but gives equal results for points on a parallel line.
func chordDist(p, a, b coord) float64 {
	if t := fraction(p, a, b); t == 0 || t == 1 {
		return Dist(p, along(a, b, t))
	}
	return math.Abs(cross(a, b, p)) / Dist(a, b)
}

// Simplify applies the Douglas-Peucker algorithm. With keep, lines and shells never collapse.
func (j *Job) Simplify(g *geometry, tolerance float64, keep bool) *geometry {
	return Rewrite(g, func(path []coord, ring int) []coord {
		if keep && ring <= 0 {
			return j.douglasPeucker(path, math.Abs(tolerance), minPoints(ring), nil)
		}
		if path = j.douglasPeucker(path, math.Abs(tolerance), 0, nil); len(path) == 2 && closed(path) {
			return nil
		}
		return UnlessCollapsed(path, ring)
	})
}

// SimplifyPreservingTopology is Simplify, but refuses a chord that would cross or pass over other linework.
func (j *Job) SimplifyPreservingTopology(g *geometry, tolerance float64) *geometry {
	requireFinite(g)
	s := Prepare(g)
	current, index := slices.Clone(s.segments), map[*coord]int{}
	for i, e := range s.segments {
		index[e.a] = i
	}
	return Rewrite(s.Geometry, func(path []coord, ring int) []coord {
		base := index[&path[0]]
		if closed(path) {
			ring = 0
		}
		return j.douglasPeucker(path, tolerance, minPoints(ring), func(from, to int) bool {
			section := path[from : to+1]
			box := bounds(line(section))
			// A chord is within tolerance of the segments that it replaced, and is found through them.
			if s.tree.any(box.grow(tolerance), func(i int) bool {
				j.step(1)
				return (i < base+from || i >= base+to) && j.obstructs(*current[i].a, *current[i].b, section, box)
			}) {
				return false
			}
			for i := from; i < to; i++ {
				current[base+i] = segment{a: &path[from], b: &path[to]}
			}
			return true
		})
	}).SetLayout(layoutXYZ(g))
}

// obstructs reports whether the segment cd meets the inside of a section's chord, or ends between the two.
func (j *Job) obstructs(c, d coord, section []coord, box rect) bool {
	a, b := section[0], last(section)
	isEnd := func(p coord) bool { return p.Same2D(a) || p.Same2D(b) }
	if meets(a, b, c, d) {
		if at, touch := contact(a, b, c, d); !touch || !isEnd(at) {
			return true
		}
	}
	return slices.ContainsFunc([]coord{c, d}, func(p coord) bool {
		if !box.has(p) || isEnd(p) {
			return false
		}
		j.step(len(section))
		sum := 0
		for i, q := range section {
			turns, on := winding(p, q, section[(i+1)%len(section)])
			if sum += turns; on {
				return true
			}
		}
		return sum != 0
	})
}

// Visvalingam drops the vertices whose effective area is below threshold (Visvalingam-Whyatt). With record, it puts the areas in M.
func (j *Job) Visvalingam(g *geometry, threshold float64, record bool) *geometry {
	g.M = g.M || record && g.Dimension() > 0
	return Rewrite(g, func(path []coord, ring int) (out []coord) {
		least := 2
		if ring == 0 {
			least = 4
		}
		for i, area := range j.effectiveAreas(path, least) {
			if record {
				path[i].M = area
			}
			if area >= threshold || area == math.MaxFloat32 {
				out = append(out, path[i])
			}
		}
		return UnlessCollapsed(out, ring)
	})
}

func (j *Job) effectiveAreas(path []coord, least int) []float64 {
	n := len(path)
	areas, pending := slices.Repeat([]float64{math.MaxFloat32}, n), make([]float64, n)
	before, after := make([]int, n), make([]int, n)
	var q queue[int]
	update := func(i int) {
		if i > 0 && i < n-1 {
			pending[i] = Dist3D(faceNormal([]coord{path[i], path[before[i]], path[after[i]]}), coord{}) / 2
			q.put(pending[i], i)
		}
	}
	for i := range n {
		before[i], after[i] = i-1, i+1
		update(i)
	}
	for left, floor := n, 0.0; left > least && len(q) > 0; {
		j.step(1)
		if area, i := q.take(); area == pending[i] {
			left, floor = left-1, max(floor, area)
			areas[i], pending[i] = floor, -1
			after[before[i]], before[after[i]] = after[i], before[i]
			update(before[i])
			update(after[i])
		}
	}
	return areas
}
