package search

import (
	"math/bits"
	"slices"

	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/costsize"
	"datapunk/planner/estimate"
	"datapunk/planner/goal"
	"datapunk/planner/joinorder"
	"datapunk/planner/plan"
	"datapunk/planner/predicate"
	"datapunk/planner/subquery"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// from plans FROM and WHERE.
func (s *Search) from(items []logical.FromItem, conds []expr.Expr) (plan.Node, error) {
	node, b, err := s.fromUngated(items, conds)
	return costsize.Gate(node, b.OneTime), err
}

// fromUngated plans FROM and WHERE, except for the predicates that reference no row, such as $1 > 0 (pseudoconstant
// quals in PostgreSQL). The caller must add those, b.OneTime, as a one-time filter (costsize.Gate). b has the candidates
// from which node was chosen.
func (s *Search) fromUngated(items []logical.FromItem, conds []expr.Expr) (node plan.Node, b joinorder.Best, err error) {
	if b, err = s.deconstruct(items, conds); err != nil {
		return nil, joinorder.Best{}, err
	}
	return s.goal.Choose(b.Cheapest, b.Ordered), b, nil
}

// withoutGoal calls a planning function while ignoring the current query's wanted order and LIMIT, and returns the plan
// with the lowest total cost. It is used for inputs whose order is of no use, such as the inner side of a join.
func (s *Search) withoutGoal(plan func() (joinorder.Best, error)) (plan.Node, error) {
	around := s.goal.Current
	s.goal.Current = nil
	b, err := plan()
	s.goal.Current = around
	return s.joins.Gated(b).Cheapest, err
}

// fromPaths returns the best plans for FROM and WHERE, with their one-time filters applied.
func (s *Search) fromPaths(items []logical.FromItem, conds []expr.Expr) (joinorder.Best, error) {
	b, err := s.deconstruct(items, conds)
	return s.joins.Gated(b), err
}

// deconstruct splits FROM and WHERE into base relations, predicates, semi-joins and movable left joins, and plans their
// join. The one-time filters of the result are not yet applied.
func (s *Search) deconstruct(items []logical.FromItem, conds []expr.Expr) (joinorder.Best, error) {
	t, err := s.rewriteFrom(items, conds)
	if err != nil {
		return joinorder.Best{}, err
	}
	b, err := s.planJoins(t.leaves, t.conds, t.semiJoins, t.leftJoins)
	if err != nil {
		return b, err
	}
	return s.adaptiveExists(b, t.leaves, t.conds, t.semiJoins, t.leftJoins)
}

// maxRelations bounds the relations of one join enumeration, which represents sets of relations as 64-bit masks.
const maxRelations = 60

// joinPrefix shrinks a FROM list that is too long for one join enumeration. It plans the join of the first maxRelations
// items, and returns a list in which that plan replaces them. It also returns the predicates that it has not applied.
func (s *Search) joinPrefix(leaves []logical.FromItem, conds []expr.Expr) ([]logical.FromItem, []expr.Expr, error) {
	later := map[expr.ColumnID]bool{}
	for _, item := range leaves[maxRelations:] {
		s.subqueries.LeafColumns(item, later)
	}
	var now, left []expr.Expr
	for _, c := range conds {
		if clause.IsVolatile(c) || clause.MentionsAny(c, later) {
			left = append(left, c)
		} else {
			now = append(now, c)
		}
	}
	node, err := s.withoutGoal(func() (joinorder.Best, error) {
		return s.planJoins(leaves[:maxRelations], now, nil, nil)
	})
	return append([]logical.FromItem{&clause.PlannedItem{Node: node}}, leaves[maxRelations:]...), left, err
}

// planJoins plans the inner join of the FROM items in leaves, together with the given semi-joins and left joins. It
// simplifies the predicates, distributes them to the relations, plans each base relation, and then enumerates the join
// orders.
func (s *Search) planJoins(leaves []logical.FromItem, conds []expr.Expr, semis []subquery.SemiJoin,
	outer []leftJoin) (joinorder.Best, error) {
	for len(leaves) > maxRelations {
		var err error
		if leaves, conds, err = s.joinPrefix(leaves, conds); err != nil {
			return joinorder.Best{}, err
		}
	}
	s.joins.RejectAmbiguousHints(leaves)
	s.FromHasEffects = s.FromHasEffects || slices.ContainsFunc(leaves, clause.HasEffects)
	rels := make([]*joinorder.Relation, len(leaves))
	home := make(map[expr.ColumnID]int, clause.CountColumns(leaves...))
	for i, item := range leaves {
		rels[i] = &joinorder.Relation{Item: item}
		if t, ok := item.(*logical.TableRef); ok {
			for k := range t.Cols {
				home[t.Cols[k].ID] = i
			}
			continue
		}
		cols := make(map[expr.ColumnID]bool, clause.CountColumns(item))
		s.subqueries.LeafColumns(item, cols)
		for id := range cols {
			home[id] = i
		}
	}
	reach := func(e expr.Expr) uint64 {
		var mask uint64
		expr.Mentions(e, func(id expr.ColumnID) bool {
			if i, ok := home[id]; ok {
				mask |= 1 << i
			}
			return false
		})
		return mask
	}
	if len(semis) > 0 && len(outer) == 0 && slices.ContainsFunc(leaves, clause.HasEffects) {
		// Turn a semi-join that references none of the FROM items back into a predicate. It is then tested once up
		// front, whereas a join would first read the items and trigger their side effects.
		semis = slices.DeleteFunc(slices.Clone(semis), func(j subquery.SemiJoin) bool {
			if j.Original == nil || reach(s.subqueries.Substitute(j.Original)) != 0 {
				return false
			}
			conds = append(slices.Clip(conds), s.subqueries.Substitute(j.Original))
			return true
		})
	}
	var joins []joinorder.Condition
	var late, once []expr.Expr // volatile predicates, and those that reference no relation
	var equal clause.Equivalences
	conds = s.predicates.Simplify(conds, leaves)
	more := s.predicates.Transitive(conds, conds, func(id expr.ColumnID) bool {
		i, ok := home[id]
		return ok && logical.ItemEffects(leaves[i]).Restrictable()
	})
	conds = append(conds, more.Conds...)
	if !s.Disabled(optimization.EmptyResult) &&
		(slices.ContainsFunc(conds, clause.NeverTrue) || s.predicates.Contradictory(conds)) {
		items := leaves[:len(leaves):len(leaves)]
		for _, o := range outer {
			items = append(items, o.right)
		}
		if none := s.paths.EmptyResult(items); none != nil {
			return joinorder.Best{Cheapest: none}, nil
		}
	}
	// Distribute the predicates to relations and joins. Subqueries in them are not planned yet, because planning an
	// outer join may still pull up FROM subqueries whose columns they reference.
	for _, c := range s.predicates.FactorOr(conds) {
		mask := reach(c)
		switch {
		case clause.IsVolatile(c) && (mask != 0 || eval.Volatile(c)):
			// A volatile predicate is tested after all joins. The exception is one that references no relation here and
			// is volatile only inside a subquery: it becomes a one-time filter below.
			late = append(late, c)
		case bits.OnesCount64(mask) == 0:
			once = append(once, c)
		case bits.OnesCount64(mask) == 1:
			r := rels[bits.TrailingZeros64(mask)]
			r.Conds = append(r.Conds, c)
			equal.Add(c)
		default:
			joins = append(joins, joinorder.Condition{Expr: c, Rels: mask, Class: equal.Add(c)})
			for i, r := range rels {
				if mask&(1<<i) == 0 {
					continue
				}
				if more := s.predicates.OrRestriction(c,
					func(e expr.Expr) bool { return reach(e) == 1<<i }); more != nil {
					r.Conds = append(r.Conds, more)
				}
			}
		}
	}
	if len(rels) > min(s.Opts.CollapseLimit, maxImpliedJoinRelations) || s.Disabled(optimization.TransitivePredicates) {
		for i := range joins {
			joins[i].Class = 0
		}
	} else {
		equal.EachImplied(func(e expr.Expr) {
			mask := reach(e)
			if bits.OnesCount64(mask) == 1 {
				r := rels[bits.TrailingZeros64(mask)]
				r.Conds = append(r.Conds, e)
				return
			}
			joins = append(joins, joinorder.Condition{Expr: e, Rels: mask, Class: equal.Add(e)})
		})
		for i := range joins {
			if joins[i].Class > 0 {
				joins[i].Class = equal.Add(joins[i].Expr) // classes may have been merged
			}
		}
	}
	if s.goal.Current != nil {
		defer func(around *goal.Goal, equal []clause.EquivalenceClass) {
			around.Classes = equal
		}(s.goal.Current, s.goal.Current.Classes)
		s.goal.Current.Classes = equal.Classes
	}
	for i, r := range rels {
		deps := uint64(0)
		s.subqueries.EachLateralExpr(r.Item, func(e expr.Expr) { deps |= reach(e) })
		r.Deps = deps &^ (1 << i)
	}
	var err error
	for _, r := range rels {
		if r.Best, err = s.planBaseRelation(r); err != nil {
			return joinorder.Best{}, err
		}
		r.Best.Deps = r.Deps
	}
	s.estimator.LimitDistinct(&equal)
	s.recordRestrictions(more.Restrictions)
	// Planning an outer join may have pulled up more subqueries, so replace their columns in the join conditions.
	for i := range joins {
		joins[i].Expr = s.subqueries.Substitute(joins[i].Expr)
		if err := s.planSubplans(joins[i].Expr); err != nil {
			return joinorder.Best{}, err
		}
	}
	if late, err = s.prepareExprs(late); err != nil {
		return joinorder.Best{}, err
	}
	if once, err = s.prepareExprs(once); err != nil {
		return joinorder.Best{}, err
	}
	once = s.estimator.SortByCost(once)
	if len(rels) == 0 {
		var node plan.Node = &plan.Result{Base: plan.Base{Est: plan.Estimate{Rows: 1, Total: 0.01}}}
		b, err := s.applySemiJoins(joinorder.Best{Cheapest: s.estimator.Filter(node, late)}, semis)
		if err == nil {
			b, err = s.applyLeftJoins(b, outer, conds)
		}
		b.OneTime = once
		return b, err
	}
	specials, last, err := s.planSemiJoins(semis, rels, equal.Classes)
	if err != nil {
		return joinorder.Best{}, err
	}
	specials, rest, err := s.planLeftJoins(outer, rels, specials, conds)
	if err != nil {
		return joinorder.Best{}, err
	}
	b, err := s.joins.Enumerate(rels, joins, specials)
	if err != nil {
		return joinorder.Best{}, err
	}
	if b, err = s.applySemiJoins(s.joins.Filtered(b, s.estimator.SortByCost(late)), last); err != nil {
		return joinorder.Best{}, err
	}
	b, err = s.applyLeftJoins(b, rest, conds)
	b.OneTime = once
	return b, err
}

// planBaseRelation returns the best plans for one relation under its own predicates.
func (s *Search) planBaseRelation(r *joinorder.Relation) (joinorder.Best, error) {
	if f, ok := r.Item.(*logical.Join); ok {
		return s.outerJoin(f, r.Conds)
	}
	var err error
	if r.Conds, err = s.prepareExprs(r.Conds); err != nil {
		return joinorder.Best{}, err
	}
	r.Conds = s.estimator.SortByCost(r.Conds)
	node, err := s.scanRelation(r)
	if err == nil {
		err = s.Opts.Env.Interrupt() // also check on the way out of nested queries
	}
	if err != nil {
		return joinorder.Best{}, err
	}
	s.joins.SetName(r.Item, node)
	ordered := s.paths.OrderedForGoal(node)
	if node.Estimate().Total >= minFastStartCost && (ordered == nil || ordered.Estimate().Startup > minFastStartCost) {
		first, err := s.fastStartSubquery(r)
		if err != nil {
			return joinorder.Best{}, err
		}
		s.joins.SetName(r.Item, first)
		ordered = s.goal.Better(ordered, first)
	}
	if sorted := s.paths.SortedForGoal(node); sorted != nil {
		ordered = s.goal.Better(ordered, sorted)
	}
	return joinorder.Best{Cheapest: node, Ordered: ordered}, nil
}

// scanRelation returns the cheapest plan for a relation that is not a join.
func (s *Search) scanRelation(r *joinorder.Relation) (plan.Node, error) {
	switch f := r.Item.(type) {
	case *clause.PlannedItem:
		return s.estimator.Filter(f.Node, r.Conds), nil
	case *logical.TableRef:
		if f.Sample != nil {
			return s.sampleScan(f, r.Conds)
		}
		return s.paths.Table(f, r.Conds)
	case *logical.SubqueryRef:
		s.Barriers = s.Barriers || f.Barrier
		q, rest, tried := s.predicates.PushWithPrechecks(f, r.Conds)
		node, err := s.query(s.pushLocks(q))
		if err != nil {
			return nil, err
		}
		return s.estimator.Filter(costsize.Gate(addMark(s.renameColumns(node, f.Cols), f.Mark), tried), rest), nil
	case *logical.CTERef:
		return s.cteScan(f, r.Conds)
	case *logical.FunctionRef:
		node, err := s.functionScan(f, r.Conds)
		return addMark(node, f.Mark), err
	case *logical.ValuesRef:
		rows, err := s.prepareRows(f.Rows)
		if err != nil {
			return nil, err
		}
		v := &plan.Values{Rows: rows}
		for _, c := range f.Cols {
			v.Out = append(v.Out, clause.PlanColumn(c))
		}
		v.Est = plan.Estimate{Rows: float64(len(f.Rows)), Total: s.Cost.ValuesRow * float64(len(f.Rows))}
		return s.estimator.Filter(addMark(v, f.Mark), r.Conds), nil
	}
	return nil, pgerr.Internal("unknown relation %T", r.Item)
}

// renameColumns projects a subquery's output to the column IDs of its reference.
func (s *Search) renameColumns(node plan.Node, cols []logical.Col) plan.Node {
	out := node.Output()
	same := true
	for i, c := range cols {
		same = same && out[i].ID == c.ID
	}
	if same {
		return node
	}
	p := &plan.Project{Unary: plan.Unary{Input: node}}
	for i, c := range cols {
		p.Out = append(p.Out, clause.PlanColumn(c))
		p.Exprs = append(p.Exprs, &expr.Column{Typing: out[i].Typing, ID: out[i].ID, Name: out[i].Name})
		if k, ok := s.estimator.Columns[out[i].ID]; ok {
			s.estimator.Columns[c.ID] = k
		}
	}
	p.Est = *node.Estimate()
	return p
}

// addMark adds the mark column of a FROM item to its plan, unless mark is 0. The column is true in every row of the
// item, so above an outer join it is null exactly in the rows where the item had no match.
func addMark(node plan.Node, mark logical.Mark) plan.Node {
	if mark == 0 || node == nil {
		return node
	}
	p := &plan.Project{Unary: plan.Unary{Input: node}}
	p.Exprs = sliceutil.Map(node.Output(), func(c plan.Column) expr.Expr { return &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name} })
	p.Exprs = append(p.Exprs, expr.NewConst(types.BoolType, true))
	p.Out = append(append(p.Out, node.Output()...),
		plan.Column{ID: expr.ColumnID(mark), Typing: expr.Bool(), Name: "mark"})
	p.Est = *node.Estimate()
	return p
}

