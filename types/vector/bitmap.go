package vector

import (
	"iter"
	"math/bits"
	"slices"
)

// Bitmap is a set of rows. Bits beyond its length are clear.
type Bitmap []uint64

// Get reports whether bit i is set.
func (b Bitmap) Get(i int) bool {
	word := i >> 6
	return word < len(b) && b[word]&(1<<(i&63)) != 0
}

// Bit returns bit i as 0 or 1, for loops that must not branch on it.
func (b Bitmap) Bit(i int) int {
	if word := uint(i) >> 6; word < uint(len(b)) {
		return int(b[word] >> (i & 63) & 1)
	}
	return 0
}

// Set sets bit i, growing the map.
func (b *Bitmap) Set(i int) {
	word := i >> 6
	for len(*b) <= word {
		*b = append(*b, 0)
	}
	(*b)[word] |= 1 << (i & 63)
}

// Clear clears bit i.
func (b Bitmap) Clear(i int) {
	if word := i >> 6; word < len(b) {
		b[word] &^= 1 << (i & 63)
	}
}

// Any reports whether any bit is set.
func (b Bitmap) Any() bool {
	for _, word := range b {
		if word != 0 {
			return true
		}
	}
	return false
}

// Count returns how many of the first n bits are set.
func (b Bitmap) Count(n int) (count int) {
	for i, word := range b[:min(len(b), (n+63)/64)] {
		count += bits.OnesCount64(word & (1<<min(n-64*i, 64) - 1))
	}
	return count
}

// Below iterates over the set bits among the first n.
func (b Bitmap) Below(n int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for w, word := range b {
			for ; word != 0; word &= word - 1 {
				if row := w<<6 + bits.TrailingZeros64(word); row >= n || !yield(row) {
					return
				}
			}
		}
	}
}

// Or adds the bits of c.
func (b *Bitmap) Or(c Bitmap) {
	for len(*b) < len(c) {
		*b = append(*b, 0)
	}
	for i, word := range c {
		(*b)[i] |= word
	}
}

// Without returns the rows of sel whose bit is clear, in the memory of out, which may be that of sel.
func (b Bitmap) Without(sel, out []int32) []int32 {
	out, n := slices.Grow(out[:0], len(sel))[:len(sel)], 0
	const sparse = 12 // with fewer bits than one in so many, copying the runs between them is faster
	if IsSequence(sel) && b.Count(len(sel)) < len(sel)/sparse {
		from := 0
		for row := range b.Below(len(sel)) {
			n, from = n+copy(out[n:], sel[from:row]), row+1
		}
		return out[:n+copy(out[n:], sel[from:])]
	}
	for _, i := range sel {
		out[n] = i
		n += 1 - b.Bit(int(i))
	}
	return out[:n]
}

// gather sets bit at+k to bit rows[k]&mask of src, or to 1 if rows[k] is negative. The bitmap grows only for bits that are set.
func (b *Bitmap) gather(at int, src Bitmap, rows []int32, mask int) {
	for len(rows) > 0 {
		n, word := min(64-at&63, len(rows)), uint64(0)
		for k := n - 1; k >= 0; k-- {
			word = word<<1 | uint64(src.Bit(int(rows[k])&mask)) | uint64(uint32(rows[k])>>31)
		}
		if b.clearRange(at, n); word != 0 {
			b.Set(at + bits.TrailingZeros64(word))
			(*b)[at>>6] |= word << (at & 63)
		}
		at, rows = at+n, rows[n:]
	}
}

// clearRange clears n bits.
func (b Bitmap) clearRange(at, n int) {
	for end := min(at+n, 64*len(b)); at < end; at += n {
		n = min(64-at&63, end-at)
		b[at>>6] &^= (1<<n - 1) << (at & 63)
	}
}

// copyRange ORs the bits [from, to) of src into b, starting at bit at.
func (b *Bitmap) copyRange(at int, src Bitmap, from, to int) {
	for w := from >> 6; w < min(len(src), (to+63)>>6); w++ {
		for word := src[w]; word != 0; word &= word - 1 {
			if row := w<<6 + bits.TrailingZeros64(word); row >= from && row < to {
				b.Set(at + row - from)
			}
		}
	}
}
