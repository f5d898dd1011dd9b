package join

import (
	"datapunk/executor/op"
	"datapunk/executor/sort"
	"datapunk/internal/invariant"
	"datapunk/internal/threshold"
	"datapunk/planner/plan"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// cursor is a position in an input that is sorted by its join keys.
type cursor struct {
	*side
	order     []sort.Key
	opened    bool
	fetchRows int // rows to request next
	ended     bool
	batch     *vector.Batch
	keys      []*vector.Vector
	sel       []int32
	at        int        // in sel
	prefixes  [][]uint64 // abbreviated keys, by key and then by position in sel
	nullable  bool       // a key of the batch may be null
}

func newCursor(s *side, order []sort.Key) *cursor {
	return &cursor{side: s, order: order, prefixes: make([][]uint64, len(order))}
}

// ordered describes one input of a merge or as-of join: its plan node, its operator, and the keys by which it is
// sorted.
type ordered struct {
	node plan.Node
	in   op.Operator
	keys []expr.Expr
}

// newCursors returns cursors on the two sorted inputs of a join; the callback order gives the sort order of each key.
// The third cursor, held, has no input. It serves to save the keys of a right row after its batch is gone.
func newCursors(env *op.Env, l, r ordered, order func(place int, t *types.Type) sort.Key) (left, right, held *cursor, err error) {
	var both [2]*cursor
	for i, input := range []ordered{l, r} {
		s, err := newSide(env, input.node, input.in, input.keys)
		if err != nil {
			return nil, nil, nil, err
		}
		var keys []sort.Key
		for place, k := range input.keys {
			keys = append(keys, order(place, k.Type()))
		}
		both[i] = newCursor(s, keys)
	}
	return both[0], both[1], newCursor(nil, both[1].order), nil
}

// reset moves the cursor before the first row. The input is opened when that row is requested.
func (c *cursor) reset() {
	c.opened, c.fetchRows, c.ended, c.batch, c.sel, c.at = false, threshold.FirstMergeJoinRows, false, nil, nil, 0
}

// all makes the cursor request full batches from the start if its input, planned as n, is expensive enough to run in
// parallel. A Gather starts its workers only when asked for a full batch.
func (c *cursor) all(n plan.Node) {
	if n.Divisible() && n.Estimate().Total > threshold.MinParallelMergeCost {
		c.fetchRows = vector.Size
	}
}

// exhausted reports whether the current batch has been consumed.
func (c *cursor) exhausted() bool { return c.at >= len(c.sel) }

// next reads the next batch.
func (c *cursor) next() error {
	if !c.opened {
		c.opened = true
		c.chunks.Reset()
		if err := c.in.Open(); err != nil {
			return err
		}
	}
	b, err := c.side.next(c.fetchRows)
	if err != nil {
		return err
	}
	c.fetchRows = min(2*c.fetchRows, vector.Size)
	c.batch, c.sel, c.at, c.ended = b, nil, 0, b == nil
	if b == nil {
		return nil
	}
	c.sel = b.Selection(nil)
	if c.keys, err = c.side.keys(b, c.sel); err != nil {
		return err
	}
	c.nullable = false
	for k, v := range c.keys {
		c.prefixes[k] = c.order[k].Prefixes(c.prefixes[k], v, c.sel)
		c.nullable = c.nullable || len(v.Nulls) > 0
	}
	if invariant.Enabled {
		for i := 1; i < len(c.sel); i++ {
			invariant.Check(c.null(i-1) || c.null(i) || c.compare(i-1, c, i) <= 0, "the input of a merge join is out of order")
		}
	}
	return nil
}

// null reports whether the ith selected row of the batch has a null key, and so cannot match any row.
func (c *cursor) null(i int) bool { return c.nullable && loop.AnyNull(c.keys, int(c.sel[i])) }

// compare compares the keys of the ith selected row of c with those of the jth of d, and returns a negative, zero or
// positive number. Neither row may have a null key.
func (c *cursor) compare(i int, d *cursor, j int) int {
	for k := range c.order {
		if x, y := c.prefixes[k][i], d.prefixes[k][j]; x != y {
			if x < y {
				return -1
			}
			return 1
		}
		if key := &c.order[k]; !key.Exact() {
			if n := key.Between(c.keys[k], int(c.sel[i]), d.keys[k], int(d.sel[j])); n != 0 {
				return n
			}
		}
	}
	return 0
}

// countEqual counts the consecutive rows, from row i on, whose keys equal those of row j of d.
func (c *cursor) countEqual(i int, d *cursor, j int) int {
	n := 0
	for i+n < len(c.sel) && !c.null(i+n) && c.compare(i+n, d, j) == 0 {
		n++
	}
	return n
}

// hold copies the keys of row i of d's batch, and makes them the only row of c.
func (c *cursor) hold(d *cursor, i int) {
	if c.sel == nil {
		c.sel = []int32{0}
		for _, v := range d.keys {
			c.keys = append(c.keys, vector.New(v.Type, 1))
		}
	}
	for k, v := range d.keys {
		c.keys[k].Init(v.Type, 1)
		c.keys[k].Set(0, v, int(d.sel[i]))
		c.prefixes[k] = append(c.prefixes[k][:0], d.prefixes[k][i])
	}
}
