package search

import (
	"math"
	"slices"

	"datapunk/planner/clause"
	"datapunk/planner/goal"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// postponedTargets reports which select list entries must be evaluated after ORDER BY and DISTINCT ON, or returns nil
// if none. It follows PostgreSQL's make_sort_input_target: these are the volatile and set-returning entries that are
// not sort keys. Set-returning calls must all be evaluated together, so if one is a sort key, none of them is
// postponed, and withSets is false.
func postponedTargets(q *logical.Query, targets []logical.Target) (postponed []bool, withSets bool) {
	isKey := func(t logical.Target) bool {
		return slices.ContainsFunc(q.OrderBy, func(o logical.Sort) bool { return targets[o.Target].ID == t.ID }) ||
			slices.ContainsFunc(q.On, func(e expr.Expr) bool { return e.(*expr.Column).ID == t.ID })
	}
	withSets = q.SetReturning &&
		!slices.ContainsFunc(targets, func(t logical.Target) bool { return isKey(t) && clause.ReturnsSet(t.Expr) })
	for i, t := range targets {
		if set := q.SetReturning && clause.ReturnsSet(t.Expr); set && withSets ||
			!set && clause.IsVolatile(t.Expr) && !isKey(t) {
			if postponed == nil {
				postponed = make([]bool, len(targets))
			}
			postponed[i] = true
		}
	}
	return postponed, withSets
}

// splitProjection plans a select list in two parts, below and above the sort. It returns nil if no target is postponed.
func (s *Search) splitProjection(q *logical.Query, node plan.Node, targets []logical.Target) (plan.Node, error) {
	if q.Distinct || len(q.OrderBy) == 0 {
		return nil, nil
	}
	postponed, withSets := postponedTargets(q, targets)
	if postponed == nil {
		return nil, nil
	}
	p, rest, err := s.sortInput(node, targets, postponed)
	if err != nil {
		return nil, err
	}
	var ordered plan.Node
	if clause.SortsFromRows(q) {
		if by, err := s.sortKeys(q, targets); err != nil {
			return nil, err
		} else if by != nil {
			ordered = s.paths.OrderedByIndex(node, by, q)
		}
	}
	keys := orderKeys(q)
	switch {
	case ordered != nil:
		p.Input, p.Est, node = ordered, *ordered.Estimate(), p
	case len(q.On) > 0:
		node = s.distinctOn(q, p)
	case withSets: // a set may be empty, so LIMIT does not bound the sort
		node = s.estimator.Sort(p, keys)
	default:
		node = s.sortForLimit(p, keys, q)
	}
	if node, err = s.project(node, rest); err != nil {
		return nil, err
	}
	return s.limit(q, node, keys)
}

// sortInput builds the projection below the sort: it passes on the columns of node, and adds the targets that are not
// postponed until after the sort. rest is the select list to evaluate above the sort, rewritten to use those columns.
func (s *Search) sortInput(node plan.Node, targets []logical.Target,
	postponed []bool) (p *plan.Project, rest []logical.Target, err error) {
	var columns []plan.Column
	var exprs []expr.Expr
	rest = slices.Clone(targets)
	for i, t := range targets {
		if postponed[i] {
			continue
		}
		e, err := s.prepareExpr(t.Expr)
		if err != nil {
			return nil, nil, err
		}
		columns, exprs = append(columns, plan.Column{ID: t.ID, Typing: clause.TypingOf(e), Name: t.Name}),
			append(exprs, e)
		rest[i].Expr = &expr.Column{Typing: clause.TypingOf(e), ID: t.ID, Name: t.Name}
	}
	node, _ = s.projectSets(node, exprs, false)
	p = passThrough(node)
	p.Out, p.Exprs, p.Est = append(p.Out, columns...), append(p.Exprs, exprs...), *node.Estimate()
	return p, rest, nil
}

// project adds a Project node that computes a select list over in, including its junk targets (hidden entries such as
// sort keys). It returns in itself if that has exactly these columns.
func (s *Search) project(in plan.Node, targets []logical.Target) (plan.Node, error) {
	exprs := make([]expr.Expr, len(targets))
	sets := false
	for i, t := range targets {
		var err error
		if exprs[i], err = s.prepareExpr(t.Expr); err != nil {
			return nil, err
		}
		sets = sets || clause.ReturnsSet(exprs[i])
	}
	if sets {
		in, _ = s.projectSets(in, exprs, true)
	}
	p := &plan.Project{Unary: plan.Unary{Input: in}, Exprs: exprs, Sets: sets}
	p.Out = make([]plan.Column, 0, len(targets))
	identity := len(targets) == len(in.Output())
	for i, t := range targets {
		e := exprs[i]
		p.Out = append(p.Out, plan.Column{ID: t.ID, Typing: clause.TypingOf(e), Name: t.Name})
		c, ok := e.(*expr.Column)
		identity = identity && ok && c.ID == t.ID && in.Output()[i].ID == c.ID
		if ok && c.ID != t.ID {
			if k, known := s.estimator.Columns[c.ID]; known {
				s.estimator.Columns[t.ID] = k
			}
		}
	}
	if identity {
		return in, nil
	}
	est := *in.Estimate()
	est.Total += est.Rows * s.Cost.FilterRow * float64(len(targets))
	if p.Sets {
		est.Rows *= setRows(exprs)
	}
	p.Est = est
	return p, nil
}

// sortAndLimit applies ORDER BY, LIMIT and OFFSET to a node that outputs the query's targets, and drops junk targets.
func (s *Search) sortAndLimit(q *logical.Query, node plan.Node) (plan.Node, error) {
	keys := orderKeys(q)
	if len(keys) > 0 && len(q.On) == 0 { // DISTINCT ON has sorted already
		node = s.sortForLimit(node, keys, q)
	}
	return s.limit(q, node, keys)
}

// defaultLockLimit bounds the estimated rows of a locking query whose LIMIT is not known at plan time.
const defaultLockLimit = 100

func (s *Search) limit(q *logical.Query, node plan.Node, keys []plan.SortKey) (plan.Node, error) {
	if q.Limit != nil || q.Offset != nil {
		l := &plan.Limit{Unary: plan.Unary{Input: node}}
		var err error
		if l.Count, err = s.prepareExpr(q.Limit); err != nil {
			return nil, err
		}
		if l.Offset, err = s.prepareExpr(q.Offset); err != nil {
			return nil, err
		}
		if q.WithTies {
			l.Ties = keys
		}
		l.Out = node.Output()
		est := *node.Estimate()
		n, ok := s.estimator.CountValue(l.Count)
		if _, constant := l.Count.(*expr.Const); !ok && !constant && l.Count != nil && len(q.Locks) > 0 {
			n, ok = max(min(est.Rows*goal.UnknownLimit, defaultLockLimit), 1), true
		}
		if ok && n < est.Rows {
			est.Total = est.Startup + (est.Total-est.Startup)*n/math.Max(est.Rows, 1)
			est.Rows = n
		}
		l.Est = est
		node = l
	}
	if q.SetOp != nil { // a set operation outputs no junk targets
		return node, nil
	}
	return dropJunk(node, q.Targets), nil
}

// dropJunk removes the columns of junk targets, which were computed only for sorting and are not part of the result.
func dropJunk(node plan.Node, targets []logical.Target) plan.Node {
	junk := false
	for _, t := range targets {
		junk = junk || t.Junk
	}
	if !junk {
		return node
	}
	p := &plan.Project{Unary: plan.Unary{Input: node}}
	for _, t := range targets {
		if !t.Junk {
			c := plan.Column{ID: t.ID, Typing: clause.TypingOf(t.Expr), Name: t.Name}
			p.Out = append(p.Out, c)
			p.Exprs = append(p.Exprs, &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name})
		}
	}
	p.Est = *node.Estimate()
	return p
}

