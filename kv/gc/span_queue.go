package gc

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
)

// Span is a key span of one storage in which a commit has replaced or deleted many rows. It is pruned as a whole once
// no snapshot sees the old versions.
type Span struct {
	kv.Span
	// From and To bound the stored timestamps of the new versions. If To is 0, all keys are examined.
	From, To kv.Timestamp
	At       kv.Timestamp // snapshots at or after At see the new versions
	Rows     int64        // replaced or deleted; 0 if unknown
	dense    bool         // most blocks have new versions, so one full pass is cheaper than a filtered one
	// notBefore is set once the span has been put off, because its tombstones are held.
	notBefore time.Time
}

// spanQueue holds the spans that wait to be pruned.
type spanQueue struct {
	sync.Mutex
	list     []Span
	current  Span                       // the span that is being pruned
	cooldown map[kv.StorageID]time.Time // until when ReportDead ignores a storage
	done     map[kv.StorageID]kv.Cleaned
}

const (
	maxSpans       = 256                   // the length from which the spans of one storage are merged
	timeSlice      = 25 * time.Millisecond // of work, followed by a pause twice as long
	cooldownFactor = 20                    // a storage's cooldown, as a multiple of the time that its pass took
	denseRow       = 256                   // the most bytes on disk per changed row at which a span counts as dense
	nearby         = 16                    // entries that are stepped over before a seek
	// tombstoneWait is how long a span waits for the release of its tombstones, which follows a rebuild of column segments.
	tombstoneWait = 20 * time.Second
)

// Cleaned returns, per storage, the statistics of the background garbage collection (Reclaim) since the last call, and
// resets them.
func (g *Collector) Cleaned() map[kv.StorageID]kv.Cleaned {
	g.spans.Lock()
	defer g.spans.Unlock()
	done := g.spans.done
	g.spans.done = nil
	return done
}

func (w *spanQueue) cleaned(id kv.StorageID, c kv.Cleaned) {
	w.Lock()
	defer w.Unlock()
	if w.done == nil {
		w.done = map[kv.StorageID]kv.Cleaned{}
	}
	all := w.done[id]
	all.Times, all.Took, all.Work = all.Times+1, all.Took+c.Took, all.Work+c.Work
	all.Rows, all.Dead, all.Removed = all.Rows+c.Rows, all.Dead+c.Dead, all.Removed+c.Removed
	w.done[id] = all
}

// add queues a span. The spans that one commit has left in one storage are merged.
func (w *spanQueue) add(x Span) {
	w.Lock()
	defer w.Unlock()
	for i := len(w.list) - 1; i >= 0; i-- {
		old := &w.list[i]
		if kv.StorageOf(old.Start) != kv.StorageOf(x.Start) || len(w.list) < maxSpans && old.At != x.At {
			continue
		}
		if bytes.Compare(x.Start, old.Start) < 0 {
			old.Start = x.Start
		}
		if bytes.Compare(x.End, old.End) > 0 {
			old.End = x.End
		}
		if old.From = min(old.From, x.From); old.To != 0 && x.To != 0 {
			old.To = max(old.To, x.To)
		} else {
			old.From, old.To = 0, 0
		}
		old.At = max(old.At, x.At)
		old.Rows += x.Rows
		return
	}
	w.list = append(w.list, x)
}

// count returns the number of replaced or deleted rows in the queued spans of a storage.
func (w *spanQueue) count(id kv.StorageID) (n int64) {
	w.Lock()
	defer w.Unlock()
	for _, x := range w.list {
		if kv.StorageOf(x.Start) == id {
			n += x.Rows
		}
	}
	if w.current.Rows > 0 && kv.StorageOf(w.current.Start) == id {
		n += w.current.Rows
	}
	return n
}

// forget drops the queued spans that a vacuum has made unnecessary. That vacuum has pruned, up to the GC horizon safe,
// the keys in span that have versions later than the timestamp after, or all keys if after is 0.
func (w *spanQueue) forget(span kv.Span, after, safe kv.Timestamp) {
	w.Lock()
	defer w.Unlock()
	done := func(x Span) bool {
		return x.At <= safe && (after == 0 || x.From > after) && within(x.Start, span) && (span.End == nil || bytes.Compare(x.End, span.End) <= 0)
	}
	if w.list = slices.DeleteFunc(w.list, done); done(w.current) {
		w.current.Rows = 0
	}
}

// wake ends the wait of a storage's spans for their tombstones.
func (w *spanQueue) wake(id kv.StorageID) {
	w.Lock()
	defer w.Unlock()
	for i := range w.list {
		if kv.StorageOf(w.list[i].Start) == id {
			w.list[i].notBefore = time.Time{}
		}
	}
}

// take dequeues a span whose new versions every snapshot sees, skipping the storages listed in others.
func (w *spanQueue) take(round *mvcc.Round, others []kv.StorageID, now time.Time) (x Span, ok bool) {
	w.Lock()
	defer w.Unlock()
	w.current = Span{}
	i := slices.IndexFunc(w.list, func(x Span) bool {
		id := kv.StorageOf(x.Start)
		return round.Passed(id, x.At) && !slices.Contains(others, id) && !now.Before(x.notBefore)
	})
	if i < 0 {
		return x, false
	}
	x = w.list[i]
	w.list, w.current = slices.Delete(w.list, i, i+1), x
	return x, true
}

// Dead returns the number of replaced or deleted rows of a storage whose old versions have not been removed yet.
func (g *Collector) Dead(id kv.StorageID) int64 { return g.keys.count(id) + g.spans.count(id) }

