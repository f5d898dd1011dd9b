package vector

import (
	"math"

	"datapunk/feature/search/vector/value"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	column "datapunk/types/vector"
)

// average adds the support functions of avg. Its state is a float8[] of the count and the sums.
func average(f function.Table, prefix string, t *value.Type) {
	f[prefix+"accum"] = function.Map2C(func(c *function.Call, state, v []byte) ([]byte, error) {
		one := append(make([]float64, 0, 1+t.Dims(v)), 1)
		for _, x := range t.Floats(nil, v) {
			one = append(one, float64(x))
		}
		return combine(c, state, one)
	})
	f[prefix+"combine"] = function.Map2C(func(c *function.Call, a, b []byte) ([]byte, error) {
		other, err := decodeState(c, b)
		if err != nil {
			return nil, err
		}
		return combine(c, a, other)
	})
	f[prefix+"avg"] = function.Row(func(c *function.Call, args []*column.Vector, i int, out *column.Vector) error {
		state, err := decodeState(c, args[0].Bytes(i))
		if err != nil || state[0] == 0 {
			out.SetNull(i)
			return err
		}
		mean := make([]float32, len(state)-1)
		for k, sum := range state[1:] {
			mean[k] = float32(sum / state[0])
		}
		v, err := t.Make(mean)
		out.SetBytes(i, v)
		return err
	})
}

func decodeState(c *function.Call, stored []byte) ([]float64, error) {
	a, err := decodeList(stored, types.Float8)
	if err != nil || a.N == 0 {
		return nil, pgerr.Newf(pgerr.InternalError, "%s: expected state array", c.Func.Name)
	}
	return column.Of[float64](a.Elems)[:a.N], nil
}

// combine adds a stored state to other, and returns that.
func combine(c *function.Call, stored []byte, other []float64) ([]byte, error) {
	state, err := decodeState(c, stored)
	switch {
	case err != nil || other[0] == 0:
		return stored, err
	case state[0] == 0:
		return arrayOf(types.Float8, other), nil
	case len(state) != len(other):
		return nil, value.Expect(int32(len(state)-1), len(other)-1)
	}
	for i, x := range state {
		if other[i] += x; math.IsInf(other[i], 0) {
			return nil, loop.Overflow()
		}
	}
	return arrayOf(types.Float8, other), nil
}
