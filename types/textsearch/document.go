// Package textsearch implements the text search types (PostgreSQL manual, chapter 12). A document (tsvector) is a sorted list
// of lexemes with their positions, and a query (tsquery) is a tree of operators over lexemes.
//
// Both are stored in their wire format. A document's lexemes are unique and in bytewise order, and each one's positions are
// unique and ascending:
//
//	lexemes u32 · for each: word · 00 · places u16 · for each: weight 2 bits, position 14 bits
//
// A query is in prefix order, with the right operand before the left:
//
//	nodes u32 · for each: 01 · weights u8 · prefix u8 · word · 00
//	                  or: 02 · operator u8 · of a phrase: distance u16
package textsearch

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"datapunk/internal/abbrev"
	"datapunk/internal/pgerr"
)

// The limits of PostgreSQL's values (section 12.11 of the manual).
const (
	MaxWord     = 2046 // bytes
	maxBytes    = 1<<20 - 1
	MaxPosition = 1<<14 - 1
	maxPlaces   = 256
)

// Place is a lexeme's position in a document, with its weight there: 3 is A, and 0 is D.
type Place uint16

// NewPlace returns a Place. It clamps the position to MaxPosition.
func NewPlace(position, weight int) Place {
	return Place(weight<<14 | min(position, MaxPosition))
}

// Position returns the 1-based position.
func (p Place) Position() int { return int(p & MaxPosition) }

// Weight is 3 for A to 0 for D.
func (p Place) Weight() int { return int(p >> 14) }

// Places has a lexeme's positions in ascending order, in their stored form.
type Places string

// Len returns the number of positions.
func (p Places) Len() int { return len(p) / 2 }

// At returns position i.
func (p Places) At(i int) Place { return Place(p[2*i])<<8 | Place(p[2*i+1]) }

// Lexeme is a normalized word of a document. Without positions, only its presence is known.
type Lexeme struct {
	Word   string
	Places Places
}

// Document is a tsvector.
type Document []Lexeme

// Decode reads a stored document, whose memory it shares.
func Decode(stored string) Document { return Document(nil).Read(stored) }

// Read is like Decode, but appends to d, reusing its capacity.
func (d Document) Read(stored string) Document {
	if len(stored) < 4 {
		return d
	}
	n := int(big32(stored))
	stored = stored[4:]
	d = slices.Grow(d, min(n, len(stored)/3))
	for range n {
		end := strings.IndexByte(stored, 0)
		if end < 0 || len(stored) < end+3 {
			break
		}
		from := end + 3
		to := from + 2*int(Place(stored[end+1])<<8|Place(stored[end+2]))
		if to > len(stored) {
			break
		}
		d = append(d, Lexeme{stored[:end], Places(stored[from:to])})
		stored = stored[to:]
	}
	return d
}

// ReadDocument reads a document that comes over the wire, and puts its lexemes in order.
func ReadDocument(wire string) (Document, error) {
	if len(wire) < 4 {
		return nil, short()
	}
	r := reader{text: wire[4:], left: big32(wire)}
	if r.left > maxValue/4 {
		return nil, pgerr.New(pgerr.InternalError, "invalid size of tsvector")
	}
	var d Document
	total := 0
	for range r.left {
		word, err := r.word()
		switch {
		case err != nil:
			return nil, err
		case len(word) > MaxWord+1:
			return nil, pgerr.New(pgerr.InternalError, "invalid tsvector: lexeme too long")
		case total > maxBytes:
			return nil, pgerr.New(pgerr.InternalError, "invalid tsvector: maximum total lexeme length exceeded")
		}
		count, err := r.take(2)
		if err != nil {
			return nil, err
		}
		n := int(count[0])<<8 | int(count[1])
		if n > maxPlaces {
			return nil, pgerr.New(pgerr.InternalError, "unexpected number of tsvector positions")
		}
		places, err := r.take(2 * n)
		if err != nil {
			return nil, err
		}
		p := Places(places)
		for k := 1; k < n; k++ {
			if p.At(k).Position() <= p.At(k-1).Position() {
				return nil, pgerr.New(pgerr.InternalError, "position information is misordered")
			}
		}
		d = append(d, Lexeme{word, p})
		total += len(word) + len(places)
	}
	slices.SortStableFunc(d, func(a, b Lexeme) int { return strings.Compare(a.Word, b.Word) })
	return d, r.end()
}

func big32(s string) uint32 {
	return uint32(s[0])<<24 | uint32(s[1])<<16 | uint32(s[2])<<8 | uint32(s[3])
}

