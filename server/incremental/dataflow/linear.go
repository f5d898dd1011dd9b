package dataflow

import (
	"encoding/binary"
	"slices"

	"datapunk/internal/threshold"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Linear operators treat each change by itself, and have no state.

// unit returns the stream of one row without columns.
func (c *Circuit) unit() *stream {
	out := c.newStream(nil)
	c.starts = append(c.starts, func() error { return out.emit("", 1) })
	return out
}

// forEach computes expressions over a stream, and calls fn for each change.
func (c *Circuit) forEach(in *stream, list []expr.Expr, fn func(ch change, values []*vector.Vector, i int) error) {
	compute := c.evaluator(in.cols, list...)
	in.consume = func(changes []change) error {
		values, err := compute(changes)
		for i := 0; i < len(changes) && err == nil; i++ {
			err = fn(changes[i], values, i)
		}
		return err
	}
}

func (c *Circuit) filter(in *stream, conditions []expr.Expr) *stream {
	if len(conditions) == 0 {
		return in
	}
	out := c.newStream(in.cols)
	out.unique, out.key = in.unique, in.key
	c.forEach(in, []expr.Expr{expr.Conjoin(conditions)}, func(ch change, values []*vector.Vector, i int) error {
		if !isTrue(values[0], i) {
			return nil
		}
		return out.emit(ch.row, ch.weight)
	})
	return out
}

func (c *Circuit) project(in *stream, targets []logical.Target) *stream {
	cols, list := split(targets)
	if slices.EqualFunc(list, in.cols, func(e expr.Expr, col logical.Col) bool { r, ok := e.(*expr.Column); return ok && r.ID == col.ID }) {
		in.cols = cols
		return in
	}
	out := c.newStream(cols)
	for _, at := range in.key {
		out.key = append(out.key, slices.IndexFunc(list, func(e expr.Expr) bool { r, ok := e.(*expr.Column); return ok && r.ID == in.cols[at].ID }))
	}
	if out.unique = in.unique && !slices.Contains(out.key, -1); !out.unique {
		out.key = nil
	}
	c.forEach(in, list, func(ch change, values []*vector.Vector, i int) error { return out.emit(encode(values, i), ch.weight) })
	return out
}

func (c *Circuit) prune(in *stream, need columnSet) *stream {
	return c.project(in, targetsOf(need.among(in.cols)))
}

func (c *Circuit) union(a, b *stream) *stream {
	out := c.newStream(a.cols)
	a.consume, b.consume = out.emitAll, out.emitAll
	return out
}

// flatMap runs a query over each batch of changes, for set-returning functions and LATERAL. from makes its FROM item.
func (c *Circuit) flatMap(in *stream, q *logical.Query, from func(input logical.FromItem) logical.FromItem) *stream {
	cols, _ := split(q.Targets)
	out, weight := c.newStream(cols), logical.Col{ID: c.env.NewColumn(), Name: "weight", Type: types.Int8, Mod: -1}
	q.Targets = append(slices.Clip(q.Targets), logical.Target{Expr: logical.ColumnExpr(weight)})
	run := c.delegate(append(slices.Clip(in.cols), weight), q, from)
	in.consume = func(changes []change) error {
		return run(func() rowSource {
			rest := changes
			return func() (string, bool, error) {
				if len(rest) == 0 {
					return "", false, nil
				}
				first := rest[0]
				rest = rest[1:]
				return first.row + string(binary.LittleEndian.AppendUint64([]byte{1}, uint64(first.weight))), true, nil
			}
		}, func(values []*vector.Vector, i int) error {
			w := values[len(cols)]
			return out.emit(encode(values[:len(cols)], i), vector.Of[int64](w)[w.Index(i)])
		})
	}
	return out
}

// delegated runs a query in the executor over the rows that scan yields.
type delegated func(scan func() rowSource, each func(values []*vector.Vector, i int) error) error

// delegate completes a query with an input that has cols, and plans it at its first run. from may be nil.
func (c *Circuit) delegate(cols []logical.Col, q *logical.Query, from func(input logical.FromItem) logical.FromItem) delegated {
	var current func() rowSource
	q.From, q.Targets = []logical.FromItem{inputRef(cols, func() rowSource { return current() })}, slices.Clone(q.Targets)
	if from != nil {
		q.From[0] = from(q.From[0])
	}
	for i := range q.Targets {
		q.Targets[i].ID, q.Targets[i].Junk = c.env.NewColumn(), false
	}
	c.admitQuery(q, cols)
	var run Runner
	width := len(q.Targets)
	return func(scan func() rowSource, each func([]*vector.Vector, int) error) (err error) {
		if current = scan; run == nil {
			if run, err = c.env.Plan(q); err != nil {
				return err
			}
		}
		return run(func(b *vector.Batch) (err error) {
			for k := 0; k < b.Rows() && err == nil; k++ {
				err = each(b.Cols[:width], b.Row(k))
			}
			return err
		})
	}
}

func (c *Circuit) admitQuery(q *logical.Query, cols []logical.Col) {
	if slices.ContainsFunc(q.From, readsRelation) {
		c.refuse("LATERAL subquery that reads a table")
	}
	c.describe(q.Distinct, q.Limit != nil, q.WithTies)
	for _, s := range q.OrderBy {
		c.describe(s.Target, s.Desc, s.NullsFirst, s.Using)
	}
	logical.Expressions(q, func(e expr.Expr) {
		if call, ok := e.(*expr.Call); e != nil && (!ok || call.Func.Name != inputName) {
			c.admit(e, cols)
		}
	}, func(sub *logical.Query) { c.admitQuery(sub, cols) })
}

func readsRelation(item logical.FromItem) bool {
	switch f := item.(type) {
	case *logical.TableRef, *logical.CTERef:
		return true
	case *logical.Join:
		return readsRelation(f.Left) || readsRelation(f.Right)
	}
	return false
}

// inputName is empty, so that it cannot clash with the name of a catalog function.
const inputName = ""

// inputRef returns a FROM item with the rows of scan.
func inputRef(cols []logical.Col, scan func() rowSource) logical.FromItem {
	row := *types.Record
	row.Fields, cols = nil, slices.Clone(cols)
	for i := range cols {
		cols[i].Number = int16(i + 1)
		row.Fields = append(row.Fields, types.Field{Name: cols[i].Name, Type: cols[i].Type, Mod: cols[i].Mod})
	}
	f := &function.Func{Name: inputName, Kind: function.Scalar, Return: &row, ReturnsSet: true, Rows: vector.Size, Volatility: function.Stable, Parallel: 'u',
		Impl: &function.Impl{CanRaise: true, Set: func(*function.Call, []*vector.Vector) (function.Rows, error) { return scan(), nil }}}
	return &logical.FunctionRef{Alias: "input", Cols: cols, Calls: []logical.FunctionCall{{Expr: &expr.Call{Typing: expr.Of(&row), Func: f}, Columns: len(cols)}}}
}

// Next implements function.Rows.
func (rows rowSource) Next(out []*vector.Vector, limit int) (n int, _ error) {
	for bytes := 0; n < limit && bytes < threshold.DataflowBufferBytes; n++ {
		row, ok, err := rows()
		if ok {
			err = decode([]byte(row), out, n)
		}
		if !ok || err != nil {
			return n, err
		}
		bytes += len(row)
	}
	return n, nil
}
