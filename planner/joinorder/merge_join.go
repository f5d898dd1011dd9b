package joinorder

import (
	"math"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/ordering"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
)

// mergeClause is an equality that a merge join can use.
type mergeClause struct {
	cond        int // its position among the join conditions
	call        *expr.Call
	left, right expr.Expr
}

// mergeKey is one sort key of a merge join's inputs. pair is the index of the mergeClause whose operands are sorted.
type mergeKey struct {
	pair             int
	desc, nullsFirst bool
}

// mergeJoins builds candidate merge joins on the equalities in pairs, and passes each to keep. It tries the sort orders
// that an input or one of its indexes provides, and the order that the query wants. If no hash join is possible (hashed
// is false), it also tries the equalities as written. Otherwise it accepts an explicit sort of an input only if the
// join then has the order that the query wants.
func (en *Enumerator) mergeJoins(left, right plan.Node, on []expr.Expr, pairs []mergeClause, hashed bool, rows float64,
	keep func(*plan.Join)) {
	var lefts, rights []expr.Expr
	for _, p := range pairs {
		lefts, rights = append(lefts, clause.WithCollation(p.left, p.call.C)),
			append(rights, clause.WithCollation(p.right, p.call.C))
	}
	var orders [][]mergeKey
	add := func(keys []mergeKey) {
		if len(keys) == 0 {
			return
		}
		if slices.ContainsFunc(orders, func(o []mergeKey) bool { return slices.Equal(o, keys) }) {
			return
		}
		orders = append(orders, keys)
	}
	if !hashed {
		written := make([]mergeKey, len(pairs))
		for i := range pairs {
			written[i].pair = i
		}
		add(written)
	}
	wanted := en.goalOrder(lefts, rights)
	for _, side := range []struct {
		node  plan.Node
		exprs []expr.Expr
	}{{left, lefts}, {right, rights}} {
		add(existingOrder(side.node, side.exprs))
		if scan, ok := side.node.(*plan.Scan); ok {
			for _, n := range en.paths.OrderedPaths(scan, side.exprs) {
				add(scanOrder(n, side.exprs))
			}
		}
		if hashed && wanted == nil && len(orders) == 0 && !sortedByAny(left, lefts) { // the left side would need a sort
			return
		}
	}
	add(wanted)
	for _, o := range orders {
		if hashed && len(o) < len(pairs) &&
			slices.ContainsFunc(o, func(k mergeKey) bool { return !en.hasDistinctCount(pairs[k.pair]) }) {
			continue // a subset of the keys may match any number of pairs, while a hash join uses all keys
		}
		l, r := sideKeys(lefts, o), sideKeys(rights, o)
		if hashed && wanted == nil && (en.paths.InOrderWithoutSort(left, l) == nil ||
			en.paths.InOrderWithoutSort(right, r) == nil && !en.goal.Satisfies(left)) {
			continue
		}
		j := en.mergeJoin(left, right, on, pairs, o, l, r, rows)
		if !hashed || !addedSort(j.Left, left) && !addedSort(j.Right, right) || en.goal.Satisfies(j) {
			keep(j)
		}
	}
}

// sideKeys returns the sort keys that one input of a merge join needs for the given order. side has that input's
// operand of each merge clause.
func sideKeys(side []expr.Expr, order []mergeKey) []plan.SortKey {
	keys := make([]plan.SortKey, len(order))
	for i, k := range order {
		keys[i] = plan.SortKey{Expr: side[k.pair], Desc: k.desc, NullsFirst: k.nullsFirst}
	}
	return keys
}

// hasDistinctCount reports whether the distinct count of either operand is known.
func (en *Enumerator) hasDistinctCount(p mergeClause) bool {
	return slices.ContainsFunc([]expr.Expr{p.left, p.right}, func(e expr.Expr) bool {
		c, ok := e.(*expr.Column)
		if !ok {
			return false
		}
		known, ok := en.estimator.Lookup(c.ID)
		return ok && (known.Stats != nil || known.Unique)
	})
}

// addedSort reports whether putting the join input was into order, with the result now, took an explicit Sort.
func addedSort(now, was plan.Node) bool {
	_, is := now.(*plan.Sort)
	return is && now != was
}

