package commit

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// Store is the replicated state of one group.
type Store interface {
	// Snapshot returns a snapshot of all applied commits, and keeps it. Retain releases those before oldest, or all for 0.
	// Neither blocks, and they are not called concurrently.
	Snapshot() kv.Timestamp
	Retain(oldest kv.Timestamp)
	// Confirm returns once a snapshot is durable, and fails if another node may lead by then.
	Confirm(context.Context, kv.Timestamp) error
	// Decision reads a durable decision record.
	Decision(context.Context, TxnID) (e Epoch, found bool, err error)
	// Finish commits or rolls back a prepared transaction, durably.
	Finish(ctx context.Context, id TxnID, commit bool) error
}

// Pending is a transaction that has voted in a group and has not ended there.
type Pending struct {
	ID TxnID
	// Prepared is set on a secondary, and Primary is then the group that decides.
	Prepared bool
	Primary  kv.GroupID
	// Recovered is set if an earlier leader has prepared it. Written is then unknown.
	Recovered bool
	Written   placement.BucketSet
	// Creates is set if it has created a storage, whose rows have no locks.
	Creates bool

	vote    Epoch
	inDoubt int  // for so many ticks
	overdue bool // so long that nobody waits for it
}

// Status is what a primary knows of a transaction. The zero Status is aborted.
type Status struct {
	Open, Committed bool
	Epoch           Epoch
}

// Leader is the protocol's state in a group, for one leader term of one node.
type Leader struct {
	store     Store
	scheduler Scheduler

	mu               sync.Mutex
	requested, taken Epoch
	cuts             []cut
	ticks            int
	open             map[TxnID]bool
	pending          []*Pending
	changed          chan struct{} // nil while nobody waits
	closed           bool
}

// cut is the local snapshot of all epochs above after, up to last.
type cut struct {
	after, last Epoch
	snapshot    kv.Timestamp
	used        int // in ticks
}

// NewLeader starts a leader term with the prepared transactions that the store has.
func NewLeader(store Store, s Scheduler, prepared []Pending) *Leader {
	l := &Leader{store: store, scheduler: s, open: map[TxnID]bool{}}
	for _, p := range prepared {
		p.Prepared, p.Recovered, p.vote = true, true, 0
		l.pending = append(l.pending, &p)
	}
	return l
}

// Close makes all waits fail.
func (l *Leader) Close() { l.update(func() { l.closed = true }) }

// update changes the state, and takes the cuts that have become possible (C1).
func (l *Leader) update(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	limit := l.requested
	for _, p := range l.pending {
		limit = min(limit, p.vote)
	}
	if limit > l.taken && !l.closed {
		l.cuts, l.taken = append(l.cuts, cut{l.taken, limit, l.store.Snapshot(), l.ticks}), limit
	}
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

// outwait waits until no pending transaction blocks. It fails if one that does has been in doubt for long.
func (l *Leader) outwait(ctx context.Context, blocks func(*Pending) bool) error {
	for {
		l.mu.Lock()
		closed, done := l.closed, !slices.ContainsFunc(l.pending, blocks)
		stuck := slices.ContainsFunc(l.pending, func(p *Pending) bool { return p.overdue && blocks(p) })
		if !done && l.changed == nil {
			l.changed = make(chan struct{})
		}
		changed := l.changed
		l.mu.Unlock()
		switch {
		case closed:
			return ErrNotLeader
		case done:
			return nil
		case stuck:
			return ErrBlocked
		}
		if err := l.scheduler.Wait(ctx, changed); err != nil {
			return err
		}
	}
}

// Epoch returns the latest cut that the group has taken.
func (l *Leader) Epoch() Epoch {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.taken
}

// Reach waits until the group has taken a cut, so that later commits are not in it (C2).
func (l *Leader) Reach(ctx context.Context, e Epoch) error {
	if l.Epoch() >= e {
		return nil
	}
	l.update(func() { l.requested = max(l.requested, e) })
	return l.outwait(ctx, func(p *Pending) bool { return p.vote < e })
}

// Begin registers an open transaction.
func (l *Leader) Begin(id TxnID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[id] = true
}

// End records that a transaction has committed, has rolled back, or is prepared and without its coordinator.
func (l *Leader) End(id TxnID) {
	l.update(func() {
		delete(l.open, id)
		l.pending = slices.DeleteFunc(l.pending, func(p *Pending) bool { return p.ID == id && !p.Prepared })
	})
}

// Vote makes a transaction pending and returns the least epoch that it can have.
func (l *Leader) Vote(p Pending) Epoch {
	l.mu.Lock()
	defer l.mu.Unlock()
	p.vote = l.requested
	l.pending = append(l.pending, &p)
	return p.vote
}

// Raise tells a pending transaction's epoch.
func (l *Leader) Raise(id TxnID, e Epoch) {
	l.update(func() {
		l.requested = max(l.requested, e)
		for _, p := range l.pending {
			if p.ID == id {
				p.vote = e
			}
		}
	})
}

// Decide commits on the primary. commit has to include the decision record.
func (l *Leader) Decide(ctx context.Context, id TxnID, e Epoch, commit func() error) error {
	l.Raise(id, e)
	if err := l.Reach(ctx, e); err != nil {
		return err
	}
	return commit()
}

// Finish ends a prepared transaction as its primary has, unless it is still open there. Recovery must finish transactions
// concurrently, since one may wait for another.
func (l *Leader) Finish(ctx context.Context, id TxnID, s Status) error {
	if s.Open {
		return nil
	}
	if s.Committed {
		l.Raise(id, s.Epoch)
		if err := l.Reach(ctx, s.Epoch); err != nil {
			return err
		}
	}
	if err := l.store.Finish(ctx, id, s.Committed); err != nil {
		return err
	}
	l.update(func() { l.pending = slices.DeleteFunc(l.pending, func(p *Pending) bool { return p.ID == id }) })
	return nil
}

// Status answers a secondary's recovery (C3).
func (l *Leader) Status(ctx context.Context, id TxnID) (s Status, err error) {
	l.mu.Lock()
	s.Open = l.open[id]
	l.mu.Unlock()
	if s.Open {
		return s, nil
	}
	if s.Epoch, s.Committed, err = l.store.Decision(ctx, id); err != nil {
		return s, err
	}
	return s, l.store.Confirm(ctx, 0)
}

// InDoubt returns the prepared transactions that have lost their coordinators.
func (l *Leader) InDoubt() (list []Pending) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.pending {
		if p.Prepared && !l.open[p.ID] {
			list = append(list, *p)
		}
	}
	return list
}

