package json

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/jsonb"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

func cannotCast(b []byte, to string) error {
	kind := jsonb.TypeName(b)
	if jsonb.KindOf(b) == jsonb.Number {
		kind = "numeric"
	}
	return pgerr.Newf(pgerr.InvalidParameterValue, "cannot cast jsonb %s to type %s", kind, to)
}

// scalarCast makes the kernel of a cast that turns JSON null into SQL null.
func scalarCast[R any](f func([]byte) (R, error)) function.Impl {
	return function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		b := args[0].Bytes(i)
		if jsonb.KindOf(b) == jsonb.Null {
			out.SetNull(i)
			return nil
		}
		r, err := f(b)
		loop.Put(out, i, r)
		return err
	})
}

func toNumber[R any](to string, f func(numeric.Decimal) (R, error)) function.Impl {
	return scalarCast(func(b []byte) (R, error) {
		if jsonb.KindOf(b) != jsonb.Number {
			var zero R
			return zero, cannotCast(b, to)
		}
		return f(jsonb.Num(b))
	})
}

func casts(t function.Table) {
	t["jsonb_bool"] = scalarCast(func(b []byte) (bool, error) {
		switch jsonb.KindOf(b) {
		case jsonb.True:
			return true, nil
		case jsonb.False:
			return false, nil
		}
		return false, cannotCast(b, "boolean")
	})
	t["jsonb_numeric"] = toNumber("numeric", func(d numeric.Decimal) (numeric.Decimal, error) { return d, nil })
	t["jsonb_int2"] = toNumber("smallint", numeric.Decimal.Int16)
	t["jsonb_int4"] = toNumber("integer", numeric.Decimal.Int32)
	t["jsonb_int8"] = toNumber("bigint", numeric.Decimal.Int64)
	t["jsonb_float4"] = toNumber("real", numeric.Decimal.Float32)
	t["jsonb_float8"] = toNumber("double precision", numeric.Decimal.Float64)
}
