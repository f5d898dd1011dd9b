package dryrun

import (
	"bytes"
	"context"
	"encoding/binary"
	"sync/atomic"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/kv"
	"datapunk/types"
)

// Store is a kv.DB in which every scan is empty and every lock is granted. It records Effects, and serves one goroutine.
type Store struct {
	kv.DB   // nil: a dry run skips the statements that need the other methods
	Effects Effects
	// OnLock may refuse the lock of a relation.
	OnLock func(relation types.OID) error

	cells map[string]kv.Cell
	keys  map[string]bool // that were written
}

// NewStore returns an empty Store.
func NewStore() *Store {
	s := &Store{cells: map[string]kv.Cell{}, keys: map[string]bool{}}
	s.Reset()
	return s
}

// Reset begins new Effects.
func (s *Store) Reset() {
	s.Effects = Effects{Locks: map[types.OID]kv.Mode{}, Scanned: map[kv.StorageID]bool{}, Probed: map[kv.StorageID]bool{}}
}

var lastID atomic.Uint32

// newID returns an OID or storage id far from real ones and distinct from those of other dry runs, since caches are keyed by them.
func newID() uint32 { return 0x3800_0000 + lastID.Add(1)%0x0700_0000 }

func storageOf(span kv.Span) kv.StorageID { return kv.StorageID(binary.BigEndian.Uint32(span.Start)) }

func (s *Store) NewSession() kv.Session                  { return session{s} }
func (*Store) Visible() kv.Timestamp                     { return 1 }
func (*Store) Horizon() kv.Timestamp                     { return 1 }
func (*Store) NextXID() kv.XID                           { return 4 }
func (*Store) Stream() kv.Stream                         { return nil }
func (*Store) Prepared() []kv.Prepared                   { return nil }
func (*Store) Snapshots() map[kv.SessionID]kv.XID        { return nil }
func (*Store) Touched() map[kv.StorageID]kv.Touched      { return nil }
func (*Store) Metrics() kv.Metrics                       { return kv.Metrics{} }
func (*Store) Decoder() kv.Decoder                       { return nil }
func (*Store) ApproximateSize(kv.Span) int64             { return 0 }
func (*Store) Dead(kv.StorageID) int64                   { return 0 }
func (*Store) Checkpoint() error                         { return nil }
func (*Store) Shelve() error                             { return nil }
func (*Store) Remember(kv.StorageID, kv.Timestamp) error { return nil }
func (*Store) Forget(kv.StorageID) error                 { return nil }
func (*Store) Remembered() map[kv.StorageID]kv.Timestamp { return nil }
func (*Store) Compact(context.Context, ...kv.Span) error { return nil }

func (s *Store) Vacuum(_ context.Context, spans ...kv.Span) (kv.VacuumStats, error) {
	for _, span := range spans {
		s.Effects.Scanned[storageOf(span)] = true
	}
	return kv.VacuumStats{}, nil
}

type session struct{ store *Store }

func (s session) Begin(o kv.TxnOptions) kv.Txn                                   { return &txn{store: s.store, options: o} }
func (session) ID() kv.SessionID                                                 { return 1 }
func (session) LockAdvisory(context.Context, kv.AdvisoryID, bool, kv.Wait) error { return nil }
func (session) UnlockAdvisory(kv.AdvisoryID, bool) bool                          { return true }
func (session) UnlockAllAdvisory()                                               {}
func (session) Deadlocks() int64                                                 { return 0 }
func (session) OnLongWait(func(kv.LongWait))                                     {}
func (session) Close()                                                           {}

// txn keeps only its commit hooks, by which the forked catalog publishes changes.
type txn struct {
	store   *Store
	options kv.TxnOptions
	hooks   []func(kv.Timestamp)
}

func (t *txn) LockRelation(ctx context.Context, object kv.ObjectID, mode kv.Mode, _ kv.Wait) error {
	if err := ctx.Err(); err != nil || types.OID(object.Class) != desc.ClassRelation {
		return err
	}
	oid := types.OID(object.Object)
	t.store.Effects.Locks[oid] = max(t.store.Effects.Locks[oid], mode)
	return t.store.OnLock(oid)
}

func (t *txn) UpdateCell(_ context.Context, key []byte, update func(kv.Cell) (kv.Cell, error)) error {
	cell := t.store.cells[string(key)]
	if bytes.Equal(key, store.OIDCell()) {
		cell.Value = binary.BigEndian.AppendUint32(nil, newID())
	}
	cell, err := update(cell)
	if err == nil {
		t.store.cells[string(key)] = cell
	}
	return err
}

func (t *txn) Latest(_ context.Context, key []byte) (kv.Latest, error) {
	return kv.Latest{Found: t.store.keys[string(key)]}, nil
}

// Put remembers only that an index build has a record, which the build checks.
func (t *txn) Put(key, _ []byte) error {
	if storageOf(kv.Span{Start: key}) == store.BuildStorage {
		t.store.keys[string(key)] = true
	}
	return nil
}

