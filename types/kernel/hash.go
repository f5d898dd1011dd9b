package kernel

import (
	"encoding/binary"
	"math"
	"math/bits"

	"datapunk/types/vector"
)

// The loops of Hash for the most common keys. Hashes are never stored or sent to another node.

// hashWords is Hash for integers.
func hashWords[T int16 | int32 | int64](v *vector.Vector, sel []int32, hashes []uint64, first bool) {
	values, nulls, mask := vector.Of[T](v), v.Nulls, v.Mask()
	for _, i := range sel {
		h := mix(uint64(values[int(i)&mask]))
		if len(nulls) > 0 {
			h ^= (h ^ nullHash) & -uint64(nulls.Bit(int(i)&mask))
		}
		if !first {
			h = mix(hashes[i]*31 + h)
		}
		hashes[i] = h
	}
}

// hashViews is Hash for values that are equal if their bytes are. Short values are hashed by their views alone.
func hashViews(v *vector.Vector, sel []int32, hashes []uint64, first bool) {
	views, nulls, mask := vector.Of[vector.View](v), v.Nulls, v.Mask()
	for _, i := range sel {
		var h uint64
		if view := &views[int(i)&mask]; view.Inline() {
			a, b := view.Words()
			h = fold(fold(a^salt0, b^salt1), salt2)
		} else if s := v.Bytes(int(i)); len(s) == 16 { // a uuid: hashString without a call
			const start = 16*nullHash&math.MaxUint64 ^ salt1
			h = fold(fold(binary.LittleEndian.Uint64(s)^salt0, binary.LittleEndian.Uint64(s[8:])^start)+start, salt2)
		} else {
			h = hashString(v.String(int(i)))
		}
		if len(nulls) > 0 {
			h ^= (h ^ nullHash) & -uint64(nulls.Bit(int(i)&mask))
		}
		if !first {
			h = mix(hashes[i]*31 + h)
		}
		hashes[i] = h
	}
}

const salt0, salt1, salt2 = 0xa0761d6478bd642f, 0xe7037ed1a0b428db, 0x8ebc6af09c88c6e3

// fold mixes two words by one multiplication, as wyhash does.
func fold(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

// hashString takes 16 bytes in each step. The last words may overlap those before.
func hashString(s string) uint64 {
	word := func(at int) uint64 { return binary.LittleEndian.Uint64([]byte(s[at : at+8])) }
	n := len(s)
	h := uint64(n)*nullHash ^ salt1
	var a, b uint64
	if n < 8 {
		for i := range n {
			a = a<<8 | uint64(s[i])
		}
	} else {
		for at := 0; at+16 < n; at += 16 {
			h += fold(word(at)^salt0, word(at+8)^h)
		}
		a, b = word(max(n-16, 0)), word(n-8)
	}
	return fold(fold(a^salt0, b^h)+h, salt2)
}