// AwaitPending waits for the end of the transactions that are pending now and match.
func (l *Leader) AwaitPending(ctx context.Context, match func(*Pending) bool) error {
	var awaited []*Pending
	l.mu.Lock()
	for _, p := range l.pending {
		if match(p) {
			awaited = append(awaited, p)
		}
	}
	l.mu.Unlock()
	if len(awaited) == 0 {
		return nil
	}
	return l.outwait(ctx, func(p *Pending) bool { return slices.Contains(awaited, p) })
}

// AwaitWriters precedes a read of a bucket without a cut. It waits for the writes that may be visible in other groups already.
func (l *Leader) AwaitWriters(ctx context.Context, b placement.Bucket) error {
	return l.AwaitPending(ctx, func(p *Pending) bool { return p.Prepared && (p.Recovered || p.Creates || p.Written.Has(b)) })
}

// Cut returns the group's part of a cut. The snapshot is 0 if it has expired.
func (l *Leader) Cut(ctx context.Context, e Epoch) (r CutReply, err error) {
	// Prior has to cover the epochs of recovered transactions, which their other groups may have forgotten too.
	if err := l.AwaitPending(ctx, func(p *Pending) bool { return p.Recovered }); err != nil {
		return r, err
	}
	l.update(func() { r.Prior, l.requested = l.requested, max(l.requested, e) })
	if err := l.Reach(ctx, e); err != nil {
		return r, err
	}
	r.Snapshot = l.Keep(e)
	return r, l.store.Confirm(ctx, r.Snapshot)
}

// Keep defers the expiry of a cut. It returns the cut's snapshot, or 0 if it has expired.
func (l *Leader) Keep(e Epoch) kv.Timestamp {
	l.mu.Lock()
	defer l.mu.Unlock()
	i, _ := slices.BinarySearchFunc(l.cuts, e, func(c cut, e Epoch) int { return cmp.Compare(c.last, e) })
	if i == len(l.cuts) || e <= l.cuts[i].after {
		return 0
	}
	l.cuts[i].used = l.ticks
	return l.cuts[i].snapshot
}

// Tick advances time. Unused cuts expire after lifetime ticks, and a transaction in doubt is waited for during patience ticks.
func (l *Leader) Tick(lifetime, patience int) {
	l.update(func() {
		l.ticks++
		for _, p := range l.pending {
			if !l.open[p.ID] {
				p.inDoubt++
				p.overdue = p.inDoubt > patience
			}
		}
		l.cuts = slices.DeleteFunc(l.cuts, func(c cut) bool { return l.ticks-c.used > lifetime })
		var oldest kv.Timestamp
		if len(l.cuts) > 0 {
			oldest = l.cuts[0].snapshot
		}
		l.store.Retain(oldest)
	})
}
