package op

import (
	"datapunk/planner/plan"
	"datapunk/types/vector"
)

// Handing is the Into of a Twin that makes its rows in memory of its own. They are copied only if somebody has called Into.
type Handing struct {
	columns []plan.Column
	into    *vector.Batch
}

// NewHanding makes one for rows of some columns.
func NewHanding(columns []plan.Column) Handing { return Handing{columns: columns} }

// Into is Twin's.
func (h *Handing) Into(b *vector.Batch) *vector.Batch {
	if b == nil {
		b = NewBatch(h.columns, 1)
	}
	h.into = b
	return b
}

// Hand gives the rows of a batch where they are wanted. The batch may be nil.
func (h *Handing) Hand(b *vector.Batch) *vector.Batch {
	if b == nil || h.into == nil {
		return b
	}
	sel := b.Selection(nil)
	for k, v := range h.into.Cols {
		v.Init(b.Cols[k].Type, len(sel))
		v.Gather(0, b.Cols[k], sel)
	}
	h.into.N, h.into.Sel = len(sel), nil
	return h.into
}
