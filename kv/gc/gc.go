// Package gc removes the row versions that no snapshot can see any more (MVCC garbage collection).
//
// A version is garbage if its transaction has aborted, or if a newer version of its key is at or below the horizon,
// which is the oldest snapshot that holds back its storage (mvcc.Scope). Garbage is found in four ways:
//
//   - A small commit queues each key that it replaces. CollectKeys prunes these, mostly from the row cache.
//   - A large commit queues spans, and so does a scan that meets many dead versions. Reclaim prunes these in time
//     slices.
//   - Vacuum prunes spans on request. It reads only what has changed since its last pass, where that is known.
//   - SweepAbortedRuns removes what aborted large transactions have ingested.
//
// Reclaim and Vacuum delete sparse garbage version by version, and rewrite the spans in which it is dense (see pass).
//
// Invariants:
//
//   - No snapshot at or above the horizon, and no pin or fork, reads anything different after a removal.
//   - A tombstone is removed atomically with the versions that it hides, or after them.
//   - The queues are hints, in memory only. What a crash loses of them is left to Vacuum and to scans.
package gc

import (
	"bytes"
	"sync"
	"sync/atomic"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/space"
	"datapunk/kv/store"
)

// Env holds the Collector's dependencies.
type Env struct {
	Store     *store.Store
	Clock     clock.Clock
	Oracle    *mvcc.Oracle
	Slots     *mvcc.Slots // the open snapshots, which determine the horizon
	Runs      *mvcc.Runs
	Retention *mvcc.Retention
	Reader    *mvcc.Reader
	Space     *space.Manager

	// Cache is the row cache.
	Cache *mvcc.Cache
	// Stalled reports whether compactions are behind.
	Stalled func() bool
	// LoadMutex blocks bulk loads and spills of large transactions, and CommitMutex blocks commits. Locked in this
	// order, they exclude all writers of rows.
	LoadMutex, CommitMutex sync.Locker
}

// Collector is the garbage collector of one store. It is safe for concurrent use, except where noted.
type Collector struct {
	Env
	keys       keyQueue
	spans      spanQueue
	vacuumed   vacuumMap
	tombstones tombstoneHolds
	overflows  overflowGarbage
	swept      []sweptRun // guarded by CommitMutex
	removed    atomic.Int64
	noRewrites atomic.Bool
}

// New returns a Collector with empty queues.
func New(env Env) *Collector {
	g := &Collector{Env: env}
	g.keys.ring = make([]queuedKey, keyQueueSize)
	g.tombstones.since = map[kv.StorageID]kv.Timestamp{}
	return g
}

// Enqueue queues a key for the removal of its old versions. Its new version is stored under the timestamp version, and
// is visible to snapshots at or after commit.
func (g *Collector) Enqueue(key []byte, version, commit kv.Timestamp) {
	if !g.keys.add(key, version) {
		g.enqueueAsSpan(key, version, commit)
	}
}

func (g *Collector) enqueueAsSpan(key []byte, version, commit kv.Timestamp) {
	span := kv.Span{Start: bytes.Clone(key), End: append(bytes.Clone(key), 0)}
	g.spans.add(Span{Span: span, From: version, To: commit, At: commit, Rows: 1})
}

// EnqueueSpan queues a span that a large commit has changed.
func (g *Collector) EnqueueSpan(span Span) { g.spans.add(span) }

// Removed returns the number of versions that the Collector has removed.
func (g *Collector) Removed() int64 { return g.removed.Load() }
