package sqlcheck

import (
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// findCrossJoins reports the disconnected components of the join graphs of a query and its subqueries.
func findCrossJoins(b *bind.Binder, query *logical.Query, report func(left, right string)) {
	f := &crossJoinFinder{b.Catalog, b.Functions, report, map[*logical.Query]bool{}}
	f.visit(query)
}

type crossJoinFinder struct {
	catalog   catalog.Snapshot
	functions *function.Registry
	report    func(left, right string)
	small     map[*logical.Query]bool // for each visited query, whether its text bounds the number of its rows
}

func (f *crossJoinFinder) visit(q *logical.Query) (small bool) {
	if small, visited := f.small[q]; visited || q == nil {
		return small
	}
	f.small[q] = true // as a recursive reference sees it
	g := &joinGraph{crossJoinFinder: f, parent: map[expr.ColumnID]expr.ColumnID{}, fixed: map[expr.ColumnID]bool{}}
	if q.Command == logical.Update || q.Command == logical.Delete {
		g.addItem(q.Change.Table)
	}
	for _, item := range q.From {
		g.addItem(item)
	}
	g.addCondition(q.Where)
	large := slices.DeleteFunc(g.inputs, g.hasFixedKey)
	for _, in := range large {
		if a, b := large[0].cols[0].ID, in.cols[0].ID; g.find(a) != g.find(b) {
			f.report(large[0].name, in.name)
			g.union(a, b)
		}
	}
	logical.Expressions(q, f.visitSubqueries, func(sub *logical.Query) { f.visit(sub) })
	f.small[q] = len(large) == 0 && q.SetOp == nil || q.Grouped && len(q.GroupBy) == 0 || q.Limit != nil
	return f.small[q]
}

func (f *crossJoinFinder) visitSubqueries(e expr.Expr) {
	expr.Walk(e, func(e expr.Expr) bool {
		if sub, ok := e.(*expr.Subquery); ok {
			f.visit(sub.Query.(*logical.Query))
		}
		return true
	})
}

// joinGraph is a union-find structure over columns. Those of one FROM item or one condition are in the same set.
type joinGraph struct {
	*crossJoinFinder
	parent map[expr.ColumnID]expr.ColumnID
	fixed  map[expr.ColumnID]bool // equal to a constant
	inputs []input
}

// input is a FROM item that may have many rows.
type input struct {
	name  string
	cols  []logical.Col
	table *desc.Relation // or nil
}

func (g *joinGraph) find(id expr.ColumnID) expr.ColumnID {
	if parent, ok := g.parent[id]; ok {
		g.parent[id] = g.find(parent)
		return g.parent[id]
	}
	return id
}

// union merges the sets of the columns other than 0, and returns the root.
func (g *joinGraph) union(ids ...expr.ColumnID) (root expr.ColumnID) {
	for _, id := range ids {
		if id = g.find(id); root == 0 {
			root = id
		} else if id != 0 && id != root {
			g.parent[id] = root
		}
	}
	return root
}

func columnsOf(list ...expr.Expr) (ids []expr.ColumnID) {
	set := map[expr.ColumnID]bool{}
	for _, e := range list {
		expr.Columns(e, set)
	}
	ids = slices.AppendSeq(ids, maps.Keys(set))
	return ids
}

// addItem adds a FROM item, connected to those that it refers to laterally, and returns one of its columns.
func (g *joinGraph) addItem(item logical.FromItem) expr.ColumnID {
	var in input
	var connected []expr.ColumnID
	small := true
	switch f := item.(type) {
	case *logical.Join:
		return g.addJoin(f)
	case *logical.TableRef:
		in, small = input{f.Alias, f.Cols, f.Relation}, false
	case *logical.CTERef:
		in, small = input{name: f.Alias, cols: f.Cols}, f.Recursive || g.visit(f.CTE.Query)
	case *logical.SubqueryRef:
		if f.View != nil { // its joins are not the statement's
			g.small[f.Query] = false
		} else {
			connected = slices.Clone(f.Query.Outer)
		}
		in, small = input{name: f.Alias, cols: f.Cols}, g.visit(f.Query)
	case *logical.ValuesRef:
		in.cols, connected = f.Cols, columnsOf(slices.Concat(f.Rows...)...)
	case *logical.FunctionRef:
		in.cols = f.Cols
		for _, call := range f.Calls {
			connected = append(connected, columnsOf(call.Expr)...)
		}
	}
	for _, col := range in.cols {
		connected = append(connected, col.ID)
	}
	if !small && len(in.cols) > 0 {
		g.inputs = append(g.inputs, in)
	}
	return g.union(connected...)
}

func (g *joinGraph) addJoin(j *logical.Join) expr.ColumnID {
	left, right := g.addItem(j.Left), g.addItem(j.Right)
	if !j.Natural && (j.On == nil || len(columnsOf(j.On)) == 0) { // CROSS JOIN and ON true are deliberate
		g.union(left, right)
	}
	for _, m := range j.Merged {
		g.union(append(columnsOf(m.Expr), m.ID)...)
	}
	g.addCondition(j.On)
	return left
}

func (g *joinGraph) addCondition(condition expr.Expr) {
	for _, conjunct := range expr.Conjuncts(condition) {
		ids := columnsOf(conjunct)
		g.union(ids...)
		if call, ok := conjunct.(*expr.Call); ok && len(ids) == 1 && g.isEquality(call) {
			g.fixed[ids[0]] = true
		}
	}
}

// isEquality reports whether a call is column = constant.
func (g *joinGraph) isEquality(call *expr.Call) bool {
	if call.Operator == 0 || len(call.Args) != 2 || g.functions.Operator(call.Operator).Name != "=" {
		return false
	}
	for i, arg := range call.Args {
		if cast, ok := arg.(*expr.Cast); ok {
			arg = cast.Arg
		}
		if _, ok := arg.(*expr.Column); ok {
			return len(columnsOf(call.Args[1-i])) == 0
		}
	}
	return false
}

// hasFixedKey reports whether the conditions select one row of a table by a unique key.
func (g *joinGraph) hasFixedKey(in input) bool {
	return in.table != nil && slices.ContainsFunc(in.table.Indexes, func(oid types.OID) bool {
		index := g.catalog.Relation(oid).Index
		for _, key := range index.Keys {
			if !slices.ContainsFunc(in.cols, func(c logical.Col) bool { return c.Number == key.Column && g.fixed[c.ID] }) {
				return false
			}
		}
		return index.Unique
	})
}
