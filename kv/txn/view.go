package txn

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// view implements kv.View. A session reuses its views.
type view struct {
	t        *txn
	snap     kv.Timestamp
	since    kv.Timestamp // the snapshot with which Changed compares
	command  uint32
	open     bool
	early    bool           // the snapshot may include commits that are not durable yet
	progress cachedProgress // used unless snap is the transaction-level snapshot
}

// cachedProgress caches the result of Progress. Several goroutines may use it.
type cachedProgress struct{ atomic.Pointer[kv.Progress] }

func (a *cachedProgress) forget() {
	if a.Load() != nil { // cheaper than an unconditional store
		a.Store(nil)
	}
}

func (v *view) Snapshot() kv.Timestamp { return v.snap }

func (v *view) Progress() *kv.Progress {
	v.t.noteRead(v.snap)
	kept := &v.progress
	if v.snap == v.t.fixed {
		kept = &v.t.progress
	}
	if kept.Load() == nil {
		kept.CompareAndSwap(nil, v.t.s.db.pipeline.Progress(v.snap, v.t.xid))
	}
	return kept.Load()
}

func (v *view) Get(ctx context.Context, key []byte) ([]byte, bool, error) {
	t := v.t
	if b, o := t.written(key, v.command); o != nil {
		if o.flags&mvcc.Deleted != 0 {
			return nil, false, nil
		}
		return cloneBytes(b.value(o)), true, nil
	}
	if t.serial != nil {
		if err := t.serial.Read(key, append(key[:len(key):len(key)], 0), nil); err != nil {
			return nil, false, err
		}
	}
	if t.fault != nil {
		return nil, false, t.fault
	}
	if t.spilling || len(t.runs) > 0 {
		f, err := t.s.db.pipeline.GetOwn(key, v.visibility(), &t.misses)
		if v.early && err == nil && f.OK && !f.Own {
			err = t.awaitRead(ctx, f.TS)
		}
		if err == nil {
			err = t.checkHeld(key, v.snap)
		}
		if err != nil || !f.OK || f.Flags&mvcc.Deleted != 0 {
			return nil, false, err
		}
		return f.Value, true, nil
	}
	flags, value, version, ok, err := t.s.db.pipeline.Get(key, v.snap, &t.misses)
	if v.early && err == nil && ok {
		err = t.awaitRead(ctx, version)
	}
	if err == nil {
		err = t.checkHeld(key, v.snap)
	}
	if err != nil || !ok || flags&mvcc.Deleted != 0 {
		return nil, false, err
	}
	return value, true, nil
}

// minPrefetchKeys is the minimum number of remaining keys for which GetEach uses a batched read.
const minPrefetchKeys = 4

func (v *view) GetEach(ctx context.Context, keys [][]byte, found func(key, value []byte)) error {
	t := v.t
	before, expected := t.misses.Count(), false
	var cached [mvcc.PrefetchKeys]mvcc.Lookup
	// A batched lookup in the row cache does not return commit timestamps. So it cannot be used if a row might come
	// from a commit that is not durable yet, for which the reader would have to wait.
	batched := len(keys) >= minPrefetchKeys && t.serial == nil &&
		(!v.early || min(v.snap, t.db().pipeline.Written(keys[0])) <= t.db().Visible())
	for i, key := range keys {
		if !expected && len(keys)-i >= minPrefetchKeys && t.misses.Count() != before {
			if err := t.s.db.pipeline.Prefetch(keys[i:], v.snap, &t.misses); err != nil {
				return err
			}
			expected = true
		}
		if i%len(cached) == 0 && len(keys)-i >= minPrefetchKeys && batched && !t.spilling && t.fault == nil {
			t.s.db.pipeline.Cache.GetBatch(keys[i:min(i+len(cached), len(keys))], v.snap, &cached)
		}
		if c := &cached[i%len(cached)]; c.Known {
			c.Known = false
			if _, own := t.written(key, v.command); own == nil {
				if t.misses.Hit(); c.Live {
					found(key, c.Value)
				}
				continue
			}
		}
		value, ok, err := v.Get(ctx, key)
		if err != nil {
			return err
		}
		if ok {
			found(key, value)
		}
	}
	if batched {
		return t.checkHeld(keys[0], v.snap)
	}
	return nil
}

func (v *view) visibility() mvcc.Visibility {
	s := mvcc.Visibility{Snapshot: v.snap, Command: v.command}
	if v.t.spilling || len(v.t.runs) > 0 {
		s.Owner = v.t.owner()
	}
	return s
}

func (v *view) Scan(span kv.Span, opts kv.ScanOptions) kv.Scanner {
	s := newScanner(v.t, span, opts, v.snap, v.command)
	s.serial, s.early, s.ofView = v.t.serial, v.early, true
	return s
}

// Settled implements kv.View. It looks for a large transaction that spilled writes to the store before the snapshot,
// but had not committed by then. Those versions have timestamps below the snapshot, so a scan for later changes would
// miss them.
func (v *view) Settled() bool {
	return !slices.ContainsFunc(v.t.s.db.pipeline.Runs.List(), func(e mvcc.RunEntry) bool {
		return e.First <= v.snap && (e.State == mvcc.InProgress || e.State == mvcc.RunCommitted && e.Commit > v.snap)
	})
}

func (v *view) Changed(l kv.Latest) bool {
	if l.Own {
		return l.Command >= v.command
	}
	return l.Version > v.since
}

// Unchanged implements kv.View. It checks that no commit has written to the key's storage since the snapshot. That is
// reliable because the caller holds the row's lock, and a writer releases its locks only after it has raised the
// storage's last-commit timestamp.
func (v *view) Unchanged(key []byte) bool {
	t := v.t
	if t.s.db.pipeline.Written(key) > v.since {
		return false
	}
	if _, o := t.written(key, noLimit); o != nil || t.fault != nil || t.inRuns(key) {
		return false
	}
	t.noteExisting(key)
	return true
}

func (v *view) Close() {
	if !v.open {
		return
	}
	v.open = false
	v.t.pinned--
	v.t.prober.close()
	v.t.s.updateSlot()
}

// LatestScan implements kv.Txn.
func (t *txn) LatestScan(span kv.Span, opts kv.ScanOptions) kv.Scanner {
	if since := opts.Since; since != 0 {
		meets := func(s kv.Span) bool {
			return (span.End == nil || bytes.Compare(s.Start, span.End) < 0) && bytes.Compare(span.Start, s.End) < 0
		}
		for _, e := range t.s.db.pipeline.Runs.List() { // spilled versions have timestamps from before their commit
			if e.State == mvcc.RunCommitted && e.Commit > since && slices.ContainsFunc(e.Spans, meets) {
				opts.Since = min(opts.Since, e.First-1)
			}
		}
	}
	t.holdBack(span.Start)
	s := newScanner(t, span, opts, mvcc.All, noLimit)
	// The scan has no snapshot of its own. Open a view for its lifetime, to keep garbage collection from removing the
	// versions that it reads.
	pin := t.takeView()
	pin.snap, pin.command, pin.open = t.s.takeSnapshot(), t.command, true
	t.pinned++
	s.pin = pin
	return s
}
