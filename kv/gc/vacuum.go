package gc

import (
	"bytes"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// vacuumMap records up to which timestamp each storage is free of garbage, so that the next vacuum reads only newer
// versions, like PostgreSQL's visibility map. Its lock comes before those of spanQueue and keyQueue.
type vacuumMap struct {
	sync.Mutex
	list    map[kv.StorageID]vacuumedStorage
	running []kv.StorageID // the storages that are being vacuumed
}

type vacuumedStorage struct {
	upTo kv.Timestamp
	rows int64
}

const (
	maxVacuumed = 1 << 16
	// If more than 1/fullVacuumRatio of the rows have changed, a full pass is cheaper than reading the changed rows
	// twice.
	fullVacuumRatio = 8
)

// Vacuum removes the versions in some spans that no snapshot can see. Reclaim compacts their files later, if that pays.
func (g *Collector) Vacuum(ctx context.Context, spans ...kv.Span) (stats kv.VacuumStats, err error) {
	for _, span := range spans {
		found, err := g.vacuum(ctx, span)
		if err != nil {
			return stats, err
		}
		stats.Rows, stats.Dead, stats.Removed = stats.Rows+found.Rows, stats.Dead+found.Dead, stats.Removed+found.Removed
	}
	return stats, nil
}

func (g *Collector) vacuum(ctx context.Context, span kv.Span) (stats kv.VacuumStats, err error) {
	var before vacuumedStorage
	done := func() {}
	if wholeStorage(span) {
		before, done = g.vacuumed.begin(kv.StorageOf(span.Start), g.Dead)
	}
	p, x := g.newPass(ctx), Span{Span: span}
	if before.upTo != 0 {
		x.From, x.To, p.failures = before.upTo+1, math.MaxInt64-1, maxFailures // few rows have changed
	}
	for more := true; more && err == nil; {
		var slice time.Duration
		if p.mayRewrite(x.Span) { // the garbage may be denser further on
			slice = timeSlice
		}
		more, err = p.step(&x, slice)
	}
	err = p.deleter.end(err)
	done()
	if err != nil {
		return stats, err
	}
	g.keys.forget(span, p.safe)
	g.spans.forget(span, before.upTo, p.safe)
	if span.End != nil {
		g.Space.NoteGarbage(span, p.deleted)
	}
	if p.stats.Dead == p.stats.Removed && wholeStorage(span) {
		g.vacuumed.add(kv.StorageOf(span.Start), vacuumedStorage{p.settled, max(before.rows, p.stats.Rows)})
	}
	return p.stats, nil
}

// yieldToVacuum puts the unfinished span x back in the queue if a Vacuum of its storage is running, since that will
// probably do the same work. It reports whether it did.
func (g *Collector) yieldToVacuum(x Span) bool {
	v := &g.vacuumed
	v.Lock()
	defer v.Unlock()
	if !slices.Contains(v.running, kv.StorageOf(x.Start)) {
		return false
	}
	g.spans.add(x)
	return true
}

// begin registers a vacuum of a storage, which keeps background pruning (Reclaim) out of it until done is called.
// before tells up to which timestamp the storage is free of garbage. It is zero if a full pass is needed, or is cheaper
// because dead reports many changed rows.
func (v *vacuumMap) begin(id kv.StorageID, dead func(kv.StorageID) int64) (before vacuumedStorage, done func()) {
	v.Lock()
	defer v.Unlock()
	if before = v.list[id]; dead(id)*fullVacuumRatio > before.rows {
		before = vacuumedStorage{}
	}
	v.running = append(v.running, id)
	return before, func() {
		v.Lock()
		defer v.Unlock()
		i := slices.Index(v.running, id)
		v.running = slices.Delete(v.running, i, i+1)
	}
}

// busy lists the storages that are being vacuumed.
func (v *vacuumMap) busy() []kv.StorageID {
	v.Lock()
	defer v.Unlock()
	return slices.Clone(v.running)
}

func (v *vacuumMap) add(id kv.StorageID, x vacuumedStorage) {
	v.Lock()
	defer v.Unlock()
	if v.list == nil || len(v.list) > maxVacuumed {
		v.list = map[kv.StorageID]vacuumedStorage{}
	}
	v.list[id] = x
}

// WithoutGarbage lets Vacuum skip the rows that a bulk insert has spilled to a storage as run. The caller must know
// that the storage has no older versions and that the run has one version per row, and calls the returned function at
// commit. The result is nil if versions below the run may still commit or abort.
func (g *Collector) WithoutGarbage(id kv.StorageID, run mvcc.RunEntry, rows int64) func(kv.Timestamp) {
	if g.settled(run.First) != run.First-1 {
		return nil
	}
	return func(kv.Timestamp) { g.vacuumed.add(id, vacuumedStorage{run.Last, rows}) }
}

// forget makes the next vacuum read a storage in full.
func (v *vacuumMap) forget(id kv.StorageID) {
	v.Lock()
	defer v.Unlock()
	delete(v.list, id)
}

// settled returns the timestamp up to which a vacuum at the GC horizon safe has dealt with all stored versions. It is
// below safe if a large transaction is not visible at safe, since such a transaction stores its versions under
// provisional timestamps that precede its commit.
func (g *Collector) settled(safe kv.Timestamp) kv.Timestamp {
	for _, run := range g.Runs.List() {
		if run.State != mvcc.RunCommitted || run.Commit > safe {
			safe = min(safe, run.First-1)
		}
	}
	return safe
}

// wholeStorage reports whether a span is exactly one storage.
func wholeStorage(span kv.Span) bool {
	if len(span.Start) != kv.StorageLen {
		return false
	}
	all := kv.StorageOf(span.Start).Span()
	return bytes.Equal(span.Start, all.Start) && bytes.Equal(span.End, all.End)
}
