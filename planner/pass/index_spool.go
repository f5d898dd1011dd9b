package pass

import (
	"slices"

	"datapunk/internal/threshold"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// A correlated subquery without a suitable index reads its table once for each outer row:
//
//	SELECT … FROM customer c, LATERAL (SELECT … FROM sale WHERE customer = c.id ORDER BY day DESC LIMIT 1) s
//
// Once such a scan has wasted as much time as hashing the table would take, it does that (plan.Scan.Spool). No estimate
// of the number of runs is needed, and the total is at most about twice that of the better choice.

func (x *Context) indexSpools() {
	for _, tree := range x.Plan.Trees() {
		plan.Walk(tree, func(n plan.Node) {
			if scan, ok := n.(*plan.Scan); ok {
				scan.Spool = x.spoolFor(scan)
			}
		})
	}
}

// spoolFor returns nil unless only a scan's filter is correlated, and has an equality with the outer row.
func (x *Context) spoolFor(scan *plan.Scan) *plan.Spool {
	if len(scan.Filter) == 0 || x.NoMaterial || x.NoHashJoin || x.Hints != nil || scan.Unique || !readsPlainly(scan) ||
		!x.Correlated(scan) || !x.Repeatable(scan) || x.TableRows(scan.Table) < threshold.MinSpooledRows {
		return nil
	}
	own, outer := map[expr.ColumnID]bool{}, map[expr.ColumnID]bool{}
	for _, c := range scan.Filter {
		if expr.Columns(c, outer); !logical.EffectsOf(c).Pure() {
			return nil
		}
	}
	for _, c := range scan.Out {
		own[c.ID] = true
		delete(outer, c.ID)
	}
	s := &plan.Spool{}
	for _, c := range scan.Filter {
		equal, nullSafe := c, estimate.NullSafeEquality(c)
		if nullSafe != nil {
			equal = nullSafe
		}
		if call, key, value, ok := clause.MatchEquiJoin(equal, own, outer); ok && !logical.Observable(equal) {
			if key, value = clause.Widened(key, value); clause.HashCompatible(key, value) && rewrite.CannotFail(key) {
				s.Keys = append(s.Keys, plan.SpoolKey{Key: key, Value: value, Collation: call.InputCollation(), NullSafe: nullSafe != nil})
			}
		}
	}
	shared := slices.IndexFunc(scan.Filter, func(c expr.Expr) bool {
		return clause.MentionsAny(c, outer) || logical.Observable(c) || !rewrite.CannotFail(c)
	})
	if s.Keys == nil {
		return nil
	}
	s.All, s.Rest = scan.WithLeadingFilters(shared), scan.Filter[shared:]
	if s.All.Hidden, s.All.Parallel = 0, false; !x.invariant(s.All) {
		return nil
	}
	s.After = x.TableRows(scan.Table)
	if scan.Index == nil && x.Columnar != nil && x.Columnar(scan.Table) {
		s.After *= columnarScansPerSpool
	}
	return s
}

// columnarScansPerSpool is the number of scans of column segments that take about as long as hashing their rows.
const columnarScansPerSpool = 8

// readsPlainly reports whether a scan returns all rows that pass its ranges and filters, and only their columns.
func readsPlainly(n *plan.Scan) bool {
	return n.Bitmap == nil && n.Ranking == nil && n.Fallback == nil && n.Cutoff == nil && n.TIDRange == nil && n.TIDs == nil &&
		n.CursorExpr == nil && n.Cursor == "" && len(n.RuntimeFilters)+n.DistinctPrefix+n.MaxRows == 0 && !n.KeysOnly &&
		!n.MinMaxOnly && !n.RowMark
}
