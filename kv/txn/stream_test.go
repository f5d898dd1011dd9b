package txn

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/kvtest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func sure(err error) { must(0, err) }

// everything is all rows of a store.
func everything(db kv.DB) map[string]string {
	s := db.NewSession()
	defer s.Close()
	scan := s.Begin(kv.TxnOptions{}).LatestScan(kv.Span{Start: kv.StoragePrefix(nil, 1), End: kv.StoragePrefix(nil, 1<<20)}, kv.ScanOptions{})
	defer scan.Close()
	rows := map[string]string{}
	for b := new(kv.Batch); ; {
		if sure(scan.Next(context.Background(), b, 1000)); b.Len() == 0 {
			return rows
		}
		for i := range b.Len() {
			rows[string(b.Key(i))] = string(b.Value(i))
		}
	}
}

// notesOf is the notes of the entries that a way of reading gives, each entry's joined by +.
func notesOf(read func(context.Context, kv.Position, kv.Position, func(*kv.Entry) error) error, from kv.Position) (list []string) {
	sure(read(context.Background(), from, math.MaxUint64, func(e *kv.Entry) error {
		var steps kv.StepReader
		var notes []string
		steps.Reset(e)
		for s := must(steps.Next()); s != nil; s = must(steps.Next()) {
			if s.Kind == kv.StepNote {
				notes = append(notes, string(s.Value))
			}
		}
		list = append(list, strings.Join(notes, "+"))
		return nil
	}))
	return list
}

// randomWork does something in a transaction: writes, some so long that they need a file, savepoints, loads and cells.
func randomWork(r *rand.Rand, tx kv.Txn) {
	ctx := context.Background()
	var marks []kv.Savepoint
	for range r.IntN(30) {
		key := kvtest.Key(5, fmt.Sprint(r.IntN(40)))
		switch n := r.IntN(100); {
		case n < 60:
			sure(tx.LockRow(ctx, key, kv.Exclusive, kv.Wait{}))
			sure(tx.Put(key, bytes.Repeat([]byte{byte(r.Int())}, []int{3, 50, 300, 400_000}[r.IntN(31)/10])))
		case n < 75:
			sure(tx.LockRow(ctx, key, kv.Exclusive, kv.Wait{}))
			sure(tx.Delete(key, nil))
		case n < 85:
			marks = append(marks, tx.Savepoint())
		case n < 93 && len(marks) > 0:
			marks = marks[:1+r.IntN(len(marks))]
			sure(tx.RollbackTo(marks[len(marks)-1]))
		case n < 96:
			id := must(tx.CreateStorage(ctx))
			load := tx.NewLoad(id)
			for _, i := range r.Perm(r.IntN(50)) {
				sure(load.Add(ctx, kvtest.Key(id, fmt.Sprint(i)), []byte("loaded"), 0))
			}
			sure(load.Finish(ctx))
		default:
			sure(tx.UpdateCell(ctx, kvtest.Key(2, "cell"), func(c kv.Cell) (kv.Cell, error) {
				return kv.Cell{Value: append(slices.Clone(c.Value), 'x')}, nil
			}))
		}
		tx.NextCommand()
	}
}

// A store that redoes the stream of another has the same rows, however often the other one crashes.
func TestStreamRedone(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	for seed := range uint64(2) {
		r := rand.New(rand.NewPCG(seed, 21))
		fs := &linkFS{MemFS: vfs.NewCrashableMem()}
		options := func(o *Options) { o.FS, o.MaxBuffer = fs, 600_000 }
		db, follower := openMem(t, options), openMem(t, nil)
		at := must(db.Stream().Hold(ctx, "follower", nil, nil))
		for round := range 30 {
			s := db.NewSession()
			tx := s.Begin(kv.TxnOptions{Durability: kv.Durability(r.IntN(2))})
			randomWork(r, tx)
			switch r.IntN(8) {
			case 0: // left open
			case 1, 2:
				sure(tx.Prepare(ctx, "p", nil))
			default:
				must(tx.Commit(ctx))
			}
			if r.IntN(5) == 0 {
				fs = fs.crash(vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * r.IntN(3), RNG: r})
				s.Close()
				sure(db.Close())
				db = openMem(t, options)
			} else {
				s.Close()
			}
			for _, p := range db.Prepared() {
				if r.IntN(4) == 0 {
					sure(db.RollbackPrepared(ctx, p.XID))
				} else {
					must(db.CommitPrepared(ctx, p.XID, nil))
				}
			}
			sure(db.Stream().Flush())
			if _, end := db.Stream().Ends(); end < at {
				t.Fatalf("seed %d, round %d: the stream went back from %v to %v", seed, round, at, end)
			}
			sure(db.Stream().Read(ctx, at, math.MaxUint64, func(e *kv.Entry) error {
				if e.Start < at {
					t.Fatalf("seed %d: an entry begins at %v, before %v", seed, e.Start, at)
				}
				at = e.End
				return follower.Stream().Redo(ctx, e)
			}))
			sure(db.Stream().Advance("follower", at, nil))
			sure(db.(*DB).pipeline.Collect())
			if !maps.Equal(everything(db), everything(follower)) {
				t.Fatalf("seed %d, round %d: the rows differ", seed, round)
			}
			cell := kvtest.Key(2, "cell")
			if a, b := must(db.(*DB).pipeline.ReadCell(cell)), must(follower.(*DB).pipeline.ReadCell(cell)); !bytes.Equal(a.Value, b.Value) {
				t.Fatalf("seed %d, round %d: the cell is %q there and %q here", seed, round, a.Value, b.Value)
			}
		}
		if files := must(db.(*DB).store.Folder("stream").List()); len(files) > 0 {
			t.Errorf("seed %d: files that nobody holds are left: %v", seed, files)
		}
		sure(errors.Join(db.Close(), follower.Close()))
	}
}

