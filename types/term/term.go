// Package term extracts the keys under which a GIN index stores a value: the elements of an array, the keys and scalars of a
// jsonb document, or the lexemes of a tsvector.
//
// Each key is encoded as a term, a byte string that is not a prefix of any other. An operator becomes a Query, a condition on a
// value's terms. That may match extra values but never misses one, so the caller must recheck the operator.
//
// The first byte of a term is its kind:
//
//	00                  the array has no elements
//	01, 02              an element in its key form (types/keycodec), 02 being NULL
//	03 · hash u64       a term that would be longer than 64 bytes, FNV-1a
//	'w' · text          a word
//	'k' · text          a key of an object, or a string in an array or alone
//	's' · text          a string as the value of a key
//	'n' · number        its key form
//	't', 'f', '0'       true, false, null
//	'p' · hash u64      of jsonb_path_ops: a scalar with all keys that lead to it, FNV-1a
//	'v' · value         the whole value in its key form (btree_gin)
//	'x' · text          whatever the class of an extension makes of a value
package term

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/jsonb"
	"datapunk/types/keycodec"
	"datapunk/types/numeric"
	"datapunk/types/textsearch"
	"datapunk/types/vector"
)

// Kind defines how terms are extracted from the values of a key.
type Kind struct {
	elem  keycodec.Column // of arrays
	paths bool            // of documents: scalars with their paths
	words bool            // of text search
	value keycodec.Column // of values that are their own terms
	class *Class          // of extensions
}

// For returns the Kind of a type. class is the name of a non-default operator class, or the function under which an extension's
// class is registered.
func For(t *types.Type, class string, collation types.OID) *Kind {
	if c := classes[class]; c != nil && c.Ordered {
		return &Kind{value: keycodec.Column{Type: t, Collation: collation}}
	} else if c != nil {
		return &Kind{class: c}
	}
	switch t = t.Root(); {
	case t.IsArray():
		return &Kind{elem: keycodec.Column{Type: t.Elem, Collation: collation}}
	case t == types.JSONB:
		return &Kind{paths: class == "jsonb_path_ops"}
	case t == types.Tsvector:
		return &Kind{words: true}
	}
	return &Kind{class: silent}
}

// Supported returns an error if a type's values cannot be distinguished by their terms.
func Supported(t *types.Type) error {
	if t = t.Root(); t.IsArray() && keycodec.Supported(t.Elem) != nil {
		return pgerr.Newf(pgerr.UndefinedFunction, "could not identify a comparison function for type %s", t.Elem.Name)
	}
	return nil
}

const (
	nothing = 0x00
	element = 0x01
	hashed  = 0x03
	value   = 'v'
	longest = 64
)

// Buffer has the memory for the terms of a value. Its zero value is ready for use.
type Buffer struct {
	terms   [][]byte
	data    []byte
	lexemes textsearch.Document
}

var buffers = sync.Pool{New: func() any { return new(Buffer) }}

// NewBuffer returns a buffer that may have been used before.
func NewBuffer() *Buffer { return buffers.Get().(*Buffer) }

// Release ends the use of a buffer and of its terms.
func (b *Buffer) Release() {
	const maxPooledTerms = 1 << 13
	if cap(b.terms) <= maxPooledTerms {
		buffers.Put(b)
	}
}

// add adds a term that has been appended to an empty slice from b.spare.
func (b *Buffer) add(term []byte) {
	if len(term) <= cap(b.data)-len(b.data) {
		b.data = b.data[:len(b.data)+len(term)]
	}
	b.terms = append(b.terms, slices.Clip(short(term)))
}

// spare returns an empty slice with room for a term that is not hashed.
func (b *Buffer) spare() []byte {
	if cap(b.data)-len(b.data) < longest {
		b.data = make([]byte, 0, max(2*cap(b.data), 2*longest)) // the earlier terms stay where they are
	}
	return b.data[len(b.data):]
}

func (b *Buffer) addText(what byte, s string) { b.add(appendText(b.spare(), what, s)) }

