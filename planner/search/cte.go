package search

import (
	"math"

	"datapunk/internal/pgerr"
	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// cteScan plans a reference to a CTE under predicates.
func (s *Search) cteScan(f *logical.CTERef, conds []expr.Expr) (plan.Node, error) {
	if u, ok := s.recursiveUnions[f.CTE]; ok && f.Recursive {
		s.rounds[u] = true
		s.workTableReads++
		w := &plan.WorkTable{Union: u, Alias: f.Alias}
		for i, c := range f.Cols {
			if w.Out = append(w.Out, clause.PlanColumn(c)); f.CTE.Query.SetOp.Labels[i] != nil {
				w.Out[i].Typing = u.Out[i].Typing
			}
		}
		w.Est = plan.Estimate{Rows: math.Max(1, u.Est.Rows), Total: u.Est.Rows * s.Cost.MaterialRow}
		node, err := s.detachLabels(f.CTE.Query, w)
		if err != nil {
			return nil, err
		}
		return s.estimator.Filter(addMark(node, f.Mark), conds), nil
	}
	if f.CTE.Inlined() {
		q, rest := s.predicates.PushIntoSubquery(f.CTE.Query, &logical.SubqueryRef{Cols: f.Cols, Barrier: f.CTE.Barrier}, conds)
		node, err := s.query(q)
		if err != nil {
			return nil, err
		}
		return s.estimator.Filter(addMark(s.renameColumns(node, f.Cols), f.Mark), rest), nil
	}
	c := s.ctes[f.CTE]
	if c == nil {
		return nil, pgerr.Internal("WITH query %s has no plan", f.CTE.Name)
	}
	for _, u := range c.Rounds {
		s.rounds[u] = true
		s.workTableReads++
	}
	scan := &plan.CTEScan{CTE: c, Alias: f.Alias}
	for _, col := range f.Cols {
		scan.Out = append(scan.Out, clause.PlanColumn(col))
	}
	rows := 100.0
	if c.Root != nil {
		rows = c.Root.Estimate().Rows
		s.estimator.DescribeCTE(f, c.Root)
	}
	scan.Est = plan.Estimate{Rows: rows, Total: rows * s.Cost.MaterialRow}
	return s.estimator.Filter(addMark(scan, f.Mark), conds), nil
}

// hasSharedPlan reports whether an uncorrelated MATERIALIZED CTE has been planned already. The enclosing query may be
// planned several times, but all references must share that one plan, so that the CTE runs only once.
func (s *Search) hasSharedPlan(c *logical.CTE) bool {
	p := s.ctes[c]
	return p != nil && c.Materialized > 0 && len(c.Query.Outer)+len(p.Rounds) == 0
}

// planCTEs plans the materialized WITH queries of q. Inlined ones are planned at their references.
func (s *Search) planCTEs(q *logical.Query) error {
	for _, c := range q.CTEs {
		if c.Inlined() || (c.References == 0 && !c.Changes) || s.hasSharedPlan(c) {
			continue
		}
		p := &plan.CTE{Name: c.Name, Changes: c.Changes, Effects: c.Query.Effects()}
		p.Outer, _ = s.subqueries.SubstituteOuter(c.Query.Outer)
		s.ctes[c] = p
		var root plan.Node
		var err error
		around := s.rounds
		s.rounds = map[*plan.RecursiveUnion]bool{}
		if c.Recursive {
			root, err = s.recursiveCTE(c)
		} else {
			root, err = s.query(s.fastStartCTE(s.predicates.RestrictedCTE(c, q), c, q))
		}
		if err != nil {
			return err
		}
		p.Root = root
		for u := range s.rounds {
			if u != s.recursiveUnions[c] {
				p.Rounds = append(p.Rounds, u)
				around[u] = true
			}
		}
		s.rounds = around
		s.Result.CTEs = append(s.Result.CTEs, p)
	}
	return nil
}

func (s *Search) recursiveCTE(c *logical.CTE) (plan.Node, error) {
	op := c.Query.SetOp
	if err := s.planCTEs(c.Query); err != nil {
		return nil, err
	}
	u := &plan.RecursiveUnion{All: op.All}
	u.Out = setOpColumns(c.Query)
	s.recursiveUnions[c] = u
	var err error
	if u.Left, err = s.setOpInput(c.Query, op.Left); err != nil {
		return nil, err
	}
	u.Est = *u.Left.Estimate()
	u.Est.Rows *= s.Opts.Rounds
	if u.Right, err = s.setOpInput(c.Query, op.Right); err != nil {
		return nil, err
	}
	u.Est.Total += s.Opts.Rounds * u.Right.Estimate().Total
	return s.detachLabels(c.Query, u)
}
