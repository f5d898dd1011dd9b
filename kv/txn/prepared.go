package txn

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/commit"
	"datapunk/kv/mvcc"
	"datapunk/kv/stream"
)

// A prepared transaction is an ordinary one in a session of its own, which is used only to end it. Prepare moves the
// transaction there, and recovery rebuilds the same state from its record.
//
//	in a session ── Prepare ──▶ prepared ── CommitPrepared ──▶ as Commit
//	                             │  ▲  │
//	                             └──┘  └── RollbackPrepared ──▶ as Rollback
//	                           restart

// preparedSet lists the transactions of a DB that are prepared, or about to be.
type preparedSet struct {
	sync.Mutex
	list []*preparedTxn
}

// preparedTxn is a transaction that is prepared, or being prepared, for two-phase commit. The flag busy serves as its
// lock: only the caller that has set it may use the session.
type preparedTxn struct {
	kv.Prepared
	session      *session // nil until its record is durable
	busy         bool
	pendingLocks *preparedInfo // on a follower, the locks to acquire when the store becomes the leader
	// after is the newest timestamp allocated before the prepare, so the commit timestamp must be above it. For a
	// transaction recovered at startup, it is the newest one before the restart.
	after     kv.Timestamp
	recovered bool
}

// reserve claims the name (the GID) for a transaction that is about to be prepared, before anything is written. It
// fails if the name is in use, or if limit transactions are prepared already. The new entry is marked as busy.
func (p *preparedSet) reserve(name string, x kv.XID, limit int) (*preparedTxn, error) {
	p.Lock()
	defer p.Unlock()
	if slices.ContainsFunc(p.list, func(h *preparedTxn) bool { return h.Name == name }) {
		return nil, kv.ErrPreparedName
	}
	if len(p.list) >= limit {
		return nil, kv.ErrPreparedLimit
	}
	h := &preparedTxn{Prepared: kv.Prepared{XID: x, Name: name}, busy: true}
	p.list = append(p.list, h)
	return h, nil
}

// take marks a transaction as busy, for a caller that wants to end it.
func (p *preparedSet) take(x kv.XID) (*preparedTxn, error) {
	p.Lock()
	defer p.Unlock()
	for _, h := range p.list {
		switch {
		case h.XID != x || h.session == nil:
		case h.busy:
			return nil, kv.ErrPreparedBusy
		default:
			h.busy = true
			return h, nil
		}
	}
	return nil, kv.ErrNotPrepared
}

// release clears the busy mark set by reserve or take. If over is true, it removes the transaction.
func (p *preparedSet) release(h *preparedTxn, over bool) {
	p.Lock()
	defer p.Unlock()
	if h.busy = false; over {
		p.list = slices.DeleteFunc(p.list, func(x *preparedTxn) bool { return x == h })
	}
}

// Prepared lists the prepared transactions.
func (db *DB) Prepared() (list []kv.Prepared) {
	db.prepared.Lock()
	defer db.prepared.Unlock()
	for _, h := range db.prepared.list {
		if h.session != nil {
			list = append(list, h.Prepared)
		}
	}
	slices.SortFunc(list, func(a, b kv.Prepared) int { return cmp.Compare(a.XID, b.XID) })
	return list
}

func (t *txn) Prepare(ctx context.Context, name string, note []byte) error {
	return t.prepare(ctx, preparedInfo{name: name, note: note})
}

