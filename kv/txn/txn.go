package txn

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"datapunk/internal/meter"
	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/commit"
	"datapunk/kv/lock"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
	"datapunk/kv/stream"
)

// txn implements kv.Txn. It is embedded in its session, and reused by each Begin.
type txn struct {
	s       *session
	open    bool
	options kv.TxnOptions
	xid     kv.XID
	command uint32
	values  uint32 // number of large-value IDs allocated

	fixed  kv.Timestamp // the snapshot of RepeatableRead and above; 0 before the first View
	serial *lock.Serial // the state of Serializable, from the first View on
	pinned int          // number of open views
	views  []*view
	seen   atomic.Uint64 // the newest commit that it has read before it was durable; see WaitVisible
	misses commit.Misses // tracks the row cache misses since the last View was opened
	// progress caches the result of View.Progress for the transaction-level snapshot, which all its views share.
	progress cachedProgress
	// locksRows is set once the transaction has locked a relation in RowShare or RowExclusive mode, in order to lock or
	// write rows. It then need not wait for each row that it reads to be durable (see awaitRead).
	locksRows atomic.Bool
	// widened is set while the transaction delays garbage collection in all databases, although its session is confined
	// to one (see holdBack).
	widened bool

	buf    buffer
	base   int // the number of writes that have been spilled from buf to the store
	runs   []run
	events []event
	// spilling is set while spiller writes an earlier buffer to the store in the background. fault is the error of a
	// failed spill, which later reads and the commit return.
	spilling bool
	fault    error
	spiller  spiller
	fresh    map[kv.StorageID]uint32 // empty storages created since the last savepoint, with the creating command
	loads    []*load
	bulk     *bulkInsert // or nil
	sorters  []*sorter
	loading  map[kv.StorageID]*load // the latest load of each storage
	syncs    bool                   // the commit syncs the WAL even if it has no rows, as after a change of a cell
	moved    bool                   // it has changed the key of a row
	reserve  bool                   // the commit may use the disk space reserved for freeing space
	ids      []kv.StorageID
	cmd      commit.Command
	key      []byte
	existing []kv.StorageID // the storages in which it found committed rows, and may leave garbage
	// garbage is scratch space for the versions of one key that a commit removes.
	garbage  []mvcc.Stored
	gap      gap
	prober   prober
	record   *commit.Prepared // set for a prepared transaction
	decision decision         // set if another store has decided its commit timestamp
	log      stream.Log
	// redone is, on a follower, the leader's record that this transaction replays; otherwise it is nil. The field also
	// lists other XIDs that end with this transaction: those of further replayed commits merged into it, or those
	// passed to AdoptXID.
	redone *stream.Record
	also   []kv.XID
	// stamps holds the leader's timestamps of the replayed commits, one per command of this transaction.
	stamps []kv.Timestamp
}

// event is something other than a write or a lock that the transaction has registered, and that RollbackTo undoes. One
// field is set: a commit hook, a created or a dropped storage, or a new durable snapshot or fork (retainer).
type event struct {
	hook     func(kv.Timestamp)
	created  kv.StorageID
	dropped  kv.StorageID
	retainer *commit.Retainer
}

const noLimit = ^uint32(0) // a command number above all others

func (t *txn) begin(o kv.TxnOptions) {
	if o.Past != 0 {
		o.Isolation, o.ReadOnly = kv.RepeatableRead, true
	}
	t.open, t.options, t.command, t.values = true, o, 0, 0
	t.s.owner.SetDeadlockTimeout(o.DeadlockAfter)
	t.buf.reset()
	t.gap.reset()
}

func (t *txn) Options() kv.TxnOptions { return t.options }

func (t *txn) SetOptions(o kv.TxnOptions) {
	if o.Past = t.options.Past; o.Past != 0 {
		o.Isolation, o.ReadOnly = kv.RepeatableRead, true
	}
	if t.fixed != 0 {
		o.Isolation, o.Observes, o.Deferrable, o.Snapshot = t.options.Isolation, t.options.Observes, t.options.Deferrable, t.options.Snapshot
	}
	t.s.owner.SetDeadlockTimeout(o.DeadlockAfter)
	t.options = o
}

