package rewrite

import (
	"maps"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// PushPredicates pushes predicates on a subquery's columns into it, where they may use an index and reduce the rows to
// group or sort. rest are the predicates that must be tested above. Other columns in a pushed predicate become outer
// references of the subquery.
//
//	SELECT … FROM (SELECT a, count(*) FROM t GROUP BY a) s WHERE a = 5
//	SELECT … FROM (SELECT a, count(*) FROM t WHERE a = 5 GROUP BY a) s
func PushPredicates(q *logical.Query, cols []logical.Col, conds []expr.Expr) (out *logical.Query, rest []expr.Expr) {
	if len(conds) == 0 || q.Limit != nil || q.Offset != nil || q.Change != nil {
		return q, conds
	}
	positions := make(map[expr.ColumnID]int, len(cols))
	for i, c := range cols {
		positions[c.ID] = i
	}
	visible := sliceutil.Filter(q.Targets, func(t logical.Target) bool { return !t.Junk })
	switch {
	case q.SetOp != nil:
		return pushBranches(q, positions, visible, conds)
	case q.Command != logical.Select || len(q.From) == 0 || q.Sets != nil || q.Grouped && len(q.GroupBy) == 0:
		return q, conds
	}
	foreign := func(id expr.ColumnID) bool { _, own := positions[id]; return !own }
	var down []expr.Expr
	free := make([]bool, len(visible)) // the targets that a pushed predicate may reference
	for i, t := range visible {
		free[i] = canFilterBelow(q, t.Expr)
	}
	for _, c := range conds {
		if moved, ok := translatePredicate(c, positions, func(i int) expr.Expr {
			if !free[i] {
				return nil
			}
			return visible[i].Expr
		}); ok && (len(q.Locks) == 0 || !expr.Mentions(c, foreign)) {
			// Push the predicate down. A join condition is not pushed into a subquery with FOR UPDATE or the like,
			// since it would change which rows are locked.
			down = append(down, moved)
		} else {
			rest = append(rest, c)
		}
	}
	if len(down) == 0 {
		return q, conds
	}
	return addOuterRefs(withPredicates(q, down), down, q), rest
}

// canFilterBelow reports whether a predicate on e, an entry of q's select list, may be moved into q's WHERE clause. It
// must remove only whole groups, window partitions and DISTINCT ON groups, or it would change the remaining rows.
func canFilterBelow(q *logical.Query, e expr.Expr) bool {
	if HasEffects(e) {
		return false
	}
	plain := true
	expr.Walk(e, func(e expr.Expr) bool {
		switch n := e.(type) {
		case *expr.Aggregate, *expr.Grouping, *expr.Window, *expr.Subquery:
			plain = false
		case *expr.Call:
			plain = plain && !n.Func.ReturnsSet
		}
		return plain
	})
	if !plain || q.Grouped && !dependsOnlyOn(e, groupKeys(q), q.Outer) {
		return false
	}
	if slices.ContainsFunc(q.Windows, func(w logical.WindowSpec) bool { return !dependsOnlyOn(e, w.Partition, q.Outer) }) {
		return false
	}
	if len(q.On) == 0 {
		return true
	}
	var on []expr.Expr
	for _, k := range q.On {
		id := k.(*expr.Column).ID
		if i := slices.IndexFunc(q.Targets, func(t logical.Target) bool { return t.ID == id }); i >= 0 {
			on = append(on, q.Targets[i].Expr)
		}
	}
	return dependsOnlyOn(e, on, q.Outer)
}

// pushBranches pushes predicates into both branches of a set operation. A predicate that both accept needs no test
// above.
func pushBranches(q *logical.Query, positions map[expr.ColumnID]int, visible []logical.Target,
	conds []expr.Expr) (*logical.Query, []expr.Expr) {
	cols := sliceutil.Map(visible, func(t logical.Target) logical.Col { return logical.Col{ID: t.ID, Name: t.Name} })
	var down, rest, from []expr.Expr // from has the original of each predicate in down
	for _, c := range conds {
		if moved, ok := translatePredicate(c, positions, func(i int) expr.Expr {
			t := visible[i]
			return &expr.Column{Typing: expr.Typing{T: t.Expr.Type(), M: t.Expr.Mod(), C: t.Expr.Collation()}, ID: t.ID,
				Name: t.Name}
		}); ok {
			down, from = append(down, moved), append(from, c)
		} else {
			rest = append(rest, c)
		}
	}
	if len(down) == 0 || q.SetOp.Right == nil {
		return q, conds
	}
	op := *q.SetOp
	var left, right []expr.Expr
	op.Left, left = PushPredicates(op.Left, cols, down)
	op.Right, right = PushPredicates(op.Right, cols, down)
	if op.Left == q.SetOp.Left && op.Right == q.SetOp.Right {
		return q, conds
	}
	for i, c := range down {
		if slices.Contains(left, c) || slices.Contains(right, c) {
			rest = append(rest, from[i])
		}
	}
	out := *q
	out.SetOp = &op
	return addOuterRefs(&out, down, q), rest
}

// translatePredicate rewrites a predicate on a subquery's output columns for use inside that subquery, and reports
// whether that is possible. positions maps those columns to their positions in the select list. The callback at returns
// the expression for a position, or nil if a pushed predicate must not reference it.
func translatePredicate(c expr.Expr, positions map[expr.ColumnID]int, at func(int) expr.Expr) (expr.Expr, bool) {
	ok, own, grows := !clause.IsVolatile(c), false, false
	expr.Walk(c, func(e expr.Expr) bool {
		switch n := e.(type) {
		case *expr.Column:
			i, there := positions[n.ID]
			if !there {
				break // an outer column
			}
			own = true
			to := at(i)
			_, plain := to.(*expr.Column)
			ok, grows = ok && to != nil && to.Type() == n.T, grows || !plain
		case *expr.Subquery: // an uncorrelated scalar subquery can move along
			ok = ok && len(n.Outer) == 0 && (n.Kind == expr.Scalar || n.Kind == expr.ArrayOf)
		}
		return ok
	})
	if !ok || !own {
		return nil, false
	}
	moved := expr.RewriteDown(c, func(e expr.Expr) expr.Expr {
		if n, column := e.(*expr.Column); column {
			if i, there := positions[n.ID]; there {
				return at(i)
			}
		}
		return nil
	})
	return moved, !grows || !expr.HasMoreNodes(moved, maxPushedNodes)
}

// maxPushedNodes bounds the size of a predicate that grows as it is pushed down. Each level of subqueries may double
// it.
const maxPushedNodes = 10_000

// addOuterRefs updates q.Outer, the list of a subquery's outer references, after conds were pushed into it. These may
// reference other tables of the parent query, which makes the subquery correlated. q is a copy of old.
func addOuterRefs(q *logical.Query, conds []expr.Expr, old *logical.Query) *logical.Query {
	own := map[expr.ColumnID]bool{}
	for _, item := range old.From {
		ownColumns(item, own)
	}
	for _, t := range old.Targets {
		own[t.ID] = true
	}
	named := map[expr.ColumnID]bool{}
	for _, c := range conds {
		expr.Columns(c, named)
	}
	maps.DeleteFunc(named, func(id expr.ColumnID, _ bool) bool { return own[id] || slices.Contains(old.Outer, id) })
	if len(named) > 0 {
		q.Outer = slices.Concat(old.Outer, slices.Collect(maps.Keys(named)))
		slices.Sort(q.Outer)
	}
	return q
}

// ownColumns adds the columns of a FROM item to a set, including the merged columns of its joins.
func ownColumns(item logical.FromItem, set map[expr.ColumnID]bool) {
	add := func(list []logical.Col, mark logical.Mark) {
		for _, c := range list {
			set[c.ID] = true
		}
		if mark != 0 {
			set[expr.ColumnID(mark)] = true
		}
	}
	switch f := item.(type) {
	case *logical.TableRef:
		add(f.Cols, 0)
	case *logical.SubqueryRef:
		add(f.Cols, f.Mark)
	case *logical.CTERef:
		add(f.Cols, f.Mark)
	case *logical.FunctionRef:
		add(f.Cols, f.Mark)
	case *logical.ValuesRef:
		add(f.Cols, f.Mark)
	case *logical.Join:
		ownColumns(f.Left, set)
		ownColumns(f.Right, set)
		for _, m := range f.Merged {
			set[m.ID] = true
		}
	}
}
