package search

import (
	"math"
	"slices"

	"datapunk/internal/optimization"
	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/costsize"
	"datapunk/planner/estimate"
	"datapunk/planner/ordering"
	"datapunk/planner/plan"
	"datapunk/planner/subquery"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types/collate"
)

// findSortedKeys records the keys by which an aggregation's input is ordered, so that the aggregation can stream its
// groups. A sequential scan does not guarantee its primary key order, so it is replaced by a scan of the primary key.
func (s *Search) findSortedKeys(a *plan.Aggregate) {
	if a.Sorted = ordering.SortedKeys(a.Input, a.Keys); len(a.Sorted) > 0 {
		return
	}
	scan, ok := a.Input.(*plan.Scan)
	if !ok || scan.Index != nil {
		return
	}
	for _, way := range s.paths.OrderedPaths(scan, a.Keys) {
		if way.Index.OID != way.Table.Primary {
			continue
		}
		n := s.paths.OrderedScan(scan, way, false)
		if by := ordering.SortedKeys(n, a.Keys); len(by) > 0 {
			a.Input, a.Sorted = n, by
		}
	}
}

// partitionwiseAggregate aggregates each partition separately if no group spans two. Otherwise it returns a.
func (s *Search) partitionwiseAggregate(a *plan.Aggregate) plan.Node {
	p := s.paths.Partitionings[a.Input]
	if !s.Opts.PartitionAggregate || len(p.Inputs) < 2 || a.Sets != nil {
		return a
	}
	for _, key := range p.Keys {
		if !slices.ContainsFunc(a.Keys, func(e expr.Expr) bool {
			c, ok := e.(*expr.Column) // a nondeterministic collation may join the values of several partitions
			return ok && slices.Contains(key, c.ID) && !collate.Loose(uint32(c.C))
		}) {
			return a
		}
	}
	all := &plan.Append{Family: true}
	all.Out, all.Est = a.Out, a.Est
	for _, in := range a.Input.Inputs() {
		one := *a
		one.Input, one.Sorted = in, nil
		fraction := in.Estimate().Rows / math.Max(1, a.Input.Estimate().Rows)
		one.Est = plan.Estimate{Rows: math.Max(1, a.Est.Rows*fraction), Startup: a.Est.Startup * fraction,
			Total: a.Est.Total * fraction}
		all.List = append(all.List, &one)
	}
	return all
}

