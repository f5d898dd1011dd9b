package inverted

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"
	"strings"

	"datapunk/kv"
	"datapunk/types/vector"
)

// segment describes the posting lists of some rows. One tree has the row keys, and the place of a key in it is the row's
// ordinal. The other has each term's ordinals, in chunks. Only the bitmap of deleted rows ever changes.
type segment struct {
	id        uint64
	fanout    int
	rows      int
	leaves    int // of the posting lists
	bytes     int
	deleted   int   // rows
	deletedAt int64 // when the first of them was deleted, in Unix seconds
}

// bitmapRows is the number of rows in one block of the bitmap.
func (s *segment) bitmapRows() int { return 128 * s.fanout }

func (s *segment) liveBytes() int {
	return int(int64(s.bytes) * int64(s.rows-s.deleted) / int64(s.rows))
}

// ordinalLen is the length of the ordinal that follows the term in the key of a chunk.
const ordinalLen = 4

// segmentWriter gets all row keys in order, and then all terms.
type segmentWriter struct {
	segment
	keys, postings treeWriter
	key, value     []byte
}

func (x *Lists) newSegmentWriter(m *manifest, put putter) *segmentWriter {
	m.nextSegment++
	return &segmentWriter{segment: segment{id: m.nextSegment, fanout: x.fanout},
		keys:     treeWriter{x: x, put: put, segment: m.nextSegment, part: partRows},
		postings: treeWriter{x: x, put: put, segment: m.nextSegment, part: partPostings}}
}

func (w *segmentWriter) addRow(key []byte) error {
	w.rows++
	return w.keys.add(key, nil)
}

func (w *segmentWriter) endRows() error {
	_, err := w.keys.finish()
	return err
}

// addTerm takes ascending ordinals. A chunk has its last one in the key, and the differences to the earlier ones in the value.
func (w *segmentWriter) addTerm(term []byte, ordinals []int32) error {
	for len(ordinals) > 0 {
		n := min(len(ordinals), w.postings.x.chunkRows)
		w.key, w.value = binary.BigEndian.AppendUint32(append(w.key[:0], term...), uint32(ordinals[n-1])), w.value[:0]
		for i := n - 1; i > 0; i-- {
			w.value = binary.AppendUvarint(w.value, uint64(ordinals[i]-ordinals[i-1]))
		}
		if err := w.postings.add(w.key, w.value); err != nil {
			return err
		}
		ordinals = ordinals[n:]
	}
	return nil
}

// finish adds the segment to a manifest, unless it is empty.
func (w *segmentWriter) finish(m *manifest) (err error) {
	if w.leaves, err = w.postings.finish(); w.rows > 0 {
		w.bytes = w.keys.bytes + w.postings.bytes
		m.segments = append(m.segments, w.segment)
	}
	return err
}

// addSegment inverts the terms of some rows, which it sorts.
func (x *Lists) addSegment(ctx context.Context, m *manifest, rows []rowTerms, put putter) (err error) {
	if len(rows) == 0 {
		return nil
	}
	slices.SortFunc(rows, func(a, b rowTerms) int { return bytes.Compare(a.row, b.row) })
	type list struct {
		term       string
		start, end int32 // in ordinals
	}
	var (
		lists   []list
		numbers = map[string]int32{} // places in lists
		used    []int32              // those of each row's terms
		ends    = make([]int, len(rows))
		terms   [][]byte
	)
	w := x.newSegmentWriter(m, put)
	for i, r := range rows {
		if terms, err = splitTerms(terms[:0], r.terms); err != nil {
			return err
		}
		for _, t := range terms {
			n, known := numbers[string(t)]
			if !known {
				n, lists = int32(len(lists)), append(lists, list{term: string(t)})
				numbers[lists[n].term] = n
			}
			lists[n].end++
			if used = append(used, n); len(used)%(64*vector.Size) == 0 && ctx.Err() != nil {
				return ctx.Err()
			}
		}
		ends[i] = len(used)
		if err := w.addRow(r.row); err != nil {
			return err
		}
	}
	if err := w.endRows(); err != nil {
		return err
	}
	total := int32(0)
	for i := range lists {
		l := &lists[i]
		l.start, l.end, total = total, total, total+l.end
	}
	ordinals, row := make([]int32, total), 0
	for i, n := range used {
		for i >= ends[row] {
			row++
		}
		ordinals[lists[n].end] = int32(row)
		lists[n].end++
	}
	slices.SortFunc(lists, func(a, b list) int { return strings.Compare(a.term, b.term) })
	var term []byte
	for _, l := range lists {
		term = append(term[:0], l.term...)
		if err := w.addTerm(term, ordinals[l.start:l.end]); err != nil {
			return err
		}
	}
	return w.finish(m)
}

