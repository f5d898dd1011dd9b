package sphere

import (
	"math"
	"slices"

	"github.com/golang/geo/s1"
	"github.com/golang/geo/s2"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// tolerance is the angle below which points coincide: about 0.01 mm on Earth.
const tolerance = 1.6e-12

func point(c geo.Coord) s2.Point { return s2.PointFromLatLng(s2.LatLngFromDegrees(c.Y, c.X)) }

func coord(p s2.Point) geo.Coord {
	l := s2.LatLngFromPoint(p)
	return geo.Coord{X: l.Lng.Degrees(), Y: l.Lat.Degrees()}
}

// Angle returns the central angle between two points.
func Angle(a, b geo.Coord) float64 { return point(a).Distance(point(b)).Radians() }

func points(path []geo.Coord) []s2.Point {
	list := sliceutil.Map(path, point)
	return slices.CompactFunc(list, s2.Point.ApproxEqual)
}

// loop returns the smaller of the two regions that a ring bounds.
func loop(ring []geo.Coord) *s2.Loop {
	list := points(ring)
	if len(list) < 4 {
		return s2.EmptyLoop()
	}
	l := s2.LoopFromPoints(list[1:])
	// The orientation of a self-intersecting ring is undefined, so prefer a point that is known to be outside.
	bound := s2.EmptyCap()
	for _, p := range list {
		bound = bound.AddPoint(p)
	}
	if bound.Radius() >= math.Pi/2 {
		l.Normalize()
	} else if l.ContainsPoint(bound.Complement().Center()) {
		l.Invert()
	}
	return l
}

// Shape is a geography that is prepared for distances and predicates. A point is an edge without length.
type Shape struct {
	edges    []s2.Edge
	root     *node
	starts   []s2.Point // of each path
	polygons [][]*s2.Loop
}

// node is part of a bounding volume hierarchy of spherical caps over consecutive edges.
type node struct {
	centre      s2.Point
	radius      s1.Angle
	left, right *node
	edge        s2.Edge // of a leaf
}

// BytesPerPoint estimates the memory that NewShape needs for each position.
const BytesPerPoint = 350

// NewShape prepares a geography that is Finite and not empty.
func NewShape(g *geo.Geometry) *Shape {
	s := &Shape{}
	for path := range g.Paths() {
		list := points(path)
		if s.starts = append(s.starts, list[0]); len(list) == 1 {
			list = append(list, list[0])
		}
		for i, p := range list[1:] {
			s.edges = append(s.edges, s2.Edge{V0: list[i], V1: p})
		}
	}
	for p := range g.Leaves() {
		loops := sliceutil.Map(p.Rings, loop)
		if loops != nil {
			s.polygons = append(s.polygons, loops)
		}
	}
	s.root = build(s.edges)
	return s
}

func build(edges []s2.Edge) *node {
	if e := edges[0]; len(edges) == 1 {
		return &node{centre: s2.Interpolate(0.5, e.V0, e.V1), radius: e.V0.Distance(e.V1) / 2, edge: e}
	}
	l, r := build(edges[:len(edges)/2]), build(edges[len(edges)/2:])
	return &node{centre: s2.Interpolate(0.5, l.centre, r.centre), radius: l.centre.Distance(r.centre)/2 + max(l.radius, r.radius), left: l, right: r}
}

// gap is a lower bound of the distance between the edges of two nodes.
func (n *node) gap(o *node) s1.Angle { return n.centre.Distance(o.centre) - n.radius - o.radius }

// search finds the closest points of two trees by branch and bound.
type search struct {
	best      s1.Angle
	p, q      s2.Point
	interrupt func() error
	err       error
}

func (s *search) try(p s2.Point, e s2.Edge) {
	q := e.V0
	if e.V0 != e.V1 {
		q = s2.Project(p, e.V0, e.V1)
	}
	if d := p.Distance(q); d < s.best {
		s.best, s.p, s.q = d, p, q
	}
}

func crosses(a, b s2.Edge) bool { return s2.CrossingSign(a.V0, a.V1, b.V0, b.V1) == s2.Cross }

func (s *search) visit(a, b *node) {
	if s.err != nil || s.best < tolerance || a.gap(b) > s.best {
		return
	}
	if a.left == nil || b.left != nil && b.radius > a.radius {
		a, b = b, a
	}
	switch near, far := a.left, a.right; {
	case near != nil:
		if s.err = s.interrupt(); far.gap(b) < near.gap(b) {
			near, far = far, near
		}
		s.visit(near, b)
		s.visit(far, b)
	case crosses(a.edge, b.edge):
		s.best = 0
	default:
		s.try(a.edge.V0, b.edge)
		s.try(a.edge.V1, b.edge)
		s.try(b.edge.V0, a.edge)
		s.try(b.edge.V1, a.edge)
	}
}

// encloses reports whether a point is in a polygon. On the boundary the answer is arbitrary.
func (s *Shape) encloses(p s2.Point) bool {
	contains := func(l *s2.Loop) bool { return l.ContainsPoint(p) }
	return slices.ContainsFunc(s.polygons, func(loops []*s2.Loop) bool { return contains(loops[0]) && !slices.ContainsFunc(loops[1:], contains) })
}

// Distance finds the closest points on the sphere, and measures between them on a spheroid.
func (s *Shape) Distance(o *Shape, on Spheroid, interrupt func() error) (float64, error) {
	if slices.ContainsFunc(o.starts, s.encloses) || slices.ContainsFunc(s.starts, o.encloses) {
		return 0, nil
	}
	closest := search{best: s1.InfAngle(), interrupt: interrupt}
	if closest.visit(s.root, o.root); closest.err != nil || closest.best < tolerance {
		return 0, closest.err
	}
	return on.Distance(coord(closest.p), coord(closest.q)), nil
}

// near calls visit for the edges that may touch a leaf.
func (n *node) near(leaf *node, visit func(s2.Edge)) {
	switch {
	case n.gap(leaf) > tolerance:
	case n.left == nil:
		visit(n.edge)
	default:
		n.left.near(leaf, visit)
		n.right.near(leaf, visit)
	}
}

func onEdge(p s2.Point, e s2.Edge) bool { return s2.DistanceFromSegment(p, e.V0, e.V1) < tolerance }

func (s *Shape) touches(p s2.Point) (found bool) {
	s.root.near(&node{centre: p}, func(e s2.Edge) { found = found || onEdge(p, e) })
	return found
}

// samples splits an edge where it meets those of s, and returns the middle of each piece.
func (s *Shape) samples(e s2.Edge) (list []s2.Point) {
	cuts := []s1.Angle{0, e.V0.Distance(e.V1)}
	s.root.near(build([]s2.Edge{e}), func(o s2.Edge) {
		if crosses(e, o) {
			cuts = append(cuts, e.V0.Distance(s2.Intersection(e.V0, e.V1, o.V0, o.V1)))
		}
		for _, p := range []s2.Point{o.V0, o.V1} {
			if onEdge(p, e) {
				cuts = append(cuts, e.V0.Distance(p))
			}
		}
	})
	slices.Sort(cuts)
	for i, cut := range cuts[1:] {
		list = append(list, s2.InterpolateAtDistance((cuts[i]+cut)/2, e.V0, e.V1))
	}
	return list
}

// Covers reports whether no point of o is outside s.
func (s *Shape) Covers(o *Shape, interrupt func() error) (bool, error) {
	outside := func(p s2.Point) bool { return !s.encloses(p) && !s.touches(p) }
	for _, e := range o.edges {
		if err := interrupt(); err != nil || slices.ContainsFunc(s.samples(e), outside) {
			return false, err
		}
	}
	if o.polygons == nil {
		return true, nil
	}
	// The outline is covered. A hole within it would show beside an edge of s.
	for _, e := range s.edges {
		middle, normal := s2.Interpolate(0.5, e.V0, e.V1), e.V0.PointCross(e.V1).Normalize()
		for _, side := range []float64{-100 * tolerance, 100 * tolerance} {
			p := s2.Point{Vector: middle.Add(normal.Mul(side))}
			if err := interrupt(); err != nil || o.encloses(p) && outside(p) {
				return false, err
			}
		}
	}
	return s.polygons != nil, nil
}

// Centroid returns the centre of mass of the parts with the highest dimension.
func (s Spheroid) Centroid(g *geo.Geometry) geo.Coord {
	var sums [3]s2.Point
	add := func(dimension int, p s2.Point, weight float64) {
		sums[dimension].Vector = sums[dimension].Add(p.Mul(weight))
	}
	for path := range g.Paths() {
		add(0, point(path[0]), 1)
		for i, c := range path[1:] {
			add(1, s2.Point{Vector: point(path[i]).Add(point(c).Vector)}, s.Distance(path[i], c))
		}
	}
	for p := range g.Leaves() {
		sign := 1.0
		for _, ring := range p.Rings {
			if l := loop(ring); l.Area() > 0 { // the centre of mass of a large ring lies deeper, and so has less leverage
				add(2, l.Centroid(), sign*s.ringArea(ring)/l.Area())
			}
			sign = -1
		}
	}
	d := 2
	for d > 0 && sums[d].Norm() == 0 {
		d--
	}
	return coord(sums[d])
}

// HasAntipodalEdge reports whether consecutive positions are opposite each other, so that no shortest path between them is unique.
func HasAntipodalEdge(path []geo.Coord) bool {
	for i := 1; i < len(path); i++ {
		if a, b := path[i-1], path[i]; math.Abs(a.Y+b.Y) < tolerance && point(a).Add(point(b).Vector).Norm() < 1e-14 {
			return true
		}
	}
	return false
}

// Segmentize bisects edges until none spans more than an angle.
func Segmentize(path []geo.Coord, angle float64, interrupt func() error) ([]geo.Coord, error) {
	pieces, total := make([]int, len(path)), 0
	for i, b := range path {
		pieces[i] = 1
		for span := Angle(path[max(i-1, 0)], b); span > max(angle, tolerance); span /= 2 {
			pieces[i] *= 2
		}
		total += pieces[i]
	}
	out := make([]geo.Coord, 0, total)
	for i, b := range path {
		a := path[max(i-1, 0)]
		from, to := point(a), point(b)
		for k := 1; k < pieces[i]; k++ {
			if err := interrupt(); err != nil {
				return nil, err
			}
			t := float64(k) / float64(pieces[i])
			c, on := geo.Lerp(a, b, t), coord(s2.Interpolate(t, from, to))
			c.X, c.Y = on.X, on.Y
			out = append(out, c)
		}
		out = append(out, b)
	}
	return out, nil
}
