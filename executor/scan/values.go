package scan

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types/vector"
)

// Values is the operator of a VALUES list, or of a SELECT without FROM. It evaluates a list of expressions for each
// row.
type Values struct {
	env   *op.Env
	cols  []plan.Column
	rows  [][]expr.Expr
	tail  vector.Batch // the rows after them
	batch *vector.Batch
	at    int
	held  error
	// compiled caches the expressions, in row order, of a short list that is scanned repeatedly, such as that of a
	// prepared INSERT.
	compiled []*eval.Eval
	opened   bool
	// constant marks the columns that never change, and need not be filled again. It is nil until one batch has held
	// all rows.
	constant []bool
}

// NewValues returns the operator of a VALUES list.
func NewValues(env *op.Env, node *plan.Values) *Values {
	v := &Values{env: env, cols: node.Out, rows: node.Rows}
	if node.Tail != nil {
		v.tail = *node.Tail
	}
	v.batch = op.NewBatch(v.cols, min(len(v.rows)+v.tail.N, vector.Size))
	return v
}

// NewResult returns the operator of a Result node, which has one row.
func NewResult(env *op.Env, node *plan.Result) *Values {
	return NewValues(env, &plan.Values{Base: node.Base, Rows: [][]expr.Expr{node.Exprs}})
}

// Open starts at the first row.
func (v *Values) Open() error {
	if n := len(v.rows) * len(v.cols); v.opened && v.compiled == nil && n <= threshold.MaxCompiledValues {
		v.compiled = make([]*eval.Eval, n)
	}
	v.at, v.held, v.opened = 0, nil, true
	return nil
}

// compile prepares the expression for column k of the next row. Subqueries are not cached, since they keep their
// results.
func (v *Values) compile(k int) (*eval.Eval, error) {
	e, at := v.rows[v.at][k], v.at*len(v.cols)+k
	if v.compiled != nil && v.compiled[at] != nil {
		return v.compiled[at], nil
	}
	x, err := eval.Compile(e, nil, v.env.Env)
	if err == nil && v.compiled != nil && !expr.HasSubquery(e) {
		v.compiled[at] = x
	}
	return x, err
}

// Next computes the next rows.
func (v *Values) Next(budget int) (*vector.Batch, error) {
	if v.held != nil {
		return nil, v.held
	}
	n := min(budget, vector.Size, len(v.rows)+v.tail.N-v.at)
	if n <= 0 {
		return nil, nil
	}
	whole := n == len(v.rows) && v.tail.N == 0
	if !whole {
		v.constant = nil
	}
	for i, c := range v.cols {
		if v.constant == nil || !v.constant[i] {
			v.batch.Cols[i].Init(c.T, n)
		}
	}
	v.batch.N = 0
	for ; v.batch.N < n && v.at < len(v.rows); v.batch.N++ {
		for k, e := range v.rows[v.at] {
			if v.constant != nil && v.constant[k] {
				continue
			}
			if c, ok := e.(*expr.Const); ok {
				v.batch.Cols[k].Set(v.batch.N, c.Value, 0)
				continue
			}
			x, err := v.compile(k)
			if err != nil {
				return nil, err
			}
			value, err := x.First()
			if err != nil {
				if v.batch.N == 0 {
					return nil, err
				}
				v.held = err
				return v.batch, nil
			}
			v.batch.Cols[k].Set(v.batch.N, value, 0)
		}
		v.at++
	}
	for ; v.batch.N < n; v.batch.N++ {
		for k, column := range v.tail.Cols {
			v.batch.Cols[k].Set(v.batch.N, column, v.at-len(v.rows))
		}
		v.at++
	}
	if whole && v.constant == nil && v.compiled != nil {
		v.noteConstants()
	}
	return v.batch, nil
}

// noteConstants marks the columns that are constants in every row, so that later runs can leave them in the output
// batch instead of filling them again.
func (v *Values) noteConstants() {
	v.constant = make([]bool, len(v.cols))
	for k := range v.constant {
		v.constant[k] = !slices.ContainsFunc(v.rows, func(row []expr.Expr) bool {
			_, is := row[k].(*expr.Const)
			return !is
		})
	}
}

// Close does nothing.
func (v *Values) Close() {}

// Source is a leaf operator that returns rows supplied by the code that runs the plan, rather than read from a table.
type Source struct{ node *plan.Source }

// NewSource returns the operator of a Source node.
func NewSource(node *plan.Source) *Source { return &Source{node} }

// Open does nothing, since the rows can be read only once.
func (s *Source) Open() error { return nil }

// Next returns the next rows.
func (s *Source) Next(budget int) (*vector.Batch, error) {
	return s.node.Rows.Next(min(budget, vector.Size))
}

// Close does nothing.
func (s *Source) Close() {}
