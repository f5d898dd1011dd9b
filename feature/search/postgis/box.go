package postgis

import (
	"fmt"
	"strings"

	"datapunk/feature/search/postgis/codec"
	"datapunk/feature/search/postgis/geo"
)

// box is a box2d or box3d.
type box struct {
	geo.Box
	srid int32
}

// encode stores a box as its diagonal, so that functions of bounding boxes can treat it as a geometry.
func (b box) encode() string {
	return string(geo.Layout{SRID: b.srid, Z: true}.NewLine([]geo.Coord{b.Min, b.Max}).Encode())
}

func decodeBox(value string) box {
	g := geo.Stored(value).Decode()
	return box{geo.Box{Min: g.Points[0], Max: g.Points[1]}, g.SRID}
}

func box2D(s geo.Stored) box { return box{Box: s.Box()} }
func box3D(s geo.Stored) box { return box{s.Decode().Box(), s.SRID()} }

func (b *box) include(o box) {
	if !o.Empty() {
		b.Box, b.srid = b.Union(o.Box), o.srid
	}
}

// scanBox reads two opposite corners.
func scanBox(text string, dims int) (value string, ok bool) {
	text, _, _ = strings.Cut(text, ")")
	corners, b := strings.SplitN(text, ",", 2), geo.NoBox()
	for _, corner := range corners {
		var c geo.Coord
		if n, _ := fmt.Sscan(corner, &c.X, &c.Y, &c.Z); n != dims {
			return "", false
		}
		b.Add(c)
	}
	return box{Box: b}.encode(), len(corners) == 2
}

func readBox2D(text string) (string, error) {
	rest, found := strings.CutPrefix(strings.ToUpper(text), "BOX(")
	if value, ok := scanBox(rest, 2); ok && found {
		return value, nil
	}
	return "", failf("box2d parser - couldn't parse.  It should look like: BOX(xmin ymin,xmax ymax)")
}

func readBox3D(text string) (string, error) {
	rest, found := strings.CutPrefix(text, "BOX3D(")
	if !found {
		return "", failf("BOX3D parser - doesn't start with BOX3D(")
	}
	for _, dims := range []int{3, 2} {
		if value, ok := scanBox(rest, dims); ok {
			return value, nil
		}
	}
	return "", failf("BOX3D parser - couldn't parse.  It should look like: BOX3D(xmin ymin zmin,xmax ymax zmax) or BOX3D(xmin ymin,xmax ymax)")
}

func ordinatesOf(c geo.Coord) []float64 { return []float64{c.X, c.Y, c.Z, c.M} }

func (b box) appendText(dst []byte, separator string, dims int) []byte {
	for _, c := range []geo.Coord{b.Min, b.Max} {
		for _, x := range ordinatesOf(c)[:dims] {
			dst, separator = codec.AppendNumber(append(dst, separator...), x, 15), " "
		}
		separator = ","
	}
	return append(dst, ')')
}

// geometry returns a point, a line, a polygon or the six faces of the box, depending on how many of its sides have a length.
func (b box) geometry(z bool) *geo.Geometry {
	l, low, high := geo.Layout{SRID: b.srid, Z: z}, ordinatesOf(b.Min), ordinatesOf(b.Max)
	face := func(corners string) *geo.Geometry { // the bits of a digit select the upper X, Y and Z
		var ring []geo.Coord
		for _, k := range corners + corners[:1] {
			ends := [2]geo.Coord{b.Min, b.Max}
			ring = append(ring, geo.Coord{X: ends[k&1].X, Y: ends[k>>1&1].Y, Z: ends[k>>2&1].Z})
		}
		return l.NewPolygon(ring)
	}
	var flat []int
	for d := range 3 {
		if low[d] == high[d] {
			flat = append(flat, d)
		}
	}
	switch len(flat) {
	case 3:
		return l.NewPoint(b.Min)
	case 2:
		return l.NewLine([]geo.Coord{b.Min, b.Max})
	case 1:
		return face([]string{"0264", "0154", "0231"}[flat[0]])
	}
	return l.New(geo.PolyhedralSurface, face("0231"), face("4576"), face("0462"), face("1375"), face("0154"), face("2673"))
}

