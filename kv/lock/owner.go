package lock

import (
	"cmp"
	"context"
	"hash/maphash"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/background"
	"datapunk/internal/budget"
	"datapunk/internal/maputil"
	"datapunk/internal/retry"
	"datapunk/kv"
)

// Owner holds the locks of a session, and of its one transaction.
type Owner struct {
	t     *Table
	id    atomic.Uint64 // session ID
	index uint32        // its index in Table.owners
	xid   atomic.Uint64

	grants          []grant // the locks that the transaction holds, in order of acquisition, except spilled ones
	session         map[sessionLock]struct{}
	position        int    // the sequence number of the next grant, which savepoints record
	lastRow         int    // the value of position before the last LockRow, for UnlockLast
	thin            int    // how many grants are thin locks: row locks kept only as a hash
	upgraded        bool   // a thin lock that it already held was requested again with kv.Writing
	storages        uint64 // a bitmap of the storages in which it has thin locks
	spills          []*lockSpill
	spillFailed     bool          // a spill has failed, so the next is put off until there are MaxThin thin locks
	grown           budget.Growth // charges its lock objects, which cannot be spilled, to the memory budget
	owed            int           // bytes of objects not yet charged to the memory budget
	thinKeys        *thinKeys     // the keys of thin grants, or nil if they are not kept
	deadlockTimeout time.Duration // the wait before a deadlock check
	victims         int64         // how often it was a deadlock's victim
	onLongWait      func(kv.LongWait)
	buf             []byte
	wait            waiter
	reads           func() kv.Timestamp // returns the oldest snapshot that it reads, or 0
	database        atomic.Uint32       // the only database that it reads, or 0
	txnsEnded       atomic.Uint64       // the number of its transactions that have ended
	txnWait         atomic.Pointer[txnWait]
	releasing       atomic.Bool // set while RollbackTo releases locks, so that NOWAIT requests wait for it

	fast struct {
		sync.Mutex
		slots [fastSlots]slot
		used  int // slots from here on were never used
	}
	_ [64]byte
}

// grant is an entry in an owner's list of acquired locks, by which they are released at commit or rollback. Its kind
// says where the lock is kept: in a lock object of the shared table (obj), in one of the owner's fast-path slots
// (slot), or, for an uncontended row lock, as a bare hash (a thin lock). A dead grant has been released early.
type grant struct {
	obj      *object
	hash     uint64
	position int
	mode     uint8
	slot     int8
	kind     grantKind
	writing  bool // a thin lock was taken with kv.Writing
}

// sessionLock is a session-level advisory lock. These are released in any order, and no savepoint concerns them.
type sessionLock struct {
	obj  *object
	mode uint8
}

// isSessionLevel reports whether a mode of the object outlasts transactions.
func (o *object) isSessionLevel(mode uint8) bool {
	return o.kind() == kv.AdvisoryLock && mode > advisorySession
}

type grantKind uint8

const (
	deadGrant grantKind = iota
	tableGrant
	fastGrant
	thinGrant
)

// slot is one of an owner's fast-path entries. It records weak locks on one relation (AccessShare to RowExclusive)
// outside the shared lock table, until a request for a strong lock moves them there.
type slot struct {
	object kv.ObjectID
	mask   uint8 // weak modes held here
	moved  uint8 // weak modes that another owner has moved to the table
	counts [4]uint32
}

// NewOwner adds an owner. reads returns the oldest snapshot that it currently reads, or 0.
func (t *Table) NewOwner(id kv.SessionID, reads func() kv.Timestamp) *Owner {
	o := &Owner{t: t, reads: reads}
	o.id.Store(uint64(id))
	if t.opts.Named {
		o.thinKeys = &thinKeys{}
	}
	o.wait.owner = o
	o.SetDeadlockTimeout(0)
	o.wait.ch = make(chan struct{}, 1)
	t.owners.Lock()
	defer t.owners.Unlock()
	byIndex := *t.owners.byIndex.Load()
	if n := len(t.owners.free); n > 0 {
		o.index, t.owners.free = t.owners.free[n-1], t.owners.free[:n-1]
	} else {
		o.index, byIndex = uint32(len(byIndex)), append(byIndex, new(atomic.Pointer[Owner])) // readers do not look beyond their length
		t.owners.byIndex.Store(&byIndex)
	}
	byIndex[o.index].Store(o)
	return o
}

