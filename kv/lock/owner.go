package lock

import (
	"cmp"
	"context"
	"hash/maphash"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/background"
	"datapunk/internal/room"
	"datapunk/kv"
)

// Owner is what holds locks: a session, and in it at most one transaction.
type Owner struct {
	t    *Table
	id   atomic.Uint64 // of the session
	seat uint32        // in Table.owners
	xid  atomic.Uint64

	grants     []grant // of the transaction, in order, but for those on shelves
	session    []grant // session-level advisory locks
	position   int     // of the next grant
	lastRow    int     // the position before the last LockRow
	thin       int     // how many of grants are thin
	upgraded   bool    // one of these was locked again with kv.Writing
	storages   uint64  // has the storageBit of each of these
	shelves    []*shelf
	unshelved  bool          // a shelf could not be made, so the transaction keeps as many thin grants as it may
	grown      room.Growing  // by objects, which stay in memory
	owed       int           // bytes that grown has not been told of
	names      *names        // of thin grants, nil if they are not kept
	patience   time.Duration // before it looks for a deadlock
	victims    int64         // how often it was a deadlock's victim
	onLongWait func(kv.LongWait)
	buf        []byte
	wait       waiter
	reads      func() kv.Timestamp // the oldest snapshot it reads, 0 for none
	era        atomic.Uint64       // transactions that have ended
	outwaits   atomic.Pointer[outwaiting]
	releasing  atomic.Bool // during RollbackTo

	fast struct {
		sync.Mutex
		slots [fastSlots]slot
		used  int // slots from here on were never used
	}
	_ [64]byte
}

// grant is one entry of the log of what was gained. A fast grant names a slot, a thin
// one a hash; a dead one was given back early.
type grant struct {
	obj      *object
	hash     uint64
	position int
	mode     uint8
	slot     int8
	kind     grantKind
	writing  bool // a thin one was taken with kv.Writing
}

type grantKind uint8

const (
	deadGrant grantKind = iota
	tableGrant
	fastGrant
	thinGrant
)

// slot is a relation lock on the fast path, or one that was moved to the table.
type slot struct {
	object kv.ObjectID
	mask   uint8 // weak modes held here
	moved  uint8 // weak modes held in the table since someone moved them
	counts [4]uint32
}

// NewOwner adds an owner; reads tells the oldest snapshot that it reads now, 0 for none.
func (t *Table) NewOwner(id kv.SessionID, reads func() kv.Timestamp) *Owner {
	o := &Owner{t: t, reads: reads}
	o.id.Store(uint64(id))
	if t.opts.Named {
		o.names = &names{}
	}
	o.wait.owner = o
	o.SetPatience(0)
	o.wait.ch = make(chan struct{}, 1)
	t.owners.Lock()
	defer t.owners.Unlock()
	seats := *t.owners.seats.Load()
	if n := len(t.owners.free); n > 0 {
		o.seat, t.owners.free = t.owners.free[n-1], t.owners.free[:n-1]
	} else {
		o.seat, seats = uint32(len(seats)), append(seats, new(atomic.Pointer[Owner])) // readers do not look beyond their length
		t.owners.seats.Store(&seats)
	}
	seats[o.seat].Store(o)
	return o
}

// ID is the session, or what stands for it of a prepared transaction.
func (o *Owner) ID() kv.SessionID { return kv.SessionID(o.id.Load()) }

// Close releases everything and removes the owner.
func (o *Owner) Close(dep kv.Timestamp) {
	o.ReleaseAll(dep)
	o.UnlockAllAdvisory(dep)
	t := o.t
	t.owners.Lock()
	defer t.owners.Unlock()
	if (*t.owners.seats.Load())[o.seat].CompareAndSwap(o, nil) {
		t.owners.free = append(t.owners.free, o.seat)
	}
}

// SetPatience says after how many ms of waiting it looks for a deadlock; 0: as Options do.
func (o *Owner) SetPatience(ms int64) {
	if o.patience = time.Duration(ms) * time.Millisecond; ms == 0 {
		o.patience = o.t.opts.DeadlockAfter
	}
}

