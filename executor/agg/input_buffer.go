package agg

import (
	"datapunk/executor/spill"
	"datapunk/internal/optimization"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// inputBuffer holds the input of an aggregate call until all of it has been read.
type inputBuffer interface {
	// add buffers the selected rows of b, which belong to the given groups. Their arguments are already evaluated in
	// c.vals.
	add(c *call, b *vector.Batch, groups, sel []int32) error
	// finish passes the buffered rows to the aggregate g. It calls fed after each batch, so that the caller can account
	// for memory and check for cancellation.
	finish(c *call, g function.Aggregator, fed func() error) error
	close()
}

// mergeableBuffer is an inputBuffer that ignores the order of its rows, so that each worker may fill its own.
type mergeableBuffer interface {
	inputBuffer
	put(c *call, r argRows) error
	// drain passes all rows to fn, and closes the buffer.
	drain(fn func(argRows) error) error
}

// adopter is an input buffer that can take over the rows of a parallel worker's buffer of the same type without copying
// them.
type adopter interface {
	// adopt takes over the rows of other, or returns false if the caller has to copy them instead. into maps the group
	// numbers of other to those of the receiver.
	adopt(c *call, other mergeableBuffer, into []int32) (bool, error)
}

// argRows is a batch of a call's arguments: row sel[k] belongs to group groups[k].
type argRows struct {
	groups, sel []int32
	args        []*vector.Vector
	n           int // rows of the vectors
}

// renumbered maps the group numbers of r through into, in place.
func (r argRows) renumbered(into []int32) argRows {
	for k, g := range r.groups {
		r.groups[k] = into[g]
	}
	return r
}

// notNull returns the rows of r whose first argument is not null.
func (r argRows) notNull() argRows {
	v := r.args[0]
	if len(v.Nulls) == 0 {
		return r
	}
	sel, groups, mask, n := make([]int32, len(r.sel)), make([]int32, len(r.sel)), v.Mask(), 0
	for k, i := range r.sel {
		sel[n], groups[n] = i, r.groups[k]
		n += 1 - v.Nulls.Bit(int(i)&mask)
	}
	r.sel, r.groups = sel[:n], groups[:n]
	return r
}

// needsBuffer reports whether the call needs an inputBuffer.
func (c *call) needsBuffer() bool { return c.node.Distinct || len(c.order) > 0 }

// newInputBuffer returns the kind of buffer that the call needs, or nil.
func newInputBuffer(space *spill.Space, c *call, g function.Aggregator, s *groupingSet) inputBuffer {
	grouped := len(s.keys) > 0
	switch {
	case !c.needsBuffer():
		return nil
	case orderless(g) && len(c.order) == 0 && len(c.direct) == 0 && c.run.Env.Uses(optimization.HashedDistinct):
		return newDistinctSet(space, c, grouped)
	case usesSelection(c, g) && hasWordEncoding(c.node.Args[0].Type()):
		return newPercentileBuffer(space, c, g, grouped)
	case usesSelection(c, g) && !hasEqualVariants(c.node.Args[0]):
		return newValueBuffer(space, g, grouped)
	case countsMode(c):
		return newModeCounter(space, c, g, grouped)
	}
	k := newSortedInput(space, c, g, grouped)
	k.compute = c.directIn(s)
	return k
}

func orderless(g function.Aggregator) bool {
	o, ok := g.(function.Orderless)
	return ok && o.Orderless()
}

// column fills v with the group number of each row of r, so that it can be sorted or spilled along with the arguments.
// It returns v.
func (r argRows) column(v *vector.Vector) *vector.Vector {
	v.Init(types.Int4, r.n)
	of := vector.Of[int32](v)
	for k, i := range r.sel {
		of[i] = r.groups[k]
	}
	return v
}
