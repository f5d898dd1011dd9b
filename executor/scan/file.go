package scan

import (
	"datapunk/executor/op"
	"datapunk/ingest/format"
	"datapunk/internal/budget"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/types/vector"
)

// File scans external data files, such as Parquet or CSV. The file format divides them into parts that can be read
// independently, which are read in order.
type File struct {
	op.FilterStats
	env    *op.Env
	node   *plan.FileScan
	args   []*eval.Eval
	told   []*eval.Eval
	filter []*eval.Eval
	fileCursor
	batch *vector.Batch
	sel   []int32
	held  error
}

// fileCursor is the read position of a scan of external files. Parallel workers each have their own, but share the open
// files (table), which only the original scan closes.
type fileCursor struct {
	table      format.Table
	columns    []int
	conditions []format.Condition
	next, end  int // the range of file parts still to read
	rows       format.Rows
}

// read decodes the next rows into vectors, and returns their number.
func (r *fileCursor) read(out []*vector.Vector, max int) (int, error) {
	for {
		if r.rows == nil {
			if r.next >= r.end {
				return 0, nil
			}
			rows, err := r.table.Read(r.next, r.columns, r.conditions)
			if err != nil {
				return 0, err
			}
			r.rows = rows
			r.next++
		}
		if n, err := r.rows.Next(out, max); n > 0 || err != nil {
			return n, err
		}
		r.rest()
	}
}

func (r *fileCursor) rest() {
	if r.rows != nil {
		r.rows.Close()
		r.rows = nil
	}
}

func (r *fileCursor) close() {
	r.rest()
	if r.table != nil {
		r.table.Close()
		r.table = nil
	}
}

// NewFile compiles the node's arguments and conditions, and returns a scan of the files. Open opens them.
func NewFile(env *op.Env, node *plan.FileScan) (*File, error) {
	f := &File{env: env, node: node, batch: env.NewOutput(node.Out)}
	var err error
	if f.args, err = op.Compile(node.Rows.Args, nil, env); err != nil {
		return nil, err
	}
	for _, t := range node.Pushed {
		value, err := eval.Compile(t.Value, nil, env.Env)
		if err != nil {
			return nil, err
		}
		f.told = append(f.told, value)
	}
	return f, f.compile()
}

func (f *File) compile() (err error) {
	f.filter, err = op.Compile(f.node.Filter, plan.Layout(f.node.Out), f.env)
	return err
}

// Open opens the files.
func (f *File) Open() error {
	f.fileCursor.close()
	f.held = nil
	needed := len(f.args) - f.node.Rows.Spare
	values, err := arguments(f.args[:needed])
	if err != nil {
		return err
	}
	if spare, err := arguments(f.args[needed:]); err == nil {
		values = append(values, spare...)
	}
	table, err := f.env.Session.Files(f.env.Interrupt, f.node.Rows, values)
	if err != nil {
		return err
	}
	f.fileCursor = fileCursor{table: table, columns: f.node.Positions, end: table.Parts()}
	for i, t := range f.node.Pushed {
		v, err := f.told[i].Value()
		if err != nil {
			break // the error is raised when a row is tested
		}
		if v = fdw.ValueAs(v, f.node.Rows.Columns[t.Column].Type); v != nil {
			f.conditions = append(f.conditions, format.Condition{Column: t.Column, Op: t.Op, Value: v})
		}
	}
	return nil
}

// arguments evaluates the arguments of a function that reads files.
func arguments(list []*eval.Eval) ([]*vector.Vector, error) {
	values := make([]*vector.Vector, len(list))
	for i, a := range list {
		var err error
		if values[i], err = a.Value(); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// Next returns the next rows that meet all conditions.
func (f *File) Next(budget int) (*vector.Batch, error) {
	if f.held != nil {
		return nil, f.held
	}
	for {
		max := min(budget, vector.Size, 1+threshold.FileBatchValues/(1+len(f.batch.Cols)))
		for i, c := range f.batch.Cols {
			c.Init(f.node.Out[i].T, max)
		}
		n, err := f.read(f.batch.Cols, max)
		if n == 0 || err != nil {
			return nil, err
		}
		f.batch.N, f.batch.Sel = n, nil
		if len(f.filter) == 0 {
			return f.batch, nil
		}
		sel, held, err := filter(f.filter, f.batch, vector.Sequence(nil, n), f.sel)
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

// Close closes the files.
func (f *File) Close() { f.fileCursor.close() }

var _ op.Splittable = (*File)(nil)

// Split implements op.Splittable. Each part of the files is a morsel.
func (f *File) Split(ask op.SplitRequest) (*op.Morsels, error) {
	if f.held != nil || f.rows != nil || f.end-f.next < 2 {
		return nil, nil
	}
	_, workers, release := f.env.Session.ReserveWorkers(kv.Span{}, ask.Cost)
	if workers == 0 {
		return nil, nil
	}
	p := &op.Morsels{Workers: workers, Release: release}
	for part := f.next; part < f.end; part++ {
		p.Spans = append(p.Spans, op.RangeMorsel(part, part+1))
	}
	f.next = f.end
	return p, nil
}

// Clone implements op.Splittable.
func (f *File) Clone(env *op.Env) (op.Clone, error) {
	w := &File{env: env, node: f.node, batch: env.NewOutput(f.node.Out),
		fileCursor: fileCursor{table: f.table, columns: f.columns, conditions: f.conditions}}
	return fileWorker{w}, w.compile()
}

// fileWorker is a parallel worker's copy of a File. It reads parts of the files that the original scan has opened.
type fileWorker struct{ *File }

func (t fileWorker) StartMorsel(part kv.Span) {
	t.rest()
	t.next, t.end = op.MorselRange(part)
}

func (t fileWorker) SetOutput(b *vector.Batch) *vector.Batch {
	if b == nil {
		b = t.env.NewOutput(t.node.Out)
	}
	t.batch, t.sel = b, b.Sel[:0]
	return b
}

// Close ends the worker's reading. The files stay open, since the leader's scan closes them.
func (t fileWorker) Close() { t.rest() }

// fileRows adapts a table function that reads files to the function.Rows interface. It is used instead of File when the
// call has WITH ORDINALITY, or shares a ROWS FROM clause with other calls.
type fileRows struct {
	env  *op.Env
	node *expr.FileRows
	args []*eval.Eval
	fileCursor
}

func newFileRows(env *op.Env, node *expr.FileRows, layout eval.Layout) (*fileRows, error) {
	const valueBytes = 16
	if err := budget.Check(valueBytes * vector.Size * int64(len(node.Columns))); err != nil { // all columns are read, in full batches
		return nil, err
	}
	args, err := op.Compile(node.Args, layout, env)
	return &fileRows{env: env, node: node, args: args}, err
}

func (r *fileRows) open() error {
	r.close()
	values, err := arguments(r.args)
	if err != nil {
		return err
	}
	table, err := r.env.Session.Files(r.env.Interrupt, r.node, values)
	if err != nil {
		return err
	}
	r.fileCursor = fileCursor{table: table, end: table.Parts()}
	for i := range r.node.Columns {
		r.columns = append(r.columns, i)
	}
	return nil
}

// Next implements function.Rows.
func (r *fileRows) Next(out []*vector.Vector, max int) (int, error) { return r.read(out, max) }
