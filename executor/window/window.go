// Package window evaluates window functions over the partitions of a sorted input.
//
// Each partition is buffered, in memory or on disk, and each call is evaluated over the frame of each row. Partitions
// that lie within one input batch are evaluated in place if the calls allow it (batched.go).
//
// Invariants:
//
//	W1  A partition is fully loaded before its first row is returned, unless no call reads beyond the current row's
//	    peers. Then those peers and the following row are loaded.
//	W2  Rows are returned in order, and frame bounds never move backward. Each reader of other rows (frames, peers,
//	    lag) has its own cursor, so that a spilled partition is read sequentially.
package window

import (
	"math"
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Window returns its input rows, extended by the results of its window functions.
type Window struct {
	env     *op.Env
	node    *plan.Window
	in      op.Operator
	input   *input
	layout  layout
	types   []*types.Type // of a partition's rows
	calls   []*call
	start   *eval.Eval // offsets of the frame
	end     *eval.Eval
	cursors []*spill.Cursor
	// These are fast paths, for many small partitions and for batches of aggregate frames respectively. Each is nil
	// unless it supports all calls.
	batched    *batched
	vectorized *vectorized

	rows            *spill.Rows // buffers the current partition
	current         *spill.Cursor
	frames          *frames
	streaming       bool // no call reads beyond the current row's peers
	peersShareValue bool // peers have the same values
	whole           bool // the partition is fully loaded
	ready           int  // rows whose peers are all loaded
	done            int  // rows returned
	results         []*vector.Vector
	held            error
	loadErr         error // raised after the rows before it have been returned
	split           bool  // workers compute the rows
	out             vector.Batch
	sel             []int32
	zeros           []int32
}

// layout holds the column positions at which the sections of a buffered row end: first the input columns, then the
// partition keys. The order keys and the arguments of the calls follow.
type layout struct{ input, partition int }

// New compiles a window node's keys, frame and calls, and returns a Window over in, which must be sorted by the
// partition and order keys.
func New(env *op.Env, node *plan.Window, in op.Operator) (*Window, error) {
	w := &Window{env: env, node: node, in: in}
	w.types = sliceutil.Map(node.Input.Output(), func(c plan.Column) *types.Type { return c.T })
	var computed []expr.Expr
	w.layout.input = len(w.types)
	computed = append(computed, node.Partition...)
	w.layout.partition = w.layout.input + len(node.Partition)
	for _, o := range node.Order {
		computed = append(computed, o.Expr)
	}
	for _, n := range node.Calls {
		c, err := newCall(w, n, w.layout.input+len(computed))
		if err != nil {
			return nil, err
		}
		w.calls = append(w.calls, c)
		w.results = append(w.results, vector.New(n.T, 1))
		computed = append(computed, n.Args...)
		if n.Filter != nil {
			computed = append(computed, n.Filter)
		}
	}
	env.Batches.Own(w.results...)
	for _, e := range computed {
		w.types = append(w.types, e.Type())
	}
	w.streaming = len(node.Order) > 0 && (node.Frame.End == logical.CurrentRow || node.Frame.End == logical.Preceding) &&
		!slices.ContainsFunc(w.calls, func(c *call) bool { return c.ahead })
	w.peersShareValue = node.Frame.Mode != logical.RowsMode && node.Frame.Exclude == logical.ExcludeNone &&
		!slices.ContainsFunc(w.calls, func(c *call) bool { return c.node.Func.Impl.Window != nil })
	var err error
	if w.input, err = newInput(env, node, in, computed); err != nil {
		return nil, err
	}
	bounds, err := op.Compile([]expr.Expr{node.Frame.StartValue, node.Frame.EndValue}, nil, env)
	if err != nil {
		return nil, err
	}
	w.start, w.end = bounds[0], bounds[1]
	w.batched, w.vectorized = newBatched(w), newVectorized(w)
	w.input.compact = w.batched != nil
	return w, nil
}

// Open opens the input.
func (w *Window) Open() error {
	w.reset(w.env.Space.NewRows(spill.Window, w.types))
	w.input.reset()
	return w.in.Open()
}

// reset restarts the operator, with rows as the buffer for its partitions.
func (w *Window) reset(rows *spill.Rows) {
	w.forget()
	w.rows, w.cursors, w.frames, w.done, w.ready, w.whole = rows, nil, nil, 0, 0, true
	w.held, w.loadErr, w.split = nil, nil, false
	w.current = w.cursor()
	for _, c := range w.calls {
		c.open(w)
	}
}

// cursor returns a new cursor over the buffered partition. It is registered to be reset when the next partition begins.
func (w *Window) cursor() *spill.Cursor {
	c := w.rows.Cursor()
	w.cursors = append(w.cursors, c)
	return c
}

// Next returns the next input rows, with the results of the window functions as additional columns.
func (w *Window) Next(budget int) (*vector.Batch, error) {
	if w.held != nil || w.split {
		return nil, w.held
	}
	if w.frames == nil {
		var err error
		if w.frames, err = newFrames(w); err != nil {
			return nil, err
		}
	}
	if w.done >= w.ready && w.whole && w.batched != nil {
		if b, err := w.batched.next(budget); b != nil || err != nil {
			return b, err
		}
	}
	if w.done >= w.ready {
		if more, err := w.load(); !more || err != nil {
			return nil, err
		}
	}
	first, err := w.current.At(w.done)
	if err != nil {
		return nil, err
	}
	block := w.current.Block
	for i, c := range w.calls {
		w.results[i].Init(c.node.T, block.N)
	}
	n := min(budget, vector.Size, w.current.End-w.done, w.ready-w.done)
	if w.sel = w.sel[:0]; w.vectorized != nil && n >= threshold.MinVectorizedFrames {
		n, w.held = w.vectorized.compute(first, n)
		for i := range n {
			w.sel = append(w.sel, int32(first+i))
		}
		w.done += n
	} else {
		w.held = w.computeRows(first, n)
	}
	if w.held != nil && len(w.sel) == 0 {
		return nil, w.held
	}
	w.out = vector.Batch{Cols: append(append(w.out.Cols[:0], block.Cols[:w.layout.input]...), w.results...), N: block.N, Sel: w.sel}
	return &w.out, w.env.Interrupt()
}

// computeRows computes the window functions for up to n rows one at a time, starting at position first of the current
// block, and appends their positions to w.sel.
func (w *Window) computeRows(first, n int) error {
	for i := first; i < first+n; i++ {
		if err := w.compute(i); err != nil {
			return err
		}
		w.sel = append(w.sel, int32(i))
		if w.done++; w.peersShareValue {
			i += w.repeat(i+1, min(w.frames.PeerEnd-w.done, first+n-i-1))
		}
		if w.env.Batches.Full(w.made()) {
			break
		}
	}
	return nil
}

// repeat copies the results of the row just computed to the given number of following rows, which are its peers and
// have the same frame. They start at position at of the current block. It returns rows.
func (w *Window) repeat(at, rows int) int {
	if rows == 0 {
		return 0
	}
	w.zeros = slices.Grow(w.zeros[:0], rows)[:rows]
	for i, c := range w.calls {
		w.results[i].Gather(at, c.run.(*aggregate).value, w.zeros)
	}
	for i := range rows {
		w.sel = append(w.sel, int32(at+i))
	}
	w.done += rows
	return rows
}

// made returns the heap bytes of the results computed for the current batch.
func (w *Window) made() (n int) {
	for _, v := range w.results {
		n += v.HeapBytes()
	}
	return n
}

// compute evaluates all window functions for the partition's next row, and writes the results at position at of
// w.results.
func (w *Window) compute(at int) error {
	f, err := w.frames.of(w.done)
	if err != nil {
		return err
	}
	for i, c := range w.calls {
		if err := c.run.Row(f, w.results[i], at); err != nil {
			return vector.WithoutRow(err)
		}
	}
	return nil
}

// load reads more of the current partition, or starts the next one if all of it has been returned.
func (w *Window) load() (bool, error) {
	if w.loadErr != nil {
		return false, w.loadErr
	}
	fresh := w.whole
	if fresh {
		w.rows.Reset()
		w.done, w.ready, w.whole = 0, 0, false
		for _, c := range w.cursors {
			c.Reset()
		}
		w.frames.begin()
	}
	for w.ready <= w.done && !w.whole {
		want := math.MaxInt
		if w.streaming && !w.rows.Spilled() {
			want = max(2*w.rows.Len(), threshold.FirstWindowRows)
		}
		var err error
		if w.whole, err = w.input.partition(w.rows, want); err != nil {
			return false, err
		}
		if w.ready = w.rows.Len(); !w.whole && w.rows.Spilled() {
			w.ready = 0 // spilled rows are readable only once the partition is complete
		} else if !w.whole {
			if w.ready, err = w.frames.last(); err != nil {
				return false, err
			}
		}
	}
	if !fresh || w.ready == 0 {
		return w.ready > w.done, nil
	}
	return true, w.beginCalls()
}

// beginCalls tells each window function that a new partition begins.
func (w *Window) beginCalls() error {
	for _, c := range w.calls {
		if err := c.run.Partition(c); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the input.
func (w *Window) Close() {
	w.in.Close()
	w.forget()
}

func (w *Window) forget() {
	if w.rows != nil {
		w.rows.Close()
		w.rows = nil
	}
}
