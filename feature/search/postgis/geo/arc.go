package geo

import "math"

// Arc is a circular arc. Angles are in radians, and Sweep is positive counterclockwise.
type Arc struct {
	Center               Coord
	Radius, Start, Sweep float64
}

// ArcThrough returns the arc from a through b to c, which is a circle if a is c. It fails for collinear points.
func ArcThrough(a, b, c Coord) (arc Arc, ok bool) {
	bx, by, cx, cy := b.X-a.X, b.Y-a.Y, c.X-a.X, c.Y-a.Y
	d := 2 * (bx*cy - cx*by)
	arc.Center, arc.Sweep = a, 2*math.Pi
	switch {
	case a.Same2D(c):
		arc.Center.X, arc.Center.Y = a.X+bx/2, a.Y+by/2
	case math.Abs(d) < 1e-8:
		return arc, false
	default:
		hb, hc := bx*bx+by*by, cx*cx+cy*cy
		arc.Center.X, arc.Center.Y = a.X+(hb*cy-hc*by)/d, a.Y-(hb*cx-hc*bx)/d
	}
	dx, dy := a.X-arc.Center.X, a.Y-arc.Center.Y
	arc.Radius, arc.Start = math.Sqrt(dx*dx+dy*dy), math.Atan2(dy, dx)
	if !a.Same2D(c) {
		arc.Sweep = d // AngleTo needs the direction
		arc.Sweep = math.Copysign(arc.AngleTo(c), d)
	}
	return arc, arc.Radius > 0 && !math.IsInf(arc.Radius, 0)
}

// AngleTo returns how far the arc has to turn from its start to face c, from 0 to 2π.
func (a Arc) AngleTo(c Coord) float64 {
	turn := (math.Atan2(c.Y-a.Center.Y, c.X-a.Center.X) - a.Start) * math.Copysign(1, a.Sweep)
	if turn < 0 {
		turn += 2 * math.Pi
	}
	return turn
}

func (a Arc) extend(b *Box) {
	for _, d := range [][2]float64{{1, 0}, {0, 1}, {-1, 0}, {0, -1}} {
		c := a.Center
		c.X, c.Y = c.X+d[0]*a.Radius, c.Y+d[1]*a.Radius
		if a.AngleTo(c) <= math.Abs(a.Sweep) {
			b.Add(c)
		}
	}
}

// HasArc reports whether g has a CircularString.
func (g *Geometry) HasArc() bool {
	return !g.walk(func(p *Geometry) bool { return p.Type != CircularString })
}

// linearStep is the angle of the chords of Linear: 32 for a quarter circle.
const linearStep = math.Pi / 64

// ChordPoints returns an upper bound of the number of positions that Linear adds.
func (g *Geometry) ChordPoints() (n float64) {
	for _, p := range g.Parts {
		n += p.ChordPoints()
	}
	for i := 2; g.Type == CircularString && i < len(g.Points); i += 2 {
		if arc, ok := ArcThrough(g.Points[i-2], g.Points[i-1], g.Points[i]); ok {
			n += math.Ceil(math.Abs(arc.Sweep) / linearStep)
		}
	}
	return n
}

// Linear returns g in the seven basic types. The result may share memory with g. It can be 64 times as large, so callers first
// reserve memory for ChordPoints.
func (g *Geometry) Linear() *Geometry {
	if g.Type < Collection {
		return g
	}
	out := g.Stroke(func(Arc) float64 { return linearStep })
	for p := range out.All() {
		switch p.Type {
		case Triangle:
			p.Type = Polygon
		case TIN, PolyhedralSurface:
			p.Type = Collection
		}
	}
	return out
}

// Stroke replaces arcs by chords, which span the positive angle that step returns. The result may share positions with g.
func (g *Geometry) Stroke(step func(Arc) float64) *Geometry {
	out := &Geometry{Type: g.Type, Layout: g.Layout, Points: g.Points, Rings: g.Rings}
	for _, p := range g.Parts {
		switch p = p.Stroke(step); g.Type {
		case CompoundCurve:
			out.Points = append(out.Points, p.Points[min(1, len(out.Points), len(p.Points)):]...)
		case CurvePolygon:
			out.Rings = append(out.Rings, p.Points)
		default:
			out.Parts = append(out.Parts, p)
		}
	}
	switch g.Type {
	case CircularString:
		out.Type, out.Points = LineString, strokeArcs(g.Points, step)
	case CompoundCurve:
		out.Type = LineString
	case CurvePolygon:
		out.Type = Polygon
	case MultiCurve, MultiSurface:
		out.Type = g.Type.Member().Multi()
	}
	return out
}

func strokeArcs(points []Coord, step func(Arc) float64) (out []Coord) {
	for i := 2; i < len(points); i += 2 {
		a, b, c := points[i-2], points[i-1], points[i]
		arc, ok := ArcThrough(a, b, c)
		if out = append(out, a); !ok {
			out = append(out, b)
			continue
		}
		sweep, middle, by := math.Abs(arc.Sweep), arc.AngleTo(b), step(arc)
		n := math.Round(sweep / by)
		if least := 2 + float64(bit(a.Same2D(c), 1)); n < least {
			n, by = least, sweep/least
		}
		for k := 1.0; k < n; k++ {
			p := Lerp(a, b, k*by/middle)
			if k*by > middle {
				p = Lerp(b, c, (k*by-middle)/(sweep-middle))
			}
			sin, cos := math.Sincos(arc.Start + math.Copysign(k*by, arc.Sweep))
			p.X, p.Y = arc.Center.X+arc.Radius*cos, arc.Center.Y+arc.Radius*sin
			out = append(out, p)
		}
	}
	return append(out, points[max(len(points)-1, 0):]...)
}

// Lerp interpolates linearly between two positions.
func Lerp(a, b Coord, t float64) Coord {
	return Coord{a.X + (b.X-a.X)*t, a.Y + (b.Y-a.Y)*t, a.Z + (b.Z-a.Z)*t, a.M + (b.M-a.M)*t}
}
