package gc

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/space"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// rangeDeleteVersions is the number of consecutive aborted versions from which a range deletion is used.
const rangeDeleteVersions = 256

// SweepAbortedRuns removes the row versions that large transactions spilled to the store (their runs) before they
// aborted.
func (g *Collector) SweepAbortedRuns(ctx context.Context) error {
	var runs []mvcc.RunEntry
	var spans []kv.Span
	list := g.Runs.List()
	for i, e := range list {
		if e.State != mvcc.Aborted || i > 0 && list[i-1].State == mvcc.InProgress && list[i-1].Last+1 == e.First {
			continue // the part in progress may be aborted too
		}
		g.CommitMutex.Lock()
		swept := slices.ContainsFunc(g.swept, func(r sweptRun) bool { return r.first == e.First })
		g.CommitMutex.Unlock()
		if swept {
			continue
		}
		runs = append(runs, e)
		if spans = append(spans, e.Spans...); len(e.Spans) == 0 { // left by a crash, so its spans are unknown
			spans = append(spans, kv.Span{Start: []byte{0, 0, 0, 1}, End: []byte{0xff, 0xff, 0xff, 0xff}})
		}
	}
	if runs == nil {
		return nil
	}
	w := sweeper{gc: g, batch: g.Store.NewBatch(), pending: g.Store.NewBatch(), until: g.Clock.Now().Add(timeSlice)}
	defer func() {
		g.Store.Discard(w.batch)
		g.Store.Discard(w.pending)
	}()
	for _, e := range runs {
		if n := len(w.times); n > 0 && w.times[n-1].To == e.First {
			w.times[n-1].To = e.Last + 1
		} else {
			w.times = append(w.times, store.TimeRange{From: e.First, To: e.Last + 1})
		}
	}
	for _, span := range space.Merge(spans) {
		if err := w.span(ctx, span); err != nil {
			return store.Wrap("sweep runs", err)
		}
	}
	if err := g.applyDeletions(w.batch); err != nil {
		return err
	}
	for _, x := range w.swept {
		g.Space.NoteGarbage(x.Span, x.bytes)
	}
	g.Space.NoteFreed(w.freed...)
	g.CommitMutex.Lock()
	defer g.CommitMutex.Unlock()
	for _, e := range runs {
		g.swept = append(g.swept, sweptRun{e.First, g.Oracle.NewestApplied()})
	}
	return nil
}

// sweeper is the state of one pass of SweepAbortedRuns. Where many aborted versions are adjacent, it removes them with
// one range deletion: a load that has filled the disk leaves no room for point deletions, and these would cost as much
// as the load did. Other versions are deleted one by one.
type sweeper struct {
	gc          *Collector
	batch       *pebble.Batch
	pending     *pebble.Batch     // deletions of consecutive versions, which may yet become a range deletion
	pendingSpan sweptSpan         // the span of those versions
	times       []store.TimeRange // the timestamps of the runs, in order
	until       time.Time         // the time of the next pause
	swept       []sweptSpan
	freed       []kv.Span
}

// sweptSpan is the key span and total size of the aborted versions that were deleted one by one from a storage. It is
// used to request a compaction.
type sweptSpan struct {
	kv.Span
	bytes int64
}

func (w *sweeper) aborted(key []byte) bool {
	ts, kind, versioned := store.Version(key)
	if !versioned || kind != store.Provisional {
		return false
	}
	_, found := slices.BinarySearchFunc(w.times, ts, func(t store.TimeRange, ts kv.Timestamp) int {
		switch {
		case t.To <= ts:
			return -1
		case t.From > ts:
			return 1
		}
		return 0
	})
	return found
}

func (w *sweeper) span(ctx context.Context, span kv.Span) (err error) {
	opts := spanOptions(span)
	opts.PointKeyFilters = store.InAny(w.times)
	it, err := w.gc.Store.NewIter(opts)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok, n := it.First(), 1; ok; n++ {
		if n%stopEvery == 0 {
			if err := w.pause(ctx); err != nil {
				return err
			}
		}
		key := it.Key()
		if !w.aborted(key) {
			ok = it.Next()
			continue
		}
		if w.pending.Count() > 0 && kv.StorageOf(w.pendingSpan.Start) != kv.StorageOf(key) {
			if err := w.deletePending(); err != nil {
				return err
			}
		}
		if err := w.add(key, int64(len(key)+valueLen(it))); err != nil {
			return err
		}
		if w.pending.Count() < rangeDeleteVersions {
			ok = it.Next()
			continue
		}
		to, err := w.deleteRange(store.AppendBare(nil, w.pendingSpan.Start), key, opts.UpperBound)
		if err != nil {
			return err
		}
		if to != nil {
			w.pending.Reset()
			ok = it.SeekGE(to)
			continue
		}
		if err := w.deletePending(); err != nil {
			return err
		}
		ok = it.Next()
	}
	return w.deletePending()
}

