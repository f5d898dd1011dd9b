package search

import (
	"slices"

	"datapunk/internal/optimization"
	"datapunk/planner/clause"
	"datapunk/planner/joinorder"
	"datapunk/planner/ordering"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// If only the first rows of a query are needed, a subquery with grouping, sorting or UNION ALL is replanned for a low
// startup cost:
//
//	SELECT * FROM order_total t JOIN customer c ON c.id = t.customer ORDER BY t.id LIMIT 10
//
// This reads the orders by id, and stops when ten groups have found their customers.

const (
	// minFastStartCost is the total cost that a subquery must have before it is replanned for a low startup cost.
	minFastStartCost = 200 // µs
	// maxFastStartDepth bounds the nesting of replanned subqueries, since each level repeats the planning of those
	// below.
	maxFastStartDepth = 3
)

// rowsPerMatch is the assumed number of CTE rows that a query has to read to find one that passes its WHERE clause.
const rowsPerMatch = 10

// fastStartCTE returns the body of a materialized CTE, marked to be planned for its first rows if the only query that
// reads it stops early. That pays off because a CTE is computed only as far as it is read:
//
//	WITH due AS MATERIALIZED (SELECT id FROM job ORDER BY at)
//	SELECT id FROM due WHERE pg_try_advisory_lock(id) LIMIT 1
func (s *Search) fastStartCTE(body *logical.Query, c *logical.CTE, reader *logical.Query) *logical.Query {
	if s.Disabled(optimization.FastStart) {
		return body
	}
	if c.References != 1 || c.Changes || len(reader.From) != 1 || reader.Grouped || reader.Distinct ||
		len(reader.OrderBy)+len(reader.On)+len(reader.Windows) > 0 {
		return body
	}
	if ref, ok := reader.From[0].(*logical.CTERef); !ok || ref.CTE != c {
		return body
	}
	return clause.WithRowGoal(body, logical.TupleFraction{Rows: rowsPerMatch * s.estimator.RowGoal(reader)})
}

// fastStartSubquery replans a FROM subquery so that it returns its first rows quickly, and in the order that the
// enclosing query wants. It returns nil if the enclosing query reads all rows, or if the subquery cannot deliver that
// order.
func (s *Search) fastStartSubquery(r *joinorder.Relation) (plan.Node, error) {
	if s.Disabled(optimization.FastStart) {
		return nil, nil
	}
	f, ok := r.Item.(*logical.SubqueryRef)
	if !ok || s.goal.Current == nil || s.goal.Current.Rows == 0 || s.fastStartDepth >= maxFastStartDepth {
		return nil, nil
	}
	q := *f.Query
	if q.Command != logical.Select || q.Limit != nil || q.Offset != nil || len(s.Locks) > 0 || !q.Effects().Pure() ||
		q.SetOp != nil && !clause.IsUnionAll(&q) ||
		slices.ContainsFunc(q.CTEs, func(c *logical.CTE) bool { return !c.Inlined() }) {
		return nil, nil
	}
	order := s.goalAsOrderBy(&q, f.Cols)
	switch {
	case len(order) == 0 && len(s.goal.Current.Keys) > 0:
		return nil, nil
	case len(order) <= len(q.OrderBy) && slices.EqualFunc(order, q.OrderBy[:len(order)], sameSortKey):
	case len(q.OrderBy)+len(q.On) > 0: // an aggregate or a tie above may depend on the written order
		return nil, nil
	default:
		q.OrderBy = order
	}
	q.Soon = logical.TupleFraction{Rows: s.goal.Current.Rows}
	ref := *f
	ref.Query = &q
	s.fastStartDepth++
	first, err := s.scanRelation(&joinorder.Relation{Item: &ref, Conds: r.Conds})
	if s.fastStartDepth--; err != nil || !s.goal.Satisfies(first) {
		return nil, err
	}
	if s.goal.Current.SortsOneRelation() && s.goal.Current.From[0] == r.Item && !filtersAfterSort(first) {
		return first, nil
	}
	// The subquery would now compute the sort keys before any joins. A key that can raise an error must not be computed
	// for rows that a join would discard, unless it comes from an index, which proves that it succeeds.
	if slices.ContainsFunc(q.Targets[len(f.Query.Targets):],
		func(t logical.Target) bool { return !eval.Quiet(t.Expr) }) && ordering.LargestSort(first) > 0 {
		return nil, nil
	}
	return first, nil
}

// filtersAfterSort reports whether a plan has a Filter above a Sort, and so computes sort keys for rows that it then
// discards.
func filtersAfterSort(node plan.Node) (found bool) {
	plan.Walk(node, func(n plan.Node) {
		_, filters := n.(*plan.Filter)
		found = found || filters && ordering.LargestSort(n) > 0
	})
	return found
}

// goalAsOrderBy translates as many leading keys of the enclosing query's wanted order as possible into an ORDER BY for
// subquery q, whose output columns are cols. A key must be a plain output column, except that for a UNION ALL an
// expression is added to q as a junk (hidden) target.
func (s *Search) goalAsOrderBy(q *logical.Query, cols []logical.Col) (order []logical.Sort) {
	s.goal.Resolve()
	positions := rewrite.VisibleTargets(q)
	placeOf := func(id expr.ColumnID) int {
		return slices.IndexFunc(cols[:min(len(cols), len(positions))], func(c logical.Col) bool { return c.ID == id })
	}
	for _, k := range s.goal.Current.Keys {
		by := logical.Sort{Desc: k.Desc, NullsFirst: k.NullsFirst}
		if c, collation := clause.SortColumn(k.Expr); c != nil && collation == c.C && placeOf(c.ID) >= 0 {
			by.Target = positions[placeOf(c.ID)]
		} else if key := clause.TranslateKey(k.Expr, placeOf, func(at int) expr.Expr {
			return clause.TargetValue(q, positions[at])
		}); key != nil && clause.IsUnionAll(q) {
			by.Target = s.AddJunkTarget(q, key)
		} else {
			break
		}
		order = append(order, by)
	}
	return order
}

// sameSortKey reports whether two keys sort by the same target in the same direction.
func sameSortKey(a, b logical.Sort) bool {
	return a.Target == b.Target && a.Desc == b.Desc && a.NullsFirst == b.NullsFirst
}
