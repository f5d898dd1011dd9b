// Package txn implements kv.DB for one store: sessions, transactions, views and commits.
//
// A transaction reads MVCC snapshots, locks the rows that it writes, and keeps its writes in a private buffer. Commit
// builds one batch, applies it under the commit mutex, releases the locks, and only then waits for the WAL (early lock
// release). The visibility watermark V advances after that wait; visibility.go has the rules.
//
// When the buffer exceeds Options.MaxBuffer, it is spilled to the store as a run: sstables whose versions have
// provisional timestamps, which other transactions ignore. The commit then only marks its runs as committed in the run
// map (mvcc.Runs). A prepared transaction is detached from its session first (prepared.go). A follower replays the
// leader's commits as local transactions (follower.go).
//
// Invariants:
//
//	X1  A snapshot is at least V, and includes every commit whose lock the session has taken over (session.dep).
//	X2  Locks are released after the commit is applied, never before.
//	X3  A handle that Begin returned is invalid after Commit or Rollback; the session's next Begin reuses it.
//	X4  Whatever lets a client learn of a commit (the reply, a released lock, a notification, its Fate) comes
//	    after every new snapshot has that commit.
//	X5  No client gets a row of a commit before that is as durable as the options asked for at Commit.
package txn

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/commit"
	"datapunk/kv/lock"
	"datapunk/kv/store"
	"datapunk/kv/stream"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	defaultMaxBuffer = 32 << 20
	defaultSort      = 64 << 20
	defaultRowCache  = 64 << 20
	keepBuffer       = 1 << 20 // a larger buffer is freed after its transaction
	lockBytes        = 64      // about what a row lock takes in memory
	backgroundEvery  = 200 * time.Millisecond
)

// Options configures a node's store.
type Options struct {
	Dir           string
	FS            vfs.FS      // nil: the operating system's
	Clock         clock.Clock // nil: the wall clock
	CacheBytes    int64       // the size of the block cache
	RowCacheBytes int64       // 0: 64 MB
	MemtableBytes uint64      // 0: 32 MB
	MaxBuffer     int         // bytes of a transaction's writes in memory, and as many for its row locks; 0: 32 MB
	SortBytes     int         // bytes of a load that are sorted in memory; 0: 64 MB
	DeadlockAfter time.Duration
	// MaxPrepared is max_prepared_transactions. If it is above 0, every row lock also keeps a copy of its key.
	MaxPrepared int
	// Offline means that the store is only inspected. Prepared transactions take no locks, and MaxPrepared does not
	// apply.
	Offline bool
	// Scratch means that the directory is a throwaway copy of another store (see store.Shadow), so that no background
	// work, such as garbage collection, is started.
	Scratch bool
	// Member means that the directory belongs to a member of a Raft cluster, so the store opens as a follower. To take
	// part in the cluster it must be opened with Join and the Raft log.
	Member bool
	// Waiting, if not nil, is called when Join starts to wait for the Raft log, with a function that writes a copy of
	// the store to a directory, and with nil when the wait ends. The caller can thus send a Raft snapshot meanwhile:
	// the log may be unable to advance until another member has received one.
	Waiting func(image func(dir string) error)
	// Decoder reads compressed storages. It must not serve another store.
	Decoder kv.Decoder
	Logger  store.Logger
	OnFlush func(kv.Flush) // see store.Options
	// OnFatal is called once when a write or sync has failed, and the process should end. No commit is acknowledged
	// afterwards.
	OnFatal func(error)
}

// DB implements kv.DB on Pebble.
type DB struct {
	opts     Options
	store    *store.Store
	pipeline *commit.Pipeline
	locks    *lock.Table
	serials  *lock.Serials
	life     *lifetime
	stopped  sync.WaitGroup
	next     atomic.Uint64

	peers            atomic.Pointer[Peers]
	history          history
	prepared         preparedSet
	replica          replica
	rejoined         commit.Rejoined
	rollbacks, large atomic.Int64
}

var _ kv.DB = (*DB)(nil)

// Open opens or creates a store.
func Open(o Options) (kv.DB, error) {
	db, err := Join(newLifetime(), o, nil)
	if err != nil {
		return nil, err
	}
	return db, nil
}

