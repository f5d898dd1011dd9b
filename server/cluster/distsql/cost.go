package distsql

import (
	"cmp"
	"fmt"

	"datapunk/planner/fragment"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/server/runtime/partitions"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// estimate summarizes the rough plan of a query.
type estimate struct {
	cost      float64
	root      plan.Estimate
	fullScans []expr.ColumnID // the first columns of the large tables of which all rows are looked at
}

// estimate plans a query roughly, or returns nil if that fails. The first call is for the original statement.
func (h *planner) estimate(q *logical.Query) *estimate {
	if h.estimated++; h.estimated > len(h.known.list) {
		o := h.env.PlanOptions(h.snapshot, h.params, true)
		o.Rough, o.CollapseLimit = true, min(o.CollapseLimit, roughJoins)
		if c := q.Change; c != nil { // planning replaces it by a copy, which later fragments would miss
			defer func(source *logical.Query) { c.Source = source }(c.Source)
		}
		var w *estimate
		if p, err := search.New(h.snapshot, h.env.Statistics(h.snapshot), o).Try(q); err == nil {
			w = &estimate{p.Cost(), *p.Root.Estimate(), fullScans(p)}
			if h.estimated == 1 {
				h.parts.Parts, h.parts.Choices = p.Parts, p.Choices
			}
		}
		h.known.list = append(h.known.list, w)
	}
	return h.known.list[h.estimated-1]
}

// fullScans computes estimate.fullScans.
func fullScans(p *plan.Plan) (list []expr.ColumnID) {
	for _, root := range p.Trees() {
		plan.Walk(root, func(n plan.Node) {
			if scan, ok := n.(*plan.Scan); ok && scan.Index == nil && scan.Bitmap == nil {
				table := cmp.Or(scan.Parent, scan.Ref)
				if table != nil && len(table.Cols) > 0 && scan.Est.Total >= minFilterCost/float64(len(table.Relation.Children)+1) {
					list = append(list, table.Cols[0].ID)
				}
			}
		})
	}
	return list
}

// expensive reports whether what is left of the statement is worth distributing.
func (h *planner) expensive() bool {
	if env := h.env; h.estimated == 0 {
		h.loadEstimates()
		if h.local = h.estimate(h.whole); h.local != nil {
			h.cost = h.local.cost
		}
		h.facts = fragment.Statistics{Catalog: h.snapshot, Stats: env.Statistics(h.snapshot).Table, Read: map[types.OID]bool{}, Env: &eval.Env{Env: &env.Eval, Params: h.params}}
		for _, u := range partitions.Of(env.Partitions, h.snapshot, &h.parts, h.params) {
			h.facts.Read[u.Relation] = true
		}
	}
	return h.local != nil && (h.cost >= MinCost || h.distributions != nil && h.cost >= MinShardCost || h.always)
}

// candidate is one way to distribute a query: a fragment for each node, and the rest for the leader.
type candidate struct {
	split    *fragment.Split
	cut      *fragment.Cut
	shards   *shardRequest  // in place of cut
	given    *logical.Query // the fragment with parameters for the Spare arguments of rows
	rows     *expr.FileRows // of all fragments
	rest     logical.Query  // that reads them
	restCost float64        // of the statement with the rest in the query's place
	one      float64        // of one fragment
	cost     float64        // of one fragment, and of sending the rows of all
}

// beats reports whether w makes the statement cheaper than other does. Either may be nil.
func (w *candidate) beats(other *candidate) bool {
	return w != nil && (other == nil || w.cost+w.restCost < other.cost+other.restCost)
}

// gains reports whether a candidate costs at most the given fraction of the work that it replaces.
func (h *planner) gains(w *candidate, part float64) bool { return w.cost <= part*(h.cost-w.restCost) }

// costCandidate builds and costs a candidate, or returns nil if it cannot be planned. It leaves the rest in the query's place.
func (h *planner) costCandidate(q *logical.Query, split *fragment.Split, cut *fragment.Cut) *candidate {
	n := len(h.nodes) + 1
	one := h.estimate(cut.Range(split.Fragment, n/2, h.env.Builtins))
	if one == nil {
		return nil
	}
	given, subqueries := split.ExtractInitPlans(len(h.params))
	w := &candidate{split: split, cut: cut, given: given, one: one.cost, cost: requestCost + one.cost}
	if len(subqueries) > 0 { // the rest pays for these
		w.cost = requestCost + one.root.Total
	}
	w.rows = &expr.FileRows{Typing: expr.Of(types.Record), Function: Function, Args: append([]expr.Expr{textConst("")}, subqueries...), Spare: len(subqueries),
		Columns: split.Columns(), Distinct: split.Distinct(&h.facts), Found: true, Rows: one.root.Rows * float64(n)}
	for _, c := range w.rows.Columns {
		if c.Type.Phys == types.Bytes {
			w.cost += w.rows.Rows * varValueCost
		} else {
			w.cost += w.rows.Rows * fixedValueCost
		}
	}
	w.rest = split.Final(w.rows, fmt.Sprintf("on %d nodes by %s", n, h.snapshot.Relation(cut.Table).Columns[cut.Column-1].Name))
	*q = w.rest
	rest := h.estimate(h.whole)
	if rest == nil {
		return nil
	}
	w.restCost = rest.cost
	return w
}