// ID returns the session, or the id that represents a prepared transaction.
func (o *Owner) ID() kv.SessionID { return kv.SessionID(o.id.Load()) }

// Close releases everything and removes the owner.
func (o *Owner) Close(dep kv.Timestamp) {
	o.ReleaseAll(dep)
	o.UnlockAllAdvisory(dep)
	t := o.t
	t.owners.Lock()
	defer t.owners.Unlock()
	if (*t.owners.byIndex.Load())[o.index].CompareAndSwap(o, nil) {
		t.owners.free = append(t.owners.free, o.index)
	}
}

// SetDeadlockTimeout sets the wait before a deadlock check, in ms. 0 selects Options.DeadlockAfter.
func (o *Owner) SetDeadlockTimeout(ms int64) {
	if o.deadlockTimeout = time.Duration(ms) * time.Millisecond; ms == 0 {
		o.deadlockTimeout = o.t.opts.DeadlockAfter
	}
}

// SetXID sets the transaction's ID for reports.
func (o *Owner) SetXID(x kv.XID) { o.xid.Store(uint64(x)) }

// Mark returns a position for RollbackTo.
func (o *Owner) Mark() int { return o.position }

// logGrant gives a newly acquired lock the next sequence number, and appends it to the transaction's locks.
func (o *Owner) logGrant(g grant) {
	g.position = o.position
	o.position++
	o.grants = append(o.grants, g)
}

// LockRow locks a key. The result dep is 0, or a timestamp at or above the commit of the lock's previous holder, which
// the caller's later snapshots must include.
func (o *Owner) LockRow(ctx context.Context, key []byte, strength kv.Strength, wait kv.Wait) (dep kv.Timestamp, err error) {
	if o.mustSpill() {
		if err := o.spill(); err != nil && o.thin >= o.t.opts.MaxThin {
			return 0, err
		} else if err != nil {
			o.spillFailed = true
		}
	}
	o.lastRow = o.position
	o.buf = append(append(o.buf[:0], byte(kv.RowLock)), key...)
	note := uint16(strength/kv.Writing) * writes
	return o.acquire(ctx, maphash.Bytes(o.t.seed, o.buf), o.buf, uint8(strength%kv.Writing)+1, note, wait)
}

// UnlockLast releases what the last LockRow acquired. Nothing else may have been locked since.
func (o *Owner) UnlockLast(dep kv.Timestamp) { o.RollbackTo(o.lastRow, dep) }

// LockRelation locks an object.
func (o *Owner) LockRelation(ctx context.Context, id kv.ObjectID, mode kv.Mode, wait kv.Wait) (dep kv.Timestamp, err error) {
	t := o.t
	hash := relationHash(id)
	class := &t.strong[hash%strongSlots]
	switch {
	case mode <= kv.RowExclusive:
		if o.lockFast(id, mode, class) {
			return kv.Timestamp(t.dep(hash).Load()), nil
		}
	case mode > kv.ShareUpdateExclusive:
		class.Add(1)
		t.moveFast(id, hash)
	}
	o.buf = appendRelation(o.buf[:0], id)
	before := len(o.grants)
	dep, err = o.acquire(ctx, hash, o.buf, uint8(mode), 0, wait)
	if mode > kv.ShareUpdateExclusive {
		if err != nil || len(o.grants) == before {
			class.Add(-1) // not acquired, or already held and counted
		}
		if err == nil && t.opts.Applied != nil {
			dep = max(dep, t.opts.Applied())
		}
	}
	return dep, err
}

