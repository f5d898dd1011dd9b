package parquet

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"datapunk/types"
	"datapunk/types/vector"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
)

// flat reads a column that is not nested from the bytes of its pages, where these are plain or have places in a dictionary, as most are.
// The dictionary's values are converted once, and rows keep their places as codes (vector.Dictionary).
type flat struct {
	plain
	pages      file.PageReader
	dictionary *vector.Vector     // its last row stands for NULL
	size       int                // of it, without that row
	listed     *vector.Dictionary // nil: rows get no codes

	left   int  // rows of the page
	placed bool // it has places, and no values
	levels hybrid
	places hybrid

	at, rows, scratch []int32
}

// mostListed is up to how many numbers of a dictionary have codes. Texts always have.
const mostListed = 1 << 12

// openFlat begins a row group. It gives nil for a column that is left to the library.
func (l *leaf) openFlat(group *file.RowGroupReader) (*flat, error) {
	chunk, err := group.MetaData().ColumnChunk(l.number)
	if err != nil {
		return nil, err
	}
	other := func(e parquet.Encoding) bool {
		return e != parquet.Encodings.Plain && !placed(e) && e != parquet.Encodings.RLE && e != parquet.Encodings.BitPacked
	}
	if l.width() <= 0 || l.column.MaxDefinitionLevel() > 1 || l.column.MaxRepetitionLevel() > 0 ||
		len(chunk.Encodings()) == 0 || slices.ContainsFunc(chunk.Encodings(), other) {
		return nil, nil
	}
	pages, err := group.GetColumnPageReader(l.number)
	return &flat{plain: plain{of: l}, pages: pages}, err
}

// placed tells the encodings of pages that have places in the dictionary.
func placed(e parquet.Encoding) bool {
	return e == parquet.Encodings.PlainDict || e == parquet.Encodings.RLEDict
}

func (f *flat) want(rows []bool) { f.wanted = rows }

func (f *flat) read(out *vector.Vector, n int) error {
	if err := f.fill(out, n); err != nil {
		return fmt.Errorf("column %s: %w", f.of.column.Path(), err)
	}
	return nil
}

// fill reads n rows. Those that have places wait until it is known whether all have.
func (f *flat) fill(out *vector.Vector, n int) error {
	f.at = slices.Grow(f.at[:0], n)[:n]
	all, waiting := vector.Sequence(nil, n), 0 // the first row that waits
	for from := 0; from < n; {
		if err := f.turn(); err != nil {
			return err
		}
		to := min(from+f.left, n)
		rows, err := f.present(out, all[from:to])
		if err != nil {
			return err
		}
		if f.placed {
			err = f.find(rows, from, to)
		} else {
			f.copy(out, waiting, from)
			waiting, err = to, f.values(out, rows)
		}
		if err != nil {
			return err
		}
		f.left, from = f.left-(to-from), to
	}
	if waiting > 0 {
		f.copy(out, waiting, n)
	} else if out.Choose(f.dictionary, all, f.at); f.listed != nil {
		copy(out.Code(f.listed), f.at)
	}
	return nil
}

// copy gives the rows from one up to another the values at their places.
func (f *flat) copy(out *vector.Vector, from, to int) {
	for i := from; i < to; i++ {
		if int(f.at[i]) < f.size {
			out.Set(i, f.dictionary, int(f.at[i]))
		}
	}
}

// present tells which of the page's next rows have values, and makes the others null.
func (f *flat) present(out *vector.Vector, rows []int32) ([]int32, error) {
	if f.of.column.MaxDefinitionLevel() == 0 || f.levels.skip(len(rows), 1) {
		return rows, nil
	}
	f.rows = slices.Grow(f.rows[:0], len(rows))[:len(rows)]
	if err := f.levels.read(f.rows); err != nil {
		return nil, err
	}
	n := 0
	for k, level := range f.rows {
		if level == 0 {
			out.SetNull(int(rows[k]))
		} else {
			f.rows[n] = rows[k]
			n++
		}
	}
	return f.rows[:n], nil
}

