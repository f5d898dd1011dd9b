package shard

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
)

// Commit implements kv.Txn. It returns the commit timestamp in the meta group. A cancel before the commit point aborts the
// transaction, and one after it ends the wait for the other groups.
func (t *Txn) Commit(ctx context.Context) (at kv.Timestamp, err error) {
	placed := t.db.Placement()
	if t.drops {
		t.db.cutLog.cutBeforeDrop(ctx)
	}
	if len(t.recalledKeys) > 0 || t.recalledRemotely {
		t.requireSync() // followers catch up only with durable commits
	}
	if t.plain() && t.branches == nil {
		t.endBranches()
		at, err = t.Txn.Commit(ctx)
	} else if at, err = t.commitGroups(ctx); errors.Is(err, commit.ErrUnknown) {
		err = errUnknownOutcome()
	}
	if t.endXID(err); err != nil {
		return 0, err
	}
	changed := t.changedDatabases(placed)
	if t.reset(); len(changed) > 0 && t.db.Leads() {
		_ = t.db.grantor.Load().publish(t.db.life, changed...) // fails only if this node stops, which ends the leases anyway
	}
	return at, nil
}

func (t *Txn) commitGroups(ctx context.Context) (at kv.Timestamp, err error) {
	if err := cmp.Or(t.failure, ctx.Err(), t.dropPlaced(ctx)); err != nil {
		return 0, err
	}
	for len(t.views) > 0 {
		t.views[0].Close()
	}
	if len(t.defines) > 0 || len(t.edits) > 0 {
		t.requireSync()
		t.local.OnCommitFirst(func(at kv.Timestamp) { // runs before the catalog exposes the new storages
			if t.db.defined.Store(uint64(at)); len(t.edits) > 0 {
				t.db.setPlacement(t.withEdits(t.db.Placement()), at)
			}
		})
	}
	voters, err := t.voters(ctx)
	if err != nil {
		return 0, err
	}
	if len(voters) == 0 || len(voters) == 1 && voters[0].own() {
		return t.commitLocally(ctx)
	}
	if !t.remote { // commits in other groups must not depend on local state that is not yet durable
		if err := cmp.Or(t.Txn.WaitVisible(ctx), t.db.awaitDefinitions(ctx), t.db.store.SyncCells()); err != nil {
			return 0, err
		}
	}
	defer wait.Begin(ctx, wait.Raft).End()
	at, err = t.commitDated(shareable(ctx), voters)
	if t.endBranches(); err != nil {
		t.failure = err
		return 0, err
	}
	if voters[0].own() {
		return at, nil
	}
	if _, err := t.Txn.Commit(t.db.uninterrupted); err != nil { // the local transaction holds only locks and hooks; the commit has succeeded
		t.Txn.Rollback()
	}
	return 0, nil
}

// voters returns the branches that take part in the commit: all that hold writes or locks, or none if nothing was
// written. The first is the primary, whose commit decides the outcome. voters also waits until the data read in the
// other branches is durable.
func (t *Txn) voters(ctx context.Context) (voters []*branch, err error) {
	// A SERIALIZABLE participant must commit even without writes, so that its reads count in conflict detection.
	writes := func(b *branch) bool { return b.role == role{} && (b.wrote || b.fixed != 0) }
	if wrote := t.local.Wrote(); t.db.Leads() && !t.remote && len(t.branches) > 0 {
		if wrote || t.lockedLocally || t.serializable() && slices.ContainsFunc(t.branches, writes) {
			b := t.branch(kv.MetaGroup)
			b.wrote, b.locked = wrote, true
		}
	}
	if !slices.ContainsFunc(t.branches, writes) {
		return nil, t.confirmLocks(ctx)
	}
	for _, b := range t.branches {
		if !writes(b) && !b.locked {
			err = b.waitVisible(ctx)
		} else if voters = append(voters, b); !b.opened() {
			_, err = b.call(ctx, &operation{kind: opFlush})
		}
		if err != nil {
			return nil, err
		}
	}
	i := slices.IndexFunc(voters, (*branch).inMeta) // the meta group is never prepared, so it must be the primary
	if i < 0 {                                      // prefer a remote primary: it needs one round trip, a secondary two
		i = slices.IndexFunc(voters, func(b *branch) bool { return b.stream != nil })
	}
	if i > 0 {
		voters[0], voters[i] = voters[i], voters[0]
	}
	return voters, t.CheckLease(ctx)
}

// confirmLocks fails if a transaction without writes has lost a lock through a leader change.
func (t *Txn) confirmLocks(ctx context.Context) error {
	for _, b := range t.branches {
		if !b.locked || b.own() {
			continue
		}
		if _, err := b.call(ctx, &operation{kind: opLockRows}); err != nil { // without keys it only confirms the leadership
			return err
		}
	}
	if t.Options().Observes || t.token == 0 {
		return nil
	}
	return t.CheckLease(ctx)
}

