// Package mvt encodes a layer of a Mapbox Vector Tile (specification 2.1).
package mvt

import (
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/fmath"
)

// The field numbers of the messages.
const (
	tileLayers = 3

	layerName, layerFeatures, layerKeys, layerValues, layerExtent, layerVersion = 1, 2, 3, 4, 5, 15

	featureID, featureTags, featureType, featureGeometry = 1, 2, 3, 4

	valueString, valueFloat, valueDouble, valueUint, valueSint, valueBool = 1, 2, 3, 5, 6, 7
)

func appendBytes(dst []byte, field protowire.Number, b []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(dst, field, protowire.BytesType), b)
}

func appendUint(dst []byte, field protowire.Number, n uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.VarintType), n)
}

// Value is an encoded attribute.
type Value []byte

// String encodes a text.
func String(s []byte) Value { return appendBytes(nil, valueString, s) }

// Bool encodes a truth value.
func Bool(b bool) Value { return appendUint(nil, valueBool, protowire.EncodeBool(b)) }

// Int encodes an integer.
func Int(n int64) Value {
	if n < 0 {
		return appendUint(nil, valueSint, protowire.EncodeZigZag(n))
	}
	return appendUint(nil, valueUint, uint64(n))
}

// Float encodes a number of single precision.
func Float(x float32) Value {
	return protowire.AppendFixed32(protowire.AppendTag(nil, valueFloat, protowire.Fixed32Type), math.Float32bits(x))
}

// Double encodes a number of double precision.
func Double(x float64) Value {
	return protowire.AppendFixed64(protowire.AppendTag(nil, valueDouble, protowire.Fixed64Type), math.Float64bits(x))
}

// dictionary numbers the distinct entries of a repeated field.
type dictionary struct {
	numbers map[string]uint64
	encoded []byte
}

func (d *dictionary) number(field protowire.Number, entry []byte) uint64 {
	n, ok := d.numbers[string(entry)]
	if !ok {
		if d.numbers == nil {
			d.numbers = map[string]uint64{}
		}
		n = uint64(len(d.numbers))
		d.numbers[string(entry)], d.encoded = n, appendBytes(d.encoded, field, entry)
	}
	return n
}

// Layer collects features.
type Layer struct {
	keys, values   dictionary
	features, tags []byte
}

// Key declares the name of an attribute.
func (l *Layer) Key(name string) uint64 { return l.keys.number(layerKeys, []byte(name)) }

// Tag gives the next feature an attribute.
func (l *Layer) Tag(name string, v Value) {
	l.tags = protowire.AppendVarint(protowire.AppendVarint(l.tags, l.Key(name)), l.values.number(layerValues, v))
}

// Add appends a feature whose parts have the same dimension. A negative id is left out.
func (l *Layer) Add(id int64, g *geo.Geometry) {
	var f []byte
	if id >= 0 {
		f = appendUint(f, featureID, uint64(id))
	}
	if len(l.tags) > 0 {
		f = appendBytes(f, featureTags, l.tags)
	}
	f = appendBytes(appendUint(f, featureType, uint64(g.Dimension()+1)), featureGeometry, commands(g))
	l.features, l.tags = appendBytes(l.features, layerFeatures, f), l.tags[:0]
}

// Tile returns a tile with this layer, or no bytes if it has no features. Tiles can be concatenated.
func (l *Layer) Tile(name string, extent int) []byte {
	if len(l.features) == 0 {
		return []byte{}
	}
	b := slices.Concat(appendBytes(nil, layerName, []byte(name)), l.features, l.keys.encoded, l.values.encoded)
	return appendBytes(nil, tileLayers, appendUint(appendUint(b, layerExtent, uint64(extent)), layerVersion, 2))
}

func commands(g *geo.Geometry) (out []byte) {
	const moveTo, lineTo, closePath = 1, 2, 7
	var x, y int32
	draw := func(command int, points []geo.Coord) {
		out = protowire.AppendVarint(out, uint64(len(points)<<3|command))
		for _, p := range points {
			toX, toY := fmath.Truncate[int32](p.X), fmath.Truncate[int32](p.Y)
			out = protowire.AppendVarint(out, protowire.EncodeZigZag(int64(toX-x)))
			out = protowire.AppendVarint(out, protowire.EncodeZigZag(int64(toY-y)))
			x, y = toX, toY
		}
	}
	if g.Dimension() == 0 {
		draw(moveTo, slices.Concat(slices.Collect(g.Paths())...))
		return out
	}
	for path := range g.Paths() {
		if draw(moveTo, path[:1]); g.Dimension() == 1 {
			draw(lineTo, path[1:])
		} else {
			draw(lineTo, path[1:max(1, len(path)-1)])
			out = append(out, 1<<3|closePath)
		}
	}
	return out
}
