package session

import (
	"cmp"
	"fmt"

	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/planner/share"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// price is what the rough plan of a query says.
type price struct {
	cost  float64
	root  plan.Estimate
	whole []expr.ColumnID // the first columns of the large tables of which all rows are looked at
}

// rough weighs a query, or gives nil if it cannot be planned. The first one is the statement as it was written.
func (h *sharing) rough(q *logical.Query) *price {
	if h.weighed++; h.weighed > len(h.known.prices) {
		o := h.s.planOptions(h.snapshot, h.params, true)
		o.Rough, o.CollapseLimit = true, min(o.CollapseLimit, roughJoins)
		var w *price
		if p, err := search.New(h.snapshot, h.s.statistics(h.snapshot), o).Try(q); err == nil {
			w = &price{p.Cost(), *p.Root.Estimate(), readWhole(p)}
			if h.weighed == 1 {
				h.parts.Parts, h.parts.Choices = p.Parts, p.Choices
			}
		}
		h.known.prices = append(h.known.prices, w)
	}
	return h.known.prices[h.weighed-1]
}

// readWhole finds price.whole.
func readWhole(p *plan.Plan) (list []expr.ColumnID) {
	for _, root := range p.Trees() {
		plan.Walk(root, func(n plan.Node) {
			if scan, ok := n.(*plan.Scan); ok && scan.Index == nil && scan.Found == nil {
				table := cmp.Or(scan.Of, scan.Ref)
				if table != nil && len(table.Cols) > 0 && scan.Est.Total >= worthSifting/float64(len(table.Relation.Children)+1) {
					list = append(list, table.Cols[0].ID)
				}
			}
		})
	}
	return list
}

// dear tells whether what is left of the statement is worth sharing.
func (h *sharing) dear() bool {
	if s := h.s; h.weighed == 0 {
		h.recall()
		if h.alone = h.rough(h.whole); h.alone != nil {
			h.cost = h.alone.cost
		}
		h.facts = share.Facts{Catalog: h.snapshot, Stats: s.statistics(h.snapshot).Table, Read: map[types.OID]bool{}, Env: &eval.Env{Env: &s.env, Params: h.params}}
		for _, u := range s.partsOf(h.snapshot, &h.parts, h.params) {
			h.facts.Read[u.Relation] = true
		}
	}
	return h.alone != nil && (h.cost >= worthSharing || h.always)
}

// way is one way to share a query.
type way struct {
	split    *share.Split
	cut      *share.Cut
	given    *logical.Query // the share with parameters for the Spare arguments of rows
	rows     *expr.FileRows // of all shares
	rest     logical.Query  // that reads them
	restCost float64        // of the statement with the rest in the query's place
	one      float64        // of one share
	cost     float64        // of one share, and of sending the rows of all
}

// beats tells whether the statement costs less by a way than by another. Each may be nil.
func (w *way) beats(other *way) bool {
	return w != nil && (other == nil || w.cost+w.restCost < other.cost+other.restCost)
}

// gains tells whether a way costs no more than a part of the work that it takes from the statement.
func (h *sharing) gains(w *way, part float64) bool { return w.cost <= part*(h.cost-w.restCost) }

// weigh finds what a way costs, or gives nil if it cannot be planned. It leaves the rest in the query's place.
func (h *sharing) weigh(q *logical.Query, split *share.Split, cut *share.Cut) *way {
	n := len(h.nodes) + 1
	one := h.rough(cut.Range(split.Share, n/2, h.s.engine.Functions))
	if one == nil {
		return nil
	}
	given, subqueries := split.Given(len(h.params))
	w := &way{split: split, cut: cut, given: given, one: one.cost, cost: shareCost + one.cost}
	if len(subqueries) > 0 { // the rest pays for these
		w.cost = shareCost + one.root.Total
	}
	w.rows = &expr.FileRows{Typing: expr.Of(types.Record), Function: sharesFunction, Args: append([]expr.Expr{textConst("")}, subqueries...), Spare: len(subqueries),
		Columns: split.Columns(), Distinct: split.Distinct(&h.facts), Found: true, Rows: one.root.Rows * float64(n)}
	for _, c := range w.rows.Columns {
		if c.Type.Phys == types.Bytes {
			w.cost += w.rows.Rows * sharedText
		} else {
			w.cost += w.rows.Rows * sharedValue
		}
	}
	w.rest = split.Rest(w.rows, fmt.Sprintf("on %d nodes by %s", n, h.snapshot.Relation(cut.Table).Columns[cut.Column-1].Name))
	*q = w.rest
	rest := h.rough(h.whole)
	if rest == nil {
		return nil
	}
	w.restCost = rest.cost
	return w
}
