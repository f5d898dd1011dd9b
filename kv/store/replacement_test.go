package store

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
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
		"ingested deletions": {func(s *Store) error {
			run, err := s.NewDeletionRun()
			must(t, err)
			return errors.Join(run.Remove(version(1, 1)), run.Remove(version(50, 1)), run.Finish(), s.IngestRuns(t.Context(), []*Run{run}))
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
		return errors.Join(b.SingleDelete(AppendVersion(nil, userKey(20, 50), 1, Committed), nil),
			b.SingleDelete(AppendVersion(nil, userKey(20, 50), 2, Committed), nil))
	}))
	for _, step := range []func(){func() {}, func() { must(t, s.Flush()) }, compact} {
		step()
		wantRows(t, s, 20, 499)
	}
}

// openUncompacted opens a store that compacts only on request.
func openUncompacted(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(Options{Dir: dir, Memtable: 1 << 20, Scratch: true})
	must(t, err)
	return s
}

// replaceInMemtable writes the rows [0, n) of storage 20 over a range deletion, as a compacted replacement has them.
func replaceInMemtable(t *testing.T, s *Store, n int) {
	t.Helper()
	must(t, s.Update(func(b *pebble.Batch) error {
		return b.DeleteRange(storageStart(20), AppendBare(nil, userKey(20, n)), nil)
	}))
	putRows(t, s, 20, 0, n)
}

// A file that an excision has split keeps the range deletions of a part that has been compacted since.
func TestSalvageIgnoresExcisedDeletion(t *testing.T) {
	testsize.Slow(t)
	dir := t.TempDir()
	s := openUncompacted(t, dir)
	putRows(t, s, 20, 0, 100)
	must(t, s.CompactSpan(t.Context(), userKey(20, 0), userKey(21, 0)))
	replaceInMemtable(t, s, 100)
	putRows(t, s, 21, 0, 10)
	putRows(t, s, 22, 0, 10)
	must(t, s.Flush())
	must(t, s.ExciseSpan(t.Context(), kv.StorageID(21).Span()))
	must(t, s.CompactSpan(t.Context(), userKey(20, 0), userKey(21, 0)))
	must(t, s.Close())
	s, _ = salvaged(t, dir)
	wantRows(t, s, 20, 100)
	wantRows(t, s, 22, 10)
}

func allKeys(t *testing.T, s *Store) (keys []string) {
	it, err := s.NewIter(nil)
	must(t, err)
	for ok := it.First(); ok; ok = it.Next() {
		keys = append(keys, string(it.Key()))
	}
	must(t, it.Close())
	return keys
}

// Only the MANIFEST has the sequence number of an ingested file. Without it, salvage applies a range deletion where it is
// known to be later than a version, and otherwise keeps and counts the version.
func TestSalvageOrdersDeletionsWithoutManifest(t *testing.T) {
	testsize.Slow(t)
	remove := func(s *Store) {
		must(t, s.Update(func(b *pebble.Batch) error {
			return b.DeleteRange(storageStart(20), AppendBare(nil, userKey(20, 10)), nil)
		}))
	}
	ingest := func(s *Store) {
		run, err := s.NewRun(false)
		must(t, err)
		must(t, errors.Join(run.Set(AppendVersion(nil, userKey(20, 5), 9, Committed), nil), run.Finish(), s.IngestRuns(t.Context(), []*Run{run})))
	}
	replace := func(s *Store) { must(t, keepEven(t, s, 0, 100)()) }
	flush := func(s *Store) { must(t, s.Flush()) }
	for name, c := range map[string]struct {
		steps    []func(*Store)
		doubtful int // at most
	}{
		"deletion in the WAL":              {[]func(*Store){remove}, 0},
		"deletion in a file":               {[]func(*Store){remove, flush}, 20},
		"ingestion before a flush":         {[]func(*Store){remove, ingest, flush}, 21},
		"ingestion after a flush":          {[]func(*Store){remove, flush, ingest}, 21},
		"replacement":                      {[]func(*Store){flush, replace, flush}, 0},
		"ingestion before the replacement": {[]func(*Store){ingest, replace, flush}, 0},
		"ingestion after the replacement":  {[]func(*Store){replace, flush, ingest}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openUncompacted(t, dir)
			for range 2 { // a compaction of two files resets the sequence numbers
				putRows(t, s, 20, 0, 100)
				must(t, s.CompactSpan(t.Context(), userKey(20, 0), userKey(21, 0)))
			}
			for _, step := range c.steps {
				step(s)
			}
			live := allKeys(t, s)
			s.TestOnlyWaitForCleaning()
			must(t, errors.Join(s.Close(), os.Remove(slices.Max(glob(dir, "MANIFEST-*")))))
			for _, oldWALs := range []bool{true, false} { // they may still have the sequence numbers of queued ingestions
				if logs := glob(dir, "wal/*.log"); !oldWALs {
					for _, path := range logs[:len(logs)-1] {
						must(t, os.Remove(path))
					}
				}
				s, result := salvaged(t, dir)
				kept := allKeys(t, s)
				lost := slices.DeleteFunc(slices.Clone(live), func(key string) bool { return slices.Contains(kept, key) })
				back, doubtful := len(kept)-len(live)+len(lost), int(result.Doubtful[20])
				if len(lost) > 0 || back > doubtful || doubtful > c.doubtful {
					t.Errorf("old WALs %v: %d versions are lost, %d are back, and %d are doubtful", oldWALs, len(lost), back, doubtful)
				}
			}
		})
	}
}

