package search

import (
	"slices"

	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// recheck is how a row of a table is looked at again under a query's conditions.
func (s *Search) recheck(q *logical.Query, t *logical.TableRef) (*plan.Recheck, error) {
	r := &plan.Recheck{Columns: make([]plan.Column, 0, len(t.Cols)), Numbers: make([]int16, 0, len(t.Cols))}
	own := s.ownColumns(t)
	for _, col := range t.Cols {
		r.Columns = append(r.Columns, column(col))
		r.Numbers = append(r.Numbers, col.Number)
	}
	for _, e := range t.Secure {
		r.Conds = append(r.Conds, s.replace(e))
	}
	s.recheckRows(r, q, own)
	if !q.Barred { // a job that another worker has taken fails a plain condition, and need not run a subquery
		subqueriesLast(r.Conds[len(t.Secure):])
	}
	all := r.Conds
	for _, side := range r.Outer {
		all = append(all[:len(all):len(all)], side.On...)
	}
	for _, e := range all {
		if err := s.subplans(e); err != nil {
			return nil, err
		}
	}
	return r, nil
}

func subqueriesLast(conds []expr.Expr) {
	var last []expr.Expr
	first := conds[:0]
	for _, c := range conds {
		if expr.HasSubquery(c) || volatile(c) {
			last = append(last, c)
		} else {
			first = append(first, c)
		}
	}
	copy(conds[len(first):], last)
}

// recheckRows adds the conditions that hold for every row of a query's FROM and WHERE.
func (s *Search) recheckRows(r *plan.Recheck, q *logical.Query, own map[expr.ColumnID]bool) {
	for _, item := range q.From {
		s.recheckItem(r, item, own)
	}
	r.Conds = append(r.Conds, s.conjuncts(q.Where)...)
}

// recheckItem adds those of an item, and the sides of outer joins that depend on a table's own columns.
func (s *Search) recheckItem(r *plan.Recheck, item logical.FromItem, own map[expr.ColumnID]bool) {
	switch f := item.(type) {
	case *logical.SubqueryRef:
		if s.pulled[f.Query] {
			s.recheckRows(r, f.Query, own)
		}
	case *logical.CTERef:
		if s.pulled[f.CTE.Query] {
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

// recheckSide adds the side of an outer join that becomes null, if a table's own columns decide on that.
func (s *Search) recheckSide(r *plan.Recheck, item logical.FromItem, on []expr.Expr, own map[expr.ColumnID]bool) {
	if !slices.ContainsFunc(on, func(c expr.Expr) bool { return mentionsAny(c, own) }) {
		return
	}
	side, columns := plan.OuterSide{On: on}, map[expr.ColumnID]bool{}
	itemColumns(item, columns)
	for id := range columns {
		if c, ok := s.replaced[id].(*expr.Column); ok { // subqueries here were pulled up for plain columns alone
			id = s.replace(c).(*expr.Column).ID
		}
		side.Columns = append(side.Columns, id)
	}
	r.Outer = append(r.Outer, side)
}

// conjuncts are the parts of a condition over the columns that the plan has.
func (s *Search) conjuncts(e expr.Expr) []expr.Expr {
	var out []expr.Expr
	for _, c := range expr.Conjuncts(e) {
		out = append(out, s.replace(c))
	}
	return out
}
