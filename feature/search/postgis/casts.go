package postgis

import (
	"encoding/binary"
	"fmt"

	"datapunk/feature/search/postgis/codec"
	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/sliceutil"
	"datapunk/types/geometry"
)

// cast declares a cast and its function, which has the name of the target type.
func (l *library) cast(from, to, context string, k kernel) {
	l.fn(fmt.Sprintf("%s(%s) %[1]s", to, from), k)
	l.sql(fmt.Sprintf(`CREATE CAST (%s AS %s) WITH FUNCTION @extschema@."%[2]s"(%[1]s) %[3]s;`, from, to, context))
}

const implicitCast, assignmentCast, explicitCast = "AS IMPLICIT", "AS ASSIGNMENT", ""

func firstArgument(c *call) (any, error) { return c.stored(0), nil }

func (l *library) casts() {
	l.cast("text", "geometry", implicitCast, func(c *call) (any, error) { return codec.Parse(c.text(0)) })
	l.cast("geometry", "text", implicitCast, func(c *call) (any, error) { return codec.AppendHexWKB(nil, c.geom(0), binary.LittleEndian), nil })
	l.cast("bytea", "geometry", implicitCast, func(c *call) (any, error) { return c.fromWKB() })
	l.cast("bytea", "geography", implicitCast, func(c *call) (any, error) { return c.geography(c.fromWKB()) })
	l.cast("geometry", "bytea", implicitCast, wkbKernel(codec.Extended))
	l.cast("geography", "bytea", implicitCast, wkbKernel(codec.Extended))
	l.cast("geometry", "geography", implicitCast, func(c *call) (any, error) { return c.geography(c.geom(0), nil) })
	l.cast("geography", "geometry", explicitCast, firstArgument)
	l.cast("geometry", "json", explicitCast, func(c *call) (any, error) { return geometryJSON(c.geom(0), 15) })
	l.wrap("jsonb(geometry) jsonb", `@"json"($1)::pg_catalog.jsonb`)
	l.sql("CREATE CAST (geometry AS jsonb) WITH FUNCTION jsonb(geometry);")
	l.builtinShapeCasts()
}

// builtinShapeCasts converts from and to PostgreSQL's geometric types.
func (l *library) builtinShapeCasts() {
	convert := func(name string, t geo.Type, read func([]byte) []geometry.Point, write func([]geometry.Point) []byte) {
		l.cast(name, "geometry", explicitCast, func(c *call) (any, error) {
			path := sliceutil.Map(read(c.args[0].Bytes(c.i)), func(p geometry.Point) geo.Coord { return geo.Coord{X: p.X, Y: p.Y} })
			if t != geo.Polygon {
				return &geo.Geometry{Type: t, Points: path}, nil
			}
			if path[0] != path[len(path)-1] {
				path = append(path, path[0])
			}
			return geo.Layout{}.NewPolygon(path), nil
		})
		l.cast("geometry", name, explicitCast, func(c *call) (any, error) {
			if c.stored(0).Type() != t {
				return nil, failf("geometry_to_%s only accepts %ss", name, t)
			}
			for path := range c.geom(0).Paths() {
				return write(builtinPoints(path...)), nil
			}
			return nil, nil
		})
	}
	convert("point", geo.Point, func(b []byte) []geometry.Point { return []geometry.Point{geometry.ToPoint(b)} },
		func(p []geometry.Point) []byte { return p[0].Form() })
	convert("path", geo.LineString, func(b []byte) []geometry.Point { return geometry.ToPath(b).Points },
		func(p []geometry.Point) []byte { return geometry.Path{Points: p}.Form() })
	convert("polygon", geo.Polygon, func(b []byte) []geometry.Point { return geometry.ToPolygon(b) },
		func(p []geometry.Point) []byte { return geometry.Polygon(p).Form() })
	for _, from := range []string{"geometry", "box3d"} {
		l.cast(from, "box", assignmentCast, func(c *call) (any, error) {
			b := c.stored(0).Box()
			p := builtinPoints(b.Min, b.Max)
			return valueIf(!b.Empty(), geometry.Box{Low: p[0], High: p[1]}.Form())
		})
	}
}

func builtinPoints(path ...geo.Coord) []geometry.Point {
	return sliceutil.Map(path, func(c geo.Coord) geometry.Point { return geometry.Point{X: c.X, Y: c.Y} })
}
