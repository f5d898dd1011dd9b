package pass

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
)

// PostgreSQL passes each row through the whole plan before it starts the next. Here a node processes a batch of rows at
// a time. Only a function that has or observes side effects can see the difference:
//
//	INSERT INTO invoice SELECT next_number(), … FROM draft -- next_number() reads invoice
//
// In such a statement the nodes that call these functions process one row at a time.

// calls counts a plan's function calls by how they cause or observe side effects. Certain combinations could reveal
// that rows are processed in batches.
type calls struct {
	effects   int // functions that may have and observe any side effect
	observers int // functions that only observe side effects: users' stable functions, and current_setting
	nextvals  int // nextval
	currvals  int // currval, lastval and setval

	routines bool // a user's volatile routine is called, which may change settings
	formats  bool // a built-in function or a cast may read TimeZone or another format
}

func (c *calls) add(f *function.Func) bool {
	c.routines = c.routines || f.HasBody() && f.HasSideEffects()
	c.formats = c.formats || f.OID < desc.FirstUser && f.Volatility == function.Stable && len(f.Args) > 0
	switch {
	case f.HasBody() && strings.Contains(f.Source, "session_replication_role"): // even a stable function can set it
		c.effects++
	case f.OID >= desc.FirstUser && f.Volatility == function.Stable, f.OID < desc.FirstUser &&
		f.Name == "current_setting":
		c.observers++
	case !f.HasSideEffects():
	case f.OID >= desc.FirstUser || !slices.Contains([]string{"nextval", "currval", "lastval", "setval"}, f.Name):
		c.effects++
	case f.Name == "nextval":
		c.nextvals++
	default:
		c.currvals++
	}
	return false
}

func (c *calls) all() int { return c.effects + c.observers + c.nextvals + c.currvals }

// rowAtATime finds out whether a statement's functions could observe that rows are processed in batches, as with
// nextval and currval together. If so, it switches the nodes involved to one row at a time.
func (x *Context) rowAtATime() {
	var seen calls
	callers := map[plan.Node]bool{}
	writes, triggers := false, false
	for _, tree := range x.Plan.Trees() {
		plan.Walk(tree, func(n plan.Node) {
			before, within := seen.all(), false
			plan.Expressions(n, func(e expr.Expr) {
				expr.Calls(e, seen.add)
				within = within || expr.HasSubquery(e)
				expr.Walk(e, func(e expr.Expr) bool {
					cast, ok := e.(*expr.Cast)
					seen.formats = seen.formats || ok && cast.Method == expr.ByIO
					return !seen.formats
				})
			})
			if seen.all() > before &&
				plan.SetsConfig(n, func(name string) bool { return !strings.Contains(name, ".") }) {
				seen.observers++ // casts and the output read TimeZone and the other formats
			}
			if seen.all() > before || within {
				callers[n] = true
			}
			switch n := n.(type) {
			case *plan.Insert:
				writes, triggers = true, triggers || len(n.Change.Table.Relation.Triggers) > 0
			case *plan.Update, *plan.Delete, *plan.Merge, *plan.InsteadOf:
				writes = true
			}
		})
	}
	if seen.effects > 0 && (writes || seen.all() > 1) || seen.routines && seen.formats ||
		seen.nextvals > 0 && (seen.currvals > 0 || triggers) || seen.observers > 0 && seen.currvals > 0 {
		for _, tree := range x.Plan.Trees() {
			markStepwise(tree, callers)
		}
	}
	for _, c := range x.Plan.CTEs { // a CTE must cause effects only for the rows that are read
		if !c.Changes && !c.Effects.Pure() && !plan.Effects(c.Root).Restrictable() {
			*c.Root.Pace() = plan.RowAtATime
		}
	}
}

// markStepwise makes the nodes in callers, which call functions that could observe batching, evaluate one row at a
// time. Their ancestors are switched too, up to one that reads all its input first, so that each row is finished before
// the next begins. It reports whether n was switched.
func markStepwise(n plan.Node, callers map[plan.Node]bool) (stepped bool) {
	for _, in := range n.Inputs() {
		stepped = markStepwise(in, callers) || stepped
	}
	switch n.(type) {
	case *plan.Update, *plan.Delete, *plan.Merge: // these work row by row anyway
		return false
	case *plan.Aggregate, *plan.Sort: // these read all their input before they return a row
		stepped = false
	}
	if callers[n] {
		for _, in := range n.Inputs() {
			if *in.Pace() = max(*in.Pace(), plan.OneRowOut); plan.HasLocks(in) {
				*in.Pace() = plan.RowAtATime
			}
		}
	}
	if stepped = stepped || callers[n]; stepped {
		*n.Pace() = plan.RowAtATime
	}
	return stepped
}
