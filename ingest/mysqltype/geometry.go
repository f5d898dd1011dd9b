package mysqltype

import (
	"encoding/binary"
	"math"
	"strconv"

	"datapunk/internal/pgerr"
)

// geometry converts the stored form, an SRID followed by little-endian well-known binary, to well-known text.
type geometry struct {
	in, out []byte
	invalid bool
}

var shapes = []string{1: "POINT", "LINESTRING", "POLYGON", "MULTIPOINT", "MULTILINESTRING", "MULTIPOLYGON", "GEOMETRYCOLLECTION"}

func appendGeometry(dst, raw []byte) ([]byte, error) {
	if len(raw) == 0 { // the implicit default
		return dst, nil
	}
	g := geometry{in: raw, out: dst}
	g.take(4)
	if g.shape(true, 0); g.invalid {
		return nil, pgerr.New(pgerr.DataException, "invalid geometry value")
	}
	return g.out, nil
}

func (g *geometry) take(n int) (b []byte) {
	if len(g.in) < n {
		g.in, g.invalid = make([]byte, n), true
	}
	b, g.in = g.in[:n], g.in[n:]
	return b
}

func (g *geometry) count() uint32 { return binary.LittleEndian.Uint32(g.take(4)) }

func (g *geometry) coordinate() {
	g.out = strconv.AppendFloat(g.out, math.Float64frombits(binary.LittleEndian.Uint64(g.take(8))), 'f', -1, 64)
}

func (g *geometry) point() {
	g.coordinate()
	g.out = append(g.out, ' ')
	g.coordinate()
}

func (g *geometry) list(n uint32, item func()) {
	if n == 0 {
		g.out = append(g.out, " EMPTY"...)
		return
	}
	for separator := byte('('); n > 0 && !g.invalid; n, separator = n-1, ',' {
		g.out = append(g.out, separator)
		item()
	}
	g.out = append(g.out, ')')
}

func (g *geometry) shape(named bool, depth int) {
	order, kind := g.take(1)[0], int(g.count())
	if order != 1 || kind == 0 || kind >= len(shapes) || depth > 100 {
		g.invalid = true
		return
	}
	if named {
		g.out = append(g.out, shapes[kind]...)
	}
	switch name := shapes[kind]; {
	case name == "POINT" && named:
		g.list(1, g.point)
	case name == "POINT":
		g.point()
	case name == "LINESTRING":
		g.list(g.count(), g.point)
	case name == "POLYGON":
		g.list(g.count(), func() { g.list(g.count(), g.point) })
	default:
		g.list(g.count(), func() { g.shape(name == "GEOMETRYCOLLECTION", depth+1) })
	}
}
