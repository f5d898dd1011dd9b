package dataflow

import (
	"maps"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/planner/estimate"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// item compiles a FROM item to a stream that has at least those of its columns that are needed.
func (c *Circuit) item(item logical.FromItem, need columnSet) *stream {
	switch f := item.(type) {
	case *logical.TableRef:
		return c.table(f, need)
	case *logical.SubqueryRef:
		return c.subquery(f.Query, f.Cols, f.Mark, need)
	case *logical.CTERef:
		if f.CTE.Recursive {
			c.refuse("recursive query")
		}
		return c.subquery(f.CTE.Query, f.Cols, f.Mark, need)
	case *logical.Join:
		if f.Kind == logical.Inner {
			return c.innerJoin([]logical.FromItem{f}, nil, need)
		}
		inner := need.with(f.On)
		if outer := outerColumns(f.Right); len(outer) > 0 {
			maps.Copy(inner, outer)
			return c.lateral(c.item(f.Left, inner), f.Right, f, need)
		}
		left, right := c.prune(c.item(f.Left, inner), inner), c.prune(c.item(f.Right, inner), inner)
		return c.join(f.Kind, left, right, expr.Conjuncts(f.On))
	}
	return c.lateral(c.unit(), item, &logical.Join{}, need)
}

func (c *Circuit) table(t *logical.TableRef, need columnSet) *stream {
	if t.Sample != nil {
		c.refuse("TABLESAMPLE clause")
	}
	feed, cols := desc.Feed{Table: t.Relation.OID, Only: t.Only}, need.with(t.Secure...).among(t.Cols)
	for _, col := range cols {
		if feed.Columns = append(feed.Columns, col.Number); col.Number < 0 {
			c.refuse("system column")
		}
	}
	c.describe("table", feed.Table, feed.Only, feed.Columns)
	s := c.newStream(cols)
	c.Feeds, c.inputs = append(c.Feeds, feed), append(c.inputs, s)
	c.feedColumns = append(c.feedColumns, cols)
	return c.filter(s, t.Secure)
}

// subquery compiles a query whose targets are known as cols.
func (c *Circuit) subquery(q *logical.Query, cols []logical.Col, mark logical.Mark, need columnSet) *stream {
	inner := columnSet{}
	var renamed []logical.Target
	for i, col := range cols[:min(len(cols), len(q.Targets))] {
		t := q.Targets[i]
		bound, found := c.bounds[col.ID]
		if delete(c.bounds, t.ID); found { // the old one was for another reference to a WITH query
			c.bounds[t.ID] = bound
		}
		if need[col.ID] {
			inner[t.ID], renamed = true, append(renamed, logical.Target{ID: col.ID, Expr: logical.ColumnExpr(columnOf(t.ID, t.Expr))})
		}
	}
	if need[expr.ColumnID(mark)] {
		renamed = append(renamed, logical.Target{ID: expr.ColumnID(mark), Expr: expr.NewConst(types.BoolType, true)})
	}
	return c.project(c.query(q, inner), renamed)
}

// outerColumns returns the columns of other items that a LATERAL item reads.
func outerColumns(item logical.FromItem) columnSet {
	set := columnSet{}
	switch f := item.(type) {
	case *logical.FunctionRef:
		for _, call := range f.Calls {
			expr.Columns(call.Expr, set)
		}
	case *logical.ValuesRef:
		return set.with(slices.Concat(f.Rows...)...)
	case *logical.SubqueryRef:
		for _, id := range f.Query.Outer {
			set[id] = true
		}
	}
	return set
}

// lateral joins a stream with an item that reads no table, by the kind and condition of how.
func (c *Circuit) lateral(in *stream, item logical.FromItem, how *logical.Join, need columnSet) *stream {
	if outer := outerColumns(item); len(outer.among(in.cols)) < len(outer) {
		c.refuse("this LATERAL reference")
	}
	var cols []logical.Col
	switch f := item.(type) {
	case *logical.FunctionRef:
		cols = f.Cols
	case *logical.ValuesRef:
		cols = f.Cols
	case *logical.SubqueryRef:
		cols = f.Cols
	}
	c.describe("lateral", how.Kind)
	return c.flatMap(in, &logical.Query{Targets: targetsOf(need.among(slices.Concat(in.cols, cols)))}, func(input logical.FromItem) logical.FromItem {
		return &logical.Join{Kind: how.Kind, Left: input, Right: item, On: how.On}
	})
}

// joinPlanner orders an inner join. It goes by the text of the query, not by statistics, since the order is part of the state.
type joinPlanner struct {
	need            columnSet
	items, laterals []logical.FromItem
	conditions      []expr.Expr // not yet applied
}

func (p *joinPlanner) flatten(items ...logical.FromItem) {
	for _, item := range items {
		if j, ok := item.(*logical.Join); ok && j.Kind == logical.Inner {
			p.flatten(j.Left, j.Right)
			p.conditions = append(p.conditions, expr.Conjuncts(j.On)...)
		} else if len(outerColumns(item)) > 0 {
			p.laterals = append(p.laterals, item)
		} else {
			p.items = append(p.items, item)
		}
	}
}

// needed returns the columns that the remaining steps read.
func (p *joinPlanner) needed() columnSet {
	need := p.need.with(p.conditions...)
	for _, item := range p.laterals {
		maps.Copy(need, outerColumns(item))
	}
	return need
}

// take removes and returns the conditions without subqueries that can be evaluated over cols.
func (p *joinPlanner) take(cols []logical.Col) (taken []expr.Expr) {
	p.conditions = slices.DeleteFunc(p.conditions, func(e expr.Expr) bool {
		ready := covers(cols, e) && !expr.HasSubquery(e)
		if ready {
			taken = append(taken, e)
		}
		return ready
	})
	return taken
}

func (c *Circuit) innerJoin(items []logical.FromItem, where []expr.Expr, need columnSet) *stream {
	p := &joinPlanner{need: need}
	p.flatten(items...)
	p.conditions = append(p.conditions, where...)
	c.noteBounds(p.conditions)
	narrow := func(s *stream) *stream {
		s = c.filter(s, p.take(s.cols))
		return c.prune(s, p.needed())
	}
	inputs := sliceutil.Map(p.items, func(item logical.FromItem) *stream { return narrow(c.item(item, p.needed())) })
	if inputs == nil {
		inputs = []*stream{narrow(c.unit())}
	}
	s, inputs := inputs[0], inputs[1:]
	for len(inputs)+len(p.laterals) > 0 {
		next := slices.IndexFunc(inputs, func(other *stream) bool {
			return slices.ContainsFunc(p.conditions, func(e expr.Expr) bool { key, _ := equiKeys(e, s.cols, other.cols); return key != nil })
		})
		if next < 0 && len(p.laterals) > 0 {
			if item, outer := p.laterals[0], outerColumns(p.laterals[0]); len(inputs) == 0 || len(outer.among(s.cols)) == len(outer) {
				p.laterals = p.laterals[1:]
				s = narrow(c.lateral(s, item, &logical.Join{}, p.needed()))
				continue
			}
		}
		next = max(next, 0)
		s = narrow(c.join(logical.Inner, s, inputs[next], p.take(slices.Concat(s.cols, inputs[next].cols))))
		inputs = slices.Delete(inputs, next, next+1)
	}
	for _, condition := range p.conditions {
		s = c.semiJoin(s, condition)
	}
	return c.prune(s, need)
}

// noteBounds records conditions like rank <= 3.
func (c *Circuit) noteBounds(conditions []expr.Expr) {
	for _, e := range conditions {
		call, ok := e.(*expr.Call)
		if !ok || len(call.Args) != 2 || !slices.Contains([]string{"<", "<=", "="}, estimate.Operator(call)) {
			continue
		}
		column, _ := call.Args[0].(*expr.Column)
		if bound, ok := call.Args[1].(*expr.Const); ok && column != nil && bound.T == types.Int4 && !bound.Value.Null(0) {
			c.bounds[column.ID] = int64(vector.Of[int32](bound.Value)[0])
		}
	}
}

// semiJoin applies EXISTS, NOT EXISTS or IN. The correlated conditions of the subquery become those of the join (decorrelation).
func (c *Circuit) semiJoin(in *stream, condition expr.Expr) *stream {
	kind, test := logical.Semi, condition
	if not, ok := condition.(*expr.Not); ok {
		kind, test = logical.Anti, not.Arg
	}
	sub, ok := test.(*expr.Subquery)
	if !ok || sub.Kind != expr.Exists && (sub.Kind != expr.Any || kind == logical.Anti) {
		return c.filter(in, []expr.Expr{condition}) // which refuses it
	}
	q, on := sub.Query.(*logical.Query), expr.Conjuncts(expr.Conjoin(sub.Tests))
	if len(q.Outer) == 0 || q.Grouped || q.Limit != nil || q.Offset != nil || q.SetOp != nil || q.Rows != nil || q.On != nil || q.Windows != nil ||
		q.SetReturning || q.Locks != nil {
		return c.join(kind, in, c.query(q, columnSet{}.with(on...)), on)
	}
	on = slices.Clone(on)
	for i := range on {
		on[i] = expr.RewriteDown(on[i], func(e expr.Expr) expr.Expr {
			column, ok := e.(*expr.Column)
			if at := slices.IndexFunc(q.Targets, func(t logical.Target) bool { return ok && t.ID == column.ID }); at >= 0 {
				return q.Targets[at].Expr
			}
			return nil
		})
	}
	var local []expr.Expr
	for _, e := range expr.Conjuncts(q.Where) {
		if expr.Mentions(e, func(id expr.ColumnID) bool { return slices.Contains(q.Outer, id) }) {
			on = append(on, e)
		} else {
			local = append(local, e)
		}
	}
	return c.join(kind, in, c.innerJoin(q.From, local, columnSet{}.with(on...)), on)
}
