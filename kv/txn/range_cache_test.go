package txn

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/internal/threshold"
	"datapunk/kv"
)

const rangeStorage kv.StorageID = 1000

// readSpan returns the first rows of a span as text.
func readSpan(t *testing.T, v kv.View, span kv.Span, opts kv.ScanOptions, step, limit int) string {
	scan := v.Scan(span, opts)
	defer scan.Close()
	var text bytes.Buffer
	var batch kv.Batch
	for limit > 0 {
		if err := scan.Next(t.Context(), &batch, min(step, limit)); err != nil {
			t.Error(err)
		}
		if batch.Len() == 0 {
			break
		}
		for i := range batch.Len() {
			fmt.Fprintf(&text, "%x=%.12s/%d ", batch.Key(i), batch.Value(i), len(batch.Value(i)))
		}
		limit -= batch.Len()
	}
	return text.String()
}

// Scans through the range cache, at new and old snapshots, equal those of the store while small and large transactions
// commit and abort, and while pages are split, pruned and evicted. Uniqueness checks agree with the store too.
func TestRangeCacheEqualsStore(t *testing.T) {
	testsize.Slow(t)
	const keys, writers, readers, rounds = 6000, 2, 2, 2500
	for _, capacity := range []int64{256 << 10, 64 << 20} {
		db := openMem(t, func(o *Options) { o.MaxBuffer, o.RowCacheBytes = 64<<10, capacity }).(*DB)
		var done atomic.Bool
		var writing, reading sync.WaitGroup
		for w := range writers {
			writing.Go(func() {
				r, s := rand.New(rand.NewPCG(1, uint64(w))), db.NewSession()
				defer s.Close()
				exists := map[int]bool{} // each writer has its own keys
				for round := 0; !done.Load() && !t.Failed(); round++ {
					tx, changed := s.Begin(kv.TxnOptions{Durability: kv.Async}), map[int]bool{}
					view, err := tx.View(t.Context())
					n, first, deletes := 1+r.IntN(20), r.IntN(keys/writers), r.IntN(2) == 0
					if r.IntN(300) == 0 {
						n = 1500 // spills
					}
					for k := range n {
						i := (first+k)%(keys/writers)*writers + w
						key := numberKey(rangeStorage, i)
						err = errors.Join(err, tx.LockRow(t.Context(), key, kv.Exclusive, kv.Wait{}))
						if latest, err := tx.Latest(t.Context(), key); err != nil || latest.Found != exists[i] {
							t.Errorf("key %d is found: %v, error %v", i, latest.Found, err)
						}
						if changed[i] = !deletes; deletes {
							err = errors.Join(err, tx.Delete(key, nil))
						} else if r.IntN(3000) == 0 {
							err = errors.Join(err, tx.Put(key, make([]byte, threshold.RangePageBytes)))
						} else {
							err = errors.Join(err, tx.Put(key, fmt.Appendf(nil, "%-*d", r.IntN(100), round)))
						}
					}
					if view.Close(); r.IntN(5) == 0 {
						tx.Rollback()
						continue
					}
					if _, failed := tx.Commit(t.Context()); err != nil || failed != nil {
						t.Error(err, failed)
					}
					for i, live := range changed {
						exists[i] = live
					}
				}
			})
		}
		for n := range readers {
			reading.Go(func() {
				r, s := rand.New(rand.NewPCG(2, uint64(n))), db.NewSession()
				defer s.Close()
				for round := 0; round < rounds && !t.Failed(); {
					tx := s.Begin(kv.TxnOptions{})
					view, err := tx.View(t.Context())
					if err != nil {
						t.Error(err)
						return
					}
					for range 1 + r.IntN(2)*r.IntN(30) { // the snapshot ages meanwhile
						first := r.IntN(keys)
						span := kv.Span{Start: numberKey(rangeStorage, first), End: numberKey(rangeStorage, first+r.IntN(400))}
						if r.IntN(20) == 0 {
							span = rangeStorage.Span()
						}
						reverse, step, limit := r.IntN(2) == 0, 1+r.IntN(100), 1+r.IntN(300)
						got := readSpan(t, view, span, kv.ScanOptions{Reverse: reverse, Cached: true}, step, limit)
						if want := readSpan(t, view, span, kv.ScanOptions{Reverse: reverse}, step, limit); got != want {
							t.Errorf("span %x, reverse %v:\n got %s\nwant %s", span, reverse, got, want)
						}
						round++
					}
					tx.Rollback()
				}
			})
		}
		reading.Wait()
		done.Store(true)
		writing.Wait()
		u := db.RangeCache()
		t.Logf("%+v", u)
		if u.Hits < rounds/10 {
			t.Errorf("the cache was hardly used: %+v", u)
		}
		if db.pipeline.Ranges.SetCapacity(0); db.RangeCache().Bytes != 0 || db.RangeCache().Entries != 0 {
			t.Errorf("after evicting everything: %+v", db.RangeCache())
		}
		db.Close()
	}
}

// A queue is read at its head and written at its tail without the store, and its pages do not pile up. That also holds for
// a second reader, whose snapshot lacks the last commit.
func TestRangeCacheServesQueue(t *testing.T) {
	f := newBulkFixture(t)
	s := f.db.NewSession()
	defer s.Close()
	other := f.db.NewSession()
	defer other.Close()
	var late kv.Txn
	var lateView kv.View
	const length, steps = 50, 5000
	var warm CacheUsage
	for i := range steps {
		tx := s.Begin(kv.TxnOptions{})
		view, err := tx.View(t.Context())
		f.must(errors.Join(err, tx.Put(numberKey(rangeStorage, i), []byte("job"))))
		if i >= length {
			head := numberKey(rangeStorage, i-length)
			if got := readSpan(t, view, rangeStorage.Span(), kv.ScanOptions{Cached: true}, 1, 1); got != fmt.Sprintf("%x=job/3 ", head) {
				t.Fatalf("step %d: the head is %s", i, got)
			}
			f.must(tx.Delete(head, nil))
		}
		if late != nil {
			readSpan(t, lateView, rangeStorage.Span(), kv.ScanOptions{Cached: true}, 1, 1)
			late.Rollback()
		}
		late = other.Begin(kv.TxnOptions{})
		lateView, err = late.View(t.Context())
		f.must(err)
		if f.commit(tx); i == 4*length {
			warm = f.db.RangeCache()
		}
	}
	if u := f.db.RangeCache(); u.Misses != warm.Misses || u.Bytes > 64<<10 {
		t.Errorf("the cache had %+v when warm, and ends with %+v", warm, u)
	}
}
