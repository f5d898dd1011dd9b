package pass

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/threshold"
	"datapunk/planner/estimate"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
)

// parsesInSession reports whether a file scan has to parse text into a type whose input function needs session state,
// such as a domain with checks. Parallel workers must not run such a scan. The table functions in schema datapunk are
// exempt, since they return typed values.
func parsesInSession(n *plan.FileScan) bool {
	return !strings.HasPrefix(n.Rows.Function, "datapunk.") && slices.ContainsFunc(n.Positions, func(i int) bool {
		t := n.Rows.Columns[i].Type
		return t.OID >= desc.FirstUser || !function.SelfContained(t)
	})
}

// parallelHints records in the plan how many workers the statement's Parallel hints request for each table.
func (x *Context) parallelHints() {
	if x.Hints == nil {
		return
	}
	x.Plan.Asked.Workers = map[uint32]plan.Workers{}
	for _, tree := range x.Plan.Trees() {
		plan.Walk(tree, func(n plan.Node) {
			scan, ok := n.(*plan.Scan)
			if !ok || !scan.Parallel {
				return
			}
			name := scan.Alias
			if scan.Parent != nil {
				name = scan.Parent.Alias
			}
			if h := x.Hints.Find(hint.Parallel, name); h != nil {
				x.Plan.Asked.Workers[scan.Table.Storage] = plan.Workers{Most: int64(h.Workers), Hard: h.Hard}
			}
		})
	}
}

// parallelize marks the nodes that workers may run.
func (x *Context) parallelize() {
	r := x.readOnly()
	if r.root == nil {
		return
	}
	if x.AllRows {
		markDrained(r.root)
	}
	x.Plan.Still = !r.userFunctions
	for _, n := range r.once {
		x.addCallCosts(n)
		x.markParallel(n, false)
	}
}

// minParallelReduction is the ratio of input rows to kept rows that a sort's per-group limit (plan.GroupLimit) must
// reach before parallel workers apply it. It is high because every worker keeps rows for all groups.
const minParallelReduction = 50

// markDrained is called for a node whose consumer reads all its rows. It tells the Window and Distinct nodes at its
// top, which may then read their whole input up front and process it in parallel.
func markDrained(n plan.Node) {
	switch n := n.(type) {
	case *plan.Project, *plan.Filter:
		markDrained(n.Inputs()[0])
	case *plan.Append:
		for _, in := range n.List {
			markDrained(in)
		}
	case *plan.Window:
		n.Drained = true
		markDrained(n.Input)
	case *plan.Distinct:
		n.Drained = n.Input.Estimate().Rows >= threshold.MinParallelDistinctRows
	}
}

