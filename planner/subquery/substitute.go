package subquery

import (
	"maps"
	"slices"

	"datapunk/planner/clause"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// inherit copies the substitutions for the given outer columns from around, those of the enclosing query block, into
// the current scope. It continues with the columns that the substituted expressions reference in turn.
func (rw *Rewriter) inherit(around map[expr.ColumnID]expr.Expr, columns ...expr.ColumnID) {
	for _, id := range columns {
		value := around[id]
		if value == nil || rw.Substitutions[id] != nil {
			continue
		}
		rw.define(id, value)
		expr.Walk(value, func(e expr.Expr) bool {
			switch n := e.(type) {
			case *expr.Column:
				rw.inherit(around, n.ID)
			case *expr.Subquery:
				rw.inherit(around, n.Outer...)
				rw.inherit(around, n.Query.(*logical.Query).Outer...)
			}
			return true
		})
	}
}

func (rw *Rewriter) define(id expr.ColumnID, e expr.Expr) {
	if rw.Substitutions == nil {
		rw.Substitutions = map[expr.ColumnID]expr.Expr{}
	}
	if c, ok := e.(*expr.Column); ok && c.ID == id {
		return
	}
	rw.Substitutions[id] = e
}

// LeafColumns adds to set all columns by which predicates may reference item, one of the FROM items that Flatten has
// returned. For an outer join, these include the columns of the subqueries that were pulled up inside it.
func (rw *Rewriter) LeafColumns(item logical.FromItem, set map[expr.ColumnID]bool) {
	clause.AddItemColumns(item, set)
	if j, ok := item.(*logical.Join); ok {
		rw.AddPulledUp(j, set)
	}
}

// EachLateralExpr calls fn with each expression through which a FROM item may reference other items.
func (rw *Rewriter) EachLateralExpr(item logical.FromItem, fn func(expr.Expr)) {
	switch f := item.(type) {
	case *logical.TableRef:
		if f.Sample != nil {
			fn(rw.Substitute(f.Sample.Size))
			if f.Sample.Seed != nil {
				fn(rw.Substitute(f.Sample.Seed))
			}
		}
	case *logical.SubqueryRef:
		for _, id := range f.Query.Outer {
			fn(rw.Substitute(&expr.Column{ID: id}))
		}
	case *logical.FunctionRef:
		for _, c := range f.Calls {
			fn(rw.Substitute(c.Expr))
		}
	case *logical.ValuesRef:
		for _, r := range f.Rows {
			for _, e := range r {
				fn(rw.Substitute(e))
			}
		}
	case *logical.Join:
		rw.EachLateralExpr(f.Left, fn)
		rw.EachLateralExpr(f.Right, fn)
		if f.On != nil {
			fn(rw.Substitute(f.On))
		}
	}
}

// AddColumns adds the columns of a FROM item to set. For a subquery that was pulled up, it also adds the underlying
// columns by which they have been replaced.
func (rw *Rewriter) AddColumns(item logical.FromItem, set map[expr.ColumnID]bool) {
	clause.AddItemColumns(item, set)
	rw.AddSubstituted(set)
}

// AddSubstituted extends a set of columns: for each member that a pull-up has replaced by an expression, it adds the
// columns of that expression.
func (rw *Rewriter) AddSubstituted(set map[expr.ColumnID]bool) {
	if len(rw.Substitutions) == 0 {
		return
	}
	for _, id := range slices.Collect(maps.Keys(set)) {
		if e, ok := rw.Substitutions[id]; ok {
			expr.Columns(rw.Substitute(e), set)
		}
	}
}

// AddPulledUp adds to set the underlying columns of the subqueries inside item that have been pulled up. That matters
// when a join is planned a second time, because the predicates then reference those columns. Pulled-up subqueries are
// recognized by their substituted columns and not through PulledUp, because rewrites copy the queries.
func (rw *Rewriter) AddPulledUp(item logical.FromItem, set map[expr.ColumnID]bool) {
	pulled := func(q *logical.Query, cols []logical.Col) {
		own := map[expr.ColumnID]bool{}
		for _, c := range cols {
			if e, ok := rw.Substitutions[c.ID]; ok {
				expr.Columns(rw.Substitute(e), own)
			}
		}
		around := map[expr.ColumnID]bool{}
		for _, id := range q.Outer {
			expr.Columns(rw.Substitute(&expr.Column{ID: id}), around)
		}
		for id := range own {
			if !around[id] {
				set[id] = true
			}
		}
	}
	switch f := item.(type) {
	case *logical.Join:
		rw.AddPulledUp(f.Left, set)
		if f.Right != nil {
			rw.AddPulledUp(f.Right, set)
		}
	case *logical.SubqueryRef:
		pulled(f.Query, f.Cols)
	case *logical.CTERef:
		pulled(f.CTE.Query, f.Cols)
	}
}

// Substitute replaces the columns of pulled-up subqueries by their defining expressions.
func (rw *Rewriter) Substitute(e expr.Expr) expr.Expr {
	if len(rw.Substitutions) == 0 {
		return e
	}
	return expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
		switch n := e.(type) {
		case *expr.Column:
			if r, ok := rw.Substitutions[n.ID]; ok {
				return rw.Substitute(r)
			}
		case *expr.Cast:
			// A cast to a domain and back to its base type cancels out.
			if c, ok := n.Arg.(*expr.Column); ok && isRelabel(n) && rw.Substitutions[c.ID] != nil {
				r, ok := rw.Substitute(c).(*expr.Cast)
				if ok && isRelabel(r) && r.Arg.Type() == n.T && r.Arg.Mod() == n.M && r.Arg.Collation() == n.C {
					return r.Arg
				}
			}
		case *expr.Subquery:
			if outer, changed := rw.SubstituteOuter(n.Outer); changed {
				// x BETWEEN a AND b references x twice but evaluates it once, so both references get the same copy.
				if known := rw.recorrelated[n]; known != nil && slices.Equal(known.Outer, outer) {
					return known
				}
				c := *n
				c.Outer = outer
				if len(n.Tests) == 0 {
					rw.recorrelated[n] = &c
					return &c
				}
				return expr.Map(&c, rw.Substitute)
			}
		}
		return nil
	})
}

