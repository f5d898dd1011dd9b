package parquet

import (
	"encoding/binary"
	"slices"

	"datapunk/ingest/format/decode"
	"datapunk/internal/budget"
	"datapunk/types/vector"
)

// plain reads values of a column that lie one behind the other.
type plain struct {
	of      *leaf
	data    []byte
	wanted  []bool // rows whose values are to be set, if they are set one by one; nil: all
	numbers []int64
	memory  *budget.Growth
}

// width is how many bytes a plain value takes at least, or 0 for those that plain does not read.
func (l *leaf) width() int {
	switch l.physical {
	case typeInt32, typeFloat, typeByteArray:
		return 4
	case typeInt64, typeDouble:
		return 8
	case typeFixedLenByteArray:
		return l.length
	case typeInt96:
		return 12
	}
	return 0
}

// values gives the next values to some rows.
func (p *plain) values(out *vector.Vector, rows []int32) error {
	data, width := p.data, p.of.width()
	if len(rows) > len(data)/width {
		return errRuns
	}
	if p.of.set.bytes != nil {
		return p.pieces(out, rows)
	}
	p.data = data[width*len(rows):]
	switch {
	case p.of.set.integer != nil:
		return p.converted(out, rows, data, width)
	case len(rows) > 0 && int(rows[len(rows)-1]-rows[0]) == len(rows)-1 && decode.LittleEndian: // no nulls in between
		if width == 4 {
			copy(decode.NativeBytes(vector.Of[uint32](out)[rows[0]:][:len(rows)]), data)
		} else {
			copy(decode.NativeBytes(vector.Of[uint64](out)[rows[0]:][:len(rows)]), data)
		}
	case width == 4:
		to := vector.Of[uint32](out)
		for k, i := range rows {
			to[i] = binary.LittleEndian.Uint32(data[4*k:])
		}
	default:
		to := vector.Of[uint64](out)
		for k, i := range rows {
			to[i] = binary.LittleEndian.Uint64(data[8*k:])
		}
	}
	return nil
}

// converted is values for whole numbers that are kept in another way here.
func (p *plain) converted(out *vector.Vector, rows []int32, data []byte, width int) error {
	p.numbers = slices.Grow(p.numbers[:0], len(rows))[:len(rows)]
	numbers := p.numbers
	if width == 4 {
		for k := range numbers {
			numbers[k] = int64(int32(binary.LittleEndian.Uint32(data[4*k : 4*k+4 : 4*k+4])))
		}
	} else if decode.LittleEndian {
		copy(decode.NativeBytes(numbers), data)
	} else {
		for k := range numbers {
			numbers[k] = int64(binary.LittleEndian.Uint64(data[8*k:]))
		}
	}
	if all := p.of.set.integers; all != nil && all(out, rows, numbers) {
		return nil
	}
	for k, i := range rows {
		if p.wanted == nil || p.wanted[i] {
			if err := p.of.set.integer(out, int(i), numbers[k]); err != nil {
				return err
			}
		}
	}
	return nil
}

// pieces is values for bytes. Each has its length before it, unless all have the same.
func (p *plain) pieces(out *vector.Vector, rows []int32) error {
	data, size, varies := p.data, p.of.width(), p.of.physical == typeByteArray
	copied := 0
	for _, i := range rows {
		if varies {
			if len(data) < 4 {
				return errRuns
			}
			size, data = int(binary.LittleEndian.Uint32(data)), data[4:]
		}
		if size > len(data) {
			return errRuns
		}
		if p.wanted == nil || p.wanted[i] {
			if copied += size + p.of.expansion; copied >= budget.Large {
				if err := p.memory.Add(copied); err != nil {
					return err
				}
				copied = 0
			}
			if err := p.of.set.bytes(out, int(i), data[:size]); err != nil {
				return err
			}
		}
		data = data[size:]
	}
	p.data = data
	return p.memory.Add(copied)
}
