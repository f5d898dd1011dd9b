package scan

import (
	"datapunk/executor/op"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/sql/readonly"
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

// SetCall runs one call of a set-returning function in FROM or in a select list, and returns its rows in batches. It
// also runs XMLTABLE, JSON_TABLE, functions that read files, and scalar expressions in FROM.
type SetCall struct {
	env     *op.Env
	call    *expr.Call // nil unless it calls an ordinary set-returning function
	plain   *eval.Eval
	table   *xmlTable
	json    *jsonTable
	files   *fileRows
	args    []*eval.Eval
	run     function.Call
	columns int // number of result columns
	record  bool
	fields  *vector.Batch       // the fields of composite results that are used as one column, or nil
	encoder function.RowEncoder // encodes fields
	rows    function.Rows
	buffer  *vector.Batch
	one     *vector.Vector
	done    bool
	ask     int // the next batch's size; it starts small, since many calls return few rows
}

// NewSetCall prepares a call whose result columns have the given types.
func NewSetCall(env *op.Env, e expr.Expr, layout eval.Layout, columns []*types.Type) (*SetCall, error) {
	s := &SetCall{env: env, columns: len(columns), buffer: env.Batches.NewBatch(columns)}
	if x, ok := e.(*expr.XMLTable); ok {
		var err error
		s.table, err = newXMLTable(env, x)
		return s, err
	}
	if x, ok := e.(*expr.JSONTable); ok {
		var err error
		s.json, err = newJSONTable(env, x)
		return s, err
	}
	if x, ok := e.(*expr.FileRows); ok {
		var err error
		s.files, err = newFileRows(env, x, layout)
		return s, err
	}
	call, ok := e.(*expr.Call)
	if !ok || !call.Func.ReturnsSet {
		var err error
		s.plain, err = eval.Compile(e, layout, env.Env)
		s.record = e.Type() == types.Record || e.Type().Root().Kind == types.Composite
		return s, err
	}
	if call.Func.Impl == nil || call.Func.Impl.Set == nil {
		return nil, pgerr.Unsupported("function %s", call.Func.Name)
	}
	s.call = call
	if fn := readonly.Guard(call.Func.ForCollation(call.InputCollation()), env.Env.Env); fn != call.Func {
		refused := *call
		refused.Func = fn
		s.call = &refused
	}
	if len(columns) == 1 && columns[0] == call.T && call.Func.Source != "array_unnest" { // whose rows may be null
		s.fields, s.encoder = rowFields(call)
	}
	var err error
	if s.args, err = op.Compile(call.Args, layout, env); err != nil {
		return nil, err
	}
	s.run = function.Call{Func: call.Func, Return: call.T, Mod: call.M, Collation: call.C, Variadic: call.Variadic, Columns: call.Columns, Env: env.Env.Env}
	for _, a := range call.Args {
		s.run.Args = append(s.run.Args, a.Type())
	}
	return s, nil
}

// Start calls the function with the arguments from row i of b. b is nil if the call has no input row.
func (s *SetCall) Start(b *vector.Batch, i int32) error {
	s.closeRows()
	s.rows, s.done, s.one, s.ask = nil, false, nil, threshold.FirstFunctionRows
	at := func(e *eval.Eval) (*vector.Vector, error) {
		if b == nil {
			return e.Value()
		}
		v, err := e.Run(b, []int32{i})
		if err != nil {
			return nil, vector.WithoutRow(err)
		}
		if e.Constant() {
			return v, nil
		}
		return vector.NewConst(v, int(i)), nil
	}
	if s.plain != nil {
		v, err := at(s.plain)
		s.one = v
		return err
	}
	if s.json != nil {
		s.rows = s.json
		return s.json.open()
	}
	if s.table != nil {
		rows, err := s.table.open()
		if s.done = rows == nil; rows != nil {
			s.rows = rows
		}
		return err
	}
	if s.files != nil {
		s.rows = s.files
		return s.files.open()
	}
	args := make([]*vector.Vector, len(s.args))
	for k, a := range s.args {
		v, err := at(a)
		if err != nil {
			return err
		}
		if args[k] = v; v.Null(0) && s.call.Func.Strict {
			s.done = true
			return nil
		}
	}
	if s.call.Func.OID == 0 { // an ephemeral relation, whose size is known
		s.ask = min(max(int(s.call.Func.Rows), threshold.FirstFunctionRows), vector.Size)
	}
	rows, err := s.env.StartSet(s.call.Func, &s.run, args)
	s.rows = rows
	s.done = rows == nil
	return err
}

// Fill returns the call's next rows, at most max of them, in a batch that the next call reuses. The batch is empty once
// the call has no more rows.
func (s *SetCall) Fill(max int) (*vector.Batch, error) {
	if max = min(max, s.ask); s.one != nil || s.plain != nil {
		max = 1
	}
	for _, c := range s.buffer.Cols {
		c.Init(c.Type, max)
	}
	s.buffer.N = 0
	if s.done {
		return s.buffer, nil
	}
	if s.one != nil {
		v := s.one
		s.one, s.done = nil, true
		s.buffer.N = 1
		if s.record && (s.columns > 1 || s.buffer.Cols[0].Type != v.Type) {
			return s.buffer, function.SpreadRow(s.buffer.Cols, 0, v, 0, s.env.Names.TypeByOID)
		}
		s.buffer.Cols[0].Set(0, v, 0)
		return s.buffer, nil
	}
	if s.plain != nil {
		s.done = true
		return s.buffer, nil
	}
	given := s.buffer
	if s.fields != nil {
		given = s.fields
		for _, c := range given.Cols {
			c.Init(c.Type, max)
		}
	}
	n, err := s.rows.Next(given.Cols, max)
	if s.fields != nil {
		for i := range n {
			s.buffer.Cols[0].SetBytes(i, s.encoder.Encode(given.Cols, i))
		}
	}
	s.buffer.N = n
	if s.done = n == 0; n == s.ask {
		s.ask = min(2*n, vector.Size)
	}
	return s.buffer, err
}

// rowFields returns a batch for the fields of a composite result, or nil for a scalar one.
func rowFields(call *expr.Call) (*vector.Batch, function.RowEncoder) {
	fields := call.Columns
	if t := call.T.Root(); t.Kind == types.Composite {
		fields = t.Fields
	}
	if len(fields) == 0 {
		return nil, function.RowEncoder{}
	}
	list := sliceutil.Map(fields, func(f types.Field) *types.Type { return f.Type })
	return vector.NewBatch(list, 1), function.NewRowEncoder(call.T, fields)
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
		if c.closeRows(); c.files != nil {
			c.files.close()
		}
	}
}

// closeRows closes the iterator over the call's result rows, if it holds resources. It may be called repeatedly.
func (s *SetCall) closeRows() {
	if rows, ok := s.rows.(fdw.Rows); ok {
		rows.Close()
	}
}
