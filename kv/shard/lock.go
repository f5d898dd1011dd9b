package shard

import (
	"context"
	"slices"

	"datapunk/kv"
)

// Coordinate lets a new transaction on a follower of the meta group read and write as it could on the leader, by
// sending its operations to the groups' leaders. It cannot change the catalog. CheckLease must precede each use of the
// catalog.
func (t *Txn) Coordinate() { t.remote, t.earlier = true, nil }

// Remote reports whether the transaction is coordinated on a node other than the meta leader. t may be nil.
func (t *Txn) Remote() bool { return t != nil && t.remote }

// CheckLease verifies that a transaction on a follower still has the lease under which it began, renewing it if
// necessary. A nil result means that the node's catalog is current and the transaction's relation locks are valid.
func (t *Txn) CheckLease(ctx context.Context) error {
	if !t.remote || t.borrowed {
		return nil
	}
	_, err := t.lease(ctx)
	return err
}

func (t *Txn) lease(ctx context.Context) (*lease, error) {
	l, err := t.db.validLease(ctx, t.session.Database)
	if err != nil {
		return nil, err
	}
	if t.token == 0 {
		t.token = l.Token
	} else if t.token != l.Token {
		return nil, errLeaseLost()
	}
	return l, nil
}

// LockRelation implements kv.Txn. The meta leader grants relation locks, but a follower with a lease grants weak ones
// itself unless a strong lock on the object is held or awaited.
func (t *Txn) LockRelation(ctx context.Context, object kv.ObjectID, mode kv.Mode, w kv.Wait) error {
	switch {
	case t.borrowed:
		return nil
	case t.remote:
		return t.lockUnderLease(ctx, object, mode, w)
	case !strong(mode) || !t.db.Leads():
		return t.Txn.LockRelation(ctx, object, mode, w)
	}
	if err := t.awaitFences(ctx); err != nil {
		return err
	}
	if t.strongLocks == nil {
		t.strongLocks = strongLocks{}
	}
	return t.db.grantor.Load().lock(ctx, t, outwaitRequest{Owner: t.owner(), Object: object, Mode: mode, Wait: w})
}

func (t *Txn) lockUnderLease(ctx context.Context, object kv.ObjectID, mode kv.Mode, w kv.Wait) error {
	if !weak(mode) {
		return ErrNeedsLeader("a command that needs " + mode.String())
	}
	// Lock locally before checking the lease. If another transaction requests a strong lock after the check, the meta
	// leader then finds this lock and waits for it.
	if err := t.Txn.LockRelation(ctx, object, mode, w); err != nil {
		return err
	}
	if l, err := t.lease(ctx); err != nil || !slices.Contains(l.Contended, object) {
		return err
	}
	t.Txn.UnlockRelation(object, mode)
	if err := t.lockOnLeader(ctx, &operation{kind: opLockRelation, object: object, number: uint64(mode), wait: w}); err != nil {
		return err
	}
	return t.db.catchUp(ctx)
}

func (t *Txn) lockOnLeader(ctx context.Context, o *operation) error {
	b := t.branch(kv.MetaGroup)
	_, err := b.call(ctx, o)
	b.locked = b.locked || err == nil
	return err
}

// UnlockRelation implements kv.Txn. Under a lease, locks are held until the transaction ends.
func (t *Txn) UnlockRelation(object kv.ObjectID, mode kv.Mode) {
	if !t.remote && !t.borrowed {
		t.Txn.UnlockRelation(object, mode)
	}
}

// LockAdvisory implements kv.Txn.
func (t *Txn) LockAdvisory(ctx context.Context, id kv.AdvisoryID, shared bool, w kv.Wait) error {
	if t.remote {
		return t.lockOnLeader(ctx, &operation{kind: opLockAdvisory, advisory: id, number: bit(shared), wait: w})
	}
	if err := t.awaitFences(ctx); err != nil {
		return err
	}
	t.lockedLocally = true // makes a commit in another group depend on this node still leading
	return t.Txn.LockAdvisory(ctx, id, shared, w)
}

// LockAdvisory implements kv.Session. A read-only transaction on a follower locks on its node alone, as on a hot
// standby.
func (s *Session) LockAdvisory(ctx context.Context, id kv.AdvisoryID, shared bool, w kv.Wait) error {
	if s.txn.remote && !s.txn.Options().Observes {
		return ErrNeedsLeader("a session-level advisory lock")
	}
	if err := s.txn.awaitFences(ctx); err != nil {
		return err
	}
	return s.Session.LockAdvisory(ctx, id, shared, w)
}

// OutwaitHolders implements kv.Txn.
func (t *Txn) OutwaitHolders(ctx context.Context, object kv.ObjectID, mode kv.Mode, w kv.Wait) error {
	g, m := t.db.grantor.Load(), t.db.Placement()
	if err := t.Txn.OutwaitHolders(ctx, object, mode, w); err != nil || g == nil || !m.Has(object.Database) {
		return err
	}
	if err := g.outwait(ctx, outwaitRequest{Owner: t.owner(), Object: object, Mode: mode, Wait: w}); err != nil {
		return err
	}
	return g.fenceObject(ctx, object)
}

// OutwaitSnapshots implements kv.Txn. Every view also holds a snapshot, no newer than its own, in the meta group's
// replica on its coordinator's node, so it suffices to wait for those on all nodes. Commits in data groups have no
// timestamp in that replica, so after a transaction has used data groups, the timestamp of a new empty commit (barrier)
// replaces ts.
func (t *Txn) OutwaitSnapshots(ctx context.Context, ts kv.Timestamp, w kv.Wait) (err error) {
	if t.db.Leads() && slices.ContainsFunc(t.branches, func(b *branch) bool { return b.group != kv.MetaGroup }) {
		if ts, err = t.db.barrier(ctx); err != nil {
			return err
		}
	}
	if err := t.Txn.OutwaitSnapshots(ctx, ts, w); err != nil || !t.db.Leads() || ts == 0 {
		return err
	}
	within := kv.ObjectID{Database: t.session.confinement.database}
	return t.db.grantor.Load().outwait(ctx, outwaitRequest{Owner: t.owner(), Object: within, Snapshot: ts, Wait: w})
}

// barrier commits a no-op in the meta group and returns its timestamp, which is later than all acknowledged commits.
func (db *DB) barrier(ctx context.Context) (kv.Timestamp, error) {
	_, err := storeGeneration(ctx, db.store, func(same uint64) uint64 { return same })
	at, _ := db.store.Timestamps().LastCommit()
	return at, err
}

// TransferPredicateLocks passes a table's predicate locks on to its new storages, which must be in the meta group.
func (t *Txn) TransferPredicateLocks(from, to []kv.StorageID) {
	if local, ok := kv.As[interface{ TransferPredicateLocks(from, to []kv.StorageID) }](t.Txn); ok {
		local.TransferPredicateLocks(from, to)
	}
}

// RowCacheBytes implements kv.RowCacher for the meta group.
func (t *Txn) RowCacheBytes() int64 {
	if local, ok := kv.As[kv.RowCacher](t.Txn); ok {
		return local.RowCacheBytes()
	}
	return 0
}

// SkipKeyFilters switches off the Bloom filters of unique keys in the meta group.
func (t *Txn) SkipKeyFilters() {
	if local, ok := kv.As[interface{ SkipKeyFilters() }](t.Txn); ok {
		local.SkipKeyFilters()
	}
}
