package postgis

import (
	"math"
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/pgerr"
)

// coercions declares the functions that change the dimensions or the type of a geometry.
func (l *library) coercions() {
	force := func(z, m bool) kernel {
		return func(c *call) (any, error) {
			g := c.geom(0)
			for p := range g.Coords() {
				if z && !g.Z {
					p.Z = c.float(1)
				}
				if m && !g.M {
					p.M = c.float(len(c.args) - 1)
				}
			}
			g.Z, g.M = z, m
			return g, nil
		}
	}
	l.fn("ST_Force2D(geometry) geometry", force(false, false))
	l.fn("ST_Force3D|ST_Force3DZ(geom geometry, zvalue float8 = 0.0) geometry", force(true, false))
	l.fn("ST_Force3DM(geom geometry, mvalue float8 = 0.0) geometry", force(false, true))
	l.fn("ST_Force4D(geom geometry, zvalue float8 = 0.0, mvalue float8 = 0.0) geometry", force(true, true))
	l.planarFn("ST_ForceSFS(geometry) geometry", func(c *planarCall) (any, error) { return c.linear(0), nil })
	l.fn("ST_ForceCurve(geometry) geometry", (*call).forceCurve)
	l.fn("ST_ForceCollection(geometry) geometry", func(c *call) (any, error) {
		g := c.geom(0)
		if g.Type.HasParts() {
			return g.New(geo.Collection, g.Parts...), nil
		}
		return g.New(geo.Collection, g), nil
	})
	l.fn("ST_Multi(geometry) geometry", func(c *call) (any, error) {
		switch g := c.geom(0); {
		case g.Type.IsMulti():
			return g, nil
		case g.Empty():
			return g.New(g.Type.Multi()), nil
		default:
			return g.New(g.Type.Multi(), g), nil
		}
	})
	l.fn("ST_CollectionExtract(geometry) geometry", (*call).collectionExtract)
	l.fn("ST_CollectionExtract(geometry, int4) geometry", (*call).collectionExtract)
	l.fn("ST_CollectionHomogenize(geometry) geometry", func(c *call) (any, error) { return homogenized(c.geom(0)), nil })
	l.fn("ST_CurveToLine(geom geometry, tol float8 = 32, toltype int4 = 0, flags int4 = 0) geometry", (*call).curveToLine)
}

func (c *call) forceCurve() (any, error) {
	g := c.geom(0)
	switch g.Type {
	case geo.LineString:
		g = g.New(geo.CompoundCurve, g)
	case geo.Polygon:
		g = g.New(geo.CurvePolygon, g.RingCurves()...)
	case geo.MultiLineString:
		g.Type = geo.MultiCurve
	case geo.MultiPolygon:
		g.Type = geo.MultiSurface
	}
	return g, nil
}

func (c *call) collectionExtract() (any, error) {
	g, number := c.geom(0), c.intOr(1, 0)
	if number < 0 || number > int(geo.Polygon) {
		return nil, failf("ST_CollectionExtract: only point, linestring and polygon may be extracted")
	}
	want := geo.Type(number)
	if !g.Type.HasParts() {
		if want == geo.Any || want == g.Type {
			return g, nil
		}
		return g.New(want), nil
	}
	leaves := slices.Collect(g.Leaves())
	for _, p := range leaves {
		if number == 0 && p.Type <= geo.Polygon {
			want = max(want, p.Type)
		}
	}
	return g.New(want.Multi(), slices.DeleteFunc(leaves, func(p *geo.Geometry) bool { return p.Type != want || p.Empty() })...), nil
}

// homogenized returns the simplest representation of a collection.
func homogenized(g *geo.Geometry) *geo.Geometry {
	if g.Empty() {
		return g.New(g.Type)
	}
	if g.Type != geo.Collection && len(g.Parts) != 1 {
		return g
	}
	var byType [geo.TIN + 1][]*geo.Geometry
	var gather func(*geo.Geometry)
	gather = func(p *geo.Geometry) {
		if !p.Type.IsMulti() {
			byType[p.Type] = append(byType[p.Type], p)
			return
		}
		for _, part := range p.Parts {
			gather(part)
		}
	}
	gather(g)
	simplest := func(list []*geo.Geometry) *geo.Geometry {
		if len(list) == 1 {
			return list[0]
		}
		return g.Collect(list)
	}
	var groups []*geo.Geometry
	for _, list := range byType {
		if list != nil {
			groups = append(groups, simplest(list))
		}
	}
	return simplest(groups)
}

func (c *call) curveToLine() (_ any, err error) {
	const perQuadrant, maxDeviation, maxAngle = 0, 1, 2
	const symmetric, retainAngle = 1, 2
	tolerance, kind, flags, points := c.float(1), c.int(2), c.int(3), 0.0
	switch {
	case kind < perQuadrant || kind > maxAngle:
		return nil, failf("lwarc_linearize: unsupported tolerance type %d", kind)
	case !(tolerance > 0) || kind == perQuadrant && tolerance != math.Trunc(tolerance):
		return nil, failf("lwarc_linearize: invalid tolerance %g", tolerance)
	case flags&symmetric != 0 && flags&retainAngle != 0:
		return nil, pgerr.Unsupported("ST_CurveToLine with the flag that retains angles")
	}
	g := c.geom(0).Stroke(func(a geo.Arc) float64 {
		step, sweep := tolerance, math.Abs(a.Sweep)
		switch kind {
		case perQuadrant:
			step = math.Pi / 2 / tolerance
		case maxDeviation:
			step = 4 * math.Asin(math.Sqrt(min(tolerance/a.Radius/2, 1)))
		}
		if points += sweep / step; err == nil {
			err = c.reservePoints(points)
		}
		if err != nil {
			return math.Pi
		}
		if flags&symmetric != 0 {
			return sweep / math.Ceil(sweep/step)
		}
		return step
	})
	return g, err
}
