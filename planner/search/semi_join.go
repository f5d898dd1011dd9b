package search

import (
	"cmp"
	"math"
	"slices"

	"datapunk/internal/maputil"
	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/joinorder"
	"datapunk/planner/plan"
	"datapunk/planner/predicate"
	"datapunk/planner/rewrite"
	"datapunk/planner/subquery"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// cachedSide is the plan of a semi-join's right side, without the join conditions.
type cachedSide struct {
	planConds []expr.Expr // the predicates that it was planned with
	node      plan.Node
	on        []expr.Expr // the join conditions
	tables    int         // the number of its tables
}

// cachedRightSide returns the plan of a semi-join's subquery q under the predicates conds, from the cache or else by
// calling planSide. The enclosing join may be planned several times with different left sides, but the right side stays
// the same.
func (s *Search) cachedRightSide(q *logical.Query, conds []expr.Expr,
	planSide func() (plan.Node, error)) (plan.Node, error) {
	if kept, ok := s.semiJoinCache[q]; ok && slices.EqualFunc(kept.planConds, conds, expr.Equal) {
		return kept.node, nil
	}
	node, err := planSide()
	if err == nil && !s.CostingSemiJoins {
		maputil.Put(&s.semiJoinCache, q, cachedSide{planConds: conds, node: node})
	}
	return node, err
}

// canonicalConds returns the join conditions that an earlier planning of semi-join subquery q has used, if they equal
// the given ones, and otherwise the given ones. Reusing the same expression objects lets the caches of selectivities
// and parameterized paths hit, since those compare conditions by pointer.
func (s *Search) canonicalConds(q *logical.Query, on []expr.Expr, tables int) []expr.Expr {
	kept, ok := s.semiJoinCache[q]
	switch {
	case !ok:
	case kept.on == nil:
		kept.on, kept.tables = on, tables
		s.semiJoinCache[q] = kept
	case slices.EqualFunc(kept.on, on, expr.Equal):
		return kept.on
	}
	return on
}

// applySemiJoins applies semi-joins and anti-joins on top of a plan, starting with the one that removes the most rows
// per unit of cost. To rank them, it plans each an extra time. During that trial, nested semi-joins are not ranked,
// since each level would double the planning time.
func (s *Search) applySemiJoins(b joinorder.Best, list []subquery.SemiJoin) (joinorder.Best, error) {
	if len(list) > 1 && !s.CostingSemiJoins {
		s.CostingSemiJoins = true
		gain := make(map[*logical.Query]float64, len(list))
		before := b.Cheapest.Estimate()
		for _, j := range list {
			n, err := s.applySemiJoin(joinorder.Best{Cheapest: b.Cheapest}, j)
			if err != nil {
				return joinorder.Best{}, err
			}
			after := n.Cheapest.Estimate()
			gain[j.Query] = (1 - after.Rows/math.Max(before.Rows, 1)) / math.Max(after.Total-before.Total, 1)
		}
		slices.SortStableFunc(list,
			func(x, y subquery.SemiJoin) int { return cmp.Compare(gain[y.Query], gain[x.Query]) })
		s.CostingSemiJoins = false
	}
	for _, j := range list {
		var err error
		if b, err = s.applySemiJoin(b, j); err != nil {
			return joinorder.Best{}, err
		}
	}
	return b, nil
}

// applySemiJoin applies one semi-join or anti-join to a plan.
func (s *Search) applySemiJoin(b joinorder.Best, j subquery.SemiJoin) (joinorder.Best, error) {
	h, err := s.planSemiJoin(j, plan.ColumnSet(b.Cheapest))
	if err != nil {
		return joinorder.Best{}, err
	}
	var own []expr.Expr
	for _, c := range h.LeftOnly {
		if k, ok := s.subqueries.MatchSemiJoin(c); ok {
			if b, err = s.applySemiJoin(b, k); err != nil {
				return joinorder.Best{}, err
			}
			continue
		}
		if err := s.planSubplans(c); err != nil {
			return joinorder.Best{}, err
		}
		own = append(own, c)
	}
	return s.joins.Join(h.Kind, s.joins.Filtered(b, own), h.Right, h.On, h.Inner, h.Lateral)
}

// planSemiJoin plans the right side of a semi-join or anti-join. left are the columns that its left side may have.
func (s *Search) planSemiJoin(j subquery.SemiJoin, left map[expr.ColumnID]bool) (*joinorder.SpecialJoin, error) {
	h := &joinorder.SpecialJoin{Kind: j.Kind}
	h.On = sliceutil.Map(j.On, func(c expr.Expr) expr.Expr { return s.subqueries.Substitute(c) })
	q := j.Query
	if !s.subqueries.IsSimple(clause.WithoutOrder(q)) {
		var err error
		if h.Right, err = s.cachedRightSide(q, nil, func() (plan.Node, error) { return s.query(q) }); err != nil {
			return nil, err
		}
		s.joins.SetName(&logical.SubqueryRef{Alias: joinorder.AnySubquery}, h.Right)
		outer, _ := s.subqueries.SubstituteOuter(q.Outer)
		h.Lateral = slices.ContainsFunc(outer, func(id expr.ColumnID) bool { return left[id] })
		if !h.Lateral && !slices.ContainsFunc(h.On, expr.HasSubquery) {
			h.Inner = s.joins.InnerSubquery(q)
		}
		h.On, err = s.prepareExprs(h.On)
		return h, err
	}
	// Decorrelate: the subquery's correlated predicates become join conditions.
	var conds []expr.Expr
	s.subqueries.PullTargets(q)
	defer s.subqueries.RestoreTargets(q)
	var leaves []logical.FromItem
	for _, item := range s.rewrite(rewrite.OnSemiJoin, q).From {
		leaves, conds = s.subqueries.Flatten(item, leaves, conds)
	}
	conds = append(conds, expr.Conjuncts(q.Where)...)
	for i := range conds {
		conds[i] = s.subqueries.Substitute(conds[i])
	}
	conds = s.predicates.FoldConstants(conds)
	rightCols := map[expr.ColumnID]bool{}
	for _, l := range leaves {
		s.subqueries.LeafColumns(l, rightCols)
	}
	var own []expr.Expr
	ties := slices.Clone(conds)
	for _, c := range h.On {
		ties = append(ties, s.subqueries.Substitute(c))
	}
	var more predicate.Derived
	if q.Effects().Restrictable() {
		more = s.predicates.Transitive(ties, j.Known, clause.InSet(rightCols))
	}
	more.Conds = slices.DeleteFunc(more.Conds, func(c expr.Expr) bool { return rewrite.Contains(conds, c) })
	for _, c := range append(s.predicates.PropagateConstants(conds, rewrite.ConstantEqualities(j.Known)),
		more.Conds...) {
		if clause.MentionsAny(c, left) {
			h.On = append(h.On, c)
		} else {
			own = append(own, c)
		}
	}
	for i := range h.On {
		h.On[i] = s.subqueries.Substitute(h.On[i])
	}
	if j.Kind == logical.Semi {
		all := h.On
		h.On = nil
		for _, c := range all {
			if clause.MentionsAny(c, rightCols) || clause.IsVolatile(c) {
				h.On = append(h.On, c)
			} else {
				h.LeftOnly = append(h.LeftOnly, c)
			}
		}
	}
	for _, l := range leaves {
		s.subqueries.EachLateralExpr(l, func(e expr.Expr) { h.Lateral = h.Lateral || clause.MentionsAny(e, left) })
	}
	plain, semis := s.subqueries.ExtractSemiJoins(own)
	again := func(conds []expr.Expr) (plan.Node, error) {
		return s.withoutGoal(func() (joinorder.Best, error) { return s.planJoins(leaves, conds, semis, nil) })
	}
	var err error
	if h.Right, err = s.cachedRightSide(q, own, func() (plan.Node, error) { return again(plain) }); err != nil {
		return nil, err
	}
	s.recordRestrictions(more.Restrictions)
	if h.On, err = s.prepareExprs(h.On); err != nil {
		return nil, err
	}
	h.Inner = &joinorder.InnerSide{Id: q, Conds: plain, Replan: again, Tables: len(leaves)}
	for _, k := range semis {
		h.Inner.Tables += s.semiJoinCache[k.Query].tables
	}
	h.On = s.canonicalConds(q, h.On, h.Inner.Tables)
	if len(leaves) == 1 && len(semis) == 0 {
		h.Inner.Table = clause.PlainTable(leaves[0])
	}
	return h, nil
}

// minUniquifyCost is the cost of a left relation, in µs, above which the search considers deduplicating the right side
// and joining from it, like PostgreSQL's JOIN_UNIQUE_OUTER. A system catalog always qualifies, since a scan after DDL
// has to rebuild it.
const minUniquifyCost = 200

// planSemiJoins plans the semi-joins that take part in the join enumeration, and returns the others, which are applied
// last.
func (s *Search) planSemiJoins(list []subquery.SemiJoin, rels []*joinorder.Relation,
	equal []clause.EquivalenceClass) (joined []*joinorder.SpecialJoin, last []subquery.SemiJoin, err error) {
	if len(list) == 0 || len(rels)+len(list) > s.Opts.CollapseLimit || s.Opts.CollapseLimit == 1 {
		return nil, list, nil
	}
	left := map[expr.ColumnID]bool{}
	home := map[expr.ColumnID]uint64{}
	for i, r := range rels {
		for _, c := range r.Best.Cheapest.Output() {
			left[c.ID], home[c.ID] = true, 1<<i
		}
	}
	for _, j := range list {
		h, err := s.planSemiJoin(j, left)
		if err != nil {
			return nil, nil, err
		}
		s.joins.FindRequired(h, home)
		if len(h.LeftOnly) > 0 || h.Needs == 0 {
			last = append(last, j)
			continue
		}
		for i, r := range rels {
			_, catalog := r.Best.Cheapest.(*plan.SystemScan)
			if h.Needs&(1<<i) != 0 && (catalog || r.Best.Cheapest.Estimate().Total > minUniquifyCost) {
				s.joins.Uniquify(h, left)
				break
			}
		}
		h.AddVariants(equal, home)
		joined = append(joined, h)
	}
	return joined, last, nil
}
