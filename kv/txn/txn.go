package txn

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"datapunk/kv"
	"datapunk/kv/lock"
	"datapunk/kv/mvcc"
	"datapunk/kv/partition"
	"datapunk/kv/store"
	"datapunk/kv/stream"

	"github.com/cockroachdb/pebble/v2"
)

// txn is kv.Txn. It lives in its session and is used again and again.
type txn struct {
	s       *session
	open    bool
	options kv.TxnOptions
	xid     kv.XID
	command uint32
	values  uint32 // ids of large values handed out

	fixed  kv.Timestamp // RepeatableRead: the snapshot; 0 before the first View
	serial *lock.Serial // of Serializable, from the first View on
	pinned int          // open views
	views  []*view
	seen   kv.Timestamp     // newest commit that was read
	misses partition.Misses // since the last View was opened
	// progress is of the fixed snapshot.
	progress answer

	buf    buffer
	base   int // operations that have gone to runs
	runs   []run
	events []event
	// busy: spilling is under way; fault is why one failed.
	busy     bool
	fault    error
	spilling spilling
	fresh    []kv.StorageID // created since the last savepoint, and not loaded
	loads    []*load
	cells    bool // a cell was changed, and the log not synced since
	ids      []kv.StorageID
	cmd      partition.Command
	key      []byte
	met      []kv.StorageID // for traces
	// garbage: versions that a commit removes, of one key at a time.
	garbage []mvcc.Stored
	gap     gap
	probing probing
	record  *partition.Prepared // of a prepared transaction, else nil
	log     stream.Log
	// redone is the record that a follower redoes by the transaction, else nil. also are the XIDs of those merged with it.
	redone *stream.Record
	also   []kv.XID
}

// event is what RollbackTo forgets besides writes and locks: a hook, a storage
// made, a storage dropped.
type event struct {
	hook    func(kv.Timestamp)
	created kv.StorageID
	dropped kv.StorageID
}

const noLimit = ^uint32(0) // a command above every one

func (t *txn) begin(o kv.TxnOptions) {
	if o.Past != 0 {
		o.Isolation, o.ReadOnly = kv.RepeatableRead, true
	}
	t.open, t.options, t.command, t.values = true, o, 0, 0
	t.s.owner.SetPatience(o.DeadlockAfter)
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
	t.s.owner.SetPatience(o.DeadlockAfter)
	t.options = o
}

