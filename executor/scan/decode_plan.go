package scan

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
)

// decodePlan is a scan's schedule for late materialization: which columns to decode before each group of conditions
// (early), and which only for the rows that have passed them all (late).
type decodePlan struct {
	filter []*eval.Eval
	// rechecks has one element per condition in filter, true if it repeats an index condition, so that EXPLAIN ANALYZE
	// counts the rows that it removes as removed by index recheck. It is nil if there is no such condition.
	rechecks []bool
	early    []stage
	late     columns
}

// newDecodePlan chooses the order in which to decode columns and test conds. wanted is the number of leading output
// columns to decode even if no condition needs them.
func (s *projector) newDecodePlan(conds []expr.Expr, wanted int) (r decodePlan, err error) {
	if r.filter, err = op.Compile(conds, plan.Layout(s.node.Out), s.env); err != nil {
		return r, err
	}
	r.rechecks = indexConds(s.node, conds)
	decoded := map[int]bool{}
	for _, k := range s.keyFilters {
		decoded[k.column] = true
	}
	r.early = s.stages(conds, decoded)
	for i, n := range s.node.Numbers[:min(wanted, len(s.node.Numbers))] {
		if !decoded[i] {
			r.late.positions, r.late.numbers = append(r.late.positions, i), append(r.late.numbers, n)
		}
	}
	return r, nil
}

// indexConds reports for each of conds whether EXPLAIN shows it as an Index Cond rather than as a Filter. It returns
// nil if none is.
func indexConds(node *plan.Scan, conds []expr.Expr) (marks []bool) {
	for i, e := range conds {
		if slices.ContainsFunc(node.IndexConds, func(c expr.Expr) bool { return expr.Equal(c, e) }) && !slices.Contains(node.ResidualFilter(), e) {
			if marks == nil {
				marks = make([]bool, len(conds))
			}
			marks[i] = true
		}
	}
	return marks
}

// sameKind finds the consecutive conditions in [from, to) that are of the same kind as the first, so that they can be
// evaluated and counted together. marks, from indexConds, tells index conditions from filters. It returns the end of
// that run, and whether it consists of index conditions.
func sameKind(marks []bool, from, to int) (end int, marked bool) {
	if marks == nil {
		return to, false
	}
	for end = from + 1; end < to && marks[end] == marks[from]; {
		end++
	}
	return end, marks[from]
}

// stage is one step of late materialization: some consecutive conditions of a scan, and the columns that they are the
// first to need. These columns are decoded only for the rows that have passed the earlier stages.
type stage struct {
	columns
	from, to int // the range of the scan's conditions that it tests
	// neededLater is set if a later stage's conditions use one of this stage's columns. If it is not, and the stage is
	// skipped because all rows of a batch are known to pass, deferred is set and the columns are decoded last.
	neededLater, deferred bool
}

// cheapFirst moves the conditions on fixed-width columns to the front, if no condition can raise an error.
func cheapFirst(conds []expr.Expr) []expr.Expr {
	if len(conds) < 2 || !slices.ContainsFunc(conds, readsVarWidth) || slices.ContainsFunc(conds, mayFail) {
		return conds
	}
	out := slices.DeleteFunc(slices.Clone(conds), readsVarWidth)
	for _, e := range conds {
		if readsVarWidth(e) {
			out = append(out, e)
		}
	}
	return out
}

// readsVarWidth reports whether an expression reads a column of variable width.
func readsVarWidth(e expr.Expr) bool {
	return expr.Contains(e, func(e expr.Expr) bool {
		c, ok := e.(*expr.Column)
		return ok && c.T.Phys == types.Bytes
	})
}

// mayFail reports whether an expression may raise an error.
func mayFail(e expr.Expr) bool { return !eval.Quiet(e) }

// stages divides conds into consecutive groups, starting a new one whenever a condition needs a column that is not
// decoded yet. decoded holds the output positions that are already available, and is updated.
func (s *projector) stages(conds []expr.Expr, decoded map[int]bool) (list []stage) {
	for k, e := range conds {
		needed := map[expr.ColumnID]bool{}
		expr.Columns(e, needed)
		var more columns
		for i := range list {
			list[i].neededLater = list[i].neededLater || i < len(list)-1 && list[i].has(s, needed)
		}
		for i, n := range s.node.Numbers {
			if needed[s.node.Out[i].ID] && !decoded[i] {
				decoded[i] = true
				more.positions, more.numbers = append(more.positions, i), append(more.numbers, n)
			}
		}
		if k == 0 || len(more.positions) > 0 {
			if k > 0 && list[len(list)-1].has(s, needed) {
				list[len(list)-1].neededLater = true
			}
			list = append(list, stage{columns: more, from: k})
		}
		list[len(list)-1].to = k + 1
	}
	return list
}

// has reports whether the stage decodes any column of the given set.
func (t *stage) has(s *projector, some map[expr.ColumnID]bool) bool {
	return slices.ContainsFunc(t.positions, func(i int) bool { return some[s.node.Out[i].ID] })
}