func (t *txn) XID() kv.XID {
	if t.xid == 0 {
		t.xid = t.s.db.pipeline.NewXID()
		t.s.owner.SetXID(t.xid)
		if !commit.OwnXID(t.xid) {
			t.s.db.pipeline.Stream.Begin(&t.log, t.xid)
		}
	}
	return t.xid
}

func (t *txn) Assigned() kv.XID { return t.xid }
func (t *txn) Command() uint32  { return t.command }
func (t *txn) NextCommand()     { t.command++ }

func (t *txn) View(ctx context.Context) (kv.View, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if !t.open {
		return nil, kv.ErrClosed
	}
	var snap kv.Timestamp
	switch {
	case t.options.Isolation == kv.ReadCommitted && t.options.Snapshot == 0:
		snap = t.s.takeSnapshot()
	case t.options.Isolation == kv.ReadCommitted:
		if snap = t.options.Snapshot; t.pinned == 0 {
			t.s.db.pipeline.Slots.Keep(t.s.slot, snap)
		}
	default:
		if t.fixed == 0 {
			if err := t.fixSnapshot(ctx); err != nil {
				return nil, err
			}
		}
		snap = t.fixed
	}
	return t.openView(snap, snap), nil
}

func (t *txn) Newest(ctx context.Context) (kv.View, error) {
	own, err := t.View(ctx)
	if err != nil || t.options.Isolation == kv.ReadCommitted || t.options.Past != 0 {
		return own, err
	}
	defer own.Close()
	return t.openView(t.s.takeSnapshot(), t.fixed), nil
}

// openView opens a view at snapshot snap. Its Changed method reports the rows committed after the timestamp since.
func (t *txn) openView(snap, since kv.Timestamp) *view {
	v := t.takeView()
	v.snap, v.since, v.command, v.open = snap, since, t.command, true
	v.early = snap > t.db().Visible()
	v.progress.forget()
	t.pinned++
	return v
}

// fixSnapshot takes the snapshot of a RepeatableRead or Serializable transaction.
func (t *txn) fixSnapshot(ctx context.Context) error {
	if t.options.Past != 0 {
		return t.fixPast(ctx)
	}
	if t.options.Isolation != kv.Serializable {
		if t.fixed = t.options.Snapshot; t.fixed != 0 {
			t.s.db.pipeline.Slots.Keep(t.s.slot, t.fixed)
		} else {
			t.fixed = t.s.takeSnapshot()
		}
		return nil
	}
	for {
		if t.options.Observes { // a read-only snapshot must contain only commits that all later snapshots see
			if err := t.s.db.pipeline.Oracle.WaitVisible(ctx, t.s.dep, t.s.db.store.Failed); err != nil {
				return err
			}
		}
		t.serial = t.s.db.serials.Begin(t.s.id, t.options.Observes, t.s.takeSnapshot)
		t.fixed = t.serial.Snapshot()
		if !t.options.Observes || !t.options.Deferrable {
			return nil
		}
		safe, err := t.serial.Safe(ctx)
		if safe {
			return nil
		}
		t.serial.Abort()
		t.serial, t.fixed = nil, 0
		t.s.updateSlot()
		if err == nil { // the next snapshot has to include the writers that were waited for
			o := t.s.db.pipeline.Oracle
			err = o.WaitVisible(ctx, o.NewestApplied(), t.s.db.store.Failed)
		}
		if err != nil {
			return err
		}
	}
}

func (t *txn) LockRow(ctx context.Context, key []byte, strength kv.Strength, wait kv.Wait) error {
	dep, err := t.s.owner.LockRow(ctx, key, strength, wait)
	t.s.acquired(dep)
	return err
}

