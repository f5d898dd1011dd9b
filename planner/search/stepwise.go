package search

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
)

// PostgreSQL takes each row through the whole plan before it begins with the next. Here a node does its work for a batch of rows. Only
// a function can tell the two apart, if it does something or sees what was done:
//
//	INSERT INTO invoice SELECT next_number(), … FROM draft	-- next_number() reads invoice
//
// In such a statement the nodes that call these functions work on one row at a time.

// calls counts what of a plan could tell.
type calls struct {
	acting   int // may do and see anything
	watching int // do nothing, but see what others do: users' stable functions, and current_setting
	drawing  int // nextval
	asking   int // currval, lastval and setval
}

func (c *calls) add(f *function.Func) bool {
	switch {
	case f.OID >= desc.FirstUser && f.Volatility == function.Stable, f.OID < desc.FirstUser && f.Name == "current_setting":
		c.watching++
	case !f.Acts():
	case f.OID >= desc.FirstUser || !slices.Contains([]string{"nextval", "currval", "lastval", "setval"}, f.Name):
		c.acting++
	case f.Name == "nextval":
		c.drawing++
	default:
		c.asking++
	}
	return false
}

func (c *calls) all() int { return c.acting + c.watching + c.drawing + c.asking }

// stepwise marks the nodes that are to give one row at a time.
func (s *Search) stepwise() {
	var seen calls
	callers := map[plan.Node]bool{}
	writes, triggers := false, false
	for _, tree := range s.plan.Trees() {
		plan.Walk(tree, func(n plan.Node) {
			before, within := seen.all(), false
			plan.Expressions(n, func(e expr.Expr) {
				expr.Calls(e, seen.add)
				within = within || expr.HasSubquery(e)
			})
			if seen.all() > before || within {
				callers[n] = true
			}
			switch n := n.(type) {
			case *plan.Insert:
				writes, triggers = true, triggers || len(n.Change.Table.Relation.Triggers) > 0
			case *plan.Update, *plan.Delete, *plan.Merge, *plan.Instead:
				writes = true
			}
		})
	}
	if seen.acting > 0 && (writes || seen.all() > 1) || seen.drawing > 0 && (seen.asking > 0 || triggers) || seen.watching > 0 && seen.asking > 0 {
		for _, tree := range s.plan.Trees() {
			step(tree, callers)
		}
	}
	for _, c := range s.plan.CTEs { // which does no more than is read of it
		if !c.Changes && (hasLocks(c.Root) || seen.acting+seen.drawing > 0 && acts(c.Root)) {
			*c.Root.Pace() = plan.Stepwise
		}
	}
}

// step lets callers compute their expressions for one row at a time, and has the nodes above hand each such row on at once. It tells
// whether a node is one of either.
func step(n plan.Node, callers map[plan.Node]bool) (stepped bool) {
	for _, in := range n.Inputs() {
		stepped = step(in, callers) || stepped
	}
	switch n.(type) {
	case *plan.Update, *plan.Delete, *plan.Merge: // they work row by row anyway
		return false
	case *plan.Aggregate, *plan.Sort: // they have read all before they give a row
		stepped = false
	}
	if callers[n] {
		for _, in := range n.Inputs() {
			if *in.Pace() = max(*in.Pace(), plan.Doled); hasLocks(in) {
				*in.Pace() = plan.Stepwise
			}
		}
	}
	if stepped = stepped || callers[n]; stepped {
		*n.Pace() = plan.Stepwise
	}
	return stepped
}

// acts tells a plan that calls a function which does something.
func acts(root plan.Node) (found bool) {
	plan.Walk(root, func(n plan.Node) {
		plan.Expressions(n, func(e expr.Expr) { found = found || expr.Calls(e, (*function.Func).Acts) })
	})
	return found
}
