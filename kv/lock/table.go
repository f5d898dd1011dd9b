// Package lock is the lock manager: row, relation and advisory locks, wait queues and deadlock detection. It also has
// the conflict tracking of SERIALIZABLE transactions (Serials).
//
// One Table serves a node. It is a sharded hash table of lock objects, each with its holders and a FIFO queue. A
// session has one Owner, used by one goroutine at a time. Two optimizations avoid objects:
//
//   - As on PostgreSQL's fast path, the three weak relation modes are kept in the owner's own slots while no strong
//     mode is held or wanted in the relation's hash class. A strong locker counts itself in, then moves these locks to
//     the table.
//   - An uncontended row lock is only a hash in a compact table (thin.go), and may be spilled to disk (spill.go).
//
// Invariants:
//
//	L1  Two owners never hold conflicting modes of one object.
//	L2  A waiter is passed only by requests that do not conflict with it, or whose owner already holds a mode that it
//	    waits for. As in PostgreSQL, a waiter for a row is also passed by requests that conflict with no holder, so a
//	    foreign key check does not queue behind a waiting DELETE. Background work is passed between its turns
//	    (background.go).
//	L3  An owner that takes over a lock from a committed transaction learns a timestamp at or above that commit, its
//	    dependency. A later timestamp is always safe.
//	L4  Lock order: Owner.fast < shards in index order < Table.owners. Nothing waits under any of them, and nothing
//	    outside the package is called, except to read a spill.
package lock

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/background"
	"datapunk/internal/clock"
	"datapunk/kv"
)

const (
	shardCount    = 64
	depSlots      = 1 << 14
	strongSlots   = 1 << 10
	fastSlots     = 16
	freePerShard  = 256
	softTries     = 16
	deadlockAfter = 50 * time.Millisecond
	deadlockMax   = time.Second
)

// Options configures a Table.
type Options struct {
	Clock clock.Clock
	// Applied returns the timestamp of the newest applied commit. A transaction that acquires a strong relation lock
	// must see all commits up to it, since holders of fast-path locks leave no commit timestamp behind.
	Applied func() kv.Timestamp
	// DeadlockAfter is how long a waiter waits before it looks for a cycle.
	DeadlockAfter time.Duration
	// Named makes owners keep the full key of every row lock, instead of only its hash. PREPARE TRANSACTION needs the
	// keys to store the locks (see AppendLocks).
	Named bool
	// NewFile creates a spill file for an owner that has MaxThin (at least 1) row locks in memory. If it is nil, locks
	// are never spilled.
	NewFile func() (File, error)
	MaxThin int
}

// Table is the lock table of a node.
type Table struct {
	opts      Options
	seed      maphash.Seed
	shards    [shardCount]shard
	deps      [depSlots]atomic.Uint64
	strong    [strongSlots]atomic.Int32
	deadlocks atomic.Int64
	owners    struct {
		sync.Mutex
		byIndex atomic.Pointer[[]*atomic.Pointer[Owner]]
		free    []uint32 // unused indexes
	}
	waiters atomic.Int64
	spills  struct {
		sync.Mutex
		list atomic.Pointer[[]*lockSpill] // of all owners, nil if there is none
	}
}

type shard struct {
	sync.Mutex
	objects map[uint64]*object
	thin    thinTable // row locks that have no object
	free    []*object
	_       [24]byte
}

// object is a lock table entry, with its holders and wait queue.
type object struct {
	hash    uint64
	next    *object // next object in the hash chain
	key     []byte  // a kv.LockKind byte, then the object's identity
	queue   []*waiter
	holders []holder
	one     [1]holder
}

type holder struct {
	owner   *Owner
	mask    uint16     // bit m is set if it holds mode m; bit 0 is set if it writes the row
	spilled uint16     // the modes of mask that the owner has spilled
	counts  *[9]uint32 // for relation and advisory locks, how often each mode is held
}

// objectBytes approximates the memory of an object, including its key, its map entry and one grant.
const objectBytes = 256

// writes is the bit in a row lock's mode mask which says that the holder locked the row in order to write it
// (kv.Writing). It stays set until the holder has released all its modes.
const writes = 1

type waiter struct {
	owner   *Owner
	obj     *object // nil if not waiting
	mode    uint8
	granted bool // ch has been signalled: the lock is granted, or the waiter is a deadlock victim
	since   int64
	ch      chan struct{}

	work     *background.Work // nil for a user's request
	passable bool             // later requests may overtake it; set for background work between its turns
	evicted  []kv.LockInfo    // the deadlock cycle, if another owner chose this waiter as the victim
}

// conflict[kind][m] is the mask of modes that conflict with m. Row strengths are numbered from 1. The advisory modes
// are transaction-level shared and exclusive, then session-level shared and exclusive.
var conflict = buildConflicts()

