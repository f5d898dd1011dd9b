package rowcodec

import (
	"encoding/binary"
	"math"

	"datapunk/types"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// DecodeColumn decodes column k of the selected rows into the same rows of out. It appends to rest the rows that need the
// general Decode: nulls, rows older than the column, out-of-line values and corrupt rows. Most rows of a table have the same
// columns, so the value's offset is computed once.
func (c *Codec) DecodeColumn(rows [][]byte, sel []int32, k int, out *vector.Vector, rest []int32) []int32 {
	if len(sel) == 0 {
		return rest
	}
	first := rows[sel[0]]
	if len(first) < headerSize {
		return append(rest, sel...)
	}
	n, mask := columnCount(first)
	if k >= n || n > len(c.columns) {
		return append(rest, sel...)
	}
	fixed := headerSize + (n+7)/8
	f := field{columns: binary.LittleEndian.Uint16(first[12:]), mask: mask, null: headerSize + k/8, bit: 1 << (k % 8), ends: fixed + c.fixed[n]}
	f.body = f.ends + 4*c.variable[n]
	slot := c.slots[k]
	if slot < 0 {
		f.place = ^slot
		if out.Phys() == types.Numeric {
			return f.numbers(rows, sel, out, rest)
		}
		for _, i := range sel {
			if b, ok := f.bytes(rows[i]); ok {
				out.SetBytes(int(i), b)
			} else {
				rest = append(rest, i)
			}
		}
		return rest
	}
	f.place = fixed + slot
	switch out.Phys() {
	case types.Int16:
		return read(f, rows, sel, out, rest, func(b []byte) int16 { return int16(binary.LittleEndian.Uint16(b)) })
	case types.Int32:
		return read(f, rows, sel, out, rest, func(b []byte) int32 { return int32(binary.LittleEndian.Uint32(b)) })
	case types.Int64:
		return read(f, rows, sel, out, rest, func(b []byte) int64 { return int64(binary.LittleEndian.Uint64(b)) })
	case types.Float64:
		return read(f, rows, sel, out, rest, func(b []byte) float64 { return math.Float64frombits(binary.LittleEndian.Uint64(b)) })
	}
	return append(rest, sel...)
}

// field is the location of a column in rows with a given number of columns.
type field struct {
	columns           uint16
	mask              uint32 // of end offsets
	null              int    // byte of the bitmap
	bit               byte
	ends, body, place int // place is the offset of a fixed-width value, or else the index among the variable-width ones
}

// has reports whether a row has a value there.
func (f *field) has(row []byte) bool {
	return len(row) >= f.body && binary.LittleEndian.Uint16(row[12:]) == f.columns && row[f.null]&f.bit == 0
}

func read[T any](f field, rows [][]byte, sel []int32, out *vector.Vector, rest []int32, value func([]byte) T) []int32 {
	values := vector.Of[T](out)
	for _, i := range sel {
		if row := rows[i]; f.has(row) {
			values[i] = value(row[f.place:])
		} else {
			rest = append(rest, i)
		}
	}
	return rest
}

// bytes returns the value of a variable-width column.
func (f *field) bytes(row []byte) ([]byte, bool) {
	if !f.has(row) {
		return nil, false
	}
	start, at := uint32(0), f.ends+4*f.place
	if f.place > 0 {
		start = binary.LittleEndian.Uint32(row[at-4:]) & f.mask
	}
	end := binary.LittleEndian.Uint32(row[at:])
	if start > end || int(end) > len(row)-f.body {
		return nil, false
	}
	return row[f.body+int(start) : f.body+int(end)], true
}

// numbers keeps the numbers scaled as long as they have one scale.
func (f *field) numbers(rows [][]byte, sel []int32, out *vector.Vector, rest []int32) []int32 {
	values, scale, short := out.Scaled()
	for _, i := range sel {
		b, ok := f.bytes(rows[i])
		if !ok {
			rest = append(rest, i)
			continue
		}
		x, s, ok := numeric.DecodeScaled(b)
		switch {
		case !ok:
			rest = append(rest, i)
		case short && s == scale:
			values[i] = x
		default:
			out.SetScaled(int(i), x, s)
			values, scale, short = out.Scaled()
		}
	}
	return rest
}
