// Package overlay keeps writes in memory on top of a snapshot. They take no locks, and are never committed.
package overlay

import (
	"bytes"
	"context"
	"errors"

	"datapunk/index/ranked"
	"datapunk/internal/budget"
	"datapunk/kv"
)

// ErrFull says that a write exceeds the Limit.
var ErrFull = errors.New("overlay: too many writes")

// Txn is a transaction whose current reads see Base and the overlay. Its other methods are those of the embedded one.
type Txn struct {
	kv.Txn
	Base kv.View
	// Limit is the most bytes that may be written, unless it is 0.
	Limit int

	writes *node
	bytes  int
	memory budget.Growth
}

// Overlaid returns Base with the writes so far. It lives as long as Base, and need not be closed.
func (t *Txn) Overlaid() kv.View { return &view{t.Base, t.writes} }

func (t *Txn) add(w write) error {
	size := len(w.key) + len(w.value) + 80
	if t.bytes += size; t.Limit > 0 && t.bytes > t.Limit {
		return ErrFull
	}
	t.writes = t.writes.with(w)
	return t.memory.Add(size)
}

// Put implements kv.Txn.
func (t *Txn) Put(key, value []byte) error {
	return t.add(write{key: string(key), value: bytes.Clone(value)})
}

// Delete implements kv.Txn.
func (t *Txn) Delete(key, _ []byte) error { return t.add(write{key: string(key), deleted: true}) }

// Latest implements kv.Txn.
func (t *Txn) Latest(ctx context.Context, key []byte) (latest kv.Latest, err error) {
	if n := t.writes.find(key); n != nil {
		return kv.Latest{Value: n.value, Found: !n.deleted, Own: true}, nil
	}
	latest.Value, latest.Found, err = t.Base.Get(ctx, key)
	return latest, err
}

// LatestScan implements kv.Txn.
func (t *Txn) LatestScan(span kv.Span, opts kv.ScanOptions) kv.Scanner {
	return t.Overlaid().Scan(span, opts)
}

// LockRow takes no lock.
func (*Txn) LockRow(context.Context, []byte, kv.Strength, kv.Wait) error { return nil }

// UnlockLast does nothing.
func (*Txn) UnlockLast() {}

// Streamed is false.
func (*Txn) Streamed() bool { return false }

// Note does nothing.
func (*Txn) Note([]byte, bool) error { return nil }

// OnCommit does nothing.
func (*Txn) OnCommit(func(kv.Timestamp)) {}

// CanOverflow is false, since readers would look for large values in the store.
func (*Txn) CanOverflow(kv.StorageID) bool { return false }

// IndexPartitions implements ranked.Sharded.
func (t *Txn) IndexPartitions(id kv.StorageID) ([]uint16, func(key []byte) uint16) {
	if sharded, ok := kv.As[ranked.Sharded](t.Txn); ok {
		return sharded.IndexPartitions(id)
	}
	return nil, nil
}
