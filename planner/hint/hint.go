// Package hint parses planner hints in the syntax of pg_hint_plan, from a comment at the start of a statement. Packages
// accesspath and joinorder obey them, and record in the List which ones were used.
//
// Invariants:
//
//	H1  A hint changes the plan, never the result.
//	H2  A List belongs to one planning of one statement.
package hint

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// Kind is the category of a hint.
type Kind uint8

// The kinds, in the order in which they are reported.
const (
	Scan Kind = iota
	Join
	Leading
	Set
	Rows
	Parallel
	Memoize
	ResultCache
)

var kindNames = [...]string{"scan method", "join method", "leading", "set", "rows", "parallel", "memoize",
	"result cache"}

// Ways is a bit set of scan and join methods, such as those that a hint allows.
type Ways uint8

// The scan and join methods that hints can request or forbid.
const (
	SeqScan Ways = 1 << iota
	TidScan
	IndexScan
	IndexOnlyScan
	BitmapScan
	NestLoop
	HashJoin
	MergeJoin

	anyScan = SeqScan | TidScan | IndexScan | IndexOnlyScan | BitmapScan
	// AnyJoin has all join methods.
	AnyJoin = NestLoop | HashJoin | MergeJoin
)

// State records whether a hint was used, and if not, why.
type State uint8

// The states of a hint. Wrong means that it is malformed or ambiguous.
const (
	Used State = iota + 1
	Unused
	Overruled // by a later hint of the same kind on the same relations
	Wrong
)

// Hint is one parsed hint.
type Hint struct {
	Kind  Kind
	State State
	// Names are the sorted names of the relations that the hint applies to. For a Set hint it holds the setting's name.
	Names []string
	// Ways are the methods that a scan or join hint allows. NoSeqScan, for example, allows all other scan methods.
	Ways Ways
	// Steps are the joins that a Leading (join order) hint requires. The last one joins all relations in Names.
	Steps []Step
	// Value is the value that a Set hint gives to its setting, such as off in Set(enable_seqscan off).
	Value string
	// Workers and Hard are the arguments of the pg_hint_plan hint Parallel(table workers [soft|hard]). Workers is the
	// number of parallel workers that may scan the table. With Hard, they are used however small the table is.
	Workers int
	Hard    bool
	// Off distinguishes the negative hints NoMemoize and NoResultCache from Memoize and ResultCache.
	Off bool

	keyword string
	words   []string // its arguments, as the report prints them
	text    string   // the comment from this hint on, for error messages
	indexes func(name string) bool
	correct func(rows float64) float64
}

// Step is one join that a Leading hint requires. Names are all relations that it joins, sorted. Outer are those that
// must be on its outer side, or nil if the hint leaves the sides open.
type Step struct{ Names, Outer []string }

// Allows reports whether a scan hint permits an index.
func (h *Hint) Allows(index string) bool { return h.indexes == nil || h.indexes(index) }

// Restricts reports whether a scan hint allows only certain indexes, as IndexScan(t t_pkey) does.
func (h *Hint) Restricts() bool { return h.indexes != nil }

// Corrected applies a Rows hint to a cardinality estimate.
func (h *Hint) Corrected(rows float64) float64 { return max(h.correct(rows), 1) }

// String returns the hint in hint syntax, such as "SeqScan(t)".
func (h *Hint) String() string { return h.keyword + "(" + strings.Join(h.words, " ") + ")" }

// List holds the hints of one statement.
type List struct {
	Hints []*Hint
	// Faults are the errors in the hints. None of them keeps the statement from running.
	Faults []*pgerr.Error
}

// Find returns the valid hint of the given kind that applies to exactly the given relation names, which must be sorted.
// It marks the hint as used. It returns nil if there is none.
func (l *List) Find(kind Kind, names ...string) *Hint {
	for _, h := range l.Hints {
		if h.Kind == kind && h.Valid() && slices.Equal(h.Names, names) {
			h.State = Used
			return h
		}
	}
	return nil
}

// OnlyResultCache reports whether the statement has hints, but only ResultCache or NoResultCache, which control the
// caching of its result and do not affect its plan. l may be nil.
func (l *List) OnlyResultCache() bool {
	return l != nil && len(l.Hints) > 0 &&
		!slices.ContainsFunc(l.Hints, func(h *Hint) bool { return h.Kind != ResultCache })
}

// Order returns the valid Leading hint, which prescribes the join order, or nil if there is none.
func (l *List) Order() *Hint {
	return sliceutil.First(l.Hints, func(h *Hint) bool { return h.Kind == Leading && h.Valid() })
}

// Valid reports whether a hint can be applied: it has no error, and no later hint overrides it.
func (h *Hint) Valid() bool { return h.State == Used || h.State == Unused }

// Ambiguous marks all join hints that mention name as erroneous. The planner calls it when several relations of one
// join have that name.
func (l *List) Ambiguous(name string) {
	for _, h := range l.Hints {
		if h.Kind != Set && len(h.Names) > 1 && h.Valid() && slices.Contains(h.Names, name) {
			l.reject(h, h.text, "Relation name \"%s\" is ambiguous.", name)
		}
	}
}

// reject marks a hint as wrong, and records the error.
func (l *List) reject(h *Hint, near, detail string, args ...any) {
	h.State = Wrong
	l.fault(near, detail, args...)
}

func (l *List) fault(near, detail string, args ...any) {
	if len(l.Faults) == maxFaults {
		return
	}
	l.Faults = append(l.Faults, pgerr.Newf(pgerr.SyntaxError, "pg_hint_plan: hint syntax error at or near \"%s\"",
		near).WithDetail("%s", fmt.Sprintf(detail, args...)))
}

// resolveConflicts sorts the hints, and lets the last hint of a kind on the same relations overrule the others.
func (l *List) resolveConflicts() {
	compare := func(a, b *Hint) int {
		if a.Kind != b.Kind || a.Kind == Leading {
			return cmp.Compare(a.Kind, b.Kind)
		}
		return cmp.Or(cmp.Compare(len(a.Names), len(b.Names)), slices.Compare(a.Names, b.Names))
	}
	slices.SortStableFunc(l.Hints, compare)
	var last *Hint
	for _, h := range l.Hints {
		if !h.Valid() {
			continue
		}
		if last != nil && compare(last, h) == 0 {
			last.State = Overruled
			l.fault(last.text, "Conflict %s hint.", kindNames[h.Kind])
		}
		last = h
	}
}

// Report lists the hints by their state, like pg_hint_plan's debug output.
func (l *List) Report() string {
	var b strings.Builder
	b.WriteString("pg_hint_plan:\n")
	for i, title := range []string{"used hint", "not used hint", "duplication hint", "error hint"} {
		b.WriteString(title + ":\n")
		for _, h := range l.Hints {
			if h.State == Used+State(i) {
				b.WriteString(h.String() + "\n")
			}
		}
	}
	return b.String()
}
