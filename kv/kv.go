// Package kv is the interface of the transactional key-value store, which uses multi-version concurrency control
// (MVCC).
//
// A key is a storage id (StoragePrefix) followed by order-preserving bytes that the caller encodes; a value is opaque.
// The layers above use these interfaces, and never Pebble, the clock or the lock table. Optional capabilities are
// declared in capability.go, and found with As.
//
// server/node builds the implementation: kv/txn over kv/commit over kv/store, and kv/shard above these for several
// Raft groups. kv/kvtest has a reference implementation in memory, and a conformance suite that both pass. The suite
// leaves out the commit stream and checkpoints on disk, which only kv/txn has.
//
// Invariants:
//
//	I1  A commit is acknowledged only after it is durable (unless asynchronous), and after every commit with a
//	    smaller timestamp is applied.
//	I2  A View never changes: it sees the commits at or below its snapshot, and its own transaction's writes of
//	    earlier commands, and nothing else.
//	I3  A transaction writes a key only while it holds the key's row lock in Exclusive (NoKeyExclusive if the
//	    key's identity stays), or a lock that every writer of the key takes, or while the key is private to it.
//	I4  After a crash exactly the durable commits remain, each in full.
//	I5  The byte slices that Get, Latest and Batch return are never modified. Those of a Batch are valid until
//	    its next fill, the others for as long as the caller keeps them.
package kv

import (
	"context"
	"encoding/binary"
	"time"

	"datapunk/internal/threshold"
)

// StorageID identifies one physical tree of keys: the rows of a table, an index or a sequence. It corresponds to
// PostgreSQL's relfilenode, so TRUNCATE and rewrites change it.
type StorageID uint32

// FirstStorage is the first id that CreateStorage allocates. Lower ids are fixed, for the catalog and the node's
// metadata.
const FirstStorage StorageID = 16

// StorageLen is the length of a storage's id at the start of its keys.
const StorageLen = 4

// StoragePrefix appends the 4 big-endian bytes every key of the storage starts with.
func StoragePrefix(dst []byte, id StorageID) []byte {
	return binary.BigEndian.AppendUint32(dst, uint32(id))
}

// StorageOf returns the storage of a key.
func StorageOf(key []byte) StorageID { return StorageID(binary.BigEndian.Uint32(key)) }

// Timestamp is a hybrid logical clock value: milliseconds since the Unix epoch
// shifted left by 16, plus a counter. Commit order is timestamp order.
type Timestamp uint64

// TimestampOf returns the last timestamp of a time's millisecond.
func TimestampOf(t time.Time) Timestamp { return Timestamp(t.UnixMilli())<<16 | (1<<16 - 1) }

// Time returns the start of a timestamp's millisecond.
func (ts Timestamp) Time() time.Time { return time.UnixMilli(int64(ts >> 16)) }

// XID is a transaction ID, which users see as xmin and txid. It is assigned at the first write, is at least 3, and is
// never reused. Row headers store its low 32 bits.
type XID uint64

// StatusHistory is the number of recent XIDs whose status is kept.
const StatusHistory = 1 << 20

// Fate is the status of a transaction, as pg_xact_status reports it.
type Fate uint8

// Transaction statuses.
const (
	Unknown Fate = iota // it ended long ago, or its outcome was lost with a node
	InProgress
	Committed // and durable
	Aborted
	Future // the XID has not been assigned yet
)

// Progress describes which transactions have ended as of a View, like PostgreSQL's pg_snapshot: all below Min, and
// those below Next that are not in Running. A writer has ended if the View sees its commit; a read-only transaction, as
// soon as it finishes.
type Progress struct {
	Min, Next XID
	Running   []XID // in order, without the View's own transaction
}

// Isolation is a transaction's isolation level.
type Isolation uint8