func (t *txn) UnlockLast() { t.s.owner.UnlockLast(t.s.dependency()) }

func (t *txn) LockRelation(ctx context.Context, object kv.ObjectID, mode kv.Mode, wait kv.Wait) error {
	dep, err := t.s.owner.LockRelation(ctx, object, mode, wait)
	if (mode == kv.RowShare || mode == kv.RowExclusive) && !t.locksRows.Load() {
		t.locksRows.Store(true)
	}
	t.s.acquired(dep)
	return err
}

func (t *txn) UnlockRelation(object kv.ObjectID, mode kv.Mode) {
	t.s.owner.UnlockRelation(object, mode, t.s.dependency())
}

func (t *txn) LockAdvisory(ctx context.Context, id kv.AdvisoryID, shared bool, wait kv.Wait) error {
	dep, err := t.s.owner.LockAdvisory(ctx, id, shared, false, wait)
	t.s.acquired(dep)
	return err
}

func (t *txn) OutwaitHolders(ctx context.Context, object kv.ObjectID, mode kv.Mode, wait kv.Wait) error {
	return t.s.owner.OutwaitHolders(ctx, object, mode, wait)
}

func (t *txn) OutwaitSnapshots(ctx context.Context, ts kv.Timestamp, wait kv.Wait) error {
	return t.s.owner.OutwaitSnapshots(ctx, ts, wait)
}

func (t *txn) Latest(ctx context.Context, key []byte) (kv.Latest, error) {
	if s := t.bulk.storage(key); s != nil && s.stillEmpty(t.db().pipeline) {
		return kv.Latest{}, nil
	}
	if b, o := t.written(key, noLimit); o != nil {
		return latest(o.flags, cloneBytes(b.value(o)), 0, true, o.command), nil
	}
	return t.latestStored(key)
}

func latest(f mvcc.Flags, payload []byte, ts kv.Timestamp, own bool, command uint32) kv.Latest {
	l := kv.Latest{Own: own, Command: command}
	if !own {
		l.Version, l.Command = ts, 0
	}
	switch {
	case f&mvcc.Deleted == 0:
		l.Found, l.Value = true, payload
	case f&mvcc.Moved != 0:
		l.Moved = payload
	}
	return l
}

// owner returns the id with which the writes that this transaction spills to the store are tagged, so that it can read
// them before it commits (mvcc.RunEntry.Owner).
func (t *txn) owner() uint64 { return uint64(t.XID()) }

// follows reports whether the node is a follower, or was one when the transaction got its XID.
func (t *txn) follows() bool { return t.db().pipeline.Following() || commit.OwnXID(t.xid) }

func (t *txn) writable() error {
	switch {
	case !t.open:
		return kv.ErrClosed
	case t.options.ReadOnly:
		return kv.ErrReadOnly
	case !t.options.Local && t.follows():
		return kv.ErrReadOnly
	}
	return nil
}

func (t *txn) Put(key, value []byte) error { return t.write(key, 0, value) }

func (t *txn) Delete(key, moved []byte) error {
	f := mvcc.Deleted
	if moved != nil {
		f, t.moved = f|mvcc.Moved, true
	}
	return t.write(key, f, moved)
}

// MovedSince implements kv.MoveTracker.
func (t *txn) MovedSince(snapshot kv.Timestamp) bool {
	return t.moved || t.db().pipeline.LastMove() > snapshot
}

// KeyTooLong returns the error for a key of more than store.MaxKey bytes.
func KeyTooLong(key []byte) error {
	return pgerr.Newf(pgerr.ProgramLimitExceeded, "index row requires %d bytes, maximum size is %d", len(key), store.MaxKey).
		WithHint("Index a hash of the value instead.")
}

