package extent

import (
	"encoding/binary"
	"math/bits"
)

// cuts is the maximum number of times that a rectangle is halved, to skip the parts of its Z-order range that are outside it.
const cuts = 5

// corner appends a point of the plane in Z-order: the bits of x and y by turns, x first.
func corner(dst []byte, x, y uint64) []byte {
	dst = binary.BigEndian.AppendUint64(dst, spread(x>>32)<<1|spread(y>>32))
	return binary.BigEndian.AppendUint64(dst, spread(x&(1<<32-1))<<1|spread(y&(1<<32-1)))
}

// spread puts a 0 before each of the lower 32 bits.
func spread(n uint64) uint64 {
	n = (n | n<<16) & 0x0000ffff0000ffff
	n = (n | n<<8) & 0x00ff00ff00ff00ff
	n = (n | n<<4) & 0x0f0f0f0f0f0f0f0f
	n = (n | n<<2) & 0x3333333333333333
	return (n | n<<1) & 0x5555555555555555
}

// between returns the Z-order range from one corner of a rectangle to the other.
func between(size byte, x, y ends) Stretch {
	form := func(x, y uint64) []byte { return corner(append(make([]byte, 0, 17), size), x, y) }
	return Stretch{From: form(x.from, y.from), To: form(x.to, y.to), plane: true, x: x, y: y}
}

// gather undoes spread.
func gather(n uint64) uint64 {
	n &= 0x5555555555555555
	n = (n | n>>1) & 0x3333333333333333
	n = (n | n>>2) & 0x0f0f0f0f0f0f0f0f
	n = (n | n>>4) & 0x00ff00ff00ff00ff
	n = (n | n>>8) & 0x0000ffff0000ffff
	return (n | n>>16) & 0x00000000ffffffff
}

// cut appends Z-order ranges that cover a rectangle, in order. It splits the rectangle at the first bit in which its corners
// differ, since the keys between the halves are outside it.
func cut(out []Stretch, size byte, x, y ends, times int) []Stretch {
	dx, dy := x.from^x.to, y.from^y.to
	n := max(bits.Len64(dx), bits.Len64(dy))
	full := uint64(1)<<n - 1
	if times == 0 || n == 0 || dx&full == full && dy&full == full && x.from&full == 0 && y.from&full == 0 {
		return append(out, between(size, x, y))
	}
	// halves splits an interval at the number in which bit n first becomes 1.
	halves := func(e ends) (a, b ends) {
		middle := e.to &^ (uint64(1)<<(n-1) - 1)
		return ends{e.from, middle - 1}, ends{middle, e.to}
	}
	if bits.Len64(dx) == n {
		a, b := halves(x)
		return cut(cut(out, size, a, y, times-1), size, b, y, times-1)
	}
	a, b := halves(y)
	return cut(cut(out, size, x, a, times-1), size, x, b, times-1)
}
