package window

import (
	"datapunk/executor/spill"
	"datapunk/types/vector"
)

// peerGroup iterates over the peer groups of a window partition: the runs of rows with equal ORDER BY keys.
type peerGroup struct {
	w          *Window
	head, look *spill.Cursor // at the row before the marked ones, and at those
	number     int
	first, end int
	// starts marks the rows that begin a peer group, for a batch of rows from marked on.
	starts []bool
	marked int
	sel    []int32
}

func newPeerGroup(w *Window) *peerGroup {
	return &peerGroup{w: w, head: w.cursor(), look: w.cursor()}
}

// begin moves to the position before the first peer group of a partition.
func (g *peerGroup) begin() { g.number, g.first, g.end, g.starts = -1, 0, 0, g.starts[:0] }

// next advances to the next peer group, and returns false if there is none.
func (g *peerGroup) next() (bool, error) {
	n := g.w.rows.Len()
	if g.end == n {
		return false, nil
	}
	g.number++
	g.first = g.end
	if len(g.w.order.columns) == 0 {
		g.end = n
		return true, nil
	}
	for g.end++; g.end < n; g.end++ {
		if uint(g.end-g.marked) >= uint(len(g.starts)) {
			if err := g.mark(g.end); err != nil {
				return false, err
			}
		}
		if g.starts[g.end-g.marked] {
			break
		}
	}
	return true, nil
}

// mark fills g.starts for a batch of rows. row is the first of them, but not of the partition.
func (g *peerGroup) mark(row int) error {
	previous, err := g.head.At(row - 1)
	if err != nil {
		return err
	}
	at, err := g.look.At(row)
	if err != nil {
		return err
	}
	n := min(g.look.End-row, vector.Size)
	g.marked, g.starts, g.sel = row, resized(g.starts, n), resized(g.sel, n)
	for k := range g.sel {
		g.sel[k], g.starts[k] = int32(at+k), false
	}
	g.w.order.markChanges(g.look.Block.Cols, g.sel, g.starts)
	g.starts[0] = !g.w.order.same(g.head.Block.Cols, previous, g.look.Block.Cols, at)
	return nil
}

// skipBefore passes over peer groups, so that the following call of next arrives at the group that contains row. It
// does nothing if the current group contains row.
func (g *peerGroup) skipBefore(row int) error {
	for g.end < row {
		if _, err := g.next(); err != nil {
			return err
		}
		if g.end > row {
			g.number, g.end = g.number-1, g.first
			break
		}
	}
	return nil
}

// to advances to the peer group with the given number, and reports whether it exists.
func (g *peerGroup) to(number int) (bool, error) {
	for g.number < number {
		if more, err := g.next(); !more || err != nil {
			return false, err
		}
	}
	return true, nil
}
