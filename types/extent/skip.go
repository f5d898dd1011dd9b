package extent

import (
	"encoding/binary"
	"math/bits"
)

// Plane reports whether the space has two dimensions.
func (s *Space) Plane() bool { return s.dims == 2 }

// corners returns where the low corners of a plane's extents of one size may lie.
func (r *Region) corners(size int) (x, y ends) {
	longest := uint64(1)<<size - 1
	return r.low[0].and(ends{minus(r.high[0].from, longest), r.high[0].to}), r.low[1].and(ends{minus(r.high[1].from, longest), r.high[1].to})
}

func cornerOf(form []byte) (x, y uint64) {
	high, low := binary.BigEndian.Uint64(form[1:]), binary.BigEndian.Uint64(form[9:])
	return gather(high>>1)<<32 | gather(low>>1), gather(high)<<32 | gather(low)
}

func (e ends) has(n uint64) bool { return e.from <= n && n <= e.to }

// Has reports whether a form of a plane may be in the region.
func (r *Region) Has(form []byte) bool {
	if form[0] < sized || form[0] == null {
		return form[0] == anywhere
	}
	xs, ys := r.corners(int(form[0] - sized))
	x, y := cornerOf(form)
	return xs.has(x) && ys.has(y)
}

// Skip appends the least form of the region that follows one outside it. ok is false if there is none.
func (r *Region) Skip(dst, form []byte) (next []byte, ok bool) {
	x, y := uint64(0), uint64(0)
	if form[0] >= sized && form[0] != null {
		x, y = cornerOf(form)
	}
	first := int(form[0]) - sized
	for size := max(first, 0); size < sizes; size++ {
		xs, ys := r.corners(size)
		p, ok := [2]uint64{xs.from, ys.from}, xs.from <= xs.to && ys.from <= ys.to
		if ok && size == first {
			p, ok = bigMin([2]uint64{x, y}, p, [2]uint64{xs.to, ys.to})
		}
		if ok {
			return corner(append(dst, byte(sized+size)), p[0], p[1]), true
		}
	}
	return dst, false
}

// bigMin returns the first point of a rectangle that follows an outside point p in Z-order (Tropf and Herzog 1981).
func bigMin(p, low, high [2]uint64) (next [2]uint64, ok bool) {
	for n := bits.Len64((p[0] ^ low[0]) | (p[0] ^ high[0]) | (p[1] ^ low[1]) | (p[1] ^ high[1])); n > 0; n-- {
		bit := uint64(1) << (n - 1)
		for d := range p {
			splits, upper, middle := (low[d]^high[d])&bit != 0, p[d]&bit != 0, high[d]&^(bit-1)
			switch {
			case splits && upper:
				low[d] = middle
			case splits:
				next, ok = low, true
				next[d], high[d] = middle, middle-1
			case (p[d]^low[d])&bit == 0:
			case upper:
				return next, ok
			default:
				return low, true
			}
		}
	}
	return next, ok
}