// commitLocally commits a transaction that has no writes outside the node's own store. It ends the branches only
// afterwards, so that their claims keep the shards from moving during the commit.
func (t *Txn) commitLocally(ctx context.Context) (kv.Timestamp, error) {
	defer t.endBranches()
	for _, b := range t.branches {
		if b.own() && b.opened() {
			b.local.closeReads()
		}
	}
	return t.Txn.Commit(ctx)
}

func (t *Txn) requireSync() {
	if o := t.Options(); o.Durability != kv.RemoteApply {
		o.Durability = kv.Sync
		t.SetOptions(o)
	}
}

func (t *Txn) commitVoters(ctx context.Context, branches []*branch) (kv.Timestamp, error) {
	n, first := t.db.node, &primary{branch: branches[0]}
	if len(branches) == 1 {
		n.Counters.OnePhaseCommits.Add(1)
		return commit.Run(ctx, scheduler{}, &n.clock, first, nil)
	}
	n.Counters.TwoPhaseCommits.Add(1)
	if err := flushWaitingWrites(ctx, branches); err != nil {
		return 0, err
	}
	t.requireSync()
	var others []commit.Secondary
	for _, b := range branches[1:] {
		others, first.others = append(others, secondary{b, first.group}), appendGroup(first.others, b.group)
	}
	return commit.Run(ctx, scheduler{}, &n.clock, first, others)
}

// flushWaitingWrites sends the buffered writes that may have to wait for another prepared transaction, before any
// branch is prepared. Sent with the prepare, they could make two committing transactions deadlock.
func flushWaitingWrites(ctx context.Context, branches []*branch) error {
	var waiting []*branch
	for _, b := range branches {
		if b.mayWait && len(b.queue.data) > 0 {
			waiting = append(waiting, b)
		}
	}
	return each(ctx, waiting, func(ctx context.Context, b *branch) error {
		_, err := b.call(ctx, &operation{kind: opFlush})
		return err
	})
}

// callFenced sends a prepare or commit with the current fencing generation (see fence), and retries with a newer one if
// the group rejects it. A transaction can obtain a newer generation only while its relation locks are valid, so one
// that has lost them cannot commit.
func (b *branch) callFenced(ctx context.Context, o *operation) (r result, err error) {
	for outdated := false; ; outdated = true {
		refused := o.generation
		if o.generation, err = b.t.generation(ctx, outdated); err != nil {
			return r, err
		} else if o.generation == refused { // a newer meta leader has fenced the group
			return r, errLeaseLost()
		}
		limit := ctx
		if o.kind == opCommit || b.local != nil {
			limit = b.t.db.uninterrupted
		}
		if r, err = b.call(limit, o); !errors.Is(err, errFenced) {
			return r, err
		}
	}
}

func (t *Txn) generation(ctx context.Context, outdated bool) (uint64, error) {
	if !t.remote {
		return t.db.grantor.Load().currentGeneration(ctx)
	}
	if outdated {
		if err := t.db.renew(ctx); err != nil {
			return 0, err
		}
	}
	l, err := t.lease(ctx)
	if err != nil {
		return 0, err
	}
	return l.Generation, nil
}

// primary implements commit.Primary: it is the branch whose commit decides the outcome of the transaction.
type primary struct {
	*branch
	others []byte // the secondaries' groups
}

func (p *primary) Decide(ctx context.Context, after kv.Timestamp) (kv.Timestamp, error) {
	applied := bit(p.t.Options().Durability == kv.RemoteApply)
	r, err := p.callFenced(ctx, &operation{kind: opCommit, at: after, value: p.others, number: applied})
	return r.snapshot, err
}

// secondary implements commit.Secondary: it is a branch that is prepared, and then follows the primary's outcome.
type secondary struct {
	*branch
	primary kv.GroupID
}

func (s secondary) Prepare(ctx context.Context) (kv.Timestamp, error) {
	r, err := s.callFenced(ctx, &operation{kind: opPrepare, number: uint64(s.primary)})
	return r.snapshot, err
}

func (s secondary) Finish(_ context.Context, status commit.Status) {
	o := operation{kind: opAbort, at: status.At}
	if status.Committed {
		o.kind = opFinish
	}
	_, _ = s.call(s.t.lenient(), &o) // otherwise recovery finishes it
}

// Prepare implements kv.Txn.
func (t *Txn) Prepare(ctx context.Context, name string, note []byte) error {
	if t.remote {
		return ErrNeedsLeader("PREPARE TRANSACTION")
	}
	if len(t.edits)+len(t.dropped) > 0 || slices.ContainsFunc(t.branches, func(b *branch) bool { return b.wrote || b.locked || b.fixed != 0 }) {
		return pgerr.Unsupported("PREPARE TRANSACTION after writing or locking rows of a distributed table")
	}
	t.endBranches()
	err := t.Txn.Prepare(ctx, name, note)
	if err == nil {
		t.reset()
	}
	return err
}

// AwaitRemoteApply implements kv.Replicated, for the meta group.
func (db *DB) AwaitRemoteApply() error { return db.store.AwaitRemoteApply() }
