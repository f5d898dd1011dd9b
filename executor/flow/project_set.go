package flow

import (
	"datapunk/executor/op"
	"datapunk/executor/scan"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// ProjectSet is a projection with set-returning functions. Each input row yields as many rows as its longest set;
// shorter sets are padded with nulls. It takes one input row at a time; see NewBatchedProjectSet for the common case.
type ProjectSet struct {
	env   *op.Env
	in    op.Operator
	calls []*scan.SetCall // nil: a plain expression
	exprs []*eval.Eval
	batch *vector.Batch
	out   *vector.Batch
	// leading is the number of output expressions that are evaluated before the set-returning functions are started for
	// an input row. It extends to the last volatile expression that precedes all those functions, since they may depend
	// on its side effects.
	leading int
	// volatile lists the volatile expressions. PostgreSQL evaluates them once more at the end of each set, unless a
	// set-returning call is part of a larger expression. It is empty then, and if all set-returning functions are volatile.
	volatile []int
}

// NewProjectSet returns a ProjectSet over in. A set-returning call inside a larger expression, as in generate_series(1,
// 3) + 1, becomes an extra input column over which the rest of the expression is evaluated.
func NewProjectSet(env *op.Env, node *plan.Project, in op.Operator) (*ProjectSet, error) {
	s := &ProjectSet{env: env, in: in, out: op.NewBatch(node.Out, 1)}
	layout := eval.Layout(plan.Layout(node.Input.Output()))
	width := len(node.Input.Output())
	extended := eval.Layout{}
	for id, p := range layout {
		extended[id] = p
	}
	fresh, onlyVolatile := expr.ColumnID(-1), true
	add := func(c *expr.Call) (*expr.Column, error) {
		onlyVolatile = onlyVolatile && c.Func.Volatility == function.Volatile
		call, err := scan.NewSetCall(env, c, layout, []*types.Type{c.T})
		if err != nil {
			return nil, err
		}
		s.calls = append(s.calls, call)
		col := &expr.Column{Typing: c.Typing, ID: fresh}
		extended[fresh] = width + len(s.calls) - 1
		fresh--
		return col, nil
	}
	nested := false
	for _, e := range node.Exprs {
		before := len(s.calls)
		var failed error
		swapped := expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
			if c, ok := e.(*expr.Call); ok && c.Func.ReturnsSet {
				col, err := add(c)
				if err != nil {
					failed = err
					return e
				}
				return col
			}
			return nil
		})
		if failed != nil {
			return nil, failed
		}
		x, err := eval.Compile(swapped, extended, env.Env)
		if err != nil {
			return nil, err
		}
		s.exprs = append(s.exprs, x)
		if _, plain := swapped.(*expr.Column); !plain && len(s.calls) > before {
			nested = true
		} else if eval.Volatile(swapped) {
			if s.volatile = append(s.volatile, len(s.exprs)-1); len(s.calls) == 0 {
				s.leading = len(s.exprs)
			}
		}
	}
	if nested {
		s.leading, s.volatile = 0, nil
	} else if onlyVolatile { // a command such as create_hypertable returns its row without an end of the set
		s.volatile = nil
	}
	return s, nil
}

// evaluate computes a range of the output columns.
func (s *ProjectSet) evaluate(rows *vector.Batch, from, to int) error {
	sel := vector.Sequence(nil, rows.N)
	for i := from; i < to; i++ {
		v, err := s.exprs[i].Run(rows, sel)
		if err != nil {
			return vector.WithoutRow(err)
		}
		s.out.Cols[i] = v
	}
	return nil
}

// repeated returns a batch that repeats the current input row n times, to pair it with n results of the set-returning
// functions.
func (s *ProjectSet) repeated(n int) *vector.Batch {
	rows := &vector.Batch{N: n}
	for _, c := range s.batch.Cols {
		rows.Cols = append(rows.Cols, vector.NewConst(c, s.batch.Row(0)))
	}
	return rows
}

// Open opens the input.
func (s *ProjectSet) Open() error {
	s.batch = nil
	return s.in.Open()
}

// Next returns the next output rows for the current input row, and moves to the next input row once all its
// set-returning functions are exhausted.
func (s *ProjectSet) Next(budget int) (*vector.Batch, error) {
	budget = min(budget, vector.Size)
	for {
		ask, evaluated := budget, 0
		if s.batch == nil {
			b, err := s.in.Next(1)
			if b == nil || err != nil {
				return nil, err
			}
			s.batch = b
			if s.leading > 0 {
				if err := s.evaluate(s.repeated(1), 0, s.leading); err != nil {
					return nil, err
				}
				ask, evaluated = 1, s.leading
			}
			for _, c := range s.calls {
				if err := c.Start(b, int32(b.Row(0))); err != nil {
					return nil, err
				}
			}
		}
		n := 0
		parts := make([]*vector.Batch, len(s.calls))
		if len(s.calls) > 1 {
			ask = 1 // keep several sets in step
		}
		for i, c := range s.calls {
			p, err := c.Fill(ask)
			if err != nil {
				return nil, err
			}
			parts[i] = p
			n = max(n, p.N)
		}
		if n == 0 {
			for _, i := range s.volatile {
				if i < evaluated {
					continue
				}
				if err := s.evaluate(s.repeated(1), i, i+1); err != nil {
					return nil, err
				}
			}
			s.batch = nil
			if err := s.env.Interrupt(); err != nil {
				return nil, err
			}
			continue
		}
		row := s.repeated(n)
		for i := range s.calls {
			v := parts[i].Cols[0]
			if parts[i].N < n {
				v = vector.New(v.Type, n)
				for r := range n {
					if r < parts[i].N {
						v.Set(r, parts[i].Cols[0], r)
					} else {
						v.SetNull(r)
					}
				}
			}
			row.Cols = append(row.Cols, v)
		}
		if err := s.evaluate(row, evaluated, len(s.exprs)); err != nil {
			return nil, err
		}
		s.out.N, s.out.Sel = n, nil
		return s.out, nil
	}
}

// Close closes the input.
func (s *ProjectSet) Close() { s.in.Close() }
