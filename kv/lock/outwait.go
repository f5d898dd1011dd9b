package lock

import (
	"context"
	"sync/atomic"
	"time"

	"datapunk/internal/background"
	"datapunk/kv"
)

// An owner that outwaits others waits until each has ended the transaction it is in,
// and takes nothing: others pass meanwhile. Deadlock detection follows these waits
// like any other.

// outwaited is a transaction that is waited for: its owner, and how many that had
// ended before.
type outwaited struct {
	owner *Owner
	era   uint64
}

func (x outwaited) over() bool { return x.owner.era.Load() != x.era }

// outwaiting is what one owner waits for now.
type outwaiting struct {
	list       []outwaited
	since      int64
	background bool
	evicted    *atomic.Pointer[[]kv.LockInfo] // as in waiter
}

// Polls double from the first to the last.
const firstPoll, lastPoll = time.Millisecond, 50 * time.Millisecond

// OutwaitHolders waits until every transaction of others that now holds a mode on the
// object which conflicts with mode is over.
func (o *Owner) OutwaitHolders(ctx context.Context, id kv.ObjectID, mode kv.Mode, wait kv.Wait) error {
	hash := relationHash(id)
	key := appendRelation(nil, id)
	modes := conflict[kv.RelationLock][mode]
	return o.outwait(ctx, wait, func(x *Owner) bool { return x.holds(id, hash, key, modes) })
}

// OutwaitSnapshots waits until no transaction of others reads a snapshot below ts.
func (o *Owner) OutwaitSnapshots(ctx context.Context, ts kv.Timestamp, wait kv.Wait) error {
	return o.outwait(ctx, wait, func(x *Owner) bool {
		snap := x.reads()
		return snap != 0 && snap < ts
	})
}

// Snapshots are the oldest that the owners read.
func (t *Table) Snapshots() map[kv.SessionID]kv.Timestamp {
	out := map[kv.SessionID]kv.Timestamp{}
	for o := range t.all {
		if snap := o.reads(); snap != 0 {
			out[o.ID()] = snap
		}
	}
	return out
}

// holds tells whether the owner holds one of the modes, by either path.
func (o *Owner) holds(id kv.ObjectID, hash uint64, key []byte, modes uint16) bool {
	o.fast.Lock()
	defer o.fast.Unlock() // as moveFast does: nothing is between the paths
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

// outwait waits for those who are busy now until each is not, or in its next
// transaction.
func (o *Owner) outwait(ctx context.Context, wait kv.Wait, busy func(*Owner) bool) (err error) {
	work := background.Of(ctx)
	x := &outwaiting{since: o.t.opts.Clock.Now().UnixMilli(), background: work != nil, evicted: new(atomic.Pointer[[]kv.LockInfo])}
	for other := range o.t.all {
		if era := other.era.Load(); other != o && busy(other) {
			x.list = append(x.list, outwaited{other, era})
		}
	}
	if len(x.list) == 0 {
		return nil
	}
	o.outwaits.Store(x)
	defer o.outwaits.Store(nil)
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
	next, stop := o.t.opts.Clock.After(o.patience)
	defer func() { stop() }()
	told := o.telling()
	poll := time.NewTimer(firstPoll)
	defer poll.Stop()
	for pause := firstPoll; ; pause = min(2*pause, lastPoll) {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-limit:
			return kv.ErrLockTimeout
		case <-next:
			if !told.told {
				told.outwaits(x.list[0].owner)
			}
			if cycle := o.t.detect(o); cycle != nil {
				return o.victim(cycle)
			}
			if work.Yields() && o.blocksUser() {
				return kv.ErrLockTimeout
			}
			told.say(kv.StillWaiting)
			next, stop = o.t.opts.Clock.After(deadlockMax)
		case <-poll.C:
			if cycle := x.evicted.Load(); cycle != nil {
				return o.victim(*cycle)
			}
			for len(x.list) > 0 && (x.list[0].over() || !busy(x.list[0].owner)) {
				told.say(kv.Acquired)
				told = o.telling()
				x = new(*x)
				x.list = x.list[1:]
			}
			if len(x.list) == 0 {
				return nil
			}
			o.outwaits.Store(x)
			poll.Reset(pause)
		}
	}
}
