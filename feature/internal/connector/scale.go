package connector

import (
	"math"

	"datapunk/types"
)

// AnyScale is the Scale of a type that rounds nothing.
const AnyScale = math.MaxInt

// Scale returns the number of fractional digits to which a type with a modifier rounds numbers or seconds.
func Scale(t *types.Type, mod int32) int {
	const microseconds = 6
	if t != nil && t.IsArray() {
		t = t.Elem
	}
	switch {
	case t == nil || mod < 0:
	case t == types.NumericType:
		return (int(mod-4)&0x7ff ^ 0x400) - 0x400 // 11 bits with a sign
	case (t.Category == 'D' || t.Category == 'T') && mod&0xffff < microseconds:
		return int(mod & 0xffff)
	}
	return AnyScale
}