func (t *txn) write(key []byte, f mvcc.Flags, payload []byte) error {
	if err := t.writable(); err != nil {
		return err
	}
	if len(key) < 4 {
		return fmt.Errorf("kv: key of %d bytes", len(key))
	} else if len(key) > store.MaxKey {
		return KeyTooLong(key)
	}
	if err := t.useFormat(key); err != nil {
		return err
	}
	if t.fresh != nil || t.loading != nil {
		if err := t.noteWrite(key); err != nil {
			return err
		}
	}
	if t.serial != nil && !t.options.Observes {
		if err := t.serial.Write(key); err != nil {
			return err
		}
	}
	if t.Streamed() {
		if err := t.log.Add(stepOf(f), key, payload); err != nil {
			return err
		}
	}
	if m := t.misses.Meter(); m != nil {
		m.Add(meter.Writes, 1)
		m.Add(meter.WriteBytes, int64(len(key)+len(payload)))
	}
	if s := t.bulk.storage(key); s != nil {
		if f != 0 {
			return pgerr.Unsupported("deleting from a table while a statement of the same transaction is bulk loading it")
		}
		t.bulk.add(s, key, payload)
		return nil
	}
	return t.bufferWrite(key, f, payload)
}

func (t *txn) bufferWrite(key []byte, f mvcc.Flags, payload []byte) error {
	if t.gap.has(t, key) {
		f |= mvcc.First
	}
	t.gap.narrow(key)
	t.buf.put(key, f, payload, t.command)
	switch size := t.buf.size(); {
	case t.full(size):
		if err := t.spill(); err != nil {
			return err
		}
		if !t.buf.large && t.spiller.buf.large { // more writes will probably follow
			t.buf.enlargeLike(&t.spiller.buf)
		}
	case size > max(keepBuffer, t.buf.room):
		t.buf.enlarge(t.s.db.opts.MaxBuffer)
	}
	return nil
}

func (t *txn) CreateStorage(ctx context.Context) (kv.StorageID, error) {
	if err := t.writable(); err != nil {
		return 0, err
	}
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	id, err := t.s.db.pipeline.CreateStorage(t.options.Local)
	if err != nil {
		return 0, err
	}
	t.events = append(t.events, event{created: id})
	t.markFresh(id)
	return id, t.step(kv.StepCreate, id)
}

// Created implements kv.AutonomousTxn.
func (t *txn) Created(id kv.StorageID) bool {
	return slices.ContainsFunc(t.events, func(e event) bool { return e.created == id })
}

// NewSession implements kv.AutonomousTxn.
func (t *txn) NewSession() kv.Session { return t.db().NewSession() }

func (t *txn) DropStorage(id kv.StorageID) {
	t.events = append(t.events, event{dropped: id})
	if err := t.step(kv.StepDrop, id); err != nil && t.fault == nil {
		t.fault = err // Commit reports it
	}
}

// TransferPredicateLocks makes the commit call lock.Serials.Transfer.
func (t *txn) TransferPredicateLocks(from, to []kv.StorageID) {
	t.OnCommit(func(kv.Timestamp) { t.db().serials.Transfer(from, to) })
}

