package txn

import (
	"encoding/binary"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/kvtest"
)

// Savepoints cost neither files nor entries of the run map, however many there are, and going back
// to one of them undoes what came after it, in the store too.
func TestSavepointsInRuns(t *testing.T) {
	const rows, step = 20_000, 997
	key := func(i int) []byte { return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, 5), uint32(i)) }
	db := openMem(t, func(o *Options) { o.MaxBuffer = 256 << 10 }).(*DB)
	defer db.Close()
	s := db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{})
	marks := make([]kv.Savepoint, rows)
	for i := range rows {
		marks[i] = tx.Savepoint()
		if err := tx.Put(key(i), []byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	files := func() int { return len(s.(*session).txn.runs) }
	if _ = s.(*session).txn.awaitSpill(); files() == 0 || files() > 20 {
		t.Fatalf("%d runs", files())
	}
	count := func() (n int) {
		t.Helper()
		tx.NextCommand()
		v, err := tx.View(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer v.Close()
		scan := v.Scan(kvtest.Whole(5), kv.ScanOptions{})
		defer scan.Close()
		var b kv.Batch
		for {
			if err := scan.Next(t.Context(), &b, 1000); err != nil {
				t.Fatal(err)
			}
			if b.Len() == 0 {
				return n
			}
			n += b.Len()
		}
	}
	left := rows
	for left > step {
		left -= step
		if err := tx.RollbackTo(marks[left]); err != nil {
			t.Fatal(err)
		}
		if n := count(); n != left {
			t.Fatalf("%d rows, want %d", n, left)
		}
		if n := len(db.pipeline.Runs.List()); n > 2*20 {
			t.Fatalf("%d entries in the run map", n)
		}
	}
	if _, err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	tx = s.Begin(kv.TxnOptions{})
	defer tx.Rollback()
	if n := count(); n != left {
		t.Fatalf("%d rows after the commit, want %d", n, left)
	}
}

// A view tells rows that the transaction wrote from others, also when they have gone to runs, whose storages may
// have others between them.
func TestUnchangedInRuns(t *testing.T) {
	const rows = 5000
	key := func(id kv.StorageID, i int) []byte {
		return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, id), uint32(i))
	}
	db := openMem(t, func(o *Options) { o.MaxBuffer = 64 << 10 }).(*DB)
	defer db.Close()
	s := db.NewSession()
	defer s.Close()
	write := func(tx kv.Txn, id kv.StorageID, from int) {
		t.Helper()
		for i := from; i < from+rows; i++ {
			if err := tx.Put(key(id, i), []byte("x")); err != nil {
				t.Fatal(err)
			}
		}
	}
	tx := s.Begin(kv.TxnOptions{})
	for id := kv.StorageID(5); id < 8; id++ {
		write(tx, id, 0)
		write(tx, id, rows)
	}
	if _, err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	tx = s.Begin(kv.TxnOptions{})
	defer tx.Rollback()
	v, err := tx.View(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	write(tx, 5, 0)
	write(tx, 7, 0)
	for _, x := range []struct {
		id        kv.StorageID
		i         int
		unchanged bool
	}{{5, 0, false}, {5, rows - 1, false}, {5, rows, true}, {6, 0, true}, {6, 2*rows - 1, true}, {7, 0, false}, {7, rows / 2, false}, {7, rows - 1, false}, {7, rows, true}} {
		if got := v.Unchanged(key(x.id, x.i)); got != x.unchanged {
			t.Errorf("row %d of storage %d: %v", x.i, x.id, got)
		}
	}
	if len(s.(*session).txn.runs) == 0 {
		t.Error("nothing was spilled")
	}
}

// Whoever looks for each key before writing it, as an INSERT into a table with a key does, has all of them afterwards,
// though they start again at the first one while others are on their way to the store.
func TestLookedForInRuns(t *testing.T) {
	testsize.Slow(t)
	db := openMem(t, func(o *Options) { o.MaxBuffer = 2 * keepBuffer }).(*DB)
	defer db.Close()
	s := db.NewSession()
	defer s.Close()
	for id := kv.StorageID(5); id < 8; id++ {
		rows := 40_000 + 1500*int(id)
		tx := s.Begin(kv.TxnOptions{})
		for i := range 2 * rows {
			key := binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, id), uint32(i%rows*2+i/rows))
			if l, err := tx.Latest(t.Context(), key); err != nil || l.Found {
				t.Fatal(l, err)
			}
			if err := tx.Put(key, []byte("x")); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := tx.Commit(t.Context()); err != nil {
			t.Fatal(err)
		}
		tx = s.Begin(kv.TxnOptions{})
		scan, n := tx.LatestScan(kvtest.Whole(id), kv.ScanOptions{}), 0
		for b := (kv.Batch{}); ; n += b.Len() {
			if err := scan.Next(t.Context(), &b, 1000); err != nil {
				t.Fatal(err)
			}
			if b.Len() == 0 {
				break
			}
		}
		scan.Close()
		tx.Rollback()
		if n != 2*rows {
			t.Errorf("%d keys, want %d", n, 2*rows)
		}
	}
}

// TestInRuns asks for keys within, between and past the runs of two storages, also after the last run is gone.
func TestInRuns(t *testing.T) {
	key := func(id kv.StorageID, rest string) []byte { return append(kv.StoragePrefix(nil, id), rest...) }
	span := func(id kv.StorageID, from, to string) kv.Span { return kv.Span{Start: key(id, from), End: key(id, to)} }
	var tx txn
	tx.addRun(run{spans: []kv.Span{span(7, "m", "p"), span(8, "a", "c")}})
	tx.addRun(run{spans: []kv.Span{span(7, "b", "d")}})
	tx.addRun(run{spans: []kv.Span{span(7, "x", "z")}})
	has := func(id kv.StorageID, want string) {
		t.Helper()
		got := ""
		for c := 'a'; c <= 'z'; c++ {
			if tx.inRuns(key(id, string(c))) {
				got += string(c)
			}
		}
		if got != want {
			t.Errorf("storage %d: %q, want %q", id, got, want)
		}
	}
	has(7, "bcmnoxy")
	has(8, "ab")
	has(9, "")
	tx.runs = tx.runs[:2]
	has(7, "bcmno")
}
