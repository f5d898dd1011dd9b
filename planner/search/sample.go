package search

import (
	"datapunk/planner/plan"
	"datapunk/planner/rewrite"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// sampled puts TABLESAMPLE on top of a table's scan. Whether a share has a row depends on its place alone, so that conditions
// may be tested before. A number of rows is taken of all, and conditions come after.
func (s *Search) sampled(f *logical.TableRef, conds []expr.Expr) (plan.Node, error) {
	before, after := conds, []expr.Expr(nil)
	if f.Sample.Method != nil {
		before, after = nil, conds
	} else {
		s.needed[rowPlace(f)] = true
	}
	node, err := s.table(f, before)
	if err != nil {
		return nil, err
	}
	n := &plan.Sample{Unary: plan.Unary{Input: node}, System: f.Sample.System, Row: rowPlace(f)}
	if m := f.Sample.Method; m != nil {
		n.Method, n.Rows = m.Name, m.Impl.Sample
	}
	if n.Size, err = s.expression(f.Sample.Size); err != nil {
		return nil, err
	}
	if n.Seed, err = s.expression(f.Sample.Seed); err != nil {
		return nil, err
	}
	n.Out, n.Est = node.Output(), *node.Estimate()
	if size, ok := rewrite.IntLiteral(n.Size); ok && n.Rows != nil {
		n.Est.Rows = max(1, min(n.Est.Rows, size))
	} else if ok {
		n.Est.Rows = max(1, n.Est.Rows*size/100)
	}
	return s.filter(n, after), nil
}

// rowPlace is the column ctid of a table.
func rowPlace(f *logical.TableRef) expr.ColumnID {
	for _, c := range f.Cols {
		if c.Number == -1 {
			return c.ID
		}
	}
	return 0
}
