package kv

import (
	"context"
	"errors"
)

// Forks is a transaction's access to pins and forks (decision 046).
//
// A pin is a durable snapshot of some storages. A fork is a writable, copy-on-write copy of a pinned storage. Both are
// storages themselves: they vanish unless their transaction commits, and dropping them releases what they retain. A
// storage that is dropped keeps its rows for as long as a pin or a fork needs them. A transaction that creates either
// cannot be prepared.
type Forks interface {
	// Pin creates a pin, a durable snapshot, of the given storages as of this transaction's commit, and returns the
	// pin's id. The pin cannot be read or forked until that commit.
	Pin(ctx context.Context, storages []StorageID) (StorageID, error)
	// Fork creates a writable, copy-on-write copy of the storage parent, with the rows that it has in pin (a committed
	// durable snapshot). It returns the id of the new storage.
	Fork(ctx context.Context, pin, parent StorageID) (StorageID, error)
	// Unpin drops a pin (a durable snapshot). It first waits for the open transactions that have created a fork from
	// it.
	Unpin(ctx context.Context, pin StorageID) error
	// Pinned returns a View that reads the snapshot kept by a pin. It is valid only for the storages passed to Pin, and
	// does not show this transaction's writes.
	Pinned(ctx context.Context, pin StorageID) (View, error)
	// Depth returns the length of the chain of parents from which a storage was forked: 0 if it is not a fork, 1 for a
	// fork of an ordinary storage, and so on.
	Depth(StorageID) int
	// Root follows a fork's chain of parents to the original storage. A storage that is not a fork is its own root.
	Root(StorageID) StorageID
	// Compare returns the keys whose values differ between two revisions. If their storages are the same, or were
	// forked from a common ancestor, its cost is proportional to the changes; otherwise it reads both in full. In
	// overflow storages, which hold large values, it sees only committed writes.
	Compare(from, to Revision) (Differences, error)
}

// Revision is one side of a Forks.Compare: the contents of a storage as seen through a View. The zero Revision has no
// rows.
type Revision struct {
	View    View
	Storage StorageID
}

// Differences iterates over the result of Forks.Compare in key order. It must be closed before the Views.
type Differences interface {
	// Next returns nil at the end. The result is valid until the next call.
	Next(ctx context.Context) (*Difference, error)
	Close()
}

// Difference is one key on which the two sides of a Forks.Compare disagree. Key omits the storage id prefix. From and
// To are its values on each side, or nil where the key is absent.
type Difference struct{ Key, From, To []byte }

// The errors of Forks.
var (
	// ErrNotPinned means that a pin (a durable snapshot) is not committed yet, has been dropped, or does not include
	// the requested storage.
	ErrNotPinned = errors.New("kv: no such pin")
)
