package plane

import (
	"errors"
	"flag"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/peterstace/simplefeatures/geom"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
	"datapunk/internal/testsize"
)

var cases = flag.Int("cases", 30, "random cases for each property")

// generator makes small geometries. Those on a lattice touch and overlap often, and a rotated lattice nearly does.
type generator struct {
	*rand.Rand
	Job
	style int
}

const lattice, rotatedLattice, scattered = 0, 1, 2

func (r *generator) path(n int) []coord {
	return sliceutil.Map(indexes(n), func(int) coord {
		x, y := float64(r.IntN(7)), float64(r.IntN(7))
		switch r.style {
		case rotatedLattice:
			x, y = .6*x-.8*y+3, .8*x+.6*y
		case scattered:
			x, y = x+r.Float64(), y+r.Float64()
		}
		return coord{X: x, Y: y}
	})
}

func (r *generator) tangle(n int) *geometry {
	path := r.path(n)
	return geo.Layout{}.NewPolygon(append(path, path[0]))
}

func (r *generator) area() *geometry {
	for {
		if g := assemble(geo.Layout{}, Extract(r.MakeValid(r.tangle(3+r.IntN(8)), Repair{}), geo.Polygon), geo.Polygon); Area(g) > .01 {
			return g
		}
	}
}

func (r *generator) any() *geometry {
	for {
		g := []*geometry{r.tangle(3 + r.IntN(4)), line(r.path(2 + r.IntN(4))), collection(sliceutil.Map(r.path(2), point))}[r.IntN(5)%3]
		if r.Validate(g, false) == nil {
			return g
		}
	}
}

func (r *generator) probe() coord { return coord{X: 12*r.Float64() - 3, Y: 12*r.Float64() - 3} }

func wkt(g *geometry) string { return g.Simple().AsText() }

func (r *generator) valid(g *geometry) *geometry {
	if f := r.Validate(g, false); f != nil {
		failf("%v in %s", f, wkt(g))
	}
	return g
}

func expect(ok bool, what any, inputs ...*geometry) {
	if !ok {
		failf("%v: %q", what, sliceutil.Map(inputs, wkt))
	}
}

func property(t *testing.T, test func(r *generator)) {
	for seed := range *cases {
		var err error
		func() {
			defer Catch(&err)
			test(&generator{Rand: rand.New(rand.NewPCG(uint64(seed), 0)), style: seed % 3})
		}()
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func inside(p coord, g *geometry) bool { return Prepare(g).Locate(p) == Interior }

func TestPredicatesAgreeWithSimplefeatures(t *testing.T) {
	property(t, func(r *generator) {
		r.style = lattice
		a, b, tangle := r.any(), r.any(), r.tangle(5)
		matrix, err := geom.Relate(a.Simple(), b.Simple())
		check(err)
		expect(r.Relate(a, b, Mod2) == matrix, matrix, a, b)
		expect(r.Intersects(Prepare(a), Prepare(b)) != Matches(matrix, "FF*FF****"), "intersects", a, b)
		expect(r.Covers(Prepare(a), Prepare(b)) == Matches(matrix, "******FF*"), "covers", a, b)
		distance, _ := geom.Distance(a.Simple(), b.Simple())
		expect(math.Abs(r.Nearest(Prepare(a), Prepare(b)).Length-distance) < 1e-12, distance, a, b)
		expect((r.Validate(tangle, false) == nil) == (tangle.Simple().Validate() == nil), "validity", tangle)
	})
}

func TestRelateCrossingAgreesWithArrangement(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		r.style = lattice
		multi := func() *Shape {
			for {
				g := geo.Layout{}.New(geo.MultiLineString, line(r.path(3)), line(r.path(2)))
				if r.IntN(2) == 0 {
					g = geo.Layout{}.New(geo.MultiPolygon, r.tangle(3), r.tangle(4))
				}
				if s := Prepare(g); r.regular(s) && (s.hasArea || r.IntN(10) == 0) {
					return s
				}
			}
		}
		a, b, rule := multi(), multi(), Mod2+BoundaryRule(r.IntN(4))
		for _, b := range []*Shape{a, b, Prepare(ConvexHull(a.Geometry))} {
			want := r.roundedMatrix(a.Geometry, b.Geometry, rule)
			expect(r.relateCrossing(a, b, rule) == want, want, a.Geometry, b.Geometry)
		}
	})
}

func (r *generator) roundedMatrix(a, b *geometry, rule BoundaryRule) string {
	return r.arrange(lineworkOf(a).add(b, 1)).matrix(rule)
}

