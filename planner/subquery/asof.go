package subquery

import (
	"maps"
	"slices"

	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/planner/predicate"
	"datapunk/planner/rewrite"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// AsOf is the decorrelated form of a subquery that finds the nearest row in time, such as SELECT … WHERE
// q.stock = t.stock AND q.at <= t.at ORDER BY q.at DESC LIMIT 1. It becomes the right side of an as-of join (see
// joinorder/asof.go).
type AsOf struct {
	Compares      []*expr.Call // the equalities, followed by the inequality on time
	Outer, inner  []expr.Expr  // the operands of Compares, from the outer row and from the subquery
	After, Strict bool
	// Bounds are further conditions that limit how far away in time the match may be, such as q.at > t.at - interval '1
	// hour'. They need testing only on the nearest row: if that fails, so does every farther row.
	Bounds []expr.Expr
	// Query returns all rows that could match any outer row, sorted by Keys. Keys are its output columns for the
	// subquery's side of each comparison in Compares. The join enumerator stores the plan of Query in Rows.
	Query   *logical.Query
	Rows    plan.Node
	Keys    []expr.Expr
	Targets []expr.Expr // the visible targets, over Rows and the outer row
}

// DecorrelateAsOf decorrelates a subquery for an as-of join. It returns nil if the subquery has another form.
func (rw *Rewriter) DecorrelateAsOf(q *logical.Query) *AsOf {
	free := *q
	free.OrderBy, free.Limit, free.Outer, free.Targets = nil, nil, nil, nil
	if n, ok := rewrite.IntLiteral(q.Limit); !ok || n != 1 || q.WithTies || q.Barred || len(q.Outer) == 0 ||
		!rw.IsSimple(&free) || clause.HasWindow(q) {
		return nil
	}
	if slices.ContainsFunc(q.Targets, func(t logical.Target) bool { return expr.HasSubquery(t.Expr) }) {
		return nil
	}
	outer := clause.IDSet(q.Outer)
	l := &AsOf{}
	var rest, ranges []expr.Expr
	for _, c := range expr.Conjuncts(q.Where) {
		switch call, op, own, other := matchCorrelation(c, outer); {
		case !clause.MentionsAny(c, outer):
			rest = append(rest, c)
		case call == nil:
			return nil
		case op == "=":
			l.add(call, own, other)
		default:
			ranges = append(ranges, c)
		}
	}
	ties, ok := l.matchTime(q, ranges, outer)
	if free.Where = expr.Conjoin(rest); !ok || referencesAny(&free, outer) {
		return nil
	}
	give := func(e expr.Expr) (*expr.Column, int) {
		at := slices.IndexFunc(free.Targets, func(t logical.Target) bool { return expr.Equal(t.Expr, e) })
		if at < 0 {
			at, free.Targets = len(free.Targets), append(free.Targets, logical.Target{ID: rw.NewColumn(), Expr: e})
		}
		return &expr.Column{Typing: clause.TypingOf(e), ID: free.Targets[at].ID}, at
	}
	for _, e := range l.inner {
		key, at := give(e)
		l.Keys, free.OrderBy = append(l.Keys, key), append(free.OrderBy, logical.Sort{Target: at})
	}
	for _, o := range ties { // the join takes the last of equal rows, or the first when it looks forward
		_, at := give(q.Targets[o.Target].Expr)
		free.OrderBy = append(free.OrderBy,
			logical.Sort{Target: at, Desc: o.Desc == l.After, NullsFirst: o.NullsFirst == l.After})
	}
	over := func(e expr.Expr) expr.Expr {
		return expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
			if c, ok := e.(*expr.Column); ok && !outer[c.ID] {
				c, _ = give(c)
				return c
			}
			return nil
		})
	}
	for i, e := range l.Bounds {
		l.Bounds[i] = over(e)
	}
	for _, t := range q.Targets {
		if !t.Junk {
			l.Targets = append(l.Targets, over(t.Expr))
		}
	}
	l.Query = &free
	return l
}

