package partition

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// manyRows is how many versions of aborted runs must follow each other before they are removed at once.
const manyRows = 256

// sweepRuns removes the versions of aborted runs.
func (s *Set) sweepRuns(ctx context.Context) error {
	var runs []mvcc.RunEntry
	var spans []kv.Span
	list := s.Runs.List()
	for i, e := range list {
		if e.State != mvcc.Aborted || i > 0 && list[i-1].State == mvcc.InProgress && list[i-1].Last+1 == e.First {
			continue // or more of the run may follow
		}
		s.mu.Lock()
		swept := slices.ContainsFunc(s.mu.swept, func(r sweptRun) bool { return r.first == e.First })
		s.mu.Unlock()
		if swept {
			continue
		}
		runs = append(runs, e)
		if spans = append(spans, e.Spans...); len(e.Spans) == 0 { // a crash left it, and where it wrote is not said
			spans = append(spans, kv.Span{Start: []byte{0, 0, 0, 1}, End: []byte{0xff, 0xff, 0xff, 0xff}})
		}
	}
	if runs == nil {
		return nil
	}
	w := sweeping{set: s, batch: s.Store.NewBatch(), few: s.Store.NewBatch(), until: s.clock.Now().Add(wornSlice)}
	defer func() {
		s.Discard(w.batch)
		s.Discard(w.few)
	}()
	for _, e := range runs {
		if n := len(w.times); n > 0 && w.times[n-1].To == e.First {
			w.times[n-1].To = e.Last + 1
		} else {
			w.times = append(w.times, store.Times{From: e.First, To: e.Last + 1})
		}
	}
	for _, span := range joined(spans) {
		if err := w.span(ctx, span); err != nil {
			return store.Wrap("sweep runs", err)
		}
	}
	if err := s.removeGarbage(w.batch); err != nil {
		return err
	}
	for _, x := range w.swept {
		s.loosen(x.Span, x.bytes)
	}
	s.freed.add(s.clock.Now(), w.wiped...)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range runs {
		s.mu.swept = append(s.mu.swept, sweptRun{e.First, s.Oracle.NewestApplied()})
	}
	return nil
}

// joined sorts spans and makes one of those that touch.
func joined(spans []kv.Span) []kv.Span {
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

// sweeping is one way through the store. Where many versions of the runs lie together and nothing else does, one deletion
// removes them all: a load that filled the disk leaves no room for more, and one that was large would keep a processor
// busy for as long as it took. Others are removed one by one.
type sweeping struct {
	set   *Set
	batch *pebble.Batch
	few   *pebble.Batch // deletions of versions that follow each other, and may go at once yet
	row   sweptSpan     // where they are
	times []store.Times // of the runs, in order
	until time.Time     // of the next pause
	swept []sweptSpan
	wiped []kv.Span
}

// sweptSpan is what was removed one by one from one storage.
type sweptSpan struct {
	kv.Span
	bytes int64
}

func (w *sweeping) mine(key []byte) bool {
	ts, kind, versioned := store.Version(key)
	if !versioned || kind != store.Provisional {
		return false
	}
	_, found := slices.BinarySearchFunc(w.times, ts, func(t store.Times, ts kv.Timestamp) int {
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

func (w *sweeping) span(ctx context.Context, span kv.Span) (err error) {
	opts := spanOptions(span)
	opts.PointKeyFilters = store.Touching(w.times)
	it, err := w.set.Store.NewIter(opts)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok, n := it.First(), 1; ok; n++ {
		if n%stopEvery == 0 {
			if err := w.rest(ctx); err != nil {
				return err
			}
		}
		key := it.Key()
		if !w.mine(key) {
			ok = it.Next()
			continue
		}
		if w.few.Count() > 0 && storageOf(w.row.Start) != storageOf(key) {
			if err := w.removeFew(); err != nil {
				return err
			}
		}
		if err := w.add(key, int64(len(key)+valueLen(it))); err != nil {
			return err
		}
		if w.few.Count() < manyRows {
			ok = it.Next()
			continue
		}
		to, err := w.wipe(store.AppendBare(nil, w.row.Start), key, opts.UpperBound)
		if err != nil {
			return err
		}
		if to != nil {
			w.few.Reset()
			ok = it.SeekGE(to)
			continue
		}
		if err := w.removeFew(); err != nil {
			return err
		}
		ok = it.Next()
	}
	return w.removeFew()
}

// add notes one version, which goes alone or with those around it.
func (w *sweeping) add(key []byte, bytes int64) error {
	user := store.UserKey(key)
	if w.few.Count() == 0 {
		w.row = sweptSpan{Span: kv.Span{Start: append(w.row.Start[:0], user...), End: w.row.End}}
	}
	w.row.End = append(append(w.row.End[:0], user...), 0)
	w.row.bytes += bytes
	return w.few.SingleDelete(key, nil)
}

// removeFew removes what was noted one by one.
func (w *sweeping) removeFew() error {
	if w.few.Count() == 0 {
		return nil
	}
	if n := len(w.swept); n == 0 || storageOf(w.swept[n-1].Start) != storageOf(w.row.Start) {
		w.swept = append(w.swept, sweptSpan{Span: kv.Span{Start: slices.Clone(w.row.Start)}})
	}
	x := &w.swept[len(w.swept)-1]
	x.End = append(x.End[:0], w.row.End...)
	x.bytes += w.row.bytes
	err := w.batch.Apply(w.few, nil)
	if w.few.Reset(); err != nil || w.batch.Len() <= wasteBatch {
		return err
	}
	err = w.set.removeGarbage(w.batch)
	w.batch.Reset()
	return err
}

// wipe removes everything from one key on to where something else than the runs' versions is, or to the end of the
// storage, if that is behind another key. It returns how far it came; nil: nothing was done.
func (w *sweeping) wipe(from, least, limit []byte) ([]byte, error) {
	s := w.set
	if end := store.AppendBare(nil, kv.StoragePrefix(nil, storageOf(from)+1)); store.Comparer.Compare(end, limit) < 0 {
		limit = end
	}
	// Looked for first, so that who looks again under the commit mutex need not wait for the disk (P2).
	to, err := w.other(from, limit)
	if err != nil || store.Comparer.Compare(to, least) <= 0 {
		return nil, err
	}
	s.loading.Lock()
	defer s.loading.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if to, err = w.other(from, to); err != nil || store.Comparer.Compare(to, least) <= 0 {
		return nil, err
	}
	w.wiped = append(w.wiped, kv.Span{Start: bytes.Clone(store.UserKey(from)), End: bytes.Clone(store.UserKey(to))})
	return to, s.write(func(b *pebble.Batch) error { return b.DeleteRange(from, to, nil) })
}

// other is the first key, without its version, that has more than versions of the runs; limit if there is none. It gives
// up after a while, and says how far it came.
func (w *sweeping) other(from, limit []byte) (at []byte, err error) {
	it, err := w.set.Store.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: limit, PointKeyFilters: store.Beside(w.times)})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	n := 0
	for ok := it.First(); ok; ok = it.Next() {
		if n++; n > stopEvery || !w.mine(it.Key()) {
			return bytes.Clone(it.Key()[:store.Split(it.Key())]), nil
		}
	}
	return bytes.Clone(limit), it.Error()
}

// rest lets others work after a while.
func (w *sweeping) rest(ctx context.Context) error {
	if w.set.clock.Now().Before(w.until) {
		return ctx.Err()
	}
	err := clock.Sleep(ctx, w.set.clock, 2*wornSlice)
	w.until = w.set.clock.Now().Add(wornSlice)
	return err
}
