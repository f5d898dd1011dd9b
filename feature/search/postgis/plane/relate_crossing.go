package plane

import "slices"

// relater computes DE-9IM without rounding the crossings of segments, which could collapse a sliver.
// It examines the surroundings of the points where segments meet, of the ends of lines, and of one vertex of each ring.
type relater struct {
	*Job
	shapes [2]*Shape
	matrix []byte

	vertices  map[xy][2]int32   // to examine, with the number of lines that end there
	crossings map[xy][2]segment // the last one examined that rounds to a position
}

// regular reports whether s consists of valid lines or valid polygons. All its segments then have the same locations beside them.
func (j *Job) regular(s *Shape) bool {
	if !s.validated {
		s.valid = (Lineal(s.Type) || Polygonal(s.Type)) && s.tree.magnitude() < maxMagnitude && j.Validate(s.Geometry, false) == nil
		s.validated = true
	}
	return s.valid
}

func (j *Job) relateCrossing(a, b *Shape, rule BoundaryRule) string {
	if a == b { // anyPair would not pair a segment with itself
		b = Prepare(a.Geometry)
	}
	r := relater{j, [2]*Shape{a, b}, []byte("FFFFFFFF2"), map[xy][2]int32{}, map[xy][2]segment{}}
	regular, crossed := j.regular(a) && j.regular(b), false
	meet := func(e, f segment) {
		for _, p := range [4]*coord{e.a, e.b, f.a, f.b} {
			if e.has(*p) && f.has(*p) {
				r.addVertex(*p, 0, 0)
			}
		}
		if regular {
			crossed = crossed || e.crosses(f) && r.regularCrossing(e, f)
		} else if e.crosses(f) {
			r.crossing(e, f)
		}
	}
	j.anyPair(a.tree, b.tree, func(i, k int) bool { meet(a.segments[i], b.segments[k]); return false })
	for operand, s := range r.shapes {
		r.addEnds(operand)
		if s.hasArea && !j.regular(s) {
			j.anyPair(s.tree, s.tree, func(i, k int) bool {
				e, f := s.segments[min(i, k)], s.segments[max(i, k)]
				if continues := e.b == f.a && !e.has(*f.b) && !f.has(*e.a); !continues {
					meet(e, f)
				}
				return false
			})
		}
	}
	for p, ends := range r.vertices {
		r.examine(&locus{coord: coord{X: p.x, Y: p.y}}, [2]bool{rule.holds(ends[0]), rule.holds(ends[1])})
	}
	return string(r.matrix)
}

func (r *relater) addVertex(p coord, operand int, ends int32) {
	counts := r.vertices[key(p)]
	counts[operand] += ends
	r.vertices[key(p)] = counts
}

func (r *relater) addEnds(operand int) {
	for _, p := range r.shapes[operand].starts {
		r.addVertex(p, operand, 0)
	}
	for part := range r.shapes[operand].Leaves() {
		if len(part.Points) > 1 {
			r.addVertex(part.Points[0], operand, 1)
			r.addVertex(last(part.Points), operand, 1)
		}
	}
}

func (e segment) has(p coord) bool       { return onSegment(p, *e.a, *e.b) }
func (e segment) crosses(f segment) bool { return crosses(*e.a, *e.b, *f.a, *f.b) }

// onPath is the location of the inner points of a shape's segments.
func (s *Shape) onPath() Location { return location(s.hasArea, true) }

func (r *relater) raise(a, b Location, dimension byte) {
	if m := &r.matrix[3*a+b]; *m == 'F' || *m < dimension {
		*m = dimension
	}
}

// crossing records the surroundings of the point where two segments cross.
func (r *relater) crossing(e, f segment) {
	r.Reserve(1)
	p := crossingLocus(e, f)
	if p.representable() { // a line may end there
		r.addVertex(p.coord, 0, 0)
	} else if seen, ok := r.crossings[key(p.coord)]; !ok || p.side(*seen[0].a, *seen[0].b) != 0 || p.side(*seen[1].a, *seen[1].b) != 0 {
		r.crossings[key(p.coord)] = p.through
		r.examine(&p, [2]bool{})
	}
}

