package window

import (
	"slices"

	"datapunk/executor/spill"
	"datapunk/internal/optimization"
	"datapunk/internal/threshold"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// vectorized computes a batch of rows of one buffered partition at once. An aggregate whose states are small and can be
// merged exactly works as if by GROUP BY, with one group for each distinct frame.
//
// Frames that start at the partition's first row (running frames) are prefix sums of states. Overlapping moving frames
// share a pivot row, the end of the first of them. Each is then the merge of a suffix of the rows before the pivot and
// a prefix of the rows after it (van Herk, 1992).
type vectorized struct {
	w         *Window
	frames    []span
	positions []int32 // for each row, the index of its frame
	// For each frame, before holds its rows before the pivot that the next frame lacks, and behind its rows after the
	// pivot that the previous frame lacks.
	before, behind []span
	pivots         []bool        // per frame: whether it starts a new pivot
	values         vector.Vector // of one aggregate, for each frame
	kernels        bool          // some call has one
}

// newVectorized returns nil unless each call has a kernel or is a built-in aggregate with narrow results.
func newVectorized(w *Window) *vectorized {
	if !w.env.Uses(optimization.BatchedWindows) || w.node.Frame.Exclude != logical.ExcludeNone || slices.ContainsFunc(w.calls, func(c *call) bool {
		a, ok := c.run.(*aggregate)
		return c.kernel == nil && !(ok && a.narrow())
	}) {
		return nil
	}
	return &vectorized{w: w, kernels: slices.ContainsFunc(w.calls, func(c *call) bool { return c.kernel != nil })}
}

// compute writes the window results of the next n rows to w.results, starting at position at. If a row fails, it
// returns the error and the number of rows before it.
func (v *vectorized) compute(at, n int) (rows int, err error) {
	w := v.w
	var cols []*vector.Vector
	if all := w.rows.InMemory(); all != nil {
		cols = all.Cols
	}
	rows, err = v.findFrames(n)
	for i, c := range w.calls {
		if rows == 0 {
			break
		}
		if c.kernel != nil && (c.kernel.extreme == nil || cols != nil) {
			w.batch.resize(w.done, rows)
			if err := c.evaluate(&w.batch, cols, w.results[i], at); err != nil {
				return 0, err
			}
			continue
		}
		if good, failed := v.aggregate(c.run.(*aggregate)); failed != nil {
			rows, _ = slices.BinarySearch(v.positions, int32(good))
			v.frames, v.positions, err = v.frames[:good], v.positions[:rows], failed
		}
		w.results[i].Gather(at, &v.values, v.positions)
	}
	return rows, err
}

// findFrames stores the frames of the next n rows in v.frames, and each row's index into them in v.positions. For
// kernels it also describes the rows in Window.batch. It returns n, or the number of rows before an error.
func (v *vectorized) findFrames(n int) (rows int, err error) {
	w, b := v.w, &v.w.batch
	if v.kernels {
		b.resize(w.done, n)
		fill(b.partition, span{0, w.rows.Len()})
	}
	if !w.readsPeers && !w.readsFrame {
		return n, nil
	}
	frames, positions := slices.Grow(v.frames[:0], n), resized(v.positions, n)
	for rows < n {
		var f *function.Frame
		if f, err = w.frames.of(w.done + rows); err != nil {
			break
		}
		end, frame := rows+1, span{f.Start, f.End}
		if w.node.Frame.Mode != logical.RowsMode {
			end = min(f.PeerEnd-w.done, n)
		}
		if rows == 0 || frame != frames[len(frames)-1] {
			frames = append(frames, frame)
		}
		if fill(positions[rows:end], int32(len(frames)-1)); v.kernels {
			fill(b.peers[rows:end], span{f.Peer, f.PeerEnd})
			fill(b.frame[rows:end], frame)
			fill(b.group[rows:end], f.Group)
		}
		rows = end
	}
	v.frames, v.positions = frames, positions[:rows]
	return rows, err
}

// aggregate writes the aggregates of v.frames to v.values. If one fails, it returns the error and the number of frames
// before it.
func (v *vectorized) aggregate(a *aggregate) (int, error) {
	c, first := a.call, v.frames[0]
	v.values.Init(c.node.T, len(v.frames))
	if len(v.frames) > 1 && (a.exact && first.to-first.from <= threshold.MaxVectorizedFrame || !c.site.Moving && (a.exact || a.inexact)) {
		if state, err := v.states(a); err == nil && state.Result(0, len(v.frames), &v.values) == nil {
			return len(v.frames), nil
		}
		// Find the frame that fails.
		v.values.Init(c.node.T, len(v.frames))
		if err := a.Partition(c); err != nil {
			return 0, err
		}
	}
	var f function.Frame
	for k, frame := range v.frames {
		f.Start, f.End = frame.from, frame.to
		if err := a.Row(&f, &v.values, k); err != nil {
			return k, vector.WithoutRow(err)
		}
	}
	return len(v.frames), nil
}

// split chooses the pivots: the rows at which overlapping frames are cut into a suffix and a prefix.
func (v *vectorized) split(running bool) {
	n := len(v.frames)
	before, behind, pivots := slices.Grow(v.before[:0], n)[:n], slices.Grow(v.behind[:0], n)[:n], slices.Grow(v.pivots[:0], n)[:n]
	pivot, end := 0, 0
	for k, f := range v.frames {
		fresh := k == 0 || !running && f.from >= pivot
		if fresh {
			pivot, end = f.to, f.to
		} else {
			before[k-1].to = f.from
		}
		before[k], behind[k], pivots[k], end = span{f.from, pivot}, span{end, f.to}, fresh, f.to
	}
	v.before, v.behind, v.pivots = before, behind, pivots
}

// states returns an aggregator that has one group for each frame of the batch, holding that frame's state.
func (v *vectorized) states(a *aggregate) (function.Aggregator, error) {
	if !a.call.site.Moving {
		return v.runningStates(a)
	}
	v.split(false)
	prefixes, err := a.grouped(a.entering, v.behind)
	for k := 1; k < len(v.frames) && err == nil; k++ {
		if !v.pivots[k] {
			err = prefixes.Merge(prefixes, k-1, k)
		}
	}
	if err != nil {
		return nil, err
	}
	suffixes, err := a.grouped(a.leaving, v.before)
	for k := len(v.frames) - 1; k >= 0 && err == nil; k-- {
		if err = prefixes.Merge(suffixes, k, k); err == nil && !v.pivots[k] {
			err = suffixes.Merge(suffixes, k, k-1)
		}
	}
	return prefixes, err
}

// runningStates is states for frames that start at the partition's first row. It advances a.state to the last of them.
func (v *vectorized) runningStates(a *aggregate) (states function.Aggregator, err error) {
	if err := a.add(a.state, 0, a.entering, a.to, v.frames[0].to); err != nil {
		return nil, err
	}
	if v.split(true); a.exact {
		states, err = a.grouped(a.entering, v.behind)
	} else {
		states, err = a.fresh(len(v.frames))
	}
	if err == nil {
		err = states.Merge(a.state, 0, 0)
	}
	last := len(v.frames) - 1
	for k := 1; k <= last && err == nil; k++ {
		if err = states.Merge(states, k-1, k); err == nil && !a.exact { // floats must be added in order
			err = a.add(states, int32(k), a.entering, v.behind[k].from, v.behind[k].to)
		}
	}
	if err == nil {
		err = a.restart(0)
	}
	if a.to = v.frames[last].to; err == nil {
		err = a.state.Merge(states, last, 0)
	}
	return states, err
}

// grouped returns a new aggregator with one group for each range of rows. The ranges must ascend.
func (a *aggregate) grouped(rows *spill.Cursor, ranges []span) (function.Aggregator, error) {
	state, err := a.fresh(len(ranges))
	if err != nil {
		return nil, err
	}
	a.sel, a.groups = slices.Grow(a.sel[:0], vector.Size), slices.Grow(a.groups[:0], vector.Size)
	sel, groups, filtered := a.sel[:vector.Size], a.groups[:vector.Size], a.call.node.Filter != nil
	for group, row := 0, 0; group < len(ranges); {
		if row = max(row, ranges[group].from); row >= ranges[group].to {
			group++
			continue
		}
		if _, err := rows.At(row); err != nil {
			return nil, err
		}
		n, first, end := 0, rows.First, min(rows.End, row+vector.Size)
		for ; group < len(ranges); group++ {
			r := ranges[group]
			for row = max(row, r.from); row < min(r.to, end); row++ {
				if !filtered || a.wanted(rows, row-first) {
					sel[n], groups[n] = int32(row-first), int32(group)
					n++
				}
			}
			if row < r.to {
				break
			}
		}
		if n > 0 {
			if err := state.Add(groups[:n], a.call.args(rows.Block.Cols), sel[:n]); err != nil {
				return nil, err
			}
		}
		if err := a.call.w.env.Interrupt(); err != nil {
			return nil, err
		}
	}
	return state, nil
}