// The isolation levels. READ UNCOMMITTED is ReadCommitted, as in PostgreSQL.
const (
	ReadCommitted  Isolation = iota // a new snapshot for each View
	RepeatableRead                  // one snapshot; the caller raises ErrWriteConflict
	Serializable                    // also, any call may return ErrSerialization, after which only Rollback is allowed
)

// Durability specifies the condition that Commit waits for.
type Durability uint8

// The levels of synchronous_commit. On a single node the last two equal Sync.
const (
	Sync        Durability = iota // the WAL is on disk; in a cluster, the Raft log is on the disks of a majority
	Async                         // a timer syncs the WAL within 600 ms
	LocalSync                     // the commit is on this node's disk
	RemoteApply                   // as Sync, and readers on the other nodes see the commit
)

// DB is one node's store.
type DB interface {
	// NewSession returns a session, which must be closed. It is used by one goroutine at a time.
	NewSession() Session

	// Locks lists granted and awaited locks, for pg_locks. A granted row lock appears only if another session has asked
	// for it.
	Locks() []LockInfo
	// RowLocks lists the holders of a row lock, each with its greatest strength.
	RowLocks(key []byte) []LockInfo
	// BlockedBy returns the sessions that block the given one, for pg_blocking_pids. They either hold or await a
	// conflicting lock, or are the writers for which a SERIALIZABLE READ ONLY DEFERRABLE transaction waits.
	BlockedBy(SessionID) []SessionID

	// Snapshots returns the xmin of each session that has a snapshot: the oldest XID that had not ended for it.
	Snapshots() map[SessionID]XID
	// Horizon returns the GC horizon, the oldest snapshot that any View may still read.
	Horizon() Timestamp
	// Linger sets the MVCC retention period: the horizon stays at least this far behind the clock, for AS OF reads.
	Linger(time.Duration)
	// Visible returns the visibility watermark: the timestamp up to which all commits can be read. Every commit at or
	// below it has been applied to the store, and is either durable or was committed asynchronously.
	Visible() Timestamp
	// NextXID returns the XID that will be assigned next.
	NextXID() XID
	// Fate returns the status of a transaction.
	Fate(XID) Fate

	// Decoder returns the reader for the columnar segments of compressed tables, or nil if the store has none.
	Decoder() Decoder

	// Stream returns the commit stream, the logical log of changes that replication slots and archiving read, or nil if
	// the store keeps none.
	Stream() Stream

	// Prepared lists the transactions prepared for two-phase commit, oldest first. On a follower, preparing, committing
	// or rolling back such a transaction fails with ErrReadOnly.
	Prepared() []Prepared
	// CommitPrepared commits a prepared transaction, and returns when that is durable. If applied is not nil, it is
	// called with the commit timestamp before any lock is released. After an error other than ErrClosed the transaction
	// is still prepared.
	CommitPrepared(ctx context.Context, x XID, applied func(Timestamp)) (Timestamp, error)
	// RollbackPrepared durably rolls back a prepared transaction.
	RollbackPrepared(ctx context.Context, x XID) error

	// ApproximateSize estimates the bytes on disk of a span.
	ApproximateSize(Span) int64
	// Vacuum removes the versions in the spans that no View can see, and counts the live, dead and removed versions. It
	// may skip ranges that an earlier call covered. Files are compacted later, if worthwhile.
	Vacuum(ctx context.Context, spans ...Span) (VacuumStats, error)
	// Compact compacts the files of the spans immediately, which frees the disk space of removed versions.
	Compact(ctx context.Context, spans ...Span) error
	// Checkpoint flushes the memtables. Commits are durable without it.
	Checkpoint() error
	// Shelve starts a flush of the memtables, and does not wait for it. This speeds up later scans for recent changes
	// (ScanOptions.Since), which can skip old rows in sstables but not in memtables.
	Shelve() error
	// Image writes a consistent, openable copy of the store (a Pebble checkpoint) to a new directory. The copy has all
	// commits up to some point during the call, and shares files with the store by hard links.
	Image(dir string) error
	// Verify reads everything, and checks checksums and key order. progress gets the fraction done, from 0 to 1.
	Verify(ctx context.Context, progress func(float64)) error

	// Touched returns each storage's read I/O statistics since the last call. Cleaned returns, also per storage and
	// since its last call, the row versions that background garbage collection has removed after large changes.
	Touched() map[StorageID]Touched
	Cleaned() map[StorageID]Cleaned
	// Dead returns the number of replaced or deleted rows of a storage whose old versions have not been removed.
	Dead(StorageID) int64
	// Remember keeps garbage collection from removing a storage's tombstones committed after since, so that scans for
	// changes (ScanOptions.Since) can report those deletions. It must be called before the GC horizon passes since, or
	// while the tombstones are already retained. A later call may release older ones, and Forget releases all.
	Remember(id StorageID, since Timestamp) error
	Forget(id StorageID) error
	// Remembered returns, for each storage whose tombstones are retained by Remember, the timestamp after which they
	// are kept.
	Remembered() map[StorageID]Timestamp
	// Metrics returns counters since the start: commits, syncs, cache hits.
	Metrics() Metrics
	Close() error
}

