package rowcodec

import (
	"encoding/binary"
	"slices"

	"datapunk/types"
	"datapunk/types/vector"
)

// Rows are the encoded rows of a batch. The zero value is empty, and EncodeRows reuses its memory.
type Rows struct {
	data   []byte
	starts []int // of each row, and the end of the last
	sizes  []int // of each row so far
	// numerics has the stored forms of all numeric columns, one after the other, and lengths has the length of each.
	numerics []byte
	lengths  []int
}

// Row returns the encoding of row i.
func (r *Rows) Row(i int) []byte { return r.data[r.starts[i]:r.starts[i+1]:r.starts[i+1]] }

// EncodeRows is Encode for the first n rows of flat vectors, a column at a time. The rows are numbered from h.Number on.
func (c *Codec) EncodeRows(r *Rows, h Header, cols []*vector.Vector, n int) {
	fixed := headerSize + (len(cols)+7)/8
	ends := fixed + c.fixed[len(cols)]
	body := ends + 4*c.variable[len(cols)]
	c.layOut(r, cols, n, body)
	data, starts, sizes := r.data, r.starts[:n], r.sizes[:n]
	for i, start := range starts {
		row := (*[headerSize]byte)(data[start:])
		binary.LittleEndian.PutUint32(row[:], h.XMin)
		binary.LittleEndian.PutUint64(row[4:], h.Number+uint64(i))
		binary.LittleEndian.PutUint16(row[12:], uint16(len(cols)))
	}
	clear(sizes)
	numerics, lengths := r.numerics, r.lengths
	for k, v := range cols {
		for i := range v.Nulls.Below(n) {
			data[starts[i]+headerSize+k/8] |= 1 << (k % 8)
		}
		slot := c.slots[k]
		if slot >= 0 {
			putColumn(data[fixed+slot:], starts, v)
			continue
		}
		for i, start := range starts {
			switch place := data[start+body+sizes[i]:]; {
			case v.Nulls.Get(i):
			case v.Phys() == types.Numeric:
				sizes[i] += copy(place, numerics[:lengths[0]])
				numerics, lengths = numerics[lengths[0]:], lengths[1:]
			default:
				sizes[i] += copy(place, v.Bytes(i))
			}
			binary.LittleEndian.PutUint32(data[start+ends+4*(^slot):], uint32(sizes[i]))
		}
	}
}

// layOut finds the places of the rows, whose variable part begins at body, and clears their bytes.
func (c *Codec) layOut(r *Rows, cols []*vector.Vector, n, body int) {
	r.sizes, r.numerics, r.lengths = slices.Grow(r.sizes[:0], n)[:n], r.numerics[:0], r.lengths[:0]
	clear(r.sizes)
	for k, v := range cols {
		for i := 0; i < n && c.slots[k] < 0; i++ {
			switch before := len(r.numerics); {
			case v.Nulls.Get(i):
			case v.Phys() == types.Numeric:
				r.numerics = appendNumeric(r.numerics, v, i)
				r.lengths = append(r.lengths, len(r.numerics)-before)
				r.sizes[i] += len(r.numerics) - before
			default:
				r.sizes[i] += v.Len(i)
			}
		}
	}
	total := 0
	r.starts = append(r.starts[:0], 0)
	for _, size := range r.sizes {
		total += body + size
		r.starts = append(r.starts, total)
	}
	r.data = slices.Grow(r.data[:0], total)[:total]
	clear(r.data)
}

// putColumn writes the values of a fixed-width vector to data, at the starts of their rows.
func putColumn(data []byte, starts []int, v *vector.Vector) {
	switch v.Phys() {
	case types.Int32, types.Float32:
		for i, x := range vector.Of[uint32](v)[:len(starts)] {
			binary.LittleEndian.PutUint32(data[starts[i]:], x&uint32(v.Nulls.Bit(i)-1))
		}
	case types.Int64, types.Float64:
		for i, x := range vector.Of[uint64](v)[:len(starts)] {
			binary.LittleEndian.PutUint64(data[starts[i]:], x&uint64(v.Nulls.Bit(i)-1))
		}
	default:
		for i, start := range starts {
			if !v.Nulls.Get(i) {
				putFixed(data[start:], v, i)
			}
		}
	}
}
