// Package vector defines the columnar data on which operators and functions work. A Vector is a column of values, and a Batch
// is a set of rows as one Vector for each column.
//
// A Vector normally holds at most Size values, in the layout that types.Phys names: a Go slice for fixed-width values, and
// otherwise 16-byte views into a heap of bytes. The latter is Arrow's BinaryView layout, so results can be exported without a
// copy. Nulls are in a separate bitmap. A constant vector holds one value for all rows; any other vector is called flat.
//
// Invariants:
//
//	V1  A vector's owner may write it until it passes on the batch. From then on, nobody writes it until the
//	    owner refills it.
//	V2  The value of a null row is unspecified, but safe to read.
//	V3  A View points into its vector's heap, which is valid until the vector is reset. To keep a value
//	    longer, copy it.
//	V4  A constant numeric vector holds decimals, not scaled integers, so goroutines may share it.
//	V5  Rows with the same code in the same Dictionary have the same value, even in different vectors.
//	    A vector that has codes is not written until the next Init.
//	V6  The bytes of a value never change, so Set and Gather share large ones (see Heap).
//	V7  Only the rows that a count or a selection names are meaningful, also in Nulls (see AssumeRows).
package vector

import (
	"unsafe"

	"datapunk/internal/invariant"
	"datapunk/internal/threshold"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/numeric"
)

// Size is the number of rows in a full batch.
const Size = threshold.BatchRows

// Vector is one column of values.
type Vector struct {
	Type  *types.Type
	Const bool   // the value at index 0 applies to every row
	Nulls Bitmap // set bits are nulls; nil means none

	phys  types.Phys
	form  form           // of a numeric column
	scale uint16         // of short
	data  unsafe.Pointer // the first value
	cap   int            // capacity, in values
	heap  Heap           // bytes of views longer than 12
	short []int64        // the values of a scaled column
	codes *codes         // dictionary codes; nil if it never had any
}

// New makes a vector for up to n values of a type.
func New(t *types.Type, n int) *Vector {
	var v *Vector
	if n == 1 && t.Phys != types.Numeric {
		v = single(t.Phys)
	} else {
		v = &Vector{}
	}
	v.Init(t, n)
	return v
}

// single allocates a vector together with the space for one value. Row-at-a-time code creates many of these.
func single(phys types.Phys) *Vector {
	switch phys {
	case types.Bytes:
		s := new(struct {
			Vector
			view   View
			buffer [1][]byte
		})
		s.phys, s.cap, s.data, s.heap.buffers = phys, 1, unsafe.Pointer(&s.view), s.buffer[:0]
		return &s.Vector
	case types.Numeric:
		s := new(struct {
			Vector
			value numeric.Decimal
		})
		s.phys, s.cap, s.data = phys, 1, unsafe.Pointer(&s.value)
		return &s.Vector
	}
	s := new(struct {
		Vector
		value datetime.Interval // the widest of the others
	})
	s.phys, s.cap, s.data = phys, 1, unsafe.Pointer(&s.value)
	return &s.Vector
}

// Init makes v an empty, flat vector without nulls for up to n values,
// reusing its memory where the layout allows.
func (v *Vector) Init(t *types.Type, n int) {
	v.Type, v.Const = t, false
	v.Nulls = v.Nulls[:0:cap(v.Nulls)]
	if v.codes != nil {
		v.codes.of = nil
	}
	if invariant.Enabled {
		v.poison()
	}
	stale := v.heap.reset()
	if t.Phys == types.Numeric {
		v.form, v.heap.size = open, 0
	} else {
		v.form = decimals
	}
	if v.phys == t.Phys && v.cap >= n && (v.data != nil || v.form == open) {
		if stale && t.Phys == types.Bytes { // V2: the values of null rows must be safe to read
			clear(Of[View](v))
		}
		return
	}
	if v.phys == t.Phys { // grow geometrically, for batches of increasing size
		n = max(n, min(2*v.cap, Size))
	}
	n = max(n, 1)
	v.phys, v.cap = t.Phys, n
	switch t.Phys {
	case types.Bool:
		v.data = allocate[bool](n)
	case types.Int16:
		v.data = allocate[int16](n)
	case types.Int32:
		v.data = allocate[int32](n)
	case types.Int64:
		v.data = allocate[int64](n)
	case types.Float32:
		v.data = allocate[float32](n)
	case types.Float64:
		v.data = allocate[float64](n)
	case types.Numeric: // allocated once the encoding is known
		v.data = nil
	case types.Interval:
		v.data = allocate[datetime.Interval](n)
	case types.TimeTZ:
		v.data = allocate[datetime.TimeTZ](n)
	case types.Bytes:
		v.data = allocate[View](n)
	default: // Void has no values, only nulls
		v.data = allocate[bool](n)
	}
}