// SessionID identifies a session in lock reports.
type SessionID uint64

// Session holds the state that outlives a transaction: session-level advisory locks, and the slot that protects its
// oldest snapshot from garbage collection.
type Session interface {
	ID() SessionID
	// Begin starts a transaction; only one may be open at a time. It costs no I/O, no clock read and, after the first,
	// no allocation: the handle of a finished transaction is invalid, and the next Begin may return it again.
	Begin(TxnOptions) Txn
	// LockAdvisory takes a session-level advisory lock (counted, as PostgreSQL's).
	LockAdvisory(ctx context.Context, id AdvisoryID, shared bool, wait Wait) error
	// UnlockAdvisory releases such a lock once. It reports false if the lock was not held.
	UnlockAdvisory(id AdvisoryID, shared bool) bool
	UnlockAllAdvisory()
	// Deadlocks returns how often the session has been the victim of a deadlock.
	Deadlocks() int64
	// OnLongWait sets the callback for lock waits that exceed TxnOptions.DeadlockAfter. It is called on the waiting
	// goroutine, under no lock.
	OnLongWait(func(LongWait))
	Close()
}

// TxnOptions are fixed for the life of a transaction, except those that SET may change until the first View.
type TxnOptions struct {
	Isolation Isolation
	// Uncommitted means that ReadCommitted was requested as READ UNCOMMITTED, which changes only its name.
	Uncommitted bool
	ReadOnly    bool
	// Observes marks a transaction that is read-only as far as others can tell: it may write, but only data that no
	// other transaction can read. It corresponds to SQL's READ ONLY, which allows writes to temporary tables.
	// Serializable uses it for the read-only optimization.
	Observes bool
	// Deferrable makes the first View of a Serializable read-only transaction (see Observes) wait for a safe snapshot,
	// with which it can neither fail nor make others fail.
	Deferrable bool
	// Snapshot, if not 0, is a snapshot imported from another transaction, as by SET TRANSACTION SNAPSHOT. The exporter
	// must protect it from garbage collection by keeping a View of it open: in RepeatableRead until this transaction
	// has its first View, and in ReadCommitted whenever this one opens a View.
	Snapshot   Timestamp
	Durability Durability
	// DeadlockAfter is deadlock_timeout in ms: after waiting this long for a lock, the transaction checks for a
	// deadlock and aborts if it finds one. 0 selects the store's default.
	DeadlockAfter int64
	// Past, if not 0, is the AS OF timestamp at which the transaction reads; it overrides the other options. The
	// transaction cannot write, and its first View returns ErrTooOld if the horizon has passed that timestamp.
	Past Timestamp
	// Local keeps the writes made while it is set out of the commit stream, so that they are neither replicated nor
	// archived. It is for data that each node derives for itself.
	Local bool
}

