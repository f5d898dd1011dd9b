package dml

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/internal/optimization"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// An UPDATE or DELETE by a unique key works on a partial row (the partialRows shortcut). The lookup decodes only the columns
// that some expression, constraint or index reads, the new version shares the vectors of all that SET leaves alone, and putRow
// patches the assigned columns into the stored row. The row passes the same stages as any other. A recheck, which decodes the
// whole row, and an error that shows it end the shortcut before anything is written.

// rowPatch is the stored previous version of a partial row, and the columns in which the new one differs.
type rowPatch struct {
	stored  []byte // nil if the row is complete
	columns []int16
}

// useLookup asks the input, if it is a lookup in the named table, for the stored row and for no more columns than are needed.
func (c *Modify) useLookup() {
	lookup, ok := c.in.(op.KeyLookup)
	w := c.writer.named
	if !ok || c.mark < 0 || c.source.(*plan.Scan).Table.OID != w.Table.Desc.OID {
		return
	}
	c.byKey = lookup
	lookup.Keep()
	if !c.reuse || !w.allows(partialRows|omitLargeValues) || w.Table.Desc.Bound != nil || w.numbering.Column != 0 || c.keys != nil ||
		!c.env.Uses(optimization.PartialRow) {
		return
	}
	read := map[expr.ColumnID]bool{}
	for _, e := range slices.Concat(c.change.Values, c.writer.returning.list) {
		expr.Columns(e, read)
	}
	w.usage = c.analyzeUsage(w)
	lookup.Narrow(func(id expr.ColumnID, number int16) bool {
		return read[id] || w.usage.all || slices.Contains(w.usage.columns, number) || w.Table.Desc.Columns[number-1].NotNullDef.NotValid ||
			!c.update && hasKeyColumn(w.Table.Key, number) // for referential actions
	})
}

// storedRow returns the encoding of the input row, or nil if that is not known.
func (c *Modify) storedRow() []byte {
	if c.byKey == nil {
		return nil
	}
	row, _ := c.byKey.Stored()
	return row
}

// keepPartial sets h.partial if the input row is partial and may stay so, now that it is locked. Otherwise it completes the row.
func (c *Modify) keepPartial(h *lockedRow) error {
	if c.byKey == nil || h.state != rowUnchanged { // a recheck has replaced all columns
		return nil
	}
	if _, h.partial = c.byKey.Stored(); h.partial && rowcodec.HasPointers(h.value) { // the snapshot has read another copy of the table
		h.partial = false
		return c.byKey.Complete()
	}
	return nil
}

// overlay returns the new version of a partial row: the vectors of old, except for empty ones in the columns that SET assigns.
func (c *Modify) overlay(old []*vector.Vector) []*vector.Vector {
	if c.assigned == nil {
		c.assigned = make([]vector.Vector, len(c.change.Columns))
	}
	c.overlaid = append(c.overlaid[:0], old...)
	for k, number := range c.change.Columns {
		c.assigned[k].Init(old[number-1].Type, 1)
		c.overlaid[number-1] = &c.assigned[k]
	}
	return c.overlaid
}