// margins returns the arguments of ST_Expand: one for all of some dimensions, or one for each.
func (c *call) margins(dims int) geo.Coord {
	var d [4]float64
	for i := range dims {
		d[i] = c.float(min(i+1, len(c.args)-1))
	}
	return geo.Coord{X: d[0], Y: d[1], Z: d[2], M: d[3]}
}

func (l *library) boxFunctions() {
	l.boxType("box2d", "box3d", "ST_Extent", "ST_MakeBox2D", "", 2, box2D)
	l.boxType("box3d", "box2d", "ST_3DExtent", "ST_3DMakeBox", ", dz float8 = 0", 3, box3D)
	for d, axis := range []string{"X", "Y", "Z"} {
		l.fn("ST_"+axis+"Min(box3d) float8", func(c *call) (any, error) { return ordinatesOf(c.geom(0).Box().Min)[d], nil })
		l.fn("ST_"+axis+"Max(box3d) float8", func(c *call) (any, error) { return ordinatesOf(c.geom(0).Box().Max)[d], nil })
	}
	for _, parameters := range []string{"geometry, float8", "geom geometry, dx float8, dy float8, dz float8 = 0, dm float8 = 0"} {
		l.fn("ST_Expand("+parameters+") geometry", func(c *call) (any, error) {
			g := c.geom(0)
			if g.Empty() {
				return g, nil
			}
			return g.NewPolygon(g.Box().Expand(c.margins(4)).Ring()), nil
		})
	}
	l.fn("ST_Envelope(geometry) geometry", func(c *call) (any, error) {
		if s := c.stored(0); !s.Empty() {
			return box{s.Box(), s.SRID()}.geometry(false), nil
		}
		return c.stored(0), nil
	})
	l.fn("ST_BoundingDiagonal(geom geometry, fits bool = false) geometry", func(c *call) (any, error) {
		g := c.geom(0)
		b := g.Box()
		if b.Empty() {
			return g.NewLine(nil), nil
		}
		if !c.bool(1) {
			b = floatBox(b)
		}
		return g.NewLine([]geo.Coord{b.Min, b.Max}), nil
	})
}

func (l *library) boxType(name, other, aggregate, constructor, dz string, dims int, measure func(geo.Stored) box) {
	around := func(c *call) (any, error) {
		b := box{Box: geo.NoBox()}
		for k := range c.args {
			if c.has(k) {
				b.include(measure(c.stored(k)))
			}
		}
		return valueIf(!b.Empty(), b)
	}
	expand := func(c *call) (any, error) {
		b := c.box(0)
		return box{b.Expand(c.margins(dims)), b.srid}, nil
	}
	l.cast("geometry", name, implicitCast, around)
	l.cast(other, name, implicitCast, around)
	l.cast(name, "geometry", implicitCast, func(c *call) (any, error) { return c.box(0).geometry(dims == 3), nil })
	l.fn("ST_CombineBBox("+name+", geometry) "+name+" NULLS", around)
	l.fn("ST_Expand("+name+", float8) "+name, expand)
	l.fn("ST_Expand(box "+name+", dx float8, dy float8"+dz+") "+name, expand)
	l.impl(aggregate+"(geometry) "+name, extentImpl(measure))
	l.fn(constructor+"(geom1 geometry, geom2 geometry) "+name, func(c *call) (any, error) {
		switch a, b := c.stored(0), c.stored(1); {
		case a.Type() != geo.Point || b.Type() != geo.Point:
			return nil, failf("%s_construct: arguments must be points", strings.ToUpper(name))
		case a.Empty() || b.Empty():
			return nil, failf("%s_construct: args can not be empty points", strings.ToUpper(name))
		}
		return around(c)
	})
}
