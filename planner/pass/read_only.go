package pass

import (
	"datapunk/catalog/desc"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
)

// readOnlyPart describes the part of a plan that runs while the statement writes nothing, not even through a function:
// all of a SELECT, or an INSERT up to its first row. Most passes apply only there.
type readOnlyPart struct {
	root plan.Node // nil if there is no such part; all other fields are then zero
	// whole reports whether root is the root of the plan.
	whole bool
	// once lists the roots of the read-only trees that normally run only once: the main plan, CTEs, hashed subplans
	// and, in the last initPlans entries, uncorrelated subqueries.
	once      []plan.Node
	initPlans int
	// These flags record what the read-only part contains, so that a pass with nothing to do can skip walking the plan.
	// perGroup stands for Unique and Window nodes, ungrouped for aggregates without GROUP BY, and documents for scans
	// with jsonb columns.
	userFunctions, joins, topN, perGroup, ungrouped, prunable, documents bool
}

// readOnly returns the part of the plan that runs while the statement writes nothing. The result is computed on the
// first call and then cached, so passes that add or replace nodes must run before that.
func (x *Context) readOnly() *readOnlyPart {
	if !x.analyzed {
		x.analyzed, x.part = true, findReadOnly(x.Plan)
	}
	return &x.part
}

func findReadOnly(p *plan.Plan) readOnlyPart {
	r := readOnlyPart{root: p.Root}
	if p.Command != logical.Select {
		if r.root = beforeWriting(p.Root); r.root == nil || p.Command != logical.Insert {
			return readOnlyPart{}
		}
	}
	writes := false
	inspect := func(e expr.Expr) {
		writes, r.userFunctions = writes || rewrite.HasEffects(e), r.userFunctions || callsUserFunction(e)
	}
	visit := func(n plan.Node) {
		switch n := n.(type) {
		case *plan.Insert, *plan.Update, *plan.Delete, *plan.Merge, *plan.LockRows:
			writes = true
		case *plan.Join:
			r.joins = true
		case *plan.Sort:
			r.topN = r.topN || n.Top != nil
		case *plan.Unique, *plan.Window:
			r.perGroup = true
		case *plan.Aggregate:
			r.ungrouped = r.ungrouped || len(n.Keys) == 0
		}
		r.documents = r.documents || scansDocuments(n)
		r.prunable = r.prunable || prunable(n)
		plan.Expressions(n, inspect)
	}
	plan.Walk(r.root, visit)
	r.once = []plan.Node{r.root}
	for _, c := range p.CTEs {
		plan.Walk(c.Root, visit)
		r.once = append(r.once, c.Root)
	}
	var initPlans []plan.Node
	for _, sub := range p.Subplans {
		plan.Walk(sub.Root, visit)
		if sub.Set != nil {
			plan.Walk(sub.Set.Root, visit)
			r.once = append(r.once, sub.Set.Root)
		} else if len(sub.Outer) == 0 {
			initPlans = append(initPlans, sub.Root)
		}
	}
	if writes {
		return readOnlyPart{}
	}
	if r.whole = r.root == p.Root; r.whole {
		r.once, r.initPlans = append(r.once, initPlans...), len(initPlans)
	} else {
		r.once = r.once[:1]
	}
	return r
}

// walkOnce calls visit for the nodes of the given trees that run only once. It skips the inner sides of parameterized
// nested loops, which run for each outer row.
func walkOnce(trees []plan.Node, visit func(plan.Node)) {
	for _, n := range trees {
		visit(n)
		inputs := n.Inputs()
		if j, ok := n.(*plan.Join); ok && j.Method == plan.NestLoop && j.Rescans() {
			inputs = inputs[:1]
		}
		walkOnce(inputs, visit)
	}
}

// beforeWriting returns the topmost node below a modification that reads all its input before it returns a row, such as
// a sort. Everything below that node runs before the first write. It returns nil if there is none.
func beforeWriting(n plan.Node) plan.Node {
	if blocking(n) {
		return n
	}
	switch n.(type) {
	case *plan.Aggregate, *plan.Sort, *plan.Insert, *plan.Project, *plan.Filter, *plan.Limit, *plan.Window,
		*plan.Unique, *plan.Distinct:
		return beforeWriting(n.Inputs()[0])
	}
	return nil
}

// blocking reports whether a node consumes all its input before it returns a row.
func blocking(n plan.Node) bool {
	switch n := n.(type) {
	case *plan.Aggregate:
		return len(n.Sorted) == 0
	case *plan.Sort:
		return n.Presorted == 0
	}
	return false
}

// callsUserFunction reports whether an expression may run a user-defined function. Even a stable one can write, by
// calling another.
func callsUserFunction(e expr.Expr) (found bool) {
	user := func(f *function.Func) bool { return f.OID >= desc.FirstUser }
	expr.Walk(e, func(e expr.Expr) bool {
		switch n := e.(type) {
		case *expr.Aggregate:
			found = found || user(n.Func)
		case *expr.Window:
			found = found || user(n.Func)
		case *expr.Cast:
			found = found || n.Method == expr.ToDomain
		case *expr.JSON:
			found = found || n.UsesSession()
		case *expr.JSONTable:
			found = true
		}
		found = found || expr.NodeCalls(e, user)
		return !found
	})
	return found
}
