package ltree

import (
	"strings"

	"datapunk/ext"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types/term"
	"datapunk/types/vector"
)

// The strategies of the operators in both gist classes. Those of arrays have no equal, and ask for trees below one alone.
const (
	equal       = 3
	isAbove     = 10
	isBelow     = 11
	matches     = 12
	has         = 14
	matchesSome = 16
)

// The terms of a tree begin with what they are: a tree above it, or itself; itself as a whole; a part of a label between _.
// Only so many labels count from the root down, and a tree with more has no term as a whole.
const (
	aboveTerm = "."
	wholeTerm = "="
	partTerm  = "_"
	deepest   = 16
)

// path is a tree as a text without zero bytes.
func path(list []string) string { return strings.Join(list, ".") }

func terms(list []string) []string {
	out := make([]string, 0, len(list)*2+1)
	for n := range min(len(list), deepest) {
		out = append(out, aboveTerm+path(list[:n+1]))
	}
	if len(list) <= deepest {
		out = append(out, wholeTerm+path(list))
	}
	for _, label := range list {
		for part := range strings.SplitSeq(label, "_") {
			if part != "" {
				out = append(out, partTerm+fold(part))
			}
		}
	}
	return out
}

// lies is demanded of trees that are below one.
func lies(list []string) term.Query {
	if len(list) == 0 {
		return term.Query{}
	}
	return term.Having(false, aboveTerm+path(list[:min(len(list), deepest)]))
}

// is is demanded of one tree.
func is(list []string) term.Query {
	if len(list) > deepest {
		return lies(list)
	}
	return term.Having(false, wholeTerm+path(list))
}

// leads is demanded of trees that are above one.
func leads(list []string) term.Query {
	q := term.Query{Any: true}
	for n := range min(len(list), deepest) + 1 {
		q.Of = append(q.Of, is(list[:n]))
	}
	if len(list) > deepest {
		q.Of = append(q.Of, lies(list))
	}
	return q
}

// demands is what the terms of every tree have that the patterns match.
func (q query) demands() term.Query {
	var start []string
	for len(q) > len(start) && q[len(start)].plain() {
		start = append(start, q[len(start)].words[0].text)
	}
	if len(start) == len(q) {
		return is(start)
	}
	all := term.Query{Of: []term.Query{lies(start)}}
	for _, p := range q[len(start):] {
		if p.not || p.low == 0 {
			continue
		}
		some := term.Query{Any: true}
		some.Of = sliceutil.Map(p.words, word.demands)
		if p.words != nil {
			all.Of = append(all.Of, some)
		}
	}
	return all
}

// demanded is what the operator of a strategy demands of a tree's terms. The operator itself says what is wrong with its operand.
func demanded(strategy int, v *vector.Vector, i int, _ term.Setting) term.Query {
	switch strategy {
	case matches:
		q, err := parseQuery(v.String(i))
		if err != nil {
			return term.Query{}
		}
		return q.demands()
	case matchesSome:
		list, err := elements(v, i)
		any := term.Query{Any: err == nil}
		for _, text := range list {
			if q, err := parseQuery(text); err == nil {
				any.Of = append(any.Of, q.demands())
			}
		}
		return any
	case has:
		q, err := parseCondition(v.String(i))
		if err != nil {
			return term.Query{}
		}
		return q.Demands(word.demands)
	case isAbove:
		return leads(labels(v.String(i)))
	case isBelow:
		return lies(labels(v.String(i)))
	}
	return is(labels(v.String(i)))
}

func indexes(t function.Table) {
	term.Register("ltree_consistent", term.Class{Option: term.Siglen4, Strategies: []int{equal, isAbove, isBelow, matches, has, matchesSome}, Query: demanded,
		Terms: func(v *vector.Vector, i int) []string { return terms(labels(v.String(i))) }})
	term.Register("_ltree_consistent", term.Class{Strategies: []int{isAbove, isBelow, matches, has, matchesSome},
		Query: func(strategy int, v *vector.Vector, i int, setting term.Setting) term.Query {
			if strategy == isAbove {
				strategy = isBelow
			}
			return demanded(strategy, v, i, setting)
		},
		Terms: func(v *vector.Vector, i int) (all []string) {
			trees, _ := elements(v, i) // an array that no operator takes has no terms
			for _, tree := range trees {
				all = append(all, terms(labels(tree))...)
			}
			return all
		}})
	for _, prefix := range []string{"ltree_", "_ltree_"} {
		for _, name := range []string{"consistent", "compress", "decompress", "penalty", "picksplit", "union", "same", "gist_options"} {
			t[prefix+name] = ext.Uncallable
		}
	}
}
