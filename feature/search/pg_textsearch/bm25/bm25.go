// Package bm25 is an inverted index with term frequencies in the keys of a ranked index (docs/format/bm25.md).
//
// Documents get ascending ids that are never reused, so an insertion appends to posting lists. A deletion removes the document's postings
// at once, which keeps the statistics of every snapshot exact.
package bm25

import (
	"bytes"
	"encoding/binary"
	"slices"

	"datapunk/index/ranked"
)

// The tags of keys.
const (
	tagDocument = 'd'
	tagHeader   = 'h'
	tagBlock    = 'p'
	tagRow      = 'r'
	tagTerm     = 't'
)

// Index is an opened index.
type Index struct {
	*ranked.Def
	Env *ranked.Env
	// Analyze returns the terms of a value. Several goroutines may call it.
	Analyze func(value []byte) Document
}

// Term is a lexeme and its frequency in a document.
type Term struct {
	Lexeme string
	Count  uint32
}

// Document is distinct terms in ascending order.
type Document []Term

// NewDocument counts lexemes, and sorts its argument.
func NewDocument(lexemes []string) Document {
	slices.Sort(lexemes)
	d := make(Document, 0, min(len(lexemes), 1024))
	for i, lexeme := range lexemes {
		if i == 0 || lexeme != lexemes[i-1] {
			d = append(d, Term{Lexeme: lexeme})
		}
		d[len(d)-1].Count++
	}
	return d
}

// Length returns the number of occurrences.
func (d Document) Length() (n uint32) {
	for _, t := range d {
		n += t.Count
	}
	return n
}

func (x *Index) documentKey(id uint64) []byte {
	return binary.BigEndian.AppendUint64(x.Key(tagDocument), id)
}
func (x *Index) termKey(lexeme string) []byte { return x.Key(tagTerm, []byte(lexeme)...) }

func (x *Index) blockKey(lexeme string, last uint64) []byte {
	return binary.BigEndian.AppendUint64(append(x.Key(tagBlock, []byte(lexeme)...), 0), last)
}

// find returns the stored document of a row. Its id is 0 if there is none.
func (x *Index) find(r ranked.Reader, rowKey []byte) (id uint64, d Document, err error) {
	value, found, err := r.Get(x.Key(tagRow, rowKey...))
	if !found || err != nil {
		return 0, nil, err
	}
	id, _ = binary.Uvarint(value)
	in := read(r, x.documentKey(id))
	if !bytes.Equal(in.bytes(), rowKey) {
		in.corrupt()
	}
	d = in.document()
	return id, d, in.err
}

// Rows implements ranked.Structure.
func (x *Index) Rows(r ranked.Reader, fn func(rowKey []byte) error) error {
	return r.Each(x.Span(tagRow), func(key, _ []byte) error { return fn(key[len(x.Prefix)+1:]) })
}

// Holds implements ranked.Structure. It looks for the posting of only one term per document.
func (x *Index) Holds(r ranked.Reader, rowKey, value []byte) (correct, indexed bool, err error) {
	want := x.Analyze(value)
	id, d, err := x.find(r, rowKey)
	if err != nil || !slices.Equal(d, want) || len(d) == 0 {
		return slices.Equal(d, want), len(want) > 0, err
	}
	term := d[id%uint64(len(d))]
	l, err := x.list(r, term.Lexeme)
	if err != nil {
		return false, true, err
	}
	found, err := l.appendRange(nil, id, id+1)
	return slices.Equal(found, []posting{{id, impact{term.Count, quantize(d.Length())}}}), true, err
}