func (t *txn) XID() kv.XID {
	if t.xid == 0 {
		t.xid = t.s.db.set.NewXID()
		t.s.owner.SetXID(t.xid)
		if !partition.OwnXID(t.xid) {
			t.s.db.set.Stream.Begin(&t.log, t.xid)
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
		snap = t.s.enter()
	case t.options.Isolation == kv.ReadCommitted:
		if snap = t.options.Snapshot; t.pinned == 0 {
			t.s.db.set.Slots.Keep(t.s.slot, snap)
		}
	default:
		if t.fixed == 0 {
			if err := t.fix(ctx); err != nil {
				return nil, err
			}
		}
		snap = t.fixed
	}
	return t.at(snap, snap), nil
}

func (t *txn) Newest(ctx context.Context) (kv.View, error) {
	own, err := t.View(ctx)
	if err != nil || t.options.Isolation == kv.ReadCommitted || t.options.Past != 0 {
		return own, err
	}
	defer own.Close()
	return t.at(t.s.enter(), t.fixed), nil
}

// at opens a view of a snapshot, for which rows have changed since another.
func (t *txn) at(snap, since kv.Timestamp) *view {
	t.seen = max(t.seen, snap)
	v := t.takeView()
	v.snap, v.since, v.command, v.open = snap, since, t.command, true
	v.progress.forget()
	t.pinned++
	return v
}

// fix takes the transaction's one snapshot.
func (t *txn) fix(ctx context.Context) error {
	if t.options.Past != 0 {
		return t.reach()
	}
	if t.options.Isolation != kv.Serializable {
		if t.fixed = t.options.Snapshot; t.fixed != 0 {
			t.s.db.set.Slots.Keep(t.s.slot, t.fixed)
		} else {
			t.fixed = t.s.enter()
		}
		return nil
	}
	for {
		if t.options.Observes { // S3
			if err := t.s.db.set.Oracle.WaitVisible(ctx, t.s.dep, t.s.db.store.Failed); err != nil {
				return err
			}
		}
		t.serial = t.s.db.serials.Begin(t.s.id, t.options.Observes, t.s.enter)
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
		t.s.leave()
		if err == nil { // with the writers that were waited for
			o := t.s.db.set.Oracle
			err = o.WaitVisible(ctx, o.NewestApplied(), t.s.db.store.Failed)
		}
		if err != nil {
			return err
		}
	}
}

func (t *txn) WaitVisible(ctx context.Context) error {
	o := t.s.db.set.Oracle
	if o.Visible() >= t.seen {
		return nil
	}
	return o.WaitVisible(ctx, t.seen, t.s.db.store.Failed)
}

func (t *txn) LockRow(ctx context.Context, key []byte, strength kv.Strength, wait kv.Wait) error {
	dep, err := t.s.owner.LockRow(ctx, key, strength, wait)
	t.s.depend(dep)
	return err
}

func (t *txn) UnlockLast() { t.s.owner.UnlockLast(t.s.handOver()) }

func (t *txn) LockRelation(ctx context.Context, object kv.ObjectID, mode kv.Mode, wait kv.Wait) error {
	dep, err := t.s.owner.LockRelation(ctx, object, mode, wait)
	t.s.depend(dep)
	return err
}

func (t *txn) UnlockRelation(object kv.ObjectID, mode kv.Mode) {
	t.s.owner.UnlockRelation(object, mode, t.s.handOver())
}

func (t *txn) LockAdvisory(ctx context.Context, id kv.AdvisoryID, shared bool, wait kv.Wait) error {
	dep, err := t.s.owner.LockAdvisory(ctx, id, shared, false, wait)
	t.s.depend(dep)
	return err
}

func (t *txn) OutwaitHolders(ctx context.Context, object kv.ObjectID, mode kv.Mode, wait kv.Wait) error {
	return t.s.owner.OutwaitHolders(ctx, object, mode, wait)
}

func (t *txn) OutwaitSnapshots(ctx context.Context, ts kv.Timestamp, wait kv.Wait) error {
	return t.s.owner.OutwaitSnapshots(ctx, ts, wait)
}

func (t *txn) Latest(ctx context.Context, key []byte) (kv.Latest, error) {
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

// owner identifies the transaction in the run map.
func (t *txn) owner() uint64 { return uint64(t.XID()) }

// follows tells whether the node is a follower, or was one when the transaction got its number.
func (t *txn) follows() bool { return t.db().set.Following() || partition.OwnXID(t.xid) }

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
		f |= mvcc.Moved
	}
	return t.write(key, f, moved)
}