// Join opens the store of a cluster member as a follower of the given Raft log. If log is nil, it opens the store as
// Open does. If the store was the leader before, Join waits until the Raft log shows which of its last commits were
// replicated, and rolls back the others.
func Join(ctx context.Context, o Options, log kv.Log) (*DB, error) {
	o.Member = o.Member || log != nil
	if o.Clock == nil {
		o.Clock = clock.Wall{}
	}
	if o.RowCacheBytes == 0 {
		o.RowCacheBytes = defaultRowCache
	}
	if o.MaxBuffer == 0 {
		o.MaxBuffer = defaultMaxBuffer
	}
	if o.SortBytes == 0 {
		o.SortBytes = defaultSort
	}
	db := &DB{opts: o, life: newLifetime()}
	st, err := store.Open(store.Options{Dir: o.Dir, FS: o.FS, CacheBytes: o.CacheBytes, Memtable: o.MemtableBytes,
		Logger: o.Logger, OnFatal: o.OnFatal, OnFlush: o.OnFlush, Scratch: o.Scratch})
	if err != nil {
		return nil, err
	}
	db.store = st
	if o.Member {
		db.rejoined, err = commit.Rejoin(ctx, st, log, o.Waiting)
	} else {
		err = commit.Leave(st)
	}
	if err == nil {
		db.pipeline, err = commit.Open(commit.Options{Store: st, Clock: o.Clock, Decoder: o.Decoder, RowCacheBytes: o.RowCacheBytes, Follows: o.Member, End: db.rejoined.End})
	}
	if err != nil {
		_ = st.Close()
		return nil, err
	}
	// Replay starts at Raft index 2 at the earliest. Entry 1 stands for the data with which the cluster was founded,
	// which the founding member has even if it crashed before becoming leader.
	db.replica = replica{db: db, log: log, next: max(db.rejoined.Index, 1) + 1, pieces: map[kv.XID]*stream.PieceReader{}}
	db.serials = lock.NewSerials(db.pipeline.Oracle.Visible)
	db.locks = lock.NewTable(lock.Options{Clock: o.Clock, Applied: db.pipeline.Oracle.NewestApplied, DeadlockAfter: o.DeadlockAfter,
		Named: o.MaxPrepared > 0, NewFile: db.lockFile, MaxThin: max(o.MaxBuffer/lockBytes, 1)})
	if err := db.recoverPrepared(); err != nil {
		_ = st.Close()
		return nil, err
	}
	if o.Scratch {
		return db, nil
	}
	db.stopped.Add(2)
	go db.background()
	go db.reclaim()
	return db, nil
}

// Decoder implements kv.DB.
func (db *DB) Decoder() kv.Decoder { return db.opts.Decoder }

// lockFile creates a file for the spilled row locks of a large transaction.
func (db *DB) lockFile() (lock.File, error) {
	file, path, err := db.store.Spill(0)
	return spilledLocks{file, path, db.store}, err
}

// spilledLocks is a lock.File in the store's directory.
type spilledLocks struct {
	vfs.File
	path  string
	store *store.Store
}

func (f spilledLocks) WriteAt(b []byte, at int64) (int, error) {
	if err := f.store.Room(len(b)); err != nil {
		return 0, err
	}
	return f.File.WriteAt(b, at)
}

func (f spilledLocks) Close() error {
	defer f.store.RemoveSpill(f.path)
	return f.File.Close()
}

// worthLogging reports whether an error from background work should go to the server log. Errors that are reported
// elsewhere should not, such as corruption, which the store logs once for each damaged block.
func (db *DB) worthLogging(err error) bool {
	_, damage := errors.AsType[*kv.CorruptionError](err)
	return err != nil && !damage && !store.Unavailable(err) && db.opts.Logger != nil && db.store.Failed() == nil
}

// background syncs asynchronous commits and collects garbage.
func (db *DB) background() {
	defer db.stopped.Done()
	for {
		c, stop := db.opts.Clock.After(backgroundEvery)
		select {
		case <-db.life.Done():
			stop()
			return
		case <-c:
		}
		db.advanceRetention()
		if db.pipeline.FlushAsync() != nil {
			continue
		}
		start := db.opts.Clock.Now()
		if err := db.pipeline.Collect(); db.worthLogging(err) {
			db.opts.Logger.Errorf("collect garbage: %v", err)
		}
		if db.opts.Clock.Now().Sub(start) > backgroundEvery/8 { // a backlog of garbage must not delay asynchronous commits
			_ = db.pipeline.FlushAsync() // an error has stopped the store, or recurs in the next round
		}
	}
}

// reclaim periodically runs the slow part of garbage collection, which frees disk space. It has a goroutine of its own,
// so that it cannot delay the WAL syncs of asynchronous commits.
func (db *DB) reclaim() {
	defer db.stopped.Done()
	for {
		c, stop := db.opts.Clock.After(backgroundEvery)
		select {
		case <-db.life.Done():
			stop()
			return
		case <-c:
		}
		if err := db.pipeline.Reclaim(db.life); db.worthLogging(err) && db.life.Err() == nil {
			db.opts.Logger.Errorf("reclaim space: %v", err)
		}
	}
}

// Close stops the background work and closes the store. Sessions should be closed first; their calls fail from now on.
func (db *DB) Close() error {
	if !db.life.end() {
		return kv.ErrClosed
	}
	db.stopped.Wait()
	if db.store.Failed() == nil {
		_ = db.pipeline.FlushCells()
		_ = db.pipeline.FlushAsync()
	}
	db.pipeline.Stop()
	return db.store.Close()
}

// Locks implements kv.DB.
func (db *DB) Locks() []kv.LockInfo {
	defer db.announceApplied()
	return db.locks.Locks()
}

func (db *DB) RowLocks(key []byte) []kv.LockInfo {
	defer db.announceApplied()
	return db.locks.RowLocks(key)
}

// BlockedBy implements kv.DB.
func (db *DB) BlockedBy(id kv.SessionID) []kv.SessionID {
	return append(db.locks.BlockedBy(id), db.serials.BlockedBy(id)...)
}

