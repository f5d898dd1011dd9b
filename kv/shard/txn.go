package shard

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"datapunk/internal/meter"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
	"datapunk/kv/shard/placement"
	"datapunk/kv/txn"
)

// Session implements kv.Session.
type Session struct {
	kv.Session
	// Database is the OID of the session's database, or 0. If that database has distributed tables, the session's
	// transactions take snapshots that cover all Raft groups.
	Database    uint32
	statement   *context.Context // the running statement's context, see UseContext
	lockTimeout *int64
	grace       gracePeriod
	resumed     bool // the next Begin returns the transaction of Resume
	confinement confinement

	txn Txn
}

// SetMeter implements meter.Source for the work in the meta group.
func (s *Session) SetMeter(m *meter.Meter) {
	if source, ok := s.Session.(meter.Source); ok {
		source.SetMeter(m)
	}
}

// KeepsUserWaiting implements kv.Yielder for the locks in the meta group.
func (s *Session) KeepsUserWaiting() bool { return s.Session.(kv.Yielder).KeepsUserWaiting() }

// NewSession implements kv.DB. The result is a *Session.
func (db *DB) NewSession() kv.Session {
	s := &Session{Session: db.store.NewSession()}
	s.txn.db, s.txn.session = db, s
	return s
}

// Begin implements kv.Session. The result is a *Txn.
func (s *Session) Begin(o kv.TxnOptions) kv.Txn {
	t := &s.txn
	if s.resumed {
		s.resumed = false
		return t
	}
	if local := s.Session.Begin(o); local != t.Txn {
		t.Txn, t.local = local, local.(txn.Participant)
	}
	m := t.db.Placement()
	if !m.Empty() && !t.db.Leads() {
		t.earlier = m
	}
	if c := &s.confinement; c.scope != 0 && m.Has(c.database) {
		s.Confine(c.database, 0)
	}
	return t
}

// Close implements kv.Session.
func (s *Session) Close() {
	if s.txn.Txn != nil {
		s.txn.Rollback()
	}
	s.grace.close()
	s.Session.Close()
}

// Txn implements kv.Txn across all Raft groups, as the transaction's coordinator. It embeds a transaction in the node's
// own replica of the meta group, and has a branch in each other group that it uses.
type Txn struct {
	kv.Txn
	local   txn.Participant // the embedded Txn, as a participant
	db      *DB
	session *Session
	txnState
}

// txnState is the part of a Txn that is reset to zero after each transaction.
type txnState struct {
	id       commit.TxnID
	branches []*branch
	failure  error // deferred error from a method that cannot return one
	marks    int   // number of savepoints so far
	handles  int   // the number of views and scanners so far

	// remote is set if the meta leader is on another node. Writes and row locks in the meta group then go through a
	// branch too, as in any other group.
	remote bool
	token  uint64 // identifies the lease under which it took its relation locks
	xid    kv.XID
	values uint32

	xidBound   bool // its XID ends with its participant in the meta group
	progress   *kv.Progress
	progressAt kv.Timestamp
	// keyLocks lists the key partitions of reference tables that it has locked for foreign key checks. recalledKeys
	// lists those from which it has removed a key, after waiting for such checks.
	keyLocks, recalledKeys []marked[kv.ObjectID]
	recalledRemotely       bool // it removed reference table keys before it moved to this node

	unfenced []kv.GroupID // groups that it must not use: a new meta leader has not reached them

	scope  Scope
	viewed bool // the transaction-level snapshot has been taken
	// earlier is the placement map as of the transaction's snapshot or start, or nil. It routes reads of distributed
	// storages that were dropped since, which would otherwise appear empty.
	earlier     *placement.Map
	snapshot    *Snapshot // set above READ COMMITTED
	borrowed    bool      // another transaction holds the locks
	views       []*view
	restriction *restriction
	loan        *Loan  // set in a worker that acts for another transaction
	lentValues  uint32 // number of large-value IDs that its workers have allocated
	// metaWrites lists the storages that the transaction has written on a remote meta leader. They must be read there
	// too, since the local replica lacks the uncommitted writes.
	metaWrites []kv.StorageID
	shadowed   []commit.Claim // buckets that it wrote after they had moved since its snapshot
	beforeMove struct {
		at        kv.Timestamp
		placement *placement.Map
	}

	strongLocks   strongLocks
	prelocks      prelocks
	intent        lockIntent
	lockedLocally bool    // it has a row lock in its own store
	lastLocked    *branch // nil for the local store
	lastWritten   target
	mirror        mirror

	cancelled context.Context // see Cancelled

	defines  databases // whose catalogs it has written
	drops    bool      // it has dropped a storage of an earlier transaction
	edits    []marked[placement.Edit]
	base     *placement.Map // the committed map from which edited was made
	edited   *placement.Map
	storages []kv.StorageID         // storages created by the transaction
	dropped  []marked[kv.StorageID] // placed storages dropped by the transaction
}

