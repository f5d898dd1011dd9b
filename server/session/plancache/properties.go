package plancache

import (
	"reflect"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/sql/logical"
)

// StableEstimates reports whether a plan's estimates depend only on its predicates, and not on the arguments of function
// calls or on settings.
func StableEstimates(p *plan.Plan) bool {
	for _, n := range p.Trees() {
		other := false
		plan.Walk(n, func(n plan.Node) {
			switch n := n.(type) {
			case *plan.FunctionScan: // such as unnest(conkey)
				other = other || slices.ContainsFunc(n.Calls, func(c logical.FunctionCall) bool {
					call, ok := c.Expr.(*expr.Call)
					return !ok || call.Func.Volatility != function.Immutable || !call.Func.IsBuiltin() || expr.Contains(call, expr.Is[*expr.Param])
				})
			case *plan.FileScan, *plan.ForeignScan:
				other = true
			}
		})
		if other {
			return false
		}
	}
	return true
}

// ParamIndependent reports whether a plan is the best for all parameter values.
func ParamIndependent(p *plan.Plan) bool {
	if len(p.Subplans) > 0 || len(p.CTEs) > 0 {
		return false
	}
	var same func(n plan.Node) bool
	same = func(n plan.Node) bool {
		switch x := n.(type) {
		case *plan.Scan:
			return x.Unique && len(x.Keys) > 0 && x.In == nil
		case *plan.SystemScan, *plan.FunctionScan, *plan.FileScan, *plan.ForeignScan, *plan.CTEScan, *plan.Limit:
			return false
		}
		return sliceutil.All(n.Inputs(), same)
	}
	return same(p.Root) || p.Command == logical.Select && plannedRemotely(p.Root)
}

// ByKeys reports whether a plan reads one table by a list of complete unique keys, as for (a, b) IN (($1, $2), ($3, $4)). Its
// cost then depends neither on the parameter values nor on the size of the table.
func ByKeys(p *plan.Plan) bool {
	ok := len(p.Subplans)+len(p.CTEs) == 0
	plan.Walk(p.Root, func(n plan.Node) {
		switch n := n.(type) {
		case *plan.Project, *plan.Filter, *plan.Sort, *plan.LockRows, *plan.Update, *plan.Delete:
		case *plan.Scan:
			ok = ok && listsKeys(n)
		default:
			ok = false
		}
	})
	return ok
}

func listsKeys(n *plan.Scan) bool {
	if n.Index == nil || n.Index == plan.TIDIndex || !n.Index.Index.Unique || !n.Index.Index.Immediate {
		return false
	}
	incomplete := func(r plan.Range) bool {
		columns := len(r.Keys)
		if _, listed := r.In.(*expr.Array); listed {
			columns++
		}
		return columns < len(n.Index.Index.Keys) || slices.Contains(r.Keys, nil)
	}
	return n.Ranges == nil && !incomplete(n.Range) || n.Ranges != nil && !slices.ContainsFunc(n.Ranges, incomplete)
}

// Quiet reports whether a plan only scans, filters and sorts the columns of a table, and can neither fail for a row nor observe
// the session's state. Nobody can then notice when its rows are computed.
func Quiet(p *plan.Plan) bool {
	ok := len(p.Subplans)+len(p.CTEs) == 0
	plan.Walk(p.Root, func(n plan.Node) {
		switch n := n.(type) {
		case *plan.Scan, *plan.Sort, *plan.BitmapOp, *plan.Filter:
		case *plan.Project:
			ok = ok && !n.Sets
		default:
			ok = false
		}
		plan.Expressions(n, func(e expr.Expr) {
			ok = ok && eval.Quiet(e) && !expr.Calls(e, func(f *function.Func) bool { return f.Volatility != function.Immutable })
		})
	})
	return ok
}