// Encode returns the stored form, or an error if the document is longer than one may be.
func (d Document) Encode() ([]byte, error) {
	if n := d.bytes(); n > maxBytes {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "string is too long for tsvector (%d bytes, max %d bytes)", n, maxBytes)
	}
	size := 4
	for _, l := range d {
		size += len(l.Word) + 3 + len(l.Places)
	}
	b := binary.BigEndian.AppendUint32(make([]byte, 0, size), uint32(len(d)))
	for _, l := range d {
		b = append(append(b, l.Word...), 0)
		b = binary.BigEndian.AppendUint16(b, uint16(l.Places.Len()))
		b = append(b, l.Places...)
	}
	return b, nil
}

// bytes returns the size of the lexemes in PostgreSQL's encoding, by which that limits and orders documents.
func (d Document) bytes() (n int) {
	for _, l := range d {
		n += len(l.Word)
		if len(l.Places) > 0 {
			n += n&1 + 2 + len(l.Places)
		}
	}
	return n
}

// Find returns the index of a word, or the index at which it would be inserted.
func (d Document) Find(word string) (int, bool) {
	return slices.BinarySearchFunc(d, word, func(l Lexeme, word string) int { return strings.Compare(l.Word, word) })
}

// Compare orders documents as tsvector_cmp does: by size first, and with more or later positions before fewer or earlier ones.
func Compare(a, b Document) int {
	if c := cmp.Compare(4*len(a)+a.bytes(), 4*len(b)+b.bytes()); c != 0 {
		return c
	}
	if c := cmp.Compare(len(a), len(b)); c != 0 {
		return c
	}
	for i := range a {
		p, q := a[i].Places, b[i].Places
		if (len(p) > 0) != (len(q) > 0) {
			return cmp.Compare(len(q), len(p))
		}
		if c := strings.Compare(a[i].Word, b[i].Word); c != 0 {
			return c
		}
		if c := cmp.Compare(len(q), len(p)); c != 0 {
			return c
		}
		for k := range p.Len() {
			if c := cmp.Compare(q.At(k).Position(), p.At(k).Position()); c != 0 {
				return c
			}
			if c := cmp.Compare(q.At(k).Weight(), p.At(k).Weight()); c != 0 {
				return c
			}
		}
	}
	return 0
}

// Occurrence is a lexeme at one place, or without any.
type Occurrence struct {
	Word   string
	Place  Place
	Placed bool
}

// Collect builds a document from occurrences. Of duplicates at one position, the highest weight wins. It keeps at most most
// positions for each lexeme.
func Collect(found []Occurrence, most int) Document {
	if len(found) == 0 {
		return nil
	}
	var few [128]uint64
	order := abbrev.Order(few[:0], len(found), func(i int) string { return found[i].Word })
	d := make(Document, 0, min(len(found), len(few)))
	var stored strings.Builder // the places of all lexemes
	stored.Grow(2 * len(found))
	for places := make([]Place, 0, 32); len(order) > 0; places = places[:0] {
		word, from := found[order[0]].Word, stored.Len()
		for ; len(order) > 0 && found[order[0]].Word == word; order = order[1:] {
			if o := &found[order[0]]; o.Placed {
				places = append(places, o.Place)
			}
		}
		if len(places) > 1 {
			slices.SortFunc(places, func(a, b Place) int { return cmp.Or(a.Position()-b.Position(), b.Weight()-a.Weight()) })
			places = slices.CompactFunc(places, func(a, b Place) bool { return a.Position() == b.Position() })
		}
		for _, p := range places[:min(len(places), most)] {
			stored.WriteByte(byte(p >> 8))
			stored.WriteByte(byte(p))
		}
		d = append(d, Lexeme{word, Places(stored.String()[from:])})
	}
	return d
}

// AppendText writes a document as tsvectorout does.
func (d Document) AppendText(dst []byte) []byte {
	for i, l := range d {
		if i > 0 {
			dst = append(dst, ' ')
		}
		dst = appendWord(dst, l.Word)
		for k := range l.Places.Len() {
			separator := byte(',')
			if k == 0 {
				separator = ':'
			}
			p := l.Places.At(k)
			dst = appendInt(append(dst, separator), p.Position())
			if p.Weight() > 0 {
				dst = append(dst, 'D'-byte(p.Weight()))
			}
		}
	}
	return dst
}

func appendWord(dst []byte, word string) []byte {
	dst = append(dst, '\'')
	for i := range len(word) {
		if word[i] == '\'' || word[i] == '\\' {
			dst = append(dst, word[i])
		}
		dst = append(dst, word[i])
	}
	return append(dst, '\'')
}
