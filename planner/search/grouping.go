package search

import (
	"slices"

	"datapunk/catalog/system"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// inOrder finds the keys by which an aggregation gets its rows in order, so that it can give groups
// before it has read everything. A table is read in the order of its primary key whether the plan
// says so or not: here it has to.
func (s *Search) inOrder(a *plan.Aggregate) {
	if a.Sorted = adjacent(a.Input, a.Keys); len(a.Sorted) > 0 {
		return
	}
	scan, ok := a.Input.(*plan.Scan)
	if !ok || scan.Index != nil {
		return
	}
	for _, way := range s.orderedPaths(scan, a.Keys) {
		if way.Index.OID != way.Table.Primary {
			continue
		}
		n := s.along(scan, way, false)
		if by := adjacent(n, a.Keys); len(by) > 0 {
			a.Input, a.Sorted = n, by
		}
	}
}

// adjacent are the keys by which a node's rows are sorted, in whatever order and direction.
func adjacent(node plan.Node, keys []expr.Expr) (by []int) {
	var order []plan.SortKey
next:
	for len(by) < len(keys) {
		for i, e := range keys {
			if slices.Contains(by, i) {
				continue
			}
			for _, desc := range []bool{false, true} {
				if more := append(order[:len(order):len(order)], plan.SortKey{Expr: e, Desc: desc}); sorted(node, more, false) {
					by, order = append(by, i), more
					continue next
				}
			}
		}
		break
	}
	return by
}

// few is how many rows are sorted to drop equal ones; of more, the values are looked up. PostgreSQL does so by its costs, and
// who takes the first of two values that UNION gives has the same one.
const few = 2

// lined sorts a node's rows by all that they are made of, if they are few.
func (s *Search) lined(node plan.Node) plan.Node {
	if rows := node.Estimate().Rows; rows <= 1 || rows > few {
		return node
	}
	var keys []plan.SortKey
	for _, c := range different(node) {
		if system.Ordered(c.T) == 0 {
			return node
		}
		keys = append(keys, plan.SortKey{Expr: &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name}})
	}
	return s.sort(node, keys, nil)
}
