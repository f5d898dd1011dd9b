package costsize

import (
	"math"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/cost"
	"datapunk/planner/estimate"
	"datapunk/planner/ordering"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// Filter adds a Filter to a node, unless there are no predicates.
func (es *Estimator) Filter(node plan.Node, conds []expr.Expr) plan.Node {
	if len(conds) == 0 {
		return node
	}
	f := &plan.Filter{Unary: plan.Unary{Input: node}, Conds: conds}
	f.Out = node.Output()
	est := *node.Estimate()
	est.Total += est.Rows * es.QualCost(conds)
	est.Rows *= estimate.All(es.WithExprStats(conds), es.Lookup)
	est.Rows = math.Max(est.Rows, 1)
	f.Est = est
	return f
}

// Gate puts a one-time filter above a node. Its predicates, such as $1 > 0, do not depend on the node's rows. They are
// tested once, and the node does not run at all if one fails.
func Gate(node plan.Node, conds []expr.Expr) plan.Node {
	if len(conds) == 0 || node == nil {
		return node
	}
	f := &plan.Filter{Unary: plan.Unary{Input: node}, Conds: conds, OneTime: true}
	f.Out, f.Est = node.Output(), *node.Estimate()
	return f
}

// Cheaper returns the node with the lower total cost, and a on a tie. Either may be nil.
func Cheaper(a, b plan.Node) plan.Node {
	if a == nil || b != nil && b.Estimate().Total < a.Estimate().Total {
		return b
	}
	return a
}

// makeIncremental turns a sort into an incremental sort if its input is ordered by a prefix of its keys.
func (es *Estimator) makeIncremental(n *plan.Sort) {
	if es.Opts.NoIncrementalSort {
		return
	}
	for n.Presorted < len(n.Keys)-1 && ordering.Satisfies(n.Input, n.Keys[:n.Presorted+1], true) {
		n.Presorted++
	}
	if n.Presorted == 0 {
		return
	}
	keys := sliceutil.Map(n.Keys[:n.Presorted], func(k plan.SortKey) expr.Expr { return k.Expr })
	in := n.Input.Estimate()
	groups := estimate.Groups(es.WithExprStats(keys), in.Rows, es.Lookup)
	work := groups * es.SortCost(in.Rows/groups, 0)
	n.Est.Total = in.Total + work + in.Rows*es.Cost.OutputRow
	n.Est.Startup = in.Startup + (n.Est.Total-in.Startup)/groups
}

// SortCost returns the cost of sorting rows, of which only limit are kept unless that is 0.
func (es *Estimator) SortCost(rows, limit float64) float64 {
	c := es.Cost.Sort(rows, limit)
	if es.Opts.NoSort {
		c += cost.Disabled
	}
	return c
}

// Sort adds a Sort to a node, unless its rows are in that order already.
func (es *Estimator) Sort(node plan.Node, keys []plan.SortKey) plan.Node {
	return es.TopN(node, keys, nil, nil)
}

// TopN adds a top-N Sort, which keeps only the rows needed for q's LIMIT and OFFSET, unless the node's rows are in that
// order already. limit is q's LIMIT expression after subquery pull-up, or nil for a full sort.
func (es *Estimator) TopN(node plan.Node, keys []plan.SortKey, q *logical.Query, limit expr.Expr) plan.Node {
	if ordering.Satisfies(node, keys, true) {
		return node
	}
	n := &plan.Sort{Unary: plan.Unary{Input: node}, Keys: keys}
	n.Out = node.Output()
	in := node.Estimate()
	top := 0.0
	if limit != nil {
		n.Top, n.Skip = limit, q.Offset
		if v, ok := es.CountValue(q.Limit); ok {
			top = v
			if o, ok := es.CountValue(q.Offset); ok {
				top += o
			}
		}
	}
	work := es.SortCost(in.Rows, top)
	n.Est = plan.Estimate{Rows: in.Rows, Startup: in.Total + work, Total: in.Total + work + in.Rows*es.Cost.OutputRow}
	es.makeIncremental(n)
	return n
}

// Distinct adds duplicate elimination: Unique if the input is ordered, and else a hashed Distinct.
func (es *Estimator) Distinct(node plan.Node) plan.Node {
	d := &plan.Distinct{Unary: plan.Unary{Input: node}}
	d.Out = node.Output()
	est := *node.Estimate()
	var keys []expr.Expr
	var ids []expr.ColumnID
	for _, c := range DistinctColumns(node) {
		keys, ids = append(keys, &expr.Column{Typing: c.Typing, ID: c.ID}), append(ids, c.ID)
	}
	groups := estimate.Groups(es.WithExprStats(keys), est.Rows, es.Lookup)
	if len(ordering.SortedKeys(node, keys)) == len(keys) {
		u := &plan.Unique{Unary: plan.Unary{Input: node}, Keys: ids}
		u.Out, u.Est = d.Out, plan.Estimate{Rows: groups, Startup: est.Startup, Total: est.Total +
			est.Rows*es.Cost.FilterRow}
		return u
	}
	d.Est = plan.Estimate{Rows: groups, Startup: est.Startup, Total: est.Total + es.Cost.Group(est.Rows, groups)}
	return d
}

// DistinctColumns returns the output columns of a node, without those that repeat an earlier expression:
//
//	SELECT DISTINCT a, a, b FROM t
func DistinctColumns(node plan.Node) []plan.Column {
	in := node
	for {
		sort, ok := in.(*plan.Sort)
		if !ok {
			break
		}
		in = sort.Input
	}
	p, ok := in.(*plan.Project)
	if !ok || p.Sets {
		return node.Output()
	}
	from := plan.Layout(p.Out)
	var kept []expr.Expr
	return slices.DeleteFunc(slices.Clone(node.Output()), func(c plan.Column) bool {
		at, ok := from[c.ID]
		if !ok || clause.IsVolatile(p.Exprs[at]) {
			return false
		}
		again := rewrite.Contains(kept, p.Exprs[at])
		kept = append(kept, p.Exprs[at])
		return again
	})
}
