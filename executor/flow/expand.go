package flow

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/scan"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// NewBatchedProjectSet returns a projection whose only set-returning call is that of plan.Project.BatchedSet.
func NewBatchedProjectSet(env *op.Env, node *plan.Project, call *expr.Call, in op.Operator) (*Project, error) {
	result := &expr.Column{Typing: call.Typing, ID: -1}
	rest, needed := &plan.Project{Unary: node.Unary}, map[expr.ColumnID]bool{}
	for _, e := range node.Exprs {
		e = expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
			if e == expr.Expr(call) {
				return result
			}
			return nil
		})
		expr.Columns(e, needed)
		rest.Exprs = append(rest.Exprs, e)
	}
	spec := expansion{call: call, input: node.Input.Output(), results: []plan.Column{{ID: result.ID, Typing: call.Typing}}}
	spec.kept = sliceutil.Filter(spec.input, func(c plan.Column) bool { return needed[c.ID] })
	x, err := newExpand(env, spec, in)
	if err != nil {
		return nil, err
	}
	rest.Input = spec.node()
	return NewProject(env, rest, x)
}

// NewBatchedLateral returns a join whose right side is that of plan.Join.BatchedSet.
func NewBatchedLateral(env *op.Env, node *plan.Join, right *plan.FunctionScan, left op.Operator) (op.Operator, error) {
	spec := expansion{call: right.Calls[0].Expr, input: node.Left.Output(), kept: node.Left.Output(), results: right.Out,
		ordinality: right.Ordinality, outer: node.Kind == logical.Left}
	x, err := newExpand(env, spec, left)
	conds := slices.Concat(right.Filter, node.On)
	if err != nil || len(conds) == 0 {
		return x, err
	}
	return NewFilter(env, &plan.Filter{Unary: plan.Unary{Input: spec.node()}, Conds: conds}, x)
}

// expansion describes an expand operator.
type expansion struct {
	call  expr.Expr
	input []plan.Column
	// The output has the kept columns of the input, and then the results.
	kept, results []plan.Column
	ordinality    bool // the last result numbers the rows of each set
	outer         bool // an empty set yields one row of nulls
}

// node returns a stand-in for the operator in a plan, which has only its columns.
func (s *expansion) node() plan.Node {
	return &plan.Result{Base: plan.Base{Out: slices.Concat(s.kept, s.results)}}
}

// expand pairs each input row with the rows of a set-returning call. It evaluates the arguments for a batch at once, and fills its
// output from the sets of many rows.
type expand struct {
	expansion
	env    *op.Env
	in     op.Operator
	chunks op.Chunks
	set    *scan.SetCall
	places []int // of the kept columns in the input

	batch   *vector.Batch
	rest    []int32 // the rows of batch whose sets have not ended
	running bool    // the set of rest[0] has been started
	count   int64   // of its rows so far
	held    error   // raised after rest

	out     *vector.Batch
	parents []int32 // the input row of each output row
}

func newExpand(env *op.Env, spec expansion, in op.Operator) (*expand, error) {
	layout := plan.Layout(spec.input)
	columns := sliceutil.Map(spec.results, func(c plan.Column) *types.Type { return c.T })
	if spec.ordinality {
		columns = columns[:len(columns)-1]
	}
	set, err := scan.NewSetCall(env, spec.call, layout, columns)
	return &expand{expansion: spec, env: env, in: in, set: set, out: env.NewOutput(spec.node().Output()),
		places: sliceutil.Map(spec.kept, func(c plan.Column) int { return layout[c.ID] })}, err
}

// Open opens the input.
func (x *expand) Open() error {
	x.reset()
	return x.in.Open()
}

func (x *expand) reset() {
	x.chunks.Reset()
	x.rest, x.running, x.held = nil, false, nil
}