// After a flush just before its ingestion, a replacement is not queued, and follows commits that are only in the WAL.
func TestSalvageOfUnqueuedReplacement(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testSalvageOfUnqueuedReplacement)
}

func testSalvageOfUnqueuedReplacement(t *testing.T) {
	var s *Store
	var linked atomic.Bool
	release, dir := make(chan struct{}), t.TempDir()
	s, err := Open(Options{Dir: dir, Memtable: 1 << 20, FS: errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpLink {
			must(t, s.Flush())
			putRows(t, s, 21, 0, 10)
			putRows(t, s, 21, 10, 200)
			linked.Store(true)
		} else if op.Kind == errorfs.OpCreate && linked.Load() && strings.HasSuffix(op.Path, tableSuffix) {
			<-release
		}
		return nil
	}))})
	must(t, err)
	defer s.Close()
	putRows(t, s, 20, 0, 999)
	must(t, s.CompactSpan(t.Context(), userKey(20, 0), userKey(21, 0)))
	commit := keepEven(t, s, 0, 1000)
	var committing sync.WaitGroup
	defer committing.Wait()
	defer close(release)
	committing.Go(func() {
		if err := commit(); err != nil {
			t.Error(err)
		}
	})
	synctest.Wait() // Pebble has then dropped the covered file, if it may
	wantRows(t, s, 20, 500)
	s.TestOnlyWaitForCleaning()
	killed := copyStore(t, dir)
	for _, path := range glob(killed, "wal/*.log") {
		rewrite(t, path, func(b []byte) []byte {
			if len(b) > 6000 {
				clear(b[5000:6000])
			}
			return b
		})
	}
	recovered, result := salvaged(t, killed)
	if result.WAL == nil {
		t.Fatalf("the WAL is not damaged: %+v", result)
	}
	wantRows(t, recovered, 21, 10)
	wantRows(t, recovered, 20, 999)
}

// While a replacement waits behind the memtable, it applies to all kinds of reads, to checkpoints and after a kill.
func TestQueuedReplacement(t *testing.T) {
	testsize.Slow(t)
	var hold atomic.Bool
	release := make(chan struct{})
	dir, image := t.TempDir(), t.TempDir()+"/image"
	s, err := Open(Options{Dir: dir, Memtable: 1 << 20, FS: errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && hold.Load() && filepath.Dir(op.Path) == filepath.Join(dir, rowsDir) && strings.HasSuffix(op.Path, tableSuffix) {
			<-release
		}
		return nil
	}))})
	must(t, err)
	defer s.Close()
	defer close(release)
	putRows(t, s, 20, 0, 1000)
	gone := AppendVersion(nil, userKey(20, 501), 9, Committed)
	must(t, s.Update(func(b *pebble.Batch) error { return b.Set(gone, nil, nil) }))
	must(t, s.Flush())
	hold.Store(true)
	must(t, keepEven(t, s, 0, 1000)())
	putRows(t, s, 21, 0, 10)
	check := func(s *Store) {
		t.Helper()
		wantRows(t, s, 20, 500)
		wantRows(t, s, 21, 10)
		it, err := s.NewIter(&pebble.IterOptions{PointKeyFilters: Between(9, 10)}) // skips the new file
		must(t, err)
		for ok := it.First(); ok; ok = it.Next() {
			if bytes.Equal(it.Key(), gone) {
				t.Error("a filtered scan finds a removed version")
			}
		}
		it.SetOptions(&pebble.IterOptions{})
		for i := range 1000 {
			if it.SeekPrefixGE(AppendBare(nil, userKey(20, i))) != (i%2 == 0) {
				t.Fatalf("a prefix seek is wrong about row %d", i)
			}
		}
		must(t, it.Close())
	}
	check(s)
	must(t, s.Image(image))
	for _, dir := range []string{copyStore(t, dir), image} {
		recovered, _ := salvaged(t, dir)
		check(recovered)
		s := openDir(t, dir)
		check(s)
		must(t, s.Close())
	}
	if s.Metrics().Flush.AsIngestCount != 0 {
		t.Error("the replacement has not stayed in the queue")
	}
}