// On a small lattice, rounding is harmless.
func TestRelateOfCollectionsAgreesWithArrangement(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		r.style = lattice
		a, rule := geo.Layout{}.New(geo.Collection, r.any(), r.any(), r.tangle(5)), Mod2+BoundaryRule(r.IntN(4))
		for _, b := range []*geometry{a, a.Parts[0], ConvexHull(a), r.any(), r.tangle(6), a.New(geo.Collection, a.Parts[2], r.any())} {
			want := r.roundedMatrix(a, b, rule)
			expect(r.Relate(a, b, rule) == want, want, a, b)
		}
	})
}

func TestRelateKeepsSliversOfCollectionsAndInvalidShapes(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		r.style = scattered
		a := r.tangle(3)
		near := func() coord { return along(a.Rings[0][0], a.Rings[0][1], r.Float64()) }
		path := []coord{near(), near(), r.probe()}
		for _, b := range []*geometry{line(path), a.NewPolygon(append(path, path[0]))} {
			want := r.Relate(a, b, Mod2)
			for _, same := range []*geometry{a.New(geo.Collection, a), a.New(geo.MultiPolygon, a, a)} {
				expect(r.Relate(same, b, Mod2) == want, want, same, b)
			}
		}
	})
}

func TestArcsAgreeWithShortChords(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		r.style = lattice
		curved := func() *geometry {
			arc := &geometry{Type: geo.CircularString, Points: r.path(3)}
			ring := arc.New(geo.CompoundCurve, arc, line([]coord{arc.Points[2], arc.Points[0]}))
			return []*geometry{arc, arc.New(geo.CurvePolygon, ring), r.any()}[r.IntN(3)]
		}
		chords := func(g *geometry) *Shape {
			return Prepare(g.Stroke(func(a geo.Arc) float64 { return .01 / math.Sqrt(a.Radius) }))
		}
		a, b := curved(), curved()
		got, want := r.Nearest(Prepare(a), Prepare(b)), r.Nearest(chords(a), chords(b))
		expect(math.Abs(got.Length-want.Length) < 1e-4 && math.Abs(Dist(got.From, got.To)-got.Length) < 1e-9, []Link{got, want})
	})
}

func TestStoredAgreesWithShape(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		g := r.area()
		s, p := g.Encode(), r.path(1)[0]
		expect(LocateStored(p, s) == Prepare(g).Locate(p), p, g)
		for _, g := range []*geometry{g, BoundaryOf(g)} {
			expect(math.Abs(NearestStored(p, g.Encode()).Length-r.Nearest(Prepare(point(p)), Prepare(g)).Length) < 1e-12, p, g)
		}
		expect(testing.AllocsPerRun(10, func() { LocateStored(p, s) }) == 0, "allocates")
	})
}

func TestOverlayIsPointwise(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		a, b, op := r.valid(r.area()), r.area(), Op(r.IntN(4))
		if r.IntN(4) == 0 {
			a = r.Segmentize(a, .1)
		}
		out := r.valid(r.Overlay(op, a, b, 0))
		r.valid(r.Overlay(op, a, b, .5))
		for range 20 {
			p := r.probe()
			expect(inside(p, out) == op.keeps(inside(p, a), inside(p, b)), op, a, b)
		}
	})
}

func TestNearlyCollinearEdgesSettle(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		g := r.area()
		copies := sliceutil.Map(indexes(4), func(int) *geometry { return r.Segmentize(g.Clone(), .3+r.Float64()) })
		expect(math.Abs(Area(r.valid(r.UnaryUnion(collection(copies), 0)))-Area(g)) < 1e-9, "area", g)
	})
}

func TestUnionUndoesSubdivide(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		g := r.Buffer(r.area(), .2, Style{QuadSegments: 2})
		pieces := collection(r.Subdivide(g, 8, 0))
		expect(math.Abs(Area(pieces)-Area(g))+math.Abs(Area(r.valid(r.UnaryUnion(pieces, 0)))-Area(g)) < 1e-9, "area", g)
	})
}

func TestBufferFollowsDistance(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		g, d := r.any(), 4*r.Float64()
		if r.IntN(2) == 0 {
			g, d = r.area(), d-2
		}
		s, out := Prepare(g), Prepare(r.valid(r.Buffer(g, d, Style{QuadSegments: 8})))
		for range 100 {
			p := r.probe()
			signed := r.toOutline(p, s).Length
			if s.Locate(p) == Interior {
				signed = -signed
			}
			expect(math.Abs(signed-d) < .012*math.Abs(d) || (signed < d) == (out.Locate(p) == Interior), d, point(p), g)
		}
	})
}

