package store

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
)

// keepEven begins to replace the rows [from, to) of storage 20 by those with even numbers.
func keepEven(t *testing.T, s *Store, from, to int) (commit func() error) {
	t.Helper()
	r := s.NewReplacement(kv.Span{Start: userKey(20, from), End: kv.StorageID(20).Span().End})
	it, err := s.NewIter(&pebble.IterOptions{LowerBound: AppendBare(nil, userKey(20, from)), UpperBound: AppendBare(nil, userKey(20, to))})
	must(t, err)
	var last []byte
	for ok := it.First(); ok; ok = it.Next() {
		if last = bytes.Clone(UserKey(it.Key())); last[len(last)-1]%2 == 0 {
			must(t, r.Keep(it.Key(), it.Value()))
		}
	}
	must(t, it.Close())
	return func() error {
		defer r.Close()
		return r.Commit(last)
	}
}

func TestReplacementMeetsWrite(t *testing.T) {
	testsize.Slow(t)
	version := func(i int, ts kv.Timestamp) []byte { return AppendVersion(nil, userKey(20, i), ts, Committed) }
	set := func(i int) func(*Store) error {
		return func(s *Store) error {
			return s.Update(func(b *pebble.Batch) error { return b.Set(version(i, 9), nil, nil) })
		}
	}
	for name, c := range map[string]struct {
		write func(*Store) error
		fails bool
		rows  int
	}{
		"before":   {set(9), false, 55},
		"at first": {set(10), true, 100},
		"at last":  {set(99), true, 100},
		"appended": {set(100), false, 56},
		"beyond":   {set(300), false, 56},
		"deletion": {func(s *Store) error {
			return s.Update(func(b *pebble.Batch) error { return b.SingleDelete(version(50, 1), nil) })
		}, true, 100},
		"drop": {func(s *Store) error {
			return s.Update(func(b *pebble.Batch) error { return b.DeleteRange(storageStart(19), storageStart(21), nil) })
		}, true, 0},
		"ingestion": {func(s *Store) error {
			run, err := s.NewRun(false)
			must(t, err)
			return errors.Join(run.Set(version(1, 9), nil), run.Set(version(51, 9), nil), run.Finish(), s.IngestRuns(t.Context(), []*Run{run}))
		}, true, 100},
		"replacement": {func(s *Store) error { return keepEven(t, s, 80, 100)() }, true, 90},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openDir(t, dir)
			defer s.Close()
			putRows(t, s, 20, 0, 100)
			commit := keepEven(t, s, 10, 200)
			must(t, c.write(s))
			if err := commit(); (err != nil) != c.fails || err != nil && !errors.Is(err, ErrOverwritten) {
				t.Errorf("commit: %v", err)
			}
			wantRows(t, s, 20, c.rows)
			if left, _ := os.ReadDir(s.tmp); len(left) > 0 {
				t.Errorf("files are left: %v", left)
			}
		})
	}
}

// A replaced span is in checkpoints and survives a kill, whether its rows were in the memtable or in a file.
func TestReplacementIsDurable(t *testing.T) {
	testsize.Slow(t)
	for _, flushed := range []bool{false, true} {
		dir, image := t.TempDir(), t.TempDir()+"/image"
		s := openDir(t, dir)
		if putRows(t, s, 20, 0, 3000); flushed {
			must(t, s.Flush())
		}
		must(t, keepEven(t, s, 1000, 2000)())
		must(t, s.Image(image))
		must(t, s.Close())
		for _, dir := range []string{dir, image} {
			recovered, _ := salvaged(t, dir)
			wantRows(t, recovered, 20, 2500)
			s := openDir(t, dir)
			wantRows(t, s, 20, 2500)
			must(t, s.Close())
		}
	}
}

// A replacement is not undone by damage in the WAL, nor does it lose rows by that, whether or not it has been compacted.
func TestSalvageKeepsReplacement(t *testing.T) {
	testsize.Slow(t)
	for _, compacted := range []bool{false, true} {
		dir := t.TempDir()
		s := openDir(t, dir)
		putRows(t, s, 20, 0, 1000)
		must(t, s.Flush())
		putRows(t, s, 21, 0, 10)
		must(t, keepEven(t, s, 0, 1000)())
		if must(t, s.Flush()); compacted {
			must(t, s.CompactSpan(t.Context(), userKey(20, 0), userKey(21, 0)))
		}
		putRows(t, s, 21, 10, 200)
		must(t, s.LogData(nil, pebble.Sync))
		s.TestOnlyWaitForCleaning()
		killed := copyStore(t, dir)
		must(t, s.Close())
		rewrite(t, slices.Max(glob(killed, "wal/*.log")), func(b []byte) []byte {
			clear(b[1000:2000])
			return b
		})
		s, result := salvaged(t, killed)
		if result.WAL == nil {
			t.Fatalf("the WAL is not damaged: %+v", result)
		}
		wantRows(t, s, 21, 10)
		wantRows(t, s, 20, 500)
	}
}

// A replacement enters the LSM tree only after the commits before it, in whichever storage they are.
func TestReplacementFollowsFlush(t *testing.T) {
	testsize.Slow(t)
	s := openDir(t, t.TempDir())
	defer s.Close()
	putRows(t, s, 20, 0, 1000)
	must(t, s.Flush())
	putRows(t, s, 21, 0, 10)
	must(t, keepEven(t, s, 0, 1000)())
	must(t, s.Flush())
	if n := s.Metrics().Flush.AsIngestCount; n != 1 {
		t.Errorf("%d ingestions were queued behind the memtable", n)
	}
}

// Garbage collection removes a version that was copied with one SingleDelete, which must not uncover the original.
func TestReplacementHidesOriginals(t *testing.T) {
	testsize.Slow(t)
	s := openDir(t, t.TempDir())
	defer s.Close()
	putRows(t, s, 20, 0, 1000)
	compact := func() { must(t, s.CompactSpan(t.Context(), userKey(20, 0), userKey(21, 0))) }
	compact()
	must(t, keepEven(t, s, 0, 1000)())
	must(t, s.Update(func(b *pebble.Batch) error {
		return b.SingleDelete(AppendVersion(nil, userKey(20, 50), 1, Committed), nil)
	}))
	for _, step := range []func(){func() {}, func() { must(t, s.Flush()) }, compact} {
		step()
		wantRows(t, s, 20, 499)
	}
}