func (o *Owner) lockFast(id kv.ObjectID, mode kv.Mode, class *atomic.Int32) bool {
	bit := uint8(1) << mode
	f := &o.fast
	f.Lock()
	defer f.Unlock()
	free := -1
	for i := 0; i < f.used; i++ {
		s := &f.slots[i]
		if s.mask|s.moved == 0 {
			if free < 0 {
				free = i
			}
			continue
		}
		if s.object != id {
			continue
		}
		if (s.mask|s.moved)&bit != 0 {
			s.counts[mode]++
			return true
		}
		if s.moved != 0 || class.Load() != 0 {
			return false
		}
		s.mask |= bit
		s.counts[mode] = 1
		o.logGrant(grant{mode: uint8(mode), slot: int8(i), kind: fastGrant})
		return true
	}
	if free < 0 {
		if f.used == fastSlots {
			return false
		}
		free = f.used
		f.used++
	}
	if class.Load() != 0 {
		return false
	}
	f.slots[free] = slot{object: id, mask: bit}
	f.slots[free].counts[mode] = 1
	o.logGrant(grant{mode: uint8(mode), slot: int8(free), kind: fastGrant})
	return true
}

// moveFast transfers all owners' fast-path locks on a relation to the shared lock table, so that a request for a strong
// lock can see them and wait for them.
func (t *Table) moveFast(id kv.ObjectID, hash uint64) {
	key := appendRelation(make([]byte, 0, 16), id)
	for o := range t.all {
		o.fast.Lock()
		for i := 0; i < o.fast.used; i++ {
			s := &o.fast.slots[i]
			if s.mask == 0 || s.object != id {
				continue
			}
			sh := t.shard(hash)
			sh.Lock()
			obj := sh.find(hash, key)
			if obj == nil {
				obj = sh.make(hash, key)
			}
			for m := uint8(kv.AccessShare); m <= uint8(kv.RowExclusive); m++ {
				if s.mask&(1<<m) != 0 {
					obj.grant(o, m)
				}
			}
			sh.Unlock()
			s.moved |= s.mask
			s.mask = 0
		}
		o.fast.Unlock()
	}
}

// releaseFast releases one mode of the relation lock in the owner's fast-path slot i. If a strong locker has moved the
// lock to the shared table meanwhile, it is released there.
func (o *Owner) releaseFast(i int8, mode uint8, dep kv.Timestamp) {
	f := &o.fast
	f.Lock()
	s := &f.slots[i]
	bit := uint8(1) << mode
	moved := s.moved&bit != 0
	id := s.object
	s.mask &^= bit
	if !moved {
		f.Unlock()
		return
	}
	hash := relationHash(id)
	var buf [16]byte
	key := appendRelation(buf[:0], id)
	sh := o.t.shard(hash)
	o.t.noteDep(hash, dep)
	sh.Lock()
	if obj := sh.find(hash, key); obj != nil {
		// The owner may also have acquired this mode directly in the shared table. If so, release only one count.
		if h := obj.holder(o); h != nil && h.counts[mode] > 1 {
			h.counts[mode]--
		} else {
			sh.revoke(obj, o, mode)
		}
	}
	sh.Unlock()
	s.moved &^= bit
	f.Unlock()
}

// UnlockRelation releases one acquisition of a relation lock before the transaction ends. dep is the commit that the
// next holder must see, as for ReleaseAll.
func (o *Owner) UnlockRelation(id kv.ObjectID, mode kv.Mode, dep kv.Timestamp) {
	if mode <= kv.RowExclusive {
		f := &o.fast
		f.Lock()
		for i := 0; i < f.used; i++ {
			s := &f.slots[i]
			if (s.mask|s.moved)&(1<<mode) == 0 || s.object != id {
				continue
			}
			s.counts[mode]--
			last := s.counts[mode] == 0
			f.Unlock()
			if last {
				o.releaseFast(int8(i), uint8(mode), dep)
				o.kill(func(g grant) bool { return g.kind == fastGrant && g.slot == int8(i) && g.mode == uint8(mode) })
			}
			return
		}
		f.Unlock()
	}
	hash := relationHash(id)
	o.buf = appendRelation(o.buf[:0], id)
	o.unlockOnce(hash, uint8(mode), dep)
}

