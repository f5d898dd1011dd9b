package window

import (
	"errors"
	"slices"

	"datapunk/internal/optimization"
	"datapunk/internal/threshold"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// batched is a fast path for small window partitions. It computes all partitions that lie entirely within one input
// batch at once, without buffering their rows. Row numbers are positions in that batch. An aggregate is computed as if
// by GROUP BY, with one group for each distinct frame.
type batched struct {
	w                *Window
	begins, newPeers []bool  // by row: it is the first of its partition, or of its peers
	frames           []span  // the distinct ones
	positions        []int32 // for each row, the index of its frame
	sel, groups      []int32
	values           vector.Vector
}

// newBatched returns the fast path for small partitions, or nil if the window has no PARTITION BY or has a call that
// the fast path does not support.
func newBatched(w *Window) *batched {
	clause := &w.node.Frame
	if !w.env.Uses(optimization.BatchedWindows) || len(w.node.Partition) == 0 || clause.Exclude != logical.ExcludeNone ||
		clause.Mode != logical.RowsMode && (clause.StartValue != nil || clause.EndValue != nil) {
		return nil
	}
	whole := clause.Start == logical.UnboundedPreceding &&
		(clause.End == logical.UnboundedFollowing || len(w.node.Order) == 0 && clause.Mode != logical.RowsMode)
	if slices.ContainsFunc(w.calls, func(c *call) bool {
		a, ok := c.run.(*aggregate)
		return c.kernel == nil && !(ok && c.node.Filter == nil && (a.exact || a.inexact || whole && a.narrow()))
	}) {
		return nil
	}
	return &batched{w: w}
}

// next computes the window functions for the complete partitions among the next budget input rows, and returns their
// rows. It returns nil if there is no such partition; the caller then takes the general path.
func (b *batched) next(budget int) (*vector.Batch, error) {
	w, in := b.w, b.w.input
	if !in.ended {
		if err := in.read(); err != nil {
			return nil, err
		}
	}
	sel := in.left[:min(len(in.left), in.fit(min(budget, vector.Size))+1)]
	if len(sel) < 2 {
		return nil, nil
	}
	b.begins = resized(b.begins, len(sel))
	clear(b.begins)
	in.keys.markChanges(in.cols, sel, b.begins)
	n := len(sel) - 1
	for n > 0 && !b.begins[n] {
		n--
	}
	if n == 0 {
		return nil, nil
	}
	first := int(sel[0])
	b.findFrames(sel[:n])
	for i, c := range w.calls {
		var err error
		if w.results[i].Init(c.node.T, first+n); c.kernel == nil {
			err = b.aggregate(c.run.(*aggregate), w.results[i], first)
		} else {
			c.restartKernel()
			err = c.evaluate(&w.batch, in.cols, w.results[i], first)
		}
		if err != nil {
			w.batched = nil // the general path returns the rows before the error
			return nil, nil
		}
	}
	in.left = in.left[n:]
	return w.output(in.cols, first, n), nil
}

// findFrames describes consecutive rows, which make up whole partitions, in Window.batch.
func (b *batched) findFrames(sel []int32) {
	w, f := b.w, &b.w.batch
	all := span{int(sel[0]), int(sel[0]) + len(sel)}
	f.resize(all.from, len(sel))
	fillRuns(f.partition, all.from, b.begins, all)
	if w.readsPeers {
		b.newPeers = append(b.newPeers[:0], b.begins[:len(sel)]...)
		w.order.markChanges(w.input.cols, sel, b.newPeers)
		fillRuns(f.peers, all.from, b.newPeers, all)
		f.numberGroups(0)
	}
	if !w.readsFrame {
		return
	}
	f.fillFrames(&w.node.Frame, int(w.frames.start), int(w.frames.end))
	frames, positions := b.frames[:0], resized(b.positions, len(sel))
	for k, frame := range f.frame {
		if k == 0 || frame != f.frame[k-1] {
			frames = append(frames, frame)
		}
		positions[k] = int32(len(frames) - 1)
	}
	b.frames, b.positions = frames, positions
}

// aggregate writes the aggregate of each row's frame to out, starting at position at.
func (b *batched) aggregate(a *aggregate, out *vector.Vector, at int) error {
	state, err := a.fresh(len(b.frames))
	if err != nil {
		return err
	}
	if args := a.call.args(b.w.input.cols); a.call.site.Moving || a.inexact {
		err = b.addInOrder(state, args)
	} else {
		err = b.addPrefixSums(state, args)
	}
	if err != nil {
		return err
	}
	b.values.Init(out.Type, len(b.frames))
	if err := state.Result(0, len(b.frames), &b.values); err != nil {
		return err
	}
	out.Gather(at, &b.values, b.positions)
	return nil
}

// added returns the rows that frame k adds to the previous one, if it extends that, and otherwise all its rows.
func (b *batched) added(k int) (rows span, extends bool) {
	rows = b.frames[k]
	if extends = k > 0 && b.frames[k-1].from == rows.from; extends {
		rows.from = b.frames[k-1].to
	}
	return rows, extends
}

// addPrefixSums computes the states of frames that start with their partitions. It adds all rows at once, and then
// merges each state into the next.
func (b *batched) addPrefixSums(state function.Aggregator, args []*vector.Vector) error {
	sel, groups := b.sel[:0], b.groups[:0]
	for k := range b.frames {
		rows, _ := b.added(k)
		for row := rows.from; row < rows.to; row++ {
			sel, groups = append(sel, int32(row)), append(groups, int32(k))
		}
	}
	if b.sel, b.groups = sel, groups; len(sel) == 0 {
		return nil
	}
	err := state.Add(groups, args, sel)
	for k := 1; k < len(b.frames) && err == nil; k++ {
		if _, extends := b.added(k); extends {
			err = state.Merge(state, k-1, k)
		}
	}
	return err
}

var errLongFrame = errors.New("window: the frame is too long to aggregate from scratch")

// addInOrder computes each state from the frame's rows in their order, so that floats are rounded as in PostgreSQL. A
// frame that extends the previous one starts with a copy of its state.
func (b *batched) addInOrder(state function.Aggregator, args []*vector.Vector) error {
	moving := b.w.node.Frame.Start != logical.UnboundedPreceding
	for k, frame := range b.frames {
		if moving && frame.to-frame.from > threshold.MinSlidingFrame {
			return errLongFrame
		}
		rows, extends := b.added(k)
		if extends {
			if err := state.Merge(state, k-1, k); err != nil {
				return err
			}
		}
		if b.sel, b.groups = b.sel[:0], b.groups[:0]; rows.from == rows.to {
			continue
		}
		for row := rows.from; row < rows.to; row++ {
			b.sel, b.groups = append(b.sel, int32(row)), append(b.groups, int32(k))
		}
		if err := state.Add(b.groups, args, b.sel); err != nil {
			return err
		}
	}
	return nil
}
