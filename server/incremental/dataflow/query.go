package dataflow

import (
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// query compiles a query to a stream of the targets that are needed, or with nil of all that are visible.
func (c *Circuit) query(q *logical.Query, need columnSet) *stream {
	wanted := columnSet{}
	for _, t := range q.Targets {
		wanted[t.ID] = !t.Junk && (need == nil || need[t.ID])
	}
	switch {
	case len(q.Locks) > 0:
		c.refuse("FOR UPDATE/SHARE clause")
	case q.Sets != nil:
		c.refuse("GROUPING SETS, ROLLUP, or CUBE clauses")
	case q.WithTies:
		c.refuse("FETCH with WITH TIES")
	}
	all, _ := split(q.Targets)
	if c.err != nil {
		return c.newStream(wanted.among(all))
	}
	limited := q.Limit != nil || q.Offset != nil
	var order []expr.Order
	targets, computed := slices.Clone(q.Targets), wanted.with(q.On...)
	for _, s := range q.OrderBy {
		if limited || q.On != nil {
			order = append(order, expr.Order{Expr: logical.ColumnExpr(all[s.Target]), Desc: s.Desc, NullsFirst: s.NullsFirst, Using: s.Using})
			computed[all[s.Target].ID] = true
		}
	}
	distinct := q.Distinct && q.On == nil
	targets = slices.DeleteFunc(targets, func(t logical.Target) bool { return !computed[t.ID] && !distinct && !q.SetReturning })

	var s *stream
	switch {
	case q.SetOp != nil:
		s = c.setOperation(q.SetOp, all)
	case q.Rows != nil:
		s = c.item(&logical.ValuesRef{Rows: q.AllRows(), Cols: all[:len(q.Rows[0])]}, computed)
	default:
		s = c.selection(q, targets, !limited && !q.Distinct && q.On == nil)
	}
	if distinct {
		s = c.aggregate(s, targetsOf(s.cols), nil).out
	} else if q.On != nil {
		s = c.partition(s, partitioning{keys: q.On, order: order, limit: 1})
	}
	if limited {
		s = c.partition(s, partitioning{order: order, offset: c.rowCount(q.Offset, 0), limit: c.rowCount(q.Limit, unlimited)})
	}
	return c.prune(s, wanted)
}

// rowCount evaluates LIMIT or OFFSET.
func (c *Circuit) rowCount(e expr.Expr, absent int64) int64 {
	if e == nil {
		return absent
	}
	compute := c.evaluator(nil, e)
	if c.err != nil {
		return absent
	}
	values, err := compute(make([]change, 1))
	if c.fail(err); err != nil || values[0].Null(0) {
		return absent
	}
	count := vector.Of[int64](values[0])[0]
	if count < 0 {
		c.fail(pgerr.New(pgerr.InvalidParameterValue, "LIMIT and OFFSET must not be negative"))
	}
	return count
}

// selection compiles FROM, WHERE, grouping and windows. With last, no step follows that depends on rows which a filter drops later.
func (c *Circuit) selection(q *logical.Query, targets []logical.Target, last bool) *stream {
	having, windows := q.Having, slices.Clone(q.Windows)
	slots := []*expr.Expr{&having} // the expressions that are computed after grouping
	for i := range targets {
		slots = append(slots, &targets[i].Expr)
	}
	for i := range windows {
		w := &windows[i]
		w.Partition, w.Order = slices.Clone(w.Partition), slices.Clone(w.Order)
		for k := range w.Partition {
			slots = append(slots, &w.Partition[k])
		}
		for k := range w.Order {
			slots = append(slots, &w.Order[k].Expr)
		}
	}
	var s *stream
	if q.Grouped {
		s = c.grouping(q, slots)
		s = c.filter(s, expr.Conjuncts(having))
	} else {
		need := columnSet{}
		for _, slot := range slots {
			need = need.with(*slot)
		}
		s = c.innerJoin(q.From, expr.Conjuncts(q.Where), need)
	}
	for i := range windows {
		s = c.window(s, i, windows[i], targets, last && len(windows) == 1)
	}
	if q.SetReturning {
		return c.flatMap(s, &logical.Query{Targets: targets, SetReturning: true}, nil)
	}
	return c.project(s, targets)
}

// intern adds an expression to a list unless that has an equal one, and returns a reference to its column.
func (c *Circuit) intern(list *[]logical.Target, e expr.Expr) expr.Expr {
	at := slices.IndexFunc(*list, func(t logical.Target) bool { return expr.Equal(t.Expr, e) })
	if at < 0 {
		at, *list = len(*list), append(*list, logical.Target{ID: c.env.NewColumn(), Expr: e})
	}
	return logical.ColumnExpr(columnOf((*list)[at].ID, e))
}

// grouping compiles a grouped query up to its aggregates, and rewrites slots to read the result.
func (c *Circuit) grouping(q *logical.Query, slots []*expr.Expr) *stream {
	var keys, aggregates []logical.Target
	grouped := slices.Concat(q.GroupBy, q.Dependent)
	for _, e := range grouped {
		c.intern(&keys, e)
	}
	for _, slot := range slots {
		*slot = expr.RewriteDown(*slot, func(e expr.Expr) expr.Expr {
			switch e.(type) {
			case *expr.Aggregate:
				return c.intern(&aggregates, e)
			case *expr.Grouping:
				return expr.NewConst(types.Int4, int32(0))
			}
			if slices.ContainsFunc(grouped, func(key expr.Expr) bool { return expr.Equal(key, e) }) {
				return c.intern(&keys, e)
			}
			return nil
		})
	}
	_, inputs := split(slices.Concat(keys, aggregates))
	a := c.aggregate(c.innerJoin(q.From, expr.Conjuncts(q.Where), columnSet{}.with(inputs...)), keys, aggregates)
	if keys == nil {
		a.keepEmptyGroup(c)
	}
	return a.out
}

// window adds the functions over one window to a stream, and rewrites targets to read them.
func (c *Circuit) window(in *stream, number int, spec logical.WindowSpec, targets []logical.Target, last bool) *stream {
	how := partitioning{keys: spec.Partition, order: spec.Order, limit: unlimited}
	var calls []logical.Target
	for i, t := range targets {
		w, _ := t.Expr.(*expr.Window)
		if bound, found := c.bounds[t.ID]; found && last && w != nil && w.Func.IsBuiltin() && w.Func.Name == "row_number" {
			how.limit = bound // top-N in each partition
		}
		targets[i].Expr = expr.RewriteDown(t.Expr, func(e expr.Expr) expr.Expr {
			w, ok := e.(*expr.Window)
			if !ok || w.Spec != number {
				return nil
			}
			call := *w
			call.Spec = 0
			return c.intern(&calls, &call)
		})
	}
	if len(calls) == 0 {
		return in
	} else if len(calls) > 1 {
		how.limit = unlimited
	}
	c.describe(spec.Frame.Mode, spec.Frame.Start, spec.Frame.End, spec.Frame.Exclude)
	spec.Partition, spec.Order = nil, slices.Clone(spec.Order)
	how.query = &logical.Query{Targets: append(targetsOf(in.cols), calls...), Windows: []logical.WindowSpec{spec}}
	return c.partition(in, how)
}

// setOperation returns a stream of cols. INTERSECT and EXCEPT count each row in both inputs.
func (c *Circuit) setOperation(op *logical.SetOp, cols []logical.Col) *stream {
	if c.describe("set", op.Kind, op.All); op.Labels != nil {
		c.refuse(byClass)
	}
	left, right := c.query(op.Left, nil), c.query(op.Right, nil)
	cols = cols[:len(left.cols)]
	left.cols, right.cols = cols, cols
	if op.Kind == logical.Union && op.All {
		return c.union(left, right)
	} else if op.Kind == logical.Union {
		return c.aggregate(c.union(left, right), targetsOf(cols), nil).out
	}
	side := c.env.NewColumn() // null in the left input
	tagged := func(s *stream, tag expr.Expr) *stream {
		return c.project(s, append(targetsOf(cols), logical.Target{ID: side, Expr: tag}))
	}
	both := c.union(tagged(left, expr.NullConst(types.BoolType)), tagged(right, expr.NewConst(types.BoolType, true)))
	const countOID = 2147
	count := &expr.Aggregate{Typing: expr.Of(types.Int8), Func: c.env.Eval.Functions.Func(countOID), Args: references(both.cols[len(cols):])}
	a := c.aggregate(both, targetsOf(cols), []logical.Target{{ID: c.env.NewColumn(), Expr: count}})
	a.out.unique = false
	a.copies = func(g *group) int64 {
		inLeft, inRight := max(g.count-g.sums[0].count, 0), max(g.sums[0].count, 0)
		if !op.All {
			inLeft = min(inLeft, 1)
		}
		if op.Kind == logical.Intersect {
			return min(inLeft, inRight)
		}
		return max(inLeft-inRight, 0)
	}
	return c.project(a.out, targetsOf(cols))
}
