package search

import (
	"reflect"
	"slices"
	"strconv"

	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// Where a statement does the same join or grouping at two places, the rows are made once and kept, as those of a WITH query are:
//
//	SELECT part, sum(cost) FROM offer JOIN supplier … GROUP BY part HAVING sum(cost) > (SELECT sum(cost) / 100 FROM offer JOIN supplier …)
//
// Two nodes are the same if they differ in nothing but the IDs of their columns and in which columns their scans read. Their rows
// then come in the same order too, so that whatever is above either may rely on it as before.

const (
	// worthSharing is what a node has to cost before its like is looked for.
	worthSharing = 2000 // µs
	// mostPlaces is how many nodes are compared with each other.
	mostPlaces = 32
)

// place is where a node stands in a plan.
type place struct {
	node  *plan.Node
	above plan.Node
	// narrowed: a hash join above may drop its rows before they are made (transfer.go).
	narrowed bool
	shape    uint64 // the same for nodes that may be the same
}

// common computes the nodes once that a plan has several times, where keeping their rows costs less than making them again.
func (s *Search) common() {
	if s.plan.Command != logical.Select || s.changing || s.opts.NoMaterial || s.opts.Hints != nil || s.dearest < worthSharing {
		return
	}
	for s.shareOne(s.dearPlaces()) {
	}
}

// dearPlaces lists the dear joins and groupings that run once and take nothing from around them, the outer ones first.
func (s *Search) dearPlaces() (list []place) {
	seen, shapes := map[plan.Node]bool{}, map[plan.Node]uint64{}
	var visit func(at place)
	visit = func(at place) {
		node := *at.node
		if seen[node] {
			return
		}
		seen[node] = true
		switch n := node.(type) {
		case *plan.Join, *plan.Aggregate:
			if n.Estimate().Total > worthSharing && len(list) < mostPlaces {
				at.shape = shapeOf(node, shapes)
				list = append(list, at)
			}
		case *plan.LockRows, *plan.RecursiveUnion, *plan.Nearest:
			return
		}
		for i, in := range inputsOf(node) {
			j, ok := node.(*plan.Join)
			if ok && i == 1 && len(j.Params) > 0 {
				break
			}
			visit(place{node: in, above: node, narrowed: at.narrowed || ok && i == 0 && j.Method == plan.HashJoin})
		}
		if len(s.plan.Subplans) == 0 {
			return
		}
		plan.Expressions(node, func(e expr.Expr) {
			expr.Walk(e, func(e expr.Expr) bool {
				if sub, ok := e.(*expr.Subquery); ok {
					if p := s.plan.Subplans[sub]; p != nil && len(p.Outer) == 0 && p.Set == nil {
						visit(place{node: &p.Root})
					}
				}
				return true
			})
		})
	}
	visit(place{node: &s.plan.Root})
	for _, c := range s.plan.CTEs {
		if !c.Changes && len(c.Outer)+len(c.Rounds) == 0 {
			visit(place{node: &c.Root})
		}
	}
	return list
}

// shapeOf is a number made of the tables below a node and of how they hang together.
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

// inputsOf are the fields in which a node has its inputs, for the nodes that queries are made of.
func inputsOf(node plan.Node) (list []*plan.Node) {
	switch n := node.(type) {
	case interface{ Below() *plan.Node }:
		return []*plan.Node{n.Below()}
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

// shareOne finds one node that stands at several of the places, and tells whether it is shared now.
func (s *Search) shareOne(places []place) bool {
	for i, first := range places {
		all, alike := *first.node, []place{first}
		names := []likeness{{}}
		for _, other := range places[i+1:] {
			if other.shape != first.shape {
				continue
			}
			l := likeness{}
			if both := s.merge(all, *other.node, l); both != nil {
				all, alike, names = both, append(alike, other), append(names, l)
			}
		}
		if len(alike) > 1 && s.keepFor(all, alike, names) {
			return true
		}
	}
	return false
}

// keepFor lets places read the kept rows of one node, if that is worth while. names are the node's columns for those of each.
func (s *Search) keepFor(all plan.Node, places []place, names []likeness) bool {
	if around := s.outsideOf(all); !around.steady || len(around.columns) > 0 || !slices.ContainsFunc(places, func(p place) bool { return !p.narrowed }) {
		return false
	}
	read := map[expr.ColumnID]bool{}
	wanted := make([][]plan.Column, len(places))
	for i, p := range places {
		wanted[i] = s.readBy(p.above, *p.node)
		for _, c := range wanted[i] {
			read[names[i].of(c.ID)] = true
		}
	}
	kept := slices.DeleteFunc(slices.Clone(all.Output()), func(c plan.Column) bool { return !read[c.ID] })
	est := *all.Estimate()
	reading := est.Rows * s.cost.KeptRow * float64(1+len(kept))
	if others := float64(len(places) - 1); est.Rows*s.cost.HashBuild+(others+2)*reading > others*est.Total/2 {
		return false
	}
	c := &plan.CTE{Name: "common_" + strconv.Itoa(len(s.plan.CTEs)+1), Root: inColumns(all, kept)}
	s.plan.CTEs = append(s.plan.CTEs, c)
	for i, p := range places {
		scan := &plan.CTEScan{CTE: c, Alias: c.Name}
		scan.Out, scan.Est = slices.Clone(kept), plan.Estimate{Rows: est.Rows, Total: reading}
		for k := range scan.Out {
			scan.Out[k].ID = s.newID()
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

// readBy are the columns of a node that the one above needs: all, unless that makes what it gives of expressions.
func (s *Search) readBy(above, node plan.Node) []plan.Column {
	switch above.(type) {
	case *plan.Aggregate, *plan.Project:
		read := mentioned(above)
		return slices.DeleteFunc(slices.Clone(node.Output()), func(c plan.Column) bool { return !read[c.ID] })
	}
	return node.Output()
}

// likeness gives for the columns of one node those of another that have the same values.
type likeness map[expr.ColumnID]expr.ColumnID

func (l likeness) of(id expr.ColumnID) expr.ColumnID {
	if other, ok := l[id]; ok {
		return other
	}
	return id
}

// over is an expression over the other's columns.
func (l likeness) over(e expr.Expr) expr.Expr {
	return expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
		if c, ok := e.(*expr.Column); ok {
			return &expr.Column{Typing: c.Typing, ID: l.of(c.ID), Name: c.Name}
		}
		return nil
	})
}

// same tells whether expressions of the other node and of this one mean the same. A subquery is like nothing.
func (l likeness) same(a, b []expr.Expr) bool {
	return slices.EqualFunc(a, b, func(x, y expr.Expr) bool { return !expr.HasSubquery(x) && expr.Equal(x, l.over(y)) })
}

// merge is a node that does what a and b do and gives the columns of both; nil if they do different things. l gets b's columns.
func (s *Search) merge(a, b plan.Node, l likeness) plan.Node {
	if reflect.TypeOf(a) != reflect.TypeOf(b) {
		return nil
	}
	switch x := a.(type) {
	case *plan.Scan:
		return s.mergeScans(x, b.(*plan.Scan), l)
	case *plan.Filter:
		n, y := *x, b.(*plan.Filter)
		if n.Input = s.merge(x.Input, y.Input, l); n.Input != nil && x.Once == y.Once && l.same(x.Conds, y.Conds) {
			n.Out = n.Input.Output()
			return &n
		}
	case *plan.Sort:
		n, y := *x, b.(*plan.Sort)
		if n.Input = s.merge(x.Input, y.Input, l); n.Input != nil && x.Top == nil && y.Top == nil && slices.EqualFunc(x.Keys, y.Keys, func(k, m plan.SortKey) bool {
			return k.Desc == m.Desc && k.NullsFirst == m.NullsFirst && l.same([]expr.Expr{k.Expr}, []expr.Expr{m.Expr})
		}) {
			n.Out = n.Input.Output()
			return &n
		}
	case *plan.Project:
		n, y := *x, b.(*plan.Project)
		if n.Input = s.merge(x.Input, y.Input, l); n.Input != nil && !x.Sets && !y.Sets && l.same(x.Exprs, y.Exprs) {
			for i, c := range y.Out {
				l[c.ID] = x.Out[i].ID
			}
			return &n
		}
	case *plan.Aggregate:
		return s.mergeGroups(x, b.(*plan.Aggregate), l)
	case *plan.Join:
		n, y := *x, b.(*plan.Join)
		if x.Method != y.Method || x.Kind != y.Kind || !slices.Equal(x.Desc, y.Desc) {
			return nil
		}
		if n.Left = s.merge(x.Left, y.Left, l); n.Left == nil {
			return nil
		}
		if n.Right = s.merge(x.Right, y.Right, l); n.Right != nil && l.same(x.LeftKeys, y.LeftKeys) && l.same(x.RightKeys, y.RightKeys) && l.same(x.On, y.On) &&
			slices.EqualFunc(x.Equals, y.Equals, func(c, d *expr.Call) bool { return c.Func == d.Func && c.Under() == d.Under() }) {
			n.Out = nil
			complete(&n)
			return &n
		}
	}
	return nil
}

func (s *Search) mergeScans(a, b *plan.Scan, l likeness) plan.Node {
	plain := func(n *plan.Scan) bool {
		return n.Found == nil && !n.RowMark && n.Cursor == "" && n.Most == 0 && n.Of == nil && len(n.Out) == len(n.Numbers)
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
			c.ID = s.newID()
			at, n.Out, n.Numbers = len(n.Out), append(n.Out, c), append(n.Numbers, number)
			if n.IndexOnly = n.IndexOnly && b.IndexOnly; n.Fixed != nil {
				return nil
			}
		}
		l[b.Out[i].ID] = n.Out[at].ID
	}
	if !l.same(a.Given, b.Given) {
		return nil
	}
	return &n
}

// mergeGroups computes the aggregates of both, if their groups are the same.
func (s *Search) mergeGroups(a, b *plan.Aggregate, l likeness) plan.Node {
	if a.Sets != nil || b.Sets != nil || len(a.Grouping)+len(b.Grouping) > 0 || !slices.Equal(a.Sorted, b.Sorted) {
		return nil
	}
	n := *a
	if n.Input = s.merge(a.Input, b.Input, l); n.Input == nil || !l.same(a.Keys, b.Keys) || !l.same(a.Extra, b.Extra) {
		return nil
	}
	n.Out, n.Calls = slices.Clip(a.Out), slices.Clip(a.Calls)
	first := len(a.Keys) + len(a.Extra)
	ids := make([]expr.ColumnID, len(b.Out))
	for i, c := range b.Out {
		at := i
		if i >= first {
			call := l.over(b.Calls[i-first]).(*expr.Aggregate)
			if expr.HasSubquery(call) {
				return nil
			}
			if at = first + slices.IndexFunc(n.Calls, func(k *expr.Aggregate) bool { return expr.Equal(k, call) }); at < first {
				c.ID = s.newID()
				at, n.Out, n.Calls = len(n.Out), append(n.Out, c), append(n.Calls, call)
			}
		}
		ids[i] = n.Out[at].ID
	}
	// One of the two may never run, so that what it alone computes must not fail.
	if (len(n.Calls) > len(a.Calls) || len(n.Calls) > len(b.Calls)) && slices.ContainsFunc(n.Calls, mayFail) {
		return nil
	}
	for i, c := range b.Out {
		l[c.ID] = ids[i]
	}
	return &n
}
