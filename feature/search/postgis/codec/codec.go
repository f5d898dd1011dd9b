// Package codec reads and writes geometries in exchange formats. Its error messages are those of PostGIS.
package codec

import (
	"bytes"
	"math"
	"strconv"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/pgerr"
)

// Dialect is a variant of WKT and WKB.
type Dialect int

// The dialects. Only the extended one has an SRID.
const (
	ISO Dialect = iota
	Extended
)

// MaxSRID is the largest SRID.
const MaxSRID = 999999

// ClampSRID maps any number to an SRID.
func ClampSRID(srid int) int32 {
	if srid > MaxSRID {
		srid = 999000 + srid%999
	}
	return int32(max(srid, 0))
}

func failf(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InternalError, format, args...)
}

// TooDeep is the error for a geometry beyond geo.MaxDepth.
func TooDeep() error {
	return pgerr.Newf(pgerr.ProgramLimitExceeded, "geometry is nested more than %d levels deep", geo.MaxDepth)
}

// partSize is about the memory that a part or a position takes while it is parsed.
const partSize = 96

// AppendNumber appends the shortest decimal that identifies x, rounded half to even at a number of decimal places.
func AppendNumber(dst []byte, x float64, places int) []byte {
	if x != x {
		return append(dst, "NaN"...)
	}
	var buffer [40]byte
	var digits, exponent []byte
	switch size := math.Abs(x); {
	case math.IsInf(x, 0):
		digits = []byte("Infinity")
	case size == 0 || size > 1e-8 && size < 1e15:
		digits = strconv.AppendFloat(buffer[:0], size, 'f', -1, 64)
	default:
		digits, exponent, _ = bytes.Cut(strconv.AppendFloat(buffer[:0], size, 'e', -1, 64), []byte("e"))
	}
	if digits = roundDecimal(digits, max(places, 0)); x < 0 && string(digits) != "0" {
		dst = append(dst, '-')
	}
	if dst = append(dst, digits...); exponent != nil {
		dst = append(append(dst, 'e', exponent[0]), bytes.TrimLeft(exponent[1:], "0")...)
	}
	return dst
}

// roundDecimal rounds an unsigned decimal without trailing zeros.
func roundDecimal(d []byte, places int) []byte {
	point := bytes.IndexByte(d, '.')
	end := point + 1 + places
	if point < 0 || end >= len(d) {
		return d
	}
	last := d[end-1]
	if places == 0 {
		last = d[point-1]
	}
	carry := d[end] > '5' || d[end] == '5' && (end+1 < len(d) || last%2 == 1)
	for i := end - 1; carry && i >= 0; i-- {
		if d[i] == '9' {
			d[i] = '0'
		} else if i != point {
			d[i], carry = d[i]+1, false
		}
	}
	if d = bytes.TrimSuffix(bytes.TrimRight(d[:end], "0"), []byte(".")); carry {
		return append([]byte("1"), d...)
	}
	return d
}

// printer is the base of the writers of text formats.
type printer struct {
	out    []byte
	places int
	err    error
}

func (p *printer) print(texts ...string) {
	for _, t := range texts {
		p.out = append(p.out, t...)
	}
}

// separate prints a separator unless i is the first index.
func (p *printer) separate(i int, separator string) {
	if i > 0 {
		p.print(separator)
	}
}

func (p *printer) number(before string, x float64) {
	p.out = AppendNumber(append(p.out, before...), x, p.places)
}

// positions prints a path with separators within and between its positions.
func (p *printer) positions(path []geo.Coord, l geo.Layout, within, between string) {
	for i, c := range path {
		p.separate(i, between)
		p.number("", c.X)
		if p.number(within, c.Y); l.Z {
			p.number(within, c.Z)
		}
		if l.M {
			p.number(within, c.M)
		}
	}
}
