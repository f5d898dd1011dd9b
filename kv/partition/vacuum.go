package partition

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

// vacuumed is the storages without garbage, and since when: the next time, only what came later has to be looked at.
// Its lock comes before those of worn and trash.
type vacuumed struct {
	sync.Mutex
	list map[kv.StorageID]vacuumedStorage
	now  []kv.StorageID // are being vacuumed
}

type vacuumedStorage struct {
	upTo kv.Timestamp
	rows int64
}

const (
	mostVacuumed = 1 << 16
	// fewChanged: where more than this part of the rows have changed, all are read once instead of those twice.
	fewChanged = 8
)

// Vacuum removes what no view can need from spans. Reclaim rewrites their files if its traces there are many.
func (s *Set) Vacuum(ctx context.Context, spans ...kv.Span) (stats kv.VacuumStats, err error) {
	for _, span := range spans {
		found, err := s.vacuum(ctx, span)
		if err != nil {
			return stats, err
		}
		stats.Rows, stats.Dead, stats.Removed = stats.Rows+found.Rows, stats.Dead+found.Dead, stats.Removed+found.Removed
	}
	return stats, nil
}

func (s *Set) vacuum(ctx context.Context, span kv.Span) (stats kv.VacuumStats, err error) {
	var before vacuumedStorage
	done := func() {}
	if whole(span) {
		before, done = s.vacuumed.begin(storageOf(span.Start), s.Dead)
	}
	w := s.newWaste(ctx)
	var upTo kv.Timestamp
	c, err := s.clean(span, w, ctx.Err, func(c *cleaner) error {
		if upTo = s.settled(c.safe); before.upTo == 0 {
			return c.all()
		}
		changed := Stretch{Span: span, From: before.upTo + 1, To: math.MaxInt64 - 1}
		_, err := changed.clean(c, time.Time{})
		return err
	})
	err = w.end(err)
	done()
	if err != nil {
		return stats, err
	}
	s.trash.forget(span, c.safe)
	s.worn.forget(span, before.upTo, c.safe)
	if span.End != nil {
		s.loosen(span, c.bytes)
	}
	if c.stats.Dead == c.stats.Removed && whole(span) {
		s.vacuumed.add(storageOf(span.Start), vacuumedStorage{upTo, max(before.rows, c.stats.Rows)})
	}
	return c.stats, nil
}

// left tells whether a storage is being vacuumed. Then what is left of a stretch waits, and is most likely forgotten.
func (s *Set) left(x Stretch) bool {
	v := &s.vacuumed
	v.Lock()
	defer v.Unlock()
	if !slices.Contains(v.now, storageOf(x.Start)) {
		return false
	}
	s.worn.add(x)
	return true
}

// begin keeps others from cleaning a storage until done, and tells up to when it has no garbage, or 0 if it is to be read as a whole.
func (v *vacuumed) begin(id kv.StorageID, dead func(kv.StorageID) int64) (before vacuumedStorage, done func()) {
	v.Lock()
	defer v.Unlock()
	if before = v.list[id]; dead(id)*fewChanged > before.rows {
		before = vacuumedStorage{}
	}
	v.now = append(v.now, id)
	return before, func() {
		v.Lock()
		defer v.Unlock()
		i := slices.Index(v.now, id)
		v.now = slices.Delete(v.now, i, i+1)
	}
}

// busy lists the storages that are being vacuumed.
func (v *vacuumed) busy() []kv.StorageID {
	v.Lock()
	defer v.Unlock()
	return slices.Clone(v.now)
}

func (v *vacuumed) add(id kv.StorageID, x vacuumedStorage) {
	v.Lock()
	defer v.Unlock()
	if v.list == nil || len(v.list) > mostVacuumed {
		v.list = map[kv.StorageID]vacuumedStorage{}
	}
	v.list[id] = x
}

// WithoutGarbage returns nil unless all versions below a run in progress are final. Otherwise the caller knows that a storage has
// none of them and that the run has one version of each of its rows, and calls the result at the commit. Vacuum then skips them.
func (s *Set) WithoutGarbage(id kv.StorageID, run mvcc.RunEntry, rows int64) func(kv.Timestamp) {
	if s.settled(run.First) != run.First-1 {
		return nil
	}
	return func(kv.Timestamp) { s.vacuumed.add(id, vacuumedStorage{run.Last, rows}) }
}

// forget has a storage read as a whole the next time.
func (v *vacuumed) forget(id kv.StorageID) {
	v.Lock()
	defer v.Unlock()
	delete(v.list, id)
}

// settled is before every version that counts from after safe on, or may yet: those of runs are older than their commit.
func (s *Set) settled(safe kv.Timestamp) kv.Timestamp {
	for _, run := range s.Runs.List() {
		if run.State != mvcc.RunCommitted || run.Commit > safe {
			safe = min(safe, run.First-1)
		}
	}
	return safe
}

// whole tells whether a span is all of one storage.
func whole(span kv.Span) bool {
	if len(span.Start) != kv.StorageLen {
		return false
	}
	all := storageSpans([]kv.StorageID{storageOf(span.Start)})[0]
	return bytes.Equal(span.Start, all.Start) && bytes.Equal(span.End, all.End)
}
