package bm25

import (
	"cmp"
	"encoding/binary"

	"datapunk/index/ranked"
	"datapunk/kv"
)

// decoder reads a stored value. After an error it has no more, and returns zeros.
type decoder struct {
	rest []byte
	err  error
}

func read(r ranked.Reader, key []byte) decoder {
	value, _, err := r.Get(key)
	return decoder{value, err}
}

func (d *decoder) more() bool { return len(d.rest) > 0 }
func (d *decoder) corrupt()   { d.rest, d.err = nil, cmp.Or(d.err, kv.ErrCorrupt) }

func (d *decoder) number() uint64 {
	x, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.corrupt()
		return 0
	}
	d.rest = d.rest[size:]
	return x
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, x := range numbers {
		dst = binary.AppendUvarint(dst, x)
	}
	return dst
}

func (d *decoder) bytes() (b []byte) {
	if n := d.number(); n > uint64(len(d.rest)) {
		d.corrupt()
	} else {
		b, d.rest = d.rest[:n], d.rest[n:]
	}
	return b
}

func appendBytes[T string | []byte](dst []byte, b T) []byte {
	return append(appendNumbers(dst, uint64(len(b))), b...)
}

func (d *decoder) document() (doc Document) {
	for d.more() {
		doc = append(doc, Term{string(d.bytes()), uint32(d.number())})
	}
	return doc
}

func appendDocument(dst []byte, doc Document) []byte {
	for _, t := range doc {
		dst = appendNumbers(appendBytes(dst, t.Lexeme), uint64(t.Count))
	}
	return dst
}

func (d *decoder) impact() impact { return impact{uint32(d.number()), uint32(d.number())} }

func (d *decoder) postings() []posting {
	list := make([]posting, 0, len(d.rest)/3)
	for id := uint64(0); d.more(); {
		if r := d.rest; len(r) >= 3 && r[0]|r[1]|r[2] < 0x80 { // three one-byte varints, as is usual in a long list
			id += uint64(r[0])
			list, d.rest = append(list, posting{id, impact{uint32(r[1]), uint32(r[2])}}), r[3:]
			continue
		}
		id += d.number()
		list = append(list, posting{id, d.impact()})
	}
	return list
}

func appendPostings(dst []byte, list []posting) []byte {
	var previous uint64
	for _, p := range list {
		dst, previous = appendNumbers(dst, p.id-previous, uint64(p.count), uint64(p.length)), p.id
	}
	return dst
}

// Totals describes a set of documents.
type Totals struct{ Documents, Length int64 }

// AverageLength is 0 without documents.
func (t Totals) AverageLength() float64 { return float64(t.Length) / float64(max(t.Documents, 1)) }

// add counts a document in (sign 1) or out (-1). One without terms does not count.
func (t *Totals) add(d Document, sign int64) {
	if len(d) > 0 {
		t.Documents, t.Length = t.Documents+sign, t.Length+sign*int64(d.Length())
	}
}

type header struct {
	lastID uint64
	Totals
}

func (x *Index) header(r ranked.Reader) (h header, err error) {
	in := read(r, x.Key(tagHeader))
	if in.more() {
		h = header{in.number(), Totals{int64(in.number()), int64(in.number())}}
	}
	return h, in.err
}

func (h header) encode() []byte {
	return appendNumbers(nil, h.lastID, uint64(h.Documents), uint64(h.Length))
}
