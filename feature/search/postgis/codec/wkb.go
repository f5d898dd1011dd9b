package codec

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"math"
	"slices"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/budget"
)

// The flags in a type code of EWKB.
const wkbZ, wkbM, wkbSRID = 1 << 31, 1 << 30, 1 << 29

// quietNaN is each ordinate of an empty point.
const quietNaN = 0x7ff8 << 48

// wkbCodes are the type codes by geo.Type.
var wkbCodes = [...]uint32{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 15, 17, 16}

// AppendWKB appends well-known binary.
func AppendWKB(dst []byte, g *geo.Geometry, d Dialect, order binary.AppendByteOrder) []byte {
	return appendWKB(dst, g, g.Layout, d, order)
}

func appendHeader(dst []byte, t geo.Type, l geo.Layout, d Dialect, order binary.AppendByteOrder) []byte {
	code, mark := wkbCodes[t], byte(1)
	if l.Z {
		code += [...]uint32{ISO: 1000, Extended: wkbZ}[d]
	}
	if l.M {
		code += [...]uint32{ISO: 2000, Extended: wkbM}[d]
	}
	if order == binary.BigEndian {
		mark = 0
	}
	if dst = append(dst, mark); d == Extended && l.SRID != 0 {
		return order.AppendUint32(order.AppendUint32(dst, code|wkbSRID), uint32(l.SRID))
	}
	return order.AppendUint32(dst, code)
}

func appendWKB(dst []byte, g *geo.Geometry, l geo.Layout, d Dialect, order binary.AppendByteOrder) []byte {
	switch dst, l.SRID = appendHeader(dst, g.Type, l, d, order), 0; {
	case g.Type == geo.Point && g.Empty():
		nan := math.Float64frombits(quietNaN)
		return l.AppendCoord(dst, order, geo.Coord{X: nan, Y: nan, Z: nan, M: nan})
	case g.Type == geo.Point:
		return l.AppendCoord(dst, order, g.Points[0])
	case g.Type.HasPoints() || d == ISO && g.Empty():
		return l.AppendPath(dst, order, g.Points)
	}
	dst = order.AppendUint32(dst, uint32(len(g.Rings)+len(g.Parts)))
	for _, ring := range g.Rings {
		dst = l.AppendPath(dst, order, ring)
	}
	for _, p := range g.Parts {
		dst = appendWKB(dst, p, l, d, order)
	}
	return dst
}

// AppendHexWKB appends EWKB in upper-case hexadecimal digits.
func AppendHexWKB(dst []byte, g *geo.Geometry, order binary.AppendByteOrder) []byte {
	const digits = "0123456789ABCDEF"
	for _, b := range AppendWKB(make([]byte, 0, 32+16*g.NumPoints()), g, Extended, order) {
		dst = append(dst, digits[b>>4], digits[b&15])
	}
	return dst
}

func parseHexWKB(text string) (*geo.Geometry, error) {
	if len(text)%2 != 0 {
		return nil, failf("Invalid hex string, length (%d) has to be a multiple of two!", len(text))
	}
	b, err := hex.DecodeString(text)
	if bad, ok := errors.AsType[hex.InvalidByteError](err); ok {
		return nil, failf("Invalid hex character (%c) encountered", rune(bad))
	}
	return ParseWKB(b, false)
}

// ParseWKB reads well-known binary in either dialect. If strict, it rejects short lines and open rings.
func ParseWKB(b []byte, strict bool) (*geo.Geometry, error) {
	if len(b) == 0 {
		return nil, failf("Unable to parse WKB")
	}
	r := wkbReader{rest: b, strict: strict}
	g := r.geometry(1)
	if r.err != nil {
		return nil, r.err
	}
	return g.SetLayout(g.Layout), nil
}

// wkbReader reads zeros after an error.
type wkbReader struct {
	rest   []byte
	order  binary.ByteOrder
	strict bool
	memory budget.Growth
	err    error
}

func (r *wkbReader) fail(format string, args ...any) {
	if r.err == nil {
		r.err = failf(format, args...)
	}
}

