// Package intarray is the extension intarray: arrays of integers as sets.
package intarray

import (
	"embed"
	"slices"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/term"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	t := function.Table{
		"querytree": function.Map1E(func(string) (string, error) {
			return "", pgerr.New(pgerr.InternalError, "querytree is no longer implemented")
		}),
		"boolop":  function.Map2C(func(c *function.Call, a []byte, q string) (bool, error) { return meets(c, a, q) }),
		"rboolop": function.Map2C(func(c *function.Call, q string, a []byte) (bool, error) { return meets(c, a, q) }),

		"_int_contains":  compare(contains),
		"_int_contained": compare(func(a, b []int32) bool { return contains(b, a) }),
		"_int_overlap":   compare(func(a, b []int32) bool { return len(common(a, b)) > 0 }),
		"_int_same":      same(true),
		"_int_different": same(false),
		"_int_union":     combine(func(a, b []int32) []int32 { return set(append(slices.Clone(a), b...)) }),
		"_int_inter":     combine(func(a, b []int32) []int32 { return common(set(a), set(b)) }),
		"intset_subtract": combine(func(a, b []int32) []int32 {
			b = set(b)
			return slices.DeleteFunc(set(a), func(n int32) bool { _, found := slices.BinarySearch(b, n); return found })
		}),
		"intarray_push_array": combine(func(a, b []int32) []int32 { return append(slices.Clone(a), b...) }),
		"intarray_push_elem":  with(func(a []int32, n int32) []int32 { return append(a, n) }),
		"intset_union_elem":   with(func(a []int32, n int32) []int32 { return set(append(a, n)) }),
		"intarray_del_elem": with(func(a []int32, n int32) []int32 {
			return slices.DeleteFunc(a, func(m int32) bool { return m == n })
		}),

		"intset": function.Map1(func(n int32) []byte { return encode([]int32{n}) }),
		"icount": function.Map1E(func(a []byte) (int32, error) { d, err := array.Decode(a, types.Int4); return int32(d.N), err }),
		"sort_asc": function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			return sorted(args[0], i, out, false)
		}),
		"sort_desc": function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			return sorted(args[0], i, out, true)
		}),
		"sort": function.Row(sort),
		"uniq": function.Map1E(func(a []byte) ([]byte, error) {
			list, err := decode(a)
			return encode(slices.Compact(list)), err
		}),
		"idx": function.Map2E(func(a []byte, n int32) (int32, error) {
			list, err := decode(a)
			return int32(slices.Index(list, n) + 1), err
		}),
		"subarray": function.Row(part),
	}
	for name := range strings.FieldsSeq(`bqarr_in bqarr_out _intbig_in _intbig_out _int_matchsel _int_overlap_sel _int_contains_sel _int_contained_sel
		_int_overlap_joinsel _int_contains_joinsel _int_contained_joinsel ginint4_queryextract ginint4_consistent`) {
		t[name] = ext.Uncallable
	}
	for _, class := range []string{"g_int_", "g_intbig_"} {
		for _, name := range []string{"consistent", "union", "compress", "decompress", "penalty", "picksplit", "same", "options"} {
			t[class+name] = ext.Uncallable
		}
	}
	ext.Register(ext.Extension{Name: "intarray", Library: "_int", Files: files, Functions: t, Types: map[string]*types.Form{
		"query_int": {
			Read: func(text string) (string, error) {
				q, err := parse(text)
				if err != nil {
					return "", err
				}
				return string(q.Append(nil, appendNumber)), nil
			},
			Write: func(dst []byte, value string) []byte { return append(dst, value...) },
		},
		"intbig_gkey": {
			Read: func(string) (string, error) {
				return "", pgerr.New(pgerr.FeatureNotSupported, "cannot accept a value of type intbig_gkey")
			},
			Write: func(dst []byte, _ string) []byte { return dst },
		},
	}})
	class := term.Class{Strategies: []int{overlaps, equals, has, within, asks}, Terms: func(v *vector.Vector, i int) []string {
		a, err := array.Decode(v.Bytes(i), types.Int4)
		if err != nil {
			return nil
		}
		var list []int32
		for k := range a.N {
			if !a.Elems.Null(k) {
				list = append(list, vector.Of[int32](a.Elems)[k])
			}
		}
		return texts(list)
	}, Query: demanded}
	term.Register("ginint4_queryextract", class)
	term.Register("g_intbig_consistent", class)
	class.Option = term.Numranges
	term.Register("g_int_consistent", class)
}

// decode gives the elements of an array, of which none may be null.
func decode(b []byte) ([]int32, error) {
	a, err := array.Decode(b, types.Int4)
	if err != nil {
		return nil, err
	}
	for k := range a.N {
		if a.Elems.Null(k) {
			return nil, pgerr.New(pgerr.NullValueNotAllowed, "array must not contain nulls")
		}
	}
	return slices.Clone(vector.Of[int32](a.Elems)[:a.N]), nil
}

func encode(list []int32) []byte {
	v := vector.New(types.Int4, len(list))
	copy(vector.Of[int32](v), list)
	return array.FromVector(types.OIDInt4, v, len(list))
}

