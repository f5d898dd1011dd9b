package window

import (
	"datapunk/internal/threshold"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// longFrame is the frame length beyond which a float aggregate over a moving frame switches to exact summation, which
// allows rows to be subtracted without rounding errors. For inputs of fewer than threshold.ExactFloatSumRows rows, the
// threshold is raised in inverse proportion to their size.
const longFrame = 128

// movingFloats holds two fast paths for float aggregates over frames whose start moves. Subtracting a row from a float
// sum would change the rounding, so without them every frame is aggregated from scratch.
type movingFloats struct {
	framer function.Framer // aggregates a short frame directly from a vector; or nil
	long   *aggregate      // for frames of more than limit rows, or nil
	limit  int
}

func newMovingFloats(c *call) (m movingFloats, err error) {
	node := c.w.node
	if !c.site.Moving || !c.node.Func.IsBuiltin() || node.Frame.Exclude != logical.ExcludeNone {
		return m, nil
	}
	state, err := (&aggregate{call: c}).fresh(0)
	if c.node.Filter == nil {
		m.framer, _ = state.(function.Framer)
	}
	if _, ok := state.(function.Inexact); ok {
		m.limit = int(longFrame * max(1, threshold.ExactFloatSumRows/max(1, node.Input.Estimate().Rows)))
		m.long = &aggregate{call: c, reproducible: true}
	}
	return m, err
}

// floatRow computes a row's result by a fast path for float aggregates over moving frames. done is false if none
// applies.
func (a *aggregate) floatRow(f *function.Frame, out *vector.Vector, at int) (done bool, err error) {
	if a.long != nil && f.End-f.Start > a.limit {
		if a.long.state == nil {
			if err := a.long.Partition(a.call); err != nil {
				return true, err
			}
		}
		err := a.long.Row(f, out, at)
		a.value, a.valueOf = a.long.value, [2]int{-1, -1} // Window.repeat copies a.value to the row's peers
		return true, err
	}
	rows := a.call.w.current
	if a.framer == nil || a.call.w.node.Frame.Mode != logical.RowsMode && f.PeerEnd > f.Peer+1 || // peers share one value
		f.Start < rows.First || f.End > rows.End || f.End-f.Start > vector.Size {
		return false, nil
	}
	v := rows.Block.Cols[a.call.columns[0]]
	return !v.Const && a.framer.Frame(v, f.Start-rows.First, f.End-rows.First, out, at), nil
}
