package scan

import (
	"datapunk/catalog"
	"datapunk/executor/op"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/fdw"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Foreign reads a foreign table through its wrapper, and rechecks all conditions.
type Foreign struct {
	env     *op.Env
	node    *plan.ForeignScan
	wrapper fdw.Wrapper
	request fdw.Request
	pushed  []*eval.Eval // the values of node.Pushed
	filter  []*eval.Eval
	// constants has the value of each output that is a system column or a row mark, and nil for the others.
	constants []*vector.Vector
	batch     *vector.Batch
	fetched   []*vector.Vector // the columns of batch that the wrapper fills
	sel       []int32
	rows      fdw.Rows // nil at the end
	pending   error    // follows the rows already returned
}

// NewForeign returns a scan of a foreign table.
func NewForeign(env *op.Env, node *plan.ForeignScan, snapshot catalog.Snapshot) (*Foreign, error) {
	w, t, err := fdw.Open(snapshot, node.Table)
	if err != nil {
		return nil, err
	}
	f := &Foreign{env: env, node: node, wrapper: w, request: fdw.Request{Table: t, User: env.Env.Names.CurrentUserOID()}, batch: op.NewBatch(node.Out, 1),
		constants: make([]*vector.Vector, len(node.Out))}
	f.request.Default = foreignDefaults(env, snapshot, node.Table)
	for i, c := range node.Out {
		switch {
		case i >= len(node.Numbers):
			f.constants[i] = vector.NullConst(c.T)
		case node.Numbers[i] > 0:
			f.request.Columns = append(f.request.Columns, t.Index(node.Numbers[i]))
		default:
			if f.constants[i], err = f.systemColumn(c.T); err != nil {
				return nil, err
			}
		}
	}
	for _, p := range node.Pushed {
		value, err := eval.Compile(p.Value, nil, env.Env)
		if err != nil {
			return nil, err
		}
		f.pushed = append(f.pushed, value)
	}
	f.filter, err = op.Compile(node.Filter, plan.Layout(node.Out), env)
	return f, err
}

// systemColumn returns the value of the system column of a type. All but tableoid are invalid IDs.
func (f *Foreign) systemColumn(t *types.Type) (*vector.Vector, error) {
	text := "0"
	switch t {
	case types.Oid:
		return vector.Value(t, int64(f.node.Table.OID)), nil
	case types.Tid:
		text = "(4294967295,0)"
	}
	v := vector.New(t, 1)
	return v, format.ParseText(f.env.Format, t, -1, text, v, 0)
}

// Open starts or restarts the scan with the current values of parameters.
func (f *Foreign) Open() error {
	f.Close()
	f.pending = nil
	r := f.request
	for i, p := range f.node.Pushed {
		v, err := f.pushed[i].Value()
		if err != nil {
			break // the filter raises it if a row gets that far
		}
		if v = as(v, r.Table.Columns[p.Column].Type); v != nil {
			r.Conditions = append(r.Conditions, fdw.Condition{Column: p.Column, Op: p.Op, Value: v})
		}
	}
	rows, err := f.wrapper.Scan(f.env.Env.Env, r)
	if err == nil {
		f.rows = rows
	}
	return err
}

// Next returns the next rows that pass the filter.
func (f *Foreign) Next(budget int) (*vector.Batch, error) {
	for f.rows != nil && f.pending == nil {
		if err := f.env.Interrupt(); err != nil {
			return nil, err
		}
		if f.fetch(min(budget, vector.Size, 1+batchValues/(1+len(f.batch.Cols)))); f.batch.N == 0 {
			f.Close()
			break
		}
		if len(f.filter) == 0 {
			return f.batch, nil
		}
		sel, failed, err := filter(f.filter, f.batch, vector.Sequence(nil, f.batch.N), f.sel)
		if err != nil {
			return nil, err
		}
		if failed != nil {
			f.pending = failed
		}
		if f.sel, f.batch.Sel = sel, sel; len(sel) > 0 {
			return f.batch, nil
		}
	}
	return nil, f.pending
}

// fetch fills the batch with up to max rows.
func (f *Foreign) fetch(max int) {
	f.fetched, f.batch.Sel = f.fetched[:0], nil
	for i, c := range f.batch.Cols {
		if c.Init(f.node.Out[i].T, max); f.constants[i] == nil {
			f.fetched = append(f.fetched, c)
		}
	}
	f.batch.N, f.pending = f.rows.Next(f.fetched, max)
	for i, v := range f.constants {
		for row := 0; v != nil && row < f.batch.N; row++ {
			f.batch.Cols[i].Set(row, v, 0)
		}
	}
}

// Close ends the wrapper's scan.
func (f *Foreign) Close() {
	if f.rows != nil {
		f.rows.Close()
		f.rows = nil
	}
}
