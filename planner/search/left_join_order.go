package search

import (
	"maps"

	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/joinorder"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// A left join removes no rows of its left side, so it commutes with inner joins that reference only that side:
//
//	(a LEFT JOIN b ON a.x = b.x) JOIN c ON a.y = c.y
//	(a JOIN c ON a.y = c.y) LEFT JOIN b ON a.x = b.x

// leftJoin is a left join that has been taken out of the FROM tree, so that the join enumeration can choose its place.
type leftJoin struct {
	left, right logical.FromItem
	on          []expr.Expr
}

// maxLeftJoinRelations is the number of relations, counting semi-joins and left joins, up to which the join enumeration
// chooses the place of left joins. In larger queries they are applied after all other joins.
const maxLeftJoinRelations = 7

// extractLeftJoins takes left joins apart so that they can be reordered with the inner joins around them. Each left
// join in t.leaves is replaced by its left side, and recorded in t.leftJoins, innermost first. That is done only if no
// predicate or other FROM item references its nullable side.
func (s *Search) extractLeftJoins(t joinTree) (joinTree, error) {
	leaves, conds := t.leaves, t.conds
	if len(leaves) < 2 || s.Opts.CollapseLimit == 1 || len(leaves) > maxRelations {
		return t, nil
	}
	for i := 0; i < len(leaves); i++ {
		j, ok := leaves[i].(*logical.Join)
		if !ok || j.Kind != logical.Left && j.Kind != logical.Right || s.subqueries.DecorrelateLateral(j).Above != nil {
			continue
		}
		o := leftJoin{left: j.Left, right: j.Right, on: expr.Conjuncts(j.On)}
		if j.Kind == logical.Right {
			o.left, o.right = o.right, o.left
		}
		if !s.isMovable(o, leaves, i, conds) {
			continue
		}
		later := leaves[i+1:] // these stay behind the left side, which they may reference laterally
		leaves, conds = s.subqueries.Flatten(o.left, leaves[:i:i], conds)
		leaves = append(leaves, later...)
		t.leftJoins = append([]leftJoin{o}, t.leftJoins...)
		i-- // another leaf has taken its position
	}
	t.leaves, t.conds = leaves, conds
	return t, nil
}

// isMovable reports whether neither predicates nor other leaves reference the nullable side of a left join.
func (s *Search) isMovable(o leftJoin, leaves []logical.FromItem, own int, conds []expr.Expr) bool {
	left, right := map[expr.ColumnID]bool{}, map[expr.ColumnID]bool{}
	clause.AddItemColumns(o.left, left)
	clause.AddItemColumns(o.right, right)
	join := [2]expr.ColumnID{lowestID(left), lowestID(right)}
	s.subqueries.AddColumns(o.right, right)
	needed := false
	need := func(e expr.Expr) { needed = needed || clause.MentionsAny(e, right) }
	for _, c := range conds {
		need(s.subqueries.Substitute(c))
	}
	for i, l := range leaves {
		if i != own {
			s.subqueries.EachLateralExpr(l, need)
		}
	}
	for _, c := range o.on {
		needed = needed || clause.IsVolatile(c)
	}
	return !needed && s.reduceOuterJoin(join, logical.Left, nil, left, right) == logical.Left
}

// planLeftJoins plans the nullable sides of the left joins whose place the join enumeration can choose, and appends
// these joins to specials. It returns the other left joins in last, to be applied at the end. known are predicates that
// hold for rels, from which filters for the nullable sides may be derived.
func (s *Search) planLeftJoins(list []leftJoin, rels []*joinorder.Relation, specials []*joinorder.SpecialJoin,
	known []expr.Expr) (joined []*joinorder.SpecialJoin, last []leftJoin, err error) {
	if len(list) == 0 || len(rels)+len(specials)+len(list) > min(s.Opts.CollapseLimit, maxLeftJoinRelations) {
		return specials, list, nil
	}
	left := map[expr.ColumnID]bool{}
	home := map[expr.ColumnID]uint64{}
	add := func(n plan.Node, pos int) {
		for _, c := range n.Output() {
			left[c.ID], home[c.ID] = true, 1<<pos
		}
	}
	for i, r := range rels {
		add(r.Best.Cheapest, i)
	}
	for i, o := range list {
		h, err := s.planLeftJoin(o, known, left)
		if err != nil {
			return nil, nil, err
		}
		s.joins.FindRequired(h, home)
		if h.Needs == 0 { // later joins may depend on this one
			return specials, list[i:], nil
		}
		add(h.Right, len(rels)+len(specials))
		specials = append(specials, h)
	}
	return specials, nil, nil
}

// planLeftJoin plans the nullable side of a left join.
func (s *Search) planLeftJoin(o leftJoin, known []expr.Expr,
	left map[expr.ColumnID]bool) (*joinorder.SpecialJoin, error) {
	leftCols, rightCols := maps.Clone(left), map[expr.ColumnID]bool{}
	s.subqueries.AddColumns(o.right, rightCols)
	on := sliceutil.Map(o.on, func(c expr.Expr) expr.Expr { return s.subqueries.Substitute(c) })
	conds, keep, more := s.splitJoinConditions(o.right, s.predicates.FoldConstants(on), known, leftCols, rightCols)
	return s.planNullableSide(logical.Left, o.right, conds, keep, more, leftCols)
}

// applyLeftJoins applies left joins to a plan, one after another.
func (s *Search) applyLeftJoins(b joinorder.Best, list []leftJoin, known []expr.Expr) (joinorder.Best, error) {
	for _, o := range list {
		h, err := s.planLeftJoin(o, known, plan.ColumnSet(b.Cheapest))
		if err != nil {
			return joinorder.Best{}, err
		}
		if b, err = s.joins.Join(h.Kind, b, h.Right, h.On, h.Inner, h.Lateral); err != nil {
			return joinorder.Best{}, err
		}
	}
	return b, nil
}