// unlockOnce decrements the count of a lock, and releases it at zero. It reports whether the lock was held.
func (o *Owner) unlockOnce(hash uint64, mode uint8, dep kv.Timestamp) bool {
	sh := o.t.shard(hash)
	sh.Lock()
	obj := sh.find(hash, o.buf)
	var h *holder
	if obj != nil {
		h = obj.holder(o)
	}
	if h == nil || h.mask&(1<<mode) == 0 {
		sh.Unlock()
		return false
	}
	h.counts[mode]--
	if h.counts[mode] > 0 {
		sh.Unlock()
		return true
	}
	o.t.noteDep(hash, dep)
	if obj.kind() == kv.RelationLock && kv.Mode(mode) > kv.ShareUpdateExclusive {
		o.t.strong[hash%strongSlots].Add(-1)
	}
	if obj.isSessionLevel(mode) {
		delete(o.session, sessionLock{obj, mode})
	} else {
		o.kill(func(g grant) bool { return g.kind == tableGrant && g.obj == obj && g.mode == mode })
	}
	sh.revoke(obj, o, mode)
	sh.Unlock()
	return true
}

func (o *Owner) kill(match func(grant) bool) {
	for i := len(o.grants) - 1; i >= 0; i-- {
		if match(o.grants[i]) {
			o.grants[i] = grant{position: o.grants[i].position}
			break
		}
	}
	o.trim()
}

// trim shortens the owner's list of locks by the entries at its end that have already been released.
func (o *Owner) trim() {
	for n := len(o.grants); n > 0 && o.grants[n-1].kind == deadGrant; n-- {
		o.grants = o.grants[:n-1]
	}
}

// LockAdvisory locks an advisory key for the session or the transaction.
func (o *Owner) LockAdvisory(ctx context.Context, id kv.AdvisoryID, shared, session bool, wait kv.Wait) (kv.Timestamp, error) {
	o.buf = appendAdvisory(o.buf[:0], id)
	return o.acquire(ctx, maphash.Bytes(o.t.seed, o.buf), o.buf, advisoryMode(shared, session), 0, wait)
}

func advisoryMode(shared, session bool) uint8 {
	m := advisoryExclusive
	if shared {
		m = advisoryShared
	}
	if session {
		m += advisorySession
	}
	return m
}

// UnlockAdvisory releases a session-level lock once.
func (o *Owner) UnlockAdvisory(id kv.AdvisoryID, shared bool, dep kv.Timestamp) bool {
	o.buf = appendAdvisory(o.buf[:0], id)
	return o.unlockOnce(maphash.Bytes(o.t.seed, o.buf), advisoryMode(shared, true), dep)
}

// UnlockAllAdvisory releases all session-level locks.
func (o *Owner) UnlockAllAdvisory(dep kv.Timestamp) {
	for l := range o.session {
		o.release(grant{obj: l.obj, mode: l.mode, kind: tableGrant}, dep)
	}
	o.session = nil
}

// keepGrants is the largest capacity of an owner's grant list that is kept for its next transaction.
const keepGrants = 1 << 12

// ReleaseAll releases the transaction's locks. dep is the commit that their next holders must see: the transaction's
// own, or else the newest one that it depends on.
func (o *Owner) ReleaseAll(dep kv.Timestamp) {
	o.RollbackTo(0, dep)
	o.storages, o.owed, o.grown, o.spillFailed = 0, 0, budget.Growth{}, false
	if cap(o.grants) > keepGrants {
		o.grants = nil
	}
	o.xid.Store(0)
	o.txnsEnded.Add(1)
}

// RollbackTo releases the locks acquired after a mark.
func (o *Owner) RollbackTo(mark int, dep kv.Timestamp) {
	o.releasing.Store(true)
	n := len(o.grants)
	for ; n > 0 && o.grants[n-1].position >= mark; n-- {
		o.release(o.grants[n-1], dep)
		o.grants[n-1] = grant{}
	}
	o.grants = o.grants[:n]
	o.releaseSpilled(mark, dep)
	o.releasing.Store(false)
}

