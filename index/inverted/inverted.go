// Package inverted finds values by what they have (types/term): elements of arrays, keys of documents, words. Indexes
// of the method gin are kept so, and those of gist whose class looks for the same.
//
// An index has an entry for each term of a row: its key is the place of the column, the term and the row's key. So the
// entries of one term are the rows that have it, in the order of their keys, and what meets several conditions is found
// by going through their entries side by side. A row without terms has no entry.
//
// That is the plain layout. Most GIN indexes store posting lists instead (Lists), and use it only for some of their rows.
package inverted

import (
	"slices"

	"datapunk/index"
	"datapunk/types"
	"datapunk/types/keycodec"
	"datapunk/types/term"
	"datapunk/types/vector"
)

// Kind is the package's index.Kind.
type Kind struct {
	// PostingLists selects the layout of Lists.
	PostingLists bool
}

// Ability is that of index.Kind.
func (Kind) Ability() index.Ability { return index.Ability{ByRow: true, Several: true} }

// Supports is that of index.Kind.
func (Kind) Supports(k index.Key) error { return term.Supported(k.Type) }

// First is that of index.Finder.
func (Kind) First([]index.Key) int { return -1 }

// Answers is that of index.Finder.
func (Kind) Answers(k index.Key, strategy int, _ *types.Type, known *vector.Vector) index.Answer {
	kind := kindOf(k)
	a := index.Answer{Helps: kind.Answers(strategy)}
	if !a.Helps || known == nil || known.Null(0) {
		return a
	}
	i := known.Index(0)
	q := kind.Query(strategy, known, i, nil)
	return index.Answer{Helps: !q.All(), Exact: kind.Exact(strategy, known, i), Many: !q.Any && len(q.Of) > 1}
}

// Nears is that of index.Finder.
func (Kind) Nears(k index.Key, _ *types.Type) bool { return kindOf(k).Nears() }

func kindOf(k index.Key) *term.Kind { return term.For(k.Type, k.Class, k.Collation) }

// Open is that of index.Kind.
func (kind Kind) Open(d index.Def) index.Index {
	x := &terms{prefix: d.Prefix}
	for _, k := range d.Keys {
		x.kinds = append(x.kinds, kindOf(k))
	}
	if kind.PostingLists {
		return openLists(d, x)
	}
	return x
}

type terms struct {
	prefix []byte
	kinds  []*term.Kind // how the keys are taken apart
}

func (x *terms) Entry(e index.Entry, keys, _ []*vector.Vector, i int, rowKey []byte) index.Entry {
	e = index.Entry{More: e.More[:0], Value: index.AppendRowKey(e.Value[:0], rowKey)}
	buffer := term.NewBuffer()
	defer buffer.Release()
	for k, kind := range x.kinds {
		list, size := kind.Of(buffer, keys[k], i), 0
		for _, t := range list {
			size += len(x.prefix) + 1 + len(t) + len(rowKey)
		}
		e.More = slices.Grow(e.More, len(list))
		free := make([]byte, 0, size)
		for _, t := range list {
			key := append(x.appendPosted(free, k, t), rowKey...)
			e.More, free = append(e.More, slices.Clip(key)), key[len(key):]
		}
	}
	return e
}

func (x *terms) Place(int) index.Place { return index.Nowhere }

// Equality is that of index.Searched. No such index keeps an EXCLUDE constraint.
func (x *terms) Equality(int, int) bool { return false }

// posted is what the entries of a term begin with.
func (x *terms) posted(k int, term []byte) []byte {
	return x.appendPosted(make([]byte, 0, len(x.prefix)+1+len(term)), k, term)
}

func (x *terms) appendPosted(dst []byte, k int, term []byte) []byte {
	return append(append(append(dst, x.prefix...), byte(k)), term...)
}

// TermForms returns term.Kind.KeyForm for each key of an index, or nil if the index is of another kind.
func TermForms(of index.Index) (forms []keycodec.Column) {
	if x, ok := of.(*terms); ok {
		for _, kind := range x.kinds {
			forms = append(forms, kind.KeyForm())
		}
	}
	return forms
}
