package accesspath

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/vector"
)

// seeksRemote reports whether a foreign scan on the inner side of a nested loop can use an index of the remote server:
// it equates an indexed remote column with a value from the outer row.
func seeksRemote(n *plan.ForeignScan, outer map[expr.ColumnID]bool) bool {
	return n.Source != nil && slices.ContainsFunc(n.Pushed, func(p plan.PushedComparison) bool {
		c := n.Source.Columns[p.Column]
		return p.Op == "=" && c.Indexed && c.Opaque == "" && clause.MentionsAny(p.Value, outer) &&
			p.Value.Type().OID < desc.FirstUser && (collate.Bytewise(uint32(p.Value.Collation())) || types.IsDefaultCollation(p.Value.Collation()))
	})
}

// explainForeign returns the lines that a wrapper adds to EXPLAIN.
func explainForeign(env *function.Env, n *plan.ForeignScan, costs bool) (lines []fdw.Property) {
	if e, ok := n.Wrapper.(fdw.Explainer); ok {
		lines = e.Explain(env, n.Foreign, costs)
	}
	filterer, ok := n.Wrapper.(fdw.Filterer)
	if !ok {
		return lines
	}
	r := n.Request(func(e expr.Expr) (*vector.Vector, bool) {
		if c, ok := e.(*expr.Const); ok {
			return c.Value, true
		}
		return nil, true
	})
	return append(lines, filterer.ExplainScan(env, r)...)
}

// foreignPaths is the pathProvider for foreign tables. It offers no ordered paths, because package pushdown later moves
// sorts to the foreign server.
type foreignPaths struct{}

func (foreignPaths) Paths(rel *BaseRel, predicates, order []expr.Expr, _ float64) error {
	s, f := rel.selector, rel.ref
	t := s.DescribeForeign(f)
	if t.Err != nil || order != nil {
		return t.Err
	}
	if f.Sample != nil {
		return pgerr.Unsupported("TABLESAMPLE on the parent of foreign table \"%s\"", f.Relation.Name)
	}
	n := &plan.ForeignScan{Table: f.Relation, Alias: f.Alias, Ref: f, Parent: f.Of, Filter: predicates,
		Wrapper: t.Wrapper, Foreign: t.Table, Source: t.Remote[f.User]}
	s.Barriers = s.Barriers || s.KeepQualOrder || len(f.Secure) > 0
	n.Out, n.Numbers = s.neededColumns(f)
	for i, c := range n.Out {
		if n.Numbers[i] > 0 {
			n.Pushed = append(n.Pushed, Pushable(c, t.Table.Index(n.Numbers[i]), predicates, rel.own)...)
		}
	}
	if rel.outer != nil && !seeksRemote(n, rel.outer) {
		return nil
	}
	env := s.Opts.Env
	n.Explain = func(n *plan.ForeignScan, costs bool) []fdw.Property { return explainForeign(env, n, costs) }
	perRow := t.Estimate.PerRow + float64(len(predicates))*s.Cost.FilterRow
	n.Est = plan.Estimate{Rows: s.estimator.RowsAfter(rel.rows, predicates), Startup: t.Estimate.Startup,
		Total: t.Estimate.Startup + rel.rows*perRow + s.estimator.SubplanCost(rel.rows, predicates)}
	if rel.outer != nil {
		n.Est.Total = t.Estimate.Startup + n.Est.Rows*perRow
	}
	rel.add(n)
	return nil
}

// Pushable returns the predicates in conds that a foreign data wrapper or file reader can evaluate on column c, which
// has the given index among the reader's columns. These are comparisons with values that do not reference own, the
// scanned columns. Text comparisons qualify only if comparing bytes gives the right answer.
func Pushable(c plan.Column, index int, conds []expr.Expr, own map[expr.ColumnID]bool) (list []plan.PushedComparison) {
	key := &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name}
	for _, cond := range conds {
		op, value, ok := clause.MatchComparison(cond, key, own, &desc.IndexKey{})
		if ok && (op == "=" && !estimate.Nondeterministic(cond.(*expr.Call)) ||
			collate.Bytewise(uint32(cond.(*expr.Call).InputCollation()))) {
			list = append(list, plan.PushedComparison{Column: index, Op: op, Value: value, Cond: cond})
		}
	}
	return list
}
