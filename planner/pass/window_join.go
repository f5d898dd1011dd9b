package pass

import (
	"slices"
	"strconv"

	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Window aggregates over whole partitions need no sort. The input is aggregated by hashing, and read again to look up
// each row's group:
//
//	SELECT count(*) FROM (SELECT amount, avg(amount) OVER (PARTITION BY shop) AS usual FROM sale) s
//	WHERE amount > usual
//
// The rows then keep the order of the input, so the rewrite applies only below a sort or an aggregation that hides the
// order.

// minPartitionRows is the average number of rows per window partition below which sorting is as fast as the hash
// join.
const minPartitionRows = 8

func (x *Context) windowJoins() {
	if x.Plan.Command != logical.Select || x.Modifies || x.NoHashJoin || x.NoHashAgg || x.Hints != nil ||
		x.MaxCost < threshold.MinCommonSubplanCost {
		return
	}
	for _, c := range x.Plan.CTEs {
		if !c.Changes && len(c.Outer)+len(c.Rounds) == 0 {
			x.joinWindows(&c.Root, false)
		}
	}
	x.joinWindows(&x.Plan.Root, false)
}

// joinWindows replaces eligible window nodes, and their sorts, by a hash join of the input with its own per-partition
// aggregates. The tree must run only once. anyOrder is true if the order of the tree's rows is irrelevant.
func (x *Context) joinWindows(at *plan.Node, anyOrder bool) {
	inputs := inputSlots(*at)
	switch n := (*at).(type) {
	case *plan.Filter, *plan.Project, *plan.Distinct:
	case *plan.Sort:
		anyOrder = n.Presorted == 0
	case *plan.Aggregate:
		anyOrder = len(n.Sorted) == 0 && !slices.ContainsFunc(n.Calls, showsOrder)
	case *plan.Append:
		anyOrder = anyOrder && n.Order == nil
	case *plan.Join:
		if anyOrder = anyOrder && n.Method == plan.HashJoin; n.Rescans() {
			inputs = inputs[:1]
		}
	case *plan.Window:
		if sort, ok := n.Input.(*plan.Sort); ok && anyOrder && x.joinable(n, sort) {
			x.joinWindows(&sort.Input, true)
			*at = x.joinWindow(n, sort)
			return
		}
		anyOrder = false
	case *plan.LockRows:
		return
	default:
		anyOrder = false
	}
	for _, in := range inputs {
		x.joinWindows(in, anyOrder)
	}
}

// showsOrder reports whether the result of an aggregate may expose the order of its input, as string_agg does.
func showsOrder(c *expr.Aggregate) bool {
	return len(c.Order) == 0 &&
		(!c.Func.IsBuiltin() || c.T.Phys == types.Bytes && c.Func.Name != "min" && c.Func.Name != "max")
}

// joinable reports whether a window and its sort can, and should, be replaced by a hash join with a grouped copy of the
// input. All its functions must be built-in aggregates over whole partitions, and these must be large enough.
func (x *Context) joinable(w *plan.Window, sort *plan.Sort) bool {
	f := &w.Frame
	whole := f.Start == logical.UnboundedPreceding &&
		(f.End == logical.UnboundedFollowing || f.End == logical.CurrentRow && f.Mode != logical.RowsMode)
	if !whole || f.Exclude != logical.ExcludeNone || len(w.Order) > 0 || sort.Presorted > 0 || sort.Top != nil ||
		sort.Est.Rows < threshold.MinWindowJoinRows ||
		!slices.EqualFunc(w.Partition, sort.Keys,
			func(e expr.Expr, k plan.SortKey) bool { return expr.Equal(e, k.Expr) }) ||
		slices.ContainsFunc(w.Calls,
			func(c *expr.Window) bool { return !c.Func.IsBuiltin() || c.Func.Impl == nil || c.Func.Impl.Agg == nil }) {
		return false
	}
	return repeatable(w) && !x.Correlated(w) && x.Groups(sort.Keys, sort.Est.Rows)*minPartitionRows <= sort.Est.Rows &&
		(!x.NoMaterial || x.rescannable(sort.Input))
}

// repeatable reports whether the expressions of a node may be evaluated twice, and in any order of the rows.
func repeatable(n plan.Node) bool {
	ok := true
	plan.Expressions(n, func(e expr.Expr) {
		ok = ok && !expr.HasSubquery(e) && !rewrite.HasEffects(e) && !callsUserFunction(e)
	})
	return ok
}

// rescannable reports whether a node is a scan that is cheaper to run again than to materialize.
func (x *Context) rescannable(node plan.Node) bool {
	n, ok := node.(*plan.Scan)
	return ok && n.Bitmap == nil && n.Ranking == nil && !n.RowMark && n.Cursor == "" && n.MaxRows == 0 &&
		len(n.Out) == len(n.Numbers) && repeatable(n) &&
		n.Est.Total < n.Est.Rows*(x.Cost.HashBuild+x.Cost.MaterialRow*float64(len(n.Out)))
}

// joinWindow builds the plan that replaces a window and its sort: a hash join of the input with the same input grouped
// by the PARTITION BY keys, which supplies each partition's aggregates.
func (x *Context) joinWindow(w *plan.Window, sort *plan.Sort) plan.Node {
	rows := sort.Est.Rows
	groups := &plan.Aggregate{Keys: w.Partition, InputOrder: true}
	j := &plan.Join{Method: plan.HashJoin, Kind: logical.Left, Right: groups, LeftKeys: w.Partition, NullsEqual: true}
	for _, e := range w.Partition {
		key := &expr.Column{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()}, ID: x.NewColumn()}
		groups.Out = append(groups.Out, plan.Column{ID: key.ID, Typing: key.Typing})
		j.RightKeys, j.Equals = append(j.RightKeys, key),
			append(j.Equals, &expr.Call{Typing: expr.Bool(), Args: []expr.Expr{e, key}})
	}
	for _, c := range w.Calls {
		groups.Calls = append(groups.Calls, &expr.Aggregate{Typing: c.Typing, Func: c.Func, Args: c.Args, Star: c.Star,
			Filter: c.Filter, Form: c.Form})
	}
	groups.Out = append(groups.Out, w.Out[len(w.Out)-len(w.Calls):]...)
	j.Left, groups.Input = x.readTwice(sort.Input, mentioned(groups))

	n := x.Groups(sort.Keys, rows)
	built := groups.Input.Estimate().Total + x.Cost.Aggregate(rows, n, len(groups.Keys), len(groups.Calls))
	groups.Est = plan.Estimate{Rows: n, Startup: built, Total: built}
	j.Est = plan.Estimate{Rows: rows, Startup: built, Total: built + j.Left.Estimate().Total +
		x.Cost.HashJoin(n, rows, rows, 0)}
	plan.CompleteJoin(j)
	return plan.WithColumns(j, w.Out)
}

// readTwice returns two plans that each return the rows of node, either by repeating a cheap scan or by reading a
// materialized copy. The second may omit the columns that are not in needed.
func (x *Context) readTwice(node plan.Node, needed columnSet) (first, second plan.Node) {
	if x.rescannable(node) {
		scan := node.(*plan.Scan)
		again, own := *scan, mentioned(scan)
		again.Out, again.Numbers = nil, nil
		for i, c := range scan.Out {
			if needed[c.ID] || own[c.ID] {
				again.Out, again.Numbers = append(again.Out, c), append(again.Numbers, scan.Numbers[i])
			}
		}
		return scan, &again
	}
	scan, ok := node.(*plan.CTEScan)
	if !ok {
		c := &plan.CTE{Name: "window_" + strconv.Itoa(len(x.Plan.CTEs)+1), Root: node}
		x.Plan.CTEs = append(x.Plan.CTEs, c)
		rows := node.Estimate().Rows
		scan = &plan.CTEScan{CTE: c, Alias: c.Name}
		scan.Out, scan.Est = node.Output(),
			plan.Estimate{Rows: rows, Total: rows * x.Cost.MaterialRow * float64(1+len(node.Output()))}
	}
	return scan, new(*scan)
}