func allocate[T any](n int) unsafe.Pointer {
	return unsafe.Pointer(unsafe.SliceData(make([]T, n)))
}

// Phys returns the physical layout of the values.
func (v *Vector) Phys() types.Phys { return v.phys }

// Cap returns the number of values that the vector has room for.
func (v *Vector) Cap() int { return v.cap }

// Grow makes room for n values, keeping those there.
func (v *Vector) Grow(n int) {
	if n <= v.cap {
		return
	}
	if v.phys == types.Numeric {
		v.growNumbers(n)
		return
	}
	old := *v
	v.data, v.cap = nil, 0
	nulls, heap := v.Nulls, v.heap
	v.heap = Heap{}
	v.Init(old.Type, max(n, 2*old.cap))
	v.Nulls, v.heap, v.Const = nulls, heap, old.Const
	switch v.phys {
	case types.Bool, types.Void:
		copy(Of[bool](v), Of[bool](&old))
	case types.Int16:
		copy(Of[int16](v), Of[int16](&old))
	case types.Int32, types.Float32:
		copy(Of[int32](v), Of[int32](&old))
	case types.Int64, types.Float64:
		copy(Of[int64](v), Of[int64](&old))
	case types.Interval:
		copy(Of[datetime.Interval](v), Of[datetime.Interval](&old))
	case types.TimeTZ:
		copy(Of[datetime.TimeTZ](v), Of[datetime.TimeTZ](&old))
	case types.Bytes:
		copy(Of[View](v), Of[View](&old))
	}
}

// Of returns the values as a slice of T, which must have the size of the layout's Go type. In a constant vector only index 0 is
// meaningful. A scaled numeric vector is first converted to decimals.
func Of[T any](v *Vector) []T {
	if v.form != decimals {
		v.widen()
	}
	return unsafe.Slice((*T)(v.data), v.cap)
}

// Index returns the index of row i's value, which is 0 in a constant vector.
func (v *Vector) Index(i int) int {
	if v.Const {
		return 0
	}
	return i
}

// Mask is all ones for a flat vector and 0 for a constant one: values[i&mask] is
// row i's value, without a branch.
func (v *Vector) Mask() int {
	if v.Const {
		return 0
	}
	return -1
}

// Null reports whether row i is null.
func (v *Vector) Null(i int) bool { return v.Nulls.Get(v.Index(i)) }

// SetNull makes row i null.
func (v *Vector) SetNull(i int) { v.Nulls.Set(i) }

// view returns the View of row i. It avoids Of, so that its callers are small enough to be inlined.
func (v *Vector) view(i int) *View {
	if v.Const {
		i = 0
	}
	return &unsafe.Slice((*View)(v.data), v.cap)[i]
}

// Bytes returns row i's bytes, which must not be written (V3).
func (v *Vector) Bytes(i int) []byte { return v.heap.bytes(v.view(i)) }

// Len returns the length of row i in bytes.
func (v *Vector) Len(i int) int { return int(v.view(i).Len) }

// String returns row i's bytes as a string that lives as long as the heap (V3).
func (v *Vector) String(i int) string {
	b := v.Bytes(i)
	return unsafe.String(unsafe.SliceData(b), len(b))
}

// SetBytes copies b into row i.
func (v *Vector) SetBytes(i int, b []byte) { v.heap.put(&Of[View](v)[i], b) }

// SetString copies s into row i.
func (v *Vector) SetString(i int, s string) {
	v.heap.put(&Of[View](v)[i], unsafe.Slice(unsafe.StringData(s), len(s)))
}

// SetConcatenated sets row i to the concatenation of a and b, which must not point into v.
func (v *Vector) SetConcatenated(i int, a, b []byte) {
	view := &Of[View](v)[i]
	place := v.heap.reserve(view, len(a)+len(b))
	copy(place[copy(place, a):], b)
	if len(place) > inline {
		copy(view.Prefix[:], place)
	}
}

// Fill reserves n bytes for row i, and calls write to fill them.
func (v *Vector) Fill(i, n int, write func(place []byte) error) error {
	view := &Of[View](v)[i]
	place := v.heap.reserve(view, n)
	err := write(place)
	if n > inline {
		copy(view.Prefix[:], place)
	}
	return err
}