func buildConflicts() (c [3][9]uint16) {
	for a := kv.KeyShare; a <= kv.Exclusive; a++ {
		for b := kv.KeyShare; b <= kv.Exclusive; b++ {
			if a.Conflicts(b) {
				c[kv.RowLock][a+1] |= 1 << (b + 1)
			}
		}
	}
	for a := kv.AccessShare; a <= kv.AccessExclusive; a++ {
		for b := kv.AccessShare; b <= kv.AccessExclusive; b++ {
			if a.Conflicts(b) {
				c[kv.RelationLock][a] |= 1 << b
			}
		}
	}
	for a := advisoryShared; a <= advisoryExclusive+advisorySession; a++ {
		for b := advisoryShared; b <= advisoryExclusive+advisorySession; b++ {
			if isExclusive(a) || isExclusive(b) {
				c[kv.AdvisoryLock][a] |= 1 << b
			}
		}
	}
	return c
}

const (
	advisoryShared    uint8 = 1
	advisoryExclusive uint8 = 2
	advisorySession   uint8 = 2 // added to an advisory mode for a session-level lock
)

func isExclusive(m uint8) bool { return m == 2 || m == 4 }

// NewTable returns an empty table.
func NewTable(o Options) *Table {
	o.DeadlockAfter = cmp.Or(o.DeadlockAfter, deadlockAfter)
	t := &Table{opts: o, seed: maphash.MakeSeed()}
	for i := range t.shards {
		t.shards[i].objects = map[uint64]*object{}
	}
	t.owners.byIndex.Store(&[]*atomic.Pointer[Owner]{})
	return t
}

// all iterates over the owners.
func (t *Table) all(yield func(*Owner) bool) {
	for _, index := range *t.owners.byIndex.Load() {
		if o := index.Load(); o != nil && !yield(o) {
			return
		}
	}
}

// Deadlocks returns the number of deadlock victims so far.
func (t *Table) Deadlocks() int64 { return t.deadlocks.Load() }

func (t *Table) shard(hash uint64) *shard { return &t.shards[hash%shardCount] }

func (t *Table) dep(hash uint64) *atomic.Uint64 { return &t.deps[hash/shardCount%depSlots] }

func (t *Table) noteDep(hash uint64, ts kv.Timestamp) {
	if ts == 0 {
		return
	}
	d := t.dep(hash)
	for {
		old := d.Load()
		if old >= uint64(ts) || d.CompareAndSwap(old, uint64(ts)) {
			return
		}
	}
}

func (s *shard) find(hash uint64, key []byte) *object {
	for o := s.objects[hash]; o != nil; o = o.next {
		if bytes.Equal(o.key, key) {
			return o
		}
	}
	return nil
}

func (s *shard) make(hash uint64, key []byte) *object {
	var o *object
	if n := len(s.free); n > 0 {
		o = s.free[n-1]
		s.free = s.free[:n-1]
	} else {
		o = &object{}
	}
	o.hash = hash
	o.key = append(o.key[:0], key...)
	o.holders = o.one[:0]
	o.next = s.objects[hash]
	s.objects[hash] = o
	return o
}

// drop removes an object that nobody holds or awaits.
func (s *shard) drop(o *object) {
	if len(o.holders) > 0 || len(o.queue) > 0 {
		return
	}
	if first := s.objects[o.hash]; first == o {
		if o.next == nil {
			delete(s.objects, o.hash)
		} else {
			s.objects[o.hash] = o.next
		}
	} else {
		for p := first; p != nil; p = p.next {
			if p.next == o {
				p.next = o.next
				break
			}
		}
	}
	o.next = nil
	if len(s.free) < freePerShard {
		o.holders, o.one[0] = nil, holder{}
		s.free = append(s.free, o)
	}
}

func (o *object) kind() kv.LockKind { return kv.LockKind(o.key[0]) }

func (o *object) holder(w *Owner) *holder {
	for i := range o.holders {
		if o.holders[i].owner == w {
			return &o.holders[i]
		}
	}
	return nil
}

// othersConflict reports whether another owner holds a conflicting mode.
func (o *object) othersConflict(w *Owner, mode uint8) bool {
	c := conflict[o.kind()][mode]
	for i := range o.holders {
		if o.holders[i].owner != w && o.holders[i].mask&c != 0 {
			return true
		}
	}
	return false
}

func (o *object) grant(w *Owner, mode uint8) {
	h := o.holder(w)
	if h == nil {
		if o.holders = append(o.holders, holder{owner: w}); len(o.holders) > len(o.one) {
			o.one[0] = holder{} // the slice has outgrown o.one, whose stale copy would keep an Owner alive
		}
		h = &o.holders[len(o.holders)-1]
	}
	h.mask |= 1 << mode
	if o.kind() != kv.RowLock {
		if h.counts == nil {
			h.counts = &[9]uint32{}
		}
		h.counts[mode]++
	}
}

// revoke releases w's hold on lock object o in the given mode, however often it was acquired, and grants the lock to
// the waiters that can now proceed. The mode stays held if w also has it in its spill file.
func (s *shard) revoke(o *object, w *Owner, mode uint8) {
	for i := range o.holders {
		h := &o.holders[i]
		if h.owner != w {
			continue
		}
		h.mask &^= 1 << mode &^ h.spilled
		if h.counts != nil {
			h.counts[mode] = 0
		}
		if h.mask&^writes == 0 {
			o.leave(i)
		}
		break
	}
	o.wake()
	s.drop(o)
}

