package scan

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/sql/readonly"
	"datapunk/types"
	"datapunk/types/vector"
)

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
	values  []*vector.Vector // of args, from Evaluate
	current []*vector.Vector // their values in one row
	copies  []vector.Vector  // the memory of those that are no constants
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
	s.reset()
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
	return s.start(args)
}

// Arguments returns those of an ordinary set-returning function.
func (s *SetCall) Arguments() []*eval.Eval { return s.args }

// Evaluate computes the Arguments for a batch, and returns the rows for StartAt. It postpones a row's error as op.Cut does.
func (s *SetCall) Evaluate(b *vector.Batch) (sel []int32, held, err error) {
	if n := len(s.args); s.values == nil {
		s.values, s.current, s.copies = make([]*vector.Vector, n), make([]*vector.Vector, n), make([]vector.Vector, n)
	}
	sel = b.Selection(nil)
	for k := 0; k < len(s.args) && len(sel) > 0; k++ {
		if s.values[k], err = s.args[k].Run(b, sel); err == nil {
			continue
		} else if sel, held, err = op.Cut(sel, err); err != nil {
			return nil, nil, err
		}
	}
	return sel, held, nil
}

// AppendAt tries function.Impl.AppendSet for a row of the batch that Evaluate was given.
func (s *SetCall) AppendAt(row int, out *vector.Vector, at, room int) (n int, ok bool, err error) {
	appendSet := s.call.Func.Impl.AppendSet
	if appendSet == nil || s.columns != 1 || slices.ContainsFunc(s.values, func(v *vector.Vector) bool { return v.Null(row) }) {
		return 0, false, nil
	}
	return appendSet(s.values, row, out, at, room)
}

// StartAt is Start for a row of the batch that Evaluate was given.
func (s *SetCall) StartAt(row int) error {
	s.reset()
	for k, v := range s.values {
		if s.done = s.call.Func.Strict && v.Null(row); s.done {
			return nil
		} else if s.current[k] = v; !v.Const {
			s.current[k] = &s.copies[k]
			s.current[k].InitConst(v, row)
		}
	}
	return s.start(s.current)
}

func (s *SetCall) reset() {
	s.closeRows()
	s.rows, s.done, s.one, s.ask = nil, false, nil, threshold.FirstFunctionRows
}

func (s *SetCall) start(args []*vector.Vector) error {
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

// Close closes the files that the call has read.
func (s *SetCall) Close() {
	if s.closeRows(); s.files != nil {
		s.files.close()
	}
}

// closeRows closes the iterator over the call's result rows, if it holds resources. It may be called repeatedly.
func (s *SetCall) closeRows() {
	if rows, ok := s.rows.(fdw.Rows); ok {
		rows.Close()
	}
}
