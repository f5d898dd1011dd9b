package scan

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
)

// sieve is how rows are decoded and tested: the columns that conditions need come first.
type sieve struct {
	filter []*eval.Eval
	early  []test
	late   columns
}

// newSieve makes one for some conditions. Of the columns that these do not need, only the first so many are decoded.
func (s *Table) newSieve(conds []expr.Expr, wanted int) (r sieve, err error) {
	if r.filter, err = op.Compile(conds, plan.Layout(s.node.Out), s.env); err != nil {
		return r, err
	}
	decoded := map[int]bool{}
	for _, k := range s.keyed {
		decoded[k.place] = true
	}
	r.early = s.tests(conds, decoded)
	for i, n := range s.node.Numbers[:min(wanted, len(s.node.Numbers))] {
		if !decoded[i] {
			r.late.places, r.late.numbers = append(r.late.places, i), append(r.late.numbers, n)
		}
	}
	return r, nil
}

// test is conditions that are tested together, and the columns that they are the first to need:
// these are decoded of the rows that are still there.
type test struct {
	columns
	from, to int // in the scan's conditions
	// lent tells that a later test needs one of the columns. If none does, a test that is left out has them decoded last: it waits.
	lent, waits bool
}

// ordered puts the conditions that need columns of fixed width alone before the others, if none of
// them can fail.
func ordered(conds []expr.Expr) []expr.Expr {
	if len(conds) < 2 || !slices.ContainsFunc(conds, long) || slices.ContainsFunc(conds, fails) {
		return conds
	}
	out := slices.DeleteFunc(slices.Clone(conds), long)
	for _, e := range conds {
		if long(e) {
			out = append(out, e)
		}
	}
	return out
}

// long tells conditions on columns without fixed width.
func long(e expr.Expr) (found bool) {
	expr.Walk(e, func(e expr.Expr) bool {
		c, ok := e.(*expr.Column)
		found = found || ok && c.T.Phys == types.Bytes
		return !found
	})
	return found
}

// fails tells conditions that may raise an error.
func fails(e expr.Expr) bool { return !eval.Quiet(e) }

// tests divides conditions by the columns that they need; decoded are there before.
func (s *Table) tests(conds []expr.Expr, decoded map[int]bool) (list []test) {
	for k, e := range conds {
		needed := map[expr.ColumnID]bool{}
		expr.Columns(e, needed)
		var more columns
		for i := range list {
			list[i].lent = list[i].lent || i < len(list)-1 && list[i].has(s, needed)
		}
		for i, n := range s.node.Numbers {
			if needed[s.node.Out[i].ID] && !decoded[i] {
				decoded[i] = true
				more.places, more.numbers = append(more.places, i), append(more.numbers, n)
			}
		}
		if k == 0 || len(more.places) > 0 {
			if k > 0 && list[len(list)-1].has(s, needed) {
				list[len(list)-1].lent = true
			}
			list = append(list, test{columns: more, from: k})
		}
		list[len(list)-1].to = k + 1
	}
	return list
}

// has tells whether the test decodes one of some columns.
func (t *test) has(s *Table, some map[expr.ColumnID]bool) bool {
	return slices.ContainsFunc(t.places, func(i int) bool { return some[s.node.Out[i].ID] })
}
