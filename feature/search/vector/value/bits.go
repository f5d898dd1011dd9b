package value

import (
	"encoding/binary"
	"math/bits"

	"datapunk/internal/pgerr"
)

// SameLength rejects bit strings of different lengths.
func SameLength(a, b int) error {
	if a != b {
		return pgerr.Newf(pgerr.DataException, "different bit lengths %d and %d", a, b)
	}
	return nil
}

// compareBits counts the bits that are set in one of two packed strings, and those that are in both.
func compareBits(a, b []byte) (one, both int) {
	for ; len(a) >= 8; a, b = a[8:], b[8:] {
		x, y := binary.LittleEndian.Uint64(a), binary.LittleEndian.Uint64(b)
		one, both = one+bits.OnesCount64(x^y), both+bits.OnesCount64(x&y)
	}
	for i, x := range a {
		one, both = one+bits.OnesCount8(x^b[i]), both+bits.OnesCount8(x&b[i])
	}
	return one, both
}

// Hamming returns the Hamming distance of packed bits.
func Hamming(a, b []byte) float64 {
	one, _ := compareBits(a, b)
	return float64(one)
}

// Jaccard returns the Jaccard distance of packed bits.
func Jaccard(a, b []byte) float64 {
	one, both := compareBits(a, b)
	if both == 0 {
		return 1
	}
	return 1 - float64(both)/float64(one+both)
}
