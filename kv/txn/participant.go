package txn

import (
	"context"
	"slices"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// Participant is a transaction as a part of one that spans several stores. All transactions of a DB implement it.
type Participant interface {
	kv.Txn
	kv.BulkInserter
	// SetCommand adopts the coordinator's command number, which only rises.
	SetCommand(uint32)
	// ViewAt opens a view of a snapshot that the caller keeps from garbage collection, with the writes before a command.
	ViewAt(snapshot kv.Timestamp, command uint32) kv.View
	// AdoptStorage is CreateStorage with an id that another store has allotted.
	AdoptStorage(kv.StorageID) error
	// OnCommitFirst is OnCommit ahead of all other hooks. No RollbackTo may follow.
	OnCommitFirst(func(kv.Timestamp))
	// Wrote reports whether Commit has anything to write.
	Wrote() bool
	// ReadsDurable reports whether WaitVisible would return at once.
	ReadsDurable() bool
}

func (t *txn) SetCommand(command uint32) { t.command = max(t.command, command) }
func (t *txn) Wrote() bool               { return t.position() > 0 || t.changesMore() }
func (t *txn) ReadsDurable() bool        { return t.db().set.Oracle.Visible() >= t.seen }

func (t *txn) OnCommitFirst(fn func(kv.Timestamp)) {
	t.events = slices.Insert(t.events, 0, event{hook: fn})
}

func (t *txn) ViewAt(snapshot kv.Timestamp, command uint32) kv.View {
	if oldest := t.s.slot.Snapshot(); oldest == 0 || snapshot < oldest {
		t.db().set.Slots.Keep(t.s.slot, snapshot)
	}
	since := t.fixed
	if since == 0 {
		since = snapshot
	}
	v := t.at(snapshot, since)
	v.command = command
	return v
}

func (t *txn) AdoptStorage(id kv.StorageID) error {
	if err := t.db().set.RedoStorage(id); err != nil {
		return err
	}
	t.events = append(t.events, event{created: id})
	return t.step(kv.StepCreate, id)
}

// Retention keeps snapshots from garbage collection outside of any transaction. Its methods are not called concurrently.
type Retention struct {
	db   *DB
	slot *mvcc.Slot
}

// NewRetention returns one that keeps nothing yet. It lasts as long as the store.
func (db *DB) NewRetention() *Retention { return &Retention{db, db.set.Slots.Add()} }

// Snapshot returns and keeps a snapshot of all applied commits, which may not be durable yet.
func (r *Retention) Snapshot() kv.Timestamp {
	if r.slot.Snapshot() == 0 {
		r.db.set.Slots.Enter(r.slot, 0)
	}
	return r.db.set.Oracle.NewestApplied()
}

// Retain releases the snapshots before oldest, or all for 0.
func (r *Retention) Retain(oldest kv.Timestamp) { r.db.set.Slots.Keep(r.slot, oldest) }

// AwaitVisible waits until the watermark has reached a snapshot.
func (db *DB) AwaitVisible(ctx context.Context, snapshot kv.Timestamp) error {
	return db.set.Oracle.WaitVisible(ctx, snapshot, db.store.Failed)
}

// SyncCells waits until all changes of cells are durable.
func (db *DB) SyncCells() error { return db.set.SyncCells() }

// Following reports whether the store replays the commits of another.
func (db *DB) Following() bool { return db.set.Following() }

// ReserveXIDs returns numbers for transactions that other nodes coordinate. Their fate stays unknown here.
func (db *DB) ReserveXIDs(n int) []kv.XID {
	list := make([]kv.XID, n)
	for i := range list {
		list[i] = db.set.NewXID()
		db.set.EndXID(list[i], kv.Unknown)
	}
	return list
}