// segmentReader is an opened segment.
type segmentReader struct {
	segment
	*blockReader
	keys, postings tree
	bitmap         []byte // the last block that was read
	bitmapNumber   int
	sought         []byte
}

func (r *blockReader) open(s segment) *segmentReader {
	return &segmentReader{segment: s, blockReader: r, bitmapNumber: -1,
		keys:     tree{blockReader: r, segment: s.id, part: partRows, fanout: s.fanout, leaves: ceilDiv(s.rows, s.fanout)},
		postings: tree{blockReader: r, segment: s.id, part: partPostings, fanout: s.fanout, leaves: s.leaves}}
}

// rowKey returns nil after the last row.
func (s *segmentReader) rowKey(ordinal int) []byte {
	if ordinal >= s.rows {
		return nil
	}
	key, _ := s.keys.at(position{ordinal / s.fanout, ordinal % s.fanout})
	return key
}

// find returns the ordinal of a row that is not deleted.
func (s *segmentReader) find(row []byte) (ordinal int, found bool) {
	p := s.keys.seek(row)
	key, _ := s.keys.at(p)
	ordinal = p.leaf*s.fanout + p.slot
	return ordinal, key != nil && bytes.Equal(key, row) && !s.isDeleted(ordinal)
}

func (s *segmentReader) isDeleted(ordinal int) bool {
	if s.deleted == 0 {
		return false
	}
	number, bit := ordinal/s.bitmapRows(), ordinal%s.bitmapRows()
	if number != s.bitmapNumber {
		s.bitmap, s.bitmapNumber = s.read(s.id, partDeleted, 0, number), number
	}
	return bit/8 < len(s.bitmap) && s.bitmap[bit/8]&(1<<(bit%8)) != 0
}

// seekChunk returns the position of a term's first chunk that ends at an ordinal or later, or else of the next term.
func (s *segmentReader) seekChunk(term []byte, ordinal int) position {
	s.sought = binary.BigEndian.AppendUint32(append(s.sought[:0], term...), uint32(ordinal))
	return s.postings.seek(s.sought)
}

// termAt returns nil outside the tree.
func (s *segmentReader) termAt(p position) []byte {
	key, _ := s.postings.at(p)
	if len(key) > ordinalLen {
		return key[:len(key)-ordinalLen]
	} else if key != nil {
		s.fail(kv.ErrCorrupt)
	}
	return nil
}

// appendChunk appends the ordinals of the chunk at a position that has a term, from the last to the first.
func (s *segmentReader) appendChunk(dst []int32, p position) []int32 {
	key, value := s.postings.at(p)
	if key == nil {
		return dst
	}
	ordinal := uint64(binary.BigEndian.Uint32(key[len(key)-ordinalLen:]))
	for dst = slices.Grow(dst, 1+len(value)); ordinal < uint64(s.rows); {
		if dst = append(dst, int32(ordinal)); len(value) == 0 {
			return dst
		}
		delta, used := uint64(value[0]), 1
		if delta >= 0x80 {
			if delta, used = binary.Uvarint(value); used <= 0 {
				break
			}
		}
		ordinal, value = ordinal-delta, value[used:]
	}
	s.fail(kv.ErrCorrupt)
	return dst
}
