package geo

import (
	"github.com/peterstace/simplefeatures/geom"

	"datapunk/internal/sliceutil"
)

// Simple converts the X and Y of g.Linear() for simplefeatures. It does not validate.
func (g *Geometry) Simple() geom.Geometry {
	switch g = g.Linear(); g.Type {
	case Point:
		return simplePoint(g).AsGeometry()
	case LineString:
		return simpleLine(g).AsGeometry()
	case Polygon:
		return simplePolygon(g).AsGeometry()
	case MultiPoint:
		return geom.NewMultiPoint(sliceutil.Map(g.Parts, simplePoint)).AsGeometry()
	case MultiLineString:
		return geom.NewMultiLineString(sliceutil.Map(g.Parts, simpleLine)).AsGeometry()
	case MultiPolygon:
		return geom.NewMultiPolygon(sliceutil.Map(g.Parts, simplePolygon)).AsGeometry()
	}
	return geom.NewGeometryCollection(sliceutil.Map(g.Parts, (*Geometry).Simple)).AsGeometry()
}

func simplePoint(g *Geometry) geom.Point {
	if len(g.Points) == 0 {
		return geom.Point{}
	}
	return geom.XY{X: g.Points[0].X, Y: g.Points[0].Y}.AsPoint()
}

func simpleLine(g *Geometry) geom.LineString { return simplePath(g.Points) }
func simplePolygon(g *Geometry) geom.Polygon {
	return geom.NewPolygon(sliceutil.Map(g.Rings, simplePath))
}

func simplePath(path []Coord) geom.LineString {
	flat := make([]float64, 0, 2*len(path))
	for _, c := range path {
		flat = append(flat, c.X, c.Y)
	}
	return geom.NewLineString(geom.NewSequence(flat, geom.DimXY))
}

// FromSimple converts a geometry of simplefeatures.
func FromSimple(s geom.Geometry, srid int32) *Geometry {
	l := Layout{srid, s.CoordinatesType().Is3D(), s.CoordinatesType().IsMeasured()}
	part := func(p geom.Geometry) *Geometry { return FromSimple(p, srid) }
	switch s.Type() {
	case geom.TypePoint:
		return &Geometry{Type: Point, Layout: l, Points: fromSequence(s.DumpCoordinates())}
	case geom.TypeLineString:
		return l.NewLine(fromSequence(s.DumpCoordinates()))
	case geom.TypePolygon:
		return l.NewPolygon(sliceutil.Map(s.MustAsPolygon().Coordinates(), fromSequence)...)
	case geom.TypeMultiPoint:
		return l.New(MultiPoint, sliceutil.Map(s.Dump(), part)...)
	case geom.TypeMultiLineString:
		return l.New(MultiLineString, sliceutil.Map(s.Dump(), part)...)
	case geom.TypeMultiPolygon:
		return l.New(MultiPolygon, sliceutil.Map(s.Dump(), part)...)
	}
	g, all := l.New(Collection), s.MustAsGeometryCollection()
	for i := range all.NumGeometries() {
		g.Parts = append(g.Parts, part(all.GeometryN(i)))
	}
	return g
}

func fromSequence(s geom.Sequence) []Coord {
	path := make([]Coord, s.Length())
	for i := range path {
		c := s.Get(i)
		path[i] = Coord{c.X, c.Y, c.Z, c.M}
	}
	return path
}
