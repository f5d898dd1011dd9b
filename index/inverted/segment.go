package inverted

import (
	"bytes"
	"context"
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"slices"
	"sync"

	"datapunk/internal/abbrev"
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

// inverter has the memory in which addSegment inverts rows. It is reused, and has no pointers for the garbage collector to follow.
type inverter struct {
	text     []byte     // the distinct terms
	lists    []termList // one for each of them
	slots    []int32    // a hash table with open addressing: places in lists, plus one
	used     []int32    // the places of each row's terms
	ends     []int      // in used, for each row
	ordinals []int32
	order    []uint64
}

// termList locates a term and its rows.
type termList struct {
	from, to   uint32 // in text
	start, end int32  // in ordinals
}

var (
	inverters = sync.Pool{New: func() any { return new(inverter) }}
	termSeed  = maphash.MakeSeed()
)

func (v *inverter) release() {
	if cap(v.text)+4*cap(v.used) <= maxPooledBytes {
		inverters.Put(v)
	}
}

func (v *inverter) term(list int) []byte { return v.text[v.lists[list].from:v.lists[list].to] }

// slot returns the one that has a term, or the empty one for it.
func (v *inverter) slot(term []byte) *int32 {
	for i := maphash.Bytes(termSeed, term); ; i++ {
		if s := &v.slots[i&uint64(len(v.slots)-1)]; *s == 0 || bytes.Equal(v.term(int(*s-1)), term) {
			return s
		}
	}
}

// rehash gives the hash table a size that is a power of two.
func (v *inverter) rehash(size int) {
	v.slots = slices.Grow(v.slots[:0], size)[:size]
	clear(v.slots)
	for i := range v.lists {
		*v.slot(v.term(i)) = int32(i + 1)
	}
}

// add counts a term of the current row.
func (v *inverter) add(term []byte) {
	s := v.slot(term)
	if *s == 0 {
		v.lists = append(v.lists, termList{from: uint32(len(v.text)), to: uint32(len(v.text) + len(term))})
		v.text, *s = append(v.text, term...), int32(len(v.lists))
	}
	v.lists[*s-1].end++
	if v.used = append(v.used, *s-1); 2*len(v.lists) > len(v.slots) {
		v.rehash(4 * len(v.slots))
	}
}

// invert makes the lists of some rows, and sorts them.
func (v *inverter) invert(ctx context.Context, rows []rowTerms) (err error) {
	v.text, v.lists, v.used, v.ends = v.text[:0], v.lists[:0], v.used[:0], v.ends[:0]
	v.rehash(4 << bits.Len(uint(len(rows))))
	var terms [][]byte
	for _, r := range rows {
		if terms, err = splitTerms(terms[:0], r.terms); err != nil {
			return err
		}
		for _, t := range terms {
			if v.add(t); len(v.used)%(64*vector.Size) == 0 && ctx.Err() != nil {
				return ctx.Err()
			}
		}
		v.ends = append(v.ends, len(v.used))
	}
	total := int32(0)
	for i := range v.lists {
		l := &v.lists[i]
		l.start, l.end, total = total, total, total+l.end
	}
	v.ordinals = slices.Grow(v.ordinals[:0], len(v.used))[:len(v.used)]
	row := 0
	for i, n := range v.used {
		for i >= v.ends[row] {
			row++
		}
		v.ordinals[v.lists[n].end] = int32(row)
		v.lists[n].end++
	}
	v.order = abbrev.Order(v.order, len(v.lists), v.term)
	return nil
}

// addSegment inverts the terms of some rows, which it sorts.
func (x *Lists) addSegment(ctx context.Context, m *manifest, rows []rowTerms, put putter) error {
	if len(rows) == 0 {
		return nil
	}
	slices.SortFunc(rows, func(a, b rowTerms) int { return bytes.Compare(a.row, b.row) })
	v := inverters.Get().(*inverter)
	defer v.release()
	if err := v.invert(ctx, rows); err != nil {
		return err
	}
	w := x.newSegmentWriter(m, put)
	for _, r := range rows {
		if err := w.addRow(r.row); err != nil {
			return err
		}
	}
	if err := w.endRows(); err != nil {
		return err
	}
	for _, i := range v.order {
		if err := w.addTerm(v.term(int(i)), v.ordinals[v.lists[i].start:v.lists[i].end]); err != nil {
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
