package txn

import (
	"context"
	"slices"

	"datapunk/kv"
)

// Participant is one store's part of a distributed transaction. All transactions of a DB implement it.
type Participant interface {
	kv.Txn
	kv.BulkInserter
	// SetCommand adopts the coordinator's command number, which never decreases.
	SetCommand(uint32)
	// ViewAt opens a view at a snapshot, which also sees the transaction's writes from before the given command. The
	// caller must protect the snapshot from garbage collection.
	ViewAt(snapshot kv.Timestamp, command uint32) kv.View
	// TryViewAt opens a view as ViewAt does, but fails with kv.ErrTooOld if garbage collection has passed the snapshot.
	TryViewAt(snapshot kv.Timestamp, command uint32) (kv.View, error)
	// LatestAt returns the newest committed version of a key in a snapshot, even if that is a deletion.
	LatestAt(key []byte, snapshot kv.Timestamp) (kv.Latest, error)
	// NoteRead and NoteWrite record a Serializable transaction's reads and writes in other stores.
	NoteRead(kv.Span, kv.Sieve) error
	NoteWrite(key []byte) error
	// PrepareSecondary prepares the transaction as a secondary: a participant in a two-phase commit whose outcome and
	// commit timestamp another store decides. DB.CommitSecondary commits it.
	PrepareSecondary(ctx context.Context, name string, note []byte) (Secondary, error)
	// AdoptStorage creates a storage under an id that another store has allocated.
	AdoptStorage(kv.StorageID) error
	// AdoptXID ties an XID from DB.ReserveXID to this transaction, so that it is marked as committed or aborted when
	// the transaction ends.
	AdoptXID(kv.XID)
	// OnCommitFirst registers a commit hook that runs before all others. No RollbackTo may follow.
	OnCommitFirst(func(kv.Timestamp))
	// Wrote reports whether Commit has anything to write.
	Wrote() bool
	// ReadsDurable reports whether everything that the transaction has read is durable.
	ReadsDurable() bool
}

func (t *txn) SetCommand(command uint32) { t.command = max(t.command, command) }
func (t *txn) Wrote() bool               { return t.position() > 0 || t.changesMore() }

func (t *txn) OnCommitFirst(fn func(kv.Timestamp)) {
	t.events = slices.Insert(t.events, 0, event{hook: fn})
}

func (t *txn) ViewAt(snapshot kv.Timestamp, command uint32) kv.View {
	if oldest := t.s.slot.Snapshot(); oldest == 0 || snapshot < oldest {
		t.db().pipeline.Slots.Keep(t.s.slot, snapshot)
	}
	since := t.fixed
	if since == 0 {
		since = snapshot
	}
	v := t.openView(snapshot, since)
	v.command = command
	return v
}

func (t *txn) TryViewAt(snapshot kv.Timestamp, command uint32) (kv.View, error) {
	oldest := t.s.slot.Snapshot()
	v := t.ViewAt(snapshot, command)
	if (oldest == 0 || snapshot < oldest) && t.db().pipeline.Slots.Passed(t.s.slot, snapshot) {
		v.Close()
		return nil, kv.ErrTooOld
	}
	return v, nil
}

func (t *txn) LatestAt(key []byte, snapshot kv.Timestamp) (kv.Latest, error) {
	v, err := t.TryViewAt(snapshot, 0)
	if err != nil {
		return kv.Latest{}, err
	}
	defer v.Close()
	flags, value, at, found, err := t.db().pipeline.Get(key, snapshot, &t.misses)
	if err != nil || !found {
		return kv.Latest{}, err
	}
	return latest(flags, value, at, false, 0), nil
}

func (t *txn) NoteRead(span kv.Span, sieve kv.Sieve) error {
	if t.serial == nil {
		return nil
	}
	return t.serial.Read(span.Start, span.End, sieve)
}

func (t *txn) NoteWrite(key []byte) error {
	if t.serial == nil || t.options.Observes {
		return nil
	}
	return t.serial.Write(key)
}

func (t *txn) AdoptStorage(id kv.StorageID) error {
	if err := t.db().pipeline.RedoStorage(id); err != nil {
		return err
	}
	t.events = append(t.events, event{created: id})
	return t.step(kv.StepCreate, id)
}

// AwaitVisible waits until all commits up to snapshot are visible, that is, applied and as durable as they requested.
func (db *DB) AwaitVisible(ctx context.Context, snapshot kv.Timestamp) error {
	return db.pipeline.Oracle.WaitVisible(ctx, snapshot, db.store.Failed)
}

// SyncCells waits until all changes to cells (non-transactional data such as sequences) are durable.
func (db *DB) SyncCells() error { return db.pipeline.SyncCells() }

// Following reports whether the store is a follower or a standby, which replays another store's commits.
func (db *DB) Following() bool { return db.pipeline.Following() }
