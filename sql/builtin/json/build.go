package json

import (
	"strings"

	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// spread is loop.Spread with names for the columns of records.
func spread(c *function.Call, args []*vector.Vector, i int) (values []*vector.Vector, rows []int, ok bool, err error) {
	values, rows, ok, err = loop.Spread(c, args, i)
	if !c.Variadic {
		for k, a := range args {
			values[k] = Named(c, k, a)
		}
	}
	return values, rows, ok, err
}

// Key is the text of an object's key.
func (w Writer) Key(v *vector.Vector, i int) (string, error) {
	if t := v.Type.Root(); Structured(t) || t == types.JSON || t == types.JSONB {
		return "", pgerr.New(pgerr.InvalidParameterValue, "key value must be scalar, not array, composite, or json")
	}
	if c := v.Type.Root().Category; c == 'B' || c == 'D' { // spelled as in JSON: true, 2020-01-02T03:04:05
		text, err := w.Append(nil, v, i)
		return strings.Trim(string(text), `"`), err
	}
	return string(format.AppendText(nil, w.context(), v, i)), nil
}

func uneven(name string) error {
	return pgerr.New(pgerr.InvalidParameterValue, "argument list must have even number of elements").
		WithHint("The arguments of %s() must consist of alternating keys and values.", name)
}

func builders(t function.Table) {
	t["json_build_array"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		values, rows, ok, err := spread(c, args, i)
		if !ok || err != nil {
			out.SetNull(i)
			return err
		}
		dst := []byte{'['}
		for k, v := range values {
			if k > 0 {
				dst = append(dst, ", "...)
			}
			if dst, err = (Writer{c.Env}).Append(dst, v, rows[k]); err != nil {
				return err
			}
		}
		out.SetBytes(i, append(dst, ']'))
		return nil
	})
	t["json_build_object"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		values, rows, ok, err := spread(c, args, i)
		if !ok || err != nil {
			out.SetNull(i)
			return err
		}
		if len(values)%2 != 0 {
			return uneven("json_build_object")
		}
		w, dst := Writer{c.Env}, []byte{'{'}
		for k := 0; k < len(values); k += 2 {
			if k > 0 {
				dst = append(dst, ", "...)
			}
			if values[k].Null(rows[k]) {
				return NullKey(c, pgerr.Newf(pgerr.InvalidParameterValue, "argument %d cannot be null", k+1).WithHint("Object keys should be text."))
			}
			key, err := w.Key(values[k], rows[k])
			if err != nil {
				return err
			}
			dst = append(jsonb.AppendQuoted(dst, key), " : "...)
			if dst, err = w.Append(dst, values[k+1], rows[k+1]); err != nil {
				return err
			}
		}
		out.SetBytes(i, append(dst, '}'))
		return nil
	})
	t["jsonb_build_array"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		values, rows, ok, err := spread(c, args, i)
		if !ok || err != nil {
			out.SetNull(i)
			return err
		}
		list := make([][]byte, len(values))
		for k, v := range values {
			if list[k], err = (Writer{c.Env}).Value(v, rows[k]); err != nil {
				return err
			}
		}
		out.SetBytes(i, jsonb.NewArray(list))
		return nil
	})
	t["jsonb_build_object"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		values, rows, ok, err := spread(c, args, i)
		if !ok || err != nil {
			out.SetNull(i)
			return err
		}
		if len(values)%2 != 0 {
			return uneven("jsonb_build_object")
		}
		w := Writer{c.Env}
		var pairs []jsonb.Pair
		for k := 0; k < len(values); k += 2 {
			if values[k].Null(rows[k]) {
				return pgerr.Newf(pgerr.InvalidParameterValue, "argument %d: key must not be null", k+1)
			}
			key, err := w.Key(values[k], rows[k])
			if err != nil {
				return err
			}
			value, err := w.Value(values[k+1], rows[k+1])
			if err != nil {
				return err
			}
			pairs = append(pairs, jsonb.Pair{Key: key, Value: value})
		}
		out.SetBytes(i, jsonb.NewObject(pairs))
		return nil
	})
	constant := func(b []byte) function.Impl {
		return function.Row(func(_ *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
			out.SetBytes(i, b)
			return nil
		})
	}
	t["json_build_array_noargs"], t["json_build_object_noargs"] = constant([]byte("[]")), constant([]byte("{}"))
	t["jsonb_build_array_noargs"], t["jsonb_build_object_noargs"] = constant(jsonb.NewArray(nil)), constant(jsonb.NewObject(nil))
	for _, binary := range []bool{false, true} {
		prefix := "json"
		if binary {
			prefix = "jsonb"
		}
		t[prefix+"_object"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			keys, values, err := pairs(args[0], i)
			if err != nil {
				return err
			}
			return object(keys, values, binary, i, out)
		})
		t[prefix+"_object_two_arg"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			keys, kd, err := array.Texts(args[0], i)
			if err != nil {
				return err
			}
			values, vd, err := array.Texts(args[1], i)
			if err != nil {
				return err
			}
			switch {
			case len(kd) > 1 || len(vd) > 1 || len(kd) != len(vd):
				return pgerr.New(pgerr.ArraySubscriptError, "wrong number of array subscripts")
			case len(keys) != len(values):
				return pgerr.New(pgerr.ArraySubscriptError, "mismatched array dimensions")
			}
			return object(keys, values, binary, i, out)
		})
	}
}

// pairs reads an array of alternating keys and values, or of pairs.
func pairs(v *vector.Vector, i int) (keys, values []*string, err error) {
	list, dims, err := array.Texts(v, i)
	if err != nil {
		return nil, nil, err
	}
	switch {
	case len(dims) == 1 && len(list)%2 != 0:
		return nil, nil, pgerr.New(pgerr.ArraySubscriptError, "array must have even number of elements")
	case len(dims) == 2 && dims[1].Length != 2:
		return nil, nil, pgerr.New(pgerr.ArraySubscriptError, "array must have two columns")
	case len(dims) > 2:
		return nil, nil, pgerr.New(pgerr.ArraySubscriptError, "wrong number of array subscripts")
	}
	for k := 0; k < len(list); k += 2 {
		keys, values = append(keys, list[k]), append(values, list[k+1])
	}
	return keys, values, nil
}

func object(keys, values []*string, binary bool, i int, out *vector.Vector) error {
	dst := []byte{'{'}
	var list []jsonb.Pair
	for k, key := range keys {
		if key == nil {
			return pgerr.New(pgerr.NullValueNotAllowed, "null value not allowed for object key")
		}
		if binary {
			p := jsonb.Pair{Key: *key, Value: jsonb.NullValue}
			if values[k] != nil {
				p.Value = jsonb.NewString(*values[k])
			}
			list = append(list, p)
			continue
		}
		if k > 0 {
			dst = append(dst, ", "...)
		}
		dst = append(jsonb.AppendQuoted(dst, *key), " : "...)
		if values[k] == nil {
			dst = append(dst, "null"...)
		} else {
			dst = jsonb.AppendQuoted(dst, *values[k])
		}
	}
	if binary {
		out.SetBytes(i, jsonb.NewObject(list))
	} else {
		out.SetBytes(i, append(dst, '}'))
	}
	return nil
}

// NullKey returns the error for a null key in the object that a call builds. older is that of PostgreSQL 15, which jsonb has kept.
func NullKey(c *function.Call, older error) error {
	if c.Return == types.JSON && c.Env.Format != nil && compat.JSONErrorDetails.In(c.Env.Format.Level) {
		return pgerr.New(pgerr.NullValueNotAllowed, "null value not allowed for object key")
	}
	return older
}
