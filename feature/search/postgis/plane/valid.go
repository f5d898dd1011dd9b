package plane

import (
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// Flaw is why a geometry is invalid.
type Flaw struct {
	Reason string
	At     coord
}

// Validate checks the rules of OGC Simple Features. With selfTouch, a ring may touch itself to form a hole.
func (j *Job) Validate(g *geometry, selfTouch bool) *Flaw {
	if g.Type == geo.Collection {
		for _, p := range g.Parts {
			if f := j.Validate(p, selfTouch); f != nil {
				return f
			}
		}
		return nil
	}
	if f := checkPaths(g); f != nil || !Polygonal(g.Type) {
		return f
	}
	if f := j.checkContacts(g, selfTouch); f != nil {
		return f
	}
	polygons := Extract(g, geo.Polygon)
	for _, p := range polygons {
		if len(p.Rings) > 1 || selfTouch {
			if f := j.checkHoles(p); f != nil {
				return f
			}
		}
	}
	if len(polygons) > 1 {
		return j.arrange(lineworkOf(g)).findFace("Nested shells", func(d depth) bool { return d[0] > 1 })
	}
	return nil
}

func checkPaths(g *geometry) *Flaw {
	for c := range g.Coords() {
		if !finite(*c) {
			return &Flaw{"Invalid Coordinate", *c}
		}
	}
	for path := range g.Paths() {
		if g.Dimension() == 2 && !closed(path) {
			return &Flaw{"Ring is not closed", path[0]}
		}
		if len(distinct(path)) < 2*g.Dimension() {
			return &Flaw{"Too few points in geometry component", path[0]}
		}
	}
	return nil
}

// strand is a segment within its path.
type strand struct {
	path []coord
	i    int
}

func (s strand) ends() (a, b coord)     { return s.path[s.i], s.path[s.i+1] }
func (s strand) samePath(o strand) bool { return &s.path[0] == &o.path[0] }

// around returns the vertices of a ring before and after a point of s.
func (s strand) around(p coord) (before, after coord) {
	n := len(s.path) - 1
	if before, after = s.ends(); p.Same2D(before) {
		before = s.path[(s.i+n-1)%n]
	} else if p.Same2D(after) {
		after = s.path[(s.i+2)%n]
	}
	return before, after
}

// contact returns a common point of two segments that meet, and whether they only touch there.
func contact(a, b, c, d coord) (at coord, touch bool) {
	if crosses(a, b, c, d) {
		return crossing(a, b, c, d), false
	}
	for _, t := range [4][3]coord{{c, a, b}, {d, a, b}, {a, c, d}, {b, c, d}} {
		if onSegment(t[0], t[1], t[2]) {
			if touch && !at.Same2D(t[0]) {
				return at, false
			}
			at, touch = t[0], true
		}
	}
	return at, touch
}

// anyContact tests the places where segments of g meet, other than the joints of a path.
func (j *Job) anyContact(g *geometry, test func(s, t strand, at coord, touch bool) bool) bool {
	strands := make([]strand, 0, g.NumPoints())
	for path := range g.Paths() {
		path = distinct(path)
		for i := range len(path) - 1 {
			strands = append(strands, strand{path, i})
		}
	}
	index := newTree(strands, func(s strand) rect { return span(s.ends()) })
	return j.anyPair(index, index, func(i, k int) bool {
		s, t := strands[min(i, k)], strands[max(i, k)]
		a, b := s.ends()
		c, d := t.ends()
		if s.samePath(t) && t.i == s.i+1 && orient(a, b, d) != 0 || !meets(a, b, c, d) {
			return false
		}
		at, touch := contact(a, b, c, d)
		joint := s.samePath(t) && (t.i == s.i+1 || t.i-s.i == len(s.path)-2 && closed(s.path))
		return !(touch && joint) && test(s, t, at, touch)
	})
}

func (j *Job) checkContacts(g *geometry, selfTouch bool) (f *Flaw) {
	j.anyContact(g, func(s, t strand, at coord, touch bool) bool {
		a, b := s.around(at)
		c, d := t.around(at)
		sector := func(p coord) int { return compareAngle(at, a, p) * compareAngle(at, b, p) }
		if touch && s.samePath(t) && !selfTouch {
			if f == nil {
				f = &Flaw{"Ring Self-intersection", at}
			}
		} else if !touch || sector(c)*sector(d) < 0 {
			f = &Flaw{"Self-intersection", at}
			return true
		}
		return false
	})
	return f
}

func (g *graph) findFace(reason string, bad func(depth) bool) *Flaw {
	if h := slices.IndexFunc(g.halves, func(h half) bool { return bad(h.right) }); h >= 0 {
		return &Flaw{reason, g.edges[h/2].a}
	}
	return nil
}

func (j *Job) checkHoles(p *geometry) *Flaw {
	w := new(linework)
	for i, ring := range p.Rings {
		w.add(polygon(ring), min(i, 1))
	}
	g := j.arrange(w)
	if f := g.findFace("Hole lies outside shell", func(d depth) bool { return d[0] == 0 && d[1] != 0 }); f != nil {
		return f
	}
	if f := g.findFace("Holes are nested", func(d depth) bool { return d[1] > 1 }); f != nil {
		return f
	}
	pieces := g.region(func(d depth) bool { return d[0] != 0 && d[1] == 0 })
	if len(pieces) < 2 {
		return nil
	}
	return &Flaw{"Interior is disconnected", j.Nearest(Prepare(pieces[0]), Prepare(collection(pieces[1:]))).From}
}

// IsSimple reports whether no point is repeated, lines meet only at their ends, and no ring meets itself.
func (j *Job) IsSimple(g *geometry) bool {
	switch {
	case g.Type == geo.MultiPoint:
		return len(sortedSet(Vertices(g))) == g.NumPoints()
	case Lineal(g.Type):
		isEnd := func(s strand, p coord) bool {
			return !closed(s.path) && (s.i == 0 && p.Same2D(s.path[0]) || s.i == len(s.path)-2 && p.Same2D(last(s.path)))
		}
		return !j.anyContact(g, func(s, t strand, at coord, touch bool) bool { return !touch || !isEnd(s, at) || !isEnd(t, at) })
	}
	return !slices.ContainsFunc(append(sliceutil.Map(g.Rings, line), g.Parts...), func(p *geometry) bool { return !j.IsSimple(p) })
}
