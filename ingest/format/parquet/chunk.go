package parquet

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"unicode/utf8"

	"datapunk/ingest/format"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// chunkReader decodes a column chunk into vectors, one row for each value or null. The dictionary's values are converted once, and
// rows keep their dictionary indexes as codes (vector.Dictionary).
type chunkReader struct {
	plain
	pages      pageReader
	dictionary *vector.Vector     // its last row stands for NULL
	size       int                // of it, without that row
	listed     *vector.Dictionary // nil: rows get no codes
	longest    int                // bytes of the longest value in the dictionary
	unread     int64              // values in the pages after the current one

	// The current page:
	left            int  // values not yet read
	average         int  // bytes for each value
	placed          bool // it has dictionary indexes
	levels, repeats hybrid
	places          hybrid     // dictionary indexes, or booleans
	transcoder      transcoder // nil for PLAIN

	// The levels of the last batch, if the leaf belongs to a nested column.
	definitions, repetitions []int32

	at, rows, scratch []int32
	transcoded        []byte
}

// mostListed is up to how many numbers of a dictionary have codes. Texts always have.
const mostListed = 1 << 12

// valueBytes is about how much memory a vector and a chunkReader need for a value, beside its bytes.
const valueBytes = 48

var errCount = errors.New("the number of values does not match the number of rows")

// check validates the metadata of the leaf's chunk in a row group.
func (l *leaf) check(f *format.File, group *rowGroup) error {
	switch c := group.chunks[l.number]; {
	case c.encrypted:
	case c.physical != l.physical:
		return l.wrap(errors.New("the column chunk does not have the type of the schema"))
	case c.values < group.rows || (l.maxRepetition == 0 || group.rows == 0) && c.values != group.rows:
		return l.wrap(errCount)
	case c.values > 0 && (c.start < 0 || c.size < 0 || c.size > f.Size-c.start):
		return l.wrap(errors.New("the column chunk extends beyond the file"))
	}
	return nil
}

// open starts reading the leaf's chunk in a row group.
func (l *leaf) open(f *format.File, group *rowGroup, memory *budget.Growth) (*chunkReader, error) {
	c := group.chunks[l.number]
	if c.encrypted {
		return nil, l.wrap(pgerr.Unsupported("Parquet encryption"))
	}
	if err := l.check(f, group); err != nil {
		return nil, err
	}
	pages := pageReader{file: f, codec: c.codec, offset: c.start, end: min(c.start+c.size+chunkSlack, f.Size), memory: memory}
	pages.pageBuffers = bufferPool.Get().(*pageBuffers)
	return &chunkReader{plain: plain{of: l, memory: memory}, pages: pages, unread: c.values}, memory.Add(valueBytes * vector.Size)
}

// placed tells the encodings of pages that have places in the dictionary.
func placed(e pageEncoding) bool {
	return e == encodingPlainDict || e == encodingRLEDict
}

func (f *chunkReader) read(out *vector.Vector, n int) error { return f.of.wrap(f.fill(out, n)) }

func (f *chunkReader) rowBytes() (int, error) {
	err := f.turn()
	return max(f.longest, f.average), f.of.wrap(err)
}

// remaining returns how many values have not been read.
func (f *chunkReader) remaining() int64 { return f.unread + int64(f.left) }

// fill reads n rows.
func (f *chunkReader) fill(out *vector.Vector, n int) error {
	indexed, err := f.fillOrIndex(out, n)
	if indexed {
		f.materialize(out, f.at)
	}
	return err
}

// materialize sets the first rows to values of the dictionary.
func (f *chunkReader) materialize(out *vector.Vector, indexes []int32) {
	if out.Choose(f.dictionary, vector.Sequence(nil, len(indexes)), indexes); f.listed != nil {
		copy(out.Code(f.listed), indexes)
	}
}

// fillOrIndex reads n rows. If all are in the dictionary, it reports true, and leaves their indexes in f.at and out empty.
func (f *chunkReader) fillOrIndex(out *vector.Vector, n int) (bool, error) {
	f.at = slices.Grow(f.at[:0], n)[:n]
	all, waiting := vector.Sequence(nil, n), 0 // the first row that waits
	for from := 0; from < n; {
		if err := f.turn(); err != nil {
			return false, err
		}
		to := min(from+f.left, n)
		rows, err := f.present(out, all[from:to])
		if err != nil {
			return false, err
		}
		if f.placed {
			err = f.find(rows, from, to)
		} else if err = f.copy(out, waiting, from); err == nil {
			waiting, err = to, f.decode(out, rows)
		}
		if err != nil {
			return false, err
		}
		f.left, from = f.left-(to-from), to
	}
	if waiting > 0 {
		return false, f.copy(out, waiting, n)
	}
	return true, nil
}