// Cell is a non-transactional value, such as a sequence's state: a change to it is never rolled back. Value is the
// current value, and Kept the one restored after a crash. They differ when a sequence logs a value several steps ahead,
// so that it need not log each nextval. A nil Kept means the same as Value.
type Cell struct{ Value, Kept []byte }

// Txn is one transaction. After an error of a write, only RollbackTo and Rollback are allowed.
type Txn interface {
	Overflow

	Options() TxnOptions
	// SetOptions changes the options; the isolation only before the first View.
	SetOptions(TxnOptions)

	// XID returns the transaction's ID, and assigns one at the first call.
	XID() XID
	// Assigned returns the XID if one has been assigned, else 0.
	Assigned() XID
	// Command returns the number of the current command, from 0.
	Command() uint32
	// NextCommand ends a command: later Views see its writes.
	NextCommand()

	// View takes a snapshot according to the isolation level, and combines it with the writes of earlier commands.
	// Several may be open. Each must be closed once, before the transaction ends.
	View(ctx context.Context) (View, error)
	// Newest returns a View of everything committed now, even in RepeatableRead and Serializable. The View's Changed
	// method still compares with the transaction's own, older snapshot.
	Newest(ctx context.Context) (View, error)
	// WaitVisible waits until everything that the transaction has read is durable. It must be called before any reply
	// is sent to the client, and rarely blocks.
	WaitVisible(ctx context.Context) error

	// LockRow locks a key until the transaction ends, or is rolled back to an earlier savepoint. It does not check
	// whether the row has changed since the snapshot. In RepeatableRead and above the caller must do that under the
	// lock, by passing the result of Latest to View.Changed, and raise ErrWriteConflict if so. Inserting a key that
	// another transaction has deleted is not such a conflict.
	LockRow(ctx context.Context, key []byte, strength Strength, wait Wait) error
	// UnlockLast releases the lock acquired by the last LockRow, if any. Nothing may have been locked or written since.
	UnlockLast()
	// LockRelation locks an object in one of PostgreSQL's eight modes.
	LockRelation(ctx context.Context, object ObjectID, mode Mode, wait Wait) error
	// UnlockRelation releases one grant early, as PostgreSQL does for catalogs and analyzed tables. It must not follow
	// a write to the relation.
	UnlockRelation(object ObjectID, mode Mode)
	// LockAdvisory takes a transaction-level advisory lock.
	LockAdvisory(ctx context.Context, id AdvisoryID, shared bool, wait Wait) error

	// OutwaitHolders waits for the end of every other transaction that now holds a conflicting lock on the object, like
	// PostgreSQL's WaitForLockers. It acquires nothing and blocks nobody.
	OutwaitHolders(ctx context.Context, object ObjectID, mode Mode, wait Wait) error
	// OutwaitSnapshots waits until no View of another transaction, open now or later, reads below ts, like PostgreSQL's
	// WaitForOlderSnapshots. ts must be at or below DB.Visible. See also ScopedSession.
	OutwaitSnapshots(ctx context.Context, ts Timestamp, wait Wait) error

	// Latest reads the newest applied version of a key, including own writes of every command, whatever the isolation
	// level. The result is stable only under a lock on the key.
	Latest(ctx context.Context, key []byte) (Latest, error)
	// LatestScan scans the newest applied version of each key in a span, ignoring the transaction's snapshot. If
	// opts.Since is set, it must be the snapshot of an open View. The scan then returns everything committed after that
	// snapshot, including the rows that a large transaction had spilled to the store before it. It may return older
	// rows too.
	LatestScan(span Span, opts ScanOptions) Scanner

	// Put and Delete write to the transaction's buffer, and the caller must hold the row's lock or another that
	// excludes all its writers. They copy key and value, and never return ErrWriteConflict (see LockRow). A key begins
	// with a storage id, and has at most 1 MB.
	Put(key, value []byte) error
	// Delete writes a tombstone. If the row is deleted because an UPDATE changes its key, moved is the new key, or only
	// the prefix of the new storage; otherwise it is nil. A transaction that was waiting for the row's lock gets it in
	// Latest.Moved, and so learns that the row has moved.
	Delete(key, moved []byte) error

	// Streamed reports whether the transaction's changes are recorded in the commit stream, the logical log for
	// replication and archiving. As a side effect it assigns an XID.
	Streamed() bool
	// Note adds a logical message to the commit stream, in order with the transaction's writes, if those are recorded
	// there (see Streamed). If landmark is true, the commit is also indexed, so that Stream.Landmarks can find it
	// without reading the whole stream.
	Note(note []byte, landmark bool) error

	// CreateStorage allocates a storage, which is removed unless the transaction commits. DropStorage removes one after
	// the commit, once no View can need it.
	CreateStorage(ctx context.Context) (StorageID, error)
	DropStorage(StorageID)
	// NewLoad bulk loads a storage that this transaction has created. It bypasses the write buffer, and ingests sorted
	// files.
	NewLoad(StorageID) Load
	NewSorter() Sorter
	// Fresh reports whether the caller may fill a storage with a bulk load (NewLoad) instead of a Put of each row, with
	// no visible difference. This holds if the transaction created the storage after its last savepoint and has not
	// written to it, and no View opened since then is still open, except the caller's. It returns true at most once for
	// a storage.
	Fresh(StorageID) bool
	// Forks gives access to durable snapshots (pins) and copy-on-write copies (forks) of storages. It returns nil if
	// the store does not support them.
	Forks() Forks

	// UpdateCell replaces a non-transactional cell by the result of fn. The change stays whether or not the transaction
	// commits, and Commit waits until it is durable, even without other writes. Updates of one cell are serialized.
	UpdateCell(ctx context.Context, key []byte, fn func(old Cell) (Cell, error)) error
	ReadCell(key []byte) (Cell, error)

	// Savepoint returns a mark for RollbackTo, in constant time.
	Savepoint() Savepoint
	// RollbackTo undoes the writes and locks after a savepoint, which stays valid. Open scanners may still return
	// undone writes; views do not.
	RollbackTo(Savepoint) error

	// OnCommit registers fn to be called with the commit's timestamp when the commit is applied, before any lock is
	// released. Without writes that timestamp is DB.Visible. fn must not block or call into kv. A rollback to an
	// earlier savepoint unregisters it.
	OnCommit(fn func(Timestamp))

	// Commit makes the writes durable and visible, and releases the locks. After an error nothing was written, and
	// Rollback must follow; but after ErrClosed (a failed disk) only recovery determines the outcome. A transaction
	// without writes costs nothing, and returns 0.
	Commit(ctx context.Context) (Timestamp, error)
	// Prepare makes the transaction's writes and locks durable under an unused name, and detaches it from the session.
	// note is stored with it, and its hooks are dropped. No View may be open. After an error nothing was prepared, and
	// Rollback must follow.
	Prepare(ctx context.Context, name string, note []byte) error
	// Rollback discards the writes and releases the locks. It does nothing if the transaction has ended.
	Rollback()
}

