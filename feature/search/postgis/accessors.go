package postgis

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/feature/search/postgis/codec"
	"datapunk/feature/search/postgis/geo"
)

// upperTypeName is the result of GeometryType.
func upperTypeName(t geo.Type, l geo.Layout) string {
	if l.M && !l.Z {
		return strings.ToUpper(t.String()) + "M"
	}
	return strings.ToUpper(t.String())
}

// nthPart counts from 1, and returns null outside the list.
func nthPart(list []*geo.Geometry, n int) (any, error) {
	if n < 1 || n > len(list) {
		return nil, nil
	}
	return list[n-1], nil
}

func (l *library) accessors() {
	l.both("GeometryType(geometry) text", func(c *call) (any, error) { return upperTypeName(c.stored(0).Type(), c.stored(0).Layout()), nil })
	l.fn("ST_GeometryType(geometry) text", func(c *call) (any, error) { return "ST_" + c.stored(0).Type().String(), nil })
	l.fn("ST_NDims|ST_CoordDim(geometry) int2", func(c *call) (any, error) { return c.stored(0).Layout().Dims(), nil })
	l.fn("ST_Zmflag(geometry) int2", func(c *call) (any, error) {
		return slices.Index([]string{"", "M", "Z", "ZM"}, codec.Suffix(c.stored(0).Layout())), nil
	})
	l.fn("ST_IsEmpty(geometry) bool", func(c *call) (any, error) { return c.stored(0).Empty(), nil })
	l.fn("ST_IsCollection(geometry) bool", func(c *call) (any, error) { return c.stored(0).Type().HasParts(), nil })
	l.fn("ST_IsClosed(geometry) bool", func(c *call) (any, error) { return geometryClosed(c.geom(0)), nil })
	l.fn("ST_HasArc(geometry) bool", func(c *call) (any, error) { return c.geom(0).HasArc(), nil })
	l.fn("ST_MemSize(geometry) int4", func(c *call) (any, error) { return len(c.stored(0)), nil })
	l.fn("ST_OrderingEquals(geom1 geometry, geom2 geometry) bool INDEXED MIXED", func(c *call) (any, error) {
		return c.stored(0).WithSRID(0) == c.stored(1).WithSRID(0), nil
	})
	l.fn("ST_Dimension(geometry) int4", func(c *call) (any, error) {
		g := c.geom(0)
		for p := range g.All() {
			if p.Type == geo.PolyhedralSurface && geometryClosed(p) {
				return 3, nil
			}
		}
		return g.Dimension(), nil
	})
	l.both("ST_Summary(geometry) text", func(c *call) (any, error) {
		return appendSummary(nil, c.geom(0), "", c.Args[0].Root().Form == forms["geography"]), nil
	})
	l.pointAccessors()
	l.ringAccessors()
	l.partAccessors()
}

func (l *library) pointAccessors() {
	for d, name := range []string{"ST_X", "ST_Y", "ST_Z", "ST_M"} {
		l.fn(name+"(geometry) float8", func(c *call) (any, error) {
			s := c.stored(0)
			p, ok := s.XY()
			if s.Type() != geo.Point {
				return nil, failf("Argument to %s() must have type POINT", name)
			}
			if ok && d >= 2 {
				p, ok = s.Decode().Points[0], d == 2 && s.Layout().Z || d == 3 && s.Layout().M
			}
			return valueIf(ok, ordinatesOf(p)[d])
		})
	}
	isCurve := func(g *geo.Geometry) bool { return !g.Type.IsMulti() && g.Dimension() == 1 }
	l.fn("ST_NPoints(geometry) int4", func(c *call) (any, error) { return c.geom(0).NumPoints(), nil })
	l.fn("ST_NumPoints(geometry) int4", func(c *call) (any, error) {
		g := c.geom(0)
		return valueIf(isCurve(g), g.NumPoints())
	})
	pointN := func(c *call) (any, error) {
		g, n := c.geom(0), c.intOr(1, -1)
		if n < 0 {
			n += g.NumPoints() + 1
		}
		for p := range g.Coords() {
			if n--; n == 0 {
				return valueIf(isCurve(g), g.NewPoint(*p))
			}
		}
		return nil, nil
	}
	l.fn("ST_PointN(geometry, int4) geometry", pointN)
	l.fn("ST_EndPoint(geometry) geometry", pointN)
	l.fn("ST_StartPoint(geometry) geometry", func(c *call) (any, error) {
		g := c.geom(0)
		first, _ := g.Ends()
		return valueIf(!g.Empty(), g.NewPoint(first))
	})
	l.fn("ST_Points(geometry) geometry", func(c *call) (any, error) {
		all := c.stored(0).Layout().New(geo.MultiPoint)
		for p := range c.geom(0).Coords() {
			all.Parts = append(all.Parts, all.NewPoint(*p))
		}
		return all, nil
	})
}