// copy sets a range of rows to their values in the dictionary.
func (f *chunkReader) copy(out *vector.Vector, from, to int) error {
	for i := from; i < to; i++ {
		if int(f.at[i]) >= f.size {
			out.SetNull(i)
			continue
		}
		if err := f.memory.Add(f.longest); err != nil {
			return err
		}
		out.Set(i, f.dictionary, int(f.at[i]))
	}
	return nil
}

// decode sets rows to the next values of a page that does not use the dictionary.
func (f *chunkReader) decode(out *vector.Vector, rows []int32) (err error) {
	switch {
	case len(rows) == 0:
		return nil
	case f.of.physical == typeBoolean:
		f.scratch = slices.Grow(f.scratch[:0], len(rows))[:len(rows)]
		err = f.places.read(f.scratch)
		to := vector.Of[bool](out)
		for k, i := range rows {
			to[i] = f.scratch[k] != 0
		}
		return err
	case f.transcoder != nil:
		before := cap(f.transcoded)
		if f.transcoded, err = f.transcoder.plain(f.transcoded, len(rows)); err != nil {
			return err
		}
		if err := f.memory.Add(cap(f.transcoded) - before); err != nil {
			return err
		}
		f.data = f.transcoded
	}
	return f.values(out, rows)
}

// present reads the levels of consecutive rows, returns the rows that have values, and makes the others null unless the page has
// dictionary indexes.
func (f *chunkReader) present(out *vector.Vector, rows []int32) ([]int32, error) {
	top, nested := int32(f.of.maxDefinition), f.definitions != nil
	if top == 0 || !nested && f.levels.skip(len(rows), top) {
		return rows, nil
	}
	f.rows = slices.Grow(f.rows[:0], len(rows))[:len(rows)]
	if err := f.levels.read(f.rows); err != nil {
		return nil, err
	}
	if nested {
		copy(f.definitions[rows[0]:], f.rows)
	}
	if f.of.maxRepetition > 0 {
		if err := f.repeats.read(f.repetitions[rows[0]:][:len(rows)]); err != nil {
			return nil, err
		}
	}
	levels, n := f.rows, 0
	if !allBelow(levels, int(top)+1) {
		return nil, errLevels
	}
	for k := 0; !f.placed && k < len(levels); k++ {
		if levels[k] < top {
			out.SetNull(int(rows[k]))
		}
	}
	for k, level := range levels {
		if levels[n] = rows[k]; level == top {
			n++
		}
	}
	return levels[:n], nil
}

// find reads the places of the rows from one up to another, of which some have values.
func (f *chunkReader) find(some []int32, from, to int) error {
	places := f.at[from:to]
	if len(some) < len(places) {
		f.scratch = slices.Grow(f.scratch[:0], len(some))[:len(some)]
		places = f.scratch
	}
	if err := f.places.read(places); err != nil {
		return err
	}
	if !allBelow(places, f.size) {
		return errors.New("a value is not in the dictionary")
	}
	if len(some) < to-from {
		f.dictionary.SetNull(f.size) // not before, since rows are chosen faster from a vector without nulls
		at := f.at[from:to]
		at[0] = int32(f.size)
		for n := 1; n < len(at); n *= 2 {
			copy(at[n:], at[:n])
		}
		for k, i := range some {
			f.at[i] = places[k]
		}
	}
	return nil
}

