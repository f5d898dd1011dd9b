package pass

import (
	"reflect"
	"slices"
	"strconv"

	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// A join or aggregation that occurs twice in a statement is computed once and materialized, like a WITH query:
//
//	SELECT part, sum(cost) FROM offer JOIN supplier … GROUP BY part
//	HAVING sum(cost) > (SELECT sum(cost) / 100 FROM offer JOIN supplier …)
//
// Two nodes are the same if they differ only in their column IDs and in which columns their scans read. Their rows then
// come in the same order too, so the nodes above may rely on that order as before.

// maxCandidates bounds the nodes that are compared with each other.
const maxCandidates = 32

// occurrence is a place in the plan where a candidate for sharing appears. node points to the field that holds it, so
// that it can be replaced.
type occurrence struct {
	node   *plan.Node
	parent plan.Node
	// filtered reports that the node is on the probe side of a hash join, whose runtime filter may drop its rows early
	// (see predicate_transfer.go). Reading a shared copy would lose that benefit.
	filtered bool
	shape    uint64 // a hash that is equal for nodes that may be the same
}

// commonSubplans materializes subplans that occur several times, where that is cheaper than running them again.
func (x *Context) commonSubplans() {
	if x.Plan.Command != logical.Select || x.Modifies || x.NoMaterial || x.Hints != nil || x.MaxCost < threshold.MinCommonSubplanCost {
		return
	}
	for x.shareOne(x.candidates()) {
	}
}

// candidates lists the nodes that might be worth sharing, outermost first: expensive joins and aggregations, except
// those that are run repeatedly, such as on the inner side of a nested loop.
func (x *Context) candidates() (list []occurrence) {
	seen, shapes := map[plan.Node]bool{}, map[plan.Node]uint64{}
	var visit func(at occurrence)
	visit = func(at occurrence) {
		node := *at.node
		if seen[node] {
			return
		}
		seen[node] = true
		switch n := node.(type) {
		case *plan.Join, *plan.Aggregate:
			if n.Estimate().Total > threshold.MinCommonSubplanCost && len(list) < maxCandidates {
				at.shape = shapeOf(node, shapes)
				list = append(list, at)
			}
		case *plan.LockRows, *plan.RecursiveUnion, *plan.Nearest:
			return
		}
		for i, in := range inputSlots(node) {
			j, ok := node.(*plan.Join)
			if ok && i == 1 && j.Rescans() {
				break
			}
			visit(occurrence{node: in, parent: node, filtered: at.filtered ||
				ok && i == 0 && j.Method == plan.HashJoin})
		}
		if len(x.Plan.Subplans) == 0 {
			return
		}
		plan.Expressions(node, func(e expr.Expr) {
			expr.Walk(e, func(e expr.Expr) bool {
				if sub, ok := e.(*expr.Subquery); ok {
					if p := x.Plan.Subplans[sub]; p != nil && len(p.Outer) == 0 && p.Set == nil {
						visit(occurrence{node: &p.Root})
					}
				}
				return true
			})
		})
	}
	visit(occurrence{node: &x.Plan.Root})
	for _, c := range x.Plan.CTEs {
		if !c.Changes && len(c.Outer)+len(c.Rounds) == 0 {
			visit(occurrence{node: &c.Root})
		}
	}
	return list
}

// shapeOf returns a hash of a plan's tree structure and of the tables that it scans, as a quick test for whether two
// subplans could be equal. known caches the results.
func shapeOf(node plan.Node, known map[plan.Node]uint64) uint64 {
	if scan, ok := node.(*plan.Scan); ok {
		return uint64(scan.Table.OID)
	}
	shape, ok := known[node]
	if !ok {
		for _, in := range node.Inputs() {
			shape = (shape ^ shapeOf(in, known) + 1) * 0x9e3779b97f4a7c15
		}
		known[node] = shape
	}
	return shape
}

// inputSlots returns pointers to the fields that hold the inputs of a query node.
func inputSlots(node plan.Node) (list []*plan.Node) {
	switch n := node.(type) {
	case plan.UnaryNode:
		return []*plan.Node{n.InputSlot()}
	case *plan.Join:
		return []*plan.Node{&n.Left, &n.Right}
	case *plan.AsOf:
		return []*plan.Node{&n.Left, &n.Right}
	case *plan.SetOp:
		return []*plan.Node{&n.Left, &n.Right}
	case *plan.Append:
		for i := range n.List {
			if !n.Family {
				list = append(list, &n.List[i])
			}
		}
	}
	return list
}

// shareOne looks for equivalent subplans among occurrences, and replaces one group of them by scans of a single
// materialized copy. It reports whether it changed the plan.
func (x *Context) shareOne(occurrences []occurrence) bool {
	for i, first := range occurrences {
		all, alike := *first.node, []occurrence{first}
		names := []columnMap{{}}
		for _, other := range occurrences[i+1:] {
			if other.shape != first.shape {
				continue
			}
			l := columnMap{}
			if both := x.merge(all, *other.node, l); both != nil {
				all, alike, names = both, append(alike, other), append(names, l)
			}
		}
		if len(alike) > 1 && x.materialize(all, alike, names) {
			return true
		}
	}
	return false
}

// materialize turns the node all into a CTE, and replaces each occurrence by a scan of it, if that is cheaper than
// computing them separately. It reports whether it did. names[i] maps the columns of occurrences[i] to those of all.
func (x *Context) materialize(all plan.Node, occurrences []occurrence, names []columnMap) bool {
	if !x.invariant(all) || !slices.ContainsFunc(occurrences, func(p occurrence) bool { return !p.filtered }) {
		return false
	}
	read := map[expr.ColumnID]bool{}
	wanted := make([][]plan.Column, len(occurrences))
	for i, p := range occurrences {
		wanted[i] = x.neededColumns(p.parent, *p.node)
		for _, c := range wanted[i] {
			read[names[i].of(c.ID)] = true
		}
	}
	kept := slices.DeleteFunc(slices.Clone(all.Output()), func(c plan.Column) bool { return !read[c.ID] })
	est := *all.Estimate()
	reading := est.Rows * x.Cost.MaterialRow * float64(1+len(kept))
	if others := float64(len(occurrences) - 1); est.Rows*x.Cost.HashBuild+(others+2)*reading > others*est.Total/2 {
		return false
	}
	c := &plan.CTE{Name: "common_" + strconv.Itoa(len(x.Plan.CTEs)+1), Root: plan.WithColumns(all, kept)}
	x.Plan.CTEs = append(x.Plan.CTEs, c)
	for i, p := range occurrences {
		scan := &plan.CTEScan{CTE: c, Alias: c.Name}
		scan.Out, scan.Est = slices.Clone(kept), plan.Estimate{Rows: est.Rows, Total: reading}
		for k := range scan.Out {
			scan.Out[k].ID = x.NewColumn()
		}
		n := &plan.Project{Unary: plan.Unary{Input: scan}}
		n.Out, n.Est = wanted[i], scan.Est
		for _, col := range wanted[i] {
			at := slices.IndexFunc(kept, func(k plan.Column) bool { return k.ID == names[i].of(col.ID) })
			n.Exprs = append(n.Exprs, &expr.Column{Typing: col.Typing, ID: scan.Out[at].ID, Name: col.Name})
		}
		*p.node = n
	}
	return true
}

// neededColumns returns the columns of a node that its parent needs: all, unless the parent projects or aggregates.
func (x *Context) neededColumns(above, node plan.Node) []plan.Column {
	switch above.(type) {
	case *plan.Aggregate, *plan.Project:
		read := mentioned(above)
		return slices.DeleteFunc(slices.Clone(node.Output()), func(c plan.Column) bool { return !read[c.ID] })
	}
	return node.Output()
}

// columnMap maps the column IDs of one subplan to those of the corresponding columns in an equivalent subplan.
type columnMap map[expr.ColumnID]expr.ColumnID

func (l columnMap) of(id expr.ColumnID) expr.ColumnID {
	if other, ok := l[id]; ok {
		return other
	}
	return id
}

// translate returns e with each column replaced by its counterpart in the map.
func (l columnMap) translate(e expr.Expr) expr.Expr {
	return expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
		if c, ok := e.(*expr.Column); ok {
			return &expr.Column{Typing: c.Typing, ID: l.of(c.ID), Name: c.Name}
		}
		return nil
	})
}

