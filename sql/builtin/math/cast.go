package math

import (
	"math"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// narrow is a cast between integers, checked.
func narrow[A, R integer](name string) function.Impl {
	return function.Impl{CanRaise: true, Eval: func(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		values, mask, r := vector.Of[A](args[0]), args[0].Mask(), vector.Of[R](out)
		for _, i := range sel {
			value := values[int(i)&mask]
			if r[i] = R(value); A(R(value)) != value {
				return loop.Fail(i, loop.RangeError(name))
			}
		}
		return nil
	}}
}

// widen is a cast that cannot fail. The Go type of a boolean is uint8.
func widen[A uint8 | integer | float, R integer | float]() function.Impl {
	return function.Impl{Eval: func(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		values, mask, r := vector.Of[A](args[0]), args[0].Mask(), vector.Of[R](out)
		for _, i := range sel {
			r[i] = R(values[int(i)&mask])
		}
		return nil
	}}
}

// round is a cast from a float to an integer, to the nearest even.
func round[A float, R integer](name string, bits int) function.Impl {
	low, high := -math.Ldexp(1, bits-1), math.Ldexp(1, bits-1)
	return function.Map1E(func(a A) (R, error) {
		f := math.RoundToEven(float64(a))
		if !(f >= low && f < high) {
			return 0, loop.RangeError(name)
		}
		return R(f), nil
	})
}

func casts(t function.Table) {
	t["i4toi2"] = narrow[int32, int16]("smallint")
	t["int82"] = narrow[int64, int16]("smallint")
	t["int84"] = narrow[int64, int32]("integer")
	t["i2toi4"] = widen[int16, int32]()
	t["int28"] = widen[int16, int64]()
	t["int48"] = widen[int32, int64]()
	t["i2tof"], t["i2tod"] = widen[int16, float32](), widen[int16, float64]()
	t["i4tof"], t["i4tod"] = widen[int32, float32](), widen[int32, float64]()
	t["i8tof"], t["i8tod"] = widen[int64, float32](), widen[int64, float64]()
	t["ftoi2"], t["ftoi4"], t["ftoi8"] = round[float32, int16]("smallint", 16), round[float32, int32]("integer", 32), round[float32, int64]("bigint", 64)
	t["dtoi2"], t["dtoi4"], t["dtoi8"] = round[float64, int16]("smallint", 16), round[float64, int32]("integer", 32), round[float64, int64]("bigint", 64)
	t["ftod"] = widen[float32, float64]()
	t["dtof"] = function.Map1E(func(f float64) (float32, error) {
		r := float32(f)
		switch {
		case isInf(r) && !isInf(f):
			return 0, loop.Overflow()
		case r == 0 && f != 0:
			return 0, loop.Underflow()
		}
		return r, nil
	})
	t["bool_int4"] = widen[uint8, int32]()
	t["int4_bool"] = function.Map1(func(n int32) bool { return n != 0 })
	t["int2_numeric"] = function.Map1(func(n int16) decimal { return numeric.FromInt64(int64(n)) })
	t["int4_numeric"] = function.Map1(func(n int32) decimal { return numeric.FromInt64(int64(n)) })
	t["int8_numeric"] = function.Map1(numeric.FromInt64)
	t["float4_numeric"] = function.Map1(numeric.FromFloat32)
	t["float8_numeric"] = function.Map1(numeric.FromFloat64)
	t["numeric_int2"] = function.Map1E(decimal.Int16)
	t["numeric_int4"] = function.Map1E(decimal.Int32)
	t["numeric_int8"] = function.Map1E(decimal.Int64)
	t["numeric_float4"] = function.Map1E(decimal.Float32)
	t["numeric_float8"] = function.Map1E(decimal.Float64)
	t["i8tooid"] = function.Map1E(func(n int64) (int64, error) {
		if n < 0 || n > math.MaxUint32 {
			return 0, loop.RangeError("OID")
		}
		return n, nil
	})
	t["oidtoi8"] = function.Map1(func(n int64) int64 { return n })
	t["xid8toxid"] = function.Map1(func(n int64) int64 { return int64(uint32(n)) })
	t["chartoi4"] = function.Map1(func(c int16) int32 { return int32(int8(c)) })
	t["i4tochar"] = function.Map1E(func(n int32) (int16, error) {
		if n < math.MinInt8 || n > math.MaxInt8 {
			return 0, loop.RangeError(`"char"`)
		}
		return int16(uint8(n)), nil
	})
}