// regularCrossing is a faster crossing for segments of two regular shapes. It reports whether others can add nothing.
func (r *relater) regularCrossing(e, f segment) bool {
	var atVertex bool
	var covers [2]bool // the shape also runs along the other one's segment
	pair := [2]segment{e, f}
	for k, s := range r.shapes {
		own, other := pair[k], pair[1-k]
		r.each(s.tree, span(*own.a, *own.b), func(i int) {
			g := s.segments[i]
			atVertex = atVertex || e.has(*g.a) && f.has(*g.a) || e.has(*g.b) && f.has(*g.b)
			covers[k] = covers[k] || g.crosses(own) && orient(*other.a, *other.b, *g.a) == 0 && orient(*other.a, *other.b, *g.b) == 0
		})
	}
	if atVertex {
		return false
	}
	a, b := r.shapes[0], r.shapes[1]
	r.raise(a.onPath(), b.onPath(), '0')
	for _, besideA := range [2]Location{Exterior, location(false, a.hasArea)} {
		for _, besideB := range [2]Location{Exterior, location(false, b.hasArea)} {
			r.raise(besideA, besideB, '2')
			if !covers[0] {
				r.raise(besideA, b.onPath(), '1')
			}
			if !covers[1] {
				r.raise(a.onPath(), besideB, '1')
			}
		}
	}
	return !covers[0] && !covers[1]
}

// spoke is a part of a segment that leaves a locus.
type spoke struct {
	to      coord
	operand int
	weight  int // the winding number on its right less that on its left; 0 outside rings
}

// star returns the spokes of p in order, the winding numbers before the first, and which shapes have a segment on p.
func (r *relater) star(p *locus) (spokes []spoke, face [2]int, touched [2]bool) {
	for k, s := range r.shapes {
		reach := spot(p.coord)
		if s.hasArea && s.tree.has(p.coord) {
			reach = leftRay(p.coord)
		}
		r.each(s.tree, reach, func(i int) {
			e := s.segments[i]
			turns, on := p.winding(e)
			if face[k] += turns * e.weight; on {
				spokes, touched[k] = append(spokes, spoke{*e.a, k, -e.weight}, spoke{*e.b, k, e.weight}), true
			}
		})
	}
	spokes = slices.DeleteFunc(spokes, func(s spoke) bool { return p.representable() && s.to.Same2D(p.coord) })
	slices.SortFunc(spokes, func(s, t spoke) int { return p.compareAngle(s.to, t.to) })
	return spokes, face, touched
}

// examine records a point, and the edges and faces around it.
func (r *relater) examine(p *locus, isEnd [2]bool) {
	spokes, face, touched := r.star(p)
	var at, edge [2]Location
	for k := range at {
		at[k] = location(isEnd[k] && face[k] == 0, touched[k] || face[k] != 0)
	}
	for len(spokes) > 0 {
		var ring, line [2]bool
		before := face
		for to := spokes[0].to; len(spokes) > 0 && (to.Same2D(spokes[0].to) || p.compareAngle(to, spokes[0].to) == 0); spokes = spokes[1:] {
			k, weight := spokes[0].operand, spokes[0].weight
			face[k], ring[k], line[k] = face[k]-weight, ring[k] || weight != 0, line[k] || weight == 0
		}
		for k := range edge {
			inside := before[k] != 0 && face[k] != 0
			if edge[k] = location(ring[k] && !inside, inside || line[k]); edge[k] == Boundary {
				at[k] = Boundary
			}
		}
		r.raise(edge[0], edge[1], '1')
		r.raise(location(false, face[0] != 0), location(false, face[1] != 0), '2')
	}
	r.raise(at[0], at[1], '0')
}
