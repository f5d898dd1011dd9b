package vector

import (
	"cmp"

	"datapunk/feature/search/vector/value"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	column "datapunk/types/vector"
)

// casts adds those to a type, and from it to real[].
func casts(f function.Table, to *value.Type) {
	for _, from := range allTypes {
		f[from.Name+"_to_"+to.Name] = function.Map3E(func(v []byte, mod int32, _ bool) ([]byte, error) {
			if err := cmp.Or(to.CheckDims(from.Dims(v)), value.Expect(mod, from.Dims(v))); err != nil {
				return nil, err
			}
			return to.Make(from.Floats(nil, v))
		})
	}
	f["array_to_"+to.Name] = function.Map3C(func(c *function.Call, a []byte, mod int32, _ bool) ([]byte, error) {
		x, err := floatsOf(a, c.Func.Args[0].Elem)
		if err = cmp.Or(err, to.CheckDims(len(x)), value.Expect(mod, len(x))); err != nil {
			return nil, err
		}
		return to.Make(x)
	})
	f[to.Name+"_to_float4"] = function.Map3E(func(v []byte, _ int32, _ bool) ([]byte, error) {
		return arrayOf(types.Float4, to.Floats(nil, v)), nil
	})
}

func arrayOf[T float32 | float64](elem *types.Type, x []T) []byte {
	v := column.New(elem, len(x))
	copy(column.Of[T](v), x)
	return array.FromVector(elem.OID, v, len(x))
}

func decodeList(stored []byte, elem *types.Type) (*array.Array, error) {
	a, err := array.Decode(stored, elem)
	if err != nil {
		return nil, err
	}
	if len(a.Dims) > 1 {
		return nil, pgerr.New(pgerr.DataException, "array must be 1-D")
	}
	for i := range a.N {
		if a.Elems.Null(i) {
			return nil, pgerr.New(pgerr.NullValueNotAllowed, "array must not contain nulls")
		}
	}
	return a, nil
}

func floatsOf(stored []byte, elem *types.Type) ([]float32, error) {
	a, err := decodeList(stored, elem)
	if err != nil {
		return nil, err
	}
	x := make([]float32, a.N)
	for i := range x {
		switch elem {
		case types.Int4:
			x[i] = float32(column.Of[int32](a.Elems)[i])
		case types.Float4:
			x[i] = column.Of[float32](a.Elems)[i]
		case types.Float8:
			x[i] = float32(column.Of[float64](a.Elems)[i])
		default:
			wide, err := format.ParseFloat(string(format.AppendText(nil, nil, a.Elems, i)), 32, "real")
			if err != nil {
				return nil, err
			}
			x[i] = float32(wide)
		}
	}
	return x, nil
}
