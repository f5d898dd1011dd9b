package window

import (
	"slices"

	"datapunk/internal/optimization"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// batched is a fast path for small window partitions. It computes all partitions that lie entirely within one input
// batch at once, without copying their rows. It supports row_number, rank, dense_rank, lag and lead with a constant
// offset, and aggregates over the whole partition or up to the current row. An aggregate is computed as if by GROUP BY,
// with one group for each distinct frame.
type batched struct {
	w       *Window
	methods []func(c *call, out *vector.Vector) error // for each call, the function that computes it

	sel               []int32 // the rows of whole partitions
	begins, newPeers  []bool  // by position in sel: the row is the first of its partition, or of its peers
	groups, positions []int32
	values            vector.Vector
}

// newBatched returns the fast path for small partitions, or nil if the window has no PARTITION BY or has a call that
// the fast path does not support.
func newBatched(w *Window) *batched {
	if !w.env.Uses(optimization.BatchedWindows) {
		return nil
	}
	if len(w.node.Partition) == 0 {
		return nil
	}
	b := &batched{w: w}
	for _, c := range w.calls {
		method := b.method(c)
		if method == nil {
			return nil
		}
		b.methods = append(b.methods, method)
	}
	return b
}

func (b *batched) method(c *call) func(*call, *vector.Vector) error {
	n, frame := c.node, &b.w.node.Frame
	if !n.Func.IsBuiltin() || n.Filter != nil || frame.StartValue != nil || frame.EndValue != nil {
		return nil
	}
	a, ok := c.run.(*aggregate)
	switch name := n.Func.Name; {
	case !ok && (name == "row_number" || name == "rank" || name == "dense_rank"):
		return b.rank
	case !ok && (name == "lag" || name == "lead"):
		if _, ok := distance(n); ok {
			return b.shift
		}
	}
	if !ok || frame.Start != logical.UnboundedPreceding || frame.Exclude != logical.ExcludeNone || n.T.Phys == types.Bytes {
		return nil
	}
	if b.wholeFrames() {
		return b.aggregate
	}
	if a.smallAndExact() { // a running aggregate is a prefix sum of states
		return b.aggregate
	}
	return nil
}

// wholeFrames reports whether the window's frames extend to the end of the partition. Callers have checked that they
// begin at its start, so all rows of a partition then have the same frame.
func (b *batched) wholeFrames() bool {
	node := b.w.node
	return node.Frame.End == logical.UnboundedFollowing || len(node.Order) == 0 && node.Frame.Mode != logical.RowsMode
}

// distance returns the offset of a lag or lead call in rows, negative for lag. ok is false unless the offset is a
// constant and the call has no default argument.
func distance(n *expr.Window) (rows int, ok bool) {
	rows = 1
	if len(n.Args) > 1 {
		c, ok := n.Args[1].(*expr.Const)
		if !ok || c.Value.Null(0) || len(n.Args) > 2 {
			return 0, false
		}
		rows = int(vector.Of[int32](c.Value)[0])
	}
	if n.Func.Name == "lag" {
		rows = -rows
	}
	return rows, true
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
	sel := in.left[:min(len(in.left), min(budget, vector.Size)+1)]
	if len(sel) < 2 {
		return nil, nil
	}
	b.begins = slices.Grow(b.begins[:0], len(sel))[:len(sel)]
	clear(b.begins)
	in.keys.markChanges(in.cols, sel, b.begins)
	n := len(sel) - 1
	for n > 0 && !b.begins[n] {
		n--
	}
	if n == 0 {
		return nil, nil
	}
	b.sel, b.begins[0] = sel[:n:n], true
	b.newPeers = append(b.newPeers[:0], b.begins[:n]...)
	w.frames.keys.markChanges(in.cols, b.sel, b.newPeers)
	b.positions = slices.Grow(b.positions[:0], in.n)[:in.n]
	for k, c := range w.calls {
		if w.results[k].Init(c.node.T, in.n); b.methods[k](c, w.results[k]) != nil {
			w.batched = nil // redo it row by row, so that the rows before the error are returned
			return nil, nil
		}
	}
	in.left = in.left[n:]
	w.out = vector.Batch{Cols: append(append(w.out.Cols[:0], in.cols[:w.layout.input]...), w.results...), N: in.n, Sel: b.sel}
	return &w.out, nil
}

func (b *batched) rank(c *call, out *vector.Vector) error {
	values, numbers, dense := vector.Of[int64](out), c.node.Func.Name == "row_number", c.node.Func.Name == "dense_rank"
	var number, rank int64
	for k, i := range b.sel {
		if b.begins[k] {
			number, rank = 0, 0
		}
		if number++; dense && b.newPeers[k] {
			rank++
		} else if numbers || b.newPeers[k] {
			rank = number
		}
		values[i] = rank
	}
	return nil
}

func (b *batched) shift(c *call, out *vector.Vector) error {
	by, _ := distance(c.node)
	b.number(b.begins)
	for i := range b.positions {
		b.positions[i] = -1
	}
	for k, i := range b.sel {
		if other := k + by; other >= 0 && other < len(b.sel) && b.groups[other] == b.groups[k] {
			b.positions[i] = b.sel[other]
		}
	}
	out.Gather(0, b.w.input.cols[c.first], b.positions)
	return nil
}

// number assigns the selected rows to consecutive groups, and returns the number of groups. A group begins at each row
// for which starts is true, or at every row if starts is nil.
func (b *batched) number(starts []bool) int {
	b.groups = slices.Grow(b.groups[:0], len(b.sel))[:len(b.sel)]
	group := int32(-1)
	for k := range b.groups {
		if starts == nil || starts[k] {
			group++
		}
		b.groups[k] = group
	}
	return int(group) + 1
}

func (b *batched) aggregate(c *call, out *vector.Vector) error {
	starts := b.newPeers
	if b.wholeFrames() {
		starts = b.begins
	} else if b.w.node.Frame.Mode == logical.RowsMode {
		starts = nil
	}
	groups := b.number(starts)
	state, err := c.run.(*aggregate).fresh(groups)
	if err != nil {
		return err
	}
	if err := state.Add(b.groups, b.w.input.cols[c.first:][:len(c.node.Args)], b.sel); err != nil {
		return err
	}
	for k, g := range b.groups {
		if b.positions[b.sel[k]] = g; !b.begins[k] && g != b.groups[k-1] {
			if err := state.Merge(state, int(g-1), int(g)); err != nil {
				return err
			}
		}
	}
	b.values.Init(c.node.T, groups)
	if err := state.Result(0, groups, &b.values); err != nil {
		return err
	}
	out.Choose(&b.values, b.sel, b.positions)
	return nil
}
