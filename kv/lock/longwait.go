package lock

import (
	"slices"
	"time"

	"datapunk/kv"
)

// telling is how an owner tells of one wait that lasts: when it has looked for a deadlock the first time, and at the
// wait's end.
type telling struct {
	owner *Owner
	begin time.Time
	wait  kv.LongWait
	told  bool
}

// OnLongWait sets who hears of long waits, on the goroutine that waits.
func (o *Owner) OnLongWait(fn func(kv.LongWait)) { o.onLongWait = fn }

func (o *Owner) telling() telling { return telling{owner: o, begin: o.t.opts.Clock.Now()} }

// look notes who has the object that is waited for and who waits for it too, before a deadlock is looked for.
func (l *telling) look(sh *shard, obj *object) {
	if l.told || l.owner.onLongWait == nil {
		return
	}
	o, w := l.owner, &l.owner.wait
	l.wait = kv.LongWait{Lock: kv.LockInfo{Session: o.ID(), XID: kv.XID(o.xid.Load()), Since: w.since}}
	sh.Lock()
	defer sh.Unlock()
	if w.granted {
		return
	}
	obj.describe(&l.wait.Lock, w.mode)
	for i := range obj.holders {
		h := &obj.holders[i]
		if h.owner == o || h.mask&conflict[obj.kind()][w.mode] == 0 {
			continue
		}
		if len(l.wait.Holders) == 0 {
			l.wait.Holder = kv.XID(h.owner.xid.Load())
		}
		l.wait.Holders = append(l.wait.Holders, h.owner.ID())
	}
	l.wait.Queue = make([]kv.SessionID, 0, len(obj.queue))
	for _, q := range obj.queue {
		l.wait.Queue = append(l.wait.Queue, q.owner.ID())
	}
}

// outwaits is look for a wait for another transaction's end.
func (l *telling) outwaits(other *Owner) {
	o := l.owner
	l.wait = kv.LongWait{Holders: []kv.SessionID{other.ID()}, Queue: []kv.SessionID{o.ID()},
		Lock: kv.LockInfo{Session: o.ID(), XID: kv.XID(o.xid.Load()), Kind: kv.TransactionLock, Mode: kv.ShareMode, Blocker: other.ID()}}
}

// say tells how the wait stands: that it goes on once, and that it is over with the lock only to who has heard of it.
func (l *telling) say(stage kv.WaitStage) {
	if l.owner.onLongWait == nil || len(l.wait.Queue) == 0 || l.told != (stage == kv.Acquired) {
		return
	}
	if l.told = true; stage == kv.Deadlocked { // it has left the queue
		l.wait.Queue = slices.DeleteFunc(l.wait.Queue, func(id kv.SessionID) bool { return id == l.owner.ID() })
	}
	l.wait.Stage, l.wait.Took = stage, l.owner.t.opts.Clock.Now().Sub(l.begin)
	l.owner.onLongWait(l.wait)
}