// Extend appends b, which may point into v, to row i. The vector must have no other row. The cost of copying is amortized, as
// for append.
func (v *Vector) Extend(i int, b []byte) {
	view := &Of[View](v)[i]
	if v.heap.extend(view, b) {
		return
	}
	old := v.heap.bytes(view)
	buffer := make([]byte, len(old)+len(b), 2*(len(old)+len(b)))
	copy(buffer[copy(buffer, old):], b)
	*view = v.heap.adopt(buffer)
}

// HeapBytes returns the memory used by out-of-line strings, or by the large numerics that Set and Gather have copied.
func (v *Vector) HeapBytes() int { return v.heap.size }

// LentBytes returns the size of the buffers that the vector borrows, for example from a scan.
func (v *Vector) LentBytes() (n int) {
	for _, b := range v.heap.buffers[:v.heap.lent] {
		n += len(b)
	}
	return n
}

// NewConst returns a constant vector with a copy of row i of v.
func NewConst(v *Vector, i int) *Vector {
	c := single(v.Type.Phys)
	c.Type, c.form = v.Type, decimals // V4
	c.Set(0, v, i)
	c.Const = true
	return c
}

// InitConst is NewConst in the memory of v.
func (v *Vector) InitConst(src *Vector, i int) {
	if v.Init(src.Type, 1); v.phys == types.Numeric {
		v.widen() // V4
	}
	v.Set(0, src, i)
	v.Const = true
}

// Slice returns the rows [from, to) of a flat vector; from must be a multiple of 64. The result shares v's memory, and must not
// be written or reset.
func (v *Vector) Slice(from, to int) Vector {
	s := Vector{Type: v.Type, phys: v.phys, form: v.form, scale: v.scale, cap: to - from, heap: v.heap}
	s.Nulls = v.Nulls[min(from/64, len(v.Nulls)):min((to+63)/64, len(v.Nulls))]
	s.heap.size = v.heap.size / v.cap * s.cap
	switch v.form {
	case decimals:
		s.data = unsafe.Add(v.data, uintptr(from)*widths[v.phys])
	case scaled:
		s.short = v.short[from:to]
	}
	return s
}

// widths has the size in bytes of a value in each layout.
var widths = [...]uintptr{types.Void: 1, types.Bool: 1, types.Int16: 2, types.Int32: 4, types.Int64: 8, types.Float32: 4, types.Float64: 8,
	types.Numeric: unsafe.Sizeof(numeric.Decimal{}), types.Interval: unsafe.Sizeof(datetime.Interval{}), types.TimeTZ: unsafe.Sizeof(datetime.TimeTZ{}),
	types.Bytes: unsafe.Sizeof(View{})}

// NullConst makes a constant null.
func NullConst(t *types.Type) *Vector {
	c := New(t, 1)
	c.SetNull(0)
	c.Const = true
	return c
}

// Value returns a constant vector for a Go value of the layout's type.
func Value[T any](t *types.Type, value T) *Vector {
	c := New(t, 1)
	c.Const = true
	switch x := any(value).(type) {
	case string:
		c.SetString(0, x)
	case []byte:
		c.SetBytes(0, x)
	default:
		Of[T](c)[0] = value
	}
	return c
}

// Set copies row j of src, which has the same layout, to row i of v.
func (v *Vector) Set(i int, src *Vector, j int) {
	j = src.Index(j)
	if src.Nulls.Get(j) {
		v.Nulls.Set(i)
		return
	}
	v.Nulls.Clear(i)
	switch v.phys {
	case types.Bool:
		Of[bool](v)[i] = Of[bool](src)[j]
	case types.Int16:
		Of[int16](v)[i] = Of[int16](src)[j]
	case types.Int32, types.Float32:
		Of[int32](v)[i] = Of[int32](src)[j]
	case types.Int64, types.Float64:
		Of[int64](v)[i] = Of[int64](src)[j]
	case types.Numeric:
		if src.form == scaled {
			v.SetScaled(i, src.short[j], int(src.scale))
		} else {
			d := Of[numeric.Decimal](src)[j]
			Of[numeric.Decimal](v)[i] = d
			v.heap.size += d.HeapBytes()
		}
	case types.Interval:
		Of[datetime.Interval](v)[i] = Of[datetime.Interval](src)[j]
	case types.TimeTZ:
		Of[datetime.TimeTZ](v)[i] = Of[datetime.TimeTZ](src)[j]
	case types.Bytes:
		if to, from := &Of[View](v)[i], &Of[View](src)[j]; from.Len < Large {
			v.heap.put(to, src.heap.bytes(from))
		} else {
			v.heap.assign(to, &src.heap, from)
		}
	}
}

