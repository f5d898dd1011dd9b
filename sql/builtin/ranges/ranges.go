// Package ranges implements the range and multirange functions and operators (PostgreSQL manual, 9.20).
//
// Where PostgreSQL has a function for each combination of ranges and multiranges, one kernel serves them all. It treats a range
// as a multirange with one member.
package ranges

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/kernel"
	"datapunk/types/ranges"
	"datapunk/types/vector"
)

// Table lists the kernels.
func Table() function.Table {
	t := function.Table{}
	makers(t)
	ends(t)
	places(t)
	sets(t)
	aggregates(t)
	return t
}

// site is the state of a call site: the Kind of its ranges, and buffers for one row.
type site struct {
	*ranges.Kind
	room   [2]vector.Vector
	buffer []byte
}

// at returns the call's site; t is a range or multirange type of the call.
func at(c *function.Call, t *types.Type) *site {
	s, ok := c.State.(*site)
	if !ok {
		s = &site{Kind: kernel.Ranges(t.Root())}
		c.State = s
	}
	return s
}

// parts reads a multirange, or a range as one.
func parts(k *ranges.Kind, v *vector.Vector, i int) ([]ranges.Range, error) {
	list, err := k.List(v.Type.Root(), v.Bytes(i))
	if err != nil || len(list) == 1 && list[0].Empty {
		return nil, err
	}
	return list, nil
}

// span decodes argument n: a range, or the hull of a multirange. The result is valid until the next row.
func (s *site) span(args []*vector.Vector, n, i int) (ranges.Range, error) {
	if isRange(args[n]) {
		return s.DecodeTo(&s.room[n], args[n].Bytes(i))
	}
	list, err := parts(s.Kind, args[n], i)
	return ranges.Span(list), err
}

func isRange(v *vector.Vector) bool { return v.Type.Root().Kind == types.Range }

// put writes ranges as a value of the result's type.
func (s *site) put(out *vector.Vector, i int, list ...ranges.Range) {
	if isRange(out) {
		s.buffer = s.Append(s.buffer[:0], ranges.Span(list))
	} else {
		s.buffer = s.AppendMulti(s.buffer[:0], list)
	}
	out.SetBytes(i, s.buffer)
}

// makers adds the constructors, and the conversions between ranges and multiranges.
func makers(t function.Table) {
	t["range_constructor2"], t["range_constructor3"] = function.Row(construct), function.Row(construct)
	t["multirange_constructor0"] = function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		at(c, c.Return).put(out, i)
		return nil
	})
	t["multirange_constructor1"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		s := at(c, c.Return)
		list, err := parts(s.Kind, args[0], i)
		s.put(out, i, list...)
		return err
	})
	t["multirange_constructor2"] = function.Row(gather)
	t["range_merge_from_multirange"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		s := at(c, c.Return)
		list, err := parts(s.Kind, args[0], i)
		s.put(out, i, list...)
		return err
	})
	t["multirange_unnest"] = function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		k := kernel.Ranges(c.Return.Root())
		list, err := parts(k, args[0], 0)
		return &series{k, list}, err
	}}
	for _, name := range []string{"int4range_canonical", "int8range_canonical", "daterange_canonical"} {
		t[name] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			out.Set(i, args[0], i) // no other form is kept
			return nil
		})
	}
}

// series gives ranges one by one.
type series struct {
	k    *ranges.Kind
	left []ranges.Range
}

func (s *series) Next(out []*vector.Vector, max int) (int, error) {
	n := min(len(s.left), max)
	for i, r := range s.left[:n] {
		out[0].SetBytes(i, s.k.Append(nil, r))
	}
	s.left = s.left[n:]
	return n, nil
}

// construct builds a range from two bounds and optional brackets. A null bound is infinite.
func construct(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	lower, upper := ranges.Bound{Inclusive: true}, ranges.Bound{}
	if len(args) > 2 {
		if args[2].Null(i) {
			return pgerr.New(pgerr.DataException, "range constructor flags argument must not be null")
		}
		s := args[2].String(i)
		if len(s) != 2 || s[0] != '[' && s[0] != '(' || s[1] != ']' && s[1] != ')' {
			return pgerr.New(pgerr.SyntaxError, "invalid range bound flags").WithHint(`Valid values are "[]", "[)", "(]", and "()".`)
		}
		lower.Inclusive, upper.Inclusive = s[0] == '[', s[1] == ']'
	}
	for e, b := range []*ranges.Bound{&lower, &upper} {
		if !args[e].Null(i) {
			b.Value, b.Row = args[e], i
		}
	}
	s := at(c, c.Return)
	r, err := s.Make(lower, upper)
	if err == nil {
		s.put(out, i, r)
	}
	return err
}

// gather makes a multirange of an array of ranges.
func gather(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	s := at(c, c.Return)
	a, err := array.Decode(args[0].Bytes(i), args[0].Type.Root().Elem)
	if err != nil {
		return err
	}
	if len(a.Dims) > 1 {
		return pgerr.New(pgerr.CardinalityViolation, "multiranges cannot be constructed from multidimensional arrays")
	}
	var list []ranges.Range
	for n := range a.N {
		if a.Elems.Null(n) {
			return pgerr.New(pgerr.NullValueNotAllowed, "multirange values cannot contain null members")
		}
		r, err := s.Decode(a.Elems.Bytes(n))
		if err != nil {
			return err
		}
		list = append(list, r)
	}
	s.put(out, i, s.Normal(list)...)
	return nil
}

// ends adds the functions that inspect one range.
func ends(t function.Table) {
	bound := func(upper bool) function.Impl {
		return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			r, err := at(c, c.Args[0]).span(args, 0, i)
			b := r.Lower
			if upper {
				b = r.Upper
			}
			if r.Empty || b.Value == nil {
				out.SetNull(i)
			} else {
				out.Set(i, b.Value, b.Row)
			}
			return err
		})
	}
	flag := func(of byte) function.Impl {
		return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			r, err := at(c, c.Args[0]).span(args, 0, i)
			loop.Put(out, i, r.Flags()&of != 0)
			return err
		})
	}
	for _, what := range []string{"range_", "multirange_"} {
		t[what+"lower"], t[what+"upper"] = bound(false), bound(true)
		t[what+"empty"] = flag(ranges.Empty)
		t[what+"lower_inc"], t[what+"upper_inc"] = flag(ranges.LowerInclusive), flag(ranges.UpperInclusive)
		t[what+"lower_inf"], t[what+"upper_inf"] = flag(ranges.LowerInfinite), flag(ranges.UpperInfinite)
	}
}