// equal reports whether the expressions in a equal those in b once b's columns are translated. Expressions with
// subqueries never count as equal.
func (l columnMap) equal(a, b []expr.Expr) bool {
	return slices.EqualFunc(a, b,
		func(u, y expr.Expr) bool { return !expr.HasSubquery(u) && expr.Equal(u, l.translate(y)) })
}

// merge checks whether subplans a and b compute the same rows, apart from which columns they output. If so, it returns
// a plan that outputs the columns of both, and records in l which of its columns replaces each column of b. Otherwise
// it returns nil.
func (x *Context) merge(a, b plan.Node, l columnMap) plan.Node {
	if reflect.TypeOf(a) != reflect.TypeOf(b) {
		return nil
	}
	switch u := a.(type) {
	case *plan.Scan:
		return x.mergeScans(u, b.(*plan.Scan), l)
	case *plan.Filter:
		n, y := *u, b.(*plan.Filter)
		if n.Input = x.merge(u.Input, y.Input, l); n.Input != nil && u.OneTime == y.OneTime && l.equal(u.Conds, y.Conds) {
			n.Out = n.Input.Output()
			return &n
		}
	case *plan.Sort:
		n, y := *u, b.(*plan.Sort)
		if n.Input = x.merge(u.Input, y.Input, l); n.Input != nil && u.Top == nil && y.Top == nil &&
			slices.EqualFunc(u.Keys, y.Keys, func(k, m plan.SortKey) bool {
				return k.Desc == m.Desc && k.NullsFirst == m.NullsFirst &&
					l.equal([]expr.Expr{k.Expr}, []expr.Expr{m.Expr})
			}) {
			n.Out = n.Input.Output()
			return &n
		}
	case *plan.Project:
		n, y := *u, b.(*plan.Project)
		if n.Input = x.merge(u.Input, y.Input, l); n.Input != nil && !u.Sets && !y.Sets && l.equal(u.Exprs, y.Exprs) {
			for i, c := range y.Out {
				l[c.ID] = u.Out[i].ID
			}
			return &n
		}
	case *plan.Aggregate:
		return x.mergeAggregates(u, b.(*plan.Aggregate), l)
	case *plan.Join:
		n, y := *u, b.(*plan.Join)
		if u.Method != y.Method || u.Kind != y.Kind || !slices.Equal(u.Desc, y.Desc) {
			return nil
		}
		if n.Left = x.merge(u.Left, y.Left, l); n.Left == nil {
			return nil
		}
		if n.Right = x.merge(u.Right, y.Right, l); n.Right != nil && l.equal(u.LeftKeys, y.LeftKeys) &&
			l.equal(u.RightKeys, y.RightKeys) && l.equal(u.On, y.On) &&
			slices.EqualFunc(u.Equals, y.Equals,
				func(c, d *expr.Call) bool { return c.Func == d.Func && c.InputCollation() == d.InputCollation() }) {
			n.Out = nil
			plan.CompleteJoin(&n)
			return &n
		}
	}
	return nil
}

