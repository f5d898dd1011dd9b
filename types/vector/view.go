package vector

import (
	"bytes"
	"encoding/binary"
	"unsafe"

	"datapunk/internal/threshold"
	"datapunk/types"
	"datapunk/types/numeric"
)

// inline is the maximum length of a value that is stored in the View itself.
const inline = 12

// View is one byte string: its length, then either the bytes (up to 12) or
// their first four, a buffer number and an offset. It has no pointer, so a
// column of views costs the garbage collector nothing.
type View struct {
	Len    uint32
	Prefix [4]byte
	Buffer uint32 // or bytes 4 to 7
	Offset uint32 // or bytes 8 to 11
}

// Inline reports whether the value is stored in the view itself.
func (v *View) Inline() bool { return v.Len <= inline }

// Words returns the view as two integers. Two inline views have the same words exactly if their values are equal, and no
// out-of-line view has the words of an inline one.
func (v *View) Words() (a, b uint64) {
	return uint64(v.Len) | uint64(binary.LittleEndian.Uint32(v.Prefix[:]))<<32, uint64(v.Buffer) | uint64(v.Offset)<<32
}

// Prefetch loads the first byte of a long value, so that the cache misses of several rows overlap. The caller must use the result.
func (v *Vector) Prefetch(view *View) byte {
	if view.Len <= inline {
		return 0
	}
	return v.heap.buffers[view.Buffer][view.Offset]
}

// Heap owns the bytes of long views. Only its last buffer is ever written or reused. A value of Large bytes or more has a
// buffer of its own before that one, so it never changes, and other heaps share it instead of copying it.
type Heap struct {
	buffers [][]byte
	size    int
	lent    int // the number of leading buffers that are borrowed

	allocator *Allocator // or nil
	charged   int
}

// The sizes of a heap's buffers, in bytes. They start small, since many vectors have one row, and grow quickly up to
// fullerBuffer.
const (
	firstBuffer  = 32
	fullerBuffer = 4 << 10
	lastBuffer   = 1 << 20
)

// Large is the length from which values are carried by reference.
const Large = threshold.LargeValueBytes

// shareable returns the bytes of a view if they are a large value with a buffer of its own, and otherwise nil.
func (h *Heap) shareable(v *View) []byte {
	if v.Len < Large || int(v.Buffer) < h.lent {
		return nil
	}
	b := h.buffers[v.Buffer]
	if len(b) != int(v.Len) || int(v.Buffer) == len(h.buffers)-1 && cap(b) <= lastBuffer {
		return nil
	}
	return b[:len(b):len(b)]
}

// refer makes v a view of a whole buffer that never changes. Every reference counts in full, so that size also bounds
// what a consumer expands the values to.
func (h *Heap) refer(v *View, b []byte) {
	var free []byte // the rest of the last buffer stays last
	if last := len(h.buffers) - 1; last >= h.lent {
		used := h.buffers[last]
		if free = used[len(used):]; len(used) == 0 {
			h.buffers = h.buffers[:last]
		} else {
			h.buffers[last] = used[:len(used):len(used)]
		}
	}
	*v = View{Len: uint32(len(b)), Prefix: [4]byte(b), Buffer: uint32(len(h.buffers))}
	h.buffers = append(h.buffers, b, free)
	h.size += len(b)
}

// Shared returns the bytes of row i if they are a large value that never changes, and otherwise nil.
func (v *Vector) Shared(i int) []byte { return v.heap.shareable(v.view(i)) }

// Share sets row i to bytes that Shared has returned, without copying them.
func (v *Vector) Share(i int, b []byte) { v.heap.refer(&Of[View](v)[i], b) }

// Width returns the bytes of row i beyond those that its type always takes.
func (v *Vector) Width(i int) int {
	switch {
	case v.Null(i):
	case v.phys == types.Bytes:
		return v.Len(i)
	case v.phys == types.Numeric && v.form == decimals:
		return Of[numeric.Decimal](v)[v.Index(i)].HeapBytes()
	}
	return 0
}

// assign gives v the value of a view of another heap, or of the same one.
func (h *Heap) assign(v *View, src *Heap, from *View) {
	if b := src.shareable(from); b != nil {
		h.refer(v, b)
	} else {
		h.put(v, src.bytes(from))
	}
}

