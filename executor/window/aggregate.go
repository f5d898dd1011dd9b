package window

import (
	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// aggregate evaluates an aggregate function over a moving window frame. Rows are added to its state as the frame's end
// advances. When the frame's start advances, rows are removed by the inverse transition function if there is one.
// Otherwise it merges precomputed states for parts of the frame (sliding_aggregate.go), or aggregates the frame from
// scratch.
type aggregate struct {
	call     *call
	state    function.Aggregator
	from, to int // the range of rows that the state covers
	value    *vector.Vector
	valueOf  [2]int // the frame of which value is the result
	// entering reads the rows that join the frame at its end, and leaving those that drop out at its start.
	entering, leaving *spill.Cursor
	suffixes          suffixStates
	refused           bool // the inverse transition has failed in this partition
	sel, groups       []int32
	added             int // rows added since the last check for an interrupt
	reproducible      bool
	// exact is set if partial states are cheap to merge, and give the same result in any order. inexact is set for an
	// aggregate of floats, whose states are cheap to copy by merging them into empty ones.
	exact, inexact bool
	movingFloats
}

// Partition resets the aggregate for a new window partition.
func (a *aggregate) Partition(function.Partition) error {
	if a.long != nil {
		a.long.state = nil // until a frame is long
	}
	a.valueOf, a.suffixes, a.refused = [2]int{-1, -1}, suffixStates{}, false
	return a.restart(0)
}

// restart empties the aggregate's state. The next row to be added is the given one.
func (a *aggregate) restart(from int) (err error) {
	a.state, err = a.fresh(1)
	a.from, a.to = from, from
	return err
}

// fresh returns an aggregator with empty states for the given number of groups.
func (a *aggregate) fresh(groups int) (function.Aggregator, error) {
	site := a.call.site
	state, err := a.call.node.Func.Impl.Agg(&site)
	if a.reproducible {
		state = function.Reproducible(state)
	}
	if err == nil {
		state.Grow(groups)
	}
	return state, err
}

// narrow reports whether the aggregate is built in, and its results are not strings.
func (a *aggregate) narrow() bool {
	return a.call.node.Func.IsBuiltin() && a.call.node.T.Phys != types.Bytes
}

// classify sets a.exact and a.inexact.
func (a *aggregate) classify() {
	if !a.narrow() {
		return
	}
	if state, err := a.fresh(0); err == nil {
		_, small := state.(function.ConcurrentResults)
		o, ok := state.(function.Orderless)
		a.exact = small && ok && o.Orderless()
		_, a.inexact = state.(function.Inexact)
	}
}

// Row returns the aggregate over a row's frame.
func (a *aggregate) Row(f *function.Frame, out *vector.Vector, at int) error {
	if a.call.w.node.Frame.Exclude != logical.ExcludeNone {
		if err := a.restart(0); err != nil {
			return err
		}
		for _, part := range f.Parts {
			if err := a.add(a.state, 0, a.entering, part[0], part[1]); err != nil {
				return err
			}
		}
		return a.result(a.state, f, out, at)
	}
	if done, err := a.floatRow(f, out, at); done {
		return err
	}
	if a.valueOf == [2]int{f.Start, f.End} {
		out.Set(at, a.value, 0)
		return nil
	}
	if a.slides(f) {
		state, err := a.slide(f)
		if err != nil {
			return err
		}
		return a.result(state, f, out, at)
	}
	if a.suffixes.states = nil; f.Start != a.from || f.End < a.to {
		retract, can := a.state.(function.Retractor)
		if can && f.Start >= a.from && f.End >= a.to && f.Start <= a.to {
			err := a.remove(retract, f.Start)
			if err == function.ErrStartAgain {
				a.refused, err = true, a.restart(f.Start)
			}
			if err != nil {
				return err
			}
		} else if err := a.restart(f.Start); err != nil {
			return err
		}
	}
	if f.End > a.to {
		if err := a.add(a.state, 0, a.entering, a.to, f.End); err != nil {
			return err
		}
		a.to = f.End
	}
	return a.result(a.state, f, out, at)
}

func (a *aggregate) result(state function.Aggregator, f *function.Frame, out *vector.Vector, at int) error {
	if a.value == nil {
		a.value = vector.New(out.Type, 1)
	}
	a.value.Init(out.Type, 1)
	if err := budget.Check(3 * int64(state.Size())); err != nil { // for the result and its copies
		return err
	}
	if err := state.Result(0, 1, a.value); err != nil {
		return err
	}
	a.valueOf = [2]int{f.Start, f.End}
	out.Set(at, a.value, 0)
	return nil
}

// add aggregates the partition's rows [from, to) that pass the FILTER clause into the given group of state. It reads
// them through the cursor rows.
func (a *aggregate) add(state function.Aggregator, group int32, rows *spill.Cursor, from, to int) error {
	for from < to {
		i, err := rows.At(from)
		if err != nil {
			return err
		}
		n := min(to, rows.End, from+vector.Size) - from
		a.sel, a.groups = resized(a.sel, n), resized(a.groups, n)
		sel, groups, filtered, kept := a.sel, a.groups, a.call.node.Filter != nil, 0
		for k := i; k < i+n; k++ {
			if !filtered || a.wanted(rows, k) {
				sel[kept], groups[kept] = int32(k), group
				kept++
			}
		}
		if kept > 0 {
			if err := state.Add(groups[:kept], a.call.args(rows.Block.Cols), sel[:kept]); err != nil {
				return err
			}
		}
		from += n
		if a.added += n; a.added >= vector.Size {
			a.added = 0
			if err := a.call.w.env.Interrupt(); err != nil {
				return err
			}
		}
	}
	return nil
}

// remove takes the rows before the given one out of the state, by the inverse transition function.
func (a *aggregate) remove(state function.Retractor, to int) error {
	for ; a.from < to; a.from++ {
		i, err := a.leaving.At(a.from)
		if err != nil {
			return err
		}
		if a.wanted(a.leaving, i) {
			if err := state.Remove(0, a.call.args(a.leaving.Block.Cols), int32(i)); err != nil {
				return err
			}
		}
	}
	return nil
}

// wanted reports whether a row passes the FILTER clause.
func (a *aggregate) wanted(at *spill.Cursor, i int) bool {
	if a.call.node.Filter == nil {
		return true
	}
	v := at.Block.Cols[a.call.filter]
	return !v.Null(i) && vector.Of[bool](v)[v.Index(i)]
}