// markParallel marks the nodes at and below n that parallel workers can run, each on its own chunks (morsels) of the
// input: scans, and the pipelined nodes above them. It reports whether n's output can be produced in that way. serial
// reports that an enable_* setting forbids parallel scans below n.
func (x *Context) markParallel(n plan.Node, serial bool) bool {
	switch n := n.(type) {
	case *plan.Scan:
		serial = serial || x.NoGatherMerge && n.Index != nil
		n.Parallel = !serial && n.Cursor == "" && !n.RowMark && n.Bitmap == nil &&
			(n.Index == nil || n.Index.OID == n.Table.Primary) && ParallelSafe(x.withoutInitPlans(n.Filter))
		return n.Parallel
	case *plan.CTEScan:
		n.Parallel = !serial && n.Est.Rows >= threshold.MinParallelOutputRows && len(n.CTE.Outer)+len(n.CTE.Rounds) == 0
		return n.Parallel
	case *plan.FileScan:
		n.Parallel = ParallelSafe(n.Filter) && !parsesInSession(n)
		return n.Parallel
	case *plan.Filter:
		n.Parallel = x.markParallel(n.Input, serial) && ParallelSafe(n.Conds)
		return n.Parallel
	case *plan.Join:
		left := x.markParallel(n.Left, serial)
		rescanned := n.Method == plan.NestLoop && n.Rescans()
		if !rescanned {
			if n.Method == plan.HashJoin {
				markDrained(n.Right)
			}
			n.ParallelBuild = x.markParallel(n.Right, serial) && !x.NoParallelHash && ParallelSafe(n.RightKeys) &&
				!slices.ContainsFunc(n.On, isSerialKey)
		}
		switch {
		case rescanned:
			n.Parallel = left && ParallelSafe(n.On) && clonable(n.Right)
		case n.Method == plan.HashJoin:
			parallel := left && !x.NoParallelHash && ParallelSafe(n.LeftKeys) && ParallelSafe(n.On)
			switch n.Kind {
			case logical.Full, logical.Right: // unmatched build rows belong to no worker's input
				n.Parallel = parallel
				return false
			case logical.RightSemi, logical.RightAnti: // workers output ranges of the build side
				n.ParallelProbe = parallel
				return parallel
			default:
				n.Parallel = parallel
			}
		}
		return n.Parallel
	case *plan.Append: // each input gathers its own rows
		parallel := x.Hints == nil && (n.Order == nil || n.Apart) && len(n.List) > 0
		for _, in := range n.List {
			parallel = x.markParallel(in, serial || x.NoParallelAppend) && parallel && cheapToOpen(in)
		}
		return parallel
	case *plan.Project:
		parallel := x.markParallel(n.Input, serial) && ParallelSafe(n.Exprs) && (!n.Sets || parallelSet(n.BatchedSet()))
		n.Parallel = parallel && slices.ContainsFunc(n.Exprs, func(e expr.Expr) bool { return expensiveCalls(e) > 0 })
		return parallel
	case *plan.Distinct:
		if n.Drained {
			n.ParallelPartial = x.markParallel(n.Input, serial)
			return n.ParallelPartial && n.Est.Rows >= threshold.MinParallelOutputRows
		}
		x.markPartialDistinct(n.Input, serial)
		return false
	case *plan.SetOp:
		markDrained(n.Left)
		if markDrained(n.Right); n.All {
			x.markParallel(n.Left, serial)
		} else {
			x.markPartialDistinct(n.Left, serial)
		}
		n.ParallelProbe = x.markParallel(n.Right, serial)
		return false
	}
	if blocking(n) {
		markDrained(n.Inputs()[0])
	}
	parallel := true
	for _, in := range n.Inputs() {
		parallel = x.markParallel(in, serial) && parallel
	}
	if n, ok := n.(*plan.Sort); ok && n.GroupLimit != nil {
		kept := x.Groups(n.Keys[:n.GroupLimit.Keys], n.Est.Rows) * float64(n.GroupLimit.Rows)
		n.ParallelFilter = parallel && kept*minParallelReduction <= n.Est.Rows && parallelSafeNode(n)
	}
	if n, ok := n.(*plan.Window); ok {
		n.Parallel = parallelWindow(n)
		return n.Parallel
	}
	if n, ok := n.(*plan.Aggregate); ok {
		n.ParallelSpill = parallelSafeNode(n)
		n.ParallelPartial = parallel && n.ParallelSpill && partialAggregable(n)
		if parallel && len(n.Sorted) == len(n.Keys) && parallelSafeNode(n) {
			n.KeyPrefix = groupedKeyPrefix(n, n.Input)
			n.Parallel = n.KeyPrefix > 0
		}
		if n.ParallelPartial && n.Sets == nil && len(n.Keys) > 0 && n.Est.Rows >= threshold.MinParallelOutputRows {
			n.Parallel = true
			return true
		}
	}
	return false
}

// cheapToOpen reports whether a node holds almost no memory while open. A parallel Append has all its inputs open at
// once.
func cheapToOpen(n plan.Node) bool {
	switch n.(type) {
	case *plan.Scan, *plan.Filter, *plan.Project, *plan.Append:
		return !slices.ContainsFunc(n.Inputs(), func(in plan.Node) bool { return !cheapToOpen(in) })
	}
	return false
}