// sortForLimit sorts a node. If q has a LIMIT, the sort keeps only the first rows.
func (s *Search) sortForLimit(node plan.Node, keys []plan.SortKey, q *logical.Query) plan.Node {
	if q.Limit == nil || q.WithTies {
		return s.estimator.Sort(node, keys)
	}
	return s.estimator.TopN(node, keys, q, s.subqueries.Substitute(q.Limit))
}

// passThrough returns a projection of all columns of a node, to which the caller adds more.
func passThrough(node plan.Node) *plan.Project {
	p := &plan.Project{Unary: plan.Unary{Input: node}}
	p.Out = append(p.Out, node.Output()...)
	for _, c := range p.Out {
		p.Exprs = append(p.Exprs, &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name})
	}
	return p
}

// orderKeys returns the keys of ORDER BY over the query's output columns.
func orderKeys(q *logical.Query) []plan.SortKey {
	var keys []plan.SortKey
	for _, o := range q.OrderBy {
		t := q.Targets[o.Target]
		key := expr.Expr(&expr.Column{Typing: clause.TypingOf(t.Expr), ID: t.ID, Name: t.Name})
		if t.Junk && q.SetOp != nil { // a set operation does not output it
			key = t.Expr
		}
		keys = append(keys, plan.SortKey{Expr: key, Desc: o.Desc, NullsFirst: o.NullsFirst})
	}
	return keys
}

// addTargets adds computed columns to the output of a node, which may be nil.
func (s *Search) addTargets(node plan.Node, more []logical.Target) plan.Node {
	if node == nil || len(more) == 0 {
		return node
	}
	p := passThrough(node)
	for _, t := range more {
		p.Out, p.Exprs = append(p.Out, plan.Column{ID: t.ID, Typing: clause.TypingOf(t.Expr), Name: t.Name}),
			append(p.Exprs, s.subqueries.Substitute(t.Expr))
	}
	p.Est = *node.Estimate()
	return p
}
