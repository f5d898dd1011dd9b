package txn

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/internal/threshold"
	"datapunk/kv"
)

// TestLoad fills a storage with more rows than are sorted in memory: first some in order, then
// the others in none. All are there in order; a key that comes once more is found.
func TestLoad(t *testing.T) {
	testsize.Slow(t)
	const ordered, all = 30_000, 160_000
	db := openDir(t, nil)
	s := db.NewSession()
	defer s.Close()
	rest := rand.New(rand.NewPCG(1, 2)).Perm(all - ordered)
	value := make([]byte, 600)
	var key []byte
	for _, twice := range []int{-1, 2_000, ordered + rest[0]} {
		tx := s.Begin(kv.TxnOptions{})
		id, err := tx.CreateStorage(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		l := tx.NewLoad(id).(*load)
		add := func(i int) {
			key = binary.BigEndian.AppendUint64(kv.StoragePrefix(key[:0], id), uint64(i))
			if err := l.Add(t.Context(), key, binary.BigEndian.AppendUint64(value[:0], uint64(i))[:len(value)], 0); err != nil {
				t.Fatal(err)
			}
		}
		for i := range ordered {
			add(i)
		}
		for _, i := range rest {
			add(ordered + i)
		}
		if twice >= 0 {
			add(twice)
		}
		l.sorting.finish()
		if len(l.sorting.files) == 0 || len(l.written) < 2 {
			t.Fatalf("%d files of sorted rows and %d runs of those in order: the test needs both", len(l.sorting.files), len(l.written))
		}
		err = l.Finish(t.Context())
		if twice >= 0 {
			var d *kv.DuplicateKeyError
			if !errors.As(err, &d) || binary.BigEndian.Uint64(d.Key[kv.StorageLen:]) != uint64(twice) {
				t.Fatalf("row %d twice: %v", twice, err)
			}
			tx.Rollback()
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if _, err := tx.Commit(t.Context()); err != nil {
			t.Fatal(err)
		}
		tx = s.Begin(kv.TxnOptions{})
		scan := tx.LatestScan(kv.Span{Start: kv.StoragePrefix(nil, id), End: kv.StoragePrefix(nil, id+1)}, kv.ScanOptions{})
		var b kv.Batch
		for i := 0; i < all; {
			if err := scan.Next(t.Context(), &b, 1000); err != nil || b.Len() == 0 {
				t.Fatalf("after %d rows: %d more, %v", i, b.Len(), err)
			}
			for k := range b.Len() {
				if key, v := binary.BigEndian.Uint64(b.Key(k)[kv.StorageLen:]), binary.BigEndian.Uint64(b.Value(k)); key != uint64(i) || v != uint64(i) {
					t.Fatalf("row %d has key %d and value %d", i, key, v)
				}
				i++
			}
		}
		scan.Close()
		tx.Rollback()
	}
}

// TestSorted compares lists whose keys differ early, late, or only in length.
func TestSorted(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 200 {
		var l, sorted rowList
		prefix := make([]byte, rng.IntN(12))
		var want []string
		for range rng.IntN(300) {
			key := slices.Clone(prefix)
			for range rng.IntN(14) {
				key = append(key, byte(rng.IntN(3)))
			}
			l.add(key, nil, 0)
			want = append(want, string(key))
		}
		slices.Sort(want)
		l.sorted(&sorted, nil)
		for i, w := range want {
			if key, _, _ := sorted.row(i); string(key) != w {
				t.Fatalf("row %d of %d is %x, want %x", i, len(want), key, w)
			}
		}
	}
}

// Rows in key order are divided among several writers.
func TestLoadInOrder(t *testing.T) {
	testsize.Slow(t)
	f := newBulkFixture(t)
	tx := f.begin()
	id, err := tx.CreateStorage(t.Context())
	f.must(err)
	l, value := tx.NewLoad(id).(*load), make([]byte, 1000)
	const rows = 45_000
	for i := range rows {
		f.must(l.Add(t.Context(), numberKey(id, i), value, 0))
	}
	if n := len(l.direct.ranges); n <= maxMergeWorkers {
		t.Fatalf("%d ranges: the test needs more than there are workers", n)
	}
	f.must(l.Finish(t.Context()))
	f.commit(tx)
	f.wantRows(f.begin(), id, rows)
}

// TestMerger merges any number of lists, with keys that are equal, or whose abbreviations are, or are the greatest.
func TestMerger(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for round := range 300 {
		var m merger
		var want, got []string
		prefix := strings.Repeat("\xff", kv.StorageLen+rng.IntN(20))
		for range round % 12 {
			keys := make([]string, rng.IntN(2*prefetchRows))
			for i := range keys {
				keys[i] = prefix
				for range rng.IntN(5) {
					keys[i] += []string{"\x00", "a", "\xff"}[rng.IntN(3)]
				}
			}
			slices.Sort(keys)
			var l rowList
			for _, key := range keys {
				l.add([]byte(key), nil, 0)
			}
			m.add(l.source(0))
			want = append(want, keys...)
		}
		for row, _ := m.next(); row != nil; row, _ = m.next() {
			got = append(got, string(row.key))
		}
		if slices.Sort(want); !slices.Equal(got, want) {
			t.Fatalf("round %d: got %q, want %q", round, got, want)
		}
	}
}

// The memory of a load must not grow with the number of its key ranges, however long its rows are.
func TestLoadKeepsNoWrittenRows(t *testing.T) {
	testsize.Slow(t)
	db := openMem(t, func(*Options) {}).(*DB)
	defer db.Close()
	value := make([]byte, threshold.MinLoadRangeBytes)
	retained := func(count int) int64 {
		w, rows := db.startWriting(false), &rowList{}
		for i := range count {
			rows.add(numbered(5, i), value, 1)
			rows = w.hand(rows)
		}
		runs, err := w.finish()
		if err != nil {
			t.Fatal(err)
		}
		defer abandonRuns(runs)
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // the second one empties the pools
		runtime.ReadMemStats(&stats)
		runtime.KeepAlive(w)
		return int64(stats.HeapAlloc)
	}
	if few, many := retained(3), retained(24); many-few > 3*int64(len(value)) {
		t.Errorf("the heap has %d MB after 3 rows, and %d MB after 24", few>>20, many>>20)
	}
}