// add queues an aborted version of the given size in w.pending, until it is known whether enough are adjacent for a
// range deletion.
func (w *sweeper) add(key []byte, bytes int64) error {
	user := store.UserKey(key)
	if w.pending.Count() == 0 {
		w.pendingSpan = sweptSpan{Span: kv.Span{Start: append(w.pendingSpan.Start[:0], user...), End: w.pendingSpan.End}}
	}
	w.pendingSpan.End = append(append(w.pendingSpan.End[:0], user...), 0)
	w.pendingSpan.bytes += bytes
	return w.pending.SingleDelete(key, nil)
}

// deletePending gives up on a range deletion for the versions in w.pending, and moves their point deletions to the
// batch that is written.
func (w *sweeper) deletePending() error {
	if w.pending.Count() == 0 {
		return nil
	}
	if n := len(w.swept); n == 0 || kv.StorageOf(w.swept[n-1].Start) != kv.StorageOf(w.pendingSpan.Start) {
		w.swept = append(w.swept, sweptSpan{Span: kv.Span{Start: slices.Clone(w.pendingSpan.Start)}})
	}
	x := &w.swept[len(w.swept)-1]
	x.End = append(x.End[:0], w.pendingSpan.End...)
	x.bytes += w.pendingSpan.bytes
	err := w.batch.Apply(w.pending, nil)
	if w.pending.Reset(); err != nil || w.batch.Len() <= maxBatchBytes {
		return err
	}
	err = w.gc.applyDeletions(w.batch)
	w.batch.Reset()
	return err
}

// deleteRange removes adjacent aborted versions with one range deletion. The range begins at from, and ends at the
// first key that has other versions, at the end of the storage, or at limit. deleteRange returns that end, or does
// nothing and returns nil if the range would not extend beyond the key least.
func (w *sweeper) deleteRange(from, least, limit []byte) ([]byte, error) {
	g := w.gc
	if end := store.AppendBare(nil, kv.StoragePrefix(nil, kv.StorageOf(from)+1)); store.Comparer.Compare(end, limit) < 0 {
		limit = end
	}
	// Search for the end of the range twice. This first search loads the blocks into the cache, so that the second,
	// which blocks commits, does not wait for the disk.
	to, err := w.nextForeign(from, limit)
	if err != nil || store.Comparer.Compare(to, least) <= 0 {
		return nil, err
	}
	g.LoadMutex.Lock()
	defer g.LoadMutex.Unlock()
	g.CommitMutex.Lock()
	defer g.CommitMutex.Unlock()
	if to, err = w.nextForeign(from, to); err != nil || store.Comparer.Compare(to, least) <= 0 {
		return nil, err
	}
	w.freed = append(w.freed, kv.Span{Start: bytes.Clone(store.UserKey(from)), End: bytes.Clone(store.UserKey(to))})
	return to, g.Store.Update(func(b *pebble.Batch) error { return b.DeleteRange(from, to, nil) })
}

// nextForeign finds where a range deletion that starts at from has to stop. It returns the first key, without its
// version suffix, that has anything but aborted versions, or else limit. To bound its work, it gives up after stopEvery
// versions and returns the key that it has reached.
func (w *sweeper) nextForeign(from, limit []byte) (at []byte, err error) {
	it, err := w.gc.Store.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: limit, PointKeyFilters: store.Outside(w.times)})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	n := 0
	for ok := it.First(); ok; ok = it.Next() {
		if n++; n > stopEvery || !w.aborted(it.Key()) {
			return bytes.Clone(it.Key()[:store.Split(it.Key())]), nil
		}
	}
	return bytes.Clone(limit), it.Error()
}

// pause throttles the sweep: after each timeSlice of work it sleeps for twice as long.
func (w *sweeper) pause(ctx context.Context) error {
	if w.gc.Clock.Now().Before(w.until) {
		return ctx.Err()
	}
	err := clock.Sleep(ctx, w.gc.Clock, 2*timeSlice)
	w.until = w.gc.Clock.Now().Add(timeSlice)
	return err
}

// sweptRun is an aborted run (spilled writes of a large transaction) whose versions were deleted at timestamp at. Its
// entry in mvcc.Runs stays while older iterators may be open, since they still see the versions.
type sweptRun struct {
	first kv.Timestamp
	at    kv.Timestamp
}

// ExpiredRuns returns the entries of mvcc.Runs that no reader needs any more, by their first timestamps: committed runs
// that every snapshot sees, and aborted runs whose versions are gone. safe is the GC horizon.
func (g *Collector) ExpiredRuns(safe kv.Timestamp) (gone []kv.Timestamp) {
	g.CommitMutex.Lock()
	for _, e := range g.Runs.List() {
		switch e.State {
		case mvcc.RunCommitted:
			if e.Commit <= safe && !g.Retention.Within(e.First, e.Commit) { // else a pin would come to see the run
				gone = append(gone, e.First)
			}
		case mvcc.Aborted:
			if i := slices.IndexFunc(g.swept, func(r sweptRun) bool { return r.first == e.First && r.at < safe }); i >= 0 {
				g.swept = slices.Delete(g.swept, i, i+1)
				gone = append(gone, e.First)
			}
		}
	}
	g.CommitMutex.Unlock()
	return gone
}
