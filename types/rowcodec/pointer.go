package rowcodec

import "encoding/binary"

// A row with pointers has hasPointers set in its column count, and isPointer in the end offset of each such column.
const (
	hasPointers = 1 << 15
	isPointer   = 1 << 31

	// MaxWithPointers is the length of the longest row that may have pointers.
	MaxWithPointers = isPointer - 1
)

// HasPointers reports whether a row has values stored out of line.
func HasPointers(row []byte) bool {
	return len(row) >= headerSize && binary.LittleEndian.Uint16(row[12:])&hasPointers != 0
}

// columnCount returns the number of columns in a row, and the mask of its end offsets.
func columnCount(row []byte) (n int, mask uint32) {
	count := uint32(binary.LittleEndian.Uint16(row[12:]))
	return int(count &^ hasPointers), ^((count & hasPointers) << 16)
}

// Field is the stored form of a column: a value, or a pointer that this package does not interpret.
type Field struct {
	Bytes   []byte
	Pointer bool
}

// layout returns where the end offsets and the bytes of a row of n columns begin.
func (c *Codec) layout(n int) (ends, body int) {
	ends = headerSize + (n+7)/8 + c.fixed[n]
	return ends, ends + 4*c.variable[n]
}

// Field returns column k of a row. It is empty if the column is null, missing or of fixed width. ok is false if the row is corrupt.
func (c *Codec) Field(row []byte, k int) (f Field, ok bool) {
	if len(row) < headerSize {
		return f, false
	}
	n, mask := columnCount(row)
	if n > len(c.columns) {
		return f, false
	}
	ends, body := c.layout(n)
	if k >= n || c.slots[k] >= 0 || len(row) < body {
		return f, len(row) >= body
	}
	at, start := ends+4*^c.slots[k], uint32(0)
	if at > ends {
		start = binary.LittleEndian.Uint32(row[at-4:]) & mask
	}
	flagged := binary.LittleEndian.Uint32(row[at:])
	end := flagged & mask
	if start > end || int(end) > len(row)-body {
		return f, false
	}
	return Field{row[body+int(start) : body+int(end)], end != flagged}, true
}

// Fields appends the Field of each column of the table.
func (c *Codec) Fields(dst []Field, row []byte) (_ []Field, ok bool) {
	for k := range c.columns {
		f, ok := c.Field(row, k)
		if !ok {
			return dst, false
		}
		dst = append(dst, f)
	}
	return dst, true
}

// Replace appends a copy of a row that Fields has accepted, with other contents of its variable-width columns.
func (c *Codec) Replace(dst, row []byte, fields []Field) []byte {
	n, _ := columnCount(row)
	ends, body := c.layout(n)
	start, count := len(dst), uint16(n)
	dst = append(dst, row[:body]...)
	for k, f := range fields[:n] {
		if c.slots[k] >= 0 {
			continue
		}
		dst = append(dst, f.Bytes...)
		end := uint32(len(dst) - start - body)
		if f.Pointer {
			end, count = end|isPointer, count|hasPointers
		}
		binary.LittleEndian.PutUint32(dst[start+ends+4*^c.slots[k]:], end)
	}
	binary.LittleEndian.PutUint16(dst[start+12:], count)
	return dst
}