func (r *wkbReader) need(n int) bool {
	if n > len(r.rest) {
		r.fail("WKB structure does not match expected size!")
	}
	return r.err == nil
}

func (r *wkbReader) take(n int) (b []byte) {
	if !r.need(n) {
		return make([]byte, n)
	}
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

func (r *wkbReader) uint32() uint32 { return r.order.Uint32(r.take(4)) }
func (r *wkbReader) float() float64 { return math.Float64frombits(r.order.Uint64(r.take(8))) }

// count reads the length of a list whose items take at least size bytes.
func (r *wkbReader) count(size int) int {
	n := int(r.uint32())
	if r.need(n * size) {
		r.err = r.memory.Add(n * partSize)
	}
	if r.err != nil {
		return 0
	}
	return n
}

func (r *wkbReader) coord(l geo.Layout) geo.Coord {
	c := geo.Coord{X: r.float(), Y: r.float()}
	if l.Z {
		c.Z = r.float()
	}
	if l.M {
		c.M = r.float()
	}
	return c
}

func (r *wkbReader) path(g *geo.Geometry) []geo.Coord {
	n := r.count(8 * g.Dims())
	path := make([]geo.Coord, n)
	for i := range path {
		path[i] = r.coord(g.Layout)
	}
	switch {
	case !r.strict:
	case g.Type == geo.LineString && n == 1:
		r.fail("%s must have at least two points", g.Type)
	case g.Type == geo.CircularString && n > 0 && n < 3:
		r.fail("%s must have at least three points", g.Type)
	case g.Type == geo.CircularString && n > 0 && n%2 == 0:
		r.fail("%s must have an odd number of points", g.Type)
	case g.Type.HasRings() && n < 4:
		r.fail("%s must have at least four points in each ring", g.Type)
	case g.Type.HasRings() && !closed(path):
		r.fail("%s must have closed rings", g.Type)
	}
	return path
}

func (r *wkbReader) header() *geo.Geometry {
	mark := r.take(1)[0]
	if r.order = binary.LittleEndian; mark == 0 {
		r.order = binary.BigEndian
	} else if mark != 1 {
		r.fail("Invalid endian flag value encountered.")
	}
	code := r.uint32()
	iso := code & (1<<28 - 1)
	t := slices.Index(wkbCodes[:], iso%1000)
	if t <= 0 || iso >= 4000 {
		r.fail("Unknown WKB type (%d)! Full WKB type number was (%d).", iso%1000, iso)
	}
	l := geo.Layout{Z: code&wkbZ != 0 || iso/1000&1 != 0, M: code&wkbM != 0 || iso/1000&2 != 0}
	if code&wkbSRID != 0 {
		l.SRID = ClampSRID(int(int32(r.uint32())))
	}
	return l.New(geo.Type(max(t, 0)))
}

func (r *wkbReader) geometry(depth int) *geo.Geometry {
	g := r.header()
	switch {
	case depth > geo.MaxDepth:
		r.err = TooDeep()
	case g.Type == geo.Point:
		if c := r.coord(g.Layout); !math.IsNaN(c.X) || !math.IsNaN(c.Y) {
			g.Points = []geo.Coord{c}
		}
	case g.Type.HasPoints():
		g.Points = r.path(g)
	case g.Type.HasRings():
		for range r.count(4) {
			if ring := r.path(g); len(ring) > 0 {
				g.Rings = append(g.Rings, ring)
			}
		}
		if g.Type == geo.Triangle && len(g.Rings) > 1 {
			r.fail("Triangle has wrong number of rings: %d", len(g.Rings))
		}
	default:
		for n := r.count(9); n > 0 && r.err == nil; n-- {
			p := r.geometry(depth + 1)
			if g.Parts = append(g.Parts, p); !g.Type.Allows(p.Type) {
				r.fail("%s cannot contain %s element", g.Type, p.Type)
			} else if p.Z != g.Z || p.M != g.M {
				r.fail("Dimensions mismatch in lwcollection")
			}
		}
	}
	return g
}
