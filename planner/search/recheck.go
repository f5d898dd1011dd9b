package search

import (
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// recheck builds the plan.Recheck for table t of query q: the predicates with which a row is tested again if another
// transaction has updated it before it could be locked, like PostgreSQL's EvalPlanQual.
func (s *Search) recheck(q *logical.Query, t *logical.TableRef) (*plan.Recheck, error) {
	r := &plan.Recheck{Columns: make([]plan.Column, 0, len(t.Cols)), Numbers: make([]int16, 0, len(t.Cols))}
	own := s.TableColumnSet(t)
	for _, col := range t.Cols {
		r.Columns = append(r.Columns, clause.PlanColumn(col))
		r.Numbers = append(r.Numbers, col.Number)
	}
	r.Conds = sliceutil.Map(t.Secure, func(e expr.Expr) expr.Expr { return s.subqueries.Substitute(e) })
	s.recheckRows(r, q, own)
	if !q.Barred { // if a plain predicate rejects the updated row, no subquery has to run
		subqueriesLast(r.Conds[len(t.Secure):])
	}
	all := r.Conds
	for _, side := range r.Outer {
		all = append(all[:len(all):len(all)], side.On...)
	}
	for _, e := range all {
		if err := s.planSubplans(e); err != nil {
			return nil, err
		}
	}
	return r, nil
}

func subqueriesLast(conds []expr.Expr) {
	var last []expr.Expr
	first := conds[:0]
	for _, c := range conds {
		if expr.HasSubquery(c) || clause.IsVolatile(c) {
			last = append(last, c)
		} else {
			first = append(first, c)
		}
	}
	copy(conds[len(first):], last)
}

// recheckRows adds the predicates that hold for every row of a query's FROM and WHERE.
func (s *Search) recheckRows(r *plan.Recheck, q *logical.Query, own map[expr.ColumnID]bool) {
	for _, item := range q.From {
		s.recheckItem(r, item, own)
	}
	r.Conds = append(r.Conds, s.conjuncts(q.Where)...)
}

// recheckItem adds the predicates of a FROM item, and the nullable sides of outer joins that depend on the rechecked
// table, whose columns are in own.
func (s *Search) recheckItem(r *plan.Recheck, item logical.FromItem, own map[expr.ColumnID]bool) {
	switch f := item.(type) {
	case *logical.SubqueryRef:
		if s.subqueries.PulledUp[f.Query] {
			s.recheckRows(r, f.Query, own)
		}
	case *logical.CTERef:
		if s.subqueries.PulledUp[f.CTE.Query] {
			s.recheckRows(r, f.CTE.Query, own)
		}
	case *logical.Join:
		on := s.conjuncts(f.On)
		switch f.Kind {
		case logical.Inner:
			s.recheckItem(r, f.Left, own)
			s.recheckItem(r, f.Right, own)
			r.Conds = append(r.Conds, on...)
		case logical.Left:
			s.recheckItem(r, f.Left, own)
			s.recheckSide(r, f.Right, on, own)
		case logical.Right:
			s.recheckItem(r, f.Right, own)
			s.recheckSide(r, f.Left, on, own)
		}
	}
}

// recheckSide records item, the nullable side of an outer join, in r if the join condition references the rechecked
// table, whose columns are in own. After a concurrent update that side may no longer match.
func (s *Search) recheckSide(r *plan.Recheck, item logical.FromItem, on []expr.Expr, own map[expr.ColumnID]bool) {
	if !slices.ContainsFunc(on, func(c expr.Expr) bool { return clause.MentionsAny(c, own) }) {
		return
	}
	side, columns := plan.OuterSide{On: on}, map[expr.ColumnID]bool{}
	clause.AddItemColumns(item, columns)
	for id := range columns {
		if c, ok := s.subqueries.Substitutions[id].(*expr.Column); ok {
			// Use the column that replaced this one in a pull-up. On a nullable side that is always a plain column.
			id = s.subqueries.Substitute(c).(*expr.Column).ID
		}
		side.Columns = append(side.Columns, id)
	}
	r.Outer = append(r.Outer, side)
}

// conjuncts splits a predicate at its top-level ANDs, and replaces the columns of pulled-up subqueries in each part.
func (s *Search) conjuncts(e expr.Expr) []expr.Expr {
	return sliceutil.Map(expr.Conjuncts(e), func(c expr.Expr) expr.Expr { return s.subqueries.Substitute(c) })
}
