package vector

import (
	"datapunk/internal/threshold"
	"datapunk/types"
)

// Dictionary identifies a dictionary encoding, in which each row has a code that determines its value (V5). A result that
// depends only on the value can be computed once for each code. The vectors still hold the values themselves.
type Dictionary struct {
	Len int // all codes are less than Len
}

type codes struct {
	of     *Dictionary // nil if the rows have no codes
	places []int32
}

// Codes returns the dictionary and each row's code, including those of null rows. The dictionary is nil if the rows have no
// codes.
func (v *Vector) Codes() (*Dictionary, []int32) {
	if v.codes == nil || v.Const {
		return nil, nil
	}
	return v.codes.of, v.codes.places
}

// Code attaches a dictionary to the vector, and returns the slice of codes for the caller to fill.
func (v *Vector) Code(d *Dictionary) []int32 {
	if v.codes == nil {
		v.codes = &codes{}
	}
	if len(v.codes.places) < v.cap {
		v.codes.places = make([]int32, v.cap)
	}
	v.codes.of = d
	return v.codes.places
}

// Uncode removes the codes. It must be called before adding rows without codes.
func (v *Vector) Uncode() {
	if v.codes != nil {
		v.codes.of = nil
	}
}

// Choose sets each row i in sel to row at[i] of src. v must be freshly initialized. src must be flat and never be reset, since
// v shares its bytes.
func (v *Vector) Choose(src *Vector, sel, at []int32) {
	v.AssumeRoom(0, Empty)
	if nulls := src.Nulls; len(nulls) > 0 {
		for _, i := range sel {
			if nulls.Bit(int(at[i])) != 0 {
				v.Nulls.Set(int(i))
			}
		}
	}
	switch v.phys {
	case types.Bool:
		choose[bool](v, src, sel, at)
	case types.Int16:
		choose[int16](v, src, sel, at)
	case types.Int32, types.Float32:
		choose[int32](v, src, sel, at)
	case types.Int64, types.Float64:
		choose[int64](v, src, sel, at)
	case types.Bytes:
		v.heap.borrow(&src.heap)
		to, from, size := Of[View](v), Of[View](src), 0
		for _, i := range sel {
			to[i] = from[at[i]]
			size += to[i].heapLen()
		}
		v.heap.size = size
	default:
		if src.form == scaled {
			to := v.Scale(int(src.scale))
			for _, i := range sel {
				to[i] = src.short[at[i]]
			}
			return
		}
		for _, i := range sel {
			v.Set(int(i), src, int(at[i]))
		}
	}
}

func choose[T any](v, src *Vector, sel, at []int32) {
	to, from := Of[T](v), Of[T](src)
	for _, i := range sel {
		to[i] = from[at[i]]
	}
}

func (v *Vector) gatherCoded(to []View, src *Vector, codes, rows []int32) {
	var copied [threshold.GatherDictionaryValues]View
	from := Of[View](src)
	for k, r := range rows {
		view := &from[r]
		if !view.Inline() {
			if view = &copied[codes[r]]; view.Len == 0 {
				v.heap.assign(view, &src.heap, &from[r])
			}
		}
		to[k] = *view
	}
}

// heapLen returns the number of bytes that the view's value takes in a heap.
func (v *View) heapLen() int {
	if v.Len <= inline {
		return 0
	}
	return int(v.Len)
}

// Take is Gather into an empty vector that gets no other rows. It preserves dictionary codes. It shares the bytes instead of
// copying them if src is never reset (still), or has only borrowed them itself.
func (v *Vector) Take(src *Vector, rows []int32, still bool) {
	v.AssumeRoom(len(rows), Empty)
	src.AssumeRows(rows, 0)
	whole := !src.Const && !anyBelowZero(rows)
	if !src.Const && v.phys == types.Bytes && (still || src.heap.lent == len(src.heap.buffers)) {
		v.share(src, rows)
	} else {
		v.Gather(0, src, rows)
	}
	if d, from := src.Codes(); d != nil && whole {
		to := v.Code(d)
		for k, r := range rows {
			to[k] = from[r]
		}
	}
}

func (v *Vector) share(src *Vector, rows []int32) {
	v.heap.borrow(&src.heap)
	to, from, size := Of[View](v)[:len(rows)], Of[View](src), 0
	for k, r := range rows {
		if r < 0 {
			v.Nulls.Set(k)
			to[k] = View{}
			continue
		}
		to[k] = from[r]
		size += to[k].heapLen()
	}
	v.heap.size = size
	if len(src.Nulls) == 0 {
		return
	}
	for k, r := range rows {
		if r >= 0 && src.Nulls.Get(int(r)) {
			v.Nulls.Set(k)
			to[k] = View{}
		}
	}
}

func anyBelowZero(rows []int32) bool {
	all := int32(0)
	for _, r := range rows {
		all |= r
	}
	return all < 0
}
