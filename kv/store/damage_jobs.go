package store

import (
	"context"
	"errors"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
)

// This file keeps a corrupt sstable from stalling Pebble's background jobs. Pebble retries a failed compaction of level
// 0, and a failed load of table statistics, at once and forever. So the store suspends ("holds") such a job inside the
// callback that reports the error. While a compaction is held its inputs count as busy, and Pebble compacts around
// them.
const (
	holdStep           = 100 * time.Millisecond
	holdCompaction     = time.Minute
	holdOutage         = 3 * time.Second
	holdStatistics     = 2 * time.Second
	manualPollInterval = 500 * time.Millisecond
	maxHeld            = 8 // the most suspended compactions that do not count against the concurrency limit
)

type containment struct {
	opened     atomic.Bool
	stuck      chan error            // gets the error of a flush that pebble.Open would retry for ever
	held       atomic.Int32          // number of compactions that are suspended
	statistics atomic.Bool           // the loading of table statistics has been suspended
	outage     atomic.Pointer[error] // the tablespace error that last suspended a compaction
	releases   atomic.Int32          // an increment resumes the held jobs
}

// containDamage configures Pebble so that a corrupt block fails only the reads and jobs that need it, and is recorded.
// By default Pebble treats it as fatal.
func (s *Store) containDamage(o *pebble.Options) {
	o.DisableConsistencyCheck = true // admit has checked already, and tolerates a truncated sstable
	o.EventListener.DataCorruption = func(info pebble.DataCorruptionInfo) {
		s.damage.record(describe(info.Details, &info))
		if s.jobs.opened.Load() && calledFrom(".compactAndWrite") { // pebble.Open waits for compactions
			s.jobs.held.Add(1)
			defer s.jobs.held.Add(-1)
			s.hold(holdCompaction)
		}
	}
	o.EventListener.BackgroundError = func(err error) {
		if Unavailable(err) {
			return // reported once, by the file system
		}
		if !pebble.IsCorruptionError(err) {
			o.Logger.Errorf("background error: %s", err)
		} else if calledFrom(".scanReadStateTableStats") {
			s.jobs.statistics.Store(true)
			s.hold(holdStatistics)
		} else if calledFrom(".(*DB).flush") {
			s.flushFailed(Wrap("flush", err))
		}
	}
	o.CompactionConcurrencyRange = func() (int, int) {
		held := min(int(s.jobs.held.Load()), maxHeld)
		return 1 + held, compactions + held
	}
	// Pebble may queue an ingestion behind the memtables, and complete it during a flush. But an ingestion reads the
	// block into which its first key falls, and if that is corrupt or in an unavailable tablespace, every later flush
	// would fail. So disable the queueing whenever that is possible.
	o.Experimental.DisableIngestAsFlushable = func() bool { return s.damaged() || s.tiers.boundaryAfter(0) != 0 }
}

// holdUnavailable suspends a compaction that has failed to read from a tablespace.
func (s *Store) holdUnavailable(err error) {
	if s.jobs.opened.Load() && calledFrom(".compactAndWrite") {
		s.jobs.outage.Store(&err)
		s.jobs.held.Add(1)
		defer s.jobs.held.Add(-1)
		s.hold(holdOutage)
	}
}

// flushFailed stops the store after a memtable flush has met corruption, since a flush that cannot complete blocks all
// later writes. This is rare: a flush reads sstables only for an ingestion that was queued before the corruption was
// known.
func (s *Store) flushFailed(err error) {
	if !s.jobs.opened.Load() {
		s.jobs.stuck <- err
		select {} // pebble.Open cannot be cancelled
	}
	s.Fail(err)
	<-time.After(holdStep)
}

// openPebble is like pebble.Open, but returns an error if the flush of the replayed WAL meets corruption. pebble.Open
// would retry that forever.
func (s *Store) openPebble(dir string) (*pebble.DB, error) {
	s.jobs.stuck = make(chan error)
	var db *pebble.DB
	done := make(chan error, 1)
	go func() {
		var err error
		db, err = pebble.Open(dir, s.opts)
		done <- err
	}()
	select {
	case err := <-s.jobs.stuck:
		return nil, err
	case err := <-done:
		s.jobs.opened.Store(true)
		return db, err
	}
}

func (s *Store) damaged() bool { return len(s.Damage()) > 0 }

