package prefilter

import (
	"context"
	"encoding/json"
	"slices"

	"datapunk/executor/distribution"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// filter is a prefilter compiled for evaluation on the node that stores the rows. Its expressions use a column's
// 1-based number in the table as the column ID.
type filter struct {
	program
	env        *eval.Env
	codec      *rowcodec.Codec
	layout     eval.Layout
	conditions []*eval.Eval
	batch      vector.Batch
	// These are scratch buffers, reused for each batch.
	fields   []rowcodec.Field
	row      []byte
	sel, out []int32
	kept     kv.Batch
}

// Compile turns a message from Scan.Encode into a function that filters a batch of up to vector.Size stored rows in
// place, and blanks their unneeded values. It returns nil if it does not understand the message.
func Compile(functions *function.Registry, message []byte) func(context.Context, *kv.Batch) {
	defer func() { _ = recover() }() // an unknown type or function
	f := &filter{layout: eval.Layout{}, out: make([]int32, 0, vector.Size)}
	if json.Unmarshal(message, &f.program) != nil {
		return nil
	}
	columns := sliceutil.Map(f.Types, types.Builtin)
	f.codec = rowcodec.New(columns)
	f.env = &eval.Env{Env: &function.Env{Functions: functions.At(f.Level), Format: &format.Context{Level: f.Level}, ASCIICase: f.ASCIICase, Ctype: f.Ctype}}
	for _, n := range f.Conditions {
		cond, err := eval.Compile(f.decode(n), f.layout, f.env)
		if err != nil {
			return nil
		}
		f.conditions = append(f.conditions, cond)
	}
	return f.reduce
}

func (f *filter) decode(n node) expr.Expr {
	t := expr.Typing{T: types.Builtin(n.Type), M: n.Mod, C: n.Collation}
	var args []expr.Expr
	for _, arg := range n.Args {
		args = append(args, f.decode(arg))
	}
	switch n.Kind {
	case column:
		id := expr.ColumnID(n.Number)
		if _, known := f.layout[id]; !known {
			f.layout[id] = len(f.batch.Cols)
			f.batch.Cols = append(f.batch.Cols, vector.New(t.T, 1))
		}
		return &expr.Column{Typing: t, ID: id}
	case constant:
		v := vector.New(t.T, 1)
		if n.Flag {
			v.SetNull(0)
		} else if _, ok := v.DecodeDatum(0, n.Datum); !ok {
			break
		}
		return &expr.Const{Typing: t, Value: vector.NewConst(v, 0)}
	case call:
		return &expr.Call{Typing: t, Func: f.env.Functions.Func(types.OID(n.Number)), Operator: n.Operator, Args: args}
	case inBuckets:
		return &expr.Call{Typing: t, Func: distribution.InBuckets, Args: args}
	case cast:
		return &expr.Cast{Typing: t, Arg: args[0], Method: expr.CastMethod(n.Number)}
	case and:
		return &expr.And{Typing: t, Args: args}
	case or:
		return &expr.Or{Typing: t, Args: args}
	case not:
		return &expr.Not{Typing: t, Arg: args[0]}
	case isNull:
		return &expr.IsNull{Typing: t, Arg: args[0], Not: n.Flag}
	case boolTest:
		return &expr.BoolTest{Typing: t, Arg: args[0], Want: expr.TruthValue(n.Number), Not: n.Flag}
	case anyAll:
		return &expr.AnyAll{Typing: t, Call: args[0].(*expr.Call), Array: args[1], All: n.Flag}
	case element:
		return &expr.CaseValue{Typing: t}
	case coalesce:
		return &expr.Coalesce{Typing: t, Args: args}
	}
	panic("prefilter: malformed expression")
}

// reduce removes the rows that fail a condition. In the remaining rows it blanks the columns that the scan does not
// read.
func (f *filter) reduce(ctx context.Context, rows *kv.Batch) {
	defer func() { _ = recover() }() // keep the rows, so that a kernel's panic ends only the scan's session
	f.env.Context = ctx
	rejected := f.rejected(rows)
	f.kept.Reset()
	for i := range rows.Len() {
		if !rejected[i] {
			f.kept.Append(rows.Key(i), f.project(rows.Value(i)))
		}
	}
	*rows, f.kept = f.kept, *rows
}

// rejected evaluates the conditions, and reports for each row whether it can be dropped. A row is kept untested if a
// value that the conditions need is stored out of line. If evaluation fails, all rows are kept.
func (f *filter) rejected(rows *kv.Batch) []bool {
	n := rows.Len()
	rejected := make([]bool, n)
	for i := range rejected {
		rejected[i] = true
	}
	for number, place := range f.layout {
		v := f.batch.Cols[place]
		v.Init(v.Type, n)
		for i := range n {
			if found := f.codec.Decode(rows.Value(i), int(number)-1, v, i); found != rowcodec.Value && found != rowcodec.Null {
				v.SetNull(i)
				rejected[i] = false
			}
		}
	}
	f.batch.N, f.sel = n, f.sel[:0]
	for i, tested := range rejected {
		if tested {
			f.sel = append(f.sel, int32(i))
		}
	}
	passed, err := eval.Filter(f.conditions, &f.batch, f.sel, slices.Grow(f.out, n))
	if err != nil {
		clear(rejected)
	}
	for _, i := range passed {
		rejected[i] = false
	}
	return rejected
}

func (f *filter) project(row []byte) []byte {
	if f.Unread == nil {
		return row
	}
	var ok bool
	if f.fields, ok = f.codec.Fields(f.fields[:0], row); !ok {
		return row
	}
	for _, k := range f.Unread {
		f.fields[k] = rowcodec.Field{}
	}
	f.row = f.codec.Replace(f.row[:0], row, f.fields)
	return f.row
}