func (t *txn) prepare(ctx context.Context, a preparedInfo) (err error) {
	if !t.open {
		return kv.ErrClosed
	}
	if t.follows() {
		return kv.ErrReadOnly
	}
	if t.hasRetainers() {
		return errors.New("kv: a transaction with pins or forks cannot be prepared")
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if t.serial != nil {
		if err := t.serial.Prepare(); err != nil {
			return err
		}
	}
	db := t.db()
	h, err := db.prepared.reserve(a.name, t.XID(), db.opts.MaxPrepared)
	if err != nil {
		return err
	}
	defer func() { db.prepared.release(h, err != nil) }()
	if t.s.owner.Mixed() {
		return kv.ErrMixedLocks
	}
	if a.locks, err = t.s.owner.AppendLocks(nil); err != nil {
		return err
	}
	if t.serial != nil {
		a.predicateLocks = t.serial.Append([]byte{1})
	}
	return t.finishPrepare(ctx, h, a)
}

// prepareOnFollower prepares a transaction that a follower has replayed. The leader has checked the name and the limit.
func (t *txn) prepareOnFollower(a preparedInfo) (err error) {
	db := t.db()
	h, err := db.prepared.reserve(a.name, t.xid, math.MaxInt)
	if err != nil {
		return err
	}
	defer func() { db.prepared.release(h, err != nil) }()
	h.pendingLocks = &a
	return t.finishPrepare(db.life, h, a)
}

// finishPrepare makes the transaction durable, and detaches it from its session.
func (t *txn) finishPrepare(ctx context.Context, h *preparedTxn, a preparedInfo) error {
	db := t.db()
	// The transaction may stay prepared for a long time, so move a large write buffer out of memory.
	if t.buf.size() > keepBuffer {
		if err := t.spill(); err != nil {
			return err
		}
	}
	if err := t.awaitSpill(); err != nil {
		return err
	}
	info := a.append(nil)
	record := &commit.Prepared{XID: t.xid, Created: t.created(0), Dropped: t.dropped(), Rest: t.appendWrites(slices.Clip(info))}
	for _, r := range t.runs {
		record.Runs = append(record.Runs, r.entry)
	}
	after := db.pipeline.LastTimestamp()
	if err := t.persist(ctx, record, info, a.inline); err != nil {
		return err
	}
	record.Rest = nil
	own := t.detach(record)
	db.prepared.Lock()
	defer db.prepared.Unlock()
	h.after = after
	h.session, h.Session, h.Note, h.Storages = own, own.id, slices.Clone(a.note), record.Created
	return nil
}

// persist writes the record of a prepared transaction to the store and, on a leader, proposes it to the Raft log. info
// is the encoded preparedInfo. If inline is true and the transaction is small, its changes for the commit stream are
// kept in the record itself; otherwise they go to a separate file.
func (t *txn) persist(ctx context.Context, record *commit.Prepared, info []byte, inline bool) error {
	if inline = inline && t.log.InMemory() && len(info) < threshold.RaftChunkBytes; !inline {
		if err := t.log.Keep(); err != nil {
			return err
		}
	}
	shipped, err := t.ship(ctx)
	r := t.log.Record(stream.Prepare)
	if r.XID, r.Met = t.xid, t.existing; inline {
		r.Body = slices.Concat(r.Body, info)
		record.Steps = r.Body[:r.Size:r.Size]
		if err == nil {
			err = t.room(len(r.Body))
		}
	} else if err == nil {
		err = shipped.send(ctx, info)
	}
	if err == nil {
		err = t.db().pipeline.KeepPrepared(record, r, t.writes())
	}
	if err != nil {
		shipped.scrap()
	}
	return err
}

// isPrepared reports whether a transaction is prepared.
func (db *DB) isPrepared(x kv.XID) bool {
	db.prepared.Lock()
	defer db.prepared.Unlock()
	return slices.ContainsFunc(db.prepared.list, func(h *preparedTxn) bool { return h.XID == x && h.session != nil })
}

// detach moves a transaction that has just been prepared into a new session, and returns that session. The lock owner
// and the snapshot slot go with it, since other transactions may be waiting for them. The client's session gets new
// ones, and is free to begin another transaction.
func (t *txn) detach(record *commit.Prepared) *session {
	s := t.s
	own := s.db.newPreparedSession(record)
	own.slot, own.owner = s.slot, s.owner
	own.txn.buf, own.txn.serial = t.buf, t.serial
	own.txn.runs, own.txn.existing = slices.Clone(t.runs), slices.Clone(t.existing)
	s.slot = s.db.pipeline.Slots.Add()
	s.slot.Confine(s.scope)
	s.owner = own.owner.Succeed(own.id, s.slot.Snapshot)
	if t.serial != nil {
		t.serial.Leave(own.id)
	}
	t.buf, t.serial, t.xid = buffer{}, nil, 0 // now owned by the new session, so t.end must not release them
	t.log.Leave()
	t.end(kv.InProgress)
	s.db.pipeline.Slots.Leave(own.slot)
	s.db.pipeline.Slots.Remove(own.slot)
	return own
}

// newPreparedSession returns the session of a prepared transaction, without its locks and its buffer.
func (db *DB) newPreparedSession(record *commit.Prepared) *session {
	s := &session{db: db, id: kv.SessionID(db.next.Add(1))}
	t := &s.txn
	t.s, t.open, t.xid, t.record = s, true, record.XID, record
	db.pipeline.Stream.Resume(&t.log, t.xid, record.Steps)
	for _, e := range record.Runs {
		t.runs = append(t.runs, run{entry: e})
	}
	for _, id := range record.Created {
		t.events = append(t.events, event{created: id})
	}
	for _, id := range record.Dropped {
		t.events = append(t.events, event{dropped: id})
	}
	return s
}

// CommitPrepared commits a prepared transaction.
func (db *DB) CommitPrepared(ctx context.Context, x kv.XID, applied func(kv.Timestamp)) (ts kv.Timestamp, err error) {
	if db.pipeline.Following() {
		return 0, kv.ErrReadOnly
	}
	h, err := db.prepared.take(x)
	if err != nil {
		return 0, err
	}
	defer func() { db.prepared.release(h, err == nil) }()
	t := &h.session.txn
	if applied != nil {
		events := len(t.events)
		t.OnCommit(applied)
		defer func() {
			if err != nil && t.open {
				t.events = t.events[:events]
			}
		}()
	}
	if ts, err = t.Commit(ctx); err == nil {
		h.session.owner.Close(0)
	}
	return ts, err
}

// AwaitRemoteApply returns once the followers' readers see all commits so far. CommitPrepared does not wait for that.
func (db *DB) AwaitRemoteApply() error { return db.pipeline.AwaitRemoteApply() }

// RollbackPrepared implements kv.DB.
func (db *DB) RollbackPrepared(ctx context.Context, x kv.XID) error {
	if db.pipeline.Following() {
		return kv.ErrReadOnly
	}
	return db.forgetPrepared(ctx, x)
}

// forgetPrepared rolls back a prepared transaction. It also works on a follower, for a transaction that the leader has
// ended.
func (db *DB) forgetPrepared(ctx context.Context, x kv.XID) (err error) {
	if err := ctx.Err(); err != nil {
		return err
	}
	h, err := db.prepared.take(x)
	if err != nil {
		return err
	}
	defer func() { db.prepared.release(h, err == nil) }()
	if err := db.pipeline.AbortPrepared(h.session.txn.record); err != nil {
		return err
	}
	h.session.txn.Rollback()
	h.session.owner.Close(0)
	return nil
}

// preparedInfo is the state of a prepared transaction besides its writes.
type preparedInfo struct {
	name           string
	note, locks    []byte
	predicateLocks []byte // if Serializable, a marker byte and the SSI read and write sets; else empty
	inline         bool   // its stream changes may go in the prepare record instead of a file; not stored
}

func appendSection(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

func cutSection(data []byte) (section, rest []byte, err error) {
	size, n := binary.Uvarint(data)
	if n <= 0 || size > uint64(len(data)-n) {
		return nil, nil, kv.ErrCorrupt
	}
	return data[n : n+int(size)], data[n+int(size):], nil
}

// append appends the encoding of a: its name, note, locks and predicate locks, each preceded by its length. In the
// stored record of a prepared transaction, the buffered writes follow.
func (a preparedInfo) append(dst []byte) []byte {
	for _, b := range [][]byte{[]byte(a.name), a.note, a.locks, a.predicateLocks} {
		dst = appendSection(dst, b)
	}
	return dst
}

func readPreparedInfo(data []byte) (a preparedInfo, rest []byte, err error) {
	var name []byte
	for _, b := range []*[]byte{&name, &a.note, &a.locks, &a.predicateLocks} {
		if *b, data, err = cutSection(data); err != nil {
			return a, nil, err
		}
	}
	a.name = string(name)
	return a, data, nil
}

func (t *txn) appendWrites(dst []byte) []byte {
	t.buf.linkPending(noLimit)
	for n := t.buf.head[0]; n != noNode; n = t.buf.next(n) {
		if o := t.buf.seen(n, noLimit); o != nil {
			dst = appendSection(append(appendSection(dst, t.buf.key(n)), byte(o.flags&^mvcc.First)), t.buf.value(o))
		}
	}
	return dst
}

// recoverPrepared restores the transactions that were prepared before the restart.
func (db *DB) recoverPrepared() error {
	found := db.pipeline.Prepared()
	withoutLocks := db.opts.Offline || db.pipeline.Following()
	if len(found) > db.opts.MaxPrepared && !withoutLocks {
		return fmt.Errorf("%w: there are %d", kv.ErrPreparedLimit, len(found))
	}
	for _, record := range found {
		h, err := db.restorePrepared(record)
		if err != nil {
			return fmt.Errorf("prepared transaction %d: %w", record.XID, err)
		}
		db.prepared.list = append(db.prepared.list, h)
	}
	if withoutLocks {
		return nil
	}
	return db.lockPrepared()
}

// lockPrepared acquires the locks of the prepared transactions, and restores their predicate locks. Nobody may hold
// conflicting locks.
func (db *DB) lockPrepared() (err error) {
	db.prepared.Lock()
	defer db.prepared.Unlock()
	for _, h := range db.prepared.list {
		a, s := h.pendingLocks, h.session
		if a == nil {
			continue
		}
		s.owner.SetXID(h.XID)
		if err = s.owner.Restore(db.life, a.locks); err == nil && len(a.predicateLocks) > 0 {
			s.txn.serial, err = db.serials.Restore(s.id, a.predicateLocks[1:])
		}
		if err != nil {
			return fmt.Errorf("prepared transaction %d: %w", h.XID, err)
		}
		h.pendingLocks = nil
	}
	return nil
}

func (db *DB) restorePrepared(record *commit.Prepared) (*preparedTxn, error) {
	a, rest, err := readPreparedInfo(record.Rest)
	if err != nil {
		return nil, err
	}
	s := db.newPreparedSession(record)
	s.slot = &mvcc.Slot{} // it reads nothing
	s.owner = db.locks.NewOwner(s.id, s.slot.Snapshot)
	t := &s.txn
	for t.buf.reset(); len(rest) > 0; {
		var key, value []byte
		if key, rest, err = cutSection(rest); err != nil || len(rest) == 0 {
			return nil, kv.ErrCorrupt
		}
		flags := mvcc.Flags(rest[0])
		if value, rest, err = cutSection(rest[1:]); err != nil {
			return nil, err
		}
		t.buf.put(key, flags, value, 0)
	}
	record.Rest = nil
	return &preparedTxn{session: s, pendingLocks: &a, after: db.pipeline.LastTimestamp(), recovered: true,
		Prepared: kv.Prepared{XID: record.XID, Name: a.name, Note: slices.Clone(a.note), Session: s.id, Storages: record.Created}}, nil
}
