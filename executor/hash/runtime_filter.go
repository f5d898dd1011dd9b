package hash

import (
	"math"
	"math/bits"
	"slices"

	"datapunk/internal/simd"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Filter is the set of a hash join's build-side keys, with which a scan on the probe side drops rows that cannot match
// (a runtime filter). It is an exact bitmap if the keys are integers in a narrow range. Otherwise it is a blocked Bloom
// filter with all bits of a key in one word, so that a test costs one CPU cache miss.
type Filter struct {
	numbers   bool
	gapless   bool // the bitmap has every integer in its range
	least     int64
	span      uint64 // the greatest number is least + span
	words     []uint64
	mask      uint64
	collation types.OID // collation under which keys are compared

	// IDs lists the build-side keys themselves if they are of type tid or oid and have not spilled, so that a scan can
	// fetch just those rows. The element for a null key is undefined.
	IDs []int64
}

// keysPerWord is the number of keys per filter word. At two bits per key, the false positive rate is about 4%.
const keysPerWord = 4

// maxFilterWords limits a filter to 4 MB. Beyond two million keys the false positive rate rises.
const maxFilterWords = 512 << 10

// NewFilter returns an empty Bloom filter sized for the given number of keys, which are compared under collation.
func NewFilter(keys int, collation types.OID) *Filter {
	n := filterWords(keys)
	return &Filter{words: make([]uint64, n), mask: uint64(n - 1), collation: collation}
}

func filterWords(keys int) int {
	n := 16
	for n*keysPerWord < keys && n < maxFilterWords {
		n *= 2
	}
	return n
}

// These limit the size of a filter that is an exact bitmap, so that zeroing it stays cheap relative to the join. It may
// have bitsPerKey bits for each build key plus bitsPerRow for each expected probe, up to maxFilterBits.
const (
	maxFilterBits = 64 * maxFilterWords
	bitsPerKey    = 256
	bitsPerRow    = 4
	cachedBits    = 1 << 20 // bitmap size that fits in the CPU cache; up to it, each probe allows bitsPerKey
)

// LargeFilterBytes returns the memory that is worth reserving for a filter of so many keys, or 0 if an ordinary one suffices. With it,
// the keys of a large table still get a bitmap, which a scan in their order reads sequentially.
func LargeFilterBytes(keys int) int64 {
	const most = 128 << 20
	if bytes := min(int64(keys)*bitsPerKey/8, most); bytes > maxFilterBits/8 {
		return bytes
	}
	return 0
}

// NewFilterOf returns a filter of the first n values of v. asked is the expected number of probes, and reserved is 0 or LargeFilterBytes.
func NewFilterOf(v *vector.Vector, n int, asked float64, reserved int64, collation types.OID) *Filter {
	most := uint64(min(float64(n)*bitsPerKey+asked*bitsPerRow+min(asked*bitsPerKey, cachedBits), maxFilterBits-1))
	most = max(most, 8*uint64(reserved))
	f := &Filter{}
	switch v.Phys() {
	case types.Int16:
		number(f, vector.Of[int16](v), v, n, most)
	case types.Int32:
		number(f, vector.Of[int32](v), v, n, most)
	case types.Int64:
		number(f, vector.Of[int64](v), v, n, most)
	}
	if !f.numbers {
		f = NewFilter(n, collation)
		f.Add(v, n, vector.Sequence(nil, n))
	}
	if v.Type == types.Tid || v.Type == types.Oid {
		f.IDs = vector.Of[int64](v)[:n]
	}
	return f
}

// number makes f an exact bitmap of the first n values. It leaves f unchanged if they are all null, or if their range
// needs more than room bits.
func number[T int16 | int32 | int64](f *Filter, values []T, v *vector.Vector, n int, room uint64) {
	least, most := int64(math.MaxInt64), int64(math.MinInt64)
	for i, x := range values[:n] {
		if len(v.Nulls) == 0 || !v.Nulls.Get(i) {
			least, most = min(least, int64(x)), max(most, int64(x))
		}
	}
	span := uint64(most) - uint64(least)
	if least > most || span >= room {
		return
	}
	f.numbers, f.least, f.span, f.words = true, least, span, make([]uint64, (span+1)/64+1) // the extra bit stays clear, for out-of-range values
	for i, x := range values[:n] {
		if len(v.Nulls) == 0 || !v.Nulls.Get(i) {
			d := uint64(int64(x)) - uint64(least)
			f.words[d/64] |= 1 << (d % 64)
		}
	}
	f.gapless = uint64(vector.Bitmap(f.words).Count(64*len(f.words))) == span+1
}

// keepNumbers writes to out the rows of sel whose integer is in the exact bitmap. It is branch-free, since matches are
// unpredictable.
func keepNumbers[T int16 | int32 | int64](f *Filter, v *vector.Vector, sel []int32, marks []uint64, out []int32) []int32 {
	values, mask := vector.Of[T](v), v.Mask()
	least, beyond, words, n := uint64(f.least), f.span+1, f.words, 0
	out = slices.Grow(out[:0], len(sel))[:len(sel)]
	if vector.IsSequence(sel) && !v.Const && f.gapless {
		done, selected := simd.SelectRange(out, values[:len(sel)], f.least, f.least+int64(f.span))
		sel, n = sel[done:], selected
	} else if vector.IsSequence(sel) && !v.Const {
		done, selected := simd.SelectMembers(out, values[:len(sel)], words, f.least, beyond)
		sel, n = sel[done:], selected
	}
	if vector.IsSequence(sel) && !v.Const && oneSided(values[:len(sel)], least, beyond) {
		for i, x := range values[:len(sel)] {
			if d := uint64(int64(x)) - least; d < beyond {
				out[n] = int32(i)
				n += int(words[d/64] >> (d % 64) & 1)
			}
		}
		return out[:n]
	}
	if beyond > cachedBits && n == 0 {
		for _, i := range sel {
			d := min(uint64(int64(values[int(i)&mask]))-least, beyond)
			marks[i] = words[d/64] >> (d % 64) & 1
		}
		return keepMarked(sel, marks, out)
	}
	for _, i := range sel {
		// This computes min(value - least, beyond). The compiler would use a branch for min, since an address depends
		// on it.
		over, within := bits.Sub64(uint64(int64(values[int(i)&mask]))-least, beyond, 0)
		d := beyond + over&-within
		out[n] = i
		n += int(words[d/64] >> (d % 64) & 1)
	}
	return out[:n]
}

// oneSided samples the values and reports whether nearly all are inside the range, or nearly all outside, so that a
// branch on it is predictable.
func oneSided[T int16 | int32 | int64](values []T, least, beyond uint64) bool {
	values, within := values[:min(len(values), 16)], 0
	for _, x := range values {
		if uint64(int64(x))-least < beyond {
			within++
		}
	}
	return within <= 1 || within >= len(values)-1
}

// Exact reports whether the filter is an exact bitmap rather than a Bloom filter.
func (f *Filter) Exact() bool { return f.numbers }

// Range returns the least and the greatest number of an exact filter.
func (f *Filter) Range() (low, high int64) { return f.least, f.least + int64(f.span) }

// Excludes reports whether an exact filter is known to contain no value in [low, high].
func (f *Filter) Excludes(low, high int64) bool {
	const maxWords = 32
	if low, high = max(low, f.least), min(high, f.least+int64(f.span)); low > high {
		return true
	}
	from, to := uint64(low-f.least), uint64(high-f.least)
	if to-from > 64*maxWords {
		return false
	}
	for at := from; at <= to; at += 64 - at%64 {
		if word := f.words[at/64] >> (at % 64); word != 0 {
			return at+uint64(bits.TrailingZeros64(word)) > to
		}
	}
	return true
}

// Add adds rows of a column.
func (f *Filter) Add(v *vector.Vector, n int, sel []int32) {
	hashes := make([]uint64, n)
	kernel.Hash(v, sel, hashes, true, f.collation)
	for _, i := range sel {
		f.set(hashes[i])
	}
}

func (f *Filter) set(h uint64) { f.words[h>>32&f.mask] |= 1<<(h&63) | 1<<(h>>6&63) }

// setAll adds hashes to a filter, unless that is nil.
func (f *Filter) setAll(hashes []uint64) {
	if f == nil {
		return
	}
	for _, h := range hashes {
		f.set(h)
	}
}

// bit returns 1 if the filter may contain hash h, and otherwise 0.
func (f *Filter) bit(h uint64) int {
	word := f.words[h>>32&f.mask]
	return int(word >> (h & 63) & (word >> (h >> 6 & 63)) & 1)
}

// Keep writes to out the rows of sel whose value in v may be in the filter. out may alias sel. hashes is scratch space
// for all rows of v.
func (f *Filter) Keep(v *vector.Vector, sel []int32, hashes []uint64, out []int32) []int32 {
	if f.numbers {
		switch v.Phys() {
		case types.Int16:
			return keepNumbers[int16](f, v, sel, hashes, out)
		case types.Int32:
			return keepNumbers[int32](f, v, sel, hashes, out)
		}
		return keepNumbers[int64](f, v, sel, hashes, out)
	}
	kernel.Hash(v, sel, hashes, true, f.collation)
	for _, i := range sel {
		hashes[i] = uint64(f.bit(hashes[i]))
	}
	return keepMarked(sel, hashes, out)
}

// keepMarked writes to out the rows of sel whose mark is 1. Marking is a pass of its own, since cache misses overlap only if no
// store's address depends on them.
func keepMarked(sel []int32, marks []uint64, out []int32) []int32 {
	out, n := slices.Grow(out[:0], len(sel))[:len(sel)], 0
	for _, i := range sel {
		out[n] = i
		n += int(marks[i])
	}
	return out[:n]
}

// Size returns the filter's memory in bytes.
func (f *Filter) Size() int { return 8 * len(f.words) }
