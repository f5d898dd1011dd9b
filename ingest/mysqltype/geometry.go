package mysqltype

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
)

// geometry converts the stored form, an SRID followed by little-endian well-known binary, to well-known text. An SRID other than 0
// precedes it as in PostGIS's EWKT.
type geometry struct {
	in, out []byte
	invalid bool
}

var shapes = []string{1: "POINT", "LINESTRING", "POLYGON", "MULTIPOINT", "MULTILINESTRING", "MULTIPOLYGON", "GEOMETRYCOLLECTION"}

// longitudeFirst is an argument for MySQL 8 that selects the stored order of the axes, which is also that of PostGIS.
const longitudeFirst = "/*!80001 , 'axis-order=long-lat' */"

// GeometrySQL returns an expression for a geometry in EWKT, or in the hexadecimal EWKB that PostGIS prints. literal quotes a string.
func GeometrySQL(text string, literal func(string) string) (string, error) {
	const hasSRID = 0x20 // in the last byte of the type
	if ewkb, err := hex.DecodeString(text); err == nil && len(ewkb) >= 9 {
		stored := slices.Concat(make([]byte, 4), ewkb)
		if ewkb[4]&hasSRID != 0 {
			stored = slices.Concat(ewkb[5:9], ewkb[:4], []byte{ewkb[4] &^ hasSRID}, ewkb[9:])
		}
		ewkt, err := appendGeometry(nil, stored)
		if err != nil {
			return "", pgerr.New(pgerr.DataException, "MySQL has only two-dimensional geometries without curves")
		}
		text = string(ewkt)
	}
	var srid uint64
	if prefix, wkt, extended := strings.Cut(text, ";"); extended {
		var err error
		if srid, err = strconv.ParseUint(strings.TrimPrefix(strings.ToUpper(prefix), "SRID="), 10, 32); err != nil {
			return "", pgerr.Newf(pgerr.DataException, "invalid SRID %.20q", prefix)
		}
		text = wkt
	}
	return fmt.Sprintf("ST_GeomFromText(%s, %d %s)", literal(text), srid, longitudeFirst), nil
}

func appendGeometry(dst, raw []byte) ([]byte, error) {
	if len(raw) == 0 { // the implicit default
		return dst, nil
	}
	g := geometry{in: raw, out: dst}
	if srid := g.count(); srid != 0 {
		g.out = fmt.Appendf(g.out, "SRID=%d;", srid)
	}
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