func (t *txn) write(key []byte, f mvcc.Flags, payload []byte) error {
	if err := t.writable(); err != nil {
		return err
	}
	if len(key) < 4 || len(key) > store.MaxKey {
		return fmt.Errorf("kv: key of %d bytes", len(key))
	}
	if err := t.useOverflow(key); err != nil {
		return err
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
	if t.gap.has(t, key) {
		f |= mvcc.First
	}
	t.gap.narrow(key)
	t.buf.put(key, f, payload, t.command)
	switch size := t.buf.size(); {
	case t.full(size):
		return t.spill()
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
	id, err := t.s.db.set.CreateStorage(t.options.Local)
	if err != nil {
		return 0, err
	}
	t.events = append(t.events, event{created: id})
	t.fresh = append(t.fresh, id)
	return id, t.step(kv.StepCreate, id)
}

func (t *txn) Fresh(id kv.StorageID) bool {
	n := len(t.fresh)
	t.fresh = slices.DeleteFunc(t.fresh, func(f kv.StorageID) bool { return f == id })
	return len(t.fresh) < n
}

func (t *txn) DropStorage(id kv.StorageID) {
	t.events = append(t.events, event{dropped: id})
	if err := t.step(kv.StepDrop, id); err != nil && t.fault == nil {
		t.fault = err // for Commit
	}
}

func (t *txn) UpdateCell(ctx context.Context, key []byte, fn func(kv.Cell) (kv.Cell, error)) error {
	if !t.open {
		return kv.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	unsynced, err := t.s.db.set.UpdateCell(key, fn)
	t.cells = t.cells || unsynced
	return err
}

func (t *txn) ReadCell(key []byte) (kv.Cell, error) { return t.s.db.set.ReadCell(key) }

// position counts the operations that RollbackTo can undo.
func (t *txn) position() int { return t.base + len(t.buf.ops) }

// created and dropped list the storages from an event on.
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

// applied is called by a commit that can be read, before others know it.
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
	t.fresh = t.fresh[:0]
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
	t.fresh = t.fresh[:0]
	from := min(p.Hooks, len(t.events))
	ids := t.created(from)
	clear(t.events[from:])
	t.events = t.events[:from]
	t.s.owner.RollbackTo(p.Locks, t.s.handOver())
	if len(ids) > 0 {
		t.abandonLoads(ids)
		if e := t.s.db.set.ForgetStorages(ids); err == nil {
			err = e
		}
	}
	return err
}

func (t *txn) OnCommit(fn func(kv.Timestamp)) { t.events = append(t.events, event{hook: fn}) }

func (t *txn) Commit(ctx context.Context) (kv.Timestamp, error) {
	if !t.open {
		return 0, kv.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if err := t.lastRun(); err != nil {
		return 0, err
	}
	if t.serial != nil {
		if err := t.serial.Prepare(); err != nil {
			return 0, err
		}
	}
	set := t.s.db.set
	if len(t.buf.ops) == 0 && len(t.runs) == 0 && !t.changesMore() {
		if t.serial != nil {
			t.serial.Committed(set.Oracle.Visible())
		}
		t.runHooks(set.Oracle.Visible())
		cells := t.cells && t.options.Durability != kv.Async
		t.finish(t.s.handOver(), kv.Committed)
		if cells {
			return 0, set.SyncLog()
		}
		return 0, nil
	}
	if err := set.Store.Room(len(t.buf.data)); err != nil {
		return 0, err
	}
	if err := set.Admit(ctx); err != nil {
		return 0, err
	}
	c := &t.cmd
	if err := t.apply(ctx, c); err != nil {
		return 0, err
	}
	if len(t.runs) > 0 {
		t.db().large.Add(1)
	}
	t.xid = 0 // Apply has ended it
	t.s.depend(c.TS)
	t.release(c.TS)
	err := t.awaitDurable(ctx, c)
	set.Grown(t.ids)
	t.end(kv.Committed)
	set.Discard(c.Batch)
	c.Batch = nil
	clear(c.Installs)
	if err != nil {
		return 0, err
	}
	return c.TS, nil
}

// apply makes the commit readable.
func (t *txn) apply(ctx context.Context, c *partition.Command) error {
	shipped, err := t.ship(ctx)
	if err == nil {
		if err = t.build(c); err == nil {
			err = t.db().set.Apply(c)
		}
		if err != nil {
			t.db().set.Discard(c.Batch)
			c.Batch = nil
		}
	}
	if err != nil || !c.Proposed() {
		shipped.scrap()
	}
	return err
}

// changesMore tells whether a commit without rows has something to write.
func (t *txn) changesMore() bool {
	if t.record != nil || t.redone != nil || t.log.Size() > 0 {
		return true
	}
	for _, e := range t.events {
		if e.hook == nil {
			return true
		}
	}
	return false
}

func (t *txn) db() *DB { return t.s.db }

// build makes the commit's batch, outside every lock.
func (t *txn) build(c *partition.Command) error {
	set := t.s.db.set
	*c = partition.Command{
		Batch: t.batch(), XID: t.xid, Also: t.also, Durability: t.options.Durability, Safe: set.Slots.Safe(),
		Patch: c.Patch[:0], Values: c.Values[:0], Installs: c.Installs[:0], Runs: c.Runs[:0],
	}
	if len(t.events) > 0 || t.serial != nil {
		c.Applied = t.applied
	}
	if n := len(t.buf.nodes); n > partition.MaxInstall {
		c.Patch, c.Installs = slices.Grow(c.Patch, n), slices.Grow(c.Installs, n)
	}
	b := c.Batch
	large := len(t.buf.nodes) > partition.MaxInstall || len(t.runs) > 0
	left := traces{met: t.met}
	t.buf.arrange(noLimit)
	for n := t.buf.head[0]; n != noNode; n = t.buf.next(n) {
		o := t.buf.seen(n, noLimit)
		if o == nil {
			continue
		}
		key, payload := t.buf.key(n), t.buf.value(o)
		d := b.SetDeferred(len(key)+store.SuffixLen+1, len(payload)+1)
		store.AppendVersion(d.Key[:0], key, 0, store.Committed)
		mvcc.AppendValue(d.Value[:0], o.flags, payload)
		if err := d.Finish(); err != nil {
			return store.Wrap("commit", err)
		}
		c.Patch = append(c.Patch, b.Len()-len(d.Value)-uvarintLen(len(d.Value)))
		if large {
			left.add(key, o.flags)
			c.Installs = append(c.Installs, partition.Install{Key: key, Forget: true})
			continue
		}
		c.Installs = append(c.Installs, partition.Install{Key: key, Version: mvcc.Version{Flags: o.flags, Value: payload}})
		if o.flags&mvcc.First != 0 {
			continue
		}
		t.garbage, _ = set.Find(key).Cache.Garbage(t.garbage[:0], key, c.Safe)
		for _, old := range t.garbage {
			t.key = store.AppendVersion(t.key[:0], key, old.TS, old.Kind)
			_ = b.SingleDelete(t.key, nil)
			c.Removed++
		}
	}
	c.Worn = left.end()
	for i := range t.runs {
		c.Worn = append(c.Worn, t.runs[i].worn...)
		e := t.runs[i].entry
		e.State = mvcc.RunCommitted
		value := e.Encode()
		if err := b.Set(mvcc.RunKey(e.First), value, nil); err != nil {
			return store.Wrap("commit", err)
		}
		c.Values = append(c.Values, b.Len())
		c.Runs = append(c.Runs, e)
	}
	t.ids = t.created(0)
	if err := set.AdoptStorages(b, t.ids); err != nil {
		return err
	}
	c.Created, c.Dropped = t.ids, t.dropped()
	if err := set.DropStorages(b, c.Dropped); err != nil {
		return err
	}
	if t.record != nil {
		if err := set.ForgetPrepared(b, t.record); err != nil {
			return err
		}
	}
	return t.draft(c)
}

// draft adds what the stream and a cluster need of the commit.
func (t *txn) draft(c *partition.Command) (err error) {
	set := t.s.db.set
	if r := t.redone; r != nil {
		c.Entry, err = t.log.Draft(c.Batch, r.Kept)
		c.Entry.End, c.Entry.Time = r.End, r.Time
		return err
	}
	if (len(t.runs)+len(t.ids)+len(c.Dropped) > 0 || t.record != nil) && set.InCluster() {
		if c.Undo, err = set.Undo(c.Batch); err != nil {
			return err
		}
	}
	if c.Entry, err = t.log.Draft(c.Batch, set.Stream.Held()); t.record != nil {
		c.Entry.XID = t.xid // also without steps: the others have it prepared
	}
	c.Entry.Met = t.met
	return err
}

// batch has room for a large buffer at once.
func (t *txn) batch() *pebble.Batch {
	n := len(t.buf.nodes)
	if n <= partition.MaxInstall {
		return t.db().store.NewBatch()
	}
	return t.db().store.DB.NewBatchWithSize(len(t.buf.data) + n*(store.SuffixLen+entryBytes))
}

// entryBytes is what a batch adds to a key, its suffix and its value, at least: the kind and two lengths.
const entryBytes = 5

func uvarintLen(n int) int {
	var b [binary.MaxVarintLen64]byte
	return binary.PutUvarint(b[:], uint64(n))
}

func (t *txn) Rollback() {
	if !t.open {
		return
	}
	set := t.s.db.set
	_ = t.undoRuns(0) // a failed store does it at its next start
	ids := t.created(0)
	t.abandonLoads(ids)
	_ = set.ForgetStorages(ids)
	t.db().rollbacks.Add(1)
	t.finish(t.s.handOver(), kv.Aborted)
}

// release gives the locks back and ends what the transaction reads.
func (t *txn) release(dep kv.Timestamp) {
	t.s.owner.ReleaseAll(dep)
}

// end makes the transaction ready for the next Begin.
func (t *txn) end(f kv.Fate) {
	if t.xid != 0 {
		t.s.db.set.EndXID(t.xid, f)
	}
	for _, v := range t.views {
		v.open = false
	}
	if t.serial != nil {
		t.serial.Abort() // nothing after a commit
		t.serial = nil
	}
	t.fault, t.spilling.buf = nil, buffer{}
	t.probing.reset()
	t.log.Discard()
	t.buf.reset()
	if cap(t.cmd.Installs) > partition.MaxInstall {
		t.cmd.Installs, t.cmd.Patch = nil, nil
	}
	t.progress.forget()
	t.open, t.xid, t.fixed, t.pinned, t.seen, t.base, t.cells = false, 0, 0, 0, 0, 0, false
	clear(t.events)
	t.events, t.runs, t.fresh, t.met = t.events[:0], t.runs[:0], t.fresh[:0], t.met[:0]
	t.loads, t.redone, t.also = t.loads[:0], nil, nil
	t.s.db.set.Slots.Leave(t.s.slot)
}

func (t *txn) finish(dep kv.Timestamp, f kv.Fate) {
	t.release(dep)
	t.end(f)
}