// reset discards the heap's contents, and reports whether it had any.
func (h *Heap) reset() bool {
	if len(h.buffers) == 0 {
		return false
	}
	some := len(h.buffers) > 1 || len(h.buffers[0]) > 0
	clear(h.buffers[:h.lent])
	h.lent = 0
	largest := h.buffers[len(h.buffers)-1]
	clear(h.buffers)
	h.buffers, h.size = h.buffers[:0], 0
	if cap(largest) > 0 && cap(largest) <= lastBuffer {
		h.buffers = append(h.buffers, largest[:0])
		h.release(cap(largest))
	} else {
		h.release(0)
	}
	return some
}

func (h *Heap) bytes(v *View) []byte {
	if v.Len <= inline {
		return unsafe.Slice(&v.Prefix[0], v.Len)[:v.Len:v.Len]
	}
	return h.buffers[v.Buffer][v.Offset : v.Offset+v.Len : v.Offset+v.Len]
}

// put makes v a view of a copy of b, which may be the bytes that v has now.
func (h *Heap) put(v *View, b []byte) {
	if len(b) <= inline {
		v.hold(b)
		return
	}
	prefix := [4]byte(b)
	if place := h.reserve(v, len(b)); len(b) == 16 { // a uuid, without a call
		*(*[16]byte)(place) = [16]byte(b)
	} else {
		copy(place, b)
	}
	v.Prefix = prefix
}

// hold stores a short value inline. It copies words, which may overlap, because that is faster than calling copy for so few
// bytes.
func (v *View) hold(b []byte) {
	var first uint64
	var rest uint32
	switch n := uint(len(b)); {
	case n >= 8:
		first, rest = binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint32(b[n-4:])>>(8*(inline-n))
	case n >= 4:
		first = uint64(binary.LittleEndian.Uint32(b)) | uint64(binary.LittleEndian.Uint32(b[n-4:]))<<(8*(n-4))
	case n > 0:
		first = uint64(b[0]) | uint64(b[n/2])<<(8*(n/2)) | uint64(b[n-1])<<(8*(n-1))
	}
	v.Len = uint32(len(b))
	place := unsafe.Slice(&v.Prefix[0], inline)
	binary.LittleEndian.PutUint64(place, first)
	binary.LittleEndian.PutUint32(place[8:], rest)
}

// reserve makes v a view of n bytes, and returns them for writing. The caller must set the prefix of an out-of-line view.
func (h *Heap) reserve(v *View, n int) []byte {
	*v = View{Len: uint32(n)}
	if n <= inline {
		return unsafe.Slice(&v.Prefix[0], inline)[:n:n]
	}
	if n >= Large {
		place := h.allocate(n)
		h.refer(v, place)
		return place
	}
	return h.reserveLast(v, n)
}

// reserveLast is reserve in the last buffer, which it replaces if there is no room.
func (h *Heap) reserveLast(v *View, n int) []byte {
	last := len(h.buffers) - 1
	if last < 0 || cap(h.buffers[last])-len(h.buffers[last]) < n {
		size := firstBuffer
		if last >= h.lent {
			if size = 2 * cap(h.buffers[last]); size < fullerBuffer {
				size = min(4*size, fullerBuffer)
			}
			size = min(max(size, firstBuffer), lastBuffer)
		}
		h.buffers = append(h.buffers, h.allocate(max(size, n))[:0])
		last++
	}
	buffer := h.buffers[last]
	v.Buffer, v.Offset = uint32(last), uint32(len(buffer))
	h.buffers[last] = buffer[:len(buffer)+n]
	h.size += n
	return h.buffers[last][v.Offset : int(v.Offset)+n : int(v.Offset)+n]
}

// CopyRow returns a vector that has only row i of v, at the same index. It stays valid when v is refilled.
func (v *Vector) CopyRow(i int) *Vector {
	i = v.Index(i)
	c := New(v.Type, i+1)
	c.Const = v.Const
	if c.Set(i, v, i); c.Const && c.form != decimals {
		c.widen() // V4
	}
	return c
}

// Lend makes a vector with an empty heap borrow a buffer, which must not be written while the vector uses it. View.Lent then
// points rows into the buffer.
func (v *Vector) Lend(buffer []byte) {
	v.heap.buffers, v.heap.lent = append(v.heap.buffers[:0], buffer[:len(buffer):len(buffer)]), 1
}

