package pgmq

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/budget"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// The functions on messages pass their arguments to a cached statement, and return its rows, without converting either to text.

const maxCachedStatements = 128

// values are arguments or a row, as constant vectors.
type values []*vector.Vector

// call is a call of a function whose first argument is a queue.
type call struct {
	queue
	args values
}

func newCall(c *function.Call, args []*vector.Vector, i int) (call, error) {
	s, err := ext.SessionOf(c.Env)
	if err != nil {
		return call{}, err
	}
	name := ""
	if !args[0].Null(i) {
		name = strings.Clone(args[0].String(i))
	}
	q, err := queueNamed(s, name)
	return call{q, constants(args, i)}, err
}

func constants(columns []*vector.Vector, i int) values {
	row := make(values, len(columns))
	for k, v := range columns {
		row[k] = vector.NewConst(v, i)
	}
	return row
}

// returningRows sorts the rows by msg_id.
func returningRows(fn func(call) (rows, error)) function.Impl {
	return returningInOrder(func(c call) (rows, error) {
		result, err := fn(c)
		slices.SortFunc(result, func(a, b values) int { return cmp.Compare(integer(a[0]), integer(b[0])) })
		return result, err
	})
}

func returningInOrder(fn func(call) (rows, error)) function.Impl {
	return function.Impl{CanRaise: true, Set: func(f *function.Call, args []*vector.Vector) (function.Rows, error) {
		c, err := newCall(f, args, 0)
		if err != nil {
			return nil, err
		}
		result, err := fn(c)
		return &result, err
	}}
}

func returningFound(template string) function.Impl {
	return function.Row(func(f *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		c, err := newCall(f, args, i)
		if err != nil {
			return err
		}
		result, err := c.run(template)
		vector.Of[bool](out)[i] = len(result) > 0
		return err
	})
}

func running(template string) func(call) (rows, error) {
	return func(c call) (rows, error) { return c.run(template) }
}

// rows implements function.Rows.
type rows []values

func (r *rows) Next(out []*vector.Vector, limit int) (int, error) {
	n := min(limit, len(*r))
	for i, row := range (*r)[:n] {
		for k := range out {
			out[k].Set(i, row[k], 0)
		}
	}
	*r = (*r)[n:]
	return n, nil
}

// statements are a session's prepared statements, by template and queue.
type statements map[[2]string]*statement

func (statements) Close()     {}
func (statements) Shareable() {}

type statement struct {
	run    func() (int64, error)
	args   values
	result rows
	memory budget.Growth
}

// run runs a template whose %[1]s is the queue's table and whose %[2]s is its archive.
func (c call) run(template string) (rows, error) {
	cache, key := c.s.State(extension, func() ext.SessionState { return statements{} }).(statements), [2]string{template, c.folded}
	st := cache[key]
	delete(cache, key) // a trigger on the queue may need the same statement
	if st == nil || !slices.EqualFunc(st.args, c.args, func(a, b *vector.Vector) bool { return a.Type == b.Type }) {
		st = &statement{args: constants(c.args, 0)}
		if err := st.prepare(c.s, fmt.Sprintf(template, c.table(), c.archive())); err != nil {
			return nil, err
		}
	}
	for i, arg := range c.args {
		*st.args[i] = *arg
	}
	_, err := st.run()
	result := st.result
	if st.result, st.memory = nil, (budget.Growth{}); len(cache) >= maxCachedStatements {
		clear(cache)
	}
	cache[key] = st
	return result, err
}

func (st *statement) prepare(s ext.Session, sql string) (err error) {
	q := ext.Query{SQL: sql, Batches: st.collect}
	q.Args = sliceutil.Map(st.args, func(arg *vector.Vector) any { return arg })
	st.run, err = s.Prepare(q)
	return err
}

func (st *statement) collect(b *vector.Batch) error {
	const vectorBytes = 256
	size := 0
	for k := range b.Rows() {
		row := constants(b.Cols, b.Row(k))
		for _, v := range row {
			if size += vectorBytes; v.Type == types.JSONB && !v.Null(0) {
				size += len(v.Bytes(0))
			}
		}
		st.result = append(st.result, row)
	}
	return st.memory.Add(size)
}
