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

// Of returns the terms of a value, each once and in order; NULL has none.
func (k *Kind) Of(v *vector.Vector, i int) [][]byte {
	if v.Null(i) {
		return nil
	}
	var terms [][]byte
	if k.class != nil {
		terms = k.class.of(v, i)
	} else if k.value.Type != nil {
		return [][]byte{k.whole(v, i)}
	} else if k.words {
		lexemes := textsearch.Decode(v.String(i))
		terms = slices.Grow(terms, len(lexemes))
		for _, l := range lexemes {
			terms = append(terms, text('w', l.Word))
		}
	} else if k.elem.Type == nil {
		terms = k.document(nil, v.Bytes(i), 'k', offset)
	} else if terms = k.elements(v, i, false); len(terms) == 0 {
		return [][]byte{{nothing}}
	}
	slices.SortFunc(terms, bytes.Compare)
	return slices.CompactFunc(terms, bytes.Equal)
}

// elements are the terms of an array's elements, without those that are null if present.
func (k *Kind) elements(v *vector.Vector, i int, present bool) [][]byte {
	a, err := array.Decode(v.Bytes(i), v.Type.Root().Elem)
	if err != nil {
		return nil
	}
	terms := make([][]byte, 0, a.N)
	for n := range a.N {
		if !present || !a.Elems.Null(n) {
			terms = append(terms, short(keycodec.Append(nil, k.elem, a.Elems, n)))
		}
	}
	return terms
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

// text is the term of a string: the zero byte ends it.
func text(what byte, s string) []byte {
	t := append(make([]byte, 0, len(s)+2), what)
	return short(append(append(t, s...), 0)) // jsonb has no strings with zero bytes
}

// document appends the terms of a jsonb value. what is the kind of term for a string at this position, and path is the hash of
// the keys that lead to it.
func (k *Kind) document(terms [][]byte, b []byte, what byte, path uint64) [][]byte {
	var own []byte
	switch jsonb.KindOf(b) {
	case jsonb.Array, jsonb.Object:
		object := jsonb.KindOf(b) == jsonb.Object
		jsonb.Each(b, func(_ int, key string, value []byte) bool {
			within, at := byte('k'), path
			if object {
				within = 's'
				if named := text('k', key); k.paths {
					at = hash(path, named)
				} else {
					terms = append(terms, named)
				}
			}
			terms = k.document(terms, value, within, at)
			return true
		})
		return terms
	case jsonb.String:
		own = text(what, jsonb.Text(b))
	case jsonb.Number:
		own = short(numeric.AppendKey([]byte{'n'}, jsonb.Num(b)))
	case jsonb.True:
		own = []byte{'t'}
	case jsonb.False:
		own = []byte{'f'}
	default:
		own = []byte{'0'}
	}
	if k.paths {
		own = binary.BigEndian.AppendUint64([]byte{'p'}, hash(path, own))
	}
	return append(terms, own)
}

// KeyForm returns the column in whose key form the terms have an element or the value. Its Type is nil if they have neither.
func (k *Kind) KeyForm() keycodec.Column {
	if k.value.Type != nil {
		return k.value
	}
	return k.elem
}
