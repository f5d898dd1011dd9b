package accesspath

import (
	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
)

// EmptyResult returns a plan for FROM items whose predicates can never be true: a node with their columns and no rows.
// It returns nil if it cannot stand in for one of the items, such as a CTE reference, which must then be planned.
func (s *Selector) EmptyResult(items []logical.FromItem) plan.Node {
	none := &plan.Values{}
	for _, item := range items {
		if !s.addEmptyColumns(item, none) {
			return nil
		}
	}
	return none
}

func (s *Selector) addEmptyColumns(item logical.FromItem, none *plan.Values) bool {
	cols := func(list []logical.Col, mark logical.Mark) bool {
		for _, c := range list {
			if s.Needed[c.ID] {
				none.Out = append(none.Out, clause.PlanColumn(c))
			}
		}
		return mark == 0
	}
	switch f := item.(type) {
	case *logical.TableRef:
		return cols(f.Cols, 0)
	case *logical.SubqueryRef:
		return cols(f.Cols, f.Mark)
	case *logical.FunctionRef:
		return cols(f.Cols, f.Mark)
	case *logical.ValuesRef:
		return cols(f.Cols, f.Mark)
	case *logical.Join:
		return s.addEmptyColumns(f.Left, none) && s.addEmptyColumns(f.Right, none)
	}
	return false
}
