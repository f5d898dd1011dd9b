package codec

import (
	"encoding/json"
	"errors"
	"strconv"
	"strings"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/budget"
)

// GeoJSON returns a geometry object of RFC 7946, with a named reference system unless crs is empty.
func GeoJSON(g *geo.Geometry, places int, crs string, withBox bool) ([]byte, error) {
	w := jsonWriter{printer{places: places}}
	w.object(g, crs, withBox)
	return w.out, w.err
}

type jsonWriter struct{ printer }

func (w *jsonWriter) object(g *geo.Geometry, crs string, withBox bool) {
	t := g.Type
	switch {
	case t == geo.Triangle:
		t = geo.Polygon
	case t == geo.TIN:
		t = geo.Collection
	case t > geo.Collection:
		w.err = failf("lwgeom_to_geojson: '%s' geometry type not supported", t)
	}
	if w.print(`{"type":"`, t.String(), `",`); crs != "" {
		name, _ := json.Marshal(crs) // cannot fail for a string
		w.print(`"crs":{"type":"name","properties":{"name":`, string(name), `}},`)
	}
	if withBox && !g.Empty() {
		w.box(g.Box(), g.Z)
	}
	if t != geo.Collection {
		w.print(`"coordinates":`)
		w.coordinates(g)
		w.print("}")
		return
	}
	w.print(`"geometries":[`)
	for i, p := range g.Parts {
		w.separate(i, ",")
		w.object(p, "", false)
	}
	w.print("]}")
}

func (w *jsonWriter) box(b geo.Box, z bool) {
	w.print(`"bbox":[`)
	for i, x := range []float64{b.Min.X, b.Min.Y, b.Min.Z, b.Max.X, b.Max.Y, b.Max.Z} {
		if z || i%3 != 2 {
			w.separate(i, ",")
			w.out = strconv.AppendFloat(w.out, x, 'f', min(max(w.places, 0), 30), 64)
		}
	}
	w.print("],")
}

func (w *jsonWriter) coordinates(g *geo.Geometry) {
	if w.print("["); g.Type == geo.Point {
		w.positions(g.Points, geo.Layout{Z: g.Z}, ",", "")
	} else if len(g.Points) > 0 {
		w.print("[")
		w.positions(g.Points, geo.Layout{Z: g.Z}, ",", "],[")
		w.print("]")
	}
	for i, ring := range g.Rings {
		w.separate(i, ",")
		w.coordinates(g.NewLine(ring))
	}
	for i, p := range g.Parts {
		w.separate(i, ",")
		w.coordinates(p)
	}
	w.print("]")
}

// ParseGeoJSON reads a geometry object. It has the given SRID unless it names a reference system.
func ParseGeoJSON(text string, srid int32) (*geo.Geometry, error) {
	if err := budget.Check(20 * int64(len(text))); err != nil {
		return nil, err
	}
	var root any
	if err := json.NewDecoder(strings.NewReader(text)).Decode(&root); err != nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			return nil, failf("unexpected character (at offset %d)", syntax.Offset-1)
		}
		return nil, failf("unexpected end of data (at offset %d)", len(text))
	}
	var r jsonReader
	g := r.object(root, 1)
	if r.err != nil {
		return nil, r.err
	}
	if name, ok := member(member(member(root, "crs"), "properties"), "name").(string); ok {
		code, _ := strconv.Atoi(name[strings.LastIndexAny(name, ":/")+1:]) // other names mean the unknown system
		srid = ClampSRID(code)
	}
	return g.SetLayout(geo.Layout{SRID: srid, Z: r.z}), nil
}

// member looks up a key in any case.
func member(object any, key string) any {
	members, _ := object.(map[string]any)
	found := ""
	for k := range members {
		if strings.EqualFold(k, key) {
			found = max(found, k)
		}
	}
	if found == "" {
		return nil
	}
	return members[found]
}

type jsonReader struct {
	z   bool
	err error
}

func (r *jsonReader) require(ok bool, message string) {
	if !ok && r.err == nil {
		r.err = failf("%s", message)
	}
}

func (r *jsonReader) array(v any, message string) []any {
	list, ok := v.([]any)
	r.require(ok, message)
	return list
}

func (r *jsonReader) object(v any, depth int) *geo.Geometry {
	members, _ := v.(map[string]any)
	r.require(len(members) > 0, "invalid GeoJSON representation")
	name, ok := member(v, "type").(string)
	r.require(ok, "unknown GeoJSON type")
	for t := geo.Point; t < geo.Collection; t++ {
		if strings.EqualFold(name, t.String()) {
			list := member(v, "coordinates")
			r.require(list != nil, "Unable to find 'coordinates' in GeoJSON string")
			return r.coordinates(t, r.array(list, "The 'coordinates' in GeoJSON are not an array"))
		}
	}
	r.require(strings.EqualFold(name, geo.Collection.String()), "invalid GeoJson representation")
	g := &geo.Geometry{Type: geo.Collection}
	if depth >= geo.MaxDepth-1 {
		r.err = TooDeep()
		return g
	}
	for _, part := range r.array(member(v, "geometries"), "Unable to find 'geometries' in GeoJSON string") {
		g.Parts = append(g.Parts, r.object(part, depth+1))
	}
	return g
}

func (r *jsonReader) coordinates(t geo.Type, list []any) *geo.Geometry {
	const tooFlat = "The 'coordinates' in GeoJSON are not sufficiently nested"
	if t == geo.Point {
		return &geo.Geometry{Type: t, Points: r.appendPosition(nil, list)}
	}
	g := &geo.Geometry{Type: t}
	for _, item := range list {
		switch t {
		case geo.LineString:
			g.Points = r.appendPosition(g.Points, r.array(item, tooFlat))
		case geo.Polygon:
			if ring := r.coordinates(geo.LineString, r.array(item, "The 'coordinates' in GeoJSON ring are not an array")); !ring.Empty() {
				g.Rings = append(g.Rings, ring.Points)
			} else if g.Rings == nil {
				return g
			}
		default:
			if part := r.coordinates(t.Member(), r.array(item, tooFlat)); !part.Empty() || t == geo.MultiLineString {
				g.Parts = append(g.Parts, part)
			}
		}
	}
	return g
}

// appendPosition reads ordinates that are not numbers as 0, as PostGIS does.
func (r *jsonReader) appendPosition(path []geo.Coord, list []any) []geo.Coord {
	if len(list) == 0 {
		return path
	}
	r.require(len(list) > 1, "Too few ordinates in GeoJSON")
	r.z = r.z || len(list) > 2
	var v [3]float64
	for i := range min(len(list), len(v)) {
		switch x := list[i].(type) {
		case float64:
			v[i] = x
		case string:
			v[i], _ = strconv.ParseFloat(x, 64)
		}
	}
	return append(path, geo.Coord{X: v[0], Y: v[1], Z: v[2]})
}
