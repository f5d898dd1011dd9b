package shard

import (
	"cmp"
	"context"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// target is where some keys of one storage are.
type target struct {
	rule       *placement.Rule // nil if the storage is not placed
	colocation *placement.Colocation
	bucket     placement.Bucket
	branch     *branch // nil for the node's own store
}

// locate finds a key.
func (t *Txn) locate(ctx context.Context, key []byte) (at target, err error) {
	if t.plain() {
		return at, nil
	}
	if at, err = t.resolve(ctx, storageOf(key)); err != nil || at.rule == nil {
		return at, err
	}
	return t.inBucket(at, at.rule.Bucket(key))
}

func (t *Txn) inBucket(at target, b placement.Bucket) (target, error) {
	at.bucket, at.branch = b, t.branch(at.colocation.Owner(b))
	t.db.countAccess(at.colocation.ID, b)
	return at, t.confine(at.branch.group)
}

// resolve finds the rule and the colocation of a placed storage, or the branch of another.
func (t *Txn) resolve(ctx context.Context, storage kv.StorageID) (at target, err error) {
	if t.failure != nil {
		return at, t.failure
	}
	if at = t.lookUp(storage); at.rule == nil {
		if t.remote && !t.Options().Local {
			at.branch = t.branch(kv.MetaGroup)
		}
		if storage >= kv.FirstStorage {
			err = t.confine(kv.MetaGroup)
		}
		return at, err
	}
	if o := t.Options(); !t.remote && !t.db.Leads() || o.Past != 0 || o.Snapshot != 0 && t.snapshot == nil {
		// The transaction reads one moment of its own store.
		if at.colocation.Moves == 0 && slices.Equal(at.colocation.Groups(), []kv.GroupID{kv.MetaGroup}) {
			return target{}, nil
		}
		return at, pgerr.Unsupported("reading a distributed table at a past or stale snapshot")
	}
	if t.snapshot == nil && t.Placement().Rule(storage) == nil { // no group keeps it for this transaction
		return at, errPlacementChanged()
	}
	if acquired, err := t.lockPlacement(ctx, at.colocation.Database); err != nil {
		return at, err
	} else if acquired {
		return t.resolve(ctx, storage)
	}
	return at, nil
}

// lookUp also finds a storage that has been dropped since the transaction's snapshot.
func (t *Txn) lookUp(storage kv.StorageID) target {
	m := cmp.Or(t.past, t.Placement())
	rule := m.Rule(storage)
	if rule == nil {
		m, rule = t.earlier, t.earlier.Rule(storage)
	}
	if rule == nil {
		return target{}
	}
	return target{rule: rule, colocation: m.Colocation(rule.Colocation)}
}

// confine refuses a second group to a SERIALIZABLE transaction, since each group tracks only its own read-write conflicts.
func (t *Txn) confine(group kv.GroupID) error {
	switch {
	case !t.serializable():
	case t.confined == nil:
		t.confined = []kv.GroupID{group}
	case t.confined[0] != group:
		return pgerr.Unsupported("a SERIALIZABLE transaction that spans Raft groups").
			WithHint("Restrict it to one value of the distribution column, or use REPEATABLE READ.")
	}
	return nil
}
