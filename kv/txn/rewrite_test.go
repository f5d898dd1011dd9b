package txn

import (
	"context"
	"crypto/sha512"
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/kvtest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// rewriteRows is the size of a storage that is worth a rewrite.
const rewriteRows = 16_000

// putNoise writes a row that does not shrink on disk.
func putNoise(tx kv.Txn, key []byte) error {
	noise := sha512.Sum512(key)
	return tx.Put(key, noise[:])
}

func removeOdd(tx kv.Txn, key []byte) error {
	if key[len(key)-1]%2 == 0 {
		return nil
	}
	return tx.Delete(key, nil)
}

// loadNoise fills storage 5, and writes it to files.
func loadNoise(t *testing.T, db *DB, s kv.Session) {
	t.Helper()
	change(t, s, 5, rewriteRows, putNoise)
	if err := db.Checkpoint(); err != nil {
		t.Fatal(err)
	}
}

// visibleRows returns the rows of storage 5 that a transaction sees, by number.
func visibleRows(t *testing.T, tx kv.Txn) map[int]string {
	t.Helper()
	v, err := tx.View(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	scan := v.Scan(kvtest.Whole(5), kv.ScanOptions{})
	defer scan.Close()
	rows := map[int]string{}
	for batch := new(kv.Batch); ; {
		if err := scan.Next(t.Context(), batch, 1000); err != nil {
			t.Fatal(err)
		} else if batch.Len() == 0 {
			return rows
		}
		for i := range batch.Len() {
			rows[int(binary.BigEndian.Uint32(batch.Key(i)[kv.StorageLen:]))] = string(batch.Value(i))
		}
	}
}

func vacuumWhole(ctx context.Context, t *testing.T, db *DB) {
	if _, err := db.Vacuum(ctx, kvtest.Whole(5)); err != nil {
		t.Error(err)
	}
}

// Both methods remove the same versions, but a rewrite leaves no deletions for readers to step over.
func TestVacuumRewrites(t *testing.T) {
	testsize.Slow(t)
	var removed []int64
	for _, rewrites := range []bool{true, false} {
		db := openMem(t, func(o *Options) { o.Scratch, o.MaxBuffer = true, 256<<10 }).(*DB)
		s, reader, writer := db.NewSession(), db.NewSession(), db.NewSession()
		loadNoise(t, db, s)
		change(t, s, 5, rewriteRows, removeOdd)

		const changed, uncommitted = 10, 5000
		old := reader.Begin(kv.TxnOptions{Isolation: kv.RepeatableRead})
		visibleRows(t, old)
		change(t, s, 5, changed, remove)
		large := writer.Begin(kv.TxnOptions{})
		for i := range uncommitted {
			if err := putNoise(large, numbered(5, 2*i+101)); err != nil {
				t.Fatal(err)
			}
		}
		visibleRows(t, large) // waits for its spill

		ctx := t.Context()
		if !rewrites {
			ctx = kv.ForbidRewrites(ctx)
		}
		vacuumWhole(ctx, t, db)
		removed = append(removed, db.pipeline.GC.Removed())
		if n := passed(t, db, 5); (n <= versions(t, db, 5)) != rewrites {
			t.Errorf("rewrites %t: a scan passes %d entries for %d versions", rewrites, n, versions(t, db, 5))
		}
		if n := len(visibleRows(t, old)); n != rewriteRows/2 {
			t.Errorf("rewrites %t: an old snapshot sees %d rows", rewrites, n)
		}
		if _, err := large.Commit(t.Context()); err != nil {
			t.Fatal(err)
		}
		now := s.Begin(kv.TxnOptions{})
		if n := len(visibleRows(t, now)); n != rewriteRows/2-changed/2+uncommitted {
			t.Errorf("rewrites %t: %d rows are left", rewrites, n)
		}
		now.Rollback()
		old.Rollback()
		for _, s := range []kv.Session{s, reader, writer} {
			s.Close()
		}
		db.Close()
	}
	if removed[0] != removed[1] || removed[0] < rewriteRows/2 {
		t.Errorf("the methods have removed %d versions", removed)
	}
}

// A span whose tombstones are held is rewritten once, after their release.
func TestRewriteAwaitsTombstones(t *testing.T) {
	testsize.Slow(t)
	db := openMem(t, func(o *Options) { o.Scratch = true }).(*DB)
	defer db.Close()
	s := db.NewSession()
	defer s.Close()
	reclaim := func(want int) {
		t.Helper()
		if err := db.pipeline.Reclaim(t.Context()); err != nil || passed(t, db, 5) != want {
			t.Fatalf("%d entries instead of %d: %v", passed(t, db, 5), want, err)
		}
	}
	loadNoise(t, db, s)
	if err := db.Remember(5, db.Visible()); err != nil {
		t.Fatal(err)
	}
	change(t, s, 5, rewriteRows, removeOdd)
	reclaim(rewriteRows * 3 / 2)
	if err := db.Remember(5, db.Visible()); err != nil {
		t.Fatal(err)
	}
	reclaim(rewriteRows / 2)
}

// A power cut at any time of a rewrite, beside a writer, loses no acknowledged commit and brings back no deleted row.
func TestRewriteCrash(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(4, 4))
	for round := range howOften(3, 6, 100) {
		fs := &linkFS{MemFS: vfs.NewCrashableMem()}
		db := openMem(t, func(o *Options) { o.FS = fs }).(*DB)
		s := db.NewSession()
		loadNoise(t, db, s)
		change(t, s, 5, rewriteRows, removeOdd)

		// The writer appends rows, or else replaces existing ones, which makes rewrites fail.
		first := []int{rewriteRows, rewriteRows, 0}[round%3]
		var acked atomic.Int64
		var vacuumed atomic.Bool
		var work sync.WaitGroup
		work.Go(func() {
			vacuumWhole(t.Context(), t, db)
			vacuumed.Store(true)
		})
		work.Go(func() {
			for i := 0; !vacuumed.Load() && i < rewriteRows/2; i++ {
				tx := s.Begin(kv.TxnOptions{})
				err := tx.Put(numbered(5, first+2*i), []byte("new"))
				if err == nil {
					_, err = tx.Commit(t.Context())
				}
				if err != nil {
					t.Error(err)
					return
				}
				acked.Add(1)
			}
		})
		type crash struct {
			fs    *linkFS
			acked int
		}
		var crashes []crash
		for done := false; !done; {
			done = vacuumed.Load()
			c := crash{acked: int(acked.Load())}
			c.fs = fs.crash(vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * r.IntN(3), RNG: r})
			if len(crashes) < 4 {
				crashes = append(crashes, c)
			} else if done {
				crashes[0] = c
			} else {
				crashes[1+r.IntN(3)] = c
			}
		}
		work.Wait()
		s.Close()
		db.Close()

		for _, c := range crashes {
			db := openMem(t, func(o *Options) { o.FS = c.fs })
			s := db.NewSession()
			tx := s.Begin(kv.TxnOptions{})
			rows := visibleRows(t, tx)
			for i := range rewriteRows {
				if _, found := rows[i]; found != (i%2 == 0) {
					t.Fatalf("round %d: row %d is there: %t", round, i, found)
				}
			}
			for i := range c.acked {
				if rows[first+2*i] != "new" {
					t.Fatalf("round %d: commit %d of %d is lost", round, i, c.acked)
				}
			}
			tx.Rollback()
			s.Close()
			db.Close()
		}
	}
}