func (x *Context) mergeScans(a, b *plan.Scan, l columnMap) plan.Node {
	plain := func(n *plan.Scan) bool {
		return n.Bitmap == nil && !n.RowMark && n.Cursor == "" && n.MaxRows == 0 && n.Parent == nil &&
			len(n.Out) == len(n.Numbers) && n.FirstPerGroup == nil
	}
	if a.Table.OID != b.Table.OID || a.Index != b.Index || a.Reverse != b.Reverse || !plain(a) || !plain(b) {
		return nil
	}
	n := *a
	n.Out, n.Numbers = slices.Clip(a.Out), slices.Clip(a.Numbers)
	for i, number := range b.Numbers {
		at := slices.Index(n.Numbers, number)
		if at < 0 {
			c := b.Out[i]
			c.ID = x.NewColumn()
			at, n.Out, n.Numbers = len(n.Out), append(n.Out, c), append(n.Numbers, number)
			if n.IndexOnly = n.IndexOnly && b.IndexOnly; n.Implied != nil {
				return nil
			}
		}
		l[b.Out[i].ID] = n.Out[at].ID
	}
	if !l.equal(a.Predicates, b.Predicates) {
		return nil
	}
	return &n
}

// mergeAggregates returns one node that computes the aggregates of a and b, or nil if their groups differ.
func (x *Context) mergeAggregates(a, b *plan.Aggregate, l columnMap) plan.Node {
	if a.Sets != nil || b.Sets != nil || len(a.Grouping)+len(b.Grouping) > 0 || !slices.Equal(a.Sorted, b.Sorted) {
		return nil
	}
	n := *a
	if n.Input = x.merge(a.Input, b.Input, l); n.Input == nil || !l.equal(a.Keys, b.Keys) ||
		!l.equal(a.Dependent, b.Dependent) {
		return nil
	}
	n.Out, n.Calls = slices.Clip(a.Out), slices.Clip(a.Calls)
	first := len(a.Keys) + len(a.Dependent)
	ids := make([]expr.ColumnID, len(b.Out))
	for i, c := range b.Out {
		at := i
		if i >= first {
			call := l.translate(b.Calls[i-first]).(*expr.Aggregate)
			if expr.HasSubquery(call) {
				return nil
			}
			if at = first + slices.IndexFunc(n.Calls,
				func(k *expr.Aggregate) bool { return expr.Equal(k, call) }); at < first {
				c.ID = x.NewColumn()
				at, n.Out, n.Calls = len(n.Out), append(n.Out, c), append(n.Calls, call)
			}
		}
		ids[i] = n.Out[at].ID
	}
	// One of the two nodes may never run, so an aggregate that only one computes must not be able to fail.
	if (len(n.Calls) > len(a.Calls) || len(n.Calls) > len(b.Calls)) && slices.ContainsFunc(n.Calls, rewrite.MayFail) {
		return nil
	}
	for i, c := range b.Out {
		l[c.ID] = ids[i]
	}
	return &n
}