// Savepoint records how far a transaction had got, so that RollbackTo can undo what follows. It has a position in each
// of the transaction's lists: writes, locks, commit hooks (together with created and dropped storages), and changes
// recorded for the commit stream (Steps).
type Savepoint struct {
	Writes, Locks, Hooks int
	Steps                int64
	Mark                 int // the savepoint's number, in a transaction that may span several Raft groups
}

// View is a statement's read view. It never changes: it sees the commits at or below its snapshot, and the writes of
// its own transaction's earlier commands.
type View interface {
	Snapshot() Timestamp
	// Progress returns which transactions have ended as of this View's snapshot, like pg_current_snapshot. In
	// RepeatableRead and above all Views share the result, so it must not be modified.
	Progress() *Progress
	// Get returns the value of a key, or found = false. Nothing is allocated
	// when the row is in the row cache.
	Get(ctx context.Context, key []byte) (value []byte, found bool, err error)
	// GetEach looks up several keys of one storage. It calls found for those that exist, in the same order.
	GetEach(ctx context.Context, keys [][]byte, found func(key, value []byte)) error
	// Scan reads a span in key order.
	Scan(span Span, opts ScanOptions) Scanner
	// Shared reports whether several goroutines may read the view concurrently, as in a parallel scan. They may not if
	// the transaction takes predicate locks or has a large write buffer. still is the caller's promise that the
	// transaction writes nothing until the readers finish; it is required if the transaction has any writes.
	Shared(still bool) bool
	// Parts splits a span into about n subspans for a parallel scan. It returns none if the span is too small.
	Parts(span Span, n int) ([]Span, error)
	// Settled reports whether this View's snapshot is a safe starting point for incremental reads: a later scan with
	// ScanOptions.Since set to it finds every change that the View does not see. It is false if a large transaction had
	// spilled uncommitted rows to the store when the View was opened, since those rows have older timestamps.
	Settled() bool
	// Changed reports whether a result of Latest is newer than what this view sees, so that the row must be rechecked.
	Changed(Latest) bool
	// Unchanged is a cheap alternative to Txn.Latest for a row that was read through this view and then locked. It
	// returns true only if that version is still the newest, and was not written by this transaction. After false,
	// which may be a false negative, the caller must call Latest.
	Unchanged(key []byte) bool
	Close()
}

