package inverted

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/kv"
	"datapunk/types"
)

// Ref identifies an index to the merger.
type Ref struct {
	Database, Index types.OID
	Storage         kv.StorageID
}

// Work counts pending entries, and the bytes of the additions among them.
type Work struct{ Entries, Bytes int }

// Backlog tells a node's merger which indexes have pending entries. It may miss some, such as those from before a restart,
// so the merger also visits all indexes from time to time.
type Backlog struct {
	woken, urgent chan struct{}

	mu      sync.Mutex
	pending map[Ref]Work
	hurried map[Ref]bool
	sweep   bool
}

const (
	// minEntries are worth a pass after mergeDelay, and batchEntries at once.
	minEntries, batchEntries = manyPending / 2, 4096
	mergeDelay               = 200 * time.Millisecond
	// minDelay limits the rate of passes.
	minDelay = 5 * time.Millisecond
)

// NewBacklog returns an empty one.
func NewBacklog() *Backlog {
	return &Backlog{woken: make(chan struct{}, 1), urgent: make(chan struct{}, 1), pending: map[Ref]Work{}, hurried: map[Ref]bool{}}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// add records committed work. A large transaction is merged at once, since its session may search next.
func (b *Backlog) add(ref Ref, w Work) {
	b.mu.Lock()
	defer b.mu.Unlock()
	sum := b.pending[ref]
	sum = Work{sum.Entries + w.Entries, sum.Bytes + w.Bytes}
	if b.pending[ref] = sum; sum.Entries >= minEntries {
		signal(b.woken)
	}
	if sum.Entries >= batchEntries || w.Entries >= searchedEntries {
		signal(b.urgent)
	}
}

func (b *Backlog) bytes(ref Ref) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pending[ref].Bytes
}

// hurry asks for a pass over an index without delay.
func (b *Backlog) hurry(ref Ref) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hurried[ref] = true
	signal(b.woken)
	signal(b.urgent)
}

// Sweep asks for a pass over all indexes.
func (b *Backlog) Sweep() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sweep = true
	signal(b.woken)
}

// Await blocks until there is work, or the context ends. It returns the indexes that are due, with their work so far, and
// whether all others are too.
func (b *Backlog) Await(ctx context.Context) (due map[Ref]Work, sweep bool) {
	pause := func(ended <-chan struct{}, limit <-chan time.Time) {
		select {
		case <-ctx.Done():
		case <-ended:
		case <-limit:
		}
	}
	pause(nil, time.After(minDelay))
	pause(b.woken, nil)
	pause(b.urgent, time.After(mergeDelay))
	b.mu.Lock()
	defer b.mu.Unlock()
	due, sweep, b.sweep = map[Ref]Work{}, b.sweep, false
	for ref, w := range b.pending {
		if sweep || w.Entries >= minEntries {
			due[ref] = w
		}
	}
	for ref := range b.hurried {
		due[ref] = b.pending[ref]
	}
	clear(b.hurried)
	return due, sweep
}

// Done subtracts work that Await has returned, once it is merged or its index is gone.
func (b *Backlog) Done(ref Ref, w Work) {
	b.mu.Lock()
	defer b.mu.Unlock()
	sum := b.pending[ref]
	if b.pending[ref] = (Work{sum.Entries - w.Entries, sum.Bytes - w.Bytes}); sum.Entries <= w.Entries {
		delete(b.pending, ref)
	}
}

// Writer decides for one session between pending and direct entries. Every search reads all pending additions, and nobody
// can merge those of a running transaction. So it bounds both those of its transaction, and those that await the merger.
type Writer struct {
	Backlog  *Backlog
	Database types.OID

	xid      kv.XID
	indexes  map[Ref]*written
	searched atomic.Bool // a search has met many pending entries since the transaction's first write
}

// written is what a transaction has added to one index.
type written struct {
	Work
	backlog int // the bytes that others had added before
}

// searchedEntries is the limit for a transaction that also searches.
const searchedEntries = 256

// Backlogged is for index.Reading. Parallel workers may call it.
func (w *Writer) Backlogged(index types.OID, x *Lists) {
	w.searched.Store(true)
	w.Backlog.hurry(w.ref(index, x))
}

func (w *Writer) ref(index types.OID, x *Lists) Ref {
	return Ref{w.Database, index, kv.StorageOf(x.prefix)}
}

// Write is Lists.Write within a limit in bytes.
func (w *Writer) Write(ctx context.Context, txn kv.Txn, index types.OID, x *Lists, c Change, limit int, wait kv.Wait) error {
	if xid := txn.XID(); xid != w.xid {
		w.xid = xid
		w.searched.Store(false)
		clear(w.indexes)
	}
	ref := w.ref(index, x)
	own := w.indexes[ref]
	if own == nil {
		if own = (&written{backlog: w.Backlog.bytes(ref)}); w.indexes == nil {
			w.indexes = map[Ref]*written{}
		}
		w.indexes[ref] = own
		txn.OnCommit(func(kv.Timestamp) {
			if own.Entries > 0 {
				w.Backlog.add(ref, own.Work)
			}
		})
	}
	size := 0
	if c.Entry.Key != nil {
		size = pendingHeader + len(c.Entry.Value)
	}
	c.Direct = c.Direct || own.Bytes+size > limit || own.backlog > 2*limit || own.Entries >= searchedEntries && w.searched.Load()
	pending, err := x.Write(ctx, txn, c, wait)
	if pending {
		if own.Entries++; !c.Direct {
			own.Bytes += size
		}
	}
	return err
}
