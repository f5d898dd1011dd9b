package postgis

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/search/postgis/geo"
	"datapunk/feature/search/postgis/mvt"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

const defaultTileExtent, defaultTileBuffer = 4096, 256

func (l *library) vectorTiles() {
	l.planarFn("ST_AsMVTGeom(geom geometry, bounds box2d, extent int4 = 4096, buffer int4 = 256, clip_geom bool = true) geometry NULLS COST 500", (*planarCall).tileGeometry)
	parameters := []string{"anyelement", "text", "int4", "text", "text"}
	for n := range parameters {
		l.impl("ST_AsMVT("+strings.Join(parameters[:n+1], ", ")+") bytea", function.Impl{Agg: func(site *function.Call) (function.Aggregator, error) {
			return &rowCollector{site: site, final: withJob((*planarCall).tile), evenEmpty: true}, nil
		}})
	}
}

func (c *planarCall) tileGeometry() (any, error) {
	if !c.has(0) {
		return nil, nil
	}
	if !c.has(1) {
		return nil, failf("ST_AsMVTGeom: Geometric bounds cannot be null")
	}
	b, extent := c.box(1).Box, c.intOr(2, defaultTileExtent)
	if !(b.Max.X > b.Min.X && b.Max.Y > b.Min.Y) {
		return nil, failf("ST_AsMVTGeom: Geometric bounds are too small")
	}
	if extent <= 0 {
		return nil, failf("ST_AsMVTGeom: Extent must be greater than 0")
	}
	return c.job.ToTile(c.linear(0), b, float64(extent), float64(c.intOr(3, defaultTileBuffer)), !c.has(4) || c.bool(4)), nil
}

// tile is ST_AsMVT(row, name, extent, geometry column, id column).
func (c *planarCall) tile() (any, error) {
	if c.rows == 0 {
		return []byte{}, nil
	}
	if t := c.Args[0].Root(); t.Kind != types.Composite && t.OID != types.OIDRecord {
		return nil, failf("ST_AsMVT: parameter row cannot be other than a rowtype")
	}
	name, extent := "default", c.intOr(2, defaultTileExtent)
	if c.has(1) {
		name = c.text(1)
	}
	if extent <= 0 {
		return nil, failf("ST_AsMVT: extent must be greater than 0")
	}
	var layer mvt.Layer
	for c.i = range c.rows {
		if c.has(0) {
			if err := c.addFeature(&layer); err != nil {
				return nil, err
			}
		}
	}
	return layer.Tile(name, extent), nil
}

func (c *planarCall) addFeature(layer *mvt.Layer) error {
	values, names, err := c.recordFields()
	if err != nil {
		return err
	}
	shape, idColumn, id := -1, -1, int64(-1)
	for k, v := range values {
		switch n, isInteger := integerField(v); {
		case shape < 0 && v.Type.Root().Form == forms["geometry"] && (!c.has(3) || c.text(3) == names[k]):
			shape = k
		case idColumn < 0 && isInteger && c.has(4) && c.text(4) == names[k]:
			if idColumn = k; !v.Null(0) {
				id = n
			}
		case v.Type.Root().OID != types.OIDJSONB:
			layer.Key(names[k])
		}
	}
	switch {
	case shape < 0 && c.has(3) && isNullField(values, slices.Index(names, c.text(3))):
		return nil
	case shape < 0:
		return failf("ST_AsMVT: no geometry column found")
	case idColumn < 0 && c.has(4):
		return failf("ST_AsMVT: Could not find column '%s' of integer type", c.text(4))
	case values[shape].Null(0):
		return nil
	}
	stored := geo.Stored(values[shape].String(0))
	if err := reserveDecoded(stored); err != nil {
		return err
	}
	g := c.job.Linear(stored.Decode())
	if g.Type == geo.Collection {
		return failf("ST_AsMVT: '%s' geometry type not supported", g.Type)
	}
	c.job.Reserve(float64(len(values) + g.NumPoints()))
	for k, v := range values {
		if k != shape && k != idColumn && !v.Null(0) {
			c.tag(layer, names[k], v)
		}
	}
	layer.Add(id, g)
	return nil
}

func isNullField(values []*vector.Vector, k int) bool { return k >= 0 && values[k].Null(0) }

func integerField(v *vector.Vector) (int64, bool) {
	switch v.Type.Root().OID {
	case types.OIDInt2:
		return int64(vector.Of[int16](v)[0]), true
	case types.OIDInt4:
		return int64(vector.Of[int32](v)[0]), true
	case types.OIDInt8:
		return vector.Of[int64](v)[0], true
	}
	return 0, false
}

func (c *planarCall) tag(layer *mvt.Layer, name string, v *vector.Vector) {
	if n, ok := integerField(v); ok {
		layer.Tag(name, mvt.Int(n))
		return
	}
	switch v.Type.Root().OID {
	case types.OIDBool:
		layer.Tag(name, mvt.Bool(vector.Of[bool](v)[0]))
	case types.OIDFloat4:
		layer.Tag(name, mvt.Float(vector.Of[float32](v)[0]))
	case types.OIDFloat8:
		layer.Tag(name, mvt.Double(vector.Of[float64](v)[0]))
	case types.OIDJSONB:
		tagMembers(layer, v.Bytes(0))
	default:
		layer.Tag(name, mvt.String(format.AppendText(nil, c.Env.Format, v, 0)))
	}
}

// tagMembers makes an attribute of each scalar member of a jsonb object.
func tagMembers(layer *mvt.Layer, object []byte) {
	if jsonb.KindOf(object) != jsonb.Object {
		return
	}
	jsonb.Each(object, func(_ int, key string, value []byte) bool {
		layer.Key(key)
		switch kind := jsonb.KindOf(value); kind {
		case jsonb.String:
			layer.Tag(key, mvt.String([]byte(jsonb.Text(value))))
		case jsonb.True, jsonb.False:
			layer.Tag(key, mvt.Bool(kind == jsonb.True))
		case jsonb.Number:
			x, _ := strconv.ParseFloat(jsonb.Num(value).String(), 64) // infinite if out of range
			if n, err := jsonb.Num(value).Int64(); err == nil && float64(n) == x {
				layer.Tag(key, mvt.Int(n))
			} else {
				layer.Tag(key, mvt.Double(x))
			}
		}
		return true
	})
}
