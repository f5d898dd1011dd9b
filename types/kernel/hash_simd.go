package kernel

import (
	"datapunk/internal/simd"
	"datapunk/types/vector"
)

// hashIntegers is Hash by the SIMD kernel, for consecutive rows without nulls. It returns the rows that are left.
func hashIntegers[T int32 | int64](v *vector.Vector, sel []int32, hashes []uint64, first bool) []int32 {
	if len(sel) < 8 || !simd.Enabled || v.Const || len(v.Nulls) > 0 || !consecutive(sel) {
		return sel
	}
	return sel[simd.Hash(hashes[sel[0]:], vector.Of[T](v)[sel[0]:][:len(sel)], !first):]
}

func consecutive(sel []int32) bool {
	if vector.IsSequence(sel) {
		return true
	}
	for k, i := range sel {
		if i != sel[0]+int32(k) {
			return false
		}
	}
	return true
}
