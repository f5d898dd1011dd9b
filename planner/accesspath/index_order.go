package accesspath

import (
	"iter"
	"math"
	"slices"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/costsize"
	"datapunk/planner/ordering"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// This file finds index scans that return the same rows as a chosen scan, but in a useful order, which saves a sort.

// orderedScanKey is the cache key of an index scan that replaces another scan for the sake of its order.
type orderedScanKey struct {
	scan    *plan.Scan
	index   *desc.Relation
	reverse bool
}

// indexOrders yields the forward and backward index scans that are ordered by at least the first of some keys.
func (s *Selector) indexOrders(scan *plan.Scan, keys []plan.SortKey) iter.Seq[*plan.Scan] {
	return func(yield func(*plan.Scan) bool) {
		for _, way := range s.OrderedPaths(scan, keyExprsOf(keys)) {
			n := *way
			n.Out = scan.Out
			for _, n.Reverse = range [...]bool{false, true} {
				if ordering.ScanSatisfies(&n, keys[:min(len(keys), 1)], true) &&
					!yield(s.OrderedScan(scan, way, n.Reverse)) {
					return
				}
			}
		}
	}
}

func keyExprsOf(keys []plan.SortKey) []expr.Expr {
	return sliceutil.Map(keys, func(k plan.SortKey) expr.Expr { return k.Expr })
}

// OrderedScan returns the plan node that replaces scan by way, one of its alternatives from OrderedPaths, read forwards
// or in reverse. The result is cached, so that repeated requests get the same node.
func (s *Selector) OrderedScan(scan, way *plan.Scan, reverse bool) *plan.Scan {
	key := orderedScanKey{scan, way.Index, reverse}
	n := s.orderedScans[key]
	if n == nil {
		n = new(*way)
		n.Out, n.Reverse = scan.Out, reverse
		s.orderedScans[key] = n
	}
	return n
}

// appendIndexOrders appends to list an alternative to scan for each index that might return its rows ordered by the
// given expressions. The caller checks the actual order.
func (s *Selector) appendIndexOrders(list []*plan.Scan, scan *plan.Scan, values []expr.Expr) []*plan.Scan {
	known := s.orderedPathCache[scan]
	if len(known) > 0 && !slices.Equal(known[0].Numbers, scan.Numbers) {
		known = nil
	}
	wanted, asked := numbersIn(values, scan.Out, scan.Numbers), numbersIn(scan.Predicates, scan.Out, scan.Numbers)
	for _, oid := range s.IndexesOf(scan.Table) {
		if at := slices.IndexFunc(known, func(n *plan.Scan) bool { return n.Index.OID == oid }); at >= 0 {
			list = append(list, known[at])
			continue
		}
		index := s.Catalog.Relation(oid)
		if !s.Usable(index) || !asked.mayRestrict(index.Index) &&
			!(index.Index.Predicate == "" && wanted.inKey(index.Index.Keys[0])) {
			continue
		}
		if n := s.orderPath(scan, index); n != nil {
			list, known = append(list, n), append(slices.Clip(known), n)
			s.orderedPathCache[scan] = known
		}
	}
	return list
}

// orderPath returns a scan through index that returns the same rows as scan. It returns nil if the index gives them no
// useful order, or if it is a partial index that lacks some of them.
func (s *Selector) orderPath(scan *plan.Scan, index *desc.Relation) *plan.Scan {
	can := access.Ability(index.Index)
	byRow := can.ByRow && !slices.ContainsFunc(index.Index.Keys, func(k desc.IndexKey) bool {
		return k.Column != 0 && !slices.Contains(scan.Numbers, k.Column) // the query does not reference it
	})
	if !can.Ordered && !byRow {
		return nil
	}
	f, rows := scan.Ref, s.TableRows(scan.Table)
	n := &plan.Scan{Table: scan.Table, Alias: scan.Alias, Ref: scan.Ref, Parent: scan.Parent, Numbers: scan.Numbers,
		Predicates: scan.Predicates, PrimaryKey: scan.PrimaryKey, DefaultCollation: scan.DefaultCollation}
	n.Out, n.Est.Rows = scan.Out, s.estimator.RowsAfter(rows, scan.Predicates)
	n, ok, err := s.indexPath(f, index, n, scan.Predicates, s.TableColumnSet(f), rows)
	if err != nil || n == nil || byRow && !ok {
		return nil
	}
	n.Est.Total += s.estimator.SubplanCost(rows, scan.Predicates)
	return n
}

// InOrder returns the cheapest plan that returns a node's rows sorted by keys: the node itself, an equivalent index
// scan, or a sort. Nulls may come first or last, which is enough for a merge join.
func (s *Selector) InOrder(node plan.Node, keys []plan.SortKey) plan.Node {
	ready := s.InOrderWithoutSort(node, keys)
	if ready == node {
		return node
	}
	return costsize.Cheaper(s.estimator.Sort(node, keys), ready)
}

// InOrderWithoutSort returns the node, or an equivalent index scan, that has the wanted order. It returns nil if a sort
// would be needed.
func (s *Selector) InOrderWithoutSort(node plan.Node, keys []plan.SortKey) (best plan.Node) {
	if ordering.Satisfies(node, keys, false) {
		return node
	}
	scan, ok := node.(*plan.Scan)
	if !ok {
		return nil
	}
	for _, way := range s.OrderedPaths(scan, keyExprsOf(keys)) {
		n := *way
		for _, n.Reverse = range [...]bool{false, true} {
			if ordering.ScanSatisfies(&n, keys, false) {
				best = costsize.Cheaper(best, s.OrderedScan(scan, way, n.Reverse))
			}
		}
	}
	return best
}

// maxFastStartup is the startup cost below which a plan that has the wanted order is good enough for a query with a
// LIMIT, so that no other indexes are tried.
const maxFastStartup = 100 // µs

// OrderedForGoal returns the best plan that returns the rows of node, a base relation, in the order that the query
// wants (see package goal). That is node itself or an alternative such as an index scan. It returns nil if there is
// none.
func (s *Selector) OrderedForGoal(node plan.Node) plan.Node {
	if s.goal.Current == nil {
		return nil
	}
	var chosen plan.Node
	if s.goal.Satisfies(node) &&
		(!s.goal.Current.Incremental || s.goal.PresortedKeys(node) == len(s.goal.Current.Keys)) {
		if chosen = node; s.goal.Current.Rows == 0 || node.Estimate().Startup < maxFastStartup {
			return node
		}
	}
	if a, ok := node.(*plan.Append); ok && a.Family && chosen == nil {
		return s.orderedAppend(a)
	}
	scan, ok := node.(*plan.Scan)
	if !ok {
		return chosen
	}
	if n := s.rankedPath(scan); n != nil && s.goal.Satisfies(n) {
		chosen = s.goal.Better(chosen, n)
	}
	for n := range s.indexOrders(scan, s.goal.Current.KeysFor(scan)) {
		if s.goal.Satisfies(n) {
			chosen = s.goal.Better(chosen, n)
			if keys := s.goal.Current.Keys; s.goal.Current.Incremental && s.goal.PresortedKeys(n) < len(keys) &&
				!slices.ContainsFunc(keys, func(k plan.SortKey) bool { return !clause.ComputableFrom(n, k.Expr) }) {
				chosen = s.goal.Better(chosen, s.estimator.Sort(n, keys)) // finish the order before the joins
			}
		}
	}
	return chosen
}

// SortedForGoal sorts a relation by the query's ORDER BY keys before it is joined, so that with a LIMIT only its first
// rows need to be joined. It returns nil if the query reads all rows, if the relation lacks the leading sort keys, or
// if computing them could raise an error for rows that a join would have discarded.
func (s *Selector) SortedForGoal(node plan.Node) plan.Node {
	if s.goal.Current == nil || s.goal.Current.Rows <= 0 || s.goal.Current.Groups {
		return nil
	}
	s.goal.Resolve()
	keys, own := s.goal.Current.KeysFor(node), 0
	for own < len(keys) && clause.ComputableFrom(node, keys[own].Expr) && eval.Quiet(keys[own].Expr) {
		own++
	}
	if own == 0 || own < len(keys) && !s.goal.Current.Incremental {
		return nil
	}
	return s.estimator.Sort(node, keys[:own:own])
}

// OrderedByIndex tries to avoid the sort for q's ORDER BY. It returns node if that is sorted by keys already, or else
// an equivalent index scan that is, provided that it is cheaper than sorting, given q's LIMIT. Otherwise it returns
// nil.
func (s *Selector) OrderedByIndex(node plan.Node, keys []plan.SortKey, q *logical.Query) plan.Node {
	if ordering.Satisfies(node, keys, true) {
		return node
	}
	scan, ok := node.(*plan.Scan)
	if !ok {
		return nil
	}
	limit := math.Inf(1)
	if n, ok := s.estimator.CountValue(q.Limit); ok {
		limit = n
		if o, ok := s.estimator.CountValue(q.Offset); ok {
			limit += o
		}
	}
	fraction := math.Min(1, limit/math.Max(scan.Est.Rows, 1))
	top := 0.0
	if !math.IsInf(limit, 1) {
		top = limit
	}
	best := scan.Est.Total + s.estimator.SortCost(scan.Est.Rows, top)
	var chosen *plan.Scan
	for n := range s.indexOrders(scan, keys) {
		if total := n.Est.Total * fraction; total < best && ordering.Satisfies(n, keys, true) {
			best, chosen = total, n
		}
	}
	if chosen == nil {
		return nil
	}
	return chosen
}
