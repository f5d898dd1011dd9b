package lock

import (
	"context"
	"sync/atomic"
	"time"

	"datapunk/internal/background"
	"datapunk/internal/retry"
	"datapunk/kv"
)

// An owner can wait for the current transactions of others to end, as PostgreSQL waits on virtual transaction IDs. It
// acquires nothing, so others may pass it meanwhile. Deadlock detection follows these waits like any other.

// virtualXID identifies a transaction by its owner, and the number of transactions that the owner had ended before it.
type virtualXID struct {
	owner    *Owner
	sequence uint64
}

func (x virtualXID) over() bool { return x.owner.txnsEnded.Load() != x.sequence }

// txnWait is the state of an owner that is waiting for other transactions to end, as in OutwaitHolders. Deadlock
// detection reads it.
type txnWait struct {
	list       []virtualXID
	since      int64
	background bool
	evicted    *atomic.Pointer[[]kv.LockInfo] // the deadlock cycle, if this wait was chosen as the victim
}

// A wait for other transactions to end polls them, at an interval that doubles.
var polls = retry.Policy{First: time.Millisecond, Max: 50 * time.Millisecond}

// OutwaitHolders waits for the end of every other transaction that now holds a lock on the object which conflicts with
// mode.
func (o *Owner) OutwaitHolders(ctx context.Context, id kv.ObjectID, mode kv.Mode, wait kv.Wait) error {
	hash := relationHash(id)
	key := appendRelation(nil, id)
	modes := conflict[kv.RelationLock][mode]
	return o.awaitTxns(ctx, wait, func(x *Owner) bool { return x.holds(id, hash, key, modes) })
}

// SetDatabase declares the only database whose tables the owner reads and changes, so that OutwaitSnapshots in other
// databases need not wait for it. 0 means any database.
func (o *Owner) SetDatabase(database uint32) { o.database.Store(database) }

// OutwaitSnapshots waits until no other transaction that may read the owner's database has a snapshot below ts.
func (o *Owner) OutwaitSnapshots(ctx context.Context, ts kv.Timestamp, wait kv.Wait) error {
	own := o.database.Load()
	return o.awaitTxns(ctx, wait, func(x *Owner) bool {
		snap, database := x.reads(), x.database.Load()
		return snap != 0 && snap < ts && (own == 0 || database == 0 || database == own)
	})
}

// Snapshots returns the oldest snapshot of each owner that has one.
func (t *Table) Snapshots() map[kv.SessionID]kv.Timestamp {
	out := map[kv.SessionID]kv.Timestamp{}
	for o := range t.all {
		if snap := o.reads(); snap != 0 {
			out[o.ID()] = snap
		}
	}
	return out
}

// holds reports whether the owner holds one of the modes, on the fast path or in the table.
func (o *Owner) holds(id kv.ObjectID, hash uint64, key []byte, modes uint16) bool {
	o.fast.Lock()
	defer o.fast.Unlock() // so that no lock is missed while it moves from the fast path to the table
	for i := range o.fast.used {
		if s := &o.fast.slots[i]; s.object == id && uint16(s.mask)&modes != 0 {
			return true
		}
	}
	sh := o.t.shard(hash)
	sh.Lock()
	defer sh.Unlock()
	if obj := sh.find(hash, key); obj != nil {
		h := obj.holder(o)
		return h != nil && h.mask&modes != 0
	}
	return false
}

// awaitTxns waits until each owner for which busy is true now has ended its transaction, or is no longer busy.
func (o *Owner) awaitTxns(ctx context.Context, wait kv.Wait, busy func(*Owner) bool) (err error) {
	work := background.Of(ctx)
	x := &txnWait{since: o.t.opts.Clock.Now().UnixMilli(), background: work != nil, evicted: new(atomic.Pointer[[]kv.LockInfo])}
	for other := range o.t.all {
		if era := other.txnsEnded.Load(); other != o && busy(other) {
			x.list = append(x.list, virtualXID{other, era})
		}
	}
	if len(x.list) == 0 {
		return nil
	}
	o.txnWait.Store(x)
	defer o.txnWait.Store(nil)
	if work != nil {
		work.BeginWait(o.t.opts.Clock.Now())
		defer func() { work.EndWait(o.t.opts.Clock.Now(), err == nil) }()
	}
	defer beginWait(ctx, kv.TransactionLock).End()
	var limit <-chan time.Time
	if wait.Timeout > 0 {
		c, stop := o.t.opts.Clock.After(time.Duration(wait.Timeout) * time.Millisecond)
		defer stop()
		limit = c
	}
	next, stop := o.t.opts.Clock.After(o.deadlockTimeout)
	defer func() { stop() }()
	report := o.newWaitReport()
	poll := time.NewTimer(polls.First)
	defer poll.Stop()
	for n := 0; ; n++ {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-limit:
			return kv.ErrLockTimeout
		case <-next:
			if !report.reported {
				report.captureTxn(x.list[0].owner)
			}
			if cycle := o.t.detect(o); cycle != nil {
				return o.victim(cycle)
			}
			if work.Yields() && o.blocksUser() {
				return kv.ErrLockTimeout
			}
			report.send(kv.StillWaiting)
			next, stop = o.t.opts.Clock.After(deadlockMax)
		case <-poll.C:
			if cycle := x.evicted.Load(); cycle != nil {
				return o.victim(*cycle)
			}
			for len(x.list) > 0 && (x.list[0].over() || !busy(x.list[0].owner)) {
				report.send(kv.Acquired)
				report = o.newWaitReport()
				x = new(*x)
				x.list = x.list[1:]
			}
			if len(x.list) == 0 {
				return nil
			}
			o.txnWait.Store(x)
			poll.Reset(polls.Limit(n))
		}
	}
}
