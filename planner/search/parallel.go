package search

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// spread marks what several goroutines may do, in a statement that writes nothing, not even by a
// function. In such a statement joins also narrow scans, and carry no columns that only scans look at.
// An INSERT is such a statement up to its first row.
func (s *Search) spread(p *plan.Plan) {
	root := p.Root
	if p.Command != logical.Select {
		if root = beforeWriting(root); root == nil || p.Command != logical.Insert {
			return
		}
	}
	reads, still, hides := true, true, false
	look := func(e expr.Expr) { reads, still = reads && !volatile(e), still && !callsUsers(e) }
	visit := func(n plan.Node) {
		switch n.(type) {
		case *plan.Insert, *plan.Update, *plan.Delete, *plan.Merge, *plan.LockRows:
			reads = false
		}
		hides = hides || mayHide(n)
		plan.Expressions(n, look)
	}
	plan.Walk(root, visit)
	roots := []plan.Node{root}
	for _, c := range p.CTEs {
		plan.Walk(c.Root, visit)
		roots = append(roots, c.Root)
	}
	for _, sub := range p.Subplans {
		plan.Walk(sub.Root, visit) // it is opened again and again: no root
		if sub.Set != nil {
			plan.Walk(sub.Set.Root, visit)
			roots = append(roots, sub.Set.Root)
		}
	}
	if !reads {
		return
	}
	if s.opts.Fraction == 0 {
		drain(root)
	}
	if p.Still = still; root != p.Root {
		s.divide(root, false)
		transfer(root)
		return
	}
	for _, n := range roots {
		s.divide(n, false)
	}
	for _, sub := range p.Subplans {
		if len(sub.Outer) == 0 && sub.Set == nil { // it runs once
			s.divide(sub.Root, false)
		}
	}
	if hides {
		s.hide(p)
	}
	transfer(p.Root)
	for _, c := range p.CTEs {
		transfer(c.Root)
	}
	for _, sub := range p.Subplans {
		transfer(sub.Root)
		if sub.Set != nil {
			transfer(sub.Set.Root)
		}
	}
	transferSets(p, p.Root)
	for _, n := range roots {
		s.patient(n)
	}
}

// beforeWriting finds a node that has read all of its input before the statement writes a row; nil if there is none.
func beforeWriting(n plan.Node) plan.Node {
	if blocks(n) {
		return n
	}
	switch n.(type) {
	case *plan.Aggregate, *plan.Sort, *plan.Insert, *plan.Project, *plan.Filter, *plan.Limit, *plan.Window, *plan.Unique, *plan.Distinct:
		return beforeWriting(n.Inputs()[0])
	}
	return nil
}

// blocks tells a node that reads all of its input before it gives a row.
func blocks(n plan.Node) bool {
	switch n := n.(type) {
	case *plan.Aggregate:
		return len(n.Sorted) == 0
	case *plan.Sort:
		return n.Given == 0
	}
	return false
}

// manyDistinct is from how many rows on a DISTINCT may be worth several goroutines.
const manyDistinct = 10_000

// drain notes that all rows of a node are wanted.
func drain(n plan.Node) {
	switch n := n.(type) {
	case *plan.Project, *plan.Filter:
		drain(n.Inputs()[0])
	case *plan.Distinct:
		n.Drained = n.Input.Estimate().Rows >= manyDistinct
	}
}

// callsUsers tells whether an expression may run a user's function. Even a stable one can write, by calling another.
func callsUsers(e expr.Expr) (found bool) {
	user := func(f *function.Func) bool { return f.OID >= desc.FirstUser }
	expr.Walk(e, func(e expr.Expr) bool {
		switch n := e.(type) {
		case *expr.Aggregate:
			found = found || user(n.Func)
		case *expr.Window:
			found = found || user(n.Func)
		case *expr.Cast:
			found = found || n.Method == expr.ToDomain
		}
		found = found || expr.CallsItself(e, user)
		return !found
	})
	return found
}

