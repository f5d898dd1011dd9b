package search

import (
	"slices"

	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// transfer lets the keys that a hash join has found on its right side narrow the scans below its left
// side, before their rows are joined, grouped or sorted (Yang et al., Predicate Transfer, CIDR 2024).
// The plan must read alone, and call no volatile function.
func transfer(root plan.Node) {
	plan.Walk(root, func(n plan.Node) {
		j, ok := n.(*plan.Join)
		if !ok || j.Method != plan.HashJoin {
			return
		}
		switch j.Kind {
		case logical.Left, logical.Anti, logical.Full:
			return // left rows without a match are wanted
		}
		for k, e := range j.LeftKeys {
			if c, ok := e.(*expr.Column); ok {
				f := &plan.KeyFilter{Key: k}
				if narrow(j.Left, c.ID, f) {
					j.Filters = append(j.Filters, f)
				}
			}
		}
	})
}

// transferSets lets the keys narrow the queries of sets too, by which subqueries over the joined rows
// are answered: of parts with one brand, say, the average quantity. A set is made once, so that this
// must be of rows that are joined once.
func transferSets(p *plan.Plan, n plan.Node) {
	switch n := n.(type) {
	case nil, *plan.RecursiveUnion:
		return
	case *plan.Scan:
		for _, w := range n.Narrow {
			narrowSets(p, n.Filter, n.Out[w.Place].ID, w.Filter)
		}
	case *plan.Join:
		if n.Method == plan.HashJoin && (n.Kind == logical.Inner || n.Kind == logical.Semi) {
			for k := range n.RightKeys {
				f := &plan.KeyFilter{Key: k}
				if i := slices.IndexFunc(n.Filters, func(f *plan.KeyFilter) bool { return f.Key == k }); i >= 0 {
					f = n.Filters[i]
				}
				some := false
				for _, e := range []expr.Expr{n.LeftKeys[k], n.RightKeys[k]} {
					if c, ok := e.(*expr.Column); ok {
						some = narrowSets(p, n.On, c.ID, f) || some
					}
				}
				if some && !slices.Contains(n.Filters, f) {
					n.Filters = append(n.Filters, f)
				}
			}
		}
		transferSets(p, n.Left)
		if n.Method != plan.NestLoop || len(n.Params) == 0 {
			transferSets(p, n.Right)
		}
		return
	}
	for _, in := range n.Inputs() {
		transferSets(p, in)
	}
}

// narrowSets narrows the sets of the subqueries in conditions that look a column up. Not those of ANY
// and ALL, whose answer also depends on a null among the values, or on there being any.
func narrowSets(p *plan.Plan, conds []expr.Expr, column expr.ColumnID, f *plan.KeyFilter) (some bool) {
	for _, e := range conds {
		expr.Walk(e, func(e expr.Expr) bool {
			sub, ok := e.(*expr.Subquery)
			if !ok || sub.Kind == expr.Any || sub.Kind == expr.All || p.Subplans[sub] == nil || p.Subplans[sub].Set == nil {
				return true
			}
			set, cheaper := p.Subplans[sub].Set, false
			for k, l := range set.Left {
				if c, ok := l.(*expr.Column); ok && c.ID == column {
					cheaper = narrow(set.Root, set.Root.Output()[k].ID, f) || cheaper
				}
			}
			if cheaper {
				some, set.After = true, min(set.After, enoughRuns(scans(set.Root), p.Subplans[sub].Root))
			}
			return true
		})
	}
	return some
}

// narrow puts a filter on the scans whose rows do not matter if it drops a column's value, and tells
// whether there are any.
func narrow(n plan.Node, column expr.ColumnID, f *plan.KeyFilter) bool {
	switch n := n.(type) {
	case *plan.Scan:
		for i, c := range n.Out {
			if c.ID == column && i < len(n.Numbers) && n.Numbers[i] > 0 && len(n.Keys) == 0 && n.Cursor == "" {
				n.Narrow = append(n.Narrow, plan.Narrowed{Filter: f, Place: i})
				return true
			}
		}
	case *plan.Filter:
		return narrow(n.Input, column, f)
	case *plan.Sort:
		return n.Top == nil && narrow(n.Input, column, f)
	case *plan.Project:
		if !n.Sets {
			return through(n.Exprs, n.Out, n.Input, column, f)
		}
	case *plan.Aggregate: // a group is dropped whole
		if n.Sets == nil {
			return through(n.Keys, n.Out[:len(n.Keys)], n.Input, column, f)
		}
	case *plan.Append:
		some, place := false, slices.IndexFunc(n.Out, func(c plan.Column) bool { return c.ID == column })
		for _, in := range n.List {
			if n.Family {
				some = narrow(in, column, f) || some
			} else if place >= 0 && in.Output()[place].T == n.Out[place].T { // the arms of a UNION ALL have columns of their own
				some = narrow(in, in.Output()[place].ID, f) || some
			}
		}
		return some
	case *plan.Join:
		return narrowJoin(n, column, f)
	}
	return false
}

// through follows a column that a node passes on.
func through(exprs []expr.Expr, out []plan.Column, in plan.Node, column expr.ColumnID, f *plan.KeyFilter) bool {
	for i, c := range out {
		if c.ID == column {
			from, ok := exprs[i].(*expr.Column)
			return ok && narrow(in, from.ID, f)
		}
	}
	return false
}

// narrowJoin follows a column to its side, and to the other one if that has to equal it. But in a full join, one side's rows
// matter as matches of the other's alone.
func narrowJoin(n *plan.Join, column expr.ColumnID, f *plan.KeyFilter) bool {
	if n.Kind == logical.Full {
		return false
	}
	from, to, left, right := n.LeftKeys, n.RightKeys, n.Left, n.Right
	turned := n.Kind == logical.Right || n.Kind == logical.RightSemi || n.Kind == logical.RightAnti
	if turned {
		from, to, left, right = to, from, right, left
	}
	if !carries(left, column) {
		if n.Kind != logical.Inner {
			return false
		}
		from, to, left, right = to, from, right, left
	}
	some := false
	if left == n.Left || n.Method != plan.NestLoop && !n.Kept { // a table that is kept outlives the filter
		some = narrow(left, column, f)
	}
	for k, e := range from {
		if c, ok := e.(*expr.Column); ok && c.ID == column && !(n.Kept && right == n.Right) {
			if c, ok := to[k].(*expr.Column); ok {
				some = narrow(right, c.ID, f) || some
			}
		}
	}
	return some
}

func carries(n plan.Node, column expr.ColumnID) bool {
	for _, c := range n.Output() {
		if c.ID == column {
			return true
		}
	}
	return false
}