// withoutInitPlans prepares a scan's filters for the ParallelSafe test, which rejects all subqueries. It replaces by
// dummy constants the uncorrelated subqueries (InitPlans) that the scan can evaluate before it starts its workers:
// scalar ones, and hashed ones over one column. The result must not be executed.
func (x *Context) withoutInitPlans(conds []expr.Expr) []expr.Expr {
	if len(x.Plan.Subplans) == 0 {
		return conds
	}
	out := make([]expr.Expr, len(conds))
	for i, c := range conds {
		out[i] = expr.RewriteDown(c, func(e expr.Expr) expr.Expr {
			sub, ok := e.(*expr.Subquery)
			if !ok || len(sub.Outer) > 0 {
				return nil
			}
			p := x.Plan.Subplans[sub]
			if p == nil || len(p.Outer) > 0 {
				return nil
			}
			root := p.Root
			if sub.Kind == expr.Any || sub.Kind == expr.All {
				if p.Set == nil || len(p.Set.Left) != 1 || !parallelRowExpr(p.Set.Left[0]) {
					return nil
				}
				root = p.Set.Root
			}
			plan.Walk(root, func(n plan.Node) {
				switch n.(type) {
				case *plan.CTEScan, *plan.WorkTable: // their rows have other readers
					ok = false
				}
				ok = ok && parallelSafeNode(n)
			})
			if !ok {
				return nil
			}
			return &expr.Const{Typing: sub.Typing}
		})
	}
	return out
}

// parallelRowExpr reports whether an expression depends on the row and is parallel safe.
func parallelRowExpr(e expr.Expr) bool {
	columns := map[expr.ColumnID]bool{}
	expr.Columns(e, columns)
	return len(columns) > 0 && ParallelSafe([]expr.Expr{e})
}

// markPartialDistinct is markParallel for the input of a DISTINCT or a set operation, in which duplicate rows do not
// matter. It also lets each worker drop the duplicates among its own rows.
func (x *Context) markPartialDistinct(n plan.Node, serial bool) {
	switch n := n.(type) {
	case *plan.Append:
		if n.Order == nil {
			for _, in := range n.List {
				x.markPartialDistinct(in, serial || x.NoParallelAppend)
			}
			return
		}
	case *plan.Project:
		n.Parallel = x.markParallel(n, serial)
		n.PartialDistinct = n.Parallel
		return
	}
	x.markParallel(n, serial)
}

// parallelWindow reports whether parallel workers can compute a window. With PARTITION BY, each takes whole partitions
// from the sort below. Without it, each takes a range of rows. That requires reading the whole input first, so it is
// done only if all rows will be read, or if the input is a sort or similar that reads everything anyway.
func parallelWindow(n *plan.Window) bool {
	if len(n.Partition) == 0 {
		return len(n.Order) > 0 && (n.Drained || blocking(n.Input)) && parallelSafeNode(n)
	}
	in := n.Input
	for w, ok := in.(*plan.Window); ok && w.Parallel &&
		len(w.Partition) >= len(n.Partition); w, ok = in.(*plan.Window) {
		in = w.Input
	}
	sort, ok := in.(*plan.Sort)
	if !ok || len(sort.Keys) < len(n.Partition) || sort.Top != nil {
		return false
	}
	for _, k := range sort.Keys[:len(n.Partition)] {
		ok = ok && slices.ContainsFunc(n.Partition, func(e expr.Expr) bool { return expr.Equal(e, k.Expr) })
	}
	return ok && parallelSafeNode(n)
}

// partialAggregable reports whether an aggregation can be split into partial aggregations by parallel workers, which
// requires that it does not depend on the order of its input.
func partialAggregable(n *plan.Aggregate) bool {
	if len(n.Sorted) > 0 {
		return false
	}
	for _, c := range n.Calls {
		if len(c.Order) > 0 && len(c.Direct) == 0 { // percentiles need no order of their rows
			return false
		}
	}
	return true
}

// parallelSafeNode reports whether all expressions of a node are parallel safe.
func parallelSafeNode(n plan.Node) bool {
	ok := true
	plan.Expressions(n, func(e expr.Expr) { ok = ok && ParallelSafe([]expr.Expr{e}) })
	return ok
}