// divide marks the nodes whose rows can be found in parts: scans of tables, and filters and joins over them
// that look at one row after another. It tells whether the node is one. alone: a setting leaves its tables to one goroutine.
func (s *Search) divide(n plan.Node, alone bool) bool {
	s.tellFirsts(n)
	switch n := n.(type) {
	case *plan.Scan:
		alone = alone || s.opts.NoGatherMerge && n.Index != nil
		n.Parallel = !alone && n.Cursor == "" && !n.RowMark && n.Found == nil && (n.Index == nil || n.Index.OID == n.Table.Primary) && anywhere(s.beforehand(n.Filter))
		return n.Parallel
	case *plan.FileScan:
		n.Parallel = anywhere(n.Filter) && !parsesInSession(n)
		return n.Parallel
	case *plan.Filter:
		n.Parallel = s.divide(n.Input, alone) && anywhere(n.Conds)
		return n.Parallel
	case *plan.Join:
		left := s.divide(n.Left, alone)
		again := n.Method == plan.NestLoop && len(n.Params) > 0
		if !again {
			s.divide(n.Right, alone)
		}
		switch {
		case again:
			n.Parallel = left && anywhere(n.On) && repeatable(n.Right)
		case n.Method == plan.HashJoin:
			apart := left && !s.opts.NoParallelHash && anywhere(n.LeftKeys) && anywhere(n.On)
			switch n.Kind {
			case logical.Full, logical.Right: // whose last rows are of no part
				n.Parallel = apart
				return false
			case logical.RightSemi, logical.RightAnti:
				n.Shared = apart
			default:
				n.Parallel = apart
			}
		}
		return n.Parallel
	case *plan.Append: // its rows are not worth handing over: each input does that for itself
		apart := s.opts.Hints == nil && (n.Order == nil || n.Apart) && len(n.List) > 0
		for _, in := range n.List {
			apart = s.divide(in, alone || s.opts.NoParallelAppend) && apart && light(in)
		}
		return apart
	case *plan.Project:
		apart := s.divide(n.Input, alone) && !n.Sets && anywhere(n.Exprs)
		n.Work = n.Est.Rows * dearCall * float64(dearCalls(n.Exprs))
		n.Parallel = apart && n.Work > 0
		return apart
	case *plan.Distinct:
		if n.Drained {
			n.Shared = s.divide(n.Input, alone)
		} else {
			s.thin(n.Input, alone)
		}
		return false
	case *plan.SetOp:
		if n.All {
			s.divide(n.Left, alone)
		} else {
			s.thin(n.Left, alone)
		}
		n.Shared = s.divide(n.Right, alone)
		return false
	}
	if blocks(n) {
		drain(n.Inputs()[0])
	}
	apart := true
	for _, in := range n.Inputs() {
		apart = s.divide(in, alone) && apart
	}
	if n, ok := n.(*plan.Window); ok {
		n.Parallel = partitioned(n)
		return n.Parallel
	}
	if n, ok := n.(*plan.Sort); ok {
		tellBest(n)
	}
	if n, ok := n.(*plan.Aggregate); ok {
		extremes(n)
		n.Rounds = independent(n)
		n.Shared = apart && n.Rounds && shared(n)
		if apart && len(n.Sorted) == len(n.Keys) && independent(n) {
			n.Together = together(n, n.Input)
			n.Parallel = n.Together > 0
		}
	}
	return false
}

// light tells the nodes that hold next to nothing while they are open: all inputs of an append are open when it is divided.
func light(n plan.Node) bool {
	switch n.(type) {
	case *plan.Scan, *plan.Filter, *plan.Project, *plan.Append:
		return !slices.ContainsFunc(n.Inputs(), func(in plan.Node) bool { return !light(in) })
	}
	return false
}

// dearCall is about what a call takes that reads or makes a text or a document, or asks for the time zone.
const dearCall = 0.1 // µs

// dearCalls counts those.
func dearCalls(list []expr.Expr) (n int) {
	long := func(e expr.Expr) bool { return e.Type().Phys == types.Bytes }
	for _, e := range list {
		expr.Walk(e, func(e expr.Expr) bool {
			if c, ok := e.(*expr.Call); ok && (long(c) || slices.ContainsFunc(c.Args, long) || c.Func.Volatility == function.Stable && len(c.Args) > 0) {
				n++
			}
			return true
		})
	}
	return n
}

// beforehand are conditions without the subqueries that a scan can run beforehand: these have one value, or a set of single values
// that answers for all rows. Nobody can tell when they have run.
func (s *Search) beforehand(conds []expr.Expr) []expr.Expr {
	if len(s.plan.Subplans) == 0 {
		return conds
	}
	out := make([]expr.Expr, len(conds))
	for i, c := range conds {
		out[i] = expr.RewriteDown(c, func(e expr.Expr) expr.Expr {
			sub, ok := e.(*expr.Subquery)
			if !ok || len(sub.Outer) > 0 {
				return nil
			}
			p := s.plan.Subplans[sub]
			if p == nil || len(p.Outer) > 0 {
				return nil
			}
			root := p.Root
			if sub.Kind == expr.Any || sub.Kind == expr.All {
				if p.Set == nil || len(p.Set.Left) != 1 || !ofRow(p.Set.Left[0]) {
					return nil
				}
				root = p.Set.Root
			}
			plan.Walk(root, func(n plan.Node) {
				switch n.(type) {
				case *plan.CTEScan, *plan.WorkTable: // whose rows are also others'
					ok = false
				}
				ok = ok && independent(n)
			})
			if !ok {
				return nil
			}
			return &expr.Const{Typing: sub.Typing}
		})
	}
	return out
}