// Snapshots implements kv.DB.
func (db *DB) Snapshots() map[kv.SessionID]kv.XID { return db.pipeline.Xmins(db.locks.Snapshots()) }

// Horizon implements kv.DB.
func (db *DB) Horizon() kv.Timestamp { return db.pipeline.Slots.Horizon() }

// Visible implements kv.DB.
func (db *DB) Visible() kv.Timestamp { return db.pipeline.Oracle.Visible() }

// NextXID implements kv.DB.
func (db *DB) NextXID() kv.XID { return db.pipeline.NextXID() }

// ApproximateSize estimates the bytes on disk of a span.
func (db *DB) ApproximateSize(span kv.Span) int64 {
	if db.store.Failed() != nil || db.unusedOverflow(span) {
		return 0
	}
	n, err := db.store.SpanSize(span)
	if err != nil {
		return 0
	}
	return int64(n)
}

// Vacuum implements kv.DB.
func (db *DB) Vacuum(ctx context.Context, spans ...kv.Span) (kv.VacuumStats, error) {
	return db.pipeline.GC.Vacuum(ctx, spans...)
}

// Compact implements kv.DB.
func (db *DB) Compact(ctx context.Context, spans ...kv.Span) error {
	return db.pipeline.Space.Compact(ctx, spans...)
}

// AllowRewrites decides whether garbage collection may rewrite spans (see kv.ForbidRewrites). At first it may.
func (db *DB) AllowRewrites(on bool) { db.pipeline.GC.AllowRewrites(on) }

// Checkpoint implements kv.DB.
func (db *DB) Checkpoint() error { return db.store.Checkpoint() }

// Shelve implements kv.DB. It starts a flush.
func (db *DB) Shelve() error { return db.store.BeginFlush() }

// Image implements kv.DB. On a leader it returns only once a majority has all commits in the checkpoint.
func (db *DB) Image(dir string) error {
	if err := db.store.Image(dir); err != nil || db.pipeline.Tenure() == nil {
		return err
	}
	return db.pipeline.SyncLog()
}

// Verify implements kv.DB.
func (db *DB) Verify(ctx context.Context, progress func(float64)) error {
	return db.pipeline.Verify(ctx, progress)
}

// Touched implements kv.DB.
func (db *DB) Touched() map[kv.StorageID]kv.Touched { return db.pipeline.Reader.Touched() }

// Cleaned implements kv.DB.
func (db *DB) Cleaned() map[kv.StorageID]kv.Cleaned { return db.pipeline.GC.Cleaned() }

// Remember implements kv.DB.
func (db *DB) Remember(id kv.StorageID, since kv.Timestamp) error {
	return db.pipeline.Remember(id, since)
}

// Forget implements kv.DB.
func (db *DB) Forget(id kv.StorageID) error { return db.pipeline.Forget(id) }

// Remembered implements kv.DB.
func (db *DB) Remembered() map[kv.StorageID]kv.Timestamp { return db.pipeline.GC.HeldTombstones() }

// Dead implements kv.DB.
func (db *DB) Dead(id kv.StorageID) int64 { return db.pipeline.GC.Dead(id) }

// Metrics implements kv.DB.
func (db *DB) Metrics() kv.Metrics {
	var m kv.Metrics
	db.pipeline.Counters(&m)
	m.LogBytes, m.Flushes = int64(db.store.Metrics().WAL.BytesWritten), db.store.Flushes()
	m.Rollbacks = db.rollbacks.Load()
	m.LargeCommits = db.large.Load()
	m.Deadlocks = db.locks.Deadlocks()
	return m
}

// lifetime is a context that ends with the DB's Close.
type lifetime struct {
	done chan struct{}
	once sync.Once
}

func newLifetime() *lifetime { return &lifetime{done: make(chan struct{})} }

func (l *lifetime) end() (first bool) {
	l.once.Do(func() { close(l.done); first = true })
	return first
}

func (l *lifetime) Deadline() (time.Time, bool) { return time.Time{}, false }
func (l *lifetime) Done() <-chan struct{}       { return l.done }
func (l *lifetime) Value(any) any               { return nil }
func (l *lifetime) Err() error {
	select {
	case <-l.done:
		return kv.ErrClosed
	default:
		return nil
	}
}

// Room returns an error if the disk has no space for the given number of additional bytes. With 0 bytes it checks only
// whether there is space to go on with writes that cannot be refused, such as replaying the Raft log.
func (db *DB) Room(bytes int) error { return db.store.Room(bytes) }

var _ interface {
	kv.DiskBacked
	kv.Replicated
} = (*DB)(nil)

// Spare implements kv.DiskBacked.
func (db *DB) Spare() int64 { return db.store.Spare() }

// BackgroundWaiters lists the sessions in which background work waits for a lock.
func (db *DB) BackgroundWaiters() []kv.SessionID { return db.locks.BackgroundWaiters() }

// Evict aborts the lock wait of a session listed by BackgroundWaiters with a deadlock error. It is used to break a
// deadlock that spans several stores.
func (db *DB) Evict(id kv.SessionID) { db.locks.Evict(id) }
