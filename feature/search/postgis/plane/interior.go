package plane

import (
	"math"
	"math/rand/v2"
	"sort"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
)

// RandomPoints returns n points that are uniformly distributed over the polygons of g, by rejection sampling.
func (j *Job) RandomPoints(g *geometry, n int, random *rand.Rand) (points []*geometry) {
	const maxTries = 1 << 24
	requireFinite(g)
	j.Reserve(float64(n))
	shapes, total := sliceutil.Map(Extract(g, geo.Polygon), Prepare), 0.0
	shares := sliceutil.Map(shapes, func(s *Shape) float64 { total += math.Abs(Area(s.Geometry)); return total })
	if total == 0 {
		failf("zero area input polygon")
	}
	for range n {
		s := shapes[sort.SearchFloat64s(shares, (1-random.Float64())*total)]
		for try, r := 0, s.tree.rect; ; try++ {
			if j.step(1); try == maxTries {
				failf("polygon is too thin to generate points in")
			}
			if p := (coord{X: r.x0 + random.Float64()*(r.x1-r.x0), Y: r.y0 + random.Float64()*(r.y1-r.y0)}); s.Locate(p) == Interior {
				points = append(points, point(p))
				break
			}
		}
	}
	return points
}

// InscribedCircle returns a radius of the largest circle in a polygon, or between other geometries within their convex hull. It
// refines the most promising cells of a quadtree (polylabel), to a thousandth of the extent.
func (j *Job) InscribedCircle(g *geometry) Link {
	requireFinite(g)
	outline := Prepare(g)
	area := outline
	if !Polygonal(g.Type) {
		area = Prepare(ConvexHull(g))
	}
	best, tolerance := j.toOutline(PointOnSurface(g), outline), outline.tree.size()/1000
	var cells queue[coord] // Z is half the side
	try := func(c coord) {
		l := j.toOutline(c, outline)
		if area.Locate(c) == Exterior {
			l.Length = -j.toOutline(c, area).Length
		}
		if l.Length > best.Length {
			best = l
		}
		cells.put(-l.Length-c.Z*math.Sqrt2, c)
	}
	r := outline.tree.rect
	for try(coord{X: (r.x0 + r.x1) / 2, Y: (r.y0 + r.y1) / 2, Z: r.size() / 2}); len(cells) > 0; {
		if cost, c := cells.take(); -cost-best.Length > tolerance && c.Z > tolerance/2 {
			for _, quarter := range spot(c).grow(c.Z / 2).ring()[:4] {
				quarter.Z = c.Z / 2
				try(quarter)
			}
		}
	}
	return best
}
