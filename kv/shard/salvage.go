package shard

import (
	"cmp"
	"context"

	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// ownerOf returns the group of a key in a placed storage.
func ownerOf(m *placement.Map, key []byte) kv.GroupID {
	rule := m.Rule(storageOf(key).Owner())
	return m.Colocation(rule.Colocation).Owner(rule.Bucket(key))
}

// DropStale deletes the rows that moves have left in an offline store of the meta group. It precedes Absorb.
func DropStale(ctx context.Context, meta kv.DB, m *placement.Map) (err error) {
	for _, span := range placedSpans(m) {
		err = cmp.Or(err, rewrite(ctx, meta, span, func(key, value []byte) ([]byte, error) {
			if ownerOf(m, key) != kv.MetaGroup {
				return nil, nil
			}
			return append([]byte{}, value...), nil // not nil, even if empty
		}))
	}
	return err
}

// Absorb copies the shards of a group from its offline store into that of the meta group. Consolidate has to follow.
func Absorb(ctx context.Context, meta kv.DB, m *placement.Map, group kv.GroupID, store kv.DB) (err error) {
	for _, span := range placedSpans(m) {
		err = cmp.Or(err, update(ctx, meta, func(t kv.Txn) error {
			return scanLatest(ctx, store, span, func(key, value []byte) error {
				if ownerOf(m, key) != group {
					return nil
				}
				return t.Put(key, value)
			})
		}))
	}
	return err
}