// find reads the places of the rows from one up to another, of which some have values.
func (f *flat) find(some []int32, from, to int) error {
	places := f.at[from:to]
	if len(some) < len(places) {
		f.scratch = slices.Grow(f.scratch[:0], len(some))[:len(some)]
		places = f.scratch
	}
	if err := f.places.read(places); err != nil {
		return err
	}
	for _, p := range places {
		if uint(uint32(p)) >= uint(f.size) {
			return errors.New("a value is not in the dictionary")
		}
	}
	if len(some) < to-from {
		f.dictionary.SetNull(f.size) // not before, since rows are chosen faster from a vector without nulls
		for i := from; i < to; i++ {
			f.at[i] = int32(f.size)
		}
		for k, i := range some {
			f.at[i] = places[k]
		}
	}
	return nil
}

// turn goes to the next page that has rows, unless the one at hand has some left.
func (f *flat) turn() (err error) {
	for f.left == 0 && err == nil {
		if !f.pages.Next() {
			return cmp.Or(f.pages.Err(), errShort)
		}
		switch page := f.pages.Page().(type) {
		case *file.DictionaryPage:
			err = f.learn(page)
		case *file.DataPageV1:
			var levels int
			if levels, err = f.oldLevels(page); err == nil {
				err = f.begin(page, levels)
			}
		case *file.DataPageV2:
			from := int(page.RepetitionLevelByteLen())
			to := from + int(page.DefinitionLevelByteLen())
			if to > len(page.Data()) {
				return errRuns
			}
			f.levels = hybrid{data: page.Data()[from:to], width: 1}
			err = f.begin(page, to)
		}
	}
	return err
}

// oldLevels finds the levels in a page of the first version, and tells their bytes.
func (f *flat) oldLevels(page *file.DataPageV1) (int, error) {
	data := page.Data()
	switch packed := (int(page.NumValues()) + 7) / 8; {
	case f.of.column.MaxDefinitionLevel() == 0:
		return 0, nil
	case page.DefinitionLevelEncoding() == parquet.Encodings.BitPacked && packed <= len(data): // the highest bit comes first
		f.levels = hybrid{width: 1, left: 8 * packed, bits: make([]byte, packed)}
		for i, b := range data[:packed] {
			f.levels.bits[i] = bits.Reverse8(b)
		}
		return packed, nil
	case page.DefinitionLevelEncoding() == parquet.Encodings.RLE && len(data) >= 4:
		if end := 4 + int(binary.LittleEndian.Uint32(data)); end <= len(data) {
			f.levels = hybrid{data: data[4:end], width: 1}
			return end, nil
		}
	}
	return 0, errRuns
}

// begin begins the values of a page, which come behind so many bytes of levels.
func (f *flat) begin(page file.Page, levels int) error {
	encoding, data := parquet.Encoding(page.Encoding()), page.Data()[levels:]
	f.left, f.placed, f.data, f.places = int(page.NumValues()), placed(encoding), data, hybrid{}
	switch {
	case !f.placed && encoding != parquet.Encodings.Plain:
		return fmt.Errorf("a page has the encoding %s, which the file does not name", encoding)
	case f.placed && f.dictionary == nil:
		return errors.New("the dictionary is missing")
	case f.placed && len(data) > 0: // a page of nulls may have nothing
		if data[0] > 32 {
			return fmt.Errorf("places of %d bits", data[0])
		}
		f.places = hybrid{data: data[1:], width: uint(data[0])}
	}
	return nil
}

// learn reads the dictionary.
func (f *flat) learn(page *file.DictionaryPage) error {
	f.size = int(page.NumValues())
	if f.dictionary != nil {
		return errors.New("there are two dictionaries")
	}
	if f.size > len(page.Data())/f.of.width() {
		return errRuns
	}
	if f.dictionary = vector.New(f.of.kind, f.size+1); f.size <= mostListed || f.of.kind.Phys == types.Bytes {
		f.listed = &vector.Dictionary{Len: f.size + 1}
	}
	entries := plain{of: f.of, data: page.Data()}
	for from := 0; from < f.size; from += vector.Size {
		f.scratch = slices.Grow(f.scratch[:0], vector.Size)[:min(vector.Size, f.size-from)]
		for i := range f.scratch {
			f.scratch[i] = int32(from + i)
		}
		if err := entries.values(f.dictionary, f.scratch); err != nil {
			return err
		}
	}
	return nil
}
