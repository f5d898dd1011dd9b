package array

import (
	"slices"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// The functions in this file change a decoded array in place. The cost depends only on the elements changed, not on the array's
// length. A change that fails leaves the array as it was.

// Empty is an array without elements.
func Empty(elem *types.Type) *Array {
	return &Array{Elem: elem.OID, Elems: vector.New(elem, 0)}
}

// SetElement makes row i of value the element at the subscripts; a one-dimensional array grows to reach it.
func (a *Array) SetElement(subscripts []int32, value *vector.Vector, i int) error {
	if len(a.Dims) == 0 {
		if len(subscripts) > MaxDims {
			return pgerr.New(pgerr.ArraySubscriptError, "wrong number of array subscripts")
		}
		for _, s := range subscripts {
			a.Dims = append(a.Dims, Dim{1, s})
		}
		a.extend(1)
		a.set(0, value, i)
		return nil
	}
	if len(subscripts) != len(a.Dims) {
		return pgerr.New(pgerr.ArraySubscriptError, "wrong number of array subscripts")
	}
	if place := a.At(subscripts); place >= 0 {
		a.set(place, value, i)
		return nil
	}
	if len(a.Dims) > 1 {
		return pgerr.New(pgerr.ArraySubscriptError, "array subscript out of range")
	}
	d := a.Dims[0]
	low := min(d.Lower, subscripts[0])
	high := max(int64(d.Lower)+int64(d.Length)-1, int64(subscripts[0]))
	if high-int64(low)+1 > maxElements {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "array size exceeds the maximum allowed (%d)", maxElements)
	}
	dims := []Dim{{int32(high - int64(low) + 1), low}}
	n, err := Count(dims)
	if err != nil {
		return err
	}
	if err := a.room(n); err != nil {
		return err
	}
	if low < d.Lower { // the existing elements move after the new ones
		was := *a
		*a = Array{Elem: a.Elem, Elems: vector.New(a.Elems.Type, n)}
		a.extend(n)
		for k := range was.N {
			a.Elems.Set(int(d.Lower-low)+k, was.Elems, k)
		}
	} else {
		a.extend(n)
	}
	a.Dims = dims
	a.set(int(subscripts[0]-low), value, i)
	return nil
}

// Push appends row i of value to an empty or one-dimensional array.
func (a *Array) Push(value *vector.Vector, i int) error {
	switch len(a.Dims) {
	case 0:
		return a.SetElement([]int32{1}, value, i)
	case 1:
		dim := Dim{a.Dims[0].Length + 1, a.Dims[0].Lower}
		if _, err := Count([]Dim{dim}); err != nil {
			return err
		}
		if err := a.room(a.N + 1); err != nil {
			return err
		}
		a.extend(a.N + 1)
		a.Dims[0] = dim
		a.set(a.N-1, value, i)
		return nil
	}
	return pgerr.New(pgerr.DataException, "argument must be empty or one-dimensional array")
}

// Join appends the elements of b to a. If one has one dimension less than the other, it is treated as an element of the other.
func (a *Array) Join(b *Array) error {
	switch {
	case len(b.Dims) == 0:
		return nil
	case len(a.Dims) == 0:
		*a = *b
		return nil
	}
	mismatch := func(detail string, args ...any) error { // made only if it is so
		return pgerr.New(pgerr.ArraySubscriptError, "cannot concatenate incompatible arrays").WithDetail(detail, args...)
	}
	detail := "Arrays with differing dimensions are not compatible for concatenation."
	inner, outer := b.Dims, a.Dims
	var first Dim
	switch len(a.Dims) - len(b.Dims) {
	case 0:
		inner, outer = b.Dims[1:], a.Dims[1:]
		first = Dim{a.Dims[0].Length + b.Dims[0].Length, a.Dims[0].Lower}
		detail = "Arrays with differing element dimensions are not compatible for concatenation."
	case 1:
		outer = a.Dims[1:]
		first = Dim{a.Dims[0].Length + 1, a.Dims[0].Lower}
	case -1:
		inner = b.Dims[1:]
		first = Dim{b.Dims[0].Length + 1, b.Dims[0].Lower}
	default:
		return mismatch("Arrays of %d and %d dimensions are not compatible for concatenation.", len(a.Dims), len(b.Dims))
	}
	if !slices.Equal(inner, outer) {
		return mismatch("%s", detail)
	}
	dims := append([]Dim{first}, inner...)
	n, err := Count(dims)
	if err != nil {
		return err
	}
	if err := a.room(n); err != nil {
		return err
	}
	at := a.N
	a.extend(n)
	a.Dims = dims
	for k := range b.N {
		a.Elems.Set(at+k, b.Elems, k)
	}
	return nil
}

// room reserves the memory that extend needs if it has to reallocate.
func (a *Array) room(n int) error {
	if n <= a.Elems.Cap() {
		return nil
	}
	return budget.Check(elementBytes * int64(max(n, 2*a.Elems.Cap())))
}

// extend makes room for n elements; new ones are null.
func (a *Array) extend(n int) {
	a.Elems.Grow(n)
	for k := a.N; k < n; k++ {
		a.Elems.SetNull(k)
	}
	a.N = n
}

// set replaces an element. It compacts the heap once replaced values take most of it.
func (a *Array) set(k int, value *vector.Vector, i int) {
	if a.Elems.Phys() == types.Bytes && !a.Elems.Null(k) {
		if a.left += a.Elems.Len(k); a.left > max(leastLeft, a.Elems.HeapBytes()/2) && a.Elems.HeapBytes() > leastLeft {
			elems := vector.New(a.Elems.Type, a.Elems.Cap())
			for k := range a.N {
				elems.Set(k, a.Elems, k)
			}
			a.Elems, a.left = elems, 0
		}
	}
	a.Elems.Set(k, value, i)
}

// leastLeft is the size of replaced elements below which the heap is not compacted.
const leastLeft = 64 << 10
