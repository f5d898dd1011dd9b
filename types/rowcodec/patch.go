package rowcodec

import (
	"encoding/binary"
	"slices"

	"datapunk/types"
	"datapunk/types/vector"
)

// Patchable reports whether Patch accepts a row: it has all of the table's columns, no pointers, and nulls in the dropped
// columns (from 0).
func (c *Codec) Patchable(row []byte, dropped []int) bool {
	_, body := c.layout(len(c.columns))
	return len(row) >= body && int(binary.LittleEndian.Uint16(row[12:])) == len(c.columns) &&
		!slices.ContainsFunc(dropped, func(k int) bool { return row[headerSize+k/8]&(1<<(k%8)) == 0 })
}

// Patch returns what Encode would for a row that differs from the patchable row old only in the columns with the given numbers
// (from 1). It reads only those elements of cols, and builds the result in buffer. ok is false if old is corrupt.
func (c *Codec) Patch(buffer []byte, h Header, old []byte, numbers []int16, cols []*vector.Vector, i int) (row []byte, ok bool) {
	row = append(buffer[:0], old...)
	binary.LittleEndian.PutUint32(row, h.XMin)
	Renumber(row, h.Number)
	fixed := headerSize + (len(c.columns)+7)/8
	ends, body := c.layout(len(c.columns))
	for _, number := range numbers {
		k := int(number) - 1
		v, slot := cols[k], c.slots[k]
		null := v.Null(i)
		if row[headerSize+k/8] &^= 1 << (k % 8); null {
			row[headerSize+k/8] |= 1 << (k % 8)
		}
		if slot >= 0 {
			place := row[fixed+slot : fixed+c.fixed[k+1]]
			if clear(place); !null {
				putFixed(place, v, v.Index(i))
			}
			continue
		}
		var value []byte
		switch {
		case null:
		case v.Phys() == types.Numeric:
			value = appendNumeric(make([]byte, 0, 32), v, i)
		default:
			value = v.Bytes(i)
		}
		at, start := ends+4*^slot, 0
		if at > ends {
			start = int(binary.LittleEndian.Uint32(row[at-4:]))
		}
		end := int(binary.LittleEndian.Uint32(row[at:]))
		if start > end || end > len(row)-body {
			return nil, false
		}
		row = slices.Replace(row, body+start, body+end, value...)
		for growth := len(value) - (end - start); growth != 0 && at < body; at += 4 {
			binary.LittleEndian.PutUint32(row[at:], binary.LittleEndian.Uint32(row[at:])+uint32(growth))
		}
	}
	return row, true
}
