package age

import (
	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/types/term"
	"datapunk/types/vector"
)

// The strategy numbers of gin_agtype_ops.
const (
	ginContains         = 7
	ginExists           = 9
	ginExistsAny        = 10
	ginExistsAll        = 11
	ginContainsTopLevel = 12
)

func (l *library) gin() {
	l.declare("gin_extract_agtype(agtype, internal) internal", strict, ext.Uncallable)
	l.declare("gin_extract_agtype_query(agtype, internal, int2, internal, internal) internal", strict, ext.Uncallable)
	l.declare("gin_consistent_agtype(internal, int2, agtype, int4, internal, internal) bool", strict, ext.Uncallable)
}

func ginClass() term.Class {
	terms := func(v *vector.Vector, i int) []string { return appendTerms(nil, agtype.Decode(v.String(i)), true) }
	return term.Class{Strategies: []int{ginContains, ginExists, ginExistsAny, ginExistsAll, ginContainsTopLevel}, Terms: terms,
		Query: func(strategy int, v *vector.Vector, i int, _ term.Setting) term.Query {
			return term.Having(strategy == ginExistsAny, terms(v, i)...)
		}}
}

// appendTerms appends a term for each key and each scalar other than null, at any depth.
func appendTerms(terms []string, v any, top bool) []string {
	const longest = 120
	if top {
		v = agtype.Unwrap(v)
	}
	switch x := v.(type) {
	case nil:
	case agtype.Map:
		for _, p := range x {
			terms = appendTerms(appendTerms(terms, p.Key, false), p.Value, false)
		}
	case agtype.List:
		for _, e := range x {
			terms = appendTerms(terms, e, false)
		}
	default:
		key := agtype.Key(v)
		terms = append(terms, key[:min(len(key), longest)])
	}
	return terms
}
