package array

import (
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// Slice returns a[low:high, …] with lower bounds of 1; open ends take the array's
// own. With fewer subscripts than dimensions the rest are whole.
func (a *Array) Slice(low, high []int32, hasLow, hasHigh []bool) *Array {
	out := &Array{Elem: a.Elem, Elems: vector.New(a.Elems.Type, 1)}
	if len(a.Dims) == 0 || len(low) > len(a.Dims) {
		return out
	}
	starts := make([]int32, len(a.Dims))
	var dims []Dim
	for i, d := range a.Dims {
		l, h := d.Lower, d.Lower+d.Length-1
		if i < len(low) {
			if hasLow[i] {
				l = max(l, low[i])
			}
			if hasHigh[i] {
				h = min(h, high[i])
			}
		}
		if l > h {
			return out
		}
		starts[i] = l - d.Lower
		dims = append(dims, Dim{h - l + 1, 1})
	}
	n, _ := Count(dims)
	out.Dims, out.N, out.Elems = dims, n, vector.New(a.Elems.Type, n)
	at := make([]int32, len(dims))
	for k := range n {
		place := 0
		for i := range dims {
			place = place*int(a.Dims[i].Length) + int(starts[i]+at[i])
		}
		out.Elems.Set(k, a.Elems, place)
		for i := len(dims) - 1; i >= 0; i-- {
			if at[i]++; at[i] < dims[i].Length {
				break
			}
			at[i] = 0
		}
	}
	return out
}

// SetSlice returns a with a slice replaced by src's elements, in order; a one-dimensional
// array grows to hold it. Open ends take the array's own bounds.
func (a *Array) SetSlice(elem *types.Type, low, high []int32, hasLow, hasHigh []bool, src *Array) (*Array, error) {
	fail := func(text string) (*Array, error) { return nil, pgerr.New(pgerr.ArraySubscriptError, text) }
	dims := make([]Dim, max(len(a.Dims), len(low))) // of the slice
	if len(a.Dims) > 0 && len(low) > len(a.Dims) {
		return fail("wrong number of array subscripts")
	}
	for i := range dims {
		l, h := int32(0), int32(0)
		if len(a.Dims) > 0 {
			l, h = a.Dims[i].Lower, a.Dims[i].Lower+a.Dims[i].Length-1
		} else if !hasLow[i] || !hasHigh[i] {
			return nil, pgerr.New(pgerr.ArraySubscriptError, "array slice subscript must provide both boundaries").
				WithDetail("When assigning to a slice of an empty array value, slice boundaries must be fully specified.")
		}
		if i < len(low) && hasLow[i] {
			l = low[i]
		}
		if i < len(low) && hasHigh[i] {
			h = high[i]
		}
		if len(a.Dims) == 0 && int64(h) == int64(l)-1 {
			return a, nil // a slice of nothing
		}
		if l > h && len(a.Dims) > 0 {
			return fail("upper bound cannot be less than lower bound")
		}
		if d := a.Dims; len(d) > 1 && (l < d[i].Lower || int64(h) >= int64(d[i].Lower)+int64(d[i].Length)) {
			return fail("array subscript out of range")
		}
		whole := int64(h) - int64(l) + 1 // the resulting length
		if len(a.Dims) == 1 {
			d := a.Dims[0]
			whole = max(int64(h), int64(d.Lower)+int64(d.Length)-1) - int64(min(l, d.Lower)) + 1
		}
		if whole < 0 || whole > maxElements {
			return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "array size exceeds the maximum allowed (%d)", maxElements)
		}
		dims[i] = Dim{h - l + 1, l}
	}
	n, err := Count(dims)
	if err != nil {
		return nil, err
	}
	if src.N < n {
		return fail("source array too small")
	}
	if len(a.Dims) == 0 {
		out := &Array{Dims: dims, Elem: elem.OID, N: n, Elems: vector.New(elem, n)}
		for k := range n {
			out.Elems.Set(k, src.Elems, k)
		}
		return out, nil
	}
	out := a
	if len(dims) == 1 { // grow
		for _, end := range []int32{dims[0].Lower, dims[0].Lower + dims[0].Length - 1} {
			if out.At([]int32{end}) < 0 {
				if err := out.SetElement([]int32{end}, src.Elems, 0); err != nil {
					return nil, err
				}
			}
		}
	}
	at := make([]int32, len(dims))
	for i, d := range dims {
		at[i] = d.Lower
	}
	for k := range n {
		out.Elems.Set(out.At(at), src.Elems, k)
		for i := len(dims) - 1; i >= 0; i-- {
			if at[i]++; at[i] < dims[i].Lower+dims[i].Length {
				break
			}
			at[i] = dims[i].Lower
		}
	}
	return out, nil
}