// set sorts a list and leaves out what comes again.
func set(list []int32) []int32 {
	list = slices.Clone(list)
	slices.Sort(list)
	return slices.Compact(list)
}

// common is what two sets have both.
func common(a, b []int32) (both []int32) {
	for i, j := 0, 0; i < len(a) && j < len(b); {
		switch {
		case a[i] < b[j]:
			i++
		case a[i] > b[j]:
			j++
		default:
			both = append(both, a[i])
			i, j = i+1, j+1
		}
	}
	return both
}

func contains(a, b []int32) bool { return len(common(a, b)) == len(b) }

func pair(a, b []byte) (x, y []int32, err error) {
	if x, err = decode(a); err == nil {
		y, err = decode(b)
	}
	return x, y, err
}

// compare is a function that takes two arrays for sets.
func compare(f func(a, b []int32) bool) function.Impl {
	return function.Map2E(func(a, b []byte) (bool, error) {
		x, y, err := pair(a, b)
		return err == nil && f(set(x), set(y)), err
	})
}

// same compares the elements in any order, each as often as it is there.
func same(want bool) function.Impl {
	return function.Map2E(func(a, b []byte) (bool, error) {
		x, y, err := pair(a, b)
		slices.Sort(x)
		slices.Sort(y)
		return slices.Equal(x, y) == want, err
	})
}

func combine(f func(a, b []int32) []int32) function.Impl {
	return function.Map2E(func(a, b []byte) ([]byte, error) {
		x, y, err := pair(a, b)
		if err != nil {
			return nil, err
		}
		return encode(f(x, y)), nil
	})
}

func with(f func(a []int32, n int32) []int32) function.Impl {
	return function.Map2E(func(a []byte, n int32) ([]byte, error) {
		list, err := decode(a)
		if err != nil {
			return nil, err
		}
		return encode(f(list, n)), nil
	})
}

// sort is the function of that name, with a direction or without.
func sort(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	if len(args) == 1 {
		return sorted(args[0], i, out, false)
	}
	list, err := decode(args[0].Bytes(i))
	if err != nil {
		return err
	}
	switch direction := strings.ToUpper(args[1].String(i)); {
	case len(list) < 2, direction == "ASC":
		return sorted(args[0], i, out, false)
	case direction == "DESC":
		return sorted(args[0], i, out, true)
	}
	return pgerr.New(pgerr.InvalidParameterValue, "second parameter must be \"ASC\" or \"DESC\"")
}

// sorted keeps the dimensions that an array has.
func sorted(v *vector.Vector, i int, out *vector.Vector, down bool) error {
	list, err := decode(v.Bytes(i))
	if err != nil {
		return err
	}
	if slices.Sort(list); down {
		slices.Reverse(list)
	}
	_, dims, _ := array.Header(v.Bytes(i))
	elems := vector.New(types.Int4, len(list))
	copy(vector.Of[int32](elems), list)
	out.SetBytes(i, array.Append(nil, types.OIDInt4, dims, elems, vector.Sequence(nil, len(list))))
	return nil
}

// part is subarray: from a place on, counted from the end if it is negative, and so many elements, or without so many at the end.
func part(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	list, err := decode(args[0].Bytes(i))
	if err != nil {
		return err
	}
	number := func(v *vector.Vector) int { return int(vector.Of[int32](v)[v.Index(i)]) }
	start, end := number(args[1]), len(list)
	if start > 0 {
		start--
	} else if start < 0 {
		start += len(list)
	}
	if len(args) == 3 {
		if n := number(args[2]); n > 0 {
			end = min(end, start+n)
		} else {
			end += n
		}
	}
	start = max(start, 0)
	if start >= end {
		list, start, end = nil, 0, 0
	}
	out.SetBytes(i, encode(list[start:end]))
	return nil
}

// asked is the query of a call, which is often the same for many rows.
type asked struct {
	text string
	*query
}

func meets(c *function.Call, a []byte, text string) (bool, error) {
	list, err := decode(a)
	if err != nil {
		return false, err
	}
	q, ok := c.State.(*asked)
	if !ok || q.text != text {
		parsed, err := parse(text)
		if err != nil {
			return false, err
		}
		q = &asked{strings.Clone(text), parsed}
		c.State = q
	}
	return holds(q.query, set(list)), nil
}

// The strategies of the operators, in all operator classes.
const (
	overlaps = 3
	equals   = 6
	has      = 7
	within   = 8
	asks     = 20
)

func texts(list []int32) []string {
	return sliceutil.Map(list, func(n int32) string { return strconv.Itoa(int(n)) })
}

// demanded is what an operator demands of a set.
func demanded(strategy int, v *vector.Vector, i int, _ term.Setting) term.Query {
	if strategy == asks {
		q, err := parse(v.String(i))
		if err != nil {
			return term.Query{}
		}
		return demands(q)
	}
	list, err := decode(v.Bytes(i))
	switch {
	case err != nil: // the operator says what is wrong
		return term.Query{}
	case strategy == equals && len(list) == 0:
		return term.Without()
	case strategy == within:
		q := term.Having(true, texts(list)...)
		q.Of = append(q.Of, term.Without())
		return q
	}
	return term.Having(strategy == overlaps, texts(list)...)
}
