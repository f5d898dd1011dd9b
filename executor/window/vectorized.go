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

// vectorized computes window aggregates for a batch of rows of one partition at once, if their states are small and can
// be merged exactly. It works as if by GROUP BY, with one group for each distinct frame.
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
	pivots         []bool // per frame: whether it starts a new pivot
	values         []vector.Vector
}

// span is the range of rows [from, to).
type span struct{ from, to int }

// newVectorized returns nil unless all calls are aggregates whose states are small and can be merged exactly.
func newVectorized(w *Window) *vectorized {
	if !w.env.Uses(optimization.BatchedWindows) {
		return nil
	}
	if w.node.Frame.Exclude != logical.ExcludeNone || slices.ContainsFunc(w.calls, func(c *call) bool {
		a, ok := c.run.(*aggregate)
		return !ok || a.framer != nil || !a.smallAndExact()
	}) {
		return nil
	}
	return &vectorized{w: w, values: make([]vector.Vector, len(w.calls))}
}

// compute writes the window results of the next n rows to w.results, starting at position at. If a row fails, it
// returns the error and the number of rows before it.
func (v *vectorized) compute(at, n int) (rows int, err error) {
	w := v.w
	err = v.findFrames(n)
	if len(v.frames) == 0 {
		return 0, err
	}
	if !v.computeAll() {
		if good, failed := v.computeSingly(); failed != nil {
			rows, _ = slices.BinarySearch(v.positions, int32(good))
			v.positions, err = v.positions[:rows], failed
		}
	}
	for i := range w.calls {
		w.results[i].Gather(at, &v.values[i], v.positions)
	}
	return len(v.positions), err
}

// findFrames stores the frames of the next n rows in v.frames, and each row's index into them in v.positions. On an
// error these cover the rows before the failing one.
func (v *vectorized) findFrames(n int) (err error) {
	w := v.w
	frames, positions := slices.Grow(v.frames[:0], n), slices.Grow(v.positions[:0], n)
	for len(positions) < n {
		var f *function.Frame
		if f, err = w.frames.of(w.done + len(positions)); err != nil {
			break
		}
		rows := 1
		if w.peersShareValue {
			rows = min(f.PeerEnd-f.Row, n-len(positions))
		}
		for range rows {
			positions = append(positions, int32(len(frames)))
		}
		frames = append(frames, span{f.Start, f.End})
	}
	v.frames, v.positions = frames, positions
	return err
}

// computeAll computes the aggregates of all frames in v.frames at once. It returns false if that does not pay off or
// raises an error; the caller then computes them one at a time.
func (v *vectorized) computeAll() bool {
	running := v.w.node.Frame.Start == logical.UnboundedPreceding
	if first := v.frames[0]; len(v.frames) == 1 || !running && first.to-first.from > threshold.MaxVectorizedFrame {
		return false
	}
	v.split(running)
	for i, c := range v.w.calls {
		a := c.run.(*aggregate)
		state, err := v.states(a, running)
		if v.values[i].Init(c.node.T, len(v.frames)); err != nil || state.Result(0, len(v.frames), &v.values[i]) != nil {
			return false
		}
	}
	return true
}

// computeSingly computes the aggregates of the frames in v.frames one at a time. If one fails, it returns the error and
// the number of frames before it.
func (v *vectorized) computeSingly() (int, error) {
	for i, c := range v.w.calls {
		a := c.run.(*aggregate)
		if v.values[i].Init(c.node.T, len(v.frames)); a.to > v.frames[0].to {
			// A failed computeAll has advanced the state too far.
			if err := a.Partition(c); err != nil {
				return 0, err
			}
		}
	}
	var f function.Frame
	for k, frame := range v.frames {
		f.Start, f.End = frame.from, frame.to
		for i, c := range v.w.calls {
			if err := c.run.Row(&f, &v.values[i], k); err != nil {
				return k, vector.WithoutRow(err)
			}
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
func (v *vectorized) states(a *aggregate, running bool) (function.Aggregator, error) {
	last := len(v.frames) - 1
	var first function.Aggregator // of the rows of a running frame before the pivot
	if running {
		if err := a.add(a.state, 0, a.entering, a.to, v.frames[0].to); err != nil {
			a.to = a.call.Len() + 1 // forces a restart of the state
			return nil, err
		}
		first, a.to = a.state, v.frames[0].to
	}
	prefixes, err := a.grouped(a.entering, v.behind)
	if err == nil && running {
		err = prefixes.Merge(first, 0, 0)
	}
	for k := 1; k <= last && err == nil; k++ {
		if !v.pivots[k] {
			err = prefixes.Merge(prefixes, k-1, k)
		}
	}
	if err != nil {
		return nil, err
	}
	if running { // the next batch goes on from the last frame
		if err = a.restart(0); err == nil {
			err = a.state.Merge(prefixes, last, 0)
		}
		a.to = v.frames[last].to
		return prefixes, err
	}
	suffixes, err := a.grouped(a.leaving, v.before)
	for k := last; k >= 0 && err == nil; k-- {
		if err = prefixes.Merge(suffixes, k, k); err == nil && !v.pivots[k] {
			err = suffixes.Merge(suffixes, k, k-1)
		}
	}
	return prefixes, err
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
			if err := state.Add(groups[:n], a.call.args(rows), sel[:n]); err != nil {
				return nil, err
			}
		}
		if err := a.call.w.env.Interrupt(); err != nil {
			return nil, err
		}
	}
	return state, nil
}
