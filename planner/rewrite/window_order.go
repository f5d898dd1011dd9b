package rewrite

import (
	"cmp"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// OrderWindows makes windows with a common sort prefix adjacent, the longest order first, so that one sort serves them
// all. A window that matches ORDER BY comes last. Ties are broken as in PostgreSQL, since the last window determines
// the order of the result.
//
//	SELECT sum(x) OVER (PARTITION BY a), rank() OVER (PARTITION BY a ORDER BY b) FROM t
//
// This is sorted once, by a and b.
func OrderWindows(q *logical.Query) *logical.Query {
	if len(q.Windows) < 2 {
		return q
	}
	used := make([]bool, len(q.Windows))
	for _, t := range q.Targets {
		expr.Walk(t.Expr, func(e expr.Expr) bool {
			if w, ok := e.(*expr.Window); ok {
				used[w.Spec] = true
			}
			return true
		})
	}
	positions := sortRefsOf(q)
	orders := sliceutil.Map(q.Windows, func(w logical.WindowSpec) []sortItem { return positions.of(w) })
	order := make([]int, len(q.Windows))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int {
		if used[a] != used[b] {
			return cmp.Compare(b2i(used[b]), b2i(used[a]))
		}
		return slices.CompareFunc(orders[b], orders[a], sortItem.compare)
	})
	if slices.IsSorted(order) {
		return q
	}
	c := *q
	c.Windows = make([]logical.WindowSpec, len(order))
	to := make([]int, len(order))
	for i, old := range order {
		c.Windows[i], to[old] = q.Windows[old], i
	}
	c.Targets = slices.Clone(q.Targets)
	for i := range c.Targets {
		c.Targets[i].Expr = expr.RewriteDown(c.Targets[i].Expr, func(e expr.Expr) expr.Expr {
			if w, ok := e.(*expr.Window); ok {
				moved := *w
				moved.Spec = to[w.Spec]
				return &moved
			}
			return nil
		})
	}
	return &c
}

// sortItem is a sort key of a window. ref is the position of its expression in sortRefs.
type sortItem struct {
	ref              int
	desc, nullsFirst bool
}

func (a sortItem) compare(b sortItem) int {
	return cmp.Or(cmp.Compare(a.ref, b.ref), cmp.Compare(b2i(a.desc), b2i(b.desc)),
		cmp.Compare(b2i(a.nullsFirst), b2i(b.nullsFirst)))
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}

// sortRefs lists the expressions that a query sorts and groups by, in the order of PostgreSQL's tleSortGroupRef. The
// ORDER BY expressions are first, so that the windows that use them come last.
type sortRefs []expr.Expr

func sortRefsOf(q *logical.Query) sortRefs {
	var p sortRefs
	for _, o := range q.OrderBy {
		p.add(q.Targets[o.Target].Expr)
	}
	for _, e := range q.GroupBy {
		p.add(e)
	}
	for _, w := range q.Windows {
		for _, o := range w.Order {
			p.add(o.Expr)
		}
		for _, e := range w.Partition {
			p.add(e)
		}
	}
	return p
}

func (p *sortRefs) add(e expr.Expr) int {
	at := slices.IndexFunc(*p, func(x expr.Expr) bool { return expr.Equal(x, e) })
	if at < 0 {
		at = len(*p)
		*p = append(*p, e)
	}
	return at
}

// of returns the sort keys of a window, without duplicates.
func (p *sortRefs) of(w logical.WindowSpec) (list []sortItem) {
	put := func(i sortItem) {
		if !slices.ContainsFunc(list, func(x sortItem) bool { return x.ref == i.ref }) {
			list = append(list, i)
		}
	}
	for _, e := range w.Partition {
		put(sortItem{ref: p.add(e)})
	}
	for _, o := range w.Order {
		put(sortItem{p.add(o.Expr), o.Desc, o.NullsFirst})
	}
	return list
}
