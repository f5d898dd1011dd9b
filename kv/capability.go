package kv

import "context"

// As finds a capability, that is an optional interface, of a DB, Txn, View or Scanner. Callers use it instead of a type
// assertion, which a wrapper would defeat. A wrapper takes part in one of two ways:
//
//   - If it leaves the rows as they are, it has an Unwrap method, and As continues with the result, as errors.As does.
//   - If it changes the rows, it must not be bypassed. It has no Unwrap, and implements the capabilities itself. For a
//     View that means all of ViewCapabilities.
func As[T any](x any) (found T, ok bool) {
	for {
		if found, ok = x.(T); ok {
			return found, true
		}
		switch wrapper := x.(type) {
		case interface{ Unwrap() Txn }:
			x = wrapper.Unwrap()
		case interface{ Unwrap() View }:
			x = wrapper.Unwrap()
		case interface{ Unwrap() Scanner }:
			x = wrapper.Unwrap()
		case interface{ Unwrap() DB }:
			x = wrapper.Unwrap()
		default:
			return found, false
		}
	}
}

// ViewCapabilities lists the optional interfaces that a transaction's View may implement. A wrapper that changes the
// rows of a View must implement all of them itself. It asserts this interface, so that it stops compiling when a new
// one is added. Each method can decline, for example by returning nil, and the caller then reads in the ordinary way.
type ViewCapabilities interface {
	VersionedView
	RemoteView
	DirectReader
	GroupSearcher
}

// VersionedView is a View that knows when each storage (such as a table or an index) last changed. Caches of query
// results use it to decide whether an entry is still valid.
type VersionedView interface {
	// StorageVersion returns an upper bound on the last commit that changed a storage, and whether the transaction
	// itself may have written to it. The greatest Timestamp means that the version is unknown.
	StorageVersion(StorageID) (lastCommit Timestamp, ownWrites bool)
}

// RemoteView is a View of a sharded database, in which some rows are in the stores of other Raft groups and may have to
// be fetched over the network.
type RemoteView interface {
	// Local reports whether a key is read from the node's own store.
	Local(key []byte) bool
	// ScanEach reads several short spans with one call to each Raft group, to save round trips. It returns a batch for
	// each span, or nil for a span that the caller must scan itself. If buckets is not nil, rows in other hash buckets
	// may be left out.
	ScanEach(ctx context.Context, spans []Span, opts ScanOptions, buckets *Buckets) ([]*Batch, error)
}

// Buckets is a set of the 1024 hash buckets over which the rows of a distributed table are spread. It is a bitmap with
// the same layout as placement.BucketSet.
type Buckets [1024 / 64]uint64

// DirectReader is a View of a sharded database that can read straight from a local store, without routing each key, if
// this node is the leader of the Raft group that holds the rows.
type DirectReader interface {
	// Direct returns a view of the single local store that holds the rows of span's storage, or nil if there is none.
	// It is valid as long as the View that returned it.
	Direct(context.Context, Span) (DirectView, error)
}

// DirectView reads the rows and large (out-of-line) values of one Raft group's local store. That store may be closed
// while the view is still open.
type DirectView interface {
	View
	OverflowReader
	// WhileOpen keeps the store open during fn, which must not use the view. It fails if the store has closed.
	WhileOpen(fn func() error) error
}

// GroupSearcher is a View that can run an index search in each Raft group of a distributed table (decision 080).
type GroupSearcher interface {
	// SearchGroups sends a search request to each Raft group, and merges the answers in key order. rows and index are
	// the storages of the table and of the index. The first byte of the request identifies the kind of index. The
	// result is nil if the search cannot be pushed down, and the caller has to read the index entries itself.
	SearchGroups(rows, index StorageID, reverse bool, request func() []byte) Scanner
}

// PeerScanner is a Scanner that can read from the caches of other replicas.
type PeerScanner interface {
	// WithPeers wraps an unread scanner so that it may read from peers. Only queries use it: integrity checks and
	// backups must read this node's files.
	WithPeers() Scanner
}

// RemoteScanner is a Scanner of rows that are in the stores of other Raft groups. Filtering and sampling can be pushed
// down to those stores, so that fewer rows are transferred.
type RemoteScanner interface {
	// Narrow restricts a scan, before it starts, to the given hash buckets and to the rows that pass prefilter, an
	// encoded predicate that the remote store evaluates. Either may be nil. Both are only hints: the scan may still
	// return other rows.
	Narrow(buckets *Buckets, prefilter []byte)
	// Skipped returns how many rows the prefilter has removed since the last call.
	Skipped() int64
	// Sample returns the values of a uniform sample of the rows, in key order. report gets the number of rows read.
	Sample(ctx context.Context, size int, seed uint64, report func(rows int64)) ([][]byte, error)
}

// GroupLoader is a marker interface for a Txn whose bulk loads (Txn.NewLoad) put all keys into a single Raft group.
type GroupLoader interface{ LoadsInGroup() }

// Yielder is a Session that can tell whether it is blocking a user. Background work, such as autovacuum, uses it to
// decide when to abort and release its locks.
type Yielder interface {
	// KeepsUserWaiting reports whether a user's statement has waited for the session's transaction for some time. It
	// may be called while another goroutine uses the session, except to prepare a transaction.
	KeepsUserWaiting() bool
}

// DiskBacked is a DB that knows the free space of its disk.
type DiskBacked interface {
	// Spare returns the number of bytes still available to large writes.
	Spare() int64
}

// VersionedDB is a DB that knows when each storage last changed.
type VersionedDB interface {
	// StorageVersion returns an upper bound on the last commit that changed a storage since the DB was opened.
	StorageVersion(StorageID) Timestamp
}

// MoveTracker is a Txn that knows whether rows may have changed their keys, that is, whether Delete was given a new key.
type MoveTracker interface {
	// MovedSince returns false only if neither the transaction nor any commit after snapshot has changed a row's key.
	MovedSince(snapshot Timestamp) bool
}

// ReserveUser is a Txn that can commit on a nearly full disk, by using space that is reserved for operations which free
// space.
type ReserveUser interface {
	// UseReserve allows the transaction to use the reserved disk space, because it is a step towards freeing space. A
	// transaction that drops a storage, or only deletes rows, gets this right without asking.
	UseReserve()
}

// UseReserve lets t commit on a nearly full disk, if t implements ReserveUser. Otherwise it does nothing.
func UseReserve(t Txn) {
	if r, ok := As[ReserveUser](t); ok {
		r.UseReserve()
	}
}

// SizeRefresher is a sharded DB that caches the size estimates of the other Raft groups' stores.
type SizeRefresher interface {
	// RefreshSizes fetches new estimates, so that DB.ApproximateSize and DB.Dead return current values.
	RefreshSizes()
}

// Replicated is a DB whose commits may be replicated to followers on other nodes.
type Replicated interface {
	// AwaitRemoteApply returns once the followers' readers see all commits so far.
	AwaitRemoteApply() error
}

// AutonomousTxn is a Txn on whose behalf other transactions may commit writes that outlast its rollback.
type AutonomousTxn interface {
	// Created reports whether the transaction has created a storage, which no other may then write.
	Created(StorageID) bool
	// NewSession returns another session of the same store, which must be closed.
	NewSession() Session
}

// RowCacher is a Txn whose point reads go through a row cache.
type RowCacher interface {
	// RowCacheBytes estimates the size to which that cache can grow.
	RowCacheBytes() int64
}
