package search

import (
	"slices"

	"datapunk/internal/maputil"
	"datapunk/internal/optimization"
	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/joinorder"
	"datapunk/planner/plan"
	"datapunk/planner/predicate"
	"datapunk/planner/rewrite"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// outerJoin plans a LEFT, RIGHT, FULL or anti join. conds are the predicates from above it.
func (s *Search) outerJoin(j *logical.Join, conds []expr.Expr) (joinorder.Best, error) {
	kind, left, right := j.Kind, j.Left, j.Right
	if kind == logical.Right {
		kind, left, right = logical.Left, right, left
	}
	leftCols, rightCols := clause.ItemColumns(left), clause.ItemColumns(right)
	// join identifies this join in the cache of reduceOuterJoin. It is computed before the columns of pulled-up
	// subqueries are added, so that it is the same each time the join is planned.
	join := [2]expr.ColumnID{lowestID(leftCols), lowestID(rightCols)}
	s.subqueries.AddSubstituted(leftCols)
	s.subqueries.AddSubstituted(rightCols)
	if kind = s.reduceOuterJoin(join, kind, conds, leftCols, rightCols); kind == logical.Inner {
		return s.fromPaths([]logical.FromItem{left, right}, append(expr.Conjuncts(j.On), conds...))
	}
	if kind == logical.Right { // a full join that was reduced
		kind, left, right, leftCols, rightCols = logical.Left, right, left, rightCols, leftCols
	}
	var above []logical.Target
	if u := s.subqueries.DecorrelateLateral(j); kind == logical.Left && u.Above != nil {
		j, right, above = u.Join, u.Join.Right, u.Above
		clause.AddItemColumns(right, rightCols)
	}
	on := make([]expr.Expr, 0, 4)
	for _, c := range expr.Conjuncts(j.On) {
		on = append(on, s.subqueries.Substitute(c))
	}
	on = s.predicates.FoldConstants(on)
	var leftConds, rightConds, rest, keep []expr.Expr
	var more predicate.Derived
	if kind == logical.Anti {
		conds = slices.DeleteFunc(slices.Clone(conds), func(c expr.Expr) bool {
			// Drop the IS NULL tests on the right side, which are true for every row that an anti-join returns.
			is, ok := c.(*expr.IsNull)
			return ok && !is.Not && clause.MentionsOnly(is.Arg, rightCols, leftCols) &&
				rewrite.IsStrictIn(is.Arg, clause.InSet(rightCols))
		})
	}
	if kind != logical.Full {
		for _, c := range conds {
			if clause.MentionsOnly(c, leftCols, rightCols) && !clause.IsVolatile(c) {
				leftConds = append(leftConds, c)
			} else {
				rest = append(rest, c)
				if more := s.predicates.OrRestriction(c, func(e expr.Expr) bool {
					return clause.MentionsOnly(e, leftCols, rightCols)
				}); more != nil && !clause.IsVolatile(c) {
					leftConds = append(leftConds, more)
				}
			}
		}
		rightConds, keep, more = s.splitJoinConditions(right, on, s.knownPredicates(left, leftConds), leftCols,
			rightCols)
	} else {
		rest, keep = conds, on
		if !s.Disabled(optimization.TransitivePredicates) && logical.ItemEffects(j).Restrictable() {
			leftConds, rightConds = predicate.FullJoinRestrictions(on, conds, leftCols, rightCols)
		}
	}
	l, err := s.planJoinSide(left, leftConds, kind == logical.Full)
	if err != nil {
		return joinorder.Best{}, err
	}
	for _, c := range l.Cheapest.Output() { // including those of pulled-up subqueries
		leftCols[c.ID] = true
	}
	if kind != logical.Full { // a VALUES row on the left has been pulled up: MERGE … USING (VALUES ($1)) s(k) ON id = k
		keep = slices.DeleteFunc(keep, func(c expr.Expr) bool {
			now := s.subqueries.Substitute(c)
			alone := clause.MentionsOnly(now, rightCols, leftCols) && !clause.IsVolatile(now) && !expr.HasSubquery(now)
			if alone {
				rightConds = append(rightConds, now)
			}
			return alone
		})
	}
	h, err := s.planNullableSide(kind, right, rightConds, keep, more, leftCols)
	if err != nil {
		return joinorder.Best{}, err
	}
	b, err := s.joins.Join(kind, l, h.Right, h.On, h.Inner, h.Lateral)
	if err != nil {
		return joinorder.Best{}, err
	}
	if kind == logical.Anti {
		b = joinorder.Best{Cheapest: s.addNullColumns(b.Cheapest, h.Right),
			Ordered: s.addNullColumns(b.Ordered, h.Right)}
	}
	b.Cheapest, b.Ordered = s.addTargets(b.Cheapest, above), s.addTargets(b.Ordered, above)
	if rest, err = s.prepareExprs(rest); err != nil {
		return joinorder.Best{}, err
	}
	return s.joins.Filtered(b, s.estimator.SortByCost(rest)), nil
}

// knownPredicates returns what is known to hold for the rows of a FROM item: conds, plus the equalities that its inner
// joins state or imply. Filters for the other side of an outer join can be derived from them.
func (s *Search) knownPredicates(item logical.FromItem, conds []expr.Expr) []expr.Expr {
	all := s.appendInnerConditions(slices.Clip(conds), item)
	if len(all) == len(conds) {
		return conds
	}
	return s.predicates.PropagateAll(all)
}

// appendInnerConditions appends to list the equalities in the ON clauses of an item's inner joins. It skips joins on
// the nullable side of an outer join, whose conditions do not hold for null-extended rows.
func (s *Search) appendInnerConditions(list []expr.Expr, item logical.FromItem) []expr.Expr {
	j, ok := item.(*logical.Join)
	if !ok {
		return list
	}
	switch j.Kind {
	case logical.Inner:
		for _, c := range expr.Conjuncts(j.On) {
			if call, ok := c.(*expr.Call); ok && estimate.Operator(call) == "=" && eval.Quiet(c) {
				list = append(list, s.subqueries.Substitute(c))
			}
		}
		return s.appendInnerConditions(s.appendInnerConditions(list, j.Left), j.Right)
	case logical.Left, logical.Anti:
		return s.appendInnerConditions(list, j.Left)
	case logical.Right:
		return s.appendInnerConditions(list, j.Right)
	}
	return list
}

// splitJoinConditions splits the ON clause of an outer join into rightConds, which can filter the nullable side before
// the join, and keep, which the join itself must test. known are predicates that hold on the preserved side. Those that
// carry over through the join's equalities are added to rightConds, and also returned in more.
func (s *Search) splitJoinConditions(right logical.FromItem, on, known []expr.Expr, leftCols,
	rightCols map[expr.ColumnID]bool) (rightConds, keep []expr.Expr, more predicate.Derived) {
	if logical.ItemEffects(right).Restrictable() {
		more = s.predicates.Transitive(on, known, clause.InSet(rightCols))
	}
	for _, c := range append(s.predicates.PropagateConstants(on, rewrite.ConstantEqualities(known)), more.Conds...) {
		if clause.MentionsOnly(c, rightCols, leftCols) && !clause.IsVolatile(c) {
			rightConds = append(rightConds, c)
		} else {
			keep = append(keep, c)
		}
	}
	return rightConds, keep, more
}

// planNullableSide plans the nullable side of an outer join, filtered by conds. It returns the outer join, still
// without its left side, with the predicates in keep as its ON clause.
func (s *Search) planNullableSide(kind logical.JoinKind, right logical.FromItem, conds, keep []expr.Expr,
	more predicate.Derived, leftCols map[expr.ColumnID]bool) (*joinorder.SpecialJoin, error) {
	node, err := s.withoutGoal(func() (joinorder.Best, error) { return s.planJoinSide(right, conds, true) })
	if err != nil {
		return nil, err
	}
	s.recordRestrictions(more.Restrictions)
	h := &joinorder.SpecialJoin{Kind: kind, Right: node}
	h.On = sliceutil.Map(keep, func(c expr.Expr) expr.Expr { return s.subqueries.Substitute(c) })
	h.On = s.predicates.FoldConstants(h.On) // a column may have become a constant
	for _, c := range h.On {
		if err := s.planSubplans(c); err != nil {
			return nil, err
		}
	}
	s.subqueries.EachLateralExpr(right, func(e expr.Expr) { h.Lateral = h.Lateral || clause.MentionsAny(e, leftCols) })
	h.Inner = &joinorder.InnerSide{Id: right, Table: clause.PlainTable(right), Conds: conds, Tables: 1,
		Replan: func(conds []expr.Expr) (plan.Node, error) {
			return s.withoutGoal(func() (joinorder.Best, error) { return s.planJoinSide(right, conds, true) })
		}}
	for _, c := range conds {
		if _, ok := s.subqueries.MatchSemiJoin(c); ok { // it became a semi-join, which a table lookup cannot repeat
			h.Inner.Table = nil
		}
	}
	return h, nil
}

// reduceOuterJoin returns the kind to which an outer join can be simplified, given the predicates conds above it. For
// example, a left join becomes an inner join if a predicate rejects nulls from its right side. The first answer for
// each join is cached and never revised, since it has determined which subqueries were pulled up.
func (s *Search) reduceOuterJoin(join [2]expr.ColumnID, kind logical.JoinKind, conds []expr.Expr, left,
	right map[expr.ColumnID]bool) logical.JoinKind {
	if s.Disabled(optimization.OuterJoinReduction) && kind != logical.Full {
		// A full join is reduced even if the optimization is disabled, because some conditions can be planned only for
		// the other kinds of join.
		return kind
	}
	if known, ok := s.reducedJoins[join]; ok {
		return known
	}
	rejects := func(side map[expr.ColumnID]bool) bool {
		return slices.ContainsFunc(conds, func(c expr.Expr) bool { return rewrite.RejectsNull(c, clause.InSet(side)) })
	}
	switch {
	case kind == logical.Full && rejects(left):
		kind = logical.Left
		if rejects(right) {
			kind = logical.Inner
		}
	case kind == logical.Full && rejects(right):
		kind = logical.Right
	case kind == logical.Left && rejects(right):
		kind = logical.Inner
	}
	maputil.Put(&s.reducedJoins, join, kind)
	return kind
}

func lowestID(set map[expr.ColumnID]bool) (low expr.ColumnID) {
	for id := range set {
		if low == 0 || id < low {
			low = id
		}
	}
	return low
}

// addNullColumns appends a null for each column of other, the right side of an anti-join, to the rows of that join. The
// anti-join replaces a left join, whose right columns the query may still reference.
func (s *Search) addNullColumns(node, other plan.Node) plan.Node {
	if node == nil || len(other.Output()) == 0 {
		return node
	}
	p := &plan.Project{Unary: plan.Unary{Input: node}}
	p.Out, p.Est = slices.Concat(node.Output(), other.Output()), *node.Estimate()
	p.Exprs = sliceutil.Map(node.Output(), func(c plan.Column) expr.Expr { return &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name} })
	for _, c := range other.Output() {
		p.Exprs = append(p.Exprs, &expr.Const{Typing: c.Typing, Value: vector.NullConst(c.T)})
	}
	return p
}

// planJoinSide plans one side of an outer join. On a nullable side, a subquery is pulled up only if its targets are
// plain columns, since other expressions would not become null.
func (s *Search) planJoinSide(item logical.FromItem, conds []expr.Expr, nullable bool) (joinorder.Best, error) {
	if sub, ok := item.(*logical.SubqueryRef); ok && nullable {
		if !s.subqueries.IsSimple(sub.Query) || !clause.PlainTargets(sub.Query) || sub.Mark != 0 {
			return s.planBaseRelation(&joinorder.Relation{Item: item, Conds: conds})
		}
	}
	if c, ok := item.(*logical.CTERef); ok && nullable && c.CTE.Inlined() &&
		(!clause.PlainTargets(c.CTE.Query) || c.Mark != 0) {
		return s.planBaseRelation(&joinorder.Relation{Item: item, Conds: conds})
	}
	if nullable {
		s.subqueries.NullableDepth++
		defer func() { s.subqueries.NullableDepth-- }()
	}
	return s.fromPaths([]logical.FromItem{item}, conds)
}