// maxImpliedJoinRelations is the number of relations up to which implied equalities (a = c from a = b AND b = c) are
// added as join conditions. They make every pair of relations joinable, and each further relation then triples the time
// of the join enumeration.
const maxImpliedJoinRelations = 7

// recordRestrictions records the selectivity of predicates that hold on both sides of a join, so that the join's
// cardinality estimate does not apply it twice. The columns' tables must have been planned.
func (s *Search) recordRestrictions(list []predicate.ClassRestriction) {
	for _, a := range list {
		var known []expr.ColumnID
		fraction := 1.0
		for _, c := range a.Columns {
			if of, ok := s.subqueries.Substitute(c).(*expr.Column); ok { // the column of a pulled-up subquery
				c = of
			}
			if _, ok := s.estimator.Columns[c.ID]; !ok {
				continue
			}
			known = append(known, c.ID)
			conds := make([]expr.Expr, len(a.Conds))
			for i, e := range a.Conds {
				_, with := predicate.MatchRange(e)
				conds[i] = with(c)
			}
			// Take the lowest estimate among the equal columns. That for a subquery's column may be too high, because
			// its statistics may reflect the predicates already.
			fraction = min(fraction, estimate.All(s.estimator.WithExprStats(conds), s.estimator.Lookup))
		}
		for _, id := range known {
			k := s.estimator.Columns[id]
			k.ClassSelectivity = fraction
			s.estimator.Columns[id] = k
		}
	}
}

// withPolicies puts a table's row-level security predicates before others. Predicates run in order, so the others never
// see a hidden row.
func (s *Search) withPolicies(f *logical.TableRef, conds []expr.Expr) ([]expr.Expr, error) {
	if len(f.Secure) == 0 || f.Of != nil {
		return conds, nil
	}
	first, ok := s.policies[f]
	if !ok {
		for _, e := range f.Secure {
			first = append(first, expr.Conjuncts(s.Fold(s.subqueries.Substitute(e)))...)
		}
		var err error
		if first, err = s.prepareExprs(first); err != nil {
			return nil, err
		}
		s.policies[f] = first
	}
	return slices.Concat(first, conds), nil
}
