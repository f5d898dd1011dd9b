package eval

import (
	"cmp"

	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// leastHashed is the number of array elements from which building a hash table pays off.
const leastHashed = 4

// among is a hash table of an array's elements, for x = ANY ('{…}') and x <> ALL ('{…}') with long lists.
type among struct {
	items    *vector.Vector
	slots    []int32 // index into items plus 1, or 0 if free; the length is a power of two
	hash     []uint64
	nulls    bool
	equal    kernel.Compare
	under    types.OID   // the collation by which values are equal
	texts    bool        // see fewTexts
	words    [][2]uint64 // the views of the short ones among those
	long     []int       // the others, as indexes into items
	integers []int64     // see fewIntegers
}

// maxScanned is the number of items up to which comparing with all of them is faster than hashing.
const maxScanned = 12

// fewTexts reports whether the items are a few texts without nulls, which are equal only if their bytes are.
func fewTexts(items *array.Array, collation types.OID) bool {
	v := items.Elems
	return items.N > 0 && items.N <= maxScanned && v.Phys() == types.Bytes && kernel.Bytewise(v.Type, collation) && !v.Nulls.Any()
}

// scan is look for few texts. For short ones it has no branch that depends on the values.
func (s *anyAll) scan(left *vector.Vector, sel []int32) {
	values, views := vector.Of[bool](&s.out), vector.Of[vector.View](left)
	for _, i := range sel {
		head, tail := views[i].Words()
		difference := ^uint64(0)
		for _, item := range s.among.words {
			difference = min(difference, (item[0]^head)|(item[1]^tail))
		}
		values[i] = (difference == 0) != s.all
	}
	for _, k := range s.among.long {
		item := vector.Of[vector.View](s.among.items)[k]
		for _, i := range sel {
			if views[i].Len == item.Len && views[i].Prefix == item.Prefix && vector.Equal(left, int(i), s.among.items, k) {
				values[i] = !s.all
			}
		}
	}
	s.out.Nulls.Or(left.Nulls)
}

// fewIntegers returns the items, if they are few integers or dates without nulls.
func fewIntegers(items *array.Array) (list []int64) {
	v := items.Elems
	if t := v.Type.Root(); items.N > maxScanned || !types.IsInteger(t) && t != types.Date || v.Nulls.Any() {
		return nil
	}
	for i := range items.N {
		list = append(list, integer(v, i))
	}
	return list
}

// scanIntegers is scan by integers.
func scanIntegers[T int16 | int32 | int64](s *anyAll, left *vector.Vector, sel []int32) {
	results, values, items := vector.Of[bool](&s.out), vector.Of[T](left), s.among.integers
	for _, i := range sel {
		value, difference := int64(values[i]), ^uint64(0)
		for _, item := range items {
			difference = min(difference, uint64(item^value))
		}
		results[i] = (difference == 0) != s.all
	}
	s.out.Nulls.Or(left.Nulls)
}

func newAmong(items *array.Array, equal kernel.Compare, collation types.OID, env *Env) (*among, error) {
	a := &among{items: items.Elems, equal: equal, hash: make([]uint64, items.N), under: collation, texts: fewTexts(items, collation), integers: fewIntegers(items)}
	for k := 0; a.texts && k < items.N; k++ {
		if view := &vector.Of[vector.View](a.items)[k]; view.Inline() {
			head, tail := view.Words()
			a.words = append(a.words, [2]uint64{head, tail})
		} else {
			a.long = append(a.long, k)
		}
	}
	size := 2
	for size < 2*items.N {
		size *= 2
	}
	a.slots = make([]int32, size)
	kernel.Hash(items.Elems, vector.Sequence(nil, items.N), a.hash, true, collation)
	for i := range items.N {
		if i%vector.Size == vector.Size-1 {
			if err := env.Interrupt(); err != nil {
				return nil, err
			}
		}
		if items.Elems.Null(i) {
			a.nulls = true
		} else if at, found := a.find(items.Elems, i, a.hash[i]); !found {
			a.slots[at] = int32(i) + 1
		}
	}
	return a, nil
}

// equalizer returns a comparison for two types whose equal values have equal hashes, and nil for other types.
func equalizer(a, b *types.Type, collation types.OID) kernel.Compare {
	a, b = a.Root(), b.Root()
	switch {
	case a == b:
		return kernel.Comparer(a, collation)
	case types.IsInteger(a) && types.IsInteger(b):
		return func(x *vector.Vector, i int, y *vector.Vector, j int) int {
			return cmp.Compare(integer(x, i), integer(y, j))
		}
	}
	return nil
}

func integer(v *vector.Vector, i int) int64 {
	switch i = v.Index(i); v.Phys() {
	case types.Int16:
		return int64(vector.Of[int16](v)[i])
	case types.Int32:
		return int64(vector.Of[int32](v)[i])
	}
	return vector.Of[int64](v)[i]
}

// find returns the slot of a value, or the free one where it belongs.
func (a *among) find(v *vector.Vector, i int, hash uint64) (at uint64, found bool) {
	mask := uint64(len(a.slots) - 1)
	for at = hash & mask; ; at = (at + 1) & mask {
		k := a.slots[at] - 1
		if k < 0 {
			return at, false
		}
		if a.hash[k] == hash && a.equal(v, i, a.items, int(k)) == 0 {
			return at, true
		}
	}
}

// look sets each row's result by a lookup in the hash table, negated for <> ALL.
func (s *anyAll) look(left *vector.Vector, sel []int32, rows int) {
	if s.among.texts && !left.Const {
		s.scan(left, sel)
		return
	} else if s.among.integers != nil && !left.Const {
		switch left.Phys() {
		case types.Int16:
			scanIntegers[int16](s, left, sel)
		case types.Int32:
			scanIntegers[int32](s, left, sel)
		default:
			scanIntegers[int64](s, left, sel)
		}
		return
	}
	values := vector.Of[bool](&s.out)
	if cap(s.hashes) < rows {
		s.hashes = make([]uint64, rows)
	}
	hashes := s.hashes[:rows]
	kernel.Hash(left, sel, hashes, true, s.among.under)
	for _, i := range sel {
		if left.Null(int(i)) {
			s.out.SetNull(int(i))
			continue
		}
		switch _, found := s.among.find(left, int(i), hashes[i]); {
		case found:
			values[i] = !s.all
		case s.among.nulls:
			s.out.SetNull(int(i))
		default:
			values[i] = s.all
		}
	}
}