// releasingHolder returns a holder of a conflicting mode that is releasing locks, or nil.
func (o *object) releasingHolder(mode uint8) *Owner {
	for _, h := range o.holders {
		if h.mask&conflict[o.kind()][mode] != 0 && h.owner.releasing.Load() {
			return h.owner
		}
	}
	return nil
}

func (o *Owner) release(g grant, dep kv.Timestamp) {
	switch g.kind {
	case fastGrant:
		o.releaseFast(g.slot, g.mode, dep)
	case thinGrant:
		if o.thin--; o.thinKeys != nil {
			o.thinKeys.pop()
		}
		o.t.noteDep(g.hash, dep)
		sh := o.t.shard(g.hash)
		sh.Lock()
		sh.unlockThin(o, g.hash, g.mode)
		sh.Unlock()
	case tableGrant:
		hash := g.obj.hash
		o.t.noteDep(hash, dep)
		if g.obj.kind() == kv.RelationLock && kv.Mode(g.mode) > kv.ShareUpdateExclusive {
			o.t.strong[hash%strongSlots].Add(-1)
		}
		sh := o.t.shard(hash)
		sh.Lock()
		sh.revoke(g.obj, o, g.mode)
		sh.Unlock()
	}
}

// acquire takes a lock in the shared table, waiting as the policy allows, and records it. It returns the commit
// that the new holder must see, as LockRow does. note is a flag to add to the holder's mode mask: the constant writes
// if the row is locked in order to be written, and otherwise 0.
func (o *Owner) acquire(ctx context.Context, hash uint64, key []byte, mode uint8, note uint16, wait kv.Wait) (kv.Timestamp, error) {
	if owed := o.owed; owed > 0 {
		o.owed = 0
		if err := o.grown.Add(owed); err != nil {
			return 0, err
		}
	}
	sh := o.t.shard(hash)
	sh.Lock()
	obj := sh.find(hash, key)
	if wait.Policy == kv.IfWritten {
		if written, err := sh.written(o, obj, hash, key); !written || err != nil {
			sh.Unlock()
			return 0, cmp.Or(err, kv.ErrSkipped)
		}
	}
	if obj == nil && kv.LockKind(key[0]) == kv.RowLock {
		var gained bool
		var err error
		if obj, gained, err = sh.lockThin(o, hash, key, mode, note); obj == nil {
			sh.Unlock()
			if !gained {
				return 0, err
			}
			if o.thinKeys != nil {
				o.thinKeys.push(key)
			}
			o.thin++
			o.storages |= storageBit(key)
			o.logGrant(grant{hash: hash, mode: mode, kind: thinGrant, writing: note != 0})
			return kv.Timestamp(o.t.dep(hash).Load()), nil
		}
	}
	if obj == nil {
		obj = sh.make(hash, key)
	}
	var held uint16
	if h := obj.holder(o); h != nil {
		held = h.mask
		if obj.kind() == kv.RowLock {
			if held>>mode != 0 { // it already holds this mode or a stronger one
				h.mask |= note
				sh.Unlock()
				return 0, nil
			}
		} else if held&(1<<mode) != 0 {
			h.counts[mode]++
			sh.Unlock()
			return 0, nil
		}
	}
	pos, free := obj.queuePosition(o, mode, held)
	if free {
		obj.grant(o, mode)
		if note != 0 {
			obj.holder(o).mask |= note
		}
		sh.Unlock()
	} else {
		switch wait.Policy {
		case kv.NoWait, kv.Skip:
			holder := obj.releasingHolder(mode)
			sh.drop(obj)
			sh.Unlock()
			if holder != nil { // wait for its whole release, which must appear atomic, then retry
				for holder.releasing.Load() {
					runtime.Gosched()
				}
				return o.acquire(ctx, hash, key, mode, note, wait)
			}
			o.owed += objectBytes // the request may have turned the holder's thin lock into an object
			if wait.Policy == kv.Skip {
				return 0, kv.ErrSkipped
			}
			return 0, kv.ErrLockNotAvailable
		}
		each := obj.deadlocksAtOnce(o, mode, held)
		w := &o.wait
		w.mode, w.granted = mode, false
		w.work, w.passable, w.evicted = background.Of(ctx), false, nil
		w.since = o.t.opts.Clock.Now().UnixMilli()
		obj.insert(w, pos)
		sh.Unlock()
		if err := o.await(ctx, sh, obj, wait, each); err != nil {
			return 0, err
		}
		if note != 0 {
			sh.Lock()
			obj.holder(o).mask |= note
			sh.Unlock()
		}
	}
	if obj.isSessionLevel(mode) {
		maputil.Put(&o.session, sessionLock{obj, mode}, struct{}{})
	} else {
		o.logGrant(grant{obj: obj, mode: mode, kind: tableGrant})
	}
	o.owed += objectBytes
	return kv.Timestamp(o.t.dep(hash).Load()), nil
}

