package search

import (
	"datapunk/internal/optimization"
	"datapunk/internal/sliceutil"
	"datapunk/planner/subquery"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// joinTree is a FROM clause with its WHERE, split into the parts that join planning works on. The rules in fromRules
// take and return it by value, which avoids a heap allocation.
type joinTree struct {
	leaves    []logical.FromItem // the inputs of one inner join
	conds     []expr.Expr
	semiJoins []subquery.SemiJoin
	leftJoins []leftJoin
}

// fromRule is a named rewrite of a join tree.
type fromRule struct {
	id optimization.ID
	// required makes the rule run even if the optimization id is disabled. The rule then checks the setting itself, and
	// skips only the part of its work that is optional.
	required bool
	apply    func(*Search, joinTree) (joinTree, error)
}

// fromRules lists the rules in the order in which they run. planJoins continues with predicate.Rules.
var fromRules = []fromRule{
	{id: optimization.SubqueryPullUp, required: true, apply: (*Search).pullUp},
	{id: optimization.OuterJoinReordering, apply: (*Search).extractLeftJoins},
	{required: true, apply: (*Search).substitutePulledUp},
	{id: optimization.SemiJoin, apply: (*Search).extractSemiJoins},
}

// rewriteFrom applies fromRules, except the disabled ones.
func (s *Search) rewriteFrom(items []logical.FromItem, conds []expr.Expr) (t joinTree, err error) {
	// Copy items, so that the caller's slice does not escape to the heap. The spare capacity is for pullUp, which
	// builds its flattened list there.
	t.leaves, t.conds = append(make([]logical.FromItem, 0, 2*len(items)), items...), conds
	for _, r := range fromRules {
		if r.required || !s.Disabled(r.id) {
			if t, err = r.apply(s, t); err != nil {
				break
			}
		}
	}
	return t, err
}

// pullUp flattens inner joins and simple subqueries. It also reports the errors of foreign tables, since their scans
// may be optimized away later.
func (s *Search) pullUp(t joinTree) (joinTree, error) {
	items := t.leaves
	t.leaves = items[len(items):]
	for _, item := range items {
		t.leaves, t.conds = s.subqueries.Flatten(item, t.leaves, t.conds)
	}
	for _, item := range t.leaves {
		if f, ok := item.(*logical.TableRef); ok && f.Relation.Source != nil {
			if err := s.DescribeForeign(f).Err; err != nil {
				return t, err
			}
		}
	}
	return t, nil
}

// substitutePulledUp replaces the columns of pulled-up subqueries in the predicates. Later rules may modify the new
// list in place.
func (s *Search) substitutePulledUp(t joinTree) (joinTree, error) {
	conds := sliceutil.Map(t.conds, func(c expr.Expr) expr.Expr { return s.subqueries.Substitute(c) })
	t.conds = conds
	return t, nil
}

// extractSemiJoins turns EXISTS, NOT EXISTS and IN predicates into semi-joins and anti-joins. One that references only
// the preserved side of an outer join stays a predicate for now, and is converted when that side is planned.
func (s *Search) extractSemiJoins(t joinTree) (joinTree, error) {
	below, rest := s.subqueries.SplitBelowOuterJoins(t.leaves, t.conds)
	t.conds, t.semiJoins = s.subqueries.ExtractSemiJoins(rest)
	t.conds = append(t.conds, below...)
	for i := range t.semiJoins {
		t.semiJoins[i].Known = t.conds
	}
	return t, nil
}