// turn advances to the next page that has values, unless the current one has some left.
func (f *chunkReader) turn() error {
	for f.left == 0 {
		if f.unread == 0 {
			return errCount
		}
		if err := f.memory.Stop(); err != nil {
			return err
		}
		p, err := f.pages.next()
		switch {
		case err != nil:
		case p.kind == dictionaryPage:
			err = f.readDictionary(p)
		case p.values > 0:
			if err = f.beginLevels(p); err == nil {
				err = f.beginValues(p)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// beginLevels sets up the level decoders, and leaves only the values in p.data.
func (f *chunkReader) beginLevels(p *page) (err error) {
	repetitionBits, definitionBits := uint(bits.Len(uint(f.of.maxRepetition))), uint(bits.Len(uint(f.of.maxDefinition)))
	if p.kind == dataPageV2 {
		f.repeats = hybrid{data: p.levels[:p.repetitionBytes], width: repetitionBits}
		f.levels = hybrid{data: p.levels[p.repetitionBytes:], width: definitionBits}
		return nil
	}
	if f.repeats, err = p.takeRuns(p.repetitionEncoding, repetitionBits); err == nil {
		f.levels, err = p.takeRuns(p.definitionEncoding, definitionBits)
	}
	return err
}

// takeRuns removes the levels of a version 1 page, or RLE booleans, from the start of p.data.
func (p *page) takeRuns(encoding pageEncoding, width uint) (hybrid, error) {
	data := p.data
	switch packed := (p.values*int(width) + 7) / 8; {
	case width == 0:
		return hybrid{}, nil
	case encoding == encodingBitPacked && packed <= len(data):
		for i, b := range data[:packed] {
			data[i] = bits.Reverse8(b)
		}
		p.data = data[packed:]
		return hybrid{width: width, left: p.values, bits: data[:packed], reversed: true}, nil
	case encoding == encodingRLE && len(data) >= 4:
		if end := 4 + int(binary.LittleEndian.Uint32(data)); end <= len(data) {
			p.data = data[end:]
			return hybrid{data: data[4:end], width: width}, nil
		}
	}
	return hybrid{}, errRuns
}

func (f *chunkReader) beginValues(p *page) (err error) {
	if f.unread -= int64(p.values); f.unread < 0 {
		return errCount
	}
	f.left, f.average, f.data = p.values, len(p.data)/p.values, p.data
	f.placed, f.places, f.transcoder = placed(p.encoding), hybrid{}, nil
	switch boolean := f.of.physical == typeBoolean; {
	case len(p.data) == 0: // a page of nulls may have nothing, in any encoding
		f.placed = f.placed && f.dictionary != nil
	case f.placed && f.dictionary == nil:
		return errors.New("the dictionary is missing")
	case f.placed && p.data[0] > 32:
		return fmt.Errorf("dictionary indexes have %d bits", p.data[0])
	case f.placed:
		f.places = hybrid{data: p.data[1:], width: uint(p.data[0])}
	case boolean && p.encoding == encodingPlain:
		f.places = hybrid{width: 1, left: 8 * len(p.data), bits: p.data}
	case boolean && p.encoding == encodingRLE:
		f.places, err = p.takeRuns(p.encoding, 1)
	case p.encoding != encodingPlain:
		f.transcoder, err = newTranscoder(f.of, p.encoding, p.data)
	}
	return err
}

func (f *chunkReader) readDictionary(p *page) error {
	switch f.size = p.values; {
	case f.dictionary != nil:
		return errors.New("there are two dictionaries")
	case f.of.physical == typeBoolean || p.encoding != encodingPlain && !placed(p.encoding):
		return pgerr.Unsupported("a dictionary of type %s in encoding %s", f.of.physical, p.encoding)
	case f.size > len(p.data)/f.of.width():
		return errRuns
	}
	if err := f.memory.Add(valueBytes * f.size); err != nil {
		return err
	}
	if f.dictionary = &f.pages.numbers; f.of.kind.Phys == types.Bytes { // rows keep pointing to its bytes
		f.dictionary = new(vector.Vector)
	}
	if f.dictionary.Init(f.of.kind, f.size+1); f.size <= mostListed || f.of.kind.Phys == types.Bytes {
		f.listed = &vector.Dictionary{Len: f.size + 1}
	}
	if f.of.kind == types.Text && f.of.physical == typeByteArray {
		return f.viewTexts(p.data)
	}
	return f.convertDictionary(p.data)
}

// viewTexts makes the dictionary's values views of one copy of its page.
func (f *chunkReader) viewTexts(page []byte) error {
	if err := f.memory.Add(len(page)); err != nil {
		return err
	}
	data, at := bytes.Clone(page), 0
	f.dictionary.Lend(data)
	views := vector.Of[vector.View](f.dictionary)
	for i := range f.size {
		if at += 4; at > len(data) {
			return errRuns
		}
		size := int(binary.LittleEndian.Uint32(data[at-4:]))
		if size > len(data)-at {
			return errRuns
		}
		copy(data[at-4:], "    ") // so that the page can be validated as one text
		views[i].Lent(data, at, at+size)
		at, f.longest = at+size, max(f.longest, size)
	}
	if utf8.Valid(data[:at]) && bytes.IndexByte(data[:at], 0) < 0 {
		return nil
	}
	return pgformat.CheckText(data[:at])
}

func (f *chunkReader) convertDictionary(page []byte) error {
	entries, rows := plain{of: f.of, data: page, memory: f.memory}, f.pages.sequence
	for len(rows) < f.size {
		rows = append(rows, int32(len(rows)))
	}
	f.pages.sequence = rows
	for some := range slices.Chunk(rows[:f.size], vector.Size) {
		if err := entries.values(f.dictionary, some); err != nil {
			return err
		}
	}
	if f.of.kind.Phys == types.Bytes {
		for i := range f.size {
			f.longest = max(f.longest, f.dictionary.Len(i))
		}
	}
	return nil
}
