package txn

import (
	"bytes"
	"encoding/binary"
	"slices"

	"datapunk/kv"
	"datapunk/kv/gc"
	"datapunk/kv/mvcc"
)

// dirtyTracker computes, from a large commit's sorted keys, the spans in which it leaves old versions for garbage
// collection.
type dirtyTracker struct {
	existing    []kv.StorageID // the storages in which the transaction has found rows, which it may have replaced
	list        []gc.Span
	first, last []byte // the keys of the current storage's span
	rows        int64  // the rows in that span
}

// noteExisting records that the transaction has found a committed row in key's storage. Its writes there may therefore
// replace rows, and leave old versions for garbage collection.
func (t *txn) noteExisting(key []byte) {
	id := kv.StorageID(binary.BigEndian.Uint32(key))
	if n := len(t.existing); n == 0 || t.existing[n-1] != id && !slices.Contains(t.existing, id) {
		t.existing = append(t.existing, id)
	}
}

func (x *dirtyTracker) add(key []byte, f mvcc.Flags) {
	id := kv.StorageID(binary.BigEndian.Uint32(key))
	if f&mvcc.Deleted == 0 && (f&mvcc.First != 0 || !slices.Contains(x.existing, id)) {
		return
	}
	if x.first != nil && !bytes.HasPrefix(key, x.first[:kv.StorageLen]) {
		x.end()
	}
	if x.last = key; x.first == nil {
		x.first = key
	}
	x.rows++
}

// end closes the span of the current storage, and returns all spans.
func (x *dirtyTracker) end() []gc.Span {
	if x.first != nil {
		x.list = append(x.list, gc.Span{Span: kv.Span{Start: bytes.Clone(x.first), End: append(bytes.Clone(x.last), 0)}, Rows: x.rows})
		x.first, x.rows = nil, 0
	}
	return x.list
}
