package term

import (
	"bytes"
	"slices"

	"datapunk/types/array"
	"datapunk/types/jsonpath"
	"datapunk/types/textsearch"
	"datapunk/types/vector"
)

// Query says which values an operator may be true for: those that have a term, or (without one)
// those that meet all or any of other queries. All of none is every value, any of none is no value.
type Query struct {
	Term  []byte
	Start bool   // Term is what the terms begin with
	Until []byte // if not nil, terms are wanted from Term on and before this one
	Any   bool
	Least int // of Any: how many of the others at least, 0 being one
	Of    []Query
}

// The strategies of the operators (pg_amop): of arrays, of documents, and @@ and @@@ of text search.
const (
	overlaps = 1 + iota
	contains
	contained
	equals
	documentContains = 7
	exists           = 9
	existsAny        = 10
	existsAll        = 11
	less             = 1
	lessOrEqual      = 2
	equal            = 3
	greaterOrEqual   = 4
	greater          = 5
	pathFinds        = 15
	pathHolds        = 16
	alsoMatches      = 2
)

// Answers tells whether terms help to find what the operator of a strategy wants.
func (k *Kind) Answers(strategy int) bool {
	if k.class != nil {
		return slices.Contains(k.class.Strategies, strategy)
	}
	if k.value.Type != nil {
		return strategy <= greater
	}
	if k.words {
		return strategy <= alsoMatches
	}
	if k.elem.Type != nil {
		return strategy <= equals
	}
	return strategy >= documentContains && strategy <= existsAll || strategy == pathFinds || strategy == pathHolds
}

// Query is what an operator demands whose other operand is row i of v, which is not null.
func (k *Kind) Query(strategy int, v *vector.Vector, i int, setting Setting) Query {
	if k.class != nil {
		return k.class.Query(strategy, v, i, setting)
	}
	if k.value.Type != nil {
		return k.compared(strategy, v, i)
	}
	if k.words {
		q := textsearch.DecodeQuery(v.String(i))
		if q == nil {
			return Query{Any: true}
		}
		return search(q.Indexable())
	}
	if k.elem.Type != nil {
		return k.arrays(strategy, v, i)
	}
	switch strategy {
	case documentContains:
		return having(false, k.document(nil, v.Bytes(i), 'k', offset))
	case exists:
		return Query{Term: text('k', v.String(i))}
	case pathFinds, pathHolds:
		path, err := jsonpath.Parse(v.String(i))
		if err != nil {
			return Query{}
		}
		return k.demanded(path.Demand(strategy == pathHolds))
	}
	keys, err := array.Decode(v.Bytes(i), v.Type.Root().Elem)
	if err != nil {
		return Query{}
	}
	var terms [][]byte
	for n := range keys.N {
		if !keys.Elems.Null(n) {
			terms = append(terms, text('k', keys.Elems.String(n)))
		}
	}
	return having(strategy == existsAny, terms)
}

// Nears tells whether terms help to find what is near by an ordering operator.
func (k *Kind) Nears() bool { return k.class != nil && k.class.Near != nil }

// Near is what is demanded of values that are near to row i of v, which is not null.
func (k *Kind) Near(strategy int, v *vector.Vector, i int, within float64) Query {
	return k.class.Near(strategy, v, i, within)
}

// Exact tells whether all values that meet what Query demands are wanted: words without weights, prefixes, order or
// negation, and elements of arrays, as long as their terms are not hashes.
func (k *Kind) Exact(strategy int, v *vector.Vector, i int) bool {
	if k.class != nil {
		return false
	}
	if k.value.Type != nil {
		return strategy == equal && k.whole(v, i)[0] == value
	}
	if k.words {
		return exact(textsearch.DecodeQuery(v.String(i)))
	}
	if k.elem.Type == nil || strategy != overlaps && strategy != contains {
		return false
	}
	return !slices.ContainsFunc(k.elements(v, i, false), func(t []byte) bool { return t[0] != element })
}

