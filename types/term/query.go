package term

import (
	"bytes"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/types/array"
	"datapunk/types/jsonpath"
	"datapunk/types/textsearch"
	"datapunk/types/vector"
)

// Query describes the values for which an operator may be true: those that have Term or, without one, those that satisfy all or
// any of other queries. An empty conjunction matches every value, and an empty disjunction none.
type Query struct {
	Term  []byte
	Start bool   // Term is a prefix
	Until []byte // if not nil, it matches the terms in [Term, Until)
	Any   bool
	Least int // with Any: how many subqueries must match; 0 means one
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

// Answers reports whether terms can serve a strategy's operator.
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

// Query returns the condition for an operator whose other operand is row i of v, which must not be null.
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
		return having(false, k.document(new(Buffer), v.Bytes(i), 'k', offset))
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

// Nears reports whether terms can serve an ordering operator.
func (k *Kind) Nears() bool { return k.class != nil && k.class.Near != nil }

// Near returns the condition for values within a distance of row i of v, which must not be null.
func (k *Kind) Near(strategy int, v *vector.Vector, i int, within float64) Query {
	return k.class.Near(strategy, v, i, within)
}

// Exact reports whether Query matches no extra values, so that no recheck is needed. That holds for lexemes without weights,
// prefixes, phrases or negation, and for array elements, unless their terms are hashed.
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
	return !slices.ContainsFunc(k.elements(new(Buffer), v, i, false), func(t []byte) bool { return t[0] != element })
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
		b := new(Buffer)
		k.document(b, d.Scalar, 'k', path)
		return having(true, slices.CompactFunc(k.document(b, d.Scalar, 's', path), bytes.Equal))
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

// All reports whether every value matches the query.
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

// search returns the condition for a tsquery. A phrase requires the lexemes of all its parts, and a negation requires none.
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

// beginning matches the terms of strings with a prefix, and all hashed terms, whose prefix is unknown.
func beginning(what byte, s string) Query {
	return Query{Any: true, Of: []Query{{Term: append([]byte{what}, s...), Start: true}, {Term: []byte{hashed}, Start: true}}}
}

// compared returns the condition for a B-tree strategy and a value. The hashed terms of long values do not preserve order.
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

// Narrow intersects q with another query on the same key, if both are range conditions.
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
		return having(true, k.elements(new(Buffer), v, i, true))
	case contains:
		return having(false, k.elements(new(Buffer), v, i, false))
	case contained:
		return having(true, append(k.elements(new(Buffer), v, i, true), []byte{nothing}))
	}
	return having(false, k.Of(new(Buffer), v, i))
}

func having(any bool, terms [][]byte) Query {
	q := Query{Any: any}
	q.Of = sliceutil.Map(terms, func(t []byte) Query { return Query{Term: t} })
	return q
}
