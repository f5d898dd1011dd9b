package vector

import (
	"slices"

	"datapunk/feature/search/vector/value"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/bitstring"
)

// arithmetic adds the functions that only dense types have.
func arithmetic(f function.Table, prefix string, t *value.Type) {
	f[prefix+"add"] = elementwise(t, false, func(x, y float32) float32 { return x + y })
	f[prefix+"sub"] = elementwise(t, false, func(x, y float32) float32 { return x - y })
	f[prefix+"mul"] = elementwise(t, true, func(x, y float32) float32 { return x * y })
	f[prefix+"dims"] = function.Map1(func(v []byte) int32 { return int32(t.Dims(v)) })
	f[prefix+"concat"] = function.Map2E(func(a, b []byte) ([]byte, error) {
		return slices.Concat(a, b), t.CheckDims(t.Dims(a) + t.Dims(b))
	})
	f[prefix+"subvector"] = function.Map3E(func(v []byte, start, count int32) ([]byte, error) {
		from, to := max(int(start)-1, 0), min(int(start)-1+int(count), t.Dims(v))
		if err := t.CheckDims(to - from); err != nil {
			return nil, err
		}
		return t.Make(t.Floats(nil, v)[from:to])
	})
	f[prefix+"binary_quantize"] = function.Map1(func(v []byte) []byte {
		bits := bitstring.Make(t.Dims(v))
		for i, x := range t.Floats(nil, v) {
			if x > 0 {
				bits.Data[i/8] |= 0x80 >> (i % 8)
			}
		}
		return bits.Form()
	})
}

func elementwise(t *value.Type, underflows bool, op func(x, y float32) float32) function.Impl {
	return function.Map2E(func(a, b []byte) ([]byte, error) {
		x, y := t.Floats(nil, a), t.Floats(nil, b)
		if err := t.SameDims(len(x), len(y)); err != nil {
			return nil, err
		}
		result := make([]float32, len(x))
		for i := range result {
			switch result[i] = t.Round(op(x[i], y[i])); {
			case value.IsInf(result[i]):
				return nil, loop.Overflow()
			case underflows && result[i] == 0 && x[i] != 0 && y[i] != 0:
				return nil, loop.Underflow()
			}
		}
		return t.Make(result)
	})
}