// aggregate plans GROUP BY and the aggregate calls in the select list, windows and HAVING. It also returns a function
// that rewrites such an expression for use above the new node, by replacing grouping keys and aggregate calls with the
// node's output columns.
func (s *Search) aggregate(q *logical.Query, in plan.Node, targets []logical.Target, windows []logical.WindowSpec,
	having expr.Expr) (plan.Node, func(expr.Expr) expr.Expr, error) {
	a := &plan.Aggregate{Unary: plan.Unary{Input: in}, Sets: q.Sets}
	type known struct {
		e   expr.Expr
		col *expr.Column
	}
	var swaps []known
	add := func(e expr.Expr, name string) *expr.Column {
		c := &expr.Column{Typing: clause.TypingOf(e), ID: s.NewColumn(), Name: name}
		a.Out = append(a.Out, plan.Column{ID: c.ID, Typing: c.Typing, Name: name})
		swaps = append(swaps, known{e, c})
		return c
	}
	keys, err := s.prepareExprs(q.GroupBy)
	if err != nil {
		return nil, nil, err
	}
	a.Keys = append(a.Keys, keys...)
	in, _ = s.projectSets(in, a.Keys, false)
	a.Input = in
	for i, e := range a.Keys {
		c := add(keys[i], "")
		if g, ok := q.GroupBy[i].(*expr.Column); ok && subquery.IsComputed(e) {
			s.keepColumnID(a, g, c)
		}
		s.estimator.CopyStats(e, c.ID)
	}
	for _, g := range q.Dependent {
		e := s.subqueries.Substitute(g)
		a.Dependent = append(a.Dependent, e)
		c := add(e, "")
		if g, ok := g.(*expr.Column); ok && subquery.IsComputed(e) {
			s.keepColumnID(a, g, c)
		}
		s.estimator.CopyStats(e, c.ID)
	}
	for _, o := range q.Outward {
		agg, ok := s.subqueries.Substitute(o.Aggregate).(*expr.Aggregate)
		if !ok {
			continue // GROUPING, see below
		}
		if err := s.planSubplans(agg); err != nil {
			return nil, nil, err
		}
		c := add(agg, agg.Func.Name)
		a.Out[len(a.Out)-1].ID, c.ID = o.ID, o.ID
	}
	// Collect each distinct aggregate call once.
	var failed error
	visit := func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			switch n := e.(type) {
			case *expr.Aggregate:
				if slices.ContainsFunc(swaps, func(k known) bool { return sameValue(k.e, n) }) {
					return false
				}
				if err := s.planSubplans(n); err != nil {
					failed = err
				}
				a.Calls = append(a.Calls, n)
				return false
			case *expr.Grouping:
				if slices.ContainsFunc(swaps, func(k known) bool { return expr.Equal(k.e, n) }) {
					return false
				}
			}
			return true
		})
	}
	positions := sliceutil.Map(targets, func(t logical.Target) expr.Expr { return t.Expr })
	if having != nil {
		positions = append(positions, having)
	}
	for _, w := range windows {
		positions = append(positions, w.Partition...)
		for _, o := range w.Order {
			positions = append(positions, o.Expr)
		}
	}
	for _, e := range positions {
		before := len(a.Calls)
		visit(e)
		for _, c := range a.Calls[before:] {
			found := false
			for _, k := range swaps {
				found = found || sameValue(k.e, c)
			}
			if !found {
				add(c, c.Func.Name)
			}
		}
		// visit used a.Calls only as scratch space, and may have added the same call twice. Each distinct call now has
		// an output column, so discard these entries; a.Calls is rebuilt from the outputs after the loop.
		a.Calls = a.Calls[:before]
	}
	if failed != nil {
		return nil, nil, failed
	}
	for _, k := range swaps {
		if c, ok := k.e.(*expr.Aggregate); ok {
			a.Calls = append(a.Calls, c)
		}
	}
	grouping := func(g *expr.Grouping) *expr.Column {
		for _, k := range swaps {
			if expr.Equal(k.e, g) {
				return k.col
			}
		}
		var keys []int
		for _, arg := range g.Args {
			for i, key := range a.Keys {
				if expr.Equal(s.subqueries.Substitute(arg), key) {
					keys = append(keys, i)
					break
				}
			}
		}
		a.Grouping = append(a.Grouping, keys)
		return add(g, "grouping")
	}
	for _, o := range q.Outward {
		if g, ok := s.subqueries.Substitute(o.Aggregate).(*expr.Grouping); ok {
			c := grouping(g)
			a.Out[len(a.Out)-1].ID, c.ID = o.ID, o.ID
		}
	}
	for _, e := range positions {
		expr.Walk(e, func(e expr.Expr) bool {
			g, ok := e.(*expr.Grouping)
			if ok {
				grouping(g)
			}
			return !ok
		})
	}
	if len(a.Keys)+len(a.Calls)+len(a.Dependent)+len(a.Grouping) == 0 && q.Sets == nil &&
		!s.Disabled(optimization.UnusedRemoval) && plan.Effects(in).Pure() {
		// Without keys and aggregates the result is one row whatever the input, so the input need not be read at all.
		in = &plan.Result{Base: plan.Base{Est: plan.Estimate{Rows: 1, Total: 0.01}}}
		a.Input = in
	}
	if q.Sets == nil {
		in = s.reduceForAggregate(a)
		a.Input = in
		s.findSortedKeys(a)
		if s.Opts.NoHashAgg && len(a.Sorted) < len(a.Keys) {
			keys := make([]plan.SortKey, len(a.Keys))
			for i, k := range a.Keys {
				keys[i].Expr = k
			}
			in = s.estimator.Sort(in, keys)
			a.Input, a.Sorted = in, ordering.SortedKeys(in, a.Keys)
		}
	}
	est := in.Estimate()
	groups := 1.0
	if len(a.Keys) > 0 {
		groups = estimate.Groups(s.estimator.WithExprStats(a.Keys), est.Rows, s.estimator.Lookup)
	}
	if len(q.Sets) > 0 {
		groups *= float64(len(q.Sets)) / 2
	}
	total := est.Total + s.Cost.Aggregate(est.Rows, groups, len(a.Keys), len(a.Calls))
	for _, c := range a.Calls {
		if c.Distinct { // each distinct value costs like a group of its own
			total += s.Cost.DistinctAggregate(est.Rows, estimate.Groups(s.estimator.WithExprStats(slices.Concat(a.Keys,
				c.Args)), est.Rows, s.estimator.Lookup))
		}
	}
	for _, k := range a.Keys {
		if k.Type().Collatable() && groups > costsize.MaxDictionaryValues {
			// Charge for hashing text. With fewer distinct values, the executor would group by dictionary codes.
			total += est.Rows * s.Cost.TextKey
		}
	}
	if more := len(q.Sets) - 1; more > 0 { // each row updates a group of each set
		total += float64(more) * s.Cost.Aggregate(est.Rows, 0, len(a.Keys)/2, len(a.Calls))
	}
	a.Est = plan.Estimate{Rows: math.Max(1, groups), Startup: total, Total: total}
	if len(a.Keys) > 0 && len(a.Sorted) == len(a.Keys) {
		a.Est.Startup = est.Startup
	}
	if c, ok := keyColumn(a); ok && q.Sets == nil { // the key is now unique, under both its old and its new ID
		if k, known := s.estimator.Columns[c.ID]; known {
			k.Rows, k.Unique = a.Est.Rows, true
			s.estimator.Columns[c.ID], s.estimator.Columns[a.Out[0].ID] = k, k
		}
	}
	swap := func(e expr.Expr) expr.Expr {
		return expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
			for _, k := range swaps {
				if sameValue(k.e, e) {
					return k.col
				}
			}
			return nil
		})
	}
	// Give each plain grouping column the same ID in the output as in the input, because correlated subqueries above
	// the aggregation reference it by that ID.
	outer, _ := s.subqueries.SubstituteOuter(q.Outer)
	for _, k := range swaps {
		if c, ok := k.e.(*expr.Column); ok && !slices.Contains(outer, c.ID) {
			// A column of an enclosing query is left out: subqueries get its value from the outer row, not from here.
			s.keepColumnID(a, c, k.col)
		}
	}
	return s.partitionwiseAggregate(a), swap, nil
}

// sameValue reports whether one computation can serve two expressions. Equal aggregate or window calls are computed
// separately if they are volatile.
func sameValue(a, b expr.Expr) bool {
	_, aggregate := a.(*expr.Aggregate)
	_, window := a.(*expr.Window)
	return a == b || expr.Equal(a, b) && !((aggregate || window) && clause.IsVolatile(a))
}

// keepColumnID changes the ID of an aggregation's output column fresh to that of old, the input column that it groups
// by, so that existing references to old remain valid above the aggregation.
func (s *Search) keepColumnID(a *plan.Aggregate, old, fresh *expr.Column) {
	for i := range a.Out {
		if a.Out[i].ID == fresh.ID {
			a.Out[i].ID = old.ID
		}
	}
	fresh.ID = old.ID
}

// keyColumn returns the grouping key if that is a single column.
func keyColumn(a *plan.Aggregate) (*expr.Column, bool) {
	if len(a.Keys) != 1 {
		return nil, false
	}
	c, ok := a.Keys[0].(*expr.Column)
	return c, ok
}