// marked is a value that a rollback to a savepoint must undo. mark is the number of the last savepoint before the value
// was added; a rollback to that savepoint or an earlier one removes it.
type marked[T any] struct {
	value T
	mark  int
}

func before[T any](list []marked[T], mark int) []marked[T] {
	return slices.DeleteFunc(list, func(m marked[T]) bool { return m.mark >= mark })
}

// Of unwraps t until it finds a *Txn of this package. It returns nil if there is none.
func Of(t kv.Txn) *Txn {
	found, _ := kv.As[*Txn](t)
	return found
}

// DB returns the transaction's database.
func (t *Txn) DB() *DB { return t.db }

// plain reports whether the transaction needs no routing, because nothing is distributed and it works only in the
// node's own store.
func (t *Txn) plain() bool {
	return !t.remote && len(t.edits) == 0 && t.snapshot == nil && t.earlier == nil && t.db.Placement().Empty()
}

func (t *Txn) owner() owner { return owner{t.db.node.origin, t.session.ID()} }

func storageOf(key []byte) kv.StorageID {
	if len(key) < kv.StorageLen {
		return 0
	}
	return kv.StorageID(binary.BigEndian.Uint32(key))
}

// branch returns the transaction's ordinary branch in a group.
func (t *Txn) branch(group kv.GroupID) *branch { return t.branchAs(group, role{}) }

func (t *Txn) branchAs(group kv.GroupID, r role) *branch {
	for _, b := range t.branches {
		if b.group == group && b.role == r {
			return b
		}
	}
	n := t.db.node
	if len(t.branches) == 0 {
		t.id = commit.TxnID{Origin: n.origin, Sequence: n.sequence.Add(1)}
	}
	b := &branch{t: t, group: group, role: r, id: t.id}
	if b.sharesTxn = b.inMeta() && !t.remote && t.db.Leads(); r != (role{}) {
		b.id.Sequence = n.sequence.Add(1)
	}
	t.branches = append(t.branches, b)
	return b
}

// LockRow implements kv.Txn.
func (t *Txn) LockRow(ctx context.Context, key []byte, strength kv.Strength, w kv.Wait) error {
	if t.prelocks.covers(key, strength) {
		return nil
	}
	if t.lastLocked = nil; !t.plain() {
		err := t.reroute(ctx, func() error {
			at, err := t.locate(ctx, key)
			if t.lastLocked = at.branch; err != nil || at.branch == nil {
				return err
			}
			return at.branch.lockRow(ctx, key, strength, w)
		})
		if err != nil || t.lastLocked != nil {
			return err
		}
	}
	t.lockedLocally = true
	return t.Txn.LockRow(ctx, key, strength, w)
}

// UnlockLast implements kv.Txn.
func (t *Txn) UnlockLast() {
	switch {
	case t.prelocks.last: // a prelock is held until the transaction ends
	case t.lastLocked == nil:
		t.Txn.UnlockLast()
	default:
		_, _ = t.lastLocked.call(t.lenient(), &operation{kind: opUnlockLast}) // the branch records any error
	}
}

