package parquet

import (
	"encoding/binary"
	"unsafe"
)

// groupWindow is how many bytes unpackGroups may look at from the start of a group.
const groupWindow = 32

// unpackGroups unpacks groups of eight numbers while out and data last, and returns how many numbers. Group is an array with as many
// bytes as a number has bits, so that the compiler emits constant shifts for each width.
func unpackGroups[Group any](out []int32, data []byte) (n int) {
	width := uint(unsafe.Sizeof(*new(Group)))
	mask := uint64(1)<<width - 1
	for ; n+8 <= len(out) && len(data) >= groupWindow; n, data = n+8, data[width:] {
		to, from := (*[8]int32)(out[n:]), (*[groupWindow]byte)(data)
		a := binary.LittleEndian.Uint64(from[:])
		b := binary.LittleEndian.Uint64(from[2*width/8:]) >> (2 * width % 8)
		c := binary.LittleEndian.Uint64(from[4*width/8:]) >> (4 * width % 8)
		d := binary.LittleEndian.Uint64(from[6*width/8:]) >> (6 * width % 8)
		to[0], to[1], to[2], to[3] = int32(a&mask), int32(a>>width&mask), int32(b&mask), int32(b>>width&mask)
		to[4], to[5], to[6], to[7] = int32(c&mask), int32(c>>width&mask), int32(d&mask), int32(d>>width&mask)
	}
	return n
}

// unpackers are indexed by width.
var unpackers = [...]func([]int32, []byte) int{nil,
	unpackGroups[[1]byte], unpackGroups[[2]byte], unpackGroups[[3]byte], unpackGroups[[4]byte], unpackGroups[[5]byte],
	unpackGroups[[6]byte], unpackGroups[[7]byte], unpackGroups[[8]byte], unpackGroups[[9]byte], unpackGroups[[10]byte],
	unpackGroups[[11]byte], unpackGroups[[12]byte], unpackGroups[[13]byte], unpackGroups[[14]byte], unpackGroups[[15]byte],
	unpackGroups[[16]byte], unpackGroups[[17]byte], unpackGroups[[18]byte], unpackGroups[[19]byte], unpackGroups[[20]byte],
}

// allBelow reports whether all numbers are from 0 to limit-1.
func allBelow(numbers []int32, limit int) bool {
	var signs int32
	last := int32(limit - 1)
	for ; len(numbers) >= 4; numbers = numbers[4:] {
		a, b, c, d := numbers[0], numbers[1], numbers[2], numbers[3]
		signs |= a | b | c | d | (last - a) | (last - b) | (last - c) | (last - d)
	}
	for _, x := range numbers {
		signs |= x | (last - x)
	}
	return signs >= 0
}