// probe reads the existing blocks that Pebble will read when it ingests the sstable r, so that corruption in them is
// known before the ingestion could be queued behind the memtables.
func (s *Store) probe(r *Run) {
	meta, err := r.w.Metadata()
	if err != nil || !meta.HasPointKeys {
		return
	}
	first := meta.SmallestPoint.UserKey
	if it, err := s.NewIter(&pebble.IterOptions{LowerBound: first, UpperBound: immediateSuccessor(nil, first[:Split(first)])}); err == nil {
		it.First()
		_ = it.Close()
	}
}

func (s *Store) hold(limit time.Duration) {
	releases := s.jobs.releases.Load()
	for range limit / holdStep {
		if <-time.After(holdStep); s.failure.Load() != nil || s.fs.halt.Load() || s.jobs.releases.Load() != releases {
			return
		}
	}
}

// compactUnlessHeld runs a manual compaction. It stops waiting if any compaction is suspended by damage or an outage,
// since that may be this one or may block it.
func (s *Store) compactUnlessHeld(ctx context.Context, from, to []byte) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() {
		for clock.Sleep(ctx, s.damage.clock, manualPollInterval) == nil {
			if known := s.Damage(); len(known) > 0 && s.jobs.held.Load() > 0 {
				cancel(&known[0])
			} else if outage := s.jobs.outage.Load(); outage != nil && s.jobs.held.Load() > 0 && s.tiers.anyDown() {
				cancel(*outage)
			}
		}
	})
	err := s.Compact(ctx, from, to, false)
	if cause := context.Cause(ctx); err != nil && (errors.Is(cause, kv.ErrCorrupt) || Unavailable(cause)) {
		return cause
	}
	return err
}

// calledFrom reports whether a Pebble function is on the stack, since Pebble's events do not identify the reader.
// TestDamageDoesNotStallWrites fails if an upgrade renames the functions.
func calledFrom(function string) bool {
	var callers [64]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		frame, more := frames.Next()
		if found := strings.HasSuffix(frame.Function, function); found || !more {
			return found
		}
	}
}

// Empty reports whether a span has no keys. It returns false if the span cannot be read.
func (s *Store) Empty(span kv.Span) bool {
	it, err := s.NewIter(&pebble.IterOptions{LowerBound: AppendBare(nil, span.Start), UpperBound: AppendBare(nil, span.End)})
	if err != nil {
		return false
	}
	found := it.First()
	return it.Close() == nil && !found
}

// ExciseSpan removes a span from all files without reading it. A compaction would read even the deleted data.
//
// It fails if the keys next to the span cannot be read. Pebble takes such an error for the end of the file, and would drop
// everything beyond it.
func (s *Store) ExciseSpan(ctx context.Context, span kv.Span) error {
	s.checkpointMu.RLock()
	defer s.checkpointMu.RUnlock()
	keys := pebble.KeyRange{Start: AppendBare(nil, span.Start), End: AppendBare(nil, span.End)}
	it, err := s.NewIter(nil)
	if err != nil {
		return Wrap("excise", err)
	}
	if it.SeekLT(keys.Start); it.Error() == nil {
		it.SeekGE(keys.End)
	}
	if err := it.Close(); err != nil {
		return Wrap("excise", err)
	}
	s.announceRange(keys.Start, keys.End)
	return Wrap("excise", s.Excise(ctx, keys))
}

// RewriteFile compacts the live part of an sstable, so that the file becomes obsolete.
func (s *Store) RewriteFile(ctx context.Context, name string) error {
	s.jobs.releases.Add(1) // a held compaction keeps the file too
	levels, err := s.SSTables()
	if err != nil {
		return Wrap("compact", err)
	}
	for _, t := range slices.Concat(levels...) {
		if tablePath(uint64(t.BackingSSTNum)) != name {
			continue
		}
		// A compaction merely moves an sstable that overlaps no other to the next level, without rewriting it. To force
		// an overlap, delete a key that never exists at each of its ends.
		first, last := UserKey(t.Smallest.UserKey), UserKey(t.Largest.UserKey)
		err := errors.Join(s.Delete(AppendVersion(nil, first, 0, Intent), pebble.NoSync),
			s.Delete(AppendVersion(nil, last, math.MaxInt64, Intent), pebble.NoSync))
		if err == nil {
			err = s.CompactSpan(ctx, first, append(last, 0))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
