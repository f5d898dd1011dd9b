package scan

import (
	"datapunk/executor/op"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// Function scans set-returning functions in lockstep (ROWS FROM). A call that has ended yields nulls until the longest
// one ends.
type Function struct {
	op.FilterStats
	env    *op.Env
	node   *plan.FunctionScan
	calls  []*SetCall
	filter []*eval.Eval
	batch  *vector.Batch
	sel    []int32
	count  int64
	held   error
}

// NewFunction compiles the node's calls and conditions, and returns a scan of their results.
func NewFunction(env *op.Env, node *plan.FunctionScan) (*Function, error) {
	f := &Function{env: env, node: node, batch: env.NewOutput(node.Out)}
	at := 0
	layout := eval.Layout{}
	for i, c := range node.Out {
		layout[c.ID] = i
	}
	for _, c := range node.Calls {
		cols := sliceutil.Map(node.Out[at:at+c.Columns], func(k plan.Column) *types.Type { return k.T })
		at += c.Columns
		call, err := NewSetCall(env, c.Expr, nil, cols)
		if err != nil {
			return nil, err
		}
		f.calls = append(f.calls, call)
	}
	var err error
	f.filter, err = op.Compile(node.Filter, layout, env)
	return f, err
}

// PassesAll reports whether f executes the given plan node, and returns the rows of a single function call unfiltered.
func (f *Function) PassesAll(node plan.Node) bool {
	return node == plan.Node(f.node) && len(f.calls) == 1 && len(f.filter) == 0
}

// Rows returns the iterator over the result rows of the scan's first function call, or nil if there is none.
func (f *Function) Rows() function.Rows { return f.calls[0].rows }

// Open starts every call.
func (f *Function) Open() error {
	f.count, f.held = 0, nil
	for _, c := range f.calls {
		if err := c.Start(nil, 0); err != nil {
			return err
		}
	}
	return nil
}

// Next returns the next rows of all calls.
func (f *Function) Next(budget int) (*vector.Batch, error) {
	if f.held != nil {
		return nil, f.held
	}
	budget = min(budget, vector.Size)
	for {
		n := 0
		parts := make([]*vector.Batch, len(f.calls))
		if len(f.calls) == 1 {
			p, err := f.calls[0].Fill(budget)
			if err != nil {
				return nil, err
			}
			parts[0], n = p, p.N
		} else {
			for i, c := range f.calls {
				p, err := f.fillFully(c, budget)
				if err != nil {
					return nil, err
				}
				parts[i] = p
				n = max(n, p.N)
			}
		}
		if n == 0 {
			return nil, nil
		}
		at := 0
		for i, c := range f.calls {
			for k := range c.columns {
				out := f.batch.Cols[at]
				if v := parts[i].Cols[k]; parts[i].N == n && v.Type == out.Type && !v.Const { // exchange the buffers instead of copying
					f.batch.Cols[at], parts[i].Cols[k] = v, out
					at++
					continue
				}
				out.Init(f.node.Out[at].T, n)
				for r := range n {
					if r < parts[i].N {
						out.Set(r, parts[i].Cols[k], r)
					} else {
						out.SetNull(r)
					}
				}
				at++
			}
		}
		if f.node.Ordinality {
			out := f.batch.Cols[at]
			out.Init(f.node.Out[at].T, n)
			for r := range n {
				f.count++
				vector.Of[int64](out)[r] = f.count
			}
		}
		f.batch.N, f.batch.Sel = n, nil
		if len(f.filter) == 0 {
			return f.batch, nil
		}
		sel, held, err := filter(f.filter, f.batch, vector.Sequence(nil, f.batch.N), f.sel)
		if err != nil {
			return nil, err
		}
		f.CountFiltered(n, len(sel))
		f.sel, f.held, f.batch.Sel = sel, held, sel
		if len(sel) > 0 {
			return f.batch, nil
		}
		if held != nil {
			return nil, held
		}
		if err := f.env.Interrupt(); err != nil {
			return nil, err
		}
	}
}

// fillFully reads exactly max rows unless the call ends, so that several calls stay in lockstep.
func (f *Function) fillFully(c *SetCall, max int) (*vector.Batch, error) {
	out := vector.NewBatch(nil, 0)
	for _, v := range c.buffer.Cols {
		out.Cols = append(out.Cols, vector.New(v.Type, min(max, c.ask)))
	}
	for out.N < max {
		p, err := c.Fill(max - out.N)
		if err != nil {
			return nil, err
		}
		if p.N == 0 {
			break
		}
		out.AppendRows(p.Cols, vector.Sequence(nil, p.N))
	}
	return out, nil
}

// Close closes files that calls have read.
func (f *Function) Close() {
	for _, c := range f.calls {
		c.Close()
	}
}