func TestBufferBySections(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		g, d, style := r.area(), r.Float64()-.3, Style{QuadSegments: 8}
		whole, joined := Area(r.Buffer(g, d, style)), Area(r.valid(collection(r.bufferBySections(g, d, style))))
		expect(math.Abs(whole-joined) < .02*math.Abs(whole-Area(g)), d, g)
	})
}

func TestResultsStayValid(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		r.valid(r.SimplifyPreservingTopology(r.Buffer(line(r.path(8)), .2, Style{QuadSegments: 2}), 3*r.Float64()))
		r.valid(r.SimplifyPreservingTopology(r.area(), 3*r.Float64()))
		r.valid(r.MakeValid(r.tangle(12), Repair{Structure: true}))
		if g := r.ToTile(r.tangle(12), geo.Box{Max: coord{X: 5, Y: 5}}, 16, 1, true); g != nil {
			r.valid(g)
		}
	})
}

func TestLinearReservesMemory(t *testing.T) {
	testsize.Slow(t)
	circles := geo.Layout{}.New(geo.CircularString)
	for i := range 401 {
		circles.Points = append(circles.Points, coord{X: float64(i % 2)})
	}
	var reserved int64
	j := Job{Room: func(n int64) error { reserved += n; return nil }}
	if n := j.Linear(circles).NumPoints(); reserved < 32*int64(n) {
		t.Errorf("%d bytes for %d points", reserved, n)
	}
}

func TestConcaveHullOfPolygons(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		g := r.area()
		shell := polygon(Extract(g, geo.Polygon)[0].Rings[0])
		expect(math.Abs(Area(r.ConcaveHull(shell, 0, false))-Area(shell)) < 1e-9, "ratio 0", shell)
		expect(math.Abs(Area(r.ConcaveHull(g, 1, false))-Area(ConvexHull(g))) < 1e-9, "ratio 1", g)
		hull, p := r.valid(r.ConcaveHull(g, r.Float64(), true)), r.probe()
		expect(inside(p, hull) || !inside(p, g), "covers", g)
		g = r.tangle(20)
		expect(inside(p, r.valid(r.ConcaveHull(g, r.Float64(), true))) || !inside(p, g), "covers an invalid polygon", g)
	})
}

func TestMesh(t *testing.T) {
	testsize.Slow(t)
	property(t, func(r *generator) {
		g := collection(sliceutil.Map(r.path(5+r.IntN(20)), point))
		m := r.Triangulate(g, 0)
		expect(math.Abs(Area(collection(m.Triangles(geo.Polygon)))-Area(ConvexHull(g))) < 1e-9, "triangles", g)
		expect(r.Covers(Prepare(r.valid(r.ConcaveHull(g, r.Float64(), true))), Prepare(g)), "concave hull", g)
		cells, p := m.Voronoi(g, true), r.probe()
		expect(len(cells) == len(m.sites), "cells", g)
		for _, cell := range cells {
			expect(!inside(p, cell) || inside(r.toOutline(p, Prepare(g)).To, cell), "nearest site", g)
		}
	})
}

func TestInterrupt(t *testing.T) {
	testsize.Slow(t)
	stop := errors.New("stop")
	r := generator{Rand: rand.New(rand.NewPCG(1, 0)), Job: Job{Interrupt: func() error { return stop }}, style: scattered}
	var err error
	func() {
		defer Catch(&err)
		r.Node(line(r.path(2000)))
	}()
	if err != stop {
		t.Fatal(err)
	}
}

func wavyDisk(n int, x float64) *geometry {
	return polygon(sliceutil.Map(indexes(n+1), func(i int) coord {
		angle := 2 * math.Pi * float64(i%n) / float64(n)
		radius := 100 + 5*math.Sin(50*angle)
		return coord{X: x + radius*math.Cos(angle), Y: radius * math.Sin(angle)}
	}))
}

func BenchmarkOverlay(b *testing.B) {
	for p, q := wavyDisk(10000, 0), wavyDisk(10000, 30); b.Loop(); {
		new(Job).Overlay(Union, p, q, 0)
	}
}

func BenchmarkOverlayOfSimplefeatures(b *testing.B) {
	for p, q := wavyDisk(10000, 0).Simple(), wavyDisk(10000, 30).Simple(); b.Loop(); {
		if _, err := geom.Union(p, q); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkSmallIntersection(b *testing.B) {
	for p, q := wavyDisk(32, 0), wavyDisk(32, 90); b.Loop(); {
		new(Job).Overlay(Intersection, p, q, 0)
	}
}

func BenchmarkBuffer(b *testing.B) {
	for p := wavyDisk(10000, 0); b.Loop(); {
		new(Job).Buffer(p, 10, Style{QuadSegments: 8})
	}
}
