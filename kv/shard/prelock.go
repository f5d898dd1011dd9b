package shard

import (
	"context"
	"errors"
	"maps"
	"slices"

	"datapunk/kv"
)

// prelocks are row locks that were taken ahead of LockRow, with the rows' latest versions.
type prelocks struct {
	strength kv.Strength
	rows     map[string]kv.Latest
	last     bool // the last LockRow has found its key here
}

// Prelocks reports whether Prelock can save round trips for a storage.
func (t *Txn) Prelocks(id kv.StorageID) bool { return !t.isLocal(id) }

// Prelock locks rows that the caller is about to lock one by one, with one call for each group. If any is not free it locks none,
// so that transactions still wait for each other in the caller's order. The strength must exclude other writers.
func (t *Txn) Prelock(ctx context.Context, keys *kv.Batch, strength kv.Strength) error {
	type request struct {
		operation
		result
	}
	requests := map[*branch]*request{}
	for i := range keys.Len() {
		at, err := t.locate(ctx, keys.Key(i))
		if err != nil || at.branch == nil {
			return err
		}
		if requests[at.branch] == nil {
			requests[at.branch] = &request{operation: operation{kind: opLockRows, number: uint64(strength)}}
		}
		requests[at.branch].keys.Append(keys.Key(i), nil)
	}
	before := t.Savepoint()
	err := each(ctx, slices.Collect(maps.Keys(requests)), func(ctx context.Context, b *branch) (err error) {
		requests[b].result, err = b.call(ctx, &requests[b].operation)
		return err
	})
	if errors.Is(err, kv.ErrSkipped) {
		return t.RollbackTo(before)
	} else if err != nil {
		return err
	}
	t.prelocks = prelocks{strength: strength, rows: make(map[string]kv.Latest, keys.Len())}
	for b, r := range requests {
		b.locked = true
		for i, latest := range r.locked {
			latest.Group = b.group
			t.prelocks.rows[string(r.keys.Key(i))] = latest
		}
	}
	return nil
}

// maxReplyBytes limits the rows in a reply. The others are read one by one.
const maxReplyBytes = 4 << 20

func (p *participant) lockRows(ctx context.Context, o *operation, r *result) error {
	size := 0
	for i := range o.keys.Len() {
		if err := p.txn.LockRow(ctx, o.keys.Key(i), kv.Strength(o.number), kv.Wait{Policy: kv.Skip}); err != nil {
			return err
		}
		if size < maxReplyBytes {
			latest, err := p.txn.Latest(ctx, o.keys.Key(i))
			if err != nil {
				return err
			}
			r.locked, size = append(r.locked, latest), size+len(latest.Value)
		}
	}
	return nil
}

// LockOnRead announces that the next key which a view finds in a storage will be locked, so that one call can do both.
// Storage 0 withdraws that.
func (t *Txn) LockOnRead(id kv.StorageID, strength kv.Strength) { t.intent = lockIntent{id, strength} }

type lockIntent struct {
	storage  kv.StorageID
	strength kv.Strength
}

// getAndLock is Get under LockOnRead.
func (v *view) getAndLock(ctx context.Context, at target, key []byte) ([]byte, bool, error) {
	strength, b := v.t.intent.strength, at.branch
	v.t.intent = lockIntent{}
	r, err := v.call(ctx, at, &operation{kind: opGetAndLock, key: key, bucket: at.bucket, number: uint64(strength)})
	if err == nil && len(r.locked) == 1 {
		b.noteLock(key, strength, r.locked[0])
		b.lockedAhead = true
	}
	return r.latest.Value, r.latest.Found, err
}

// tryLock adds a row to the result if its lock is free.
func (p *participant) tryLock(ctx context.Context, o *operation, r *result) error {
	o.keys.Append(o.key, nil)
	if err := p.lockRows(ctx, o, r); !errors.Is(err, kv.ErrSkipped) {
		return err
	}
	return nil
}
