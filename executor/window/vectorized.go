package window

import (
	"slices"

	"datapunk/executor/spill"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// vectorized computes aggregates with small, exact states for a batch of rows of one partition. Each distinct frame is a group.
//
// Running frames are prefix sums of states. Moving frames that overlap share a pivot, the end of the first one. Each is then the sum
// of a suffix of the rows before the pivot and a prefix of those behind it (van Herk, 1992).
type vectorized struct {
	w              *Window
	frames         [][2]int
	positions      []int32  // by row, its frame
	before, behind [][2]int // by frame, the rows on either side of the pivot that its neighbour lacks
	pivots         []bool   // by frame: it is the first with its pivot
	values         []vector.Vector
}

const (
	// minVectorized is the number of rows from which that is faster than single rows.
	minVectorized = min(32, vector.Size)
	// maxPivotFrame bounds the length of moving frames, since each batch adds the rows of its first frame again.
	maxPivotFrame = 4 * vector.Size
)

// newVectorized returns nil unless all calls are such aggregates.
func newVectorized(w *Window) *vectorized {
	if w.node.Frame.Exclude != logical.ExcludeNone || slices.ContainsFunc(w.calls, func(c *call) bool {
		a, ok := c.run.(*aggregate)
		return !ok || a.framer != nil || !a.smallAndExact()
	}) {
		return nil
	}
	return &vectorized{w: w, values: make([]vector.Vector, len(w.calls))}
}

// compute writes the results of the next n rows, from a place of the current block on. It returns the number of rows before an error.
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

// findFrames lists the frames of the next n rows, up to an error.
func (v *vectorized) findFrames(n int) error {
	w := v.w
	v.frames, v.positions = v.frames[:0], v.positions[:0]
	for len(v.positions) < n {
		f, err := w.frames.of(w.done + len(v.positions))
		if err != nil {
			return err
		}
		rows := 1
		if w.alike {
			rows = min(f.PeerEnd-f.Row, n-len(v.positions))
		}
		for range rows {
			v.positions = append(v.positions, int32(len(v.frames)))
		}
		v.frames = append(v.frames, [2]int{f.Start, f.End})
	}
	return nil
}

// computeAll reports whether it has computed the values of all frames.
func (v *vectorized) computeAll() bool {
	running := v.w.node.Frame.Start == logical.UnboundedPreceding
	if first := v.frames[0]; len(v.frames) == 1 || !running && first[1]-first[0] > maxPivotFrame {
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

// computeSingly computes frame by frame, and returns how many precede an error.
func (v *vectorized) computeSingly() (int, error) {
	for i, c := range v.w.calls {
		a := c.run.(*aggregate)
		if v.values[i].Init(c.node.T, len(v.frames)); a.to > v.frames[0][1] { // computeAll has gone ahead
			if err := a.Partition(c); err != nil {
				return 0, err
			}
		}
	}
	var f function.Frame
	for k, frame := range v.frames {
		f.Start, f.End = frame[0], frame[1]
		for i, c := range v.w.calls {
			if err := c.run.Row(&f, &v.values[i], k); err != nil {
				return k, plain(err)
			}
		}
	}
	return len(v.frames), nil
}

// split chooses the pivots.
func (v *vectorized) split(running bool) {
	v.before, v.behind, v.pivots = v.before[:0], v.behind[:0], v.pivots[:0]
	pivot := 0
	for k, f := range v.frames {
		fresh := k == 0 || !running && f[0] >= pivot
		behind := [2]int{}
		if fresh {
			pivot = f[1]
		} else {
			v.before[k-1][1], behind = f[0], [2]int{v.frames[k-1][1], f[1]}
		}
		v.before, v.behind, v.pivots = append(v.before, [2]int{f[0], pivot}), append(v.behind, behind), append(v.pivots, fresh)
	}
}

// states returns those of all frames.
func (v *vectorized) states(a *aggregate, running bool) (function.Aggregator, error) {
	last := len(v.frames) - 1
	var first function.Aggregator // of the rows of a running frame before the pivot
	if running {
		if err := a.add(a.state, 0, a.entering, a.to, v.frames[0][1]); err != nil {
			a.to = a.call.Len() + 1 // to start again
			return nil, err
		}
		first, a.to = a.state, v.frames[0][1]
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
		a.to = v.frames[last][1]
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

// grouped returns new states, each with a range of rows. The ranges ascend.
func (a *aggregate) grouped(rows *spill.Cursor, ranges [][2]int) (function.Aggregator, error) {
	state, err := a.fresh(len(ranges))
	if err != nil {
		return nil, err
	}
	a.sel, a.groups = a.sel[:0], a.groups[:0]
	flush := func() error {
		if len(a.sel) > 0 {
			if err := state.Add(a.groups, a.call.args(rows), a.sel); err != nil {
				return err
			}
		}
		a.sel, a.groups = a.sel[:0], a.groups[:0]
		return a.call.w.env.Interrupt()
	}
	end := 0 // of the rows that may be listed before a flush
	for group, r := range ranges {
		for row := r[0]; row < r[1]; row++ {
			if row >= end {
				if err := flush(); err != nil {
					return nil, err
				}
				if _, err := rows.At(row); err != nil {
					return nil, err
				}
				end = min(rows.End, row+vector.Size)
			}
			if i := row - rows.First; a.call.node.Filter == nil || a.wanted(rows, i) {
				a.sel, a.groups = append(a.sel, int32(i)), append(a.groups, int32(group))
			}
		}
	}
	return state, flush()
}