// leave removes holder i, which holds no mode any more.
func (o *object) leave(i int) {
	last := len(o.holders) - 1
	o.holders[i] = o.holders[last]
	o.holders[last] = holder{}
	o.holders = o.holders[:last]
}

// wake grants, in queue order, the requests that conflict neither with a holder nor with a waiter that stays ahead.
func (o *object) wake() {
	var ahead uint16
	kept := o.queue[:0]
	for _, w := range o.queue {
		if conflict[o.kind()][w.mode]&ahead == 0 && !o.othersConflict(w.owner, w.mode) {
			o.grant(w.owner, w.mode)
			w.granted, w.obj = true, nil
			w.ch <- struct{}{}
			continue
		}
		if !w.passable {
			ahead |= 1 << w.mode
		}
		kept = append(kept, w)
	}
	clear(o.queue[len(kept):])
	o.queue = kept
}

// queuePosition returns where w's request for mode belongs in the wait queue, and whether it can be granted at once.
// held is the mask of the modes that w already holds. As in PostgreSQL, the request goes ahead of the first waiter that
// these modes block, which avoids a deadlock.
func (o *object) queuePosition(w *Owner, mode uint8, held uint16) (pos int, free bool) {
	c := &conflict[o.kind()]
	var ahead uint16
	pos = len(o.queue)
	for i, q := range o.queue {
		if held != 0 && c[q.mode]&held != 0 {
			pos = i
			break
		}
		if !q.passable {
			ahead |= 1 << q.mode
		}
	}
	if o.kind() == kv.RowLock {
		ahead = 0
	}
	return pos, c[mode]&ahead == 0 && !o.othersConflict(w, mode)
}

// deadlocksAtOnce detects a lock upgrade deadlock: w holds some modes and requests another, and it and a queued waiter
// would block each other.
func (o *object) deadlocksAtOnce(w *Owner, mode uint8, held uint16) bool {
	c := &conflict[o.kind()]
	for _, q := range o.queue {
		if c[q.mode]&held != 0 {
			if h := o.holder(q.owner); h != nil && h.mask&c[mode] != 0 {
				return true
			}
		}
	}
	return false
}

func (o *object) remove(w *waiter) {
	if i := slices.Index(o.queue, w); i >= 0 {
		o.queue = slices.Delete(o.queue, i, i+1)
	}
	w.obj = nil
}

func (o *object) insert(w *waiter, pos int) {
	o.queue = append(o.queue, nil)
	copy(o.queue[pos+1:], o.queue[pos:])
	o.queue[pos] = w
	w.obj = o
}

func mix(a, b, c uint64) uint64 {
	h := a*0x9e3779b97f4a7c15 ^ b*0xc2b2ae3d27d4eb4f ^ c*0x165667b19e3779f9
	h ^= h >> 29
	h *= 0xbf58476d1ce4e5b9
	return h ^ h>>32
}

func relationHash(id kv.ObjectID) uint64 {
	return mix(uint64(id.Database), uint64(id.Class), uint64(id.Object)+1)
}

func appendRelation(dst []byte, id kv.ObjectID) []byte {
	dst = append(dst, byte(kv.RelationLock))
	dst = binary.BigEndian.AppendUint32(dst, id.Database)
	dst = binary.BigEndian.AppendUint32(dst, id.Class)
	return binary.BigEndian.AppendUint32(dst, id.Object)
}

// relationOf decodes a key written by appendRelation.
func relationOf(key []byte) kv.ObjectID {
	return kv.ObjectID{
		Database: binary.BigEndian.Uint32(key[1:]),
		Class:    binary.BigEndian.Uint32(key[5:]),
		Object:   binary.BigEndian.Uint32(key[9:]),
	}
}

func appendAdvisory(dst []byte, id kv.AdvisoryID) []byte {
	dst = append(dst, byte(kv.AdvisoryLock))
	dst = binary.BigEndian.AppendUint32(dst, id.Database)
	dst = binary.BigEndian.AppendUint64(dst, uint64(id.Key))
	if id.Pair {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// describe fills in the fields of info that identify the locked object and the given mode, for pg_locks and deadlock
// reports.
func (o *object) describe(info *kv.LockInfo, mode uint8) {
	info.Kind = o.kind()
	switch info.Kind {
	case kv.RowLock:
		info.Key = bytes.Clone(o.key[1:])
		info.Strength = kv.Strength(mode - 1)
	case kv.RelationLock:
		info.Object = relationOf(o.key)
		info.Mode = kv.Mode(mode)
	case kv.AdvisoryLock:
		info.Advisory = kv.AdvisoryID{
			Database: binary.BigEndian.Uint32(o.key[1:]),
			Key:      int64(binary.BigEndian.Uint64(o.key[5:])),
			Pair:     o.key[13] == 1,
		}
		info.Mode = kv.ShareMode
		if isExclusive(mode) {
			info.Mode = kv.ExclusiveMode
		}
	}
}
