package parquet

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

const (
	pageBytes       = 1 << 20 // a page ends with the row that gives it so many bytes of values, or entries
	dictionaryBytes = 1 << 20
)

// sink turns the values of a leaf into column chunks.
type sink struct {
	element
	path                         []string
	maxDefinition, maxRepetition int16
	add                          func(v *vector.Vector, i int) error // appends to plain

	// The current page. Its values are PLAIN-encoded, except that a boolean takes a byte.
	definitions, repetitions []int16
	plain                    []byte

	pendingChunk
}

// pendingChunk has the finished pages of a column chunk. The first ones use the dictionary, for as long as that saves space.
type pendingChunk struct {
	statistics
	dictionary               dictionaryBuilder
	pages                    [][]byte
	indexedPages, plainPages int32
	entries                  int64
	size, uncompressed       int64 // including page headers
}

// pageEncoder has what the sinks of a file share.
type pageEncoder struct {
	codec            compression
	compress         compressor
	body, compressed []byte
	indexes          []int32
}

func (s *sink) addInt32(x int32) { s.plain = binary.LittleEndian.AppendUint32(s.plain, uint32(x)) }
func (s *sink) addInt64(x int64) { s.plain = binary.LittleEndian.AppendUint64(s.plain, uint64(x)) }

func (s *sink) addBytes(b []byte) {
	s.addInt32(int32(len(b)))
	s.plain = append(s.plain, b...)
}

// cut splits off the first value, which includes its length if it has one.
func (s *sink) cut(plain []byte) (value, rest []byte) {
	n := s.length
	switch s.physical {
	case typeBoolean:
		n = 1
	case typeInt32, typeFloat:
		n = 4
	case typeInt64, typeDouble:
		n = 8
	case typeByteArray:
		n = 4 + int(binary.LittleEndian.Uint32(plain))
	}
	return plain[:n], plain[n:]
}

func (s *sink) pageFull() bool { return max(len(s.plain), len(s.definitions)) >= pageBytes }

// buffered returns about how much memory the chunk takes.
func (s *sink) buffered() int {
	return int(s.size) + len(s.plain) + 2*(len(s.definitions)+len(s.repetitions)) + len(s.dictionary.plain) + 4*len(s.dictionary.slots)
}

// endPage encodes the current page as a data page of version 1.
func (s *sink) endPage(e *pageEncoder) error {
	entries := len(s.definitions)
	if entries == 0 {
		return nil
	}
	for _, level := range s.definitions {
		s.nulls += int64(b2i(level < s.maxDefinition))
	}
	e.body = appendLevels(e.body[:0], s.repetitions, s.maxRepetition)
	e.body = appendLevels(e.body, s.definitions, s.maxDefinition)
	encoding := s.appendValues(e)
	s.entries += int64(entries)
	s.definitions, s.repetitions, s.plain = s.definitions[:0], s.repetitions[:0], s.plain[:0]
	page, err := s.encodePage(e, e.body, thriftFields{1: int32(dataPageV1),
		5: thriftFields{1: int32(entries), 2: int32(encoding), 3: int32(encodingRLE), 4: int32(encodingRLE)}})
	s.pages = append(s.pages, page)
	return err
}

func appendLevels(b []byte, levels []int16, maxLevel int16) []byte {
	if maxLevel == 0 {
		return b
	}
	start := len(b)
	b = appendHybrid(append(b, 0, 0, 0, 0), levels, bits.Len16(uint16(maxLevel)))
	binary.LittleEndian.PutUint32(b[start:], uint32(len(b)-start-4))
	return b
}

// appendValues appends the page's values to e.body, and returns their encoding.
func (s *sink) appendValues(e *pageEncoder) pageEncoding {
	switch {
	case s.physical == typeBoolean:
		e.body = appendPacked(e.body, s.plain, 1)
	case s.plainPages == 0 && s.appendIndexes(e):
		s.indexedPages++
		return encodingRLEDict
	default:
		e.body = append(e.body, s.plain...)
	}
	s.widenBounds(s.plain)
	s.plainPages++
	return encodingPlain
}

// appendIndexes encodes the page's values with the dictionary. It reports false if that overflows, or saves nothing on the first page.
func (s *sink) appendIndexes(e *pageEncoder) bool {
	d := &s.dictionary
	before := len(d.starts)
	e.indexes = e.indexes[:0]
	for rest := s.plain; len(rest) > 0; {
		var value []byte
		if value, rest = s.cut(rest); max(len(d.plain), len(value)) > dictionaryBytes {
			d.freeze(before)
			return false
		}
		e.indexes = append(e.indexes, d.index(value))
	}
	width := bits.Len(uint(max(len(d.starts)-1, 1)))
	body := appendHybrid(append(e.body, byte(width)), e.indexes, width)
	if before == 0 && len(body)-len(e.body)+len(d.plain) >= len(s.plain) {
		d.freeze(0)
		return false
	}
	e.body = body
	return true
}

// encodePage compresses a page, completes its PageHeader, and counts its bytes.
func (s *sink) encodePage(e *pageEncoder, body []byte, header thriftFields) (_ []byte, err error) {
	if len(body) > math.MaxInt32/4*3 { // compression may enlarge it
		return nil, pgerr.New(pgerr.ProgramLimitExceeded, "a value is too long for a Parquet page")
	}
	if e.compressed, err = e.compress(e.compressed[:0], body); err != nil {
		return nil, err
	}
	header[2], header[3] = int32(len(body)), int32(len(e.compressed))
	page := header.append(nil)
	s.uncompressed += int64(len(page) + len(body))
	s.size += int64(len(page) + len(e.compressed))
	return append(page, e.compressed...), nil
}

// endChunk completes s.pages, and returns their ColumnChunk for the given offset in the file.
func (s *sink) endChunk(e *pageEncoder, offset int64) (thriftFields, error) {
	if err := s.endPage(e); err != nil {
		return nil, err
	}
	m := thriftFields{1: int32(s.physical), 3: s.path, 4: int32(e.codec), 5: s.entries, 9: offset, 13: nil}
	encodings := []int32{int32(encodingPlain), int32(encodingRLE)}
	var pageCounts []thriftFields
	if d := &s.dictionary; s.indexedPages > 0 {
		page, err := s.encodePage(e, d.plain, thriftFields{1: int32(dictionaryPage), 7: thriftFields{1: int32(len(d.starts)), 2: int32(encodingPlain)}})
		if err != nil {
			return nil, err
		}
		s.widenBounds(d.plain)
		s.pages = slices.Insert(s.pages, 0, page)
		m[9], m[11] = offset+int64(len(page)), offset
		encodings = append(encodings, int32(encodingRLEDict))
		pageCounts = append(pageCounts, pageCount(dictionaryPage, encodingPlain, 1), pageCount(dataPageV1, encodingRLEDict, s.indexedPages))
	}
	if s.plainPages > 0 {
		pageCounts = append(pageCounts, pageCount(dataPageV1, encodingPlain, s.plainPages))
	}
	m[2], m[6], m[7], m[12], m[13] = encodings, s.uncompressed, s.size, s.encodeStatistics(), pageCounts
	return thriftFields{2: int64(0), 3: m}, nil
}

// pageCount returns a PageEncodingStats.
func pageCount(kind int32, encoding pageEncoding, n int32) thriftFields {
	return thriftFields{1: kind, 2: int32(encoding), 3: n}
}