// SetXID names the transaction in reports.
func (o *Owner) SetXID(x kv.XID) { o.xid.Store(uint64(x)) }

// Mark is a position for RollbackTo.
func (o *Owner) Mark() int { return o.position }

// gain adds a grant to a log.
func (o *Owner) gain(log *[]grant, g grant) {
	g.position = o.position
	o.position++
	*log = append(*log, g)
}

// LockRow locks a key; dep is L3's timestamp, 0 if there is none.
func (o *Owner) LockRow(ctx context.Context, key []byte, strength kv.Strength, wait kv.Wait) (dep kv.Timestamp, err error) {
	if o.crowded() {
		if err := o.shelve(); err != nil && o.thin >= o.t.opts.MaxThin {
			return 0, err
		} else if err != nil {
			o.unshelved = true
		}
	}
	o.lastRow = o.position
	o.buf = append(append(o.buf[:0], byte(kv.RowLock)), key...)
	note := uint16(strength/kv.Writing) * writes
	return o.acquire(ctx, maphash.Bytes(o.t.seed, o.buf), o.buf, uint8(strength%kv.Writing)+1, note, wait, &o.grants)
}

// UnlockLast gives back what the last LockRow gained. Nothing else was locked since.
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
	dep, err = o.acquire(ctx, hash, o.buf, uint8(mode), 0, wait, &o.grants)
	if mode > kv.ShareUpdateExclusive {
		if err != nil || len(o.grants) == before {
			class.Add(-1) // not gained, or held already and counted then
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
		o.gain(&o.grants, grant{mode: uint8(mode), slot: int8(i), kind: fastGrant})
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
	o.gain(&o.grants, grant{mode: uint8(mode), slot: int8(free), kind: fastGrant})
	return true
}

// moveFast moves every owner's fast locks on the object to the table.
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

// releaseFast gives a fast grant back, wherever it is now.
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
		// An earlier grant in the table may hold the mode as well.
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

// UnlockRelation gives one grant back.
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
	o.giveBack(hash, uint8(mode), dep, &o.grants)
	o.trim()
}

