package array

import (
	"datapunk/types"
	"datapunk/types/vector"
)

// Reader decodes an array incrementally. It needs little memory however long the array is, and a caller that stops early does
// not pay for the rest.
type Reader struct {
	N     int           // elements in all
	Elems vector.Vector // those that Next gave last

	elem          *types.Type
	at            int
	nulls, datums []byte
}

// Open begins an array; false if its bytes are corrupt.
func (r *Reader) Open(b []byte, elem *types.Type) (ok bool) {
	r.elem, r.at = elem, 0
	r.N, r.nulls, r.datums, ok = parts(b)
	return ok && r.N >= 0
}

// Next decodes up to a batch of elements, and returns their number. It returns 0 at the end, or if the bytes are corrupt.
func (r *Reader) Next() (n int) {
	n = min(r.N-r.at, vector.Size)
	if n == 0 {
		return 0
	}
	r.Elems.Init(r.elem, n)
	ok := true
	if r.nulls == nil {
		r.datums, ok = r.Elems.DecodeDatums(n, r.datums)
	}
	for k := 0; k < n && ok && r.nulls != nil; k++ {
		if i := r.at + k; r.nulls[i/8]&(1<<(i%8)) != 0 {
			r.Elems.SetNull(k)
		} else {
			r.datums, ok = r.Elems.DecodeDatum(k, r.datums)
		}
	}
	if !ok {
		r.at = r.N
		return 0
	}
	r.at += n
	return n
}