// Gather copies the rows of src named by rows to v's rows at, at+1, …. A row of
// -1 gives a null. v must have room.
func (v *Vector) Gather(at int, src *Vector, rows []int32) {
	v.AssumeRoom(at+len(rows), Uncoded)
	src.AssumeRows(rows, 0)
	mask := src.Mask()
	if len(src.Nulls) > 0 || !IsSequence(rows) && anyBelowZero(rows) {
		v.Nulls.gather(at, src.Nulls, rows, mask)
	} else if len(v.Nulls) > 0 {
		v.Nulls.clearRange(at, len(rows))
	}
	switch v.phys {
	case types.Bool:
		gather[bool](v, at, src, rows, mask)
	case types.Int16:
		gather[int16](v, at, src, rows, mask)
	case types.Int32, types.Float32:
		gather[int32](v, at, src, rows, mask)
	case types.Int64, types.Float64:
		gather[int64](v, at, src, rows, mask)
	case types.Numeric:
		v.gatherNumbers(at, src, rows, mask)
	case types.Interval:
		gather[datetime.Interval](v, at, src, rows, mask)
	case types.TimeTZ:
		gather[datetime.TimeTZ](v, at, src, rows, mask)
	case types.Bytes:
		views, from := Of[View](v), Of[View](src)
		if d, codes := src.Codes(); d != nil && d.Len <= threshold.GatherDictionaryValues && len(rows) > d.Len && len(src.Nulls) == 0 && !anyBelowZero(rows) {
			v.gatherCoded(views[at:], src, codes, rows)
			return
		}
		for k, r := range rows {
			if r < 0 || len(src.Nulls) > 0 && src.Nulls.Get(int(r)&mask) {
				views[at+k] = View{}
				continue
			}
			view := &from[int(r)&mask]
			if view.Len <= inline {
				views[at+k] = *view
			} else if view.Len >= Large {
				v.heap.assign(&views[at+k], &src.heap, view)
			} else if k > 0 && r == rows[k-1] { // a join repeats a row for each of its matches
				views[at+k] = views[at+k-1]
			} else {
				v.heap.put(&views[at+k], src.heap.bytes(view))
			}
		}
	}
}

func gather[T any](v *Vector, at int, src *Vector, rows []int32, mask int) {
	gatherValues(Of[T](v)[at:], Of[T](src), rows, mask)
}

func gatherValues[T any](to, from []T, rows []int32, mask int) {
	if to = to[:len(rows)]; mask != 0 && IsSequence(rows) {
		copy(to, from[:len(rows)])
		return
	}
	for k, r := range rows {
		if r >= 0 {
			to[k] = from[int(r)&mask]
		}
	}
}

// SetRows copies the given rows of src to the same rows of v.
func (v *Vector) SetRows(src *Vector, rows []int32) {
	switch {
	case src.Const && src.Null(0):
		for _, i := range rows {
			v.Nulls.Set(int(i))
		}
		return
	case v.phys == types.Int32:
		setRows(Of[int32](v), Of[int32](src), rows, src.Mask())
	case v.phys == types.Int64 || v.phys == types.Float64:
		setRows(Of[int64](v), Of[int64](src), rows, src.Mask())
	case src.form == scaled && v.Scale(int(src.scale)) != nil:
		setRows(v.short, src.short, rows, src.Mask())
	case src.form == scaled:
		to, mask := Of[numeric.Decimal](v), src.Mask()
		for _, i := range rows {
			to[i] = numeric.FromScaled(src.short[int(i)&mask], int(src.scale))
		}
	case src.Const && len(rows) > 1 && v.phys == types.Bytes && src.Len(0) < Large:
		v.Set(int(rows[0]), src, 0)
		views := Of[View](v)
		for _, i := range rows[1:] {
			views[i] = views[rows[0]]
		}
	case src.Const && v.phys == types.Numeric && Of[numeric.Decimal](src)[0].HeapBytes() == 0:
		setRows(Of[numeric.Decimal](v), Of[numeric.Decimal](src), rows, 0)
	default:
		for _, i := range rows {
			v.Set(int(i), src, int(i))
		}
		return
	}
	if len(src.Nulls)+len(v.Nulls) == 0 {
		return
	}
	for _, i := range rows {
		if src.Null(int(i)) {
			v.Nulls.Set(int(i))
		} else {
			v.Nulls.Clear(int(i))
		}
	}
}

func setRows[T any](to, from []T, rows []int32, mask int) {
	for _, i := range rows {
		to[i] = from[int(i)&mask]
	}
}
