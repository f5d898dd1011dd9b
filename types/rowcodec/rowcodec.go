// Package rowcodec encodes a table's row as the value of its entry in the primary index.
//
//	| xmin u32 | row number u64 | columns u16 | null bitmap | fixed part | end offsets u32 … | bytes |
//
// Numbers are little-endian (docs/format/row.md). columns is the number of columns, including dropped ones, that the table had
// when the row was written; later columns are absent. The bitmap has one bit for each column. The fixed part has a slot for
// each fixed-width column, even if it is null, so a column's offset depends only on the descriptor. Each variable-width column
// has an end offset. Any column can thus be read without decoding the others.
package rowcodec

import (
	"encoding/binary"
	"math"

	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// Header is the fixed start of every row.
type Header struct {
	XMin   uint32 // transaction that wrote it
	Number uint64 // row number: ctid, and the key of a table without primary key
}

const headerSize = 4 + 8 + 2

// Codec encodes and decodes the rows of one table.
type Codec struct {
	columns []*types.Type
	slots   []int // a fixed-width column's offset in the fixed part, or else ^index among the variable-width ones
	// fixed[n] and variable[n] are the sizes for rows of the first n columns.
	fixed, variable []int
}

// New returns a codec for a table's columns by number. Dropped columns keep their slot, and are null in new rows.
func New(columns []*types.Type) *Codec {
	c := &Codec{columns: columns, slots: make([]int, len(columns)), fixed: make([]int, len(columns)+1), variable: make([]int, len(columns)+1)}
	for i, t := range columns {
		c.fixed[i+1], c.variable[i+1] = c.fixed[i], c.variable[i]
		if w := t.Phys.Width(); w > 0 {
			c.slots[i] = c.fixed[i]
			c.fixed[i+1] += w
		} else {
			c.slots[i] = ^c.variable[i]
			c.variable[i+1]++
		}
	}
	return c
}

// Encode appends row i of cols, one vector for each column by number; nil stands
// for null.
func (c *Codec) Encode(dst []byte, h Header, cols []*vector.Vector, i int) []byte {
	n := len(cols)
	dst = binary.LittleEndian.AppendUint32(dst, h.XMin)
	dst = binary.LittleEndian.AppendUint64(dst, h.Number)
	dst = binary.LittleEndian.AppendUint16(dst, uint16(n))
	nulls := len(dst)
	fixed := nulls + (n+7)/8
	ends := fixed + c.fixed[n]
	body := ends + 4*c.variable[n]
	for need := body - len(dst); need > 0; {
		step := min(need, len(zeros))
		dst = append(dst, zeros[:step]...)
		need -= step
	}
	for k, v := range cols {
		slot := c.slots[k]
		null := v == nil || v.Null(i)
		if null {
			dst[nulls+k/8] |= 1 << (k % 8)
		}
		if slot < 0 {
			if !null {
				if v.Phys() != types.Numeric {
					dst = append(dst, v.Bytes(i)...)
				} else {
					dst = appendNumeric(dst, v, i)
				}
			}
			binary.LittleEndian.PutUint32(dst[ends+4*(^slot):], uint32(len(dst)-body))
			continue
		}
		if null {
			continue
		}
		putFixed(dst[fixed+slot:], v, v.Index(i))
	}
	return dst
}

// putFixed writes value j of a fixed-width vector to its slot, which is zero.
func putFixed(place []byte, v *vector.Vector, j int) {
	switch v.Phys() {
	case types.Bool:
		if vector.Of[bool](v)[j] {
			place[0] = 1
		}
	case types.Int16:
		binary.LittleEndian.PutUint16(place, uint16(vector.Of[int16](v)[j]))
	case types.Int32:
		binary.LittleEndian.PutUint32(place, uint32(vector.Of[int32](v)[j]))
	case types.Int64:
		binary.LittleEndian.PutUint64(place, uint64(vector.Of[int64](v)[j]))
	case types.Float32:
		binary.LittleEndian.PutUint32(place, math.Float32bits(vector.Of[float32](v)[j]))
	case types.Float64:
		binary.LittleEndian.PutUint64(place, math.Float64bits(vector.Of[float64](v)[j]))
	case types.Interval:
		x := vector.Of[datetime.Interval](v)[j]
		binary.LittleEndian.PutUint64(place, uint64(x.Micros))
		binary.LittleEndian.PutUint32(place[8:], uint32(x.Days))
		binary.LittleEndian.PutUint32(place[12:], uint32(x.Months))
	case types.TimeTZ:
		x := vector.Of[datetime.TimeTZ](v)[j]
		binary.LittleEndian.PutUint64(place, uint64(x.Micros))
		binary.LittleEndian.PutUint32(place[8:], uint32(x.Zone))
	}
}

// appendNumeric appends the stored form of row i.
func appendNumeric(dst []byte, v *vector.Vector, i int) []byte {
	if values, scale, ok := v.Scaled(); ok {
		return numeric.AppendScaled(dst, values[v.Index(i)], scale)
	}
	return v.Number(i).AppendStorage(dst)
}

var zeros [512]byte

// ReadHeader reads a row's header.
func ReadHeader(row []byte) (Header, bool) {
	if len(row) < headerSize {
		return Header{}, false
	}
	return Header{binary.LittleEndian.Uint32(row), binary.LittleEndian.Uint64(row[4:])}, true
}

// Renumber gives a row another number, in place.
func Renumber(row []byte, number uint64) { binary.LittleEndian.PutUint64(row[4:], number) }

// Result is the outcome of Decode.
type Result uint8

// The results.
const (
	Value   Result = iota
	Null           // the null bit of the row is set in out
	Missing        // the row is older than the column
	Corrupt
	External // the value is stored out of line; Field returns the pointer
)

// Decode reads column k (from 0) of a row into row i of out. Bytes are copied.
func (c *Codec) Decode(row []byte, k int, out *vector.Vector, i int) Result {
	if len(row) < headerSize {
		return Corrupt
	}
	n, mask := columnCount(row)
	if k >= n {
		return Missing
	}
	if n > len(c.columns) {
		return Corrupt
	}
	bitmap := headerSize
	fixed := bitmap + (n+7)/8
	ends := fixed + c.fixed[n]
	body := ends + 4*c.variable[n]
	if len(row) < body {
		return Corrupt
	}
	if row[bitmap+k/8]&(1<<(k%8)) != 0 {
		out.SetNull(i)
		return Null
	}
	slot := c.slots[k]
	if slot < 0 {
		place := ^slot
		start := uint32(0)
		if place > 0 {
			start = binary.LittleEndian.Uint32(row[ends+4*place-4:]) & mask
		}
		end := binary.LittleEndian.Uint32(row[ends+4*place:])
		if end&mask != end {
			return External
		}
		if start > end || int(end) > len(row)-body {
			return Corrupt
		}
		b := row[body+int(start) : body+int(end)]
		if out.Phys() == types.Numeric {
			d, _, err := numeric.DecodeStorage(b)
			if err != nil {
				return Corrupt
			}
			vector.Of[numeric.Decimal](out)[i] = d
		} else {
			out.SetBytes(i, b)
		}
		return Value
	}
	place := row[fixed+slot:]
	switch out.Phys() {
	case types.Bool:
		vector.Of[bool](out)[i] = place[0] != 0
	case types.Int16:
		vector.Of[int16](out)[i] = int16(binary.LittleEndian.Uint16(place))
	case types.Int32, types.Float32:
		vector.Of[int32](out)[i] = int32(binary.LittleEndian.Uint32(place))
	case types.Int64, types.Float64:
		vector.Of[int64](out)[i] = int64(binary.LittleEndian.Uint64(place))
	case types.Interval:
		vector.Of[datetime.Interval](out)[i] = datetime.Interval{Micros: int64(binary.LittleEndian.Uint64(place)),
			Days: int32(binary.LittleEndian.Uint32(place[8:])), Months: int32(binary.LittleEndian.Uint32(place[12:]))}
	case types.TimeTZ:
		vector.Of[datetime.TimeTZ](out)[i] = datetime.TimeTZ{Micros: int64(binary.LittleEndian.Uint64(place)),
			Zone: int32(binary.LittleEndian.Uint32(place[8:]))}
	}
	return Value
}
