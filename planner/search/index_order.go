package search

import (
	"iter"
	"slices"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// What a scan reads can be read by an index too, for the order that this gives.

// direction is such a way to read it.
type direction struct {
	scan    *plan.Scan
	index   *desc.Relation
	reverse bool
}

// indexed lists the ways that give an order by the first of some keys at least, forwards or backwards.
func (s *Search) indexed(scan *plan.Scan, keys []plan.SortKey) iter.Seq[*plan.Scan] {
	return func(yield func(*plan.Scan) bool) {
		for _, way := range s.orderedPaths(scan, sortedBy(keys)) {
			n := *way
			n.Out = scan.Out
			for _, n.Reverse = range [...]bool{false, true} {
				if scanSorted(&n, keys[:min(len(keys), 1)], true) && !yield(s.along(scan, way, n.Reverse)) {
					return
				}
			}
		}
	}
}

func sortedBy(keys []plan.SortKey) []expr.Expr {
	values := make([]expr.Expr, len(keys))
	for i, k := range keys {
		values[i] = k.Expr
	}
	return values
}

// along makes a node of one of a scan's orderedPaths.
func (s *Search) along(scan, way *plan.Scan, reverse bool) *plan.Scan {
	key := direction{scan, way.Index, reverse}
	n := s.indexes[key]
	if n == nil {
		n = new(*way)
		n.Out, n.Reverse = scan.Out, reverse
		s.indexes[key] = n
	}
	return n
}

// appendIndexOrders appends a path for each index that may be ordered by some values.
func (s *Search) appendIndexOrders(list []*plan.Scan, scan *plan.Scan, values []expr.Expr) []*plan.Scan {
	known := s.read[scan]
	if len(known) > 0 && !slices.Equal(known[0].Numbers, scan.Numbers) {
		known = nil
	}
	wanted, asked := numbersIn(values, scan.Out, scan.Numbers), numbersIn(scan.Given, scan.Out, scan.Numbers)
	for _, oid := range s.indexesOf(scan.Table) {
		if at := slices.IndexFunc(known, func(n *plan.Scan) bool { return n.Index.OID == oid }); at >= 0 {
			list = append(list, known[at])
			continue
		}
		index := s.catalog.Relation(oid)
		if !s.usable(index) || !asked.narrow(index.Index) && !(index.Index.Predicate == "" && wanted.make(index.Index.Keys[0])) {
			continue
		}
		if n := s.orderPath(scan, index); n != nil {
			list, known = append(list, n), append(slices.Clip(known), n)
			s.read[scan] = known
		}
	}
	return list
}

// orderPath reads what a scan reads by an index; nil if that has no order, or not all rows.
func (s *Search) orderPath(scan *plan.Scan, index *desc.Relation) *plan.Scan {
	can := access.Ability(index.Index)
	byRow := can.ByRow && !slices.ContainsFunc(index.Index.Keys, func(k desc.IndexKey) bool {
		return k.Column != 0 && !slices.Contains(scan.Numbers, k.Column) // nobody looks at it
	})
	if !can.Ordered && !byRow {
		return nil
	}
	f, rows := scan.Ref, s.rows(scan.Table)
	n := &plan.Scan{Table: scan.Table, Alias: scan.Alias, Ref: scan.Ref, Of: scan.Of, Numbers: scan.Numbers, Given: scan.Given, Places: scan.Places}
	n.Out, n.Est.Rows = scan.Out, s.selected(rows, scan.Given)
	n, ok, err := s.indexPath(f, index, n, scan.Given, s.ownColumns(f), rows)
	if err != nil || n == nil || byRow && !ok {
		return nil
	}
	n.Est.Total += s.subqueryCost(rows, scan.Given)
	return n
}
