// Package array implements the array functions and operators (PostgreSQL manual, 9.19).
//
// Each call decodes its arrays and encodes its result, so an empty array always has zero dimensions.
//
// Invariant: elements are compared as their type's operators do (types/kernel).
package array

import (
	"math"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// Table lists the kernels.
func Table() function.Table {
	t := function.Table{
		"array_append": function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			return push(c, args[0], args[1], false, i, out)
		}),
		"array_prepend": function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			return push(c, args[1], args[0], true, i, out)
		}),
		"array_cat":         function.Row(cat),
		"array_cardinality": function.Row(cardinality),
		"array_length":      function.Row(bound(func(d array.Dim) int32 { return d.Length })),
		"array_lower":       function.Row(bound(func(d array.Dim) int32 { return d.Lower })),
		"array_upper":       function.Row(bound(func(d array.Dim) int32 { return d.Lower + d.Length - 1 })),
		"array_ndims":       function.Row(dimensions),
	}
	searches(t)
	makers(t)
	reorderings(t)
	containment(t)
	return t
}

// decode reads an array; null is an empty one.
func decode(v *vector.Vector, i int, elem *types.Type) (*array.Array, error) {
	if v.Null(i) {
		return &array.Array{Elem: elem.OID, Elems: vector.New(elem, 1)}, nil
	}
	return array.Decode(v.Bytes(i), elem)
}

// push adds an element at an end of an array of one dimension at the most.
func push(c *function.Call, arrays, value *vector.Vector, front bool, i int, out *vector.Vector) error {
	if !arrays.Null(i) && array.Push(arrays.Bytes(i), value, i, front, out, i) {
		return nil
	}
	elem := c.Return.Root().Elem
	a, err := decode(arrays, i, elem)
	if err != nil {
		return err
	}
	if !front || len(a.Dims) == 0 {
		err = a.Push(value, i)
	} else if len(a.Dims) > 1 {
		err = pgerr.New(pgerr.DataException, "argument must be empty or one-dimensional array")
	} else if lower := a.Dims[0].Lower; lower == math.MinInt32 {
		err = pgerr.New(pgerr.NumericValueOutOfRange, "integer out of range")
	} else if err = a.SetElement([]int32{lower - 1}, value, i); err == nil {
		a.Dims[0].Lower = lower
	}
	if err != nil {
		return err
	}
	out.SetBytes(i, a.Bytes())
	return nil
}

// cat joins two arrays, or an array and one of a dimension less.
func cat(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	for k := range 2 {
		if args[k].Null(i) {
			out.Set(i, args[1-k], i)
			return nil
		}
	}
	elem := c.Return.Root().Elem
	a, err := decode(args[0], i, elem)
	if err != nil {
		return err
	}
	b, err := decode(args[1], i, elem)
	if err != nil {
		return err
	}
	if err := a.Join(b); err != nil {
		return err
	}
	out.SetBytes(i, a.Bytes())
	return nil
}

func cardinality(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	_, dims, _ := array.Header(args[0].Bytes(i))
	n, err := array.Count(dims)
	vector.Of[int32](out)[i] = int32(n)
	return err
}

// bound is a property of one dimension; null past the last.
func bound(of func(array.Dim) int32) func(*function.Call, []*vector.Vector, int, *vector.Vector) error {
	return func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		_, dims, _ := array.Header(args[0].Bytes(i))
		d := vector.Of[int32](args[1])[args[1].Index(i)]
		if d < 1 || int(d) > len(dims) {
			out.SetNull(i)
			return nil
		}
		vector.Of[int32](out)[i] = of(dims[d-1])
		return nil
	}
}

func dimensions(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	_, dims, _ := array.Header(args[0].Bytes(i))
	if len(dims) == 0 {
		out.SetNull(i)
	} else {
		vector.Of[int32](out)[i] = int32(len(dims))
	}
	return nil
}
