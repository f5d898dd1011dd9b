package topic

import (
	"math"
	"slices"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// readWhole is read for a statement that takes all messages of the batch, since its commit acknowledges them all. It follows the
// messages outward, through the queries and set-returning functions that pass them on.
func readWhole(call *function.Call, args []*vector.Vector) (function.Rows, error) {
	return ext.SetFunction(func(s ext.Session, args ext.Row) ([]ext.Row, error) {
		w := walk{batch: defaultBatch, source: func(f *function.Func) bool { return f.OID == call.Func.OID }}
		if given, ok := args[2].(int64); ok {
			w.batch = given
		}
		var cursors []*engine.CursorProgress
		for _, q := range engine.SessionOf(s).RunningQueries() {
			w.plan, w.env = q.Plan, &eval.Env{Env: call.Env, Params: q.Params}
			if w.cutsOff(q.FirstOnly && w.batch > 1) {
				return nil, pgerr.Unsupported("a LIMIT, OFFSET, join, set operation, IN, EXISTS or SELECT INTO that discards messages of topic_read").
					WithDetail("They would be acknowledged.").
					WithHint("Pass a limit as max_messages. Put topic_read on the left of a LEFT JOIN, or insert its rows into a table first.")
			}
			if !w.cutsOff(true) { // the messages are not among its rows
				break
			}
			if q.Cursor != nil {
				cursors = append(cursors, q.Cursor)
			}
			w.source = func(f *function.Func) bool { return f.ReturnsSet && f.OID >= types.FirstUser }
		}
		messages, err := read(s, args)
		for _, c := range cursors {
			b := batchesOf(s)
			b.list = append(b.list, cursorBatch{c, len(messages), s.Depth()})
		}
		return messages, err
	}).Set(call, args)
}

// walk looks for calls of a source of messages in a plan.
type walk struct {
	plan   *plan.Plan
	env    *eval.Env
	source func(*function.Func) bool
	batch  int64
	whole  map[*plan.CTE]bool // of those that are scanned, whether any scan takes all rows
}

// cutsOff reports whether the plan takes only some rows of a source. limited says that of the plan's own rows.
func (w *walk) cutsOff(limited bool) bool {
	w.whole = map[*plan.CTE]bool{}
	cuts := w.cutsOffIn(w.plan.Root, limited)
	for query, sub := range w.plan.Subplans {
		cuts = cuts || w.cutsOffIn(sub.Root, query.Kind == expr.Any || query.Kind == expr.All || query.Kind == expr.Exists && w.batch > 1)
	}
	for _, cte := range slices.Backward(w.plan.CTEs) {
		whole, scanned := w.whole[cte]
		cuts = cuts || w.cutsOffIn(cte.Root, scanned && !whole)
	}
	return cuts
}

func (w *walk) cutsOffIn(node plan.Node, limited bool) (cuts bool) {
	switch n := node.(type) {
	case *plan.Limit:
		limited = limited || constant(w.env, n.Count, math.MaxInt64, 1) < w.batch || constant(w.env, n.Offset, 0, 1) > 0
	case *plan.Aggregate: // its only row stands for all its input
		limited = limited && len(n.Keys) > 0
	case *plan.Insert, *plan.Update, *plan.Delete, *plan.Merge: // they use all their input
		limited = false
	case *plan.CTEScan:
		w.whole[n.CTE] = w.whole[n.CTE] || !limited
		return false
	}
	plan.Expressions(node, func(e expr.Expr) { cuts = cuts || limited && expr.Calls(e, w.source) })
	for i, input := range node.Inputs() {
		cuts = cuts || w.cutsOffIn(input, limited || !preserves(node, i == 0))
	}
	return cuts
}

// preserves reports whether a node passes on the rows of its left or right input even if they have no match in the other.
func preserves(node plan.Node, left bool) bool {
	switch n := node.(type) {
	case *plan.SetOp:
		return n.Kind == logical.Union || n.Kind == logical.Except && left
	case *plan.AsOf:
		return n.Kind == logical.Left && left
	case *plan.Join:
		crossed := n.Method == plan.NestLoop && len(n.On) == 0
		switch n.Kind {
		case logical.Inner: // the right side of a nested loop runs only for a left row
			return crossed && (!left || alwaysMatches(n.Right, len(n.Params) > 0))
		case logical.Left:
			return left || crossed
		case logical.Anti:
			return left
		case logical.Right, logical.RightAnti:
			return !left
		}
		return n.Kind == logical.Full
	}
	return true
}

// alwaysMatches reports whether the right side of a cross join has a row, or is a function that takes each left row as its argument.
func alwaysMatches(node plan.Node, lateral bool) bool {
	switch n := node.(type) {
	case *plan.Result, *plan.Values:
		return true
	case *plan.FunctionScan:
		return lateral
	case *plan.Aggregate:
		return len(n.Keys) == 0
	case *plan.Project:
		return (lateral || !n.Sets) && alwaysMatches(n.Inputs()[0], lateral)
	case *plan.Memoize:
		return alwaysMatches(n.Inputs()[0], lateral)
	}
	return false
}

// constant returns the value of a LIMIT or OFFSET.
func constant(env *eval.Env, e expr.Expr, absent, unknown int64) int64 {
	if e == nil {
		return absent
	}
	known := !expr.Calls(e, func(f *function.Func) bool { return !f.IsBuiltin() || f.Volatility != function.Immutable })
	known = known && expr.Every(e, func(e expr.Expr) bool {
		switch e.(type) {
		case *expr.Const, *expr.Param, *expr.Call, *expr.Cast:
			return true
		}
		return false
	})
	if !known {
		return unknown
	}
	compiled, err := eval.Compile(e, nil, env)
	if err != nil {
		return unknown
	}
	switch v, err := compiled.Value(); {
	case err != nil:
		return unknown
	case v.Null(0):
		return absent
	default:
		return vector.Of[int64](v)[0]
	}
}
