// Package geo is the geometry model of the extension postgis: the types of ISO SQL/MM part 3, their bounding boxes and their stored
// form. A Geometry may be empty or topologically invalid.
package geo

import (
	"iter"
	"slices"

	"datapunk/internal/sliceutil"
)

// Type is the type of a geometry. The numbers are stored in values and type modifiers.
type Type uint8

// The types. Any occurs only in type modifiers.
const (
	Any Type = iota
	Point
	LineString
	Polygon
	MultiPoint
	MultiLineString
	MultiPolygon
	Collection
	CircularString
	CompoundCurve
	CurvePolygon
	MultiCurve
	MultiSurface
	PolyhedralSurface
	Triangle
	TIN
)

var typeNames = [...]string{"Geometry", "Point", "LineString", "Polygon", "MultiPoint", "MultiLineString", "MultiPolygon", "GeometryCollection",
	"CircularString", "CompoundCurve", "CurvePolygon", "MultiCurve", "MultiSurface", "PolyhedralSurface", "Triangle", "Tin"}

func (t Type) String() string { return typeNames[t] }

// HasPoints reports whether the type uses Geometry.Points.
func (t Type) HasPoints() bool { return t == Point || t == LineString || t == CircularString }

// HasRings reports whether the type uses Geometry.Rings.
func (t Type) HasRings() bool { return t == Polygon || t == Triangle }

// HasParts reports whether the type uses Geometry.Parts.
func (t Type) HasParts() bool { return !t.HasPoints() && !t.HasRings() }

// IsMulti reports whether the parts are independent geometries, unlike the sections of a curve or the rings of a polygon.
func (t Type) IsMulti() bool { return t.HasParts() && t != CompoundCurve && t != CurvePolygon }

// Multi returns the most specific type of a collection of t.
func (t Type) Multi() Type {
	switch t {
	case Point, LineString, Polygon:
		return t + MultiPoint - Point
	case CircularString, CompoundCurve:
		return MultiCurve
	case CurvePolygon:
		return MultiSurface
	case Triangle:
		return TIN
	}
	return Collection
}

// Member returns the linear type of the parts of t, or Any.
func (t Type) Member() Type {
	switch t {
	case MultiPoint:
		return Point
	case MultiLineString, CompoundCurve, CurvePolygon, MultiCurve:
		return LineString
	case MultiPolygon, MultiSurface, PolyhedralSurface:
		return Polygon
	case TIN:
		return Triangle
	}
	return Any
}

// Allows reports whether t may have a part of the given type.
func (t Type) Allows(part Type) bool {
	switch {
	case t == Collection || part == t.Member():
		return true
	case t == CurvePolygon || t == MultiCurve:
		return part == CircularString || part == CompoundCurve
	}
	return t == CompoundCurve && part == CircularString || t == MultiSurface && part == CurvePolygon
}

// Coord is a position. Ordinates that its geometry lacks are 0.
type Coord struct{ X, Y, Z, M float64 }

// Same2D reports whether two positions have the same X and Y.
func (c Coord) Same2D(d Coord) bool { return c.X == d.X && c.Y == d.Y }

// Layout is what a geometry shares with all its parts. Encode uses only that of the outermost geometry.
type Layout struct {
	SRID int32
	Z, M bool
}

// Dims returns the number of ordinates of a position.
func (l Layout) Dims() int { return 2 + int(bit(l.Z, 1)+bit(l.M, 1)) }

// Geometry is a geometry of any type. The type decides which one of Points, Rings and Parts it uses.
type Geometry struct {
	Type Type
	Layout
	Points []Coord
	Rings  [][]Coord // the shell first
	Parts  []*Geometry
}

// New returns a geometry with the given parts. Without any, it is an empty one of any type.
func (l Layout) New(t Type, parts ...*Geometry) *Geometry {
	return &Geometry{Type: t, Layout: l, Parts: parts}
}

// NewPoint returns a Point.
func (l Layout) NewPoint(c Coord) *Geometry {
	return &Geometry{Type: Point, Layout: l, Points: []Coord{c}}
}

// NewLine returns a LineString.
func (l Layout) NewLine(points []Coord) *Geometry {
	return &Geometry{Type: LineString, Layout: l, Points: points}
}