func exact(q textsearch.Query) bool {
	switch {
	case q == nil:
		return false
	case q.Op == textsearch.Word:
		return !q.Prefix && q.Weights == 0 && text('w', q.Word)[0] != hashed
	}
	return (q.Op == textsearch.And || q.Op == textsearch.Or) && exact(q.Left) && exact(q.Right)
}

// demanded are the terms that a path demands.
func (k *Kind) demanded(d jsonpath.Demand) Query {
	switch {
	case d.Single && !k.paths:
		return Query{Term: text('k', d.Key)}
	case d.Scalar != nil && (!k.paths || d.At.Known):
		path := offset
		for _, key := range d.At.Keys {
			path = hash(path, text('k', key))
		}
		// A string has one term as the value of a key and another in an array, which a path may pass unseen.
		return having(true, slices.CompactFunc(k.document(k.document(nil, d.Scalar, 'k', path), d.Scalar, 's', path), bytes.Equal))
	}
	q := Query{Any: d.Any}
	for _, part := range d.Of {
		if of := k.demanded(part); d.Any || !of.All() {
			q.Of = append(q.Of, of)
		}
	}
	if len(q.Of) == 1 {
		return q.Of[0]
	}
	return q
}

// All tells a query that every value meets.
func (q *Query) All() bool {
	if q.Term != nil {
		return false
	}
	all := func(part Query) bool { return part.All() }
	if q.Any {
		return slices.ContainsFunc(q.Of, all) && q.Least < 2
	}
	return !slices.ContainsFunc(q.Of, func(part Query) bool { return !part.All() })
}

// search demands the words of a query; a phrase those of all its parts, and what is negated none.
func search(q textsearch.Query) Query {
	switch {
	case q == nil:
		return Query{}
	case q.Op != textsearch.Word:
		return Query{Any: q.Op == textsearch.Or, Of: []Query{search(q.Left), search(q.Right)}}
	case !q.Prefix:
		return Query{Term: text('w', q.Word)}
	}
	return beginning('w', q.Word)
}

// beginning is met by terms of a string that begins with another, and by those of all long ones: of them the beginning is not known.
func beginning(what byte, s string) Query {
	return Query{Any: true, Of: []Query{{Term: append([]byte{what}, s...), Start: true}, {Term: []byte{hashed}, Start: true}}}
}

// compared are the values that lie to one as btree's strategies have it. The hashes of long ones tell nothing of that.
func (k *Kind) compared(strategy int, v *vector.Vector, i int) Query {
	if strategy == equal {
		return Query{Term: k.whole(v, i)}
	}
	q, form := Query{Term: []byte{value}, Until: []byte{value + 1}}, k.form(v, i)
	if strategy < equal {
		q.Until = form
	} else {
		q.Term = form
	}
	if strategy == lessOrEqual || strategy == greater { // no other form begins with this one
		form = append(form, 0xff)
		if strategy == greater {
			q.Term = form
		} else {
			q.Until = form
		}
	}
	return Query{Any: true, Of: []Query{q, {Term: []byte{hashed}, Start: true}}}
}

// Narrow takes over what another query demands of the same key, if both demand that values lie between others.
func (q *Query) Narrow(other Query) bool {
	if len(q.Of) == 0 || len(other.Of) == 0 || q.Of[0].Until == nil || other.Of[0].Until == nil {
		return false
	}
	own, by := &q.Of[0], other.Of[0]
	if bytes.Compare(by.Term, own.Term) > 0 {
		own.Term = by.Term
	}
	if bytes.Compare(by.Until, own.Until) < 0 {
		own.Until = by.Until
	}
	if bytes.Compare(own.Term, own.Until) > 0 {
		own.Term = own.Until
	}
	return true
}

func (k *Kind) arrays(strategy int, v *vector.Vector, i int) Query {
	switch strategy {
	case overlaps:
		return having(true, k.elements(v, i, true))
	case contains:
		return having(false, k.elements(v, i, false))
	case contained:
		return having(true, append(k.elements(v, i, true), []byte{nothing}))
	}
	return having(false, k.Of(v, i))
}

func having(any bool, terms [][]byte) Query {
	q := Query{Any: any}
	for _, t := range terms {
		q.Of = append(q.Of, Query{Term: t})
	}
	return q
}
