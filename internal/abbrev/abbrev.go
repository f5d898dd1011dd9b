// Package abbrev sorts byte strings by abbreviated keys: integers with the first bits of a string and its index. Most comparisons
// then need no call, and do not touch the strings.
package abbrev

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
)

// Order returns the indexes of n strings in the bytewise order of these, and equal strings in the order of their indexes. It uses
// the memory of buffer.
func Order[S string | []byte](buffer []uint64, n int, at func(i int) S) []uint64 {
	order, indexMask := slices.Grow(buffer[:0], n), uint64(1)<<bits.Len(uint(n))-1
	for i := range n {
		var head [8]byte
		copy(head[:], at(i))
		order = append(order, binary.BigEndian.Uint64(head[:])&^indexMask|uint64(i))
	}
	slices.Sort(order)
	byString := func(i, k uint64) int {
		switch a, b := at(int(i)), at(int(k)); {
		case string(a) == string(b):
			return cmp.Compare(i, k)
		case string(a) < string(b):
			return -1
		}
		return 1
	}
	for from, to := 0, 0; from < n; from = to {
		for head := order[from] &^ indexMask; to < n && order[to]&^indexMask == head; to++ {
			order[to] &= indexMask
		}
		if to > from+1 {
			slices.SortFunc(order[from:to], byString)
		}
	}
	return order
}
