package commit

import (
	"context"
	"slices"
	"sync"

	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// Store is what a Leader needs from the replicated store of its Raft group.
type Store interface {
	// Advance makes later commits get timestamps above the given one, for the rest of the leader term.
	Advance(kv.Timestamp)
	// AwaitVisible returns once the commits up to a timestamp are durable.
	AwaitVisible(context.Context, kv.Timestamp) error
	// Confirm checks that this node is still the group's leader. It fails if another node may have taken over.
	Confirm(context.Context) error
	// Decision returns the commit timestamp of a transaction for which this group, as its primary, has durably recorded
	// a commit. It returns 0 if there is no such record.
	Decision(context.Context, TxnID) (kv.Timestamp, error)
	// Finish commits or rolls back a prepared transaction. This need not be durable yet: after a failover the next
	// leader may find the transaction prepared again.
	Finish(context.Context, *Pending, Status) error
	// Departures reads the record of a colocation's buckets that have moved out of the group. It first waits for
	// prepared transactions that have written that record.
	Departures(ctx context.Context, colocation uint32) (Departures, error)
}

// Pending is a transaction that is prepared in this group and waits for the outcome that the group Primary decides.
type Pending struct {
	ID      TxnID
	XID     kv.XID // in the group's store
	Primary kv.GroupID
	// After is an exclusive lower bound on its commit timestamp.
	After kv.Timestamp
	// Keys and Buckets cover all its writes.
	Keys    KeySet
	Buckets placement.BucketSet
	// Creates is set if the transaction has created a storage. Rows loaded into that have no row locks, so even a
	// locking read has to wait for the transaction explicitly.
	Creates bool

	inDoubt int  // ticks spent in doubt
	overdue bool // in doubt for so long that readers fail instead of waiting
}

// Status is a transaction's state in the group that decides its outcome: still open, or committed at timestamp At. The
// zero Status means aborted.
type Status struct {
	Open, Committed bool
	At              kv.Timestamp
}

// Latest is the greatest timestamp. As a snapshot it includes all commits, present and future.
const Latest = ^kv.Timestamp(0)

// Leader is the commit protocol's state on the leader of a Raft group, for one term: the open and prepared
// transactions, and which shards they keep from moving.
type Leader struct {
	store     Store
	clock     Clock
	scheduler Scheduler
	finished  Watermark // the greatest timestamp at which a secondary has committed

	mu      sync.Mutex
	ticks   int
	open    map[TxnID]holder
	pending []*Pending
	changed chan struct{} // nil while nobody waits
	closed  bool
	ownership
}

// NewLeader starts a leader term. Call Prepared for each of the store's prepared transactions before any other method.
func NewLeader(store Store, clock Clock, s Scheduler) *Leader {
	return &Leader{store: store, clock: clock, scheduler: s, open: map[TxnID]holder{}, ownership: ownership{departures: map[uint32]Departures{}}}
}

// Close makes all waits fail.
func (l *Leader) Close() { l.update(func() { l.closed = true }) }

// update applies change under the mutex and wakes all waiters.
func (l *Leader) update(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if change(); l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

// await calls try under the mutex, and again after each change of the Leader's state, until try returns true or an
// error. It returns ErrNotLeader once the Leader is closed.
func (l *Leader) await(ctx context.Context, try func() (bool, error)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.closed {
		if done, err := try(); done || err != nil {
			return err
		} else if err := l.awaitChange(ctx); err != nil {
			return err
		}
	}
	return ErrNotLeader
}

// awaitChange releases the mutex until the next update.
func (l *Leader) awaitChange(ctx context.Context) error {
	if l.changed == nil {
		l.changed = make(chan struct{})
	}
	changed := l.changed
	l.mu.Unlock()
	defer l.mu.Lock()
	return l.scheduler.Wait(ctx, changed)
}

// Begin registers an open transaction.
func (l *Leader) Begin(id TxnID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[id] = holder{began: l.ticks}
}

// End unregisters a transaction that has committed or rolled back, or that is prepared and has lost its coordinator.
// This releases its shard claims, and any freeze that it began.
func (l *Leader) End(id TxnID) {
	l.update(func() {
		if delete(l.open, id); l.freeze != nil && l.freeze.by == id {
			l.freeze = nil
		}
	})
}

// Prepared registers a prepared transaction, so that conflicting readers wait for it.
func (l *Leader) Prepared(p *Pending) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pending = append(l.pending, p)
}

// Decide commits a transaction in the group that decides its outcome, at a timestamp greater than the parameter after,
// which comes from the oracle. If other groups have prepared it, the function commit must also write the decision
// record.
func (l *Leader) Decide(ctx context.Context, after kv.Timestamp, commit func() (kv.Timestamp, error)) (kv.Timestamp, error) {
	l.store.Advance(after)
	at, err := commit()
	if err == nil && l.clock.Cover(ctx, at) != nil {
		return 0, ErrUnknown
	}
	return at, err
}

// Finish commits or rolls back a prepared transaction according to its status on the primary. It does nothing if that
// is still open.
func (l *Leader) Finish(ctx context.Context, id TxnID, s Status) error {
	found := l.matching(func(p *Pending) bool { return p.ID == id })
	if s.Open || found == nil {
		return nil
	}
	if err := l.store.Finish(ctx, found[0], s); err != nil {
		return err
	} else if s.Committed {
		l.finished.Raise(s.At)
	}
	l.update(func() { l.pending = slices.DeleteFunc(l.pending, func(p *Pending) bool { return p.ID == id }) })
	return nil
}

// Status returns the outcome of a transaction that this group decides, for another group in which it is still prepared.
// One that is neither open nor recorded as committed has aborted.
func (l *Leader) Status(ctx context.Context, id TxnID) (s Status, err error) {
	l.mu.Lock()
	s.Open = l.isOpen(id)
	l.mu.Unlock()
	if s.Open {
		return s, nil
	}
	if s.At, err = l.store.Decision(ctx, id); err != nil {
		return s, err
	}
	s.Committed = s.At != 0
	return s, l.store.Confirm(ctx)
}

func (l *Leader) isOpen(id TxnID) bool {
	_, open := l.open[id]
	return open
}

func (l *Leader) matching(match func(*Pending) bool) []*Pending {
	l.mu.Lock()
	defer l.mu.Unlock()
	return sliceutil.Filter(l.pending, match)
}

// InDoubt returns the prepared transactions that have lost their coordinators.
func (l *Leader) InDoubt() []*Pending {
	return l.matching(func(p *Pending) bool { return !l.isOpen(p.ID) })
}

// AwaitPending waits for the outcome of the currently prepared transactions for which match returns true and that may
// commit at or before snapshot. It returns ErrBlocked if one has been in doubt for too long.
func (l *Leader) AwaitPending(ctx context.Context, snapshot kv.Timestamp, match func(*Pending) bool) error {
	for _, p := range l.matching(func(p *Pending) bool { return p.After < snapshot && match(p) }) {
		err := l.await(ctx, func() (bool, error) {
			if ended := !slices.Contains(l.pending, p); ended || !p.overdue {
				return ended, nil
			}
			return false, ErrBlocked
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// OpenSnapshot must be called before reading at an oracle timestamp. It makes later commits get greater timestamps, and
// waits until earlier ones are visible.
func (l *Leader) OpenSnapshot(ctx context.Context, at kv.Timestamp) error {
	l.store.Advance(at)
	if err := l.store.AwaitVisible(ctx, at); err != nil {
		return err
	}
	return l.store.Confirm(ctx)
}

// LocalSnapshot opens a snapshot for reading a single bucket, usually without a call to the timestamp oracle. The
// snapshot includes all acknowledged commits to that bucket. visible is the store's newest visible timestamp. A new
// timestamp from the oracle is needed if a prepared transaction wrote to the bucket, since its commit may have been
// acknowledged already.
func (l *Leader) LocalSnapshot(ctx context.Context, b placement.Bucket, visible kv.Timestamp) (at kv.Timestamp, err error) {
	if l.matching(func(p *Pending) bool { return p.Buckets.Has(b) }) != nil {
		l.clock.Observe(visible)
		at, err = l.clock.Now(ctx)
	} else {
		at = max(visible, l.finished.Load())
		err = l.clock.Cover(ctx, at)
	}
	if err != nil {
		return 0, err
	}
	return at, l.OpenSnapshot(ctx, at)
}

// Tick must be called periodically; the Leader measures time in these ticks. Readers stop waiting for a prepared
// transaction, and fail, once it has been without a coordinator for more than patience ticks.
func (l *Leader) Tick(patience int) {
	l.update(func() {
		l.ticks++
		for _, p := range l.pending {
			if !l.isOpen(p.ID) {
				p.inDoubt++
				p.overdue = p.inDoubt > patience
			}
		}
	})
}
