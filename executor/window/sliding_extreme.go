package window

import (
	"datapunk/executor/op"
	"datapunk/internal/optimization"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// slidingExtreme finds the row of the minimum or maximum of each frame with a monotonic queue. It copies no values, and
// makes about two comparisons for each row.
type slidingExtreme struct {
	env     *op.Env
	compare kernel.Compare
	sign    int  // -1 for min, 1 for max
	margin  int  // see function.Extreme
	moving  bool // the frame's start moves, so that a worse row can become the best
	// queue lists the rows of the last frame that no later row of it beats. The first is the best.
	queue []int32
	end   int // of the last frame
}

// newSlidingExtreme returns nil unless the call is min or max of a type for which merging states is slow.
func newSlidingExtreme(c *call) *slidingExtreme {
	a, ok := c.run.(*aggregate)
	if !ok || !c.w.env.Uses(optimization.SlidingAggregates) || c.site.Collation == types.NoCollation {
		return nil
	}
	if node := c.w.node; len(node.Partition)+len(node.Order) == 0 && node.Frame.Default { // all rows have one frame
		return nil
	}
	t := c.site.Args[0]
	if phys := t.Phys; phys != types.Bytes && phys != types.Numeric && phys != types.Interval {
		return nil
	}
	state, err := a.fresh(0)
	extreme, ok := state.(function.Extreme)
	if err != nil || !ok || !extreme.Associative() { // comparing records can fail
		return nil
	}
	e := &slidingExtreme{env: c.w.env, sign: 1, margin: extreme.Margin(), moving: c.site.Moving,
		compare: kernel.Comparer(t, c.site.Env.OrderCollation(t.Root(), c.site.Collation))}
	if c.node.Func.Name == "min" {
		e.sign = -1
	}
	return e
}

// restart prepares for frames that start again at row 0.
func (e *slidingExtreme) restart() { e.queue, e.end = e.queue[:0], 0 }

// pick sets rows to the best row of v in each frame, or to -1 if all are null. Frames must not move backward.
func (e *slidingExtreme) pick(f *frameBatch, v *vector.Vector, rows []int32) error {
	queue := e.queue
	for k, frame := range f.frame {
		for len(queue) > 0 && int(queue[0]) < frame.from {
			queue = queue[1:]
		}
		for row := max(e.end, frame.from); row < frame.to; row++ {
			if row%vector.Size == 0 {
				if err := e.env.Interrupt(); err != nil {
					return err
				}
			}
			if v.Null(row) {
				continue
			}
			for len(queue) > 0 && e.compare(v, row, v, int(queue[len(queue)-1]))*e.sign >= e.margin {
				queue = queue[:len(queue)-1]
			}
			if e.moving || len(queue) == 0 {
				if cap(queue) == 0 {
					queue = make([]int32, 0, 256)
				}
				queue = append(queue, int32(row))
			}
		}
		if e.end, rows[k] = frame.to, -1; len(queue) > 0 {
			rows[k] = queue[0]
		}
	}
	e.queue = queue
	return nil
}
