package pass

import (
	"slices"

	"datapunk/internal/maputil"
	"datapunk/internal/optimization"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/types/vector"
)

// adaptiveLimits completes the fallbacks that the search has proposed for ORDER BY with LIMIT, and lists them in
// Plan.LimitFallbacks. It drops those whose walk an earlier pass has replaced or restricted.
func (x *Context) adaptiveLimits() {
	if !x.LimitFallbacks {
		return
	}
	for _, tree := range x.Plan.Trees() {
		plan.Walk(tree, func(n plan.Node) {
			limit, ok := n.(*plan.Limit)
			if !ok || limit.Fallback == nil || x.Plan.LimitFallbacks[limit.Fallback.Walk] != nil {
				return
			}
			f := limit.Fallback
			if walk, _ := limit.Walked(func(n plan.Node) bool { return n == f.Walk }); walk == nil || !x.completeFallback(f) {
				limit.Fallback = nil
				return
			}
			maputil.Put(&x.Plan.LimitFallbacks, f.Walk, f)
		})
	}
}

// completeFallback gives f.Sorted the columns that the walk has now, and refines it. It reports whether f is usable.
func (x *Context) completeFallback(f *plan.LimitFallback) bool {
	ok := true
	plan.Walk(f.Walk, func(n plan.Node) {
		switch n := n.(type) {
		case *plan.Scan:
			ok = ok && len(n.RuntimeFilters)+n.DistinctPrefix+n.MaxRows == 0 && n.Cutoff == nil && n.TIDs == nil
		case *plan.Join:
			ok = ok && len(n.Filters) == 0 // they may restrict hashed subplans that the fallback shares
		}
		ok = ok && *n.Pace() == plan.InBatches
	})
	if !ok {
		return false
	}
	sorted := f.Sorted
	f.Out, f.Est = f.Walk.Output(), *f.Walk.Estimate()
	p := &plan.Project{Unary: plan.Unary{Input: sorted}, Exprs: make([]expr.Expr, len(f.Out))}
	p.Out, p.Est = f.Out, *sorted.Estimate()
	for i, c := range f.Out {
		switch {
		case plan.HasColumn(sorted, c.ID):
			p.Exprs[i] = &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name}
		case slices.Contains(f.Unused, c.ID):
			p.Exprs[i] = &expr.Const{Typing: c.Typing, Value: vector.NullConst(c.T)}
		default:
			return false
		}
	}
	f.Sorted, f.Speculative = p, true
	plan.Walk(sorted, func(n plan.Node) {
		plan.Expressions(n, func(e expr.Expr) {
			f.Speculative = f.Speculative && !callsUserFunction(e) && !expr.HasSubquery(e)
		})
	})
	x.refineFallback(f)
	return true
}

// refineFallback applies the passes that matter for a scan, a join and a sort to a fallback plan.
func (x *Context) refineFallback(f *plan.LimitFallback) {
	sub := *x
	sub.Plan = &plan.Plan{Root: f.Sorted}
	sub.joinSearches()
	r := x.readOnly()
	if !r.whole {
		return
	}
	if !x.disabled.Has(optimization.PredicateTransfer) {
		transferKeys(f.Sorted)
	}
	once := false
	walkOnce(r.once, func(n plan.Node) { once = once || n == f.Walk })
	if once && !x.disabled.Has(optimization.TopN) {
		pushTopN(f.Sorted.Inputs()[0].(*plan.Sort))
	}
	if once && !x.disabled.Has(optimization.Parallel) {
		sub.markParallel(f.Sorted, false)
	}
}
