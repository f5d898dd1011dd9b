package inverted

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"

	"datapunk/index"
	"datapunk/kv"
	"datapunk/types/vector"
)

// Change sets the terms of a row. The transaction must have locked the row against other writers.
type Change struct {
	Row []byte
	// Old and Entry are the row's entries before and after the change. The zero value has no terms.
	Old, Entry index.Entry
	// New promises that the index does not have the row, which saves a lookup, a lock and a write.
	New bool
	// Direct asks for an entry for each term, in place of a pending addition.
	Direct bool
}

// Write applies a change, and reports whether that has left work for Merge.
func (x *Lists) Write(ctx context.Context, txn kv.Txn, c Change, wait kv.Wait) (pending bool, err error) {
	_, terms, _ := index.RowKeyOf(c.Entry.Value)
	if !c.New {
		_, old, _ := index.RowKeyOf(c.Old.Value)
		if direct, err := x.isDirect(ctx, latestIn(txn), c.Row, old); err != nil {
			return false, err
		} else if direct {
			return false, x.writeDirect(ctx, txn, c.Row, old, terms)
		}
		if err := txn.LockRow(ctx, x.key(tagGuardLock, c.Row), kv.Exclusive, wait); err != nil {
			return false, err
		}
	}
	adds := len(terms) > 0 && !c.Direct
	if pending = adds || !c.New; pending {
		epoch, err := x.joinEpoch(ctx, txn)
		if err == nil && !c.New {
			err = txn.Put(x.pendingKey(epoch, removal, c.Row), []byte{removal})
		}
		if err != nil {
			return false, err
		}
		key := x.pendingKey(epoch, addition, c.Row)
		if adds {
			return true, txn.Put(key, terms)
		}
		earlier, err := txn.Latest(ctx, key)
		if earlier.Found || earlier.Version != 0 { // the transaction's snapshot may have one that has been merged since
			err = txn.Delete(key, nil)
		}
		if err != nil {
			return false, err
		}
	}
	if len(terms) > 0 {
		err = x.writeDirect(ctx, txn, c.Row, nil, terms)
	}
	return pending, err
}

// joinEpoch returns the current epoch, and keeps it from being dropped until the transaction ends (L2).
func (x *Lists) joinEpoch(ctx context.Context, txn kv.Txn) (uint64, error) {
	key := x.key(tagManifest, nil)
	for locked, epoch := false, uint64(0); ; {
		m, err := txn.Latest(ctx, key)
		current, _ := binary.Uvarint(m.Value)
		if err != nil || locked && current == epoch {
			return epoch, err
		}
		epoch = current
		// The merger locks only old epochs, so after a conflict there is a newer one.
		err = txn.LockRow(ctx, x.numberedKey(tagEpochLock, epoch, 0), kv.Share, kv.Wait{Policy: kv.Skip})
		if locked = err == nil; errors.Is(err, kv.ErrSkipped) {
			err = ctx.Err()
		}
		if err != nil {
			return 0, err
		}
	}
}

func (x *Lists) appendDirectKey(dst, term, row []byte) []byte {
	return append(append(append(append(dst, x.prefix...), tagDirect), term...), row...)
}

// isDirect reports whether a row with some terms has direct entries. It has them for all its terms or for none.
func (x *Lists) isDirect(ctx context.Context, get getter, row, terms []byte) (found bool, err error) {
	if first, _, ok := index.RowKeyOf(terms); ok { // a term has its length in front, as a row key has
		_, found, err = get(ctx, x.appendDirectKey(make([]byte, 0, len(x.prefix)+1+len(first)+len(row)), first, row))
	}
	return found, err
}

// writeDirect writes the difference between two sets of a row's direct entries.
func (x *Lists) writeDirect(ctx context.Context, txn kv.Txn, row, oldTerms, newTerms []byte) error {
	old, err := splitTerms(nil, oldTerms)
	if err != nil {
		return err
	}
	next, err := splitTerms(make([][]byte, 0, min(len(newTerms)/4, 64)), newTerms)
	if err != nil {
		return err
	}
	var key []byte
	value := index.AppendRowKey(nil, row)
	for n := 1; len(old) > 0 || len(next) > 0; n++ {
		switch {
		case n%vector.Size == 0:
			err = ctx.Err()
		case len(old) > 0 && len(next) > 0 && bytes.Equal(old[0], next[0]):
			old, next = old[1:], next[1:]
		case len(next) == 0 || len(old) > 0 && bytes.Compare(old[0], next[0]) < 0:
			key, old = x.appendDirectKey(key[:0], old[0], row), old[1:]
			err = txn.Delete(key, nil)
		default:
			key, next = x.appendDirectKey(key[:0], next[0], row), next[1:]
			err = txn.Put(key, value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Build wraps the load of an empty index, so that the entries of rows become segments.
func (x *Lists) Build(load kv.Load) kv.Load { return &build{Load: load, x: x} }

type build struct {
	kv.Load
	x        *Lists
	manifest manifest
	entries  kv.Batch
	version  kv.Timestamp
}

func (b *build) Add(ctx context.Context, _, entry []byte, version kv.Timestamp) error {
	row, terms, ok := index.RowKeyOf(entry)
	if !ok {
		return kv.ErrCorrupt
	}
	b.entries.Append(row, terms)
	if b.version = version; len(b.entries.Keys)+len(b.entries.Values) < b.x.bufferBytes {
		return nil
	}
	return b.flush(ctx)
}

func (b *build) flush(ctx context.Context) error {
	rows := make([]rowTerms, b.entries.Len())
	for i := range rows {
		rows[i] = rowTerms{b.entries.Key(i), b.entries.Value(i)}
	}
	defer b.entries.Reset()
	return b.x.addSegment(ctx, &b.manifest, rows, func(key, value []byte) error { return b.Load.Add(ctx, key, value, b.version) })
}

func (b *build) Finish(ctx context.Context) error {
	err := b.flush(ctx)
	if b.entries = (kv.Batch{}); err == nil && len(b.manifest.segments) > 0 {
		err = b.Load.Add(ctx, b.x.key(tagManifest, nil), b.manifest.encode(), b.version)
	}
	if err != nil {
		return err
	}
	return b.Load.Finish(ctx)
}