// borrow makes the views of another heap valid in this one, which must be empty. The other heap may grow, but must never be
// reset.
func (h *Heap) borrow(of *Heap) {
	h.buffers, h.lent = h.buffers[:0], len(of.buffers)
	for _, b := range of.buffers {
		h.buffers = append(h.buffers, b[:len(b):len(b)])
	}
}

// Lent makes v a view of buffer[start:end], where buffer was passed to Vector.Lend.
func (v *View) Lent(buffer []byte, start, end int) {
	if end-start <= inline {
		v.hold(buffer[start:end])
		return
	}
	v.Len, v.Prefix, v.Buffer, v.Offset = uint32(end-start), [4]byte(buffer[start:]), 0, uint32(start)
}

// SetBorrowedViews calls Lent for consecutive values. The first begins at start, and value i ends at ends[i]. A value that is out of
// bounds leaves its view unchanged.
func SetBorrowedViews(views []View, buffer []byte, start int64, ends []int64) {
	views = views[:len(ends)]
	for i, end := range ends {
		switch v := &views[i]; {
		case uint64(start) > uint64(end) || uint64(end) > uint64(len(buffer)):
		case end-start <= inline:
			v.hold(buffer[start:end])
		default:
			v.Len, v.Prefix, v.Buffer, v.Offset = uint32(end-start), [4]byte(buffer[start:]), 0, uint32(start)
		}
		start = end
	}
}

// SetConsecutive copies consecutive values from data to the first rows, with one copy. lengths has each value's length as 4
// little-endian bytes. It returns the rest of data, or false if data is too short.
func (v *Vector) SetConsecutive(lengths, data []byte) (rest []byte, ok bool) {
	views, total, longest := Of[View](v)[:len(lengths)/4], 0, uint32(0)
	for i := range views {
		n := binary.LittleEndian.Uint32(lengths[4*i:])
		total, longest = total+int(n), max(longest, n)
	}
	if total > len(data) {
		return nil, false
	}
	var all View
	if longest > inline && longest < Large {
		copy(v.heap.reserveLast(&all, total), data)
	}
	at := 0
	for i := range views {
		view, n := &views[i], int(binary.LittleEndian.Uint32(lengths[4*i:]))
		if n <= inline {
			view.hold(data[at : at+n])
		} else if longest >= Large {
			v.heap.put(view, data[at:at+n])
		} else {
			view.Len, view.Prefix, view.Buffer, view.Offset = uint32(n), [4]byte(data[at:]), all.Buffer, all.Offset+uint32(at)
		}
		at += n
	}
	return data[total:], true
}

// extend appends b to a view's value in place, if the value is at the end of its buffer and there is room.
func (h *Heap) extend(v *View, b []byte) bool {
	if v.Len <= inline {
		return false
	}
	buffer := h.buffers[v.Buffer]
	if int(v.Offset+v.Len) != len(buffer) || cap(buffer)-len(buffer) < len(b) {
		return false
	}
	h.buffers[v.Buffer] = append(buffer, b...)
	v.Len += uint32(len(b))
	h.size += len(b)
	return true
}

// adopt makes buffer the heap's only buffer, and returns a view of all of it. It is for a heap with a single value.
func (h *Heap) adopt(buffer []byte) (v View) {
	if len(buffer) <= inline {
		v.hold(buffer)
		return v
	}
	h.buffers, h.size, h.lent = append(h.buffers[:0], buffer), len(buffer), 0
	v.Len = uint32(len(buffer))
	copy(v.Prefix[:], buffer)
	return v
}

// Compare orders two rows' bytes as memcmp does, looking at the prefixes first.
func Compare(a *Vector, i int, b *Vector, j int) int {
	x, y := a.view(i), b.view(j)
	if p, q := binary.BigEndian.Uint32(x.Prefix[:]), binary.BigEndian.Uint32(y.Prefix[:]); p != q && x.Len >= 4 && y.Len >= 4 {
		if p < q {
			return -1
		}
		return 1
	}
	return bytes.Compare(a.heap.bytes(x), b.heap.bytes(y))
}

// Equal reports whether two rows have the same bytes.
func Equal(a *Vector, i int, b *Vector, j int) bool {
	x, y := a.view(i), b.view(j)
	if x.Len != y.Len || x.Prefix != y.Prefix {
		return false
	}
	return x.Len <= 4 || bytes.Equal(a.heap.bytes(x), b.heap.bytes(y))
}