// Next returns rows of the sets of one input batch.
func (x *expand) Next(budget int) (*vector.Batch, error) {
	budget = min(budget, vector.Size)
	results := vector.Batch{Cols: x.out.Cols[len(x.kept):]}
	for k, v := range results.Cols {
		v.Init(x.results[k].T, 1)
	}
	for x.parents = x.parents[:0]; len(x.parents) == 0; {
		if len(x.rest) == 0 {
			if more, err := x.read(budget); !more {
				return nil, err
			}
		}
		for len(x.rest) > 0 && len(x.parents) < budget && (len(x.parents) == 0 || !x.env.Batches.Full(results.HeapBytes())) {
			if err := x.step(results.Cols, budget-len(x.parents)); err != nil {
				x.rest, x.held = nil, err
			}
		}
	}
	for k, place := range x.places {
		x.out.Cols[k].Init(x.kept[k].T, len(x.parents))
		x.out.Cols[k].Take(x.batch.Cols[place], x.parents, false)
	}
	x.out.N, x.out.Sel = len(x.parents), nil
	return x.out, nil
}

// read takes the next input rows, and evaluates the call's arguments for them.
func (x *expand) read(budget int) (more bool, err error) {
	if x.held != nil {
		return false, x.held
	} else if x.batch, err = x.chunks.Next(x.in, budget, x.set.Arguments()); x.batch == nil || err != nil {
		return false, err
	}
	x.rest, x.held, err = x.set.Evaluate(x.batch)
	return err == nil, err
}

// step appends up to room rows of the first unfinished set to the results.
func (x *expand) step(results []*vector.Vector, room int) error {
	const rowsPerInterrupt = 16
	row, at := x.rest[0], len(x.parents)
	if !x.running {
		if len(x.rest)%rowsPerInterrupt == 1 {
			if err := x.env.Interrupt(); err != nil {
				return err
			}
		}
		x.count = 0
		if n, whole, err := x.set.AppendAt(int(row), results[0], at, room); err != nil {
			return err
		} else if whole {
			x.added(results, n)
			x.endSet(results)
			return nil
		}
		if err := x.set.StartAt(int(row)); err != nil {
			return err
		}
		x.running = true
	}
	part, err := x.set.Fill(room)
	if err != nil {
		return err
	} else if part.N == 0 {
		x.endSet(results)
		return nil
	}
	for k, v := range part.Cols {
		results[k].Grow(at + part.N)
		results[k].Gather(at, v, vector.Sequence(nil, part.N))
	}
	x.added(results, part.N)
	return nil
}

// added records that the current set has got n more rows.
func (x *expand) added(results []*vector.Vector, n int) {
	if at, last := len(x.parents), results[len(results)-1]; x.ordinality {
		last.Grow(at + n)
		for i := range n {
			vector.Of[int64](last)[at+i] = x.count + int64(i) + 1
		}
	}
	for range n {
		x.parents = append(x.parents, x.rest[0])
	}
	x.count += int64(n)
}

// endSet moves on to the next input row.
func (x *expand) endSet(results []*vector.Vector) {
	if at := len(x.parents); x.outer && x.count == 0 {
		for _, v := range results {
			v.Grow(at + 1)
			v.SetNull(at)
		}
		x.parents = append(x.parents, x.rest[0])
	}
	x.rest, x.running = x.rest[1:], false
}

// Close closes the input.
func (x *expand) Close() {
	x.set.Close()
	x.in.Close()
}

// Split implements op.Splittable.
func (x *expand) Split(ask op.SplitRequest) (*op.Morsels, error) {
	if in, ok := x.in.(op.Splittable); ok && len(x.rest) == 0 && x.held == nil && !x.chunks.Pending() {
		return in.Split(ask)
	}
	return nil, nil
}

// Clone implements op.Splittable.
func (x *expand) Clone(env *op.Env) (op.Clone, error) {
	in, err := x.in.(op.Splittable).Clone(env)
	if in == nil || err != nil {
		return nil, err
	}
	own, err := newExpand(env, x.expansion, in)
	return &expandClone{own, op.NewOutputCopier(x.node().Output()), in}, err
}

type expandClone struct {
	*expand
	op.OutputCopier
	from op.Clone
}

func (t *expandClone) StartMorsel(part kv.Span) {
	t.reset()
	t.from.StartMorsel(part)
}

func (t *expandClone) Next(budget int) (*vector.Batch, error) {
	b, err := t.expand.Next(budget)
	return t.CopyOut(b), err
}
