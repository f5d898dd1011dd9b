// Package window evaluates window functions over the partitions of a sorted input.
//
// Each partition is buffered, in memory or on disk, and each call is evaluated over the frame of each row. There are
// three fast paths. A window whose calls read only nearby rows needs no buffer (streamed.go). Partitions that lie within
// one input batch are evaluated in place (batched.go), and larger ones a batch of frames at a time (vectorized.go).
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
	types   []*types.Type // of a partition's rows: the input's columns, then the keys and arguments that are computed
	order   keys          // compares the ORDER BY keys
	calls   []*call
	start   *eval.Eval // offsets of the frame
	end     *eval.Eval
	cursors []*spill.Cursor
	// Each fast path is nil unless it supports all calls.
	streamed               *streamed
	batched                *batched
	vectorized             *vectorized
	batch                  frameBatch
	readsPeers, readsFrame bool // for some call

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
	view            []*vector.Vector // the rows of a large block that out shows
	zeros           []int32
}

// New compiles a window node's keys, frame and calls, and returns a Window over in, which must be sorted by the
// partition and order keys.
func New(env *op.Env, node *plan.Window, in op.Operator) (*Window, error) {
	w := &Window{env: env, node: node, in: in}
	w.types = sliceutil.Map(node.Input.Output(), func(c plan.Column) *types.Type { return c.T })
	var computed []expr.Expr
	layout := plan.Layout(node.Input.Output())
	column := func(e expr.Expr) int {
		if c, ok := e.(*expr.Column); ok {
			if place, ok := layout[c.ID]; ok && w.types[place] == c.T {
				return place
			}
		}
		computed, w.types = append(computed, e), append(w.types, e.Type())
		return len(w.types) - 1
	}
	partition := newKeys(node.Partition, column)
	w.order = newKeys(sliceutil.Map(node.Order, func(o expr.Order) expr.Expr { return o.Expr }), column)
	var copied []int
	for _, n := range node.Calls {
		c, err := newCall(w, n, column)
		if err != nil {
			return nil, err
		}
		w.calls = append(w.calls, c)
		w.results = append(w.results, vector.New(n.T, 1))
		copied = append(copied, c.copiedColumns()...)
		peers, frame := c.reads()
		w.readsPeers, w.readsFrame = w.readsPeers || peers, w.readsFrame || frame
	}
	env.Batches.Own(w.results...)
	w.streaming = len(node.Order) > 0 && (node.Frame.End == logical.CurrentRow || node.Frame.End == logical.Preceding) &&
		!slices.ContainsFunc(w.calls, func(c *call) bool { return c.ahead })
	w.peersShareValue = node.Frame.Mode != logical.RowsMode && node.Frame.Exclude == logical.ExcludeNone &&
		!slices.ContainsFunc(w.calls, func(c *call) bool { return c.node.Func.Impl.Window != nil })
	var err error
	if w.input, err = newInput(env, node, in, computed, partition, copied); err != nil {
		return nil, err
	}
	bounds, err := op.Compile([]expr.Expr{node.Frame.StartValue, node.Frame.EndValue}, nil, env)
	if err != nil {
		return nil, err
	}
	w.start, w.end = bounds[0], bounds[1]
	if w.streamed = newStreamed(w); w.streamed == nil {
		w.batched, w.vectorized = newBatched(w), newVectorized(w)
	}
	w.input.compact = w.batched != nil || slices.ContainsFunc(computed, func(e expr.Expr) bool {
		_, constant := e.(*expr.Const)
		return !constant
	})
	return w, nil
}

// Open opens the input.
func (w *Window) Open() error {
	w.reset(w.env.Space.NewRows(spill.Window, w.types))
	if w.input.reset(); w.streamed != nil {
		w.streamed.reset()
	}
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
	if w.streamed != nil {
		return w.streamed.next(budget)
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
	n := w.input.fit(min(budget, vector.Size, w.current.End-w.done, w.ready-w.done))
	cols := w.current.Block.Cols
	if !w.rows.Spilled() && w.current.Block.N > vector.Size { // results, here and above, are as long as the columns
		if n == vector.Size && n > sliceAlignment {
			n -= first % sliceAlignment
		}
		cols = w.slice(first-first%sliceAlignment, first+n)
		first %= sliceAlignment
	}
	for i, c := range w.calls {
		w.results[i].Init(c.node.T, first+n)
	}
	before := w.done
	if w.vectorized != nil && n >= threshold.MinVectorizedFrames && w.rows.Len() <= math.MaxInt32 {
		n, w.held = w.vectorized.compute(first, n)
		w.done += n
	} else {
		w.held = w.computeRows(first, n)
	}
	if w.done == before {
		return nil, w.held
	}
	return w.output(cols, first, w.done-before), w.env.Interrupt()
}

// sliceAlignment divides the first row of a slice of a vector.
const sliceAlignment = 64

// slice returns the rows [from, to) of the input columns in the current block, without copying them.
func (w *Window) slice(from, to int) []*vector.Vector {
	for len(w.view) < len(w.node.Input.Output()) {
		w.view = append(w.view, new(vector.Vector))
	}
	for k, v := range w.view {
		*v = w.current.Block.Cols[k].Slice(from, to)
	}
	return w.view
}

// output returns n rows of the input columns and of w.results, starting at position first.
func (w *Window) output(cols []*vector.Vector, first, n int) *vector.Batch {
	cols = cols[:len(w.node.Input.Output())]
	w.out = vector.Batch{Cols: append(append(w.out.Cols[:0], cols...), w.results...), N: first + n, Sel: w.selection(first, n)}
	return &w.out
}

// selection returns n consecutive positions. They are valid until the next call.
func (w *Window) selection(first, n int) []int32 {
	if first+n <= vector.Size {
		return vector.Sequence(nil, first+n)[first : first+n : first+n]
	}
	w.sel = resized(w.sel, n)
	for k := range w.sel {
		w.sel[k] = int32(first + k)
	}
	return w.sel
}

// computeRows computes the window functions for up to n rows one at a time, and writes them to w.results, starting at
// position first.
func (w *Window) computeRows(first, n int) error {
	for i := first; i < first+n; i++ {
		if err := w.compute(i); err != nil {
			return err
		}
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
// have the same frame. They start at position at of w.results. It returns rows.
func (w *Window) repeat(at, rows int) int {
	if rows == 0 {
		return 0
	}
	w.zeros = slices.Grow(w.zeros[:0], rows)[:rows]
	for i, c := range w.calls {
		w.results[i].Gather(at, c.run.(*aggregate).value, w.zeros)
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
		c.restartKernel()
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
