package array

import (
	"bytes"
	"slices"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// containment has the operators @>, <@ and &&.
func containment(t function.Table) {
	t["arraycontains"], t["arraycontained"], t["arrayoverlap"] = containing(0, true), containing(1, true), containing(0, false)
}

// containing reports whether all (or any) elements of one array are in the other one, which is argument number of.
func containing(of int, all bool) function.Impl {
	return function.Impl{CanRaise: true, Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		none, elem := c.Collation == types.NoCollation, args[0].Type.Root().Elem
		order, err := equality(c, elem)
		decode := err != nil || none || c.Classes != nil || !kernel.Bytewise(elem, c.Collation)
		in, wanted := side{values: args[of], decode: decode}, side{values: args[1-of], decode: decode}
		for _, i := range sel {
			if err == nil {
				err = in.read(int(i))
			}
			if err == nil {
				err = wanted.read(int(i))
			}
			if err == nil && none {
				err = undecided(func(order kernel.Compare) error { within(order, in.decoded, wanted.decoded, all); return nil })
			}
			if err != nil {
				return &vector.RowError{Row: int(i), Err: err}
			}
			if in.decoded == nil {
				loop.Put(out, int(i), among(in.pieces, wanted.pieces, all))
			} else {
				loop.Put(out, int(i), within(order, in.decoded, wanted.decoded, all))
			}
		}
		return nil
	}}
}

// side is one operand's array for the current row. It stays encoded if its elements can be compared as bytes.
type side struct {
	values  *vector.Vector
	ready   bool // a constant was read
	decode  bool
	pieces  [][]byte
	decoded *array.Array
}

func (s *side) read(i int) (err error) {
	if s.ready {
		return nil
	}
	s.ready = s.values.Const
	if !s.decode {
		s.pieces, err = array.Pieces(s.pieces[:0], s.values.Bytes(i), s.values.Type.Root().Elem)
	} else {
		s.decoded, err = read(s.values, i)
	}
	return err
}

// manyPairs of elements are not compared one by one.
const manyPairs = 1 << 12

// among reports whether all (or any) of b are in a; a null, which is nil, is in nothing.
func among(a, b [][]byte, all bool) bool {
	if len(a)*len(b) > manyPairs {
		return amongMany(a, b, all)
	}
	for _, wanted := range b {
		found := false
		for k := 0; k < len(a) && !found && wanted != nil; k++ {
			found = a[k] != nil && bytes.Equal(a[k], wanted)
		}
		if found != all {
			return !all
		}
	}
	return all
}

func amongMany(a, b [][]byte, all bool) bool {
	set := make(map[string]struct{}, len(a))
	for _, x := range a {
		if x != nil {
			set[string(x)] = struct{}{}
		}
	}
	for _, wanted := range b {
		if _, found := set[string(wanted)]; (found && wanted != nil) != all {
			return !all
		}
	}
	return all
}

// within is among for decoded arrays.
func within(order kernel.Compare, a, b *array.Array, all bool) bool {
	if a.N*b.N > manyPairs && b.N > fewSought {
		return withinMany(order, a, b, all)
	}
	for k := range b.N {
		found := false
		if !b.Elems.Null(k) {
			for j := 0; j < a.N && !found; j++ {
				found = !a.Elems.Null(j) && order(a.Elems, j, b.Elems, k) == 0
			}
		}
		if found != all {
			return !all
		}
	}
	return all
}

// fewSought elements are found sooner one by one than the others are sorted.
const fewSought = 64

func withinMany(order kernel.Compare, a, b *array.Array, all bool) bool {
	sorted := slices.DeleteFunc(slices.Clone(vector.Sequence(nil, a.N)), func(j int32) bool { return a.Elems.Null(int(j)) })
	slices.SortFunc(sorted, func(x, y int32) int { return order(a.Elems, int(x), a.Elems, int(y)) })
	for k := range b.N {
		found := false
		if !b.Elems.Null(k) {
			_, found = slices.BinarySearchFunc(sorted, k, func(j int32, k int) int { return order(a.Elems, int(j), b.Elems, k) })
		}
		if found != all {
			return !all
		}
	}
	return all
}