func (t *txn) Commit(context.Context) (kv.Timestamp, error) {
	for _, hook := range t.hooks {
		hook(1)
	}
	t.hooks = nil
	return 1, nil
}

func (t *txn) RollbackTo(mark kv.Savepoint) error {
	t.hooks = t.hooks[:mark.Hooks]
	return nil
}

func (*txn) Forks() kv.Forks                           { return nil }
func (t *txn) Rollback()                               { t.hooks = nil }
func (t *txn) Savepoint() kv.Savepoint                 { return kv.Savepoint{Hooks: len(t.hooks)} }
func (t *txn) OnCommit(hook func(kv.Timestamp))        { t.hooks = append(t.hooks, hook) }
func (t *txn) Options() kv.TxnOptions                  { return t.options }
func (t *txn) SetOptions(o kv.TxnOptions)              { t.options = o }
func (t *txn) ReadCell(key []byte) (kv.Cell, error)    { return t.store.cells[string(key)], nil }
func (t *txn) View(context.Context) (kv.View, error)   { return view{}, nil }
func (t *txn) Newest(context.Context) (kv.View, error) { return view{}, nil }

func (t *txn) LatestScan(span kv.Span, _ kv.ScanOptions) kv.Scanner {
	return scanner{t.store, storageOf(span)}
}
func (*txn) CreateStorage(context.Context) (kv.StorageID, error) { return kv.StorageID(newID()), nil }
func (*txn) Prepare(context.Context, string, []byte) error       { return Skip("prepare transactions") }

func (*txn) LockRow(context.Context, []byte, kv.Strength, kv.Wait) error         { return nil }
func (*txn) LockAdvisory(context.Context, kv.AdvisoryID, bool, kv.Wait) error    { return nil }
func (*txn) OutwaitHolders(context.Context, kv.ObjectID, kv.Mode, kv.Wait) error { return nil }
func (*txn) OutwaitSnapshots(context.Context, kv.Timestamp, kv.Wait) error       { return nil }
func (*txn) ReadOverflow([]byte, func([]byte) error) (bool, error)               { return false, nil }

func (*txn) XID() kv.XID                         { return 3 }
func (*txn) Assigned() kv.XID                    { return 0 }
func (*txn) Command() uint32                     { return 0 }
func (*txn) NextCommand()                        {}
func (*txn) WaitVisible(context.Context) error   { return nil }
func (*txn) UnlockLast()                         {}
func (*txn) UnlockRelation(kv.ObjectID, kv.Mode) {}
func (*txn) Delete(_, _ []byte) error            { return nil }
func (*txn) Streamed() bool                      { return false }
func (*txn) Decoded() bool                       { return false }
func (*txn) Note([]byte, bool) error             { return nil }
func (*txn) DropStorage(kv.StorageID)            {}
func (*txn) NewLoad(kv.StorageID) kv.Load        { return load{} }
func (*txn) NewSorter() kv.Sorter                { return sorter{} }
func (*txn) Fresh(kv.StorageID) bool             { return false }
func (*txn) HasOverflow(kv.StorageID) bool       { return false }
func (*txn) CanOverflow(kv.StorageID) bool       { return true }
func (*txn) NewValueID() kv.ValueID              { return kv.ValueID{} }

type sorter struct{}

func (sorter) Add(_, _ []byte) error        { return nil }
func (sorter) Next() (_, _ []byte, _ error) { return nil, nil, nil }
func (sorter) Close()                       {}

// view does not record its scans: only sampling and the planner's estimates use it.
type view struct{}

func (view) Snapshot() kv.Timestamp                                     { return 1 }
func (view) Progress() *kv.Progress                                     { return &kv.Progress{} }
func (view) Get(context.Context, []byte) ([]byte, bool, error)          { return nil, false, nil }
func (view) GetEach(context.Context, [][]byte, func(_, _ []byte)) error { return nil }
func (view) Scan(kv.Span, kv.ScanOptions) kv.Scanner                    { return scanner{} }
func (view) Shared(bool) bool                                           { return false }
func (view) Parts(kv.Span, int) ([]kv.Span, error)                      { return nil, nil }
func (view) Settled() bool                                              { return true }
func (view) Changed(kv.Latest) bool                                     { return false }
func (view) Unchanged([]byte) bool                                      { return true }
func (view) Close()                                                     {}

type scanner struct {
	store   *Store // or nil
	storage kv.StorageID
}

func (s scanner) Next(_ context.Context, batch *kv.Batch, limit int) error {
	switch batch.Reset(); {
	case s.store == nil:
	case limit == 1:
		s.store.Effects.Probed[s.storage] = true
	default:
		s.store.Effects.Scanned[s.storage] = true
	}
	return nil
}

func (scanner) Again(kv.Span) bool { return false }
func (scanner) Close()             {}

type load struct{}

func (load) Add(context.Context, []byte, []byte, kv.Timestamp) error { return nil }
func (load) Finish(context.Context) error                            { return nil }
func (load) Squeeze()                                                {}
func (load) Abandon()                                                {}
