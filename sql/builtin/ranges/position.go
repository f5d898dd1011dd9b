package ranges

import (
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/datetime"
	"datapunk/types/numeric"
	"datapunk/types/ranges"
	"datapunk/types/vector"
)

// places adds the operators that compare the positions of two values.
func places(t function.Table) {
	// Of whole ranges only the ends count, and so for multiranges.
	ends := func(holds single) function.Impl {
		return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			s := at(c, args[0].Type)
			a, b, err := s.both(args, i)
			loop.Put(out, i, err == nil && !a.Empty && !b.Empty && holds(s.Kind, a, b))
			return err
		})
	}
	before := ends((*ranges.Kind).Before)
	after := ends(func(k *ranges.Kind, a, b ranges.Range) bool { return k.Before(b, a) })
	adjacent := ends((*ranges.Kind).Adjacent)
	overleft := ends(func(k *ranges.Kind, a, b ranges.Range) bool { return k.Bounds(a.Upper, b.Upper) <= 0 })
	overright := ends(func(k *ranges.Kind, a, b ranges.Range) bool { return k.Bounds(a.Lower, b.Lower) >= 0 })
	overlaps := lists((*ranges.Kind).Overlaps, func(k *ranges.Kind, a, b []ranges.Range) bool { return len(k.IntersectMulti(a, b)) > 0 })
	contains := lists((*ranges.Kind).Contains, within)
	contained := lists(func(k *ranges.Kind, a, b ranges.Range) bool { return k.Contains(b, a) },
		func(k *ranges.Kind, a, b []ranges.Range) bool { return within(k, b, a) })
	for _, pair := range [][2]string{{"range", ""}, {"range", "_multirange"}, {"multirange", "_range"}, {"multirange", "_multirange"}} {
		a, b := pair[0], pair[1]
		t[a+"_before"+b], t[a+"_after"+b], t[a+"_adjacent"+b] = before, after, adjacent
		t[a+"_overleft"+b], t[a+"_overright"+b], t[a+"_overlaps"+b] = overleft, overright, overlaps
		t[a+"_contains"+b], t[a+"_contained_by"+b] = contains, contained
	}
	t["range_contains_elem"], t["multirange_contains_elem"] = has(0), has(0)
	t["elem_contained_by_range"], t["elem_contained_by_multirange"] = has(1), has(1)
	distances(t)
}

// single is an operator of two ranges.
type single func(k *ranges.Kind, a, b ranges.Range) bool

// both reads the two arguments of an operator of ends.
func (s *site) both(args []*vector.Vector, i int) (a, b ranges.Range, err error) {
	if a, err = s.span(args, 0, i); err == nil {
		b, err = s.span(args, 1, i)
	}
	return a, b, err
}

// lists is an operator of all ranges of both sides, with a short way for two ranges.
func lists(one single, holds func(k *ranges.Kind, a, b []ranges.Range) bool) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		s := at(c, args[0].Type)
		if isRange(args[0]) && isRange(args[1]) {
			a, b, err := s.both(args, i)
			loop.Put(out, i, err == nil && one(s.Kind, a, b))
			return err
		}
		a, err := parts(s.Kind, args[0], i)
		if err != nil {
			return err
		}
		b, err := parts(s.Kind, args[1], i)
		loop.Put(out, i, holds(s.Kind, a, b))
		return err
	})
}

// within reports whether each of b's ranges lies in one of a's.
func within(k *ranges.Kind, a, b []ranges.Range) bool {
	for _, r := range b {
		for len(a) > 0 && k.Before(a[0], r) {
			a = a[1:]
		}
		if len(a) == 0 || !k.Contains(a[0], r) {
			return false
		}
	}
	return true
}

// has reports whether a value lies in the ranges of argument place.
func has(place int) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		s := at(c, args[place].Type)
		if isRange(args[place]) {
			r, err := s.span(args, place, i)
			loop.Put(out, i, err == nil && s.Has(r, args[1-place], i))
			return err
		}
		list, err := parts(s.Kind, args[place], i)
		found := false
		for _, r := range list {
			found = found || s.Has(r, args[1-place], i)
		}
		loop.Put(out, i, found)
		return err
	})
}

// distances adds the subtype difference functions, which indexes on ranges use.
func distances(t function.Table) {
	t["int4range_subdiff"] = function.Map2(func(a, b int32) float64 { return float64(a) - float64(b) })
	t["int8range_subdiff"] = function.Map2(func(a, b int64) float64 { return float64(a) - float64(b) })
	t["daterange_subdiff"] = function.Map2(func(a, b datetime.Date) float64 { return float64(a) - float64(b) })
	seconds := function.Map2(func(a, b int64) float64 { return (float64(a) - float64(b)) / 1e6 })
	t["tsrange_subdiff"], t["tstzrange_subdiff"] = seconds, seconds
	t["numrange_subdiff"] = function.Map2E(func(a, b numeric.Decimal) (float64, error) {
		d, err := a.Sub(b)
		if err != nil {
			return 0, err
		}
		return d.Float64()
	})
}
