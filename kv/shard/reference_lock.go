package shard

import (
	"context"
	"hash/crc32"
	"slices"

	"datapunk/kv"
)

// A reference table is stored in the meta group. A foreign key check against it takes a weak lock on the checking node
// instead of a row lock on the meta leader, so that the meta group stays out of the commit (decision 081). The lock
// covers one hash partition of the table's keys.
//
// A transaction that removes a key first marks the table's keys as contended, which makes new checks use ordinary row
// locks. It then waits for the holders of the key's partition on all nodes.

const (
	keyPartitions = 64
	// keysClass is the kv.ObjectID.Class of the pseudo-object that stands for all keys of a reference table. Its hash
	// partitions use the next keyPartitions classes. None of these numbers is the OID of a catalog.
	keysClass = 7000
)

func allKeys(of kv.ObjectID) kv.ObjectID {
	of.Class = keysClass
	return of
}

func (t *Txn) keyPartition(table uint32, key []byte) kv.ObjectID {
	return kv.ObjectID{Database: t.session.Database, Class: keysClass + 1 + crc32.ChecksumIEEE(key)%keyPartitions, Object: table}
}

// ShareReferenceKey is the fast path of a foreign key check against a reference table. It reports whether the key
// exists, and if so keeps it from being removed until the transaction ends, using only locks on this node. false may
// also mean that the fast path does not apply, so the caller must then lock and read the key in the usual way. t may be
// nil.
func (t *Txn) ShareReferenceKey(ctx context.Context, table uint32, key []byte) (bool, error) {
	if t == nil || t.borrowed || t.serializable() || !t.db.Placement().Has(t.session.Database) || t.lookUp(storageOf(key)).rule != nil {
		return false, nil
	}
	if slices.Contains(t.metaWrites, storageOf(key)) {
		return false, nil // the replica lacks those writes
	}
	if held, err := t.lockKeyPartition(ctx, t.keyPartition(table, key)); !held {
		return false, err
	}
	if !t.remote && t.Txn.LockRow(ctx, key, kv.KeyShare, kv.Wait{Policy: kv.Skip}) != nil { // prepared transactions are visible only through row locks
		return false, nil
	}
	latest, err := t.Txn.Latest(ctx, key)
	return latest.Found && err == nil, err
}

func (t *Txn) lockKeyPartition(ctx context.Context, partition kv.ObjectID) (held bool, err error) {
	if slices.ContainsFunc(t.keyLocks, func(l marked[kv.ObjectID]) bool { return l.value == partition }) {
		return true, nil
	}
	// Lock first, so that a key removal that starts after the check below finds this lock.
	if err := t.Txn.LockRelation(ctx, partition, kv.RowShare, kv.Wait{}); err != nil {
		return false, err
	}
	if t.remote {
		var l *lease
		l, err = t.lease(ctx)
		held = err == nil && !slices.Contains(l.Contended, allKeys(partition))
	} else if g := t.db.grantor.Load(); g != nil {
		g.mu.Lock()
		held = g.contended[allKeys(partition)] == 0
		g.mu.Unlock()
	}
	if held {
		t.keyLocks = append(t.keyLocks, marked[kv.ObjectID]{partition, t.marks})
	} else {
		t.Txn.UnlockRelation(partition, kv.RowShare)
	}
	return held, err
}

// RecallReferenceKey waits for the transactions on all nodes whose foreign key checks rely on a key of a reference
// table (see ShareReferenceKey). Call it after removing the key and before searching for referencing rows. t may be
// nil.
func (t *Txn) RecallReferenceKey(ctx context.Context, table uint32, key []byte, w kv.Wait) error {
	if t == nil || !t.remote && !t.db.Leads() || !t.db.Placement().Has(t.session.Database) {
		return nil
	}
	partition := t.keyPartition(table, key)
	if slices.ContainsFunc(t.recalledKeys, func(l marked[kv.ObjectID]) bool { return l.value == partition }) {
		return nil
	}
	step := func(o *operation) error {
		if o.object, o.wait = partition, w; t.remote {
			return t.lockOnLeader(ctx, o)
		}
		return t.db.grantor.Load().recallStep(ctx, t.Txn, &t.strongLocks, t.owner(), o)
	}
	if err := step(&operation{kind: opRecallKeys}); err != nil {
		return err
	}
	if t.remote { // the leader skipped this node, where it would wait for t itself
		waiter := &lockWait{owner: t.owner(), group: kv.MetaGroup, session: t.session.ID()}
		err := t.db.node.blocking(ctx, waiter, func(ctx context.Context) error { return t.Txn.OutwaitHolders(ctx, partition, kv.ExclusiveMode, w) })
		if err != nil {
			return err
		}
	}
	if err := step(&operation{kind: opFenceKeys}); err != nil {
		return err
	}
	t.recalledKeys = append(t.recalledKeys, marked[kv.ObjectID]{partition, t.marks})
	return nil
}

func (p *participant) recallStep(ctx context.Context, o *operation) error {
	g := p.leader.db.grantor.Load()
	if g == nil {
		return errLeaseLost()
	}
	return p.cancellable(ctx, func(ctx context.Context) error { return g.recallStep(ctx, p.txn, &p.strongLocks, p.owner, o) })
}

// recallStep runs, on the meta leader, one of the two steps of removing a key from a reference table. opRecallKeys
// sends new foreign key checks to the leader and waits for those on other nodes. opFenceKeys waits for those on this
// node, and fences the groups.
func (g *grantor) recallStep(ctx context.Context, t kv.Txn, held *strongLocks, by owner, o *operation) error {
	keys := allKeys(o.object)
	if o.kind == opFenceKeys {
		// Wait for the holders on this node last: a transaction that moves from a follower to the leader brings its
		// locks here, and could otherwise be missed.
		if err := t.OutwaitHolders(ctx, o.object, kv.ExclusiveMode, o.wait); err != nil {
			return err
		}
		return g.fence(ctx, g.db.Placement().Groups(keys.Database))
	}
	if *held == nil {
		*held = strongLocks{}
	}
	if g.contend(*held, keys) == 0 {
		if err := g.publish(ctx, keys.Database); err != nil {
			return err
		}
		(*held)[keys] = kv.ShareMode
	}
	if err := t.LockRelation(ctx, keys, kv.ShareMode, o.wait); err != nil { // keeps the keys contended after PREPARE TRANSACTION
		return err
	}
	return g.outwait(ctx, outwaitRequest{Owner: by, Object: o.object, Mode: kv.ExclusiveMode, Wait: o.wait})
}