// isRelabel reports whether a cast changes only the type, not the value.
func isRelabel(c *expr.Cast) bool { return c.Method == expr.Relabel && c.Form != expr.AsSQL }

// SubstituteOuter returns the outer columns of a subquery after substitution, and whether they have changed.
func (rw *Rewriter) SubstituteOuter(list []expr.ColumnID) (out []expr.ColumnID, changed bool) {
	set := map[expr.ColumnID]bool{}
	for _, id := range list {
		if r, ok := rw.Substitutions[id]; ok {
			changed = true
			expr.Columns(rw.Substitute(r), set)
		} else {
			set[id] = true
		}
	}
	if !changed {
		return list, false
	}
	return slices.Sorted(maps.Keys(set)), true
}

// AboveGrouping returns the substitutions to use for expressions above a query's aggregation. They are the current
// ones, except for grouping columns that stand for computed expressions. Those must stay columns, because correlated
// subqueries reference them and the expression's inputs are no longer available there.
func (rw *Rewriter) AboveGrouping(q *logical.Query) map[expr.ColumnID]expr.Expr {
	above := rw.Substitutions
	for _, g := range append(slices.Clip(q.GroupBy), q.Dependent...) {
		c, ok := g.(*expr.Column)
		if !ok || rw.Substitutions[c.ID] == nil || !IsComputed(rw.Substitute(c)) {
			continue
		}
		if len(above) == len(rw.Substitutions) {
			above = maps.Clone(above)
		}
		delete(above, c.ID)
	}
	return above
}

// IsComputed reports whether an expression is not a plain column.
func IsComputed(e expr.Expr) bool {
	_, column := e.(*expr.Column)
	return !column
}

// SubstituteGrouped replaces the columns of pulled-up subqueries in an expression above an aggregation. The arguments
// of aggregates use the substitutions that apply below the aggregation.
func (rw *Rewriter) SubstituteGrouped(e expr.Expr, below map[expr.ColumnID]expr.Expr) expr.Expr {
	above := rw.Substitutions
	if len(above) == len(below) {
		return rw.Substitute(e)
	}
	return rw.Substitute(expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
		switch e.(type) {
		case *expr.Aggregate, *expr.Grouping:
			rw.Substitutions = below
			defer func() { rw.Substitutions = above }()
			return rw.Substitute(e)
		}
		return nil
	}))
}