func (l *library) ringAccessors() {
	isSurface := func(g *geo.Geometry) bool { return g.Type.HasRings() || g.Type == geo.CurvePolygon }
	l.fn("ST_NRings(geometry) int4", func(c *call) (any, error) {
		n := 0
		for p := range c.geom(0).All() {
			n += len(p.RingCurves())
		}
		return n, nil
	})
	l.fn("ST_NumInteriorRings|ST_NumInteriorRing(geometry) int4", func(c *call) (any, error) {
		g := c.geom(0)
		return valueIf(isSurface(g), max(len(g.RingCurves())-1, 0))
	})
	l.fn("ST_ExteriorRing(geometry) geometry", func(c *call) (any, error) {
		g := c.geom(0)
		return valueIf(isSurface(g), append(g.RingCurves(), g.NewLine(nil))[0])
	})
	l.fn("ST_InteriorRingN(geometry, int4) geometry", func(c *call) (any, error) {
		rings := c.geom(0).RingCurves()
		return nthPart(rings[min(1, len(rings)):], c.int(1))
	})
}

func (l *library) partAccessors() {
	parts := func(g *geo.Geometry) []*geo.Geometry {
		if g.Empty() {
			return nil
		}
		if g.Type.HasParts() {
			return g.Parts
		}
		return []*geo.Geometry{g}
	}
	l.fn("ST_NumGeometries(geometry) int4", func(c *call) (any, error) { return len(parts(c.geom(0))), nil })
	l.fn("ST_GeometryN(geometry, int4) geometry", func(c *call) (any, error) {
		if s := c.stored(0); !s.Type().IsMulti() {
			return valueIf(c.int(1) == 1, s)
		}
		return nthPart(prepared(c, 0, func(g *geo.Geometry) []*geo.Geometry { return g.Parts }), c.int(1))
	})
	const ifPatches = "CASE WHEN @ST_GeometryType($1) = 'ST_PolyhedralSurface' THEN "
	l.wrap("ST_NumPatches(geometry) int4", ifPatches+"@ST_NumGeometries($1) END")
	l.wrap("ST_PatchN(geometry, int4) geometry", ifPatches+"@ST_GeometryN($1, $2) END")
}

// geometryClosed reports whether all curves end where they start, and all polyhedral surfaces bound a volume.
func geometryClosed(g *geo.Geometry) bool {
	open := func(p *geo.Geometry) bool { return !geometryClosed(p) }
	switch first, last := g.Ends(); {
	case g.Empty():
		return false
	case g.Type == geo.PolyhedralSurface || g.Type == geo.TIN:
		return g.Z && watertight(g)
	case g.Type.HasPoints() || g.Type == geo.CompoundCurve:
		return first.Same2D(last) && first.Z == last.Z
	case g.Type.HasRings():
		return !slices.ContainsFunc(g.RingCurves(), open)
	}
	return !slices.ContainsFunc(g.Parts, open)
}

// watertight reports whether each edge belongs to exactly two faces.
func watertight(g *geo.Geometry) bool {
	uses := map[[2]geo.Coord]int{}
	for path := range g.SetLayout(geo.Layout{Z: true}).Paths() {
		for i, c := range path[1:] {
			if c != path[i] {
				uses[[2]geo.Coord{path[i], c}]++
				uses[[2]geo.Coord{c, path[i]}]++
			}
		}
	}
	for _, n := range uses {
		if n != 2 {
			return false
		}
	}
	return true
}

func appendSummary(dst []byte, g *geo.Geometry, indent string, geodetic bool) []byte {
	flags := codec.Suffix(g.Layout)
	for i, set := range []bool{indent == "" && g.Type != geo.Point && !g.Empty(), geodetic, g.SRID != 0} {
		if set {
			flags += "BGS"[i : i+1]
		}
	}
	dst = fmt.Appendf(dst, "%s%s[%s]", indent, g.Type, flags)
	ending := []string{"s", ":", "s:"}[min(len(g.Rings)+len(g.Parts), 2)]
	switch {
	case g.Type == geo.Polygon:
		dst = fmt.Appendf(dst, " with %d ring%s", len(g.Rings), ending)
		for i, ring := range g.Rings {
			dst = fmt.Appendf(dst, "\n   ring %d has %d points", i, len(ring))
		}
	case g.Type.HasParts():
		dst = fmt.Appendf(dst, " with %d element%s", len(g.Parts), ending)
		for _, p := range g.Parts {
			dst = appendSummary(append(dst, '\n'), p, indent+"  ", geodetic)
		}
	case g.Type != geo.Point:
		dst = fmt.Appendf(dst, " with %d points", g.NumPoints())
	}
	return dst
}