// ReportDead queues a span of one storage for garbage collection, because a scan has met more dead versions than rows
// there. Further reports for the storage are ignored for a while.
func (g *Collector) ReportDead(span kv.Span) {
	w, id, now := &g.spans, kv.StorageOf(span.Start), g.Clock.Now()
	if g.Retention.Moments(id) != nil || g.Retention.Inherits(id) { // those versions are likely to stay
		return
	}
	w.Lock()
	rests := w.cooldown[id].After(now)
	if !rests {
		if w.cooldown == nil || len(w.cooldown) > maxSpans {
			w.cooldown = map[kv.StorageID]time.Time{}
		}
		w.cooldown[id] = now.Add(time.Minute) // replaced once the span has been pruned
	}
	w.Unlock()
	if !rests {
		w.add(Span{Span: span, At: g.Oracle.NewestApplied()})
	}
}

// Reclaim prunes the queued spans, and then has files compacted. It uses at most a third of a core, and returns early
// if the context ends or compactions fall behind.
func (g *Collector) Reclaim(ctx context.Context) error {
	for ctx.Err() == nil && !g.Stalled() {
		start := g.Clock.Now()
		x, ok := g.spans.take(g.Slots.NewRound(g.Slots.Advance()), g.vacuumed.busy(), start)
		if !ok {
			return errors.Join(g.Space.CompactGarbage(ctx), g.Space.ReleaseFreed(ctx))
		}
		p := g.newPass(ctx)
		if x.notBefore.IsZero() && p.awaitsTombstones(x.Span) {
			x.notBefore = start.Add(tombstoneWait)
			g.spans.add(x)
			if err := p.deleter.end(nil); err != nil {
				return err
			}
			continue
		}
		all := x.Span
		x.dense = x.Rows*denseRow >= g.Space.DiskUsage(all)
		work, err := g.pruneInSlices(p, &x)
		if err := p.deleter.end(err); err != nil {
			return err
		}
		if work > 0 {
			g.spans.cleaned(kv.StorageOf(all.Start), kv.Cleaned{VacuumStats: p.stats, Work: work, Took: g.Clock.Now().Sub(start)})
		}
		removed := p.deleted
		if x.To == 0 { // a scan was slow, perhaps because of deletions that are not compacted yet
			removed = max(removed, g.Space.DiskUsage(all))
		}
		g.Space.NoteGarbage(all, removed)
		if x.To == 0 || g.Space.Overdue(all) { // the cooldown after a scan's report must count the compaction too
			if err := g.Space.CompactGarbage(ctx); err != nil {
				return err
			}
		}
		if x.To == 0 {
			now := g.Clock.Now()
			g.spans.Lock()
			g.spans.cooldown[kv.StorageOf(all.Start)] = now.Add(time.Second + cooldownFactor*now.Sub(start))
			g.spans.Unlock()
		}
	}
	return nil
}

var errYield = errors.New("gc: a vacuum has taken over")

// pruneInSlices runs a pass over x, with a pause after each time slice, and returns the time that it has worked.
func (g *Collector) pruneInSlices(p *pass, x *Span) (work time.Duration, err error) {
	from := g.Clock.Now()
	rest := func() error {
		work += g.Clock.Now().Sub(from)
		err := clock.Sleep(p.ctx, g.Clock, 2*timeSlice)
		from = g.Clock.Now()
		return err
	}
	p.pause = func() error {
		if g.Clock.Now().Sub(from) < timeSlice {
			return p.ctx.Err()
		} else if slices.Contains(g.vacuumed.busy(), kv.StorageOf(x.Start)) {
			return errYield
		}
		return rest()
	}
	for more := true; more && err == nil && !g.yieldToVacuum(*x); {
		if more, err = p.step(x, timeSlice); err == nil {
			err = rest()
		}
	}
	return work, err
}

// prune resumes pruning the span until the deadline, if that is not zero. It advances Start, and reports whether keys
// remain.
func (x *Span) prune(c *pruner, until time.Time) (more bool, err error) {
	clock := c.gc.Clock
	next := func(n int) bool { // reports whether there is time for another key
		if n%budgetCheck != 0 || until.IsZero() || clock.Now().Before(until) {
			return true
		}
		x.Start = append(bytes.Clone(store.UserKey(c.prefix)), 0)
		return false
	}
	if x.To == 0 || x.dense {
		for more, n := c.it.First(), 1; more; n++ {
			if more, err = c.key(); err != nil || !more || !next(n) {
				return more, err
			}
		}
		return false, nil
	}
	// Find the changed keys with a second iterator, whose block property filter skips the blocks without new versions.
	opts := spanOptions(x.Span)
	opts.PointKeyFilters = store.Between(x.From, x.To+1)
	changed, err := c.gc.Store.NewIter(opts)
	if err != nil {
		return false, store.Wrap("vacuum", err)
	}
	defer func() {
		if e := changed.Close(); err == nil {
			err = store.Wrap("vacuum", e)
		}
	}()
	there, n := c.it.First(), 0
	for ok := changed.First(); ok; {
		full := changed.Key()
		if ts, _, versioned := store.Version(full); !versioned || ts < x.From || ts > x.To {
			ok = changed.Next()
			continue
		}
		key := full[:store.Split(full)]
		for steps := 0; there && store.Comparer.Compare(c.it.Key(), key) < 0; steps++ {
			if steps < nearby {
				there = c.it.Next()
			} else {
				there = c.it.SeekGE(key)
			}
		}
		if !there {
			break
		}
		if there, err = c.key(); err != nil {
			return false, err
		}
		if n++; !next(n) {
			return there, nil
		}
		ok = changed.NextPrefix()
	}
	return false, nil
}
