package plane

import (
	"math"
	"slices"

	"datapunk/feature/search/postgis/geo"
)

// Area returns the area of the polygons in g.
func Area(g *geometry) (sum float64) {
	for i, ring := range g.Rings {
		if a := math.Abs(RingArea(ring)); i == 0 {
			sum += a
		} else {
			sum -= a
		}
	}
	for _, p := range g.Parts {
		sum += Area(p)
	}
	return sum
}

// Metric is Dist or Dist3D.
type Metric = func(a, b coord) float64

func pathLength(path []coord, dist Metric) (sum float64) {
	for i := 1; i < len(path); i++ {
		sum += dist(path[i-1], path[i])
	}
	return sum
}

// Lengths returns the length of the curves and the perimeter of the surfaces in g. Arcs are measured exactly, in X and Y.
func Lengths(g *geometry, dist Metric) (length, perimeter float64) {
	if g.Type != geo.CircularString {
		length = pathLength(g.Points, dist)
	}
	for i := 2; g.Type == geo.CircularString && i < len(g.Points); i += 2 {
		if arc, ok := geo.ArcThrough(g.Points[i-2], g.Points[i-1], g.Points[i]); ok {
			length += arc.Radius * math.Abs(arc.Sweep)
		} else {
			length += dist(g.Points[i-2], g.Points[i])
		}
	}
	for _, ring := range g.Rings {
		perimeter += pathLength(ring, dist)
	}
	for _, part := range g.Parts {
		l, p := Lengths(part, dist)
		length, perimeter = length+l, perimeter+p
	}
	if g.Type == geo.CurvePolygon {
		return 0, length
	}
	return length, perimeter
}

// Azimuth returns the direction from a to b, clockwise from north.
func Azimuth(a, b coord) float64 {
	return math.Mod(2*math.Pi+math.Pi/2-math.Atan2(b.Y-a.Y, b.X-a.X), 2*math.Pi)
}

type moment struct{ x, y, mass float64 }

func (m *moment) add(x, y, mass float64) { *m = moment{m.x + x*mass, m.y + y*mass, m.mass + mass} }

// Centroid returns the center of mass of the parts of the highest dimension.
func Centroid(g *geometry) coord {
	var area, line, point moment
	for p := range g.Leaves() {
		for i, ring := range p.Rings {
			weight := float64(-ringWeight(ring, i))
			for k := 1; k < len(ring); k++ {
				o, a, b := ring[0], ring[k-1], ring[k]
				area.add(o.X+a.X+b.X, o.Y+a.Y+b.Y, weight*cross(o, a, b))
			}
		}
	}
	if area.mass != 0 {
		return coord{X: area.x / 3 / area.mass, Y: area.y / 3 / area.mass}
	}
	for path := range g.Paths() {
		point.add(path[0].X, path[0].Y, 1)
		for i, b := range path[1:] {
			line.add((path[i].X+b.X)/2, (path[i].Y+b.Y)/2, Dist(path[i], b))
		}
	}
	if line.mass == 0 {
		line = point
	}
	return coord{X: line.x / line.mass, Y: line.y / line.mass}
}

// PointOnSurface returns the middle of the widest section of a polygon's scan line, or else the vertex nearest to the centroid.
func PointOnSurface(g *geometry) (best coord) {
	widest := -1.0
	for _, p := range Extract(g, geo.Polygon) {
		if c, width := widestSection(p); width > widest {
			best, widest = c, width
		}
	}
	if widest >= 0 {
		return best
	}
	var inner, ends []coord
	for path := range g.Paths() {
		if len(path) > 1 {
			inner, ends = append(inner, path[1:len(path)-1]...), append(ends, path[0], last(path))
		}
	}
	center := Centroid(g)
	for _, list := range [][]coord{inner, ends, Vertices(g)} {
		if len(list) > 0 {
			return slices.MinFunc(list, func(a, b coord) int { return sign(Dist(a, center) - Dist(b, center)) })
		}
	}
	return best
}

func widestSection(p *geometry) (middle coord, width float64) {
	r := bounds(p)
	y := (r.y0 + r.y1) / 2
	for c := range p.Coords() {
		if c.Y <= y {
			r.y0 = max(r.y0, c.Y)
		} else {
			r.y1 = min(r.y1, c.Y)
		}
	}
	y, middle = (r.y0+r.y1)/2, p.Rings[0][0]
	var xs []float64
	for ring := range p.Paths() {
		for i, b := range ring[1:] {
			if a := ring[i]; (a.Y > y) != (b.Y > y) {
				xs = append(xs, a.X+(y-a.Y)/((b.Y-a.Y)/(b.X-a.X)))
			}
		}
	}
	slices.Sort(xs)
	for i := 1; i < len(xs); i += 2 {
		if w := xs[i] - xs[i-1]; w > width {
			middle, width = coord{X: (xs[i] + xs[i-1]) / 2, Y: y}, w
		}
	}
	return middle, width
}
