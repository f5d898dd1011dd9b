package parquet

import (
	"bytes"

	"datapunk/ingest/format"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// pruned reports whether the statistics of a row group prove that none of its rows meets all conditions.
func (t *table) pruned(group *rowGroup, conditions []format.Condition) bool {
	for _, c := range conditions {
		l := t.columns[c.Column].node.leaf
		if l == nil || l.kind != c.Value.Type || l.logical.id == logicalUnknown {
			continue
		}
		if order := t.footer.typeOrder; l.number < len(order) && !order[l.number] || l.kind == types.Text && !t.footer.textBoundsHold() {
			continue
		}
		lower, upper := l.compareBounds(group.chunks[l.number], c.Value)
		switch {
		case c.Op == "=" && (lower > 0 || upper < 0), c.Op == "<" && lower >= 0, c.Op == "<=" && lower > 0,
			c.Op == ">" && upper <= 0, c.Op == ">=" && upper < 0:
			return true
		}
	}
	return false
}

// textBoundsHold reports whether the file's writer is free of a bug in arrow-go, which leaves a page that contains the empty
// string out of the chunk's minimum and maximum.
func (m *footer) textBoundsHold() bool {
	return string(m.createdBy) != "Datapunk" && !bytes.HasPrefix(m.createdBy, []byte("parquet-go version"))
}

// compareBounds compares the minimum and the maximum of a chunk with a value. Without usable bounds it returns -1 and 1, which
// prune nothing. Those of floats are never used: they leave out NaN, which is PostgreSQL's greatest value.
func (l *leaf) compareBounds(c *chunk, value *vector.Vector) (lower, upper int) {
	switch {
	case l.physical == typeInt32 || l.physical == typeInt64:
		return l.compareIntegerBounds(c, value)
	case l.kind != types.Text || c.min == nil || c.max == nil || bytes.Compare(c.min, c.max) > 0:
		return -1, 1
	case bytes.HasPrefix(value.Bytes(0), c.max): // the maximum may be truncated
		return bytes.Compare(c.min, value.Bytes(0)), 1
	}
	return bytes.Compare(c.min, value.Bytes(0)), bytes.Compare(c.max, value.Bytes(0))
}

func (l *leaf) compareIntegerBounds(c *chunk, value *vector.Vector) (lower, upper int) {
	encoded := [2][]byte{c.min, c.max}
	if c.min == nil && c.max == nil && (l.logical.id != logicalInteger || l.logical.signed) {
		encoded = [2][]byte{c.oldMin, c.oldMax}
	}
	bounds := vector.New(l.kind, 2)
	for i, data := range encoded {
		if p := (plain{of: l, data: data}); len(data) != l.width() || p.values(bounds, []int32{int32(i)}) != nil {
			return -1, 1
		}
	}
	compare := kernel.Comparer(l.kind, 0)
	if compare(bounds, 0, bounds, 1) > 0 {
		return -1, 1
	}
	return compare(bounds, 0, value, 0), compare(bounds, 1, value, 0)
}
