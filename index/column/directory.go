package column

import (
	"bytes"
	"encoding/binary"
	"math"

	"datapunk/kv"
	"datapunk/types"
)

// content is what a compressed storage holds.
type content byte

const (
	indexEntries content = 1 + iota
	keyedRows
	numberedRows
)

// The blocks of a compressed segment besides its columns, which count from 1. Block 0 has its keys.
const (
	entryValues = 1 // of an index; it is stored with the keys
	xminBlock   = 0xfffd
	numberBlock = 0xfffe
)

// Summary describes the segments of a compressed storage.
type Summary struct {
	Rows     int64
	RawBytes int64        // of their keys and values before compression
	Bytes    int64        // after it
	Made     kv.Timestamp // about when
}

// directory lists the segments of a compressed storage, and has all that is needed to decode them without the catalog.
type directory struct {
	Summary
	content  content
	columns  []*types.Type // that stand for the layouts of the table's columns
	dropped  []bool
	segments []Segment
	last     [][]byte // the last key of each segment
	starts   []int64  // the number of its first row
}

// layouts has a type for each types.Phys that a column can have. The position, from 1, is stored.
var layouts = []*types.Type{types.BoolType, types.Int2, types.Int4, types.Int8, types.Builtin(types.OIDFloat4), types.Builtin(types.OIDFloat8),
	types.Builtin(types.OIDNumeric), types.IntervalType, types.Builtin(types.OIDTimetz), types.Bytea}

const droppedBit = 0x80

func layoutOf(t *types.Type) byte {
	for i, l := range layouts {
		if l.Phys == t.Phys {
			return byte(i + 1)
		}
	}
	return byte(len(layouts)) // it has no fixed width
}

// spareDirectoryKey is the key of a copy of the directory, at the other end of the segments, for a salvage.
func spareDirectoryKey(id kv.StorageID) []byte { return kv.SegmentPrefix(nil, id) }

func (d *directory) add(s Segment, last []byte) {
	d.segments, d.last, d.starts = append(d.segments, s), append(d.last, last), append(d.starts, d.Rows)
	d.Rows += int64(s.Rows)
}

func (d *directory) encode() []byte {
	out := binary.AppendUvarint([]byte{byte(d.content)}, uint64(d.Made))
	for _, x := range []int64{d.RawBytes, d.Bytes, int64(len(d.columns))} {
		out = binary.AppendUvarint(out, uint64(x))
	}
	for i, t := range d.columns {
		if out = append(out, layoutOf(t)); d.dropped[i] {
			out[len(out)-1] |= droppedBit
		}
	}
	for i, s := range d.segments {
		out = binary.AppendUvarint(binary.AppendUvarint(out, uint64(s.Number)), uint64(s.Rows))
		out = appendSized(appendSized(out, s.First), d.last[i])
	}
	return out
}

func decodeDirectory(id kv.StorageID, value []byte) (*directory, error) {
	r := coldReader{rest: bytes.Clone(value)}
	d := &directory{content: content(r.byte())}
	d.Made, d.RawBytes, d.Bytes = kv.Timestamp(r.number()), int64(r.number()), int64(r.number())
	for _, b := range r.sized() {
		layout := int(b &^ droppedBit)
		if layout == 0 || layout > len(layouts) {
			return nil, kv.ErrCorrupt
		}
		d.columns, d.dropped = append(d.columns, layouts[layout-1]), append(d.dropped, b&droppedBit != 0)
	}
	for len(r.rest) > 0 && !r.bad {
		number, rows := r.number(), r.number()
		r.bad = r.bad || number > math.MaxInt32 || rows == 0 || rows > Rows
		s := Segment{Storage: id, Number: int(number), Rows: int(rows), First: r.sized(), Columns: len(d.columns), compressed: true}
		d.add(s, r.sized())
	}
	if r.bad || d.content < indexEntries || d.content > numberedRows {
		return nil, kv.ErrCorrupt
	}
	return d, nil
}

// readDirectory returns nil if there is none under the key.
func readDirectory(values kv.OverflowReader, id kv.StorageID, key []byte) (d *directory, err error) {
	_, err = values.ReadOverflow(key, func(value []byte) (err error) {
		d, err = decodeDirectory(id, value)
		return err
	})
	return d, err
}

// blocks lists those that each segment has.
func (d *directory) blocks() []int {
	list := []int{0}
	for i, dropped := range d.dropped {
		if !dropped {
			list = append(list, i+1)
		}
	}
	if d.content == keyedRows {
		return append(list, xminBlock, numberBlock)
	} else if d.content == numberedRows {
		return append(list, xminBlock)
	}
	return list
}

// ReadSummary returns a zero Summary for a storage that is neither compressed nor a fork of a compressed one. For a distributed
// table it adds up those of the groups.
func ReadSummary(values kv.OverflowReader, id kv.StorageID) (total Summary, err error) {
	_, err = values.ReadOverflow(kv.DirectoryKey(id), func(value []byte) error {
		d, err := decodeDirectory(id, value)
		if err == nil {
			total = Summary{total.Rows + d.Rows, total.RawBytes + d.RawBytes, total.Bytes + d.Bytes, max(total.Made, d.Made)}
		}
		return err
	})
	return total, err
}

// LoadedRows returns the number of rows that a key and value of a table's load stand for.
func LoadedRows(key, value []byte) int64 {
	if len(key) <= kv.StorageLen || key[kv.StorageLen] != 0xff {
		return 1
	} else if !kv.IsDirectoryKey(key) {
		return 0
	} else if d, err := decodeDirectory(0, value); err == nil {
		return d.Rows
	}
	return 0
}

// CopySegments gives add the keys and values that make another storage a copy of a storage's segments. It reports whether there are any.
func CopySegments(values kv.OverflowReader, from, to kv.StorageID, add func(key, value []byte) error) (bool, error) {
	d, err := readDirectory(values, from, kv.DirectoryKey(from))
	if d == nil {
		return false, err
	}
	if err := add(spareDirectoryKey(to), d.encode()); err != nil {
		return true, err
	}
	for _, s := range d.segments {
		target := s
		target.Storage = to
		for _, block := range d.blocks() {
			if err := s.readBlock(values, block, func(value []byte) error { return add(target.place(nil, block), value) }); err != nil {
				return true, err
			}
		}
	}
	return true, add(kv.DirectoryKey(to), d.encode())
}

// readBlock calls use with a stored block of a compressed segment.
func (s *Segment) readBlock(values kv.OverflowReader, block int, use func([]byte) error) error {
	found, err := values.ReadOverflow(s.place(nil, block), use)
	if err == nil && !found {
		return kv.ErrCorrupt
	}
	return err
}