// Span is the keys from Start (included) to End (excluded).
type Span struct{ Start, End []byte }

// ScanOptions narrow a scan.
type ScanOptions struct {
	Reverse  bool // from the last key to the first
	Versions bool // fill Batch.Versions
	KeysOnly bool // leave the values out
	// Cached lets a View's scan read and fill the range cache, which serves short scans without an iterator. The View must
	// stay open until the scan's last row is read.
	Cached bool
	// Limit is a hint of how many rows will be read; 0 means all.
	Limit int
	// Since, if not 0, restricts the scan to rows changed after that timestamp. Deleted rows have an empty value (see
	// DB.Remember). The cost is proportional to the changes. It cannot be combined with Reverse.
	Since Timestamp
	// Sieve, if not nil, is a filter on keys that narrows the scan's predicate lock. The scan still returns all keys,
	// but a Serializable transaction conflicts only with the writers of keys that pass the filter.
	Sieve Sieve
}

// Sieve is a predicate on keys. It must be comparable, immutable and safe for concurrent use.
type Sieve interface{ Passes(key []byte) bool }

// Scanner iterates over a span in batches. It must be closed.
type Scanner interface {
	// Next replaces the batch with up to limit more rows; 0 rows means the end.
	Next(ctx context.Context, batch *Batch, limit int) error
	// Again restarts the scanner with another span, which is cheaper than opening a new one. It reports false if it
	// cannot.
	Again(span Span) bool
	Close()
}

// Batch is rows as bytes and offsets: row i has the key
// Keys[KeyEnds[i-1]:KeyEnds[i]] (from 0 for the first) and its value likewise.
// Its memory is reused by the next fill.
type Batch struct {
	Keys, Values       []byte
	KeyEnds, ValueEnds []uint32
	Versions           []Timestamp // own uncommitted rows have 0
	// Expansion, if not nil, returns by how many bytes a stored value grows when the caller decodes it. These bytes
	// count towards the batch's size limit (see Full), which thus bounds the memory of the decoded rows.
	Expansion func(value []byte) int
	expanded  int
	// MaxBytes, if not 0, lowers the size at which the batch is full.
	MaxBytes int
}