func commitNote(s kv.Session, note string, landmark bool) {
	tx := s.Begin(kv.TxnOptions{})
	sure(tx.Put(kvtest.Key(5, note), nil))
	sure(tx.Note([]byte(note), landmark))
	must(tx.Commit(context.Background()))
}

// A hold waits for those who wrote before it, and its snapshot sees exactly what is not in the stream.
func TestHoldBegins(t *testing.T) {
	ctx := context.Background()
	db := openMem(t, nil)
	defer db.Close()
	early, other, reader := db.NewSession(), db.NewSession(), db.NewSession()
	tx := early.Begin(kv.TxnOptions{})
	if sure(tx.Put(kvtest.Key(5, "early"), nil)); tx.Streamed() {
		t.Fatal("a transaction is streamed though nobody holds the stream")
	}
	short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
	defer cancel()
	if _, err := db.Stream().Hold(short, "h", nil, nil); !errors.Is(err, context.DeadlineExceeded) || len(db.Stream().Holds()) > 0 {
		t.Fatalf("beside a writer: %v, holds %v", err, db.Stream().Holds())
	}
	must(tx.Commit(ctx))
	var view kv.View
	from := must(db.Stream().Hold(ctx, "h", []byte("mine"), func(ts kv.Timestamp) (err error) {
		commitNote(other, "during", false)
		view, err = reader.Begin(kv.TxnOptions{Isolation: kv.RepeatableRead, Snapshot: ts}).View(ctx)
		return err
	}))
	commitNote(other, "after", true)
	for name, want := range map[string]bool{"early": true, "during": false, "after": false} {
		if _, found, _ := view.Get(ctx, kvtest.Key(5, name)); found != want {
			t.Errorf("the snapshot has %s: %v", name, found)
		}
	}
	if got := notesOf(db.Stream().Read, from); !slices.Equal(got, []string{"during", "after"}) {
		t.Errorf("the stream has %q", got)
	}
	if got := notesOf(db.Stream().Landmarks, from); !slices.Equal(got, []string{"after"}) {
		t.Errorf("the landmarks are %q", got)
	}
	if _, err := db.Stream().Hold(ctx, "h", nil, nil); !errors.Is(err, kv.ErrHeld) {
		t.Errorf("the name again: %v", err)
	}
	sure(db.Stream().Lose("h"))
	if err := db.Stream().Read(ctx, from, math.MaxUint64, func(*kv.Entry) error { return nil }); !errors.Is(err, kv.ErrGone) {
		t.Errorf("after the hold is lost: %v", err)
	}
}

// Readers get no commit that a crash could take back, and none that is local or was undone.
func TestStreamLeavesOut(t *testing.T) {
	ctx := context.Background()
	db := openMem(t, nil)
	defer db.Close()
	from := must(db.Stream().Hold(ctx, "h", nil, nil))
	s := db.NewSession()
	tx := s.Begin(kv.TxnOptions{Durability: kv.Async, Local: true})
	sure(tx.Note([]byte("local"), false))
	tx.SetOptions(kv.TxnOptions{Durability: kv.Async})
	sure(tx.Note([]byte("kept"), false))
	mark := tx.Savepoint()
	sure(tx.Note([]byte("undone"), false))
	sure(tx.RollbackTo(mark))
	must(tx.Commit(ctx))
	got := notesOf(db.Stream().Read, from)
	if _, durable := db.Stream().Ends(); durable == from && got != nil {
		t.Errorf("before the sync the stream has %q", got)
	}
	sure(db.Stream().Await(ctx, from)) // the timer syncs it
	if got := notesOf(db.Stream().Read, from); !slices.Equal(got, []string{"kept"}) {
		t.Errorf("the stream has %q", got)
	}
}

// A reader of the stream may query the rows of a commit whose own goroutine has not yet seen the sync.
func TestStreamedCommitIsVisible(t *testing.T) {
	db := openMem(t, nil)
	defer db.Close()
	must(db.Stream().Hold(t.Context(), "reader", nil, nil))
	s := db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{}).(*txn)
	sure(tx.Put(kvtest.Key(5, "a"), nil))
	sure(tx.apply(t.Context(), &tx.cmd))
	sure(db.Stream().Flush())
	if _, durable := db.Stream().Ends(); durable < tx.cmd.Entry.End || db.Visible() < tx.cmd.TS {
		t.Errorf("durable to %d of %d, visible to %d of %d", durable, tx.cmd.Entry.End, db.Visible(), tx.cmd.TS)
	}
	sure(tx.awaitDurable(t.Context(), &tx.cmd))
}
