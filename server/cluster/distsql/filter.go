package distsql

import (
	"slices"

	"datapunk/planner/fragment"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// A distributed filter (with semi-join reduction) may leave maxFiltered rows, or maxSelectivity of a large table. The planner has no
// statistics for them, so the rest has to be fast in any join order.
const (
	maxFiltered    = 30_000
	maxSelectivity = 1.0 / 200
)

// minFilterCost is what the scan of a table has to cost, in µs.
const minFilterCost = 20_000

// filterSubqueries distributes the filters on the tables of subqueries, which each fragment would otherwise scan in full.
func (h *planner) filterSubqueries(q *logical.Query) {
	if h.distributions != nil || q.Where == nil || !expr.HasSubquery(q.Where) || !h.expensive() {
		return
	}
	var first *fragment.Cut
	if cuts := fragment.Cuts(q, len(h.nodes)+1, &h.facts); len(cuts) > 0 {
		first = cuts[0]
	}
	_, inner := fragment.Reducible(q, first, &h.facts)
	h.filter(q, inner)
}

// filterAll distributes the table filters of a query that is not distributed itself.
func (h *planner) filterAll(q *logical.Query) {
	if q.Where != nil && h.expensive() {
		own, inner := fragment.Reducible(q, nil, &h.facts)
		h.filter(q, append(inner, own...))
	}
}

// filter replaces table scans by distributed filters where that gains enough.
func (h *planner) filter(q *logical.Query, tables []*logical.TableRef) {
	for _, table := range tables {
		if h.locks || h.filtered[table] || !h.always && !h.readsAll(table) {
			continue
		}
		h.filtered[table] = true
		filtered, cte := fragment.Reduce(q, table, &h.facts, h.binder.NewColumn)
		if filtered == nil {
			continue
		}
		before, ctes := *q, h.whole.CTEs
		*q = *filtered
		h.whole.CTEs = append([]*logical.CTE{cte}, ctes...)
		if !h.distributeFilter(cte.Query) {
			*q = before
			h.whole.CTEs = ctes
		}
	}
}

// readsAll reports whether one node would look at all rows of a large table, or of its partitions.
func (h *planner) readsAll(table *logical.TableRef) bool {
	return len(table.Cols) > 0 && slices.Contains(h.local.fullScans, table.Cols[0].ID)
}

// distributeFilter distributes the query that filters one table, if that gains enough.
func (h *planner) distributeFilter(q *logical.Query) bool {
	if h.distributions != nil {
		return h.tryShards(q, maxFiltered)
	}
	n := len(h.nodes) + 1
	split, cuts, whole := fragment.SplitComplete(q, h.env.Builtins, h.binder.NewColumn), fragment.Cuts(q, n, &h.facts), h.estimate(q)
	if split == nil || len(cuts) == 0 || whole == nil || whole.root.Rows > max(maxFiltered, maxSelectivity*cuts[0].Rows) && !h.always {
		return false
	}
	w := h.costCandidate(q, split, cuts[0])
	if w == nil {
		return false
	}
	// Each fragment reads the other tables by which rows are left out, and so does the rest. Only what is divided is taken from the
	// statement.
	taken := (whole.cost - w.one) * float64(n) / float64(n-1)
	return (h.always || w.cost <= maxCostRatio*taken && w.restCost <= h.cost+requestCost) && h.adopt(q, w)
}
