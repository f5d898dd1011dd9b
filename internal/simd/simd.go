// Package simd has the inner loops of scans, filters and aggregates as AVX2 kernels, which gen generates.
//
// A function handles a prefix of its input and returns its length. The caller's portable loop does the rest, which is everything on
// other processors and under GODEBUG=cpu.avx2=off. Prefetch and PrefetchBytes are only hints, and do nothing on other architectures.
package simd

//go:generate go run -C gen . -out ../kernels_amd64.s -stubs ../kernels_amd64.go -pkg simd

// Integer is an element type. The kernels handle those of 32 and 64 bits.
type Integer interface {
	~uint8 | ~int16 | ~int32 | ~int64 | ~uint64
}

// CacheLine is the number of bytes that a processor loads at once.
const CacheLine = 64