func (l *AsOf) add(call *expr.Call, own, outer expr.Expr) {
	under := call.InputCollation()
	l.Compares, l.inner, l.Outer = append(l.Compares, call), append(l.inner, clause.WithCollation(own, under)),
		append(l.Outer, clause.WithCollation(outer, under))
}

// matchTime finds the as-of condition among ranges, the subquery's correlated inequalities: the one that compares its
// first sort key, the time, with the outer row. It adds that to l, and those in the opposite direction to l.Bounds.
// ties are the remaining sort keys, which choose among rows with the same time. ok is false for other forms.
func (l *AsOf) matchTime(q *logical.Query, ranges []expr.Expr,
	outer map[expr.ColumnID]bool) (ties []logical.Sort, ok bool) {
	order := slices.DeleteFunc(slices.Clone(q.OrderBy),
		func(o logical.Sort) bool { return rewrite.Contains(l.inner, q.Targets[o.Target].Expr) })
	if len(order) == 0 || slices.ContainsFunc(order, func(o logical.Sort) bool {
		e := q.Targets[o.Target].Expr
		return o.Using != 0 || !eval.Quiet(e) || clause.MentionsAny(e, outer)
	}) {
		return nil, false
	}
	l.After = !order[0].Desc
	for _, c := range ranges {
		call, op, own, other := matchCorrelation(c, outer)
		switch {
		case !expr.Equal(clause.WithCollation(own, call.InputCollation()), q.Targets[order[0].Target].Expr):
			return nil, false
		case (op[0] == '>') != l.After:
			l.Bounds = append(l.Bounds, c)
		case ok:
			return nil, false
		default:
			l.add(call, own, other)
			l.Strict, ok = len(op) == 1, true
		}
	}
	return order[1:], ok
}

// matchCorrelation matches a predicate that compares an expression of the subquery (own) with one of the outer row
// (other), and returns op as in "own op other". call is nil if there is no match. own must not be able to fail, since
// the join computes it for rows that no run of the subquery would have read.
func matchCorrelation(c expr.Expr, outer map[expr.ColumnID]bool) (call *expr.Call, op string, own, other expr.Expr) {
	call, ok := c.(*expr.Call)
	if !ok || len(call.Args) != 2 || expr.HasSubquery(c) || estimate.Nondeterministic(call) {
		return nil, "", nil, nil
	}
	op, own, other = estimate.Operator(call), call.Args[0], call.Args[1]
	if clause.MentionsAny(own, outer) {
		op, own, other = estimate.Flip(op), other, own
	}
	mentioned := map[expr.ColumnID]bool{}
	expr.Columns(other, mentioned)
	maps.DeleteFunc(mentioned, func(id expr.ColumnID, _ bool) bool { return outer[id] })
	if op != "=" && !predicate.IsInequality[op] || len(mentioned) > 0 || clause.MentionsAny(own, outer) ||
		!eval.Quiet(own) || !clause.MergeJoinable(own, other) {
		return nil, "", nil, nil
	}
	return call, op, own, other
}

// referencesAny reports whether a query or one of its subqueries references one of the given outer columns.
func referencesAny(q *logical.Query, outer map[expr.ColumnID]bool) (found bool) {
	logical.Expressions(q, func(e expr.Expr) { found = found || clause.MentionsAny(e, outer) },
		func(sub *logical.Query) {
			found = found || slices.ContainsFunc(sub.Outer, clause.InSet(outer))
		})
	return found
}

// NullIfUnmatched returns an expression that is e if the join has found a row, and null otherwise.
func (l *AsOf) NullIfUnmatched(e expr.Expr) expr.Expr {
	if c, ok := e.(*expr.Column); ok && clause.ComputableFrom(l.Rows, c) {
		return c
	}
	return clause.NullUnless(&expr.IsNull{Typing: expr.Bool(), Arg: l.Keys[len(l.Keys)-1], Not: true}, e)
}