// Of returns the terms of a value, each once and in order; NULL has none. They are valid until the next use of the buffer.
func (k *Kind) Of(b *Buffer, v *vector.Vector, i int) [][]byte {
	b.terms, b.data = b.terms[:0], b.data[:0]
	switch {
	case v.Null(i):
		return nil
	case k.value.Type != nil:
		return append(b.terms, k.whole(v, i))
	case k.words:
		b.lexemes = b.lexemes[:0].Read(v.String(i))
		for _, l := range b.lexemes {
			b.addText('w', l.Word)
		}
		clear(b.lexemes)
	case k.class != nil:
		for _, t := range k.class.Terms(v, i) {
			b.addText('x', t)
		}
	case k.elem.Type != nil:
		k.elements(b, v, i, false)
	default:
		k.document(b, v.Bytes(i), 'k', offset)
	}
	if len(b.terms) == 0 && (k.class != nil || k.elem.Type != nil) {
		b.add(append(b.spare(), nothing))
	}
	slices.SortFunc(b.terms, bytes.Compare)
	return slices.CompactFunc(b.terms, bytes.Equal)
}

// elements adds the terms of an array's elements, without those that are null if present. It returns all terms of the buffer.
func (k *Kind) elements(b *Buffer, v *vector.Vector, i int, present bool) [][]byte {
	a, err := array.Decode(v.Bytes(i), v.Type.Root().Elem)
	for n := 0; err == nil && n < a.N; n++ {
		if !present || !a.Elems.Null(n) {
			b.add(keycodec.Append(b.spare(), k.elem, a.Elems, n))
		}
	}
	return b.terms
}

// form is the term of a value itself, and whole the one that stands for it.
func (k *Kind) form(v *vector.Vector, i int) []byte {
	return keycodec.Append([]byte{value}, k.value, v, i)
}

func (k *Kind) whole(v *vector.Vector, i int) []byte { return short(k.form(v, i)) }

// short replaces a long term by its hash.
func short(term []byte) []byte {
	if len(term) <= longest {
		return term
	}
	return binary.BigEndian.AppendUint64([]byte{hashed}, hash(offset, term))
}

const offset uint64 = 14695981039346656037

func hash(h uint64, b []byte) uint64 {
	for _, c := range b {
		h = (h ^ uint64(c)) * 1099511628211
	}
	return h
}

// text is the term of a string.
func text(what byte, s string) []byte { return short(appendText(make([]byte, 0, len(s)+2), what, s)) }

// appendText ends a string with a zero byte, which no text has.
func appendText(dst []byte, what byte, s string) []byte {
	return append(append(append(dst, what), s...), 0)
}

// document adds the terms of a jsonb value, and returns all terms of the buffer. what is the kind of term for a string at this
// position, and path is the hash of the keys that lead to it.
func (k *Kind) document(b *Buffer, doc []byte, what byte, path uint64) [][]byte {
	own := b.spare()
	switch kind := jsonb.KindOf(doc); kind {
	case jsonb.Array, jsonb.Object:
		jsonb.Each(doc, func(_ int, key string, value []byte) bool {
			switch {
			case kind == jsonb.Array:
				k.document(b, value, 'k', path)
			case k.paths:
				k.document(b, value, 's', hash(path, short(appendText(b.spare(), 'k', key))))
			default:
				b.addText('k', key)
				k.document(b, value, 's', path)
			}
			return true
		})
		return b.terms
	case jsonb.String:
		own = appendText(own, what, jsonb.Text(doc))
	case jsonb.Number:
		own = numeric.AppendKey(append(own, 'n'), jsonb.Num(doc))
	case jsonb.True:
		own = append(own, 't')
	case jsonb.False:
		own = append(own, 'f')
	default:
		own = append(own, '0')
	}
	if k.paths {
		path = hash(path, short(own))
		own = binary.BigEndian.AppendUint64(append(b.spare(), 'p'), path)
	}
	b.add(own)
	return b.terms
}

// KeyForm returns the column in whose key form the terms have an element or the value. Its Type is nil if they have neither.
func (k *Kind) KeyForm() keycodec.Column {
	if k.value.Type != nil {
		return k.value
	}
	return k.elem
}