// groupedKeyPrefix returns the number of grouping keys if they are exactly the leading primary key columns of the table
// that the input scans in key order. Each group is then contiguous in the table. Otherwise it returns 0.
func groupedKeyPrefix(n *plan.Aggregate, in plan.Node) int {
	switch in := in.(type) {
	case *plan.Filter:
		return groupedKeyPrefix(n, in.Input)
	case *plan.Join:
		if in.Method == plan.NestLoop {
			return groupedKeyPrefix(n, in.Left)
		}
	case *plan.Scan:
		if in.Index == nil || in.Index.OID != in.Table.Primary || len(in.Index.Index.Keys) < len(n.Keys) ||
			len(n.Keys) == 0 {
			return 0
		}
		for _, k := range in.Index.Index.Keys[:len(n.Keys)] {
			if !slices.ContainsFunc(n.Keys, func(e expr.Expr) bool {
				c, ok := e.(*expr.Column)
				at := slices.IndexFunc(in.Out, func(o plan.Column) bool { return ok && o.ID == c.ID })
				return at >= 0 && at < len(in.Numbers) && in.Numbers[at] == k.Column && k.Column > 0
			}) {
				return 0
			}
		}
		return len(n.Keys)
	}
	return 0
}

// parallelSet reports whether a call, which may be nil, is one of a set-returning function that needs no catalog for its types.
func parallelSet(c *expr.Call) bool {
	return c != nil && c.Func.ReturnsSet && c.Func.IsBuiltin() && (function.SelfContained(c.T) || len(c.Func.Results()) > 1) &&
		!slices.ContainsFunc(c.Args, func(a expr.Expr) bool { return !function.SelfContained(a.Type()) })
}

// clonable reports whether each worker can run its own copy of the inner side of a nested loop.
func clonable(n plan.Node) bool {
	switch n := n.(type) {
	case *plan.Scan:
		if n.Cursor != "" || n.RowMark {
			return false
		}
	case *plan.Filter, *plan.Project:
	case *plan.FunctionScan:
		if call, _ := n.Calls[0].Expr.(*expr.Call); len(n.Calls) > 1 || !parallelSet(call) {
			return false
		}
	case *plan.Join:
		if n.Method != plan.NestLoop || !n.Rescans() {
			return false
		}
	default:
		return false
	}
	ok := true
	plan.Expressions(n, func(e expr.Expr) { ok = ok && ParallelSafe([]expr.Expr{e}) })
	for _, in := range n.Inputs() {
		ok = ok && clonable(in)
	}
	return ok
}

// ParallelSafe reports whether workers may evaluate the expressions.
func ParallelSafe(conds []expr.Expr) bool {
	ok := true
	for _, c := range conds {
		expr.Walk(c, func(e expr.Expr) bool {
			if c, is := e.(*expr.Call); is && c.Func.OID < desc.FirstUser && c.Func.DependsOnlyOnFormats() {
				ok = ok && !slices.ContainsFunc(c.Args,
					func(a expr.Expr) bool { return !function.SelfContained(a.Type()) })
				return ok
			}
			ok = ok && !expr.NodeCalls(e, needsSession)
			switch n := e.(type) {
			case *expr.Subquery:
				ok = false
			case *expr.Aggregate:
				ok = ok && !needsSession(n.Func)
			case *expr.Window:
				ok = ok && !needsSession(n.Func)
			case *expr.Cast:
				ok = ok && n.Method != expr.ToDomain // its checks may call any function
			case *expr.JSON:
				ok = ok && !n.UsesSession()
			}
			return ok
		})
	}
	return ok
}

// needsSession reports whether only the session's goroutine may call a function.
func needsSession(f *function.Func) bool {
	if f.OID >= desc.FirstUser {
		return f.Impl == nil || !f.Impl.Concurrent || f.Parallel != 's' || f.Definer || f.Config != nil
	}
	return f.Volatility != function.Immutable && !f.DependsOnlyOnTime()
}

// isSerialKey reports whether a join condition may become a hash key that workers cannot compute.
func isSerialKey(c expr.Expr) bool {
	return estimate.NullSafeEquality(c) != nil && !ParallelSafe([]expr.Expr{c})
}
