package postgis

import (
	"strconv"
	"strings"

	"datapunk/feature/search/postgis/codec"
	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
)

func (c *call) fromWKB() (*geo.Geometry, error) { return codec.ParseWKB(c.args[0].Bytes(c.i), true) }
func (c *call) fromWKT() (*geo.Geometry, error) { return codec.ParseWKT(c.text(0)) }

// parserKernel parses with an optional SRID, and returns null for another type than the wanted one.
func parserKernel(parse func(*call) (*geo.Geometry, error), want geo.Type) kernel {
	return func(c *call) (any, error) {
		g, err := parse(c)
		if err != nil {
			return nil, err
		}
		if c.has(1) {
			g.SRID = c.srid(1)
		}
		return valueIf(want == geo.Any || g.Type == want, g)
	}
}

func (l *library) inputFormats() {
	typed := func(suffix, argument string, parse func(*call) (*geo.Geometry, error), byType ...string) {
		for t, names := range byType {
			head := "ST_" + strings.ReplaceAll(names, " ", suffix+"|ST_") + suffix + "(" + argument
			l.fn(head+") geometry", parserKernel(parse, geo.Type(t)))
			l.fn(head+", int4) geometry", parserKernel(parse, geo.Type(t)))
		}
	}
	typed("FromText", "text", (*call).fromWKT, "Geom Geometry", "Point", "Line", "Poly Polygon", "MPoint MultiPoint", "MLine MultiLineString", "MPoly MultiPolygon", "GeomColl")
	typed("FromWKB", "bytea", (*call).fromWKB, "Geom", "Point", "Line LineString", "Poly Polygon", "MPoint MultiPoint", "MLine MultiLine", "MPoly MultiPoly", "GeomColl")
	l.fn("ST_GeomFromEWKT|GeomFromEWKT|ST_WKTToSQL(text) geometry", func(c *call) (any, error) { return codec.Parse(c.text(0)) })
	l.fn("ST_GeomFromEWKB|GeomFromEWKB|ST_WKBToSQL(bytea) geometry", func(c *call) (any, error) { return c.fromWKB() })
	l.fn("ST_GeogFromText|ST_GeographyFromText(text) geography", func(c *call) (any, error) { return c.geography(c.fromWKT()) })
	l.fn("ST_GeogFromWKB(bytea) geography", func(c *call) (any, error) { return c.geography(c.fromWKB()) })
	for _, t := range []string{"text", "json"} {
		l.fn("ST_GeomFromGeoJSON("+t+") geometry", func(c *call) (any, error) { return codec.ParseGeoJSON(c.text(0), wgs84) })
	}
	l.wrap("ST_GeomFromGeoJSON(jsonb) geometry", "@ST_GeomFromGeoJSON($1::pg_catalog.text)")
	l.fn("ST_LineFromEncodedPolyline(txtin text, nprecision int4 = 5) geometry", func(c *call) (any, error) {
		if err := c.reservePoints(float64(len(c.text(0)) / 2)); err != nil {
			return nil, err
		}
		path, err := codec.ParsePolyline(c.text(0), c.polylinePlaces())
		return geo.Layout{SRID: wgs84}.NewLine(path), err
	})
	l.fn("ST_GeomFromGML|ST_GMLToSQL(text) geometry LOOKUP", (*call).fromGML)
	l.fn("ST_GeomFromGML|ST_GMLToSQL(text, int4) geometry LOOKUP", (*call).fromGML)
	l.fn("ST_GeomFromKML(text) geometry", func(c *call) (any, error) {
		g, _, err := codec.ParseXML(c.text(0), "KML")
		if err != nil {
			return nil, err
		}
		return homogenized(g).Encode().WithSRID(wgs84), nil
	})
	geohash := func(name, result string, convert func(box) any) {
		l.fn(name+"(text, int4 = NULL) "+result+" NULLS", func(c *call) (any, error) {
			if !c.has(0) {
				return nil, nil
			}
			b, err := codec.ParseGeohash(c.text(0), c.intOr(1, -1))
			return convert(box{Box: b}), err
		})
	}
	geohash("ST_Box2dFromGeoHash", "box2d", func(b box) any { return b })
	geohash("ST_GeomFromGeoHash", "geometry", func(b box) any { return b.geometry(false) })
	geohash("ST_PointFromGeoHash", "geometry", func(b box) any { return geo.Layout{}.NewPoint(geo.Lerp(b.Min, b.Max, 0.5)) })
}

func (c *call) polylinePlaces() int {
	if c.int(1) < 0 {
		return 5
	}
	return c.int(1)
}

func (c *call) fromGML() (any, error) {
	g, crs, err := codec.ParseXML(c.text(0), "GML")
	if err != nil {
		return nil, err
	}
	if g.SRID = c.srid(1); crs == "" {
		return g, nil
	}
	code, _ := strconv.ParseInt(crs[strings.LastIndexAny(crs, ":#/")+1:], 10, 32) // 0 is not found
	system, err := c.systemRow(int32(code))
	if err == nil && (!system.found || !strings.Contains(strings.ToUpper(crs), "EPSG")) {
		err = failf("unknown spatial reference system")
	}
	// These names imply EPSG's order of axes.
	if (strings.HasPrefix(crs, "urn:") || strings.Contains(crs, "/def/crs/")) && system.northFirst {
		swapAxes(g, plane.X, plane.Y)
	}
	g.SRID = int32(code)
	return g, err
}
