package codec

import (
	"strings"
	"unicode"

	"datapunk/feature/search/postgis/geo"
)

const geohashDigits = "0123456789bcdefghjkmnpqrstuvwxyz"

// cell is a range of longitudes and latitudes, which the bits of a geohash halve in turns.
type cell struct {
	ranges [2][2]float64
	bits   int
}

func world() cell { return cell{ranges: [2][2]float64{{-180, 180}, {-90, 90}}} }

func (c *cell) middle() float64 { return (c.ranges[c.bits%2][0] + c.ranges[c.bits%2][1]) / 2 }

func (c *cell) halve(bit int) {
	c.ranges[c.bits%2][1-bit] = c.middle()
	c.bits++
}

func (c *cell) halveAt(p [2]float64) (bit int) {
	if p[c.bits%2] >= c.middle() {
		bit = 1
	}
	c.halve(bit)
	return bit
}

func (c *cell) box() geo.Box {
	return geo.Box{Min: geo.Coord{X: c.ranges[0][0], Y: c.ranges[1][0]}, Max: geo.Coord{X: c.ranges[0][1], Y: c.ranges[1][1]}}
}

// Geohash encodes the centre of a box. Without a positive length, it returns the smallest cell that covers the box.
func Geohash(b geo.Box, length int) (hash []byte, err error) {
	const pointLength, maxLength = 20, 1000
	c, centre := world(), [2]float64{(b.Min.X + b.Max.X) / 2, (b.Min.Y + b.Max.Y) / 2}
	if !c.box().Covers(b) {
		return nil, failf("Geohash requires inputs in decimal degrees, got (%.6g %.6g, %.6g %.6g).", b.Min.X, b.Min.Y, b.Max.X, b.Max.Y)
	}
	if length > maxLength {
		return nil, failf("a geohash has at most %d characters", maxLength)
	}
	for len(hash) < length || length <= 0 && len(hash) < pointLength {
		digit := 0
		for range 5 {
			digit = digit<<1 | c.halveAt(centre)
		}
		if length <= 0 && !c.box().Covers(b) {
			break
		}
		hash = append(hash, geohashDigits[digit])
	}
	return hash, nil
}

// ParseGeohash returns the cell of a geohash, or of its first characters unless length is negative.
func ParseGeohash(hash string, length int) (geo.Box, error) {
	c := world()
	for i, r := range hash {
		if i == length {
			break
		}
		digit := strings.IndexRune(geohashDigits, unicode.ToLower(r))
		if digit < 0 {
			return geo.Box{}, failf("decode_geohash_bbox: Invalid character '%c'", r)
		}
		for shift := 4; shift >= 0; shift-- {
			c.halve(digit >> shift & 1)
		}
	}
	return c.box(), nil
}
