// Package space reclaims the disk space of deleted data.
//
// An LSM tree frees space only when it compacts the files that hold the deleted data, and Pebble may not do so for a
// long time. So the Manager requests compactions for two kinds of spans: spans removed as a whole, such as dropped
// storages, and spans in which garbage collection has deleted a large fraction of the versions. It batches requests
// briefly, since neighbouring storages share files.
//
// Nothing here is needed for correctness. The state is in memory only, and a compaction never changes query results.
package space

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/store"
)

// Manager schedules the compactions of one store. It is safe for concurrent use.
type Manager struct {
	store   *store.Store
	clock   clock.Clock
	freed   freedSpans
	garbage garbageSpans
}

// NewManager returns a Manager for a store.
func NewManager(st *store.Store, c clock.Clock) *Manager { return &Manager{store: st, clock: c} }

// freedSpans lists the spans that were removed by range deletions, as dropped storages are. Their data stays on disk
// until the files that hold it are compacted.
type freedSpans struct {
	sync.Mutex
	spans []kv.Span
	since time.Time // when the first was added
}

const (
	maxStorages = 256             // beyond this many storages, the recorded garbage is discarded
	freedDelay  = 3 * time.Second // so that spans that are dropped together are compacted together
	smallSpan   = 64 << 10        // smaller spans are not worth a compaction
	// A span is compacted once 1/garbageRatio of its bytes is garbage.
	garbageRatio = 4
	sameFile     = 8 << 20 // spans with fewer bytes between them are probably in one file
	manyFiles    = 64 << 20
	garbageDelay = 10 * time.Second // the longest wait for other spans that may be in the same files
)

// NoteFreed records spans that range deletions have removed.
func (m *Manager) NoteFreed(spans ...kv.Span) {
	f, now := &m.freed, m.clock.Now()
	f.Lock()
	defer f.Unlock()
	if len(f.spans) == 0 {
		f.since = now
	}
	f.spans = append(f.spans, spans...)
}

func (f *freedSpans) take(now time.Time) []kv.Span {
	f.Lock()
	defer f.Unlock()
	if len(f.spans) == 0 || now.Sub(f.since) < freedDelay {
		return nil
	}
	spans := f.spans
	f.spans = nil
	return spans
}

// ReleaseFreed reclaims the disk space of the spans that were freed at least freedDelay ago.
func (m *Manager) ReleaseFreed(ctx context.Context) (err error) {
	spans := slices.DeleteFunc(Merge(m.freed.take(m.clock.Now())), func(x kv.Span) bool { return m.DiskUsage(x) <= smallSpan })
	if len(spans) == 0 {
		return nil
	}
	defer func() {
		if err != nil && m.store.LowOnSpace() { // the compactions are tried again, since there may be room by then
			m.NoteFreed(spans...)
		}
	}()
	// Once the range deletions are flushed, Pebble drops the files that they cover without a compaction.
	if err := m.store.FlushRows(ctx); err != nil {
		return err
	}
	if err := clock.Sleep(ctx, m.clock, time.Second); err != nil {
		return err
	}
	for _, span := range spans {
		if m.DiskUsage(span) > smallSpan {
			// Continue after a failure: on a nearly full disk a later span may still fit, and compacting it makes room.
			err = cmp.Or(err, store.IgnoreDamage(m.store.CompactSpan(ctx, span.Start, span.End)))
		}
	}
	return err
}

// DiskUsage estimates the bytes of a span in files. It returns 0 after an error.
func (m *Manager) DiskUsage(span kv.Span) int64 {
	n, err := m.store.EstimateDiskUsage(store.AppendBare(nil, span.Start), store.AppendBare(nil, span.End))
	if err != nil {
		return 0
	}
	return int64(n)
}

// garbageSpans tracks, per storage, the versions that were deleted but not yet compacted away.
type garbageSpans struct {
	sync.Mutex
	spans map[kv.StorageID]garbageSpan
	since time.Time // the first addition since the last CompactGarbage, or zero
}

type garbageSpan struct {
	kv.Span
	bytes int64
}

// NoteGarbage records that garbage collection has deleted versions from a span of one storage, so that CompactGarbage
// can decide whether to compact it. removed is their size in bytes.
func (m *Manager) NoteGarbage(span kv.Span, removed int64) {
	if removed == 0 {
		return
	}
	l, id := &m.garbage, kv.StorageOf(span.Start)
	l.Lock()
	defer l.Unlock()
	x, ok := l.spans[id]
	if !ok {
		x.Span = span
	}
	if x.bytes += removed; bytes.Compare(span.Start, x.Start) < 0 {
		x.Start = span.Start
	}
	if bytes.Compare(span.End, x.End) > 0 {
		x.End = span.End
	}
	if l.spans == nil || len(l.spans) > maxStorages {
		l.spans = map[kv.StorageID]garbageSpan{}
	}
	l.spans[id] = x
	if l.since.IsZero() {
		l.since = m.clock.Now()
	}
}

// Overdue reports whether the garbage collector should call CompactGarbage right after pruning span, instead of
// batching it with further spans. That is so if span is large, or if garbage has been waiting for long.
func (m *Manager) Overdue(span kv.Span) bool {
	m.garbage.Lock()
	since := m.garbage.since
	m.garbage.Unlock()
	return !since.IsZero() && m.clock.Now().Sub(since) > garbageDelay || m.DiskUsage(span) > manyFiles
}

// CompactGarbage compacts the spans in which so much was deleted that scans are slowed down. The storages of a table
// share files, so it considers all spans together.
func (m *Manager) CompactGarbage(ctx context.Context) error {
	l := &m.garbage
	l.Lock()
	var spans []garbageSpan
	if !l.since.IsZero() {
		l.since, spans = time.Time{}, slices.Collect(maps.Values(l.spans))
	}
	l.Unlock()
	var due []kv.Span
	for _, x := range spans {
		if x.bytes >= smallSpan && x.bytes*garbageRatio >= m.DiskUsage(x.Span) {
			due = append(due, x.Span)
		}
	}
	return m.Compact(ctx, due...)
}

// Compact rewrites the files of spans, each within one storage. Neighbouring spans are compacted together.
func (m *Manager) Compact(ctx context.Context, spans ...kv.Span) error {
	spans = slices.SortedFunc(slices.Values(spans), func(a, b kv.Span) int { return bytes.Compare(a.Start, b.Start) })
	m.garbage.Lock()
	for _, x := range spans {
		delete(m.garbage.spans, kv.StorageOf(x.Start))
	}
	m.garbage.Unlock()
	var together []kv.Span
	for _, x := range spans {
		if n := len(together); n > 0 && m.DiskUsage(kv.Span{Start: together[n-1].End, End: x.Start}) < sameFile {
			together[n-1].End = x.End
			continue
		}
		together = append(together, x)
	}
	for _, x := range together {
		if m.DiskUsage(x) <= smallSpan {
			continue
		}
		if err := store.IgnoreDamage(m.store.CompactSpan(ctx, x.Start, x.End)); err != nil {
			return err
		}
	}
	return nil
}

// Merge returns spans in order, with those that overlap or touch merged.
func Merge(spans []kv.Span) []kv.Span {
	spans = slices.Clone(spans)
	slices.SortFunc(spans, func(a, b kv.Span) int { return bytes.Compare(a.Start, b.Start) })
	out := spans[:0]
	for _, x := range spans {
		if n := len(out); n > 0 && bytes.Compare(x.Start, out[n-1].End) <= 0 {
			if bytes.Compare(x.End, out[n-1].End) > 0 {
				out[n-1].End = x.End
			}
			continue
		}
		out = append(out, x)
	}
	return out
}
