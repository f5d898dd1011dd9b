package session

import (
	"slices"

	"datapunk/planner/share"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// How many rows may be left of a table: mostSifted, or of a large one a part. The planner knows little about their values, so the
// rest has to be quick in any order of its joins.
const (
	mostSifted = 30_000
	partSifted = 1.0 / 200
)

// worthSifting is what the scan of a table has to cost, in µs.
const worthSifting = 20_000

// siftSubqueries shares the search in the tables of a query's subqueries, where each share of the query would have to do all of it.
func (h *sharing) siftSubqueries(q *logical.Query) {
	if q.Where == nil || !expr.HasSubquery(q.Where) || !h.dear() {
		return
	}
	var first *share.Cut
	if cuts := share.Cuts(q, len(h.nodes)+1, &h.facts); len(cuts) > 0 {
		first = cuts[0]
	}
	_, inner := share.Siftable(q, first, &h.facts)
	h.sift(q, inner)
}

// siftAll shares the search in the tables of a query that is not shared itself.
func (h *sharing) siftAll(q *logical.Query) {
	if q.Where != nil && h.dear() {
		own, inner := share.Siftable(q, nil, &h.facts)
		h.sift(q, append(inner, own...))
	}
}

// sift puts shares in the place of those of some tables for which that gains enough.
func (h *sharing) sift(q *logical.Query, tables []*logical.TableRef) {
	for _, table := range tables {
		if h.locks || h.sifted[table] || !h.always && !h.readsAll(table) {
			continue
		}
		h.sifted[table] = true
		sifted, cte := share.Sift(q, table, &h.facts, h.binder.NewColumn)
		if sifted == nil {
			continue
		}
		before, ctes := *q, h.whole.CTEs
		*q = *sifted
		h.whole.CTEs = append([]*logical.CTE{cte}, ctes...)
		if !h.search(cte.Query) {
			*q = before
			h.whole.CTEs = ctes
		}
	}
}

// readsAll tells whether one node would look at all rows of a large table, or of its partitions.
func (h *sharing) readsAll(table *logical.TableRef) bool {
	return len(table.Cols) > 0 && slices.Contains(h.alone.whole, table.Cols[0].ID)
}

// search shares the query that gives a sifted table's rows, if that gains enough.
func (h *sharing) search(q *logical.Query) bool {
	n := len(h.nodes) + 1
	split, cuts, whole := share.Whole(q, h.s.engine.Functions, h.binder.NewColumn), share.Cuts(q, n, &h.facts), h.rough(q)
	if split == nil || len(cuts) == 0 || whole == nil || whole.root.Rows > max(mostSifted, partSifted*cuts[0].Rows) && !h.always {
		return false
	}
	w := h.weigh(q, split, cuts[0])
	if w == nil {
		return false
	}
	// Each share reads the other tables by which rows are left out, and so does the rest. Only what is divided is taken from the statement.
	taken := (whole.cost - w.one) * float64(n) / float64(n-1)
	return (h.always || w.cost <= sharedGain*taken && w.restCost <= h.cost+shareCost) && h.take(q, w)
}