// victim counts a deadlock of which the owner is the victim, and returns its error.
func (o *Owner) victim(cycle []kv.LockInfo) error {
	o.t.deadlocks.Add(1)
	o.victims++
	return &kv.DeadlockError{Cycle: cycle}
}

// Deadlocks returns how often the owner has been the victim of a deadlock.
func (o *Owner) Deadlocks() int64 { return o.victims }

// recheckSpacing rate-limits repeated deadlock checks across all waiters, since each check locks all shards. A waiter's
// first check is never delayed.
const recheckSpacing = 2 * time.Millisecond

// await waits until the queued request is granted, and checks for deadlocks at intervals. On a timeout, cancellation or
// deadlock it removes the request from the queue. If sure is true, the caller has already seen that the request
// deadlocks, so the first check is made at once.
func (o *Owner) await(ctx context.Context, sh *shard, obj *object, wait kv.Wait, sure bool) (err error) {
	w := &o.wait
	var tick <-chan time.Time
	ticks, stopTick := 0, func() {}
	nextTick := func() {
		c, stop := o.t.opts.Clock.After(backgroundTick)
		tick, stopTick = c, func() { stop() }
	}
	if w.work != nil {
		w.work.BeginWait(o.t.opts.Clock.Now())
		nextTick()
		defer func() {
			stopTick()
			w.work.EndWait(o.t.opts.Clock.Now(), err == nil)
		}()
	}
	if sure {
		if cycle := o.t.detect(o); cycle != nil {
			return o.victim(cycle)
		}
	}
	var limit <-chan time.Time
	if wait.Timeout > 0 {
		c, stop := o.t.opts.Clock.After(time.Duration(wait.Timeout) * time.Millisecond)
		defer stop()
		limit = c
	}
	defer beginWait(ctx, obj.kind()).End()
	o.t.waiters.Add(1)
	defer o.t.waiters.Add(-1)
	pauses, report := retry.Policy{First: o.deadlockTimeout, Max: deadlockMax}, o.newWaitReport()
	check, stop := o.t.opts.Clock.After(o.deadlockTimeout)
	for checks := 0; ; {
		select {
		case <-w.ch:
			if stop(); w.evicted != nil {
				return o.victim(w.evicted)
			}
			report.send(kv.Acquired)
			return nil
		case <-tick:
			if ticks++; !w.work.Yields() || !o.blocksUser() {
				o.setPassable(sh, !w.work.KeepsTurn && !hasTurn(ticks, wait))
				nextTick()
				continue
			}
			err = kv.ErrLockTimeout
		case <-ctx.Done():
			err = ctx.Err()
		case <-limit:
			err = kv.ErrLockTimeout
		case <-check:
			report.capture(sh, obj)
			cycle := o.t.detect(o)
			if cycle == nil {
				report.send(kv.StillWaiting)
				checks++
				check, stop = o.t.opts.Clock.After(max(pauses.Limit(checks), time.Duration(o.t.waiters.Load())*recheckSpacing))
				continue
			}
			report.send(kv.Deadlocked)
			return o.victim(cycle)
		}
		stop()
		sh.Lock()
		if w.granted {
			sh.Unlock()
			if <-w.ch; w.evicted != nil {
				return o.victim(w.evicted)
			}
			return nil
		}
		obj.remove(w)
		obj.wake()
		sh.drop(obj)
		sh.Unlock()
		return err
	}
}
