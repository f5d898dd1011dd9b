package numeric

import (
	"math"
	"math/bits"
	"strconv"

	"datapunk/internal/pgerr"
)

// Float64 is the cast to double precision; 22003 outside its range.
func (d Decimal) Float64() (float64, error) { return d.toFloat(64, "double precision") }

// Float32 is the cast to real; 22003 outside its range.
func (d Decimal) Float32() (float32, error) {
	v, err := d.toFloat(32, "real")
	return float32(v), err
}

func (d Decimal) toFloat(size int, name string) (float64, error) {
	switch d.kind {
	case kindNaN:
		return math.NaN(), nil
	case kindPosInf:
		return math.Inf(1), nil
	case kindNegInf:
		return math.Inf(-1), nil
	}
	if d.big == nil && d.scale < maxQuick && size == 64 {
		return d.nearest(), nil
	}
	if d.big == nil && d.scale < maxQuick {
		const below, half = 1<<29 - 1, 1 << 28                   // the bits that a float32 lacks
		if v := d.nearest(); math.Float64bits(v)&below != half { // so rounding twice is harmless
			return float64(float32(v)), nil
		}
	}
	s := d.String()
	v, err := strconv.ParseFloat(s, size)
	if err != nil || v == 0 && !d.IsZero() {
		return 0, pgerr.Newf(pgerr.NumericValueOutOfRange, "\"%s\" is out of range for type %s", s, name)
	}
	return v, nil
}

// approx is the nearest double, infinite past the range.
func (d Decimal) approx() float64 {
	if d.big == nil && d.scale < maxQuick && d.kind == kindFinite {
		return d.nearest()
	}
	v, _ := strconv.ParseFloat(d.String(), 64)
	return v
}

// maxQuick is the scale from which on a power of ten has more than 64 bits.
const maxQuick = 20

// nearest is the double next to a number of less than 128 bits and a small scale.
func (d Decimal) nearest() float64 {
	hi, lo := d.i128().abs()
	sign := 1.0
	if d.hi < 0 {
		sign = -1
	}
	by := uint64(1)
	for range d.scale {
		by *= 10
	}
	if hi == 0 && (lo == 0 || lo < 1<<53 && by < 1<<53) {
		return sign * float64(lo) / float64(by) // both are exact, so that only the quotient is rounded
	}
	// With 128 fractional bits, the quotient has more than 64 significant ones. The last of these is a sticky bit for all that
	// follow.
	var q [4]uint64
	rest := uint64(0)
	for i, word := range [4]uint64{hi, lo, 0, 0} {
		q[i], rest = bits.Div64(rest, word, by)
	}
	first := 0
	for q[first] == 0 {
		first++
	}
	shift := bits.LeadingZeros64(q[first])
	top := q[first]<<shift | q[first+1]>>(64-shift)
	rest |= q[first+1] << shift
	for _, word := range q[first+2:] {
		rest |= word
	}
	if rest != 0 {
		top |= 1
	}
	return sign * math.Ldexp(float64(top), 64*(1-first)-shift)
}