// ofRow tells a value that any goroutine can compute of a row.
func ofRow(e expr.Expr) bool {
	columns := map[expr.ColumnID]bool{}
	expr.Columns(e, columns)
	return len(columns) > 0 && anywhere([]expr.Expr{e})
}

// thin is divide for a node of whose equal rows only the first matters. Goroutines that compute its rows drop the repetitions among them.
func (s *Search) thin(n plan.Node, alone bool) {
	switch n := n.(type) {
	case *plan.Append:
		if n.Order == nil {
			for _, in := range n.List {
				s.thin(in, alone || s.opts.NoParallelAppend)
			}
			return
		}
	case *plan.Project:
		n.Parallel = s.divide(n, alone)
		n.Thin = n.Parallel
		return
	}
	s.divide(n, alone)
}

// partitioned tells whether several goroutines may each compute a window over some partitions, which a sort right below brings together.
func partitioned(n *plan.Window) bool {
	sort, ok := n.Input.(*plan.Sort)
	if !ok || len(n.Partition) == 0 || len(sort.Keys) < len(n.Partition) || sort.Top != nil {
		return false
	}
	for _, k := range sort.Keys[:len(n.Partition)] {
		ok = ok && slices.ContainsFunc(n.Partition, func(e expr.Expr) bool { return expr.Equal(e, k.Expr) })
	}
	return ok && independent(n)
}

// shared tells whether the order of an aggregation's rows lets several goroutines group them.
func shared(n *plan.Aggregate) bool {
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

// independent tells whether the expressions of a node can be computed by any goroutine.
func independent(n plan.Node) bool {
	ok := true
	plan.Expressions(n, func(e expr.Expr) { ok = ok && anywhere([]expr.Expr{e}) })
	return ok
}

// together is the number of columns with which a table's primary key begins that are just the keys of an aggregation over it; 0 if
// they are not.
func together(n *plan.Aggregate, in plan.Node) int {
	switch in := in.(type) {
	case *plan.Filter:
		return together(n, in.Input)
	case *plan.Join:
		if in.Method == plan.NestLoop {
			return together(n, in.Left)
		}
	case *plan.Scan:
		if in.Index == nil || in.Index.OID != in.Table.Primary || len(in.Index.Index.Keys) < len(n.Keys) || len(n.Keys) == 0 {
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

// repeatable tells whether each goroutine can have a right side of a nested loop of its own.
func repeatable(n plan.Node) bool {
	switch n := n.(type) {
	case *plan.Scan:
		if n.Cursor != "" || n.RowMark {
			return false
		}
	case *plan.Filter, *plan.Project:
	case *plan.Join:
		if n.Method != plan.NestLoop || len(n.Params) == 0 {
			return false
		}
	default:
		return false
	}
	ok := true
	plan.Expressions(n, func(e expr.Expr) { ok = ok && anywhere([]expr.Expr{e}) })
	for _, in := range n.Inputs() {
		ok = ok && repeatable(in)
	}
	return ok
}

// anywhere tells expressions that any goroutine may compute.
func anywhere(conds []expr.Expr) bool {
	ok := true
	for _, c := range conds {
		expr.Walk(c, func(e expr.Expr) bool {
			if c, is := e.(*expr.Call); is && c.Func.OID < desc.FirstUser && c.Func.Prints() {
				ok = ok && !slices.ContainsFunc(c.Args, func(a expr.Expr) bool { return !function.SelfContained(a.Type()) })
				return ok
			}
			ok = ok && !expr.CallsItself(e, needsSession)
			switch n := e.(type) {
			case *expr.Subquery:
				ok = false
			case *expr.Aggregate:
				ok = ok && !needsSession(n.Func)
			case *expr.Window:
				ok = ok && !needsSession(n.Func)
			case *expr.Cast:
				ok = ok && n.Method != expr.ToDomain // its checks may call any function
			}
			return ok
		})
	}
	return ok
}

// needsSession tells functions that only the session's own goroutine may call.
func needsSession(f *function.Func) bool {
	return f.OID >= desc.FirstUser || f.Volatility != function.Immutable && !f.OfTime()
}
