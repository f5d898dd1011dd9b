// Package bit implements the bit string functions, operators and casts (PostgreSQL manual, 9.6).
package bit

import (
	"math"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/bitstring"
)

// Table lists the kernels.
func Table() function.Table {
	t := function.Table{}
	loop.All(t, "bit", loop.Bytewise)
	t["biteq"], t["bitne"] = loop.BytesEqual(loop.EQ), loop.BytesEqual(loop.NE)
	t["bitcmp"] = loop.Cmp(loop.Bytewise)
	casts(t)
	operators(t)
	parts(t)
	return t
}

type bits = bitstring.Bits

func casts(t function.Table) {
	fit := func(f func(b bits, mod int32, explicit bool) (bits, error)) function.Impl {
		return function.Map3E(func(b []byte, mod int32, explicit bool) ([]byte, error) {
			if mod <= 0 || bitstring.Len(b) == int(mod) {
				return b, nil
			}
			out, err := f(bitstring.Decode(b), mod, explicit)
			return out.Form(), err
		})
	}
	t["bit"], t["varbit"] = fit(bitstring.FitBit), fit(bitstring.FitVarbit)
	t["bitfromint4"] = function.Map2(func(n, mod int32) []byte { return fromInt(int64(n), mod) })
	t["bitfromint8"] = function.Map2(fromInt)
	t["bittoint4"] = function.Map1E(func(b []byte) (int32, error) {
		if bitstring.Len(b) > 32 {
			return 0, loop.RangeError("integer")
		}
		return int32(bitstring.Decode(b).Int()), nil
	})
	t["bittoint8"] = function.Map1E(func(b []byte) (int64, error) {
		if bitstring.Len(b) > 64 {
			return 0, loop.RangeError("bigint")
		}
		return bitstring.Decode(b).Int(), nil
	})
}

func fromInt(n int64, mod int32) []byte {
	if mod <= 0 {
		mod = 1
	}
	return bitstring.FromInt(n, int(mod)).Form()
}

func operators(t function.Table) {
	join := func(f func(a, b bits) (bits, error)) function.Impl {
		return function.Map2E(func(a, b []byte) ([]byte, error) {
			out, err := f(bitstring.Decode(a), bitstring.Decode(b))
			return out.Form(), err
		})
	}
	t["bit_and"], t["bit_or"], t["bitxor"] = join(bits.And), join(bits.Or), join(bits.Xor)
	t["bitnot"] = function.Map1(func(b []byte) []byte { return bitstring.Decode(b).Not().Form() })
	t["bitshiftleft"] = function.Map2(func(b []byte, by int32) []byte { return bitstring.Decode(b).Shift(int(by)).Form() })
	t["bitshiftright"] = function.Map2(func(b []byte, by int32) []byte { return bitstring.Decode(b).Shift(-int(by)).Form() })
	t["bitcat"] = function.Map2(func(a, b []byte) []byte { return bitstring.Decode(a).Concat(bitstring.Decode(b)).Form() })
}

func parts(t function.Table) {
	t["bitlength"] = function.Map1(func(b []byte) int32 { return int32(bitstring.Len(b)) })
	t["bit_length(bit)"] = t["bitlength"]
	t["bitoctetlength"] = function.Map1(func(b []byte) int32 { return int32((bitstring.Len(b) + 7) / 8) })
	t["bit_bit_count"] = function.Map1(func(b []byte) int64 { return int64(bitstring.Decode(b).Count()) })
	t["bitposition"] = function.Map2(func(b, sub []byte) int32 { return position(bitstring.Decode(b), bitstring.Decode(sub)) })
	t["bitsubstr"] = function.Map3E(func(b []byte, from, n int32) ([]byte, error) {
		out, err := part(bitstring.Decode(b), from, n)
		return out.Form(), err
	})
	t["bitsubstr_no_len"] = function.Map2(func(b []byte, from int32) []byte { return after(bitstring.Decode(b), from).Form() })
	t["bitoverlay"] = function.Map4C(func(_ *function.Call, b, with []byte, from, n int32) ([]byte, error) {
		return overlay(bitstring.Decode(b), bitstring.Decode(with), from, n)
	})
	t["bitoverlay_no_len"] = function.Map3E(func(b, with []byte, from int32) ([]byte, error) {
		return overlay(bitstring.Decode(b), bitstring.Decode(with), from, int32(bitstring.Len(with)))
	})
	t["bitgetbit"] = function.Map2E(func(b []byte, n int32) (int32, error) {
		if err := checkIndex(b, n); err != nil {
			return 0, err
		}
		return int32(bitstring.Decode(b).Bit(int(n))), nil
	})
	t["bitsetbit"] = function.Map3E(func(b []byte, n, v int32) ([]byte, error) {
		if err := checkIndex(b, n); err != nil {
			return nil, err
		}
		if v != 0 && v != 1 {
			return nil, pgerr.New(pgerr.InvalidParameterValue, "new bit must be 0 or 1")
		}
		out := bitstring.Decode(b)
		out.Data[n/8] = out.Data[n/8]&^(0x80>>(n%8)) | byte(v)<<(7-n%8)
		return out.Form(), nil
	})
}

func checkIndex(b []byte, n int32) error {
	if length := bitstring.Len(b); n < 0 || int(n) >= length {
		return pgerr.Newf(pgerr.ArraySubscriptError, "bit index %d out of valid range (0..%d)", n, length-1)
	}
	return nil
}

// position finds sub in b, from 1; an empty string is in every other at once.
func position(b, sub bits) int32 {
	if b.N == 0 {
		return 0
	}
	for at := 0; at+sub.N <= b.N; at++ {
		k := 0
		for k < sub.N && b.Bit(at+k) == sub.Bit(k) {
			k++
		}
		if k == sub.N {
			return int32(at + 1)
		}
	}
	return 0
}

// part implements substring: n bits from a 1-based position, which may be less than 1.
func part(b bits, from, n int32) (bits, error) {
	if n < 0 {
		return bits{}, pgerr.New(pgerr.SubstringError, "negative substring length not allowed")
	}
	start, end := max(int64(from)-1, 0), min(int64(from)-1+int64(n), int64(b.N))
	if start >= end {
		return bits{}, nil
	}
	return b.Slice(int(start), int(end)), nil
}

// after returns the bits from a 1-based position on.
func after(b bits, from int32) bits {
	return b.Slice(min(max(int(from)-1, 0), b.N), b.N)
}

func overlay(b, with bits, from, n int32) ([]byte, error) {
	if from <= 0 {
		return nil, pgerr.New(pgerr.SubstringError, "negative substring length not allowed")
	}
	end := int64(from) + int64(n)
	if end > math.MaxInt32 || end < math.MinInt32 {
		return nil, loop.RangeError("integer")
	}
	head, err := part(b, 1, from-1)
	return head.Concat(with).Concat(after(b, int32(end))).Form(), err
}
