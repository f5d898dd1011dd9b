package window

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// This file runs a window operator in parallel. With PARTITION BY, each morsel (unit of work) consists of whole
// partitions from the sort below.
//
// Without PARTITION BY, the single partition is loaded first, and each morsel is a range of its rows. Every worker sees
// the whole partition and takes its morsels in order, so it computes as the serial operator does, but skips the rows of
// other workers. A running aggregate still adds the skipped rows, in order and in batches, which costs a small fraction
// of computing their results.

var _ op.Splittable = (*Window)(nil)

// Split implements op.Splittable.
func (w *Window) Split(ask op.SplitRequest) (*op.Morsels, error) {
	partition := len(w.node.Partition)
	if w.frames != nil || ask.Morsels > 0 || ask.KeyPrefix > partition {
		return nil, nil
	}
	if partition == 0 {
		return w.splitRows(ask.Cost)
	}
	in, ok := w.in.(op.Splittable)
	if !ok {
		return nil, nil
	}
	if ask.KeyPrefix == 0 { // otherwise a window above has asked for coarser partitions
		ask.KeyPrefix = partition
	}
	return in.Split(ask)
}

// splitRows loads the only partition and cuts it into morsels.
func (w *Window) splitRows(cost float64) (_ *op.Morsels, err error) {
	if !w.node.Parallel {
		return nil, nil
	}
	if w.frames, err = newFrames(w); err != nil || !w.canSkip() {
		return nil, err
	}
	w.loadAll()
	rows := w.ready
	if w.loadErr != nil || rows < 2 {
		return nil, nil
	}
	morsels, workers, release := w.env.Session.ReserveWorkers(kv.Span{}, cost)
	if workers == 0 {
		return nil, nil
	}
	parts := &op.Morsels{Workers: workers, Release: release}
	for from, size := 0, min(rows/morsels+1, threshold.WindowMorselRows); from < rows; from += size {
		parts.Spans = append(parts.Spans, op.RangeMorsel(from, min(from+size, rows)))
	}
	w.split = true
	return parts, nil
}

// canSkip reports whether a row's results are independent of which earlier rows were computed. Only then can parallel
// workers each compute a part of one partition and skip the rest.
func (w *Window) canSkip() bool {
	for _, e := range []*rangeBound{w.frames.startValue, w.frames.endValue} {
		if e != nil && !e.monotonic {
			return false
		}
	}
	return !slices.ContainsFunc(w.calls, func(c *call) bool {
		a, ok := c.run.(*aggregate)
		if !ok {
			return !c.node.Func.IsBuiltin() // other window functions may rely on being called for every row
		}
		if !c.site.Moving {
			return false
		}
		state, err := a.fresh(0)
		_, removes := state.(function.Retractor)
		exact, ok := state.(function.Orderless)
		return err != nil || removes && (!ok || !exact.Orderless())
	})
}

// loadAll buffers the whole partition of a window without PARTITION BY. An error is saved in w.loadErr, to be raised
// after the rows before it have been returned.
func (w *Window) loadAll() {
	for more := true; more; more = !w.whole {
		w.done = w.ready
		if _, w.loadErr = w.load(); w.loadErr != nil {
			w.ready = w.done
			break
		}
	}
	w.done = 0
}

// Clone implements op.Splittable.
func (w *Window) Clone(env *op.Env) (op.Clone, error) {
	if len(w.node.Partition) == 0 {
		return w.newRangeClone(env)
	}
	from, err := w.in.(op.Splittable).Clone(env)
	if from == nil || err != nil {
		return nil, err
	}
	other, err := New(env, w.node, from)
	if err != nil {
		return nil, err
	}
	c := &partitionClone{Window: other, from: from}
	c.SetOutput(nil)
	return c, nil
}

// partitionClone is a parallel worker's copy of a window operator with PARTITION BY. Each of its morsels holds whole
// partitions, and it combines the output of several small ones into one batch.
type partitionClone struct {
	*Window
	from op.Clone
	into *vector.Batch
	err  error // returned after the rows that precede it
}

func (c *partitionClone) StartMorsel(morsel kv.Span) {
	c.from.StartMorsel(morsel)
	c.err = c.Open()
}

func (c *partitionClone) SetOutput(b *vector.Batch) *vector.Batch {
	if b == nil {
		b = c.env.NewOutput(c.node.Out)
	}
	c.into = b
	return b
}

func (c *partitionClone) Next(budget int) (*vector.Batch, error) {
	out, budget := c.into, min(budget, vector.Size)
	for _, v := range out.Cols {
		v.Init(v.Type, budget)
	}
	for out.N = 0; c.err == nil && out.N < budget && !c.env.Batches.Full(out.HeapBytes()); {
		var b *vector.Batch
		if b, c.err = c.Window.Next(budget - out.N); b == nil {
			break
		}
		out.AppendRows(b.Cols, b.Sel)
	}
	if out.N == 0 {
		return nil, c.err
	}
	return out, nil
}

// rangeClone is a parallel worker's copy of a window operator without PARTITION BY. It computes the results for ranges
// of rows of the single partition, which the original operator has loaded and shares.
type rangeClone struct {
	*Window
	op.OutputCopier
}

func (w *Window) newRangeClone(env *op.Env) (op.Clone, error) {
	if !w.split {
		return nil, nil
	}
	other, err := New(env, w.node, nil)
	if err != nil {
		return nil, err
	}
	other.reset(w.rows.Shared())
	other.input.widest = w.input.widest
	if other.frames, err = newFrames(other); err != nil {
		return nil, err
	}
	other.frames.begin()
	return &rangeClone{other, op.NewOutputCopier(w.node.Out)}, other.beginCalls()
}

func (c *rangeClone) StartMorsel(morsel kv.Span) {
	if c.done, c.ready = op.MorselRange(morsel); c.held == nil {
		c.held = c.frames.skipTo(c.done)
	}
}

func (c *rangeClone) Next(budget int) (*vector.Batch, error) {
	if c.done >= c.ready {
		return nil, c.held
	}
	b, err := c.Window.Next(budget)
	return c.CopyOut(b), err
}

func (c *rangeClone) Close() { c.forget() }
