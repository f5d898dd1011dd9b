package joinorder

import (
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// SpecialJoin is a semi-join, anti-join or outer join with a planned right side, whose left side is yet to be chosen.
// It corresponds to PostgreSQL's SpecialJoinInfo.
type SpecialJoin struct {
	Kind     logical.JoinKind
	Right    plan.Node
	On       []expr.Expr
	Inner    *InnerSide
	Lateral  bool
	LeftOnly []expr.Expr // conditions that do not reference the right side
	// Needs is the bit set of the relations that the join references, and that its left side must therefore include.
	Needs uint64
	// unique and uniqueOn let a semi-join run as an inner join (see Uniquify). unique returns the distinct join keys of
	// the right side, and uniqueOn are the conditions for joining them. Both are nil unless all conditions are
	// equalities.
	unique   plan.Node
	uniqueOn []expr.Expr
	// variants are equivalent forms of this join that use another, equal column of the left side (see AddVariants).
	variants []*SpecialJoin
}

// applicableTo returns h, or one of its variants, if it can be applied to a left side that consists of the relations in
// set. Otherwise it returns nil.
func (h *SpecialJoin) applicableTo(set uint64) *SpecialJoin {
	if h.Needs&^set == 0 {
		return h
	}
	return sliceutil.First(h.variants, func(other *SpecialJoin) bool { return other.Needs&^set == 0 })
}

// AddVariants lets a join on a single equality be placed earlier. If its condition is a.x = s.x and the query also has
// a.x = b.x, it adds a variant on b.x = s.x, which can be applied to b before a is joined. home maps each column to the
// bit of its relation.
func (h *SpecialJoin) AddVariants(equal []clause.EquivalenceClass, home map[expr.ColumnID]uint64) {
	if len(h.On) != 1 || h.Lateral {
		return
	}
	call, ok := h.On[0].(*expr.Call)
	if !ok || len(call.Args) != 2 || estimate.Operator(call) != "=" {
		return
	}
	for i, a := range call.Args {
		c, ok := a.(*expr.Column)
		if !ok || home[c.ID] == 0 {
			continue
		}
		for _, k := range equal {
			if !slices.ContainsFunc(k.Columns, func(e *expr.Column) bool { return e.ID == c.ID }) {
				continue
			}
			for _, other := range k.Columns {
				if needs := home[other.ID]; needs != 0 && needs != h.Needs {
					like, too := *call, *h
					like.Args = []expr.Expr{call.Args[0], call.Args[1]}
					like.Args[i] = other
					too.On, too.Needs, too.unique = []expr.Expr{&like}, needs, nil
					h.variants = append(h.variants, &too)
				}
			}
		}
	}
}

// FindRequired computes h.Needs, the relations that must be joined before h can be applied. home maps each column to
// the bit of its relation.
func (en *Enumerator) FindRequired(h *SpecialJoin, home map[expr.ColumnID]uint64) {
	for _, c := range h.On {
		expr.Mentions(c, func(id expr.ColumnID) bool {
			h.Needs |= home[id]
			return false
		})
	}
	for _, relations := range home {
		if relations&^h.Needs != 0 { // the right side itself may reference other relations
			for _, c := range en.OuterRefsOf(h.Right).Columns {
				h.Needs |= home[c.Id]
			}
			return
		}
	}
}

// Uniquify prepares a semi-join on equalities to run as an inner join with the distinct keys of its right side, like
// PostgreSQL's JOIN_UNIQUE_OUTER.
func (en *Enumerator) Uniquify(h *SpecialJoin, left map[expr.ColumnID]bool) {
	if h.Kind != logical.Semi || h.Lateral || len(h.On) == 0 {
		return
	}
	right := en.OutputColumns(h.Right)
	values := &plan.Project{Unary: plan.Unary{Input: h.Right}}
	var equal []expr.Expr
	for _, c := range h.On {
		call, l, r, ok := clause.MatchEquiJoin(c, left, right)
		if !ok || !clause.HashCompatible(l, r) &&
			!(types.IsInteger(l.Type().Root()) && types.IsInteger(r.Type().Root())) {
			return
		}
		col := plan.Column{ID: en.NewColumn(), Typing: clause.TypingOf(r)}
		if of, ok := r.(*expr.Column); ok {
			col.Name = of.Name
			en.estimator.CopyStats(r, col.ID)
		}
		values.Exprs, values.Out = append(values.Exprs, r), append(values.Out, col)
		like := *call
		value := &expr.Column{Typing: col.Typing, ID: col.ID, Name: col.Name}
		if like.Args = []expr.Expr{l, value}; call.Args[0] == r {
			like.Args = []expr.Expr{value, l}
		}
		equal = append(equal, &like)
	}
	values.Est = *h.Right.Estimate()
	h.unique, h.uniqueOn = en.estimator.Distinct(values), equal
}
