package codec

import (
	"math"

	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/fmath"
)

// Polyline returns the positions in Google's encoded polyline format: zigzag deltas in groups of five bits.
func Polyline(g *geo.Geometry, places int) (out []byte) {
	var last [2]int64
	for c := range g.Coords() {
		for d, x := range [2]float64{c.Y, c.X} {
			delta := fmath.Truncate[int64](math.Round(x*math.Pow10(places))) - last[d]
			last[d] += delta
			n := uint64(delta<<1 ^ delta>>63)
			for ; n >= 32; n >>= 5 {
				out = append(out, '?'+byte(n&31|32))
			}
			out = append(out, '?'+byte(n))
		}
	}
	return out
}

// ParsePolyline reads an encoded polyline.
func ParsePolyline(text string, places int) (path []geo.Coord, err error) {
	var last [2]int64
	var n, shift, d uint64
	for i := range len(text) {
		group := uint64(text[i] - '?')
		if group > 63 || shift > 63 {
			return nil, failf("invalid encoded polyline at offset %d", i)
		}
		if n, shift = n|group&31<<shift, shift+5; group >= 32 {
			continue
		}
		last[d] += int64(n>>1) ^ -int64(n&1)
		if n, shift, d = 0, 0, 1-d; d == 0 {
			path = append(path, geo.Coord{X: float64(last[1]) / math.Pow10(places), Y: float64(last[0]) / math.Pow10(places)})
		}
	}
	if shift+d != 0 {
		return nil, failf("encoded polyline ends within a position")
	}
	return path, nil
}