// NewPolygon returns a Polygon.
func (l Layout) NewPolygon(rings ...[]Coord) *Geometry {
	return &Geometry{Type: Polygon, Layout: l, Rings: rings}
}

// Collect returns a collection of the most specific type for its parts.
func (l Layout) Collect(parts []*Geometry) *Geometry {
	if len(parts) == 0 || slices.ContainsFunc(parts, func(p *Geometry) bool { return p.Type != parts[0].Type }) {
		return l.New(Collection, parts...)
	}
	return l.New(parts[0].Type.Multi(), parts...)
}

// Empty reports whether g has no position.
func (g *Geometry) Empty() bool {
	return g.walk(func(p *Geometry) bool { return len(p.Points) == 0 && (len(p.Rings) == 0 || len(p.Rings[0]) == 0) })
}

func (g *Geometry) walk(yield func(*Geometry) bool) bool {
	if !yield(g) {
		return false
	}
	for _, p := range g.Parts {
		if !p.walk(yield) {
			return false
		}
	}
	return true
}

// All yields g and its parts at any depth, in preorder.
func (g *Geometry) All() iter.Seq[*Geometry] {
	return func(yield func(*Geometry) bool) { g.walk(yield) }
}

// Leaves yields the geometries in g that have Points or Rings, empty ones included.
func (g *Geometry) Leaves() iter.Seq[*Geometry] {
	return func(yield func(*Geometry) bool) {
		g.walk(func(p *Geometry) bool { return p.Type.HasParts() || yield(p) })
	}
}

// Paths yields each list of positions that is not empty.
func (g *Geometry) Paths() iter.Seq[[]Coord] {
	return func(yield func([]Coord) bool) {
		g.walk(func(p *Geometry) bool {
			for _, ring := range p.Rings {
				if len(ring) > 0 && !yield(ring) {
					return false
				}
			}
			return len(p.Points) == 0 || yield(p.Points)
		})
	}
}

// Coords yields each position, which the caller may change.
func (g *Geometry) Coords() iter.Seq[*Coord] {
	return func(yield func(*Coord) bool) {
		for path := range g.Paths() {
			for i := range path {
				if !yield(&path[i]) {
					return
				}
			}
		}
	}
}

// NumPoints counts the positions.
func (g *Geometry) NumPoints() (n int) {
	for path := range g.Paths() {
		n += len(path)
	}
	return n
}

// Dimension returns 0 for points, 1 for curves, 2 for surfaces, and the highest of its parts for a Collection.
func (g *Geometry) Dimension() (d int) {
	switch g.Type {
	case Point, MultiPoint:
		return 0
	case LineString, MultiLineString, CircularString, CompoundCurve, MultiCurve:
		return 1
	case Collection:
		for _, p := range g.Parts {
			d = max(d, p.Dimension())
		}
		return d
	}
	return 2
}

// Clone returns a deep copy.
func (g *Geometry) Clone() *Geometry {
	c := &Geometry{Type: g.Type, Layout: g.Layout, Points: slices.Clone(g.Points)}
	c.Rings = sliceutil.Map(g.Rings, func(ring []Coord) []Coord { return slices.Clone(ring) })
	c.Parts = sliceutil.Map(g.Parts, (*Geometry).Clone)
	return c
}

// SetLayout changes the layout of g and its parts, and returns g.
func (g *Geometry) SetLayout(l Layout) *Geometry {
	for p := range g.All() {
		p.Layout = l
	}
	for c := range g.Coords() {
		if !l.Z {
			c.Z = 0
		}
		if !l.M {
			c.M = 0
		}
	}
	return g
}

// Ends returns the first and the last position.
func (g *Geometry) Ends() (first, last Coord) {
	found := false
	for path := range g.Paths() {
		if last = path[len(path)-1]; !found {
			first, found = path[0], true
		}
	}
	return first, last
}

// RingCurves returns the rings of a Polygon, Triangle or CurvePolygon as geometries.
func (g *Geometry) RingCurves() []*Geometry {
	if g.Type == CurvePolygon {
		return g.Parts
	}
	return sliceutil.Map(g.Rings, g.NewLine)
}
