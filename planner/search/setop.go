package search

import (
	"math"
	"slices"

	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// prepareRows prepares the expressions of a VALUES list. One that has only constants, and may be long, is not copied.
func (s *Search) prepareRows(rows [][]expr.Expr) (_ [][]expr.Expr, err error) {
	isComputed := func(e expr.Expr) bool { return !expr.Is[*expr.Const](e) }
	if !slices.ContainsFunc(rows, func(row []expr.Expr) bool { return slices.ContainsFunc(row, isComputed) }) {
		return rows, nil
	}
	prepared := make([][]expr.Expr, len(rows))
	for i, row := range rows {
		if prepared[i], err = s.prepareExprs(row); err != nil {
			return nil, err
		}
	}
	return prepared, nil
}

func (s *Search) values(q *logical.Query) (plan.Node, error) {
	if q.SetReturning { // the single row of an INSERT
		targets := append([]logical.Target(nil), q.Targets...)
		for i, e := range q.Rows[0] {
			targets[i].Expr = e
		}
		return s.project(&plan.Result{Base: plan.Base{Est: plan.Estimate{Rows: 1, Total: 0.01}}}, targets)
	}
	rows, err := s.prepareRows(q.Rows)
	if err != nil {
		return nil, err
	}
	v := &plan.Values{Rows: rows, Tail: q.Tail}
	for _, t := range q.Targets {
		if !t.Junk {
			v.Out = append(v.Out, plan.Column{ID: t.ID, Typing: clause.TypingOf(t.Expr), Name: t.Name})
		}
	}
	n := float64(len(q.Rows))
	if q.Tail != nil {
		n += float64(q.Tail.N)
	}
	v.Est = plan.Estimate{Rows: n, Total: s.Cost.ValuesRow * n}
	if len(v.Out) < len(q.Targets) { // ORDER BY an expression
		return s.project(v, q.Targets)
	}
	return v, nil
}

// setOpColumns returns the columns that a set operation compares. Those with labels have the labels attached.
func setOpColumns(q *logical.Query) (out []plan.Column) {
	for i, t := range q.Targets {
		e := t.Expr
		if labeling := q.SetOp.Labels[i]; labeling != nil {
			e = labeling.Attach(e)
		}
		if !t.Junk {
			out = append(out, plan.Column{ID: t.ID, Typing: clause.TypingOf(e), Name: t.Name})
		}
	}
	return out
}

// setOpInput plans one side of the set operation q, and attaches its labels.
func (s *Search) setOpInput(q, side *logical.Query) (plan.Node, error) {
	node, err := s.query(side)
	if err != nil || q.SetOp.Labels == nil {
		return node, err
	}
	var targets []logical.Target
	for i, c := range node.Output() {
		var e expr.Expr = &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name}
		if labeling := q.SetOp.Labels[i]; labeling != nil {
			e = labeling.Attach(clause.WithCollation(e, q.Targets[i].Expr.Collation()))
		}
		targets = append(targets, logical.Target{ID: s.NewColumn(), Name: c.Name, Expr: e})
	}
	return s.project(node, targets)
}

// detachLabels converts a node with the setOpColumns of q to the result columns of q, under the same IDs.
func (s *Search) detachLabels(q *logical.Query, node plan.Node) (plan.Node, error) {
	if q.SetOp.Labels == nil {
		return node, nil
	}
	var targets []logical.Target
	for i, c := range node.Output() {
		var e expr.Expr = &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name}
		if labeling := q.SetOp.Labels[i]; labeling != nil {
			e = labeling.Detach(e, clause.TypingOf(q.Targets[i].Expr))
		}
		targets = append(targets, logical.Target{ID: c.ID, Name: c.Name, Expr: e})
	}
	return s.project(node, targets)
}

// sortedSetOp plans a set operation with its ORDER BY and LIMIT.
func (s *Search) sortedSetOp(q *logical.Query) (plan.Node, error) {
	node, err := s.setOp(q)
	if err != nil {
		return nil, err
	} else if q.SetOp.Labels == nil {
		return s.sortAndLimit(q, node)
	}
	labeled := *q
	labeled.Targets = nil
	for _, c := range node.Output() {
		labeled.Targets = append(labeled.Targets,
			logical.Target{ID: c.ID, Name: c.Name, Expr: &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name}})
	}
	if node, err = s.sortAndLimit(&labeled, node); err != nil {
		return nil, err
	}
	return s.detachLabels(q, node)
}

func (s *Search) setOp(q *logical.Query) (plan.Node, error) {
	q, merged := s.subqueries.PushUnionLimit(q)
	op := q.SetOp
	left, err := s.setOpInput(q, op.Left)
	if err != nil {
		return nil, err
	}
	right, err := s.setOpInput(q, op.Right)
	if err != nil {
		return nil, err
	}
	out := setOpColumns(q)
	l, r := left.Estimate(), right.Estimate()
	if op.Kind == logical.Union {
		s.estimator.DescribeUnion(op, out, left, right)
		if !op.All {
			left = skipInnerDistinct(left, out)
			l = left.Estimate()
		}
		a := &plan.Append{List: []plan.Node{left, right}}
		// Flatten nested UNION ALLs into one Append.
		if inner, ok := left.(*plan.Append); ok && (inner.Order != nil) == merged {
			a.List = append(append([]plan.Node(nil), inner.List...), right)
		}
		a.Out = out
		a.Est = plan.Estimate{Rows: l.Rows + r.Rows, Startup: l.Startup, Total: l.Total + r.Total}
		if merged {
			a.Order, a.Est.Startup = orderKeys(q), l.Startup+r.Startup
		}
		if op.All {
			return a, nil
		}
		if in := s.sortIfTiny(a); in != a {
			return s.estimator.Distinct(in), nil
		}
		d := &plan.Distinct{Unary: plan.Unary{Input: a}}
		d.Out = out
		d.Est = plan.Estimate{Rows: a.Est.Rows * 0.7, Startup: a.Est.Total, Total: a.Est.Total +
			s.Cost.Group(a.Est.Rows, a.Est.Rows*0.7)}
		return d, nil
	}
	if op.Kind == logical.Intersect && l.Rows > 2*r.Rows+1000 { // only the left side is hashed
		left, right, l, r = right, left, r, l
	}
	n := &plan.SetOp{Kind: op.Kind, All: op.All, Left: left, Right: right}
	n.Out = out
	n.Est = plan.Estimate{Rows: math.Max(1, l.Rows*0.5), Startup: l.Total + r.Total, Total: l.Total + r.Total +
		s.Cost.Group(l.Rows+r.Rows, l.Rows)}
	return n, nil
}

// skipInnerDistinct removes a redundant duplicate elimination in (a UNION b) UNION c. If side, the left input of a
// UNION with the columns out, is itself a UNION with the same types and collations, it returns the Append below that
// side's Distinct. Otherwise it returns side.
func skipInnerDistinct(side plan.Node, out []plan.Column) plan.Node {
	d, ok := side.(*plan.Distinct)
	if !ok {
		return side
	}
	in, ok := d.Input.(*plan.Append)
	if !ok || in.Family || in.Prune != nil || in.Order != nil ||
		!slices.EqualFunc(in.Out, out, func(a, b plan.Column) bool { return a.T == b.T && a.C == b.C }) {
		return side
	}
	return in
}
