package search

import (
	"slices"

	"datapunk/catalog/stat"
	"datapunk/planner/pass"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// A condition on a small table may leave just the row that most rows of a large one point to: the keyword that half of all films
// have. No statistics of either table tell that. So the conditions are tried on the rows whose keys are the large table's most
// common values.

// popular is estimate.Column's Meets for the primary key of a table that is read under conditions; nil if these cannot be tried.
func (s *Search) popular(f *logical.TableRef, conds []expr.Expr) func(*stat.Column) []int32 {
	if len(conds) == 0 || s.opts.Keyed == nil || len(f.Secure) > 0 || len(f.Relation.Children) > 0 {
		return nil
	}
	var tried map[*stat.Column][]int32
	return func(of *stat.Column) []int32 {
		met, known := tried[of]
		if !known {
			if met = s.meeting(f, conds, of); tried == nil {
				tried = map[*stat.Column][]int32{}
			}
			tried[of] = met
		}
		return met
	}
}

// meeting gives the places of the common values whose rows meet the table's own conditions, nil if that is not known.
func (s *Search) meeting(f *logical.TableRef, conds []expr.Expr, of *stat.Column) []int32 {
	layout := eval.Layout{}
	for _, c := range f.Cols {
		if c.Number > 0 {
			layout[c.ID] = int(c.Number) - 1
		}
	}
	conds = slices.DeleteFunc(slices.Clone(conds), func(e expr.Expr) (others bool) {
		expr.Walk(e, func(e expr.Expr) bool {
			if c, ok := e.(*expr.Column); ok {
				_, own := layout[c.ID]
				others = others || !own
			}
			return !others
		})
		return others
	})
	if len(conds) == 0 || !pass.ParallelSafe(conds) {
		return nil
	}
	rows := s.opts.Keyed(f.Relation, of)
	if rows == nil {
		return nil
	}
	var tests []*eval.Eval
	for _, e := range conds {
		test, err := eval.Compile(e, layout, &eval.Env{Env: s.opts.Env})
		if err != nil {
			return nil
		}
		tests = append(tests, test)
	}
	met, err := eval.Filter(tests, rows, rows.Sel, make([]int32, 0, rows.N))
	if err != nil { // as for a parameter whose value is not known
		return nil
	}
	return met
}

// wholeKey tells the column that is all of its table's primary key.
func (s *Search) wholeKey(f *logical.TableRef, c logical.Col) bool {
	x := s.catalog.Relation(f.Relation.Primary)
	return x != nil && x.Index.Immediate && len(x.Index.Keys) == 1 && x.Index.Keys[0].Column == c.Number
}
