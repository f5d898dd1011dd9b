package vector

import (
	"unsafe"

	"datapunk/types"
)

// Piece is the rows [From, To) of a flat vector.
type Piece struct {
	Of       *Vector
	From, To int
}

// Concatenate returns the rows of some pieces in one vector. It takes over the heaps of their vectors, which must not be used again.
func Concatenate(t *types.Type, pieces []Piece) *Vector {
	n := 0
	for _, p := range pieces {
		n += p.To - p.From
	}
	v, firstBuffers, at := New(t, n), map[*Vector]uint32{}, 0
	for _, p := range pieces {
		if p.From == p.To {
			continue
		}
		v.copyValues(at, p)
		v.Nulls.copyRange(at, p.Of.Nulls, p.From, p.To)
		if heap := &p.Of.heap; len(heap.buffers) > 0 {
			first, adopted := firstBuffers[p.Of]
			if !adopted {
				first, firstBuffers[p.Of] = uint32(len(v.heap.buffers)), uint32(len(v.heap.buffers))
				v.heap.buffers, v.heap.size = append(v.heap.buffers, heap.buffers...), v.heap.size+heap.size
			}
			for i, views := 0, Of[View](v)[at:at+p.To-p.From]; first > 0 && i < len(views); i++ {
				if !views[i].Inline() {
					views[i].Buffer += first
				}
			}
		}
		at += p.To - p.From
	}
	return v
}

// copyValues copies the raw values of a piece to v, starting at row at.
func (v *Vector) copyValues(at int, p Piece) {
	switch src, size := p.Of, int(widths[v.phys]); {
	case v.phys != types.Numeric:
		copy(unsafe.Slice((*byte)(v.data), v.cap*size)[at*size:], unsafe.Slice((*byte)(src.data), src.cap*size)[p.From*size:p.To*size])
	case src.form == scaled && v.Scale(int(src.scale)) != nil:
		copy(v.short[at:], src.short[p.From:p.To])
	default:
		for i := p.From; i < p.To && src.form != open; i++ {
			v.Set(at+i-p.From, src, i)
		}
	}
}