// giveBack takes one off a count and releases at zero.
func (o *Owner) giveBack(hash uint64, mode uint8, dep kv.Timestamp, log *[]grant) bool {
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
	for i := len(*log) - 1; i >= 0; i-- {
		if g := &(*log)[i]; g.kind == tableGrant && g.obj == obj && g.mode == mode {
			*g = grant{position: g.position}
			break
		}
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

// trim forgets dead grants at the end.
func (o *Owner) trim() {
	for n := len(o.grants); n > 0 && o.grants[n-1].kind == deadGrant; n-- {
		o.grants = o.grants[:n-1]
	}
}

// LockAdvisory locks an advisory key for the session or the transaction.
func (o *Owner) LockAdvisory(ctx context.Context, id kv.AdvisoryID, shared, session bool, wait kv.Wait) (kv.Timestamp, error) {
	o.buf = appendAdvisory(o.buf[:0], id)
	log := &o.grants
	if session {
		log = &o.session
	}
	return o.acquire(ctx, maphash.Bytes(o.t.seed, o.buf), o.buf, advisoryMode(shared, session), 0, wait, log)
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

// UnlockAdvisory gives one session-level lock back.
func (o *Owner) UnlockAdvisory(id kv.AdvisoryID, shared bool, dep kv.Timestamp) bool {
	o.buf = appendAdvisory(o.buf[:0], id)
	ok := o.giveBack(maphash.Bytes(o.t.seed, o.buf), advisoryMode(shared, true), dep, &o.session)
	o.session = slices.DeleteFunc(o.session, func(g grant) bool { return g.kind == deadGrant })
	return ok
}

// UnlockAllAdvisory gives all session-level locks back.
func (o *Owner) UnlockAllAdvisory(dep kv.Timestamp) {
	for _, g := range o.session {
		o.release(g, dep)
	}
	o.session = o.session[:0]
}

// keepGrants is for how many grants a transaction leaves room to the next one.
const keepGrants = 1 << 12

// ReleaseAll ends the transaction's locks; dep is its commit's timestamp, or
// what it depended on itself.
func (o *Owner) ReleaseAll(dep kv.Timestamp) {
	o.RollbackTo(0, dep)
	o.storages, o.owed, o.grown, o.unshelved = 0, 0, room.Growing{}, false
	if cap(o.grants) > keepGrants {
		o.grants = nil
	}
	o.xid.Store(0)
	o.era.Add(1)
}

// RollbackTo releases what was gained after a mark.
func (o *Owner) RollbackTo(mark int, dep kv.Timestamp) {
	o.releasing.Store(true)
	n := len(o.grants)
	for ; n > 0 && o.grants[n-1].position >= mark; n-- {
		o.release(o.grants[n-1], dep)
		o.grants[n-1] = grant{}
	}
	o.grants = o.grants[:n]
	o.unshelve(mark, dep)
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
		if o.thin--; o.names != nil {
			o.names.pop()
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

// acquire is the whole of locking in the table. note is writes, or nothing.
func (o *Owner) acquire(ctx context.Context, hash uint64, key []byte, mode uint8, note uint16, wait kv.Wait, log *[]grant) (kv.Timestamp, error) {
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
			if o.names != nil {
				o.names.push(key)
			}
			o.thin++
			o.storages |= storageBit(key)
			o.gain(log, grant{hash: hash, mode: mode, kind: thinGrant, writing: note != 0})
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
			if held>>mode != 0 { // as strong, or stronger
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
	pos, free := obj.place(o, mode, held)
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
			if holder != nil { // Locks are released one by one, which must appear atomic.
				for holder.releasing.Load() {
					runtime.Gosched()
				}
				return o.acquire(ctx, hash, key, mode, note, wait, log)
			}
			o.owed += objectBytes // the object stays with its holder
			if wait.Policy == kv.Skip {
				return 0, kv.ErrSkipped
			}
			return 0, kv.ErrLockNotAvailable
		}
		each := obj.each(o, mode, held)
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
	o.gain(log, grant{obj: obj, mode: mode, kind: tableGrant})
	o.owed += objectBytes
	return kv.Timestamp(o.t.dep(hash).Load()), nil
}

// victim ends a deadlock that the owner is part of.
func (o *Owner) victim(cycle []kv.LockInfo) error {
	o.t.deadlocks.Add(1)
	o.victims++
	return &kv.DeadlockError{Cycle: cycle}
}

// Deadlocks is how many the owner has ended by its errors.
func (o *Owner) Deadlocks() int64 { return o.victims }

// recheckSpacing bounds the rate of repeated deadlock checks among all waiters, since each locks all shards. The first check of the
// waiter that closes a cycle is not delayed.
const recheckSpacing = 2 * time.Millisecond

// await waits until granted, or leaves the queue; with sure there is a deadlock already.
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
	pause, told := o.patience, o.telling()
	check, stop := o.t.opts.Clock.After(pause)
	for {
		select {
		case <-w.ch:
			if stop(); w.evicted != nil {
				return o.victim(w.evicted)
			}
			told.say(kv.Acquired)
			return nil
		case <-tick:
			if ticks++; !w.work.Yields() || !o.blocksUser() {
				o.setPassable(sh, !hasTurn(ticks, wait))
				nextTick()
				continue
			}
			err = kv.ErrLockTimeout
		case <-ctx.Done():
			err = ctx.Err()
		case <-limit:
			err = kv.ErrLockTimeout
		case <-check:
			told.look(sh, obj)
			cycle := o.t.detect(o)
			if cycle == nil {
				told.say(kv.StillWaiting)
				pause = min(2*pause, deadlockMax)
				check, stop = o.t.opts.Clock.After(max(pause, time.Duration(o.t.waiters.Load())*recheckSpacing))
				continue
			}
			told.say(kv.Deadlocked)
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
