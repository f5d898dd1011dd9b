package search

import (
	"datapunk/internal/stack"
	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/planner/transform"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// Plan returns the physical plan of a statement.
func (s *Search) Plan(q *logical.Query) (*plan.Plan, error) {
	return stack.Interruptible(s.Opts.Env.Interrupt, func() (*plan.Plan, error) { return s.statement(q) })
}

func (s *Search) statement(q *logical.Query) (*plan.Plan, error) {
	s.Result = &plan.Plan{Command: q.Command, Subplans: map[*expr.Subquery]*plan.Subplan{}, Uses: q.Uses,
		Needs: q.Needs, Fixed: s.Opts.Fixed, Handed: s.Cost.ParallelRow}
	s.ApplySwitches(q)
	if err := s.paths.BindRankedOperators(q); err != nil {
		return nil, err
	}
	q = s.rewrite(rewrite.OnStatement, q)
	s.collectColumns(q, s.Needed, true)
	s.joins.InitHints(q)
	if len(q.Locks) > 0 { // row locking needs the stored rows, which column segments lack
		s.Opts.Columnar = nil
	}
	root, err := s.query(clause.WithRowGoal(q, logical.TupleFraction{Share: s.Opts.Fraction}))
	if err != nil {
		return nil, err
	}
	s.Result.Root = root
	list := q.Targets
	if q.Change != nil {
		list = q.Change.Returning
	}
	for _, t := range list {
		if !t.Junk {
			s.Result.Targets = append(s.Result.Targets, t)
		}
	}
	s.runPasses()
	return s.Result, nil
}

// query plans a query of any kind: SELECT, VALUES, a set operation or a modification. The resulting node outputs the
// select list without its junk entries, such as extra sort keys.
func (s *Search) query(q *logical.Query) (plan.Node, error) {
	if s.Opts.Env != nil {
		if err := s.Opts.Env.Interrupt(); err != nil {
			return nil, err
		}
	}
	if err := stack.Check(); err != nil {
		return nil, err
	}
	if err := s.planCTEs(q); err != nil {
		return nil, err
	}
	if s.Opts.Rewritten != nil {
		s.Opts.Rewritten(rewrite.ReduceGroupKeys(rewrite.ReduceOuterJoins(rewrite.PushHaving(q)), s.UniqueKeys))
	}
	var node plan.Node
	var err error
	switch {
	case q.Change != nil:
		return s.inScope(q, func() (plan.Node, error) { return s.modify(q) })
	case q.SetOp != nil:
		return s.sortedSetOp(q)
	case q.Command == logical.Values:
		node, err = s.values(q)
	default:
		q = s.rewrite(rewrite.OnQuery, q)
		if node, err = s.transformer.Run(transform.BeforePlanning, q, nil); node != nil || err != nil {
			return node, err
		}
		return s.selectQuery(q)
	}
	if err != nil {
		return nil, err
	}
	return s.sortAndLimit(q, node)
}
