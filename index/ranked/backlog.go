package ranked

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/index"
	"datapunk/internal/background"
	"datapunk/kv"
)

// Writes counts the pending entries that a transaction has put into one index.
type Writes struct {
	XID     kv.XID
	Storage uint32
	Limit   int // see Index.PendingLimit
	entries int
}

// Count adds an entry, unless it is a removal, which costs searches little.
func (w *Writes) Count(e index.Entry) {
	if _, _, live, _ := parsePending(e.Value); live {
		w.entries++
	}
}

// Backlog connects the writers of a node with its merger. Every search reads all pending entries, so writers that outrun the merger
// wait for it. They do so after their commit, when they hold no locks.
type Backlog struct {
	woken, urgent chan struct{}
	overLimit     atomic.Int32 // generations with throttled transactions

	mu              sync.Mutex
	queued, merging map[uint32]*generation // by storage
}

// generation is the entries of an index that one pass of the merger will cover.
type generation struct {
	entries   int
	throttled map[kv.XID]int // their entries beyond the limit
	merged    chan struct{}
}

// waitPerEntry bounds a wait, so that a small transaction does not pay for another's bulk load.
const waitPerEntry = 10 * time.Millisecond

// NewBacklog returns an empty one.
func NewBacklog() *Backlog {
	return &Backlog{woken: make(chan struct{}, 1), urgent: make(chan struct{}, 1), queued: map[uint32]*generation{}, merging: map[uint32]*generation{}}
}

// Wake has the merger look for pending entries.
func (b *Backlog) Wake() { background.Wake(b.woken) }

// Add records committed writes. It does not block.
func (b *Backlog) Add(w Writes) {
	defer b.Wake()
	b.mu.Lock()
	defer b.mu.Unlock()
	g := b.queued[w.Storage]
	if g == nil {
		g = &generation{merged: make(chan struct{})}
		b.queued[w.Storage] = g
	}
	if g.entries += w.entries; w.Limit == 0 || w.entries == 0 || g.entries <= w.Limit {
		return
	}
	if g.throttled == nil {
		g.throttled = map[kv.XID]int{}
		b.overLimit.Add(1)
	}
	g.throttled[w.XID] += w.entries
}

// Throttling reports whether some index is beyond its limit.
func (b *Backlog) Throttling() bool { return b != nil && b.overLimit.Load() > 0 }

// Throttle waits until the entries of a finished transaction are merged, if they exceeded a limit.
func (b *Backlog) Throttle(ctx context.Context, xid kv.XID) {
	merges, entries := b.takeThrottled(xid)
	if entries == 0 {
		return
	}
	background.Wake(b.urgent)
	deadline := time.After(time.Duration(entries) * waitPerEntry)
	for _, merged := range merges {
		select {
		case <-merged:
		case <-deadline:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (b *Backlog) takeThrottled(xid kv.XID) (merges []chan struct{}, entries int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, generations := range []map[uint32]*generation{b.queued, b.merging} {
		for _, g := range generations {
			if n := g.throttled[xid]; n > 0 {
				merges, entries = append(merges, g.merged), entries+n
				delete(g.throttled, xid)
			}
		}
	}
	return merges, entries
}

// Await blocks the merger until it is woken, and then for a delay unless a writer waits. It returns false when the context ends.
func (b *Backlog) Await(ctx context.Context, delay time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-b.woken:
	}
	select {
	case <-ctx.Done():
	case <-b.urgent:
	case <-time.After(delay):
	}
	return ctx.Err() == nil
}

// BeginPasses says that the merger begins a pass over each index for which none is running.
func (b *Backlog) BeginPasses(running func(storage uint32) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for storage, g := range b.queued {
		if !running(storage) && b.merging[storage] == nil {
			b.merging[storage] = g
			delete(b.queued, storage)
		}
	}
}

// EndPasses releases the writers of the indexes whose pass is no longer running, whether it has succeeded or not.
func (b *Backlog) EndPasses(running func(storage uint32) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for storage, g := range b.merging {
		if !running(storage) {
			delete(b.merging, storage)
			if close(g.merged); g.throttled != nil {
				b.overLimit.Add(-1)
			}
		}
	}
}
