package realtime

import (
	"slices"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/types/vector"
)

const (
	batchBytes = 1 << 20
	// valueOverhead estimates the memory of a vector or an ext.Change.
	valueOverhead = 200
)

// mark is a position in the commit stream, with a catalog that is older than all commits after it.
type mark struct {
	position uint64
	catalog  catalog.Snapshot
}

// batch is a sequence of changes and broadcasts after a mark. It is immutable once posted.
type batch struct {
	mark
	changes    []ext.Change
	broadcasts []storedBroadcast
	last       uint64 // the greatest LSN
	bytes      int
}

func (b *batch) addChange(c ext.Change) {
	c.Old, c.New = b.keep(c.Old), b.keep(c.New)
	b.changes, b.last, b.bytes = append(b.changes, c), c.LSN, b.bytes+valueOverhead
}

func (b *batch) addBroadcast(m storedBroadcast) {
	b.broadcasts, b.last, b.bytes = append(b.broadcasts, m), m.lsn, b.bytes+m.size()
}

func (b *batch) keep(row []*vector.Vector) []*vector.Vector {
	row = slices.Clone(row)
	for i, v := range row {
		if v != nil {
			row[i] = vector.NewConst(v, 0)
			b.bytes += valueOverhead + row[i].HeapBytes()
		}
	}
	return row
}