// Full reports whether a scan must stop adding rows to the batch, because it has limit rows or has reached its size
// limit in bytes.
func (b *Batch) Full(limit int) bool {
	return len(b.KeyEnds) >= limit || b.Size() >= threshold.StoreBatchBytes || b.MaxBytes > 0 && b.Size() >= b.MaxBytes
}

// Size returns the total size of the values in bytes, plus what they will grow by when decoded (see Expansion).
func (b *Batch) Size() int { return len(b.Values) + b.expanded }

// Len returns the number of rows.
func (b *Batch) Len() int { return len(b.KeyEnds) }

// Reset empties the batch and keeps its memory.
func (b *Batch) Reset() {
	b.Keys, b.Values = b.Keys[:0], b.Values[:0]
	b.KeyEnds, b.ValueEnds = b.KeyEnds[:0], b.ValueEnds[:0]
	b.Versions, b.expanded = b.Versions[:0], 0
}

// Append copies one row to the end.
func (b *Batch) Append(key, value []byte) {
	b.Keys = append(b.Keys, key...)
	b.Values = append(b.Values, value...)
	b.KeyEnds = append(b.KeyEnds, uint32(len(b.Keys)))
	b.ValueEnds = append(b.ValueEnds, uint32(len(b.Values)))
	if b.Expansion != nil {
		b.expanded += b.Expansion(b.Values[len(b.Values)-len(value):])
	}
}

// Key returns the key of row i.
func (b *Batch) Key(i int) []byte { return slot(b.Keys, b.KeyEnds, i) }

// Value returns the value of row i.
func (b *Batch) Value(i int) []byte { return slot(b.Values, b.ValueEnds, i) }

func slot(data []byte, ends []uint32, i int) []byte {
	start := uint32(0)
	if i > 0 {
		start = ends[i-1]
	}
	return data[start:ends[i]:ends[i]]
}

// Latest is the newest version of a key.
type Latest struct {
	Value   []byte
	Found   bool      // false if the key never existed, or is deleted
	Own     bool      // written by this transaction
	Command uint32    // by which command, if Own
	Version Timestamp // its commit, if not Own
	Moved   []byte    // for a deleted row, its new key, or nil
	Group   GroupID   // the Raft group in which Version was assigned
}

// Load is a bulk load into a new storage.
type Load interface {
	// Add adds a row. Rows may come in any order, but each key only once. A nonzero version is stored as the row's
	// commit timestamp, so that a table rewrite can preserve it. With 0, the row is visible to the loading transaction,
	// and to all that see its commit.
	Add(ctx context.Context, key, value []byte, version Timestamp) error
	// Squeeze asks for stronger compression, which is slower to write and to read. It must precede the first row.
	Squeeze()
	// Finish sorts the rows and ingests them. It returns ErrDuplicateKey for a repeated key.
	Finish(ctx context.Context) error
	// Abandon discards the load. It is harmless after Finish.
	Abandon()
}

// VacuumStats counts the live, dead and removed row versions that one Vacuum has found. A deleted row counts once: its
// tombstone is not counted in addition to the version that it deletes.
type VacuumStats struct{ Rows, Dead, Removed int64 }

// Metrics are counters since the start.
type Metrics struct {
	Commits, Rollbacks   int64
	Syncs                int64 // fdatasync calls on the WAL
	LogBytes             int64 // bytes written to the WAL
	Flushes              Flushes
	CacheHits, CacheMiss int64
	LargeCommits         int64 // transactions that spilled their writes to sstables
	Removed              int64 // garbage versions removed
	Deadlocks            int64
}

// Begin starts a transaction in a session of its own. end rolls it back unless it has finished, and closes the session.
func Begin(db interface{ NewSession() Session }, o TxnOptions) (txn Txn, end func()) {
	s := db.NewSession()
	txn = s.Begin(o)
	return txn, func() {
		defer s.Close()
		txn.Rollback()
	}
}