// mergeJoin builds a merge join for one order, for which l and r are the inputs' sort keys. Equalities that are not
// among the keys become join filters.
func (en *Enumerator) mergeJoin(left, right plan.Node, on []expr.Expr, pairs []mergeClause, keys []mergeKey, l,
	r []plan.SortKey, rows float64) *plan.Join {
	j := &plan.Join{Method: plan.MergeJoin}
	used := make([]bool, len(on))
	matched := left.Estimate().Rows * right.Estimate().Rows
	for _, k := range keys {
		p := pairs[k.pair]
		used[p.cond] = true
		matched *= en.estimator.JoinSelectivity(on[p.cond : p.cond+1])
		j.LeftKeys, j.RightKeys, j.Equals, j.Desc = append(j.LeftKeys, p.left), append(j.RightKeys, p.right),
			append(j.Equals, p.call), append(j.Desc, k.desc)
	}
	for i, c := range on {
		if !used[i] {
			j.On = append(j.On, c)
		}
	}
	j.Left, j.Right = en.paths.InOrder(left, l), en.paths.InOrder(right, r)
	a, b := j.Left.Estimate(), j.Right.Estimate()
	group := math.Min(matched/a.Rows, b.Rows) // the right rows of one key are read before the first is joined
	j.Est.Startup = a.Startup + b.Startup + (b.Total-b.Startup)*group/b.Rows
	if en.goal.Current != nil && en.goal.Current.Rows > 0 {
		// The first match may be far from the start: assume that the values of one side are spread evenly among those
		// of the other.
		j.Est.Startup += (a.Total-a.Startup)/(en.estimator.Groups(r[:1], b.Rows)+1) +
			(b.Total-b.Startup)/(en.estimator.Groups(l[:1], a.Rows)+1)
		// Each side also skips its rows that precede the first value of the other.
		first := pairs[keys[0].pair]
		j.Est.Startup += (a.Total-a.Startup)*estimate.FractionBefore(first.left, first.right, keys[0].desc,
			en.estimator.Lookup) +
			(b.Total-b.Startup)*estimate.FractionBefore(first.right, first.left, keys[0].desc, en.estimator.Lookup)
		j.Est.Startup = min(j.Est.Startup, a.Total+b.Total)
	}
	j.Est.Total = a.Total + b.Total + en.Cost.MergeJoin(a.Rows, b.Rows, rows, matched, len(j.On))
	return j
}

// goalOrder returns a merge order that also gives the join's result the order that the query wants, for example for
// ORDER BY. The remaining merge clauses follow the wanted keys. It returns nil unless all wanted keys are join keys.
func (en *Enumerator) goalOrder(lefts, rights []expr.Expr) []mergeKey {
	if en.goal.Current == nil {
		return nil
	}
	en.goal.Resolve()
	var out []mergeKey
	used := make([]bool, len(lefts))
	for _, k := range en.goal.Current.Keys {
		i := slices.IndexFunc(lefts, func(e expr.Expr) bool { return expr.Equal(e, k.Expr) })
		if i < 0 {
			i = slices.IndexFunc(rights, func(e expr.Expr) bool { return expr.Equal(e, k.Expr) })
		}
		if i < 0 || used[i] {
			return nil
		}
		used[i] = true
		out = append(out, mergeKey{i, k.Desc, k.NullsFirst})
	}
	for i, done := range used {
		if !done {
			out = append(out, mergeKey{pair: i})
		}
	}
	return out
}

// sortedByAny reports whether a node's rows are ordered by one of the expressions, in either direction.
func sortedByAny(node plan.Node, exprs []expr.Expr) bool {
	return slices.ContainsFunc(exprs, func(e expr.Expr) bool {
		return ordering.Satisfies(node, []plan.SortKey{{Expr: e}}, false) ||
			ordering.Satisfies(node, []plan.SortKey{{Expr: e, Desc: true}}, false)
	})
}

// existingOrder returns the longest prefix of a node's sort order that consists of the given expressions.
func existingOrder(node plan.Node, exprs []expr.Expr) []mergeKey {
	switch n := node.(type) {
	case *plan.Project:
		if n.Sets {
			return nil
		}
		moved := make([]expr.Expr, len(exprs))
		for i, e := range exprs {
			if c, ok := e.(*expr.Column); ok {
				if pos := plan.ColumnIndex(n.Out, c.ID); pos >= 0 {
					moved[i] = n.Exprs[pos]
				}
			}
		}
		return existingOrder(n.Input, moved)
	case *plan.Filter:
		return existingOrder(n.Input, exprs)
	case *plan.Limit:
		return existingOrder(n.Input, exprs)
	case *plan.Unique:
		return existingOrder(n.Input, exprs)
	case *plan.Scan:
		return scanOrder(n, exprs)
	case *plan.Sort:
		var out []mergeKey
		for _, k := range n.Keys {
			i := slices.IndexFunc(exprs, func(e expr.Expr) bool { return expr.Equal(e, k.Expr) })
			if i < 0 {
				break
			}
			out = append(out, mergeKey{i, k.Desc, k.NullsFirst})
		}
		return out
	case *plan.Join:
		if ordering.JoinKeepsOrder(n) {
			moved := sliceutil.Map(exprs, func(e expr.Expr) expr.Expr { return ordering.LeftKey(n, e) })
			return existingOrder(n.Left, moved)
		}
	}
	return nil
}

// scanOrder returns the longest prefix of an index scan's order that consists of the given expressions. It skips keys
// that are bound to a single value.
func scanOrder(n *plan.Scan, exprs []expr.Expr) []mergeKey {
	var out []mergeKey
	order, bound, _ := ordering.OfScan(n, make([]ordering.ScanKey, 0, 8))
	for pos, x := range order {
		i := slices.IndexFunc(exprs, func(e expr.Expr) bool { return e != nil && x.Orders(n, e) })
		switch {
		case i >= 0:
			out = append(out, mergeKey{i, x.Desc != n.Reverse, x.NullsFirst != n.Reverse})
		case pos >= bound:
			return out
		}
	}
	return out
}