// Latest implements kv.Txn.
func (t *Txn) Latest(ctx context.Context, key []byte) (latest kv.Latest, err error) {
	if t.plain() {
		return t.Txn.Latest(ctx, key)
	} else if latest, held := t.prelocks.latest(key); held {
		return latest, nil
	}
	var at target
	err = t.reroute(ctx, func() (err error) {
		if at, err = t.locate(ctx, key); err != nil {
			return err
		} else if at.branch != nil {
			latest, err = at.branch.latest(ctx, key, at.bucket)
		} else {
			latest, err = t.Txn.Latest(ctx, key)
		}
		return err
	})
	if err != nil {
		return kv.Latest{}, err
	}
	return t.latestAcrossMoves(ctx, at, key, latest)
}

// MovedSince implements kv.MoveTracker. It knows only of the commits in this node's store.
func (t *Txn) MovedSince(snapshot kv.Timestamp) bool {
	local, ok := t.Txn.(kv.MoveTracker)
	return !ok || !t.plain() || local.MovedSince(snapshot)
}

// WaitVisible implements kv.Txn.
func (t *Txn) WaitVisible(ctx context.Context) error {
	for _, b := range t.branches {
		if err := b.waitVisible(ctx); err != nil {
			return err
		}
	}
	return t.Txn.WaitVisible(ctx)
}

func (b *branch) waitVisible(ctx context.Context) (err error) {
	if b.undurable {
		_, err = b.call(ctx, &operation{kind: opWaitVisible})
	}
	return err
}

// Savepoint implements kv.Txn. Participants create their savepoints lazily, at their next operation.
func (t *Txn) Savepoint() kv.Savepoint {
	t.marks++
	s := t.Txn.Savepoint()
	s.Mark = t.marks
	return s
}

// RollbackTo implements kv.Txn.
func (t *Txn) RollbackTo(s kv.Savepoint) error {
	for _, b := range t.branches {
		if b.mark >= s.Mark && b.opened() {
			if _, err := b.call(t.lenient(), &operation{kind: opRollbackTo, number: uint64(s.Mark)}); err != nil {
				t.failure = cmp.Or(t.failure, b.failure, err)
				t.abandonBranches()
			}
		}
	}
	t.cancelled = nil
	t.edits, t.base = before(t.edits, s.Mark), nil
	t.mirror.known = t.mirror.known && t.mirror.databases.mark < s.Mark // slotsLock is released
	t.dropped, t.prelocks = before(t.dropped, s.Mark), t.prelocks.before(s.Mark)
	t.keyLocks, t.recalledKeys = before(t.keyLocks, s.Mark), before(t.recalledKeys, s.Mark)
	return t.Txn.RollbackTo(s)
}

// Rollback implements kv.Txn.
func (t *Txn) Rollback() {
	t.endBranches()
	t.Txn.Rollback()
	t.reset()
}

func (t *Txn) endBranches() {
	for len(t.views) > 0 {
		t.views[0].Close()
	}
	for _, b := range t.branches {
		b.end()
	}
	t.branches = nil
}

// abandonBranches makes the participants on other nodes roll back, without waiting for them. The transaction has failed.
func (t *Txn) abandonBranches() {
	for _, b := range t.branches {
		if b.stream != nil {
			b.disconnect(t.failure, false)
		}
	}
}

func (t *Txn) reset() {
	t.db.node.ReleaseSnapshot(t.snapshot)
	if t.strongLocks != nil {
		t.db.grantor.Load().release(t.strongLocks)
	}
	t.endXID(errEnded)
	t.txnState = txnState{}
}

// Update runs fn in a new transaction and commits it.
func (db *DB) Update(ctx context.Context, fn func(*Txn) error) error {
	s := db.NewSession()
	defer s.Close()
	t := s.Begin(kv.TxnOptions{}).(*Txn)
	if err := fn(t); err != nil {
		return err
	}
	_, err := t.Commit(ctx)
	return err
}
