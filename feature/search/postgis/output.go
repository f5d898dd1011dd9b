package postgis

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"datapunk/feature/search/postgis/codec"
	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/plane"
	"datapunk/feature/search/postgis/proj"
	"datapunk/sql/builtin/json"
	"datapunk/types/jsonb"
	"datapunk/types/record"
	"datapunk/types/vector"
)

func (c *call) byteOrder() binary.AppendByteOrder {
	if strings.EqualFold(c.textOr(1, ""), "xdr") {
		return binary.BigEndian
	}
	return binary.LittleEndian
}

func wkbKernel(d codec.Dialect) kernel {
	return func(c *call) (any, error) { return codec.AppendWKB(nil, c.geom(0), d, c.byteOrder()), nil }
}

func (l *library) outputFormats() {
	for d, name := range []string{codec.ISO: "ST_AsText", codec.Extended: "ST_AsEWKT"} {
		k := func(c *call) (any, error) {
			return codec.AppendWKT(nil, c.geom(0), codec.Dialect(d), c.intOr(1, 15)), nil
		}
		l.both(name+"(geometry) text TEXT", k)
		l.both(name+"(geometry, int4) text", k)
	}
	for _, parameters := range []string{"(geometry)", "(geometry, text)"} {
		l.both("ST_AsBinary"+parameters+" bytea", wkbKernel(codec.ISO))
		l.fn("ST_AsEWKB"+parameters+" bytea", wkbKernel(codec.Extended))
		l.fn("ST_AsHEXEWKB"+parameters+" text", func(c *call) (any, error) { return codec.AppendHexWKB(nil, c.geom(0), c.byteOrder()), nil })
	}
	l.fn("ST_AsGeoJSON(geom geometry, maxdecimaldigits int4 = 9, options int4 = 8) text TEXT LOOKUP", (*call).asGeoJSON)
	l.fn("ST_AsGeoJSON(geog geography, maxdecimaldigits int4 = 9, options int4 = 0) text LOOKUP", (*call).asGeoJSON)
	l.fn("ST_AsGeoJSON(r record, geom_column text = '', maxdecimaldigits int4 = 9, pretty_bool bool = false) text STABLE LOOKUP", (*call).asFeature)
	const gml = "maxdecimaldigits int4 = 15, options int4 = 0"
	gml2 := func(c *call) (any, error) { return c.asGML(2, 0) }
	l.fn("ST_AsGML(geom geometry, "+gml+") text NULLS TEXT LOOKUP", gml2)
	l.fn("ST_AsGML(geog geography, "+gml+", nprefix text = 'gml', id text = '') text LOOKUP", gml2)
	l.both("ST_AsGML(version int4, geom geometry, "+gml+", nprefix text = NULL, id text = NULL) text NULLS LOOKUP",
		func(c *call) (any, error) { return c.asGML(c.intOr(0, 0), 1) })
	l.both("ST_AsKML(geom geometry, maxdecimaldigits int4 = 15, nprefix text = '') text TEXT LOOKUP", func(c *call) (any, error) {
		g, err := c.transformTo("ST_AsKML", wgs84)
		if err != nil || g.Empty() {
			return nil, err
		}
		return codec.XML{Places: c.int(1), Prefix: c.text(2)}.KML(g)
	})
	l.both("ST_AsSVG(geom geometry, rel int4 = 0, maxdecimaldigits int4 = 15) text TEXT", func(c *call) (any, error) {
		return codec.SVG(c.geom(0), c.int(1) != 0, c.int(2))
	})
	l.both("ST_GeoHash(geom geometry, maxchars int4 = 0) text", func(c *call) (any, error) {
		if c.stored(0).Empty() {
			return nil, nil
		}
		return codec.Geohash(c.stored(0).Box(), c.int(1))
	})
	l.fn("ST_AsEncodedPolyline(geom geometry, nprecision int4 = 5) text", func(c *call) (any, error) {
		switch s := c.stored(0); {
		case s.SRID() != wgs84:
			return nil, failf("Only SRID 4326 is supported.")
		case s.Type() != geo.LineString && s.Type() != geo.MultiPoint:
			return nil, failf("lwgeom_to_encoded_polyline: '%s' geometry type not supported", s.Type())
		}
		return codec.Polyline(c.geom(0), c.polylinePlaces()), nil
	})
}