func (t *txn) UpdateCell(ctx context.Context, key []byte, fn func(kv.Cell) (kv.Cell, error)) error {
	if !t.open {
		return kv.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	unsynced, err := t.s.db.pipeline.UpdateCell(key, fn)
	t.syncs = t.syncs || unsynced
	return err
}

func (t *txn) ReadCell(key []byte) (kv.Cell, error) { return t.s.db.pipeline.ReadCell(key) }

// position returns the number of the transaction's writes so far, buffered or spilled. A savepoint records it.
func (t *txn) position() int { return t.base + len(t.buf.ops) }

// created lists the storages that the transaction has created, considering only t.events[from:].
func (t *txn) created(from int) (ids []kv.StorageID) {
	for _, e := range t.events[from:] {
		if e.created != 0 {
			ids = append(ids, e.created)
		}
	}
	return ids
}

func (t *txn) dropped() (ids []kv.StorageID) {
	for _, e := range t.events {
		if e.dropped != 0 {
			ids = append(ids, e.dropped)
		}
	}
	return ids
}

// applied reports the commit to SSI and runs the commit hooks. The commit pipeline calls it under the commit mutex,
// before any snapshot can include the commit.
func (t *txn) applied(ts kv.Timestamp) {
	if t.serial != nil {
		t.serial.Committed(ts)
	}
	t.runHooks(ts)
}

// runHooks calls the hooks of OnCommit in order.
func (t *txn) runHooks(ts kv.Timestamp) {
	for _, e := range t.events {
		if e.hook != nil {
			e.hook(ts)
		}
	}
}

func (t *txn) Savepoint() kv.Savepoint {
	t.fresh = nil
	return kv.Savepoint{Writes: t.position(), Locks: t.s.owner.Mark(), Hooks: len(t.events), Steps: t.log.Size()}
}

func (t *txn) RollbackTo(p kv.Savepoint) error {
	if !t.open {
		return kv.ErrClosed
	}
	var err error
	if p.Writes < t.base {
		err = t.undoRuns(p.Writes)
	} else {
		t.buf.truncate(p.Writes - t.base)
	}
	t.log.Truncate(p.Steps)
	t.fresh = nil
	from := min(p.Hooks, len(t.events))
	ids := t.created(from)
	clear(t.events[from:])
	t.events = t.events[:from]
	t.s.owner.RollbackTo(p.Locks, t.s.dependency())
	if len(ids) > 0 {
		t.abandonLoads(ids)
		if e := t.s.db.pipeline.ForgetStorages(ids); err == nil {
			err = e
		}
	}
	return err
}

func (t *txn) OnCommit(fn func(kv.Timestamp)) { t.events = append(t.events, event{hook: fn}) }

func (t *txn) Rollback() {
	if !t.open {
		return
	}
	pipeline := t.s.db.pipeline
	_ = t.undoRuns(0) // an error means that the store has failed; recovery then aborts the spilled writes
	ids := t.created(0)
	t.abandonLoads(ids)
	_ = pipeline.ForgetStorages(ids)
	t.db().rollbacks.Add(1)
	t.finish(t.s.dependency(), kv.Aborted)
}

// release releases the transaction's locks.
func (t *txn) release(dep kv.Timestamp) {
	t.s.owner.ReleaseAll(dep)
}

// end records the transaction's outcome f, frees its resources other than locks, and resets t for the session's next
// Begin.
func (t *txn) end(f kv.Fate) {
	if t.xid != 0 {
		t.s.db.pipeline.EndXID(t.xid, f)
	}
	t.endAdoptedXIDs(f)
	for _, v := range t.views {
		v.open = false
	}
	if t.serial != nil {
		t.serial.Abort() // does nothing after a commit
		t.serial = nil
	}
	if t.bulk != nil {
		t.bulk.Abandon()
	}
	t.fault, t.spiller.buf, t.reserve, t.moved = nil, buffer{}, false, false
	t.prober.reset()
	t.log.Discard()
	t.buf.reset()
	if cap(t.cmd.Installs) > threshold.MaxCachedCommitRows {
		t.cmd.Installs, t.cmd.Patch = nil, nil
	}
	t.progress.forget()
	t.open, t.xid, t.fixed, t.pinned, t.base, t.syncs = false, 0, 0, 0, 0, false
	t.seen.Store(0)
	t.locksRows.Store(false)
	clear(t.events)
	clear(t.runs)
	t.events, t.runs, t.fresh, t.existing = t.events[:0], t.runs[:0], nil, t.existing[:0]
	for _, s := range t.sorters {
		s.Close()
	}
	t.sorters, t.loads, t.loading, t.redone, t.also, t.stamps = nil, t.loads[:0], nil, nil, nil, t.stamps[:0]
	t.s.db.pipeline.Slots.Leave(t.s.slot)
	if t.widened {
		t.widened = false
		t.s.slot.Confine(t.s.scope)
	}
}

func (t *txn) finish(dep kv.Timestamp, f kv.Fate) {
	t.release(dep)
	t.end(f)
}