// plannedRemotely reports whether a PostgreSQL server runs a whole query on one table. It receives the parameters as literals.
func plannedRemotely(n plan.Node) bool {
	if project, ok := n.(*plan.Project); ok {
		n = project.Input
	}
	scan, ok := n.(*plan.ForeignScan)
	return ok && scan.Remote != nil && scan.Parent == nil && len(scan.NotPushed) == 0 && len(scan.Remote.Scans) == 1 &&
		scan.Remote.Rows.Dialect == fdw.PostgreSQL && len(scan.Remote.Rows.Counts) == 0
}

// Equivalent reports whether two plans of one statement use the same operators and access paths.
func Equivalent(a, b plan.Node) bool {
	if reflect.TypeOf(a) != reflect.TypeOf(b) || len(a.Inputs()) != len(b.Inputs()) {
		return false
	}
	if x, ok := a.(*plan.Scan); ok {
		if y := b.(*plan.Scan); x.Table.OID != y.Table.OID || (x.Index == nil) != (y.Index == nil) || x.Index != nil && x.Index.OID != y.Index.OID {
			return false
		}
	}
	if x, ok := a.(*plan.Join); ok && x.Method != b.(*plan.Join).Method {
		return false
	}
	if x, ok := a.(*plan.Sort); ok && (x.GroupLimit == nil) != (b.(*plan.Sort).GroupLimit == nil) {
		return false
	}
	for i, in := range a.Inputs() {
		if !Equivalent(in, b.Inputs()[i]) {
			return false
		}
	}
	return true
}

// WorstCost returns the cost of a plan if no LIMIT ends it early: some values may find nothing.
func WorstCost(p *plan.Plan) (cost float64) {
	for _, tree := range p.Trees() {
		plan.Walk(tree, func(n plan.Node) { cost = max(cost, n.Estimate().Total) })
	}
	return cost
}

// Constant reports whether a plan reads nothing and PostgreSQL would constant-fold it.
func Constant(n plan.Node) bool {
	var exprs []expr.Expr
	switch n := n.(type) {
	case *plan.Result:
		exprs = n.Exprs
	case *plan.Project:
		if exprs = n.Exprs; !Constant(n.Input) {
			return false
		}
	case *plan.Filter:
		return Constant(n.Input)
	default:
		return false
	}
	for _, e := range exprs {
		fixed := true
		expr.Walk(e, func(e expr.Expr) bool {
			n, cast := e.(*expr.Cast)
			_, markup := e.(*expr.XML)
			_, json := e.(*expr.JSON)
			fixed = fixed && !markup && !json && !(cast && n.Method == expr.ToDomain) &&
				!expr.NodeCalls(e, func(f *function.Func) bool { return f.Volatility != function.Immutable || f.ReturnsSet })
			return fixed
		})
		if !fixed {
			return false
		}
	}
	return true
}

// Reopenable reports whether Open resets all operator state, so that an execution can be reused with other parameters.
func Reopenable(p *plan.Plan) bool {
	ok := !p.Routes // it knows partitions as they were when it met them
	for _, tree := range p.Trees() {
		plan.Walk(tree, func(n plan.Node) { ok = ok && reopenable(p, n) })
	}
	return ok
}

func reopenable(p *plan.Plan, n plan.Node) bool {
	switch n := n.(type) {
	case *plan.Scan, *plan.BitmapOp, *plan.Result, *plan.Values, *plan.Project, *plan.Filter, *plan.Limit, *plan.Update, *plan.Delete,
		*plan.LockRows, *plan.Sort, *plan.Join, *plan.Aggregate, *plan.Nearest, *plan.CTEScan, *plan.Distinct, *plan.Unique, *plan.Window, *plan.Memoize:
		return true
	case *plan.Insert:
		return n.Change.Table.Relation.Source == nil
	case *plan.Append:
		return p.Command == logical.Select && !p.Changes()
	}
	return false
}

// Shareable reports whether other sessions may run a plan. It must not have been chosen for one session's parameter values or hints.
func Shareable(p *plan.Plan) bool {
	return p.Asked == nil && p.Observers == nil && StableEstimates(p) && Reopenable(p) && (len(p.Weighed) == 0 || ParamIndependent(p) || ByKeys(p))
}