func (c *call) asGeoJSON() (_ any, err error) {
	const withBox, shortCRS, longCRS, unusualCRS = 1, 2, 4, 8
	g, options, crs := c.geom(0), c.int(2), ""
	if g.SRID != 0 && (options&(shortCRS|longCRS) != 0 || options&unusualCRS != 0 && g.SRID != wgs84) {
		if crs, err = c.systemName(g.SRID, options&longCRS != 0); err != nil {
			return nil, err
		}
		if crs == "" {
			return nil, failf("SRID %d unknown in spatial_ref_sys table", g.SRID)
		}
	}
	return codec.GeoJSON(g, c.int(1), crs, options&withBox != 0)
}

// geometryJSON is the cast to json. It names only built-in reference systems, since to_json may run in parallel workers.
func geometryJSON(g *geo.Geometry, places int) ([]byte, error) {
	crs := ""
	if s, ok := proj.Builtin(g.SRID); ok {
		crs = fmt.Sprintf("%s:%d", s.Authority, g.SRID)
	}
	return codec.GeoJSON(g, places, crs, false)
}

// recordFields returns the values and names of the fields of the first argument.
func (c *call) recordFields() (values []*vector.Vector, names []string, err error) {
	stored := c.args[0].Bytes(c.i)
	values, err = record.Decode(stored, c.Env.Names.TypeByOID)
	declared, own := c.Args[0].Root().Fields, record.FieldNames(stored)
	for k := range values {
		name := fmt.Sprint("f", k+1)
		if k < len(declared) {
			name = declared[k].Name
		} else if k < len(own) {
			name = own[k]
		}
		names = append(names, name)
	}
	return values, names, err
}

func (c *call) asFeature() (any, error) {
	values, names, err := c.recordFields()
	var shape, properties []byte
	separator := ", "
	if c.bool(3) {
		separator = ",\n "
	}
	for k := 0; k < len(values) && err == nil; k++ {
		v, form := values[k], values[k].Type.Root().Form
		if shape == nil && (form == forms["geometry"] || form == forms["geography"]) && (c.text(1) == "" || c.text(1) == names[k]) {
			if shape = []byte(`{"type": null}`); v.Null(0) {
				continue
			}
			stored := geo.Stored(v.String(0))
			if err := reserveDecoded(stored); err != nil {
				return nil, err
			}
			g := stored.Decode()
			if g.SRID == wgs84 {
				g.SRID = 0
			}
			shape, err = geometryJSON(g, c.int(2))
			continue
		}
		if properties != nil {
			properties = append(properties, separator...)
		}
		properties, err = json.Writer{Env: c.Env}.Append(append(jsonb.AppendQuoted(properties, names[k]), ": "...), v, 0)
	}
	if err == nil && shape == nil {
		err = invalidParameter("geometry column is missing")
	}
	return slices.Concat([]byte(`{"type": "Feature", "geometry": `), shape, []byte(`, "properties": {`), properties, []byte("}}")), err
}

// asGML writes argument k, which the options follow.
func (c *call) asGML(version, k int) (any, error) {
	const longCRS, noDimension, lineStrings, latitudeFirst, envelope = 1, 2, 4, 16, 32
	if version != 2 && version != 3 {
		return nil, failf("Only GML 2 and GML 3 are supported")
	}
	if !c.has(k) || c.stored(k).Empty() {
		return nil, nil
	}
	g, options := c.geom(k), c.intOr(k+2, 0)
	if c.Args[k].Root().Form == forms["geography"] {
		if options&(lineStrings|latitudeFirst|envelope) != 0 {
			return nil, failf("Options %d passed to ST_AsGML(geography) but are only applicable to ST_AsGML(geometry)", options)
		}
		if options&longCRS != 0 {
			options |= latitudeFirst
		}
	}
	crs, err := c.systemName(g.SRID, options&longCRS != 0)
	if err != nil {
		return nil, err
	}
	if options&latitudeFirst != 0 && version == 3 {
		swapAxes(g, plane.X, plane.Y)
	}
	return codec.XML{Places: c.intOr(k+1, 15), Prefix: c.textOr(k+3, "gml"), ID: c.textOr(k+4, ""), CRS: crs,
		NoDimension: options&noDimension != 0, LineStrings: options&lineStrings != 0}.GML(g, version, options&envelope != 0)
}
