package txn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/kvtest"
)

const bulkRows, bulkIndex kv.StorageID = 6, 5

func numberKey(id kv.StorageID, i int) []byte {
	return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, id), uint32(i))
}

// bulkFixture has a store whose bulk inserts spill after a few thousand rows.
type bulkFixture struct {
	*testing.T
	db *DB
}

func newBulkFixture(t *testing.T) bulkFixture {
	db := openMem(t, func(o *Options) { o.MaxBuffer, o.SortBytes = 1<<20, 1<<20 }).(*DB)
	t.Cleanup(func() { db.Close() })
	return bulkFixture{t, db}
}

func (f bulkFixture) must(err error) {
	if f.Helper(); err != nil {
		f.Fatal(err)
	}
}

func (f bulkFixture) begin() *txn {
	s := f.db.NewSession()
	f.Cleanup(s.Close)
	return s.Begin(kv.TxnOptions{}).(*txn)
}

func (f bulkFixture) commit(tx kv.Txn) {
	f.Helper()
	_, err := tx.Commit(f.Context())
	f.must(err)
}

func (f bulkFixture) found(tx kv.Txn, key []byte) bool {
	f.Helper()
	latest, err := tx.Latest(f.Context(), key)
	f.must(err)
	return latest.Found
}

var errTaken = errors.New("the key is taken")

// insert does what a statement does with rows of some keys and a size. Each row begins with its position.
func (f bulkFixture) insert(tx *txn, keys []int, size int) (kv.BulkInsert, error) {
	b := tx.BeginBulkInsert(f.Context(), bulkRows, []kv.StorageID{bulkRows, bulkIndex})
	row := make([]byte, size)
	for position, i := range keys {
		if err := b.NextRow(int64(position)); err != nil {
			return b, err
		}
		key := numberKey(bulkRows, i)
		if f.must(tx.LockRow(f.Context(), key, kv.Exclusive, kv.Wait{})); f.found(tx, key) {
			return b, errTaken
		}
		binary.BigEndian.PutUint32(row, uint32(position))
		f.must(errors.Join(tx.Put(key, row), tx.Put(numberKey(bulkIndex, position), nil)))
	}
	return b, nil
}

func (f bulkFixture) load(tx *txn, keys []int, size int) {
	f.Helper()
	b, err := f.insert(tx, keys, size)
	f.must(err)
	f.must(b.Finish())
}

func (f bulkFixture) wantRows(tx kv.Txn, id kv.StorageID, want int) {
	f.Helper()
	tx.NextCommand()
	v, err := tx.View(f.Context())
	f.must(err)
	defer v.Close()
	scan := v.Scan(kvtest.Whole(id), kv.ScanOptions{})
	defer scan.Close()
	n := 0
	for batch := new(kv.Batch); ; n += batch.Len() {
		if f.must(scan.Next(f.Context(), batch, 1000)); batch.Len() == 0 {
			break
		}
	}
	if n != want {
		f.Fatalf("storage %d has %d rows, want %d", id, n, want)
	}
}

func shuffled(n int) []int { return rand.New(rand.NewPCG(1, 2)).Perm(n) }

// The rows go to the buffer, to one run, to several, or are longer than the buffers of the sort's files.
func TestBulkInsert(t *testing.T) {
	testsize.Slow(t)
	for _, c := range []struct{ rows, size, runs int }{{500, 100, 0}, {30_000, 200, 1}, {20_000, 2000, 2}, {20, 2 * spillBuffer, 1}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			f := newBulkFixture(t)
			tx, other := f.begin(), f.begin()
			mark := tx.Savepoint()
			f.load(tx, shuffled(c.rows), c.size)
			if len(tx.runs) != c.runs || tx.writes() != 2*c.rows {
				t.Fatalf("%d runs and %d writes", len(tx.runs), tx.writes())
			}
			f.wantRows(tx, bulkRows, c.rows)
			f.must(tx.RollbackTo(mark))
			f.wantRows(tx, bulkRows, 0)

			f.load(tx, shuffled(c.rows), c.size)
			if f.wantRows(other, bulkRows, 0); !f.found(tx, numberKey(bulkRows, 7)) {
				t.Fatal("the transaction misses its row")
			}
			f.must(tx.Delete(numberKey(bulkRows, 7), nil))
			f.commit(tx)
			f.wantRows(other, bulkRows, c.rows-1)
			f.wantRows(other, bulkIndex, c.rows)
		})
	}
}

func TestBulkInsertDuplicate(t *testing.T) {
	testsize.Slow(t)
	for _, rows := range []int{500, 30_000} {
		for name, end := range map[string]func(kv.BulkInsert) error{"finish": kv.BulkInsert.Finish, "check": kv.BulkInsert.Check} {
			f, keys := newBulkFixture(t), shuffled(rows)
			keys[3], keys[rows-20], keys[rows-5] = rows+1, rows+1, rows+1 // the greater key repeats first
			keys[0], keys[rows-10] = 0, 0
			for i := 1; i < rows; i++ {
				if keys[i] == 0 && i != rows-10 {
					keys[i] = rows
				}
			}
			tx := f.begin()
			b, err := f.insert(tx, keys, 200)
			if err == nil {
				err = end(b)
			}
			d, ok := errors.AsType[*kv.DuplicateKeyError](err)
			if !ok || d.Position != int64(rows-20) || int64(binary.BigEndian.Uint32(d.Value)) != d.Position {
				t.Fatalf("%s of %d rows: %#v", name, rows, err)
			}
			tx.Rollback()
			if f.wantRows(f.begin(), bulkRows, 0); len(f.db.pipeline.Runs.List()) > 0 {
				t.Fatalf("runs are left: %v", f.db.pipeline.Runs.List())
			}
		}
	}
}

// A statement whose keys are all the same fails long before its end.
func TestBulkInsertStopsEarly(t *testing.T) {
	f := newBulkFixture(t)
	if _, err := f.insert(f.begin(), make([]int, 100_000), 200); !errors.Is(err, kv.ErrDuplicateKey) {
		t.Fatal(err)
	}
}

func TestBulkInsertAmongOthers(t *testing.T) {
	const rows = 10_000
	f := newBulkFixture(t)
	tx, other, key := f.begin(), f.begin(), numberKey(bulkRows, rows)
	b, err := f.insert(tx, shuffled(rows), 200)
	f.must(err)
	if err := other.LockRow(t.Context(), numberKey(bulkRows, 1), kv.Exclusive, kv.Wait{Policy: kv.NoWait}); !errors.Is(err, kv.ErrLockNotAvailable) {
		t.Fatalf("a row that waits is not locked: %v", err)
	}
	f.must(other.Put(key, []byte("x")))
	if f.commit(other); !f.found(tx, key) {
		t.Fatal("the storage still counts as empty")
	}
	other = f.begin()
	f.must(other.Delete(key, nil))
	f.commit(other)
	reader := f.begin()
	if f.found(reader, key) || f.found(reader, numberKey(bulkRows, 1)) || f.found(tx, key) { // the row cache knows that now
		t.Fatal("a row is there too early")
	}
	f.must(errors.Join(b.NextRow(rows), tx.Put(key, []byte("y")), b.Finish()))
	if f.commit(tx); !f.found(reader, key) || !f.found(reader, numberKey(bulkRows, 1)) {
		t.Fatal("a row is missing after the commit")
	}
}

// The transaction's earlier writes are seen, and come before the rows.
func TestBulkInsertAfterWrites(t *testing.T) {
	f := newBulkFixture(t)
	tx, key := f.begin(), numberKey(bulkRows, 5)
	f.must(tx.Put(key, []byte("x")))
	b, err := f.insert(tx, shuffled(10), 200)
	if b.Abandon(); err != errTaken {
		t.Fatal(err)
	}
	f.must(tx.Delete(key, nil))
	f.load(tx, shuffled(10_000), 200)
	f.commit(tx)
	f.wantRows(f.begin(), bulkRows, 10_000)
}

// VACUUM does not read rows that were inserted into an empty storage, and still finds later garbage.
func TestVacuumAfterBulkInsert(t *testing.T) {
	f := newBulkFixture(t)
	tx := f.begin()
	f.load(tx, shuffled(10_000), 200)
	f.must(tx.Delete(numberKey(bulkRows, 1), nil))
	f.commit(tx)
	stats, err := f.db.Vacuum(t.Context(), kvtest.Whole(bulkRows))
	if f.must(err); stats.Rows > 0 || versions(t, f.db, bulkRows) != 10_000-1 {
		t.Fatalf("%+v, %d versions", stats, versions(t, f.db, bulkRows))
	}
}

// A run that is still being written has a timestamp below later snapshots.
func TestUnsettledBeforeIngestion(t *testing.T) {
	f := newBulkFixture(t)
	run, err := f.db.pipeline.BeginRun(1, 1)
	f.must(err)
	tx := f.begin()
	f.must(tx.Put(numberKey(bulkRows, 1), nil))
	f.commit(tx)
	v, err := f.begin().View(t.Context())
	f.must(err)
	defer v.Close()
	if v.Settled() {
		t.Error("the view is settled")
	}
	if f.db.pipeline.AbandonRun(run); !v.Settled() {
		t.Error("the view is not settled without the run")
	}
}

// Rising keys are checked without a search, and no write hides behind that.
func TestKeyBound(t *testing.T) {
	f := newBulkFixture(t)
	next := 0
	rise := func() {
		t.Helper()
		for range 200 {
			tx, key := f.begin(), numberKey(bulkRows, next)
			if next += 2; f.found(tx, key) {
				t.Fatal("a new key is there")
			}
			f.must(tx.Put(key, nil))
			if f.commit(tx); !f.found(f.begin(), key) {
				t.Fatal("a committed key is missing")
			}
		}
		if !f.db.pipeline.AboveAll(numberKey(bulkRows, next)) || f.db.pipeline.AboveAll(numberKey(bulkRows+1<<10, next)) {
			t.Fatal("the bound is unknown, or holds for another storage")
		}
	}
	for _, rows := range []int{1, 20_000} { // in the buffer, and in runs
		rise()
		tx, first := f.begin(), numberKey(bulkRows, next)
		for range rows {
			f.must(tx.Put(numberKey(bulkRows, next), make([]byte, 100)))
			next++
		}
		if !f.found(tx, first) {
			t.Fatal("the transaction misses its row")
		}
		if f.commit(tx); !f.found(f.begin(), first) || !f.found(f.begin(), numberKey(bulkRows, next-1)) {
			t.Fatalf("one of %d rows is missing", rows)
		}
	}
}

// Batches of scattered keys are checked by a filter, and no write hides behind that.
func TestKeyFilterOfStorage(t *testing.T) {
	f := newBulkFixture(t)
	next, skips := 0, false
	key := func(i int) []byte { return numberKey(bulkRows, int(uint32(i)*2654435761)) }
	insert := func(rows, size int) {
		t.Helper()
		tx, first := f.begin(), next
		if filters, _ := kv.As[interface{ SkipKeyFilters() }](tx); skips {
			filters.SkipKeyFilters()
		}
		view, err := tx.View(f.Context())
		f.must(err)
		for range rows {
			if f.found(tx, key(next)) {
				t.Fatal("a new key is there")
			}
			f.must(tx.Put(key(next), make([]byte, size)))
			next++
		}
		if view.Close(); !f.found(tx, key(first)) {
			t.Fatal("the transaction misses its row")
		}
		f.commit(tx)
	}
	for skips = true; next < 20000; {
		insert(500, 0)
	}
	for i := range 100 {
		if f.db.pipeline.Lacks(key(next + i)) {
			t.Fatal("transactions that skip filters have built one")
		}
	}
	f, next, skips = newBulkFixture(t), 0, false
	for _, size := range []int{0, 2000, 0} { // in the buffer, and in runs
		for range 40 {
			insert(500, 0)
		}
		lacked := 0
		for i := range 100 {
			if f.db.pipeline.Lacks(key(next + i)) {
				lacked++
			}
		}
		if lacked < 80 {
			t.Fatalf("the filter excludes %d of 100 new keys", lacked)
		}
		insert(2000, size)
		for i := range next {
			if f.db.pipeline.Lacks(key(i)) {
				t.Fatalf("key %d of %d is missing", i, next)
			}
		}
	}
}
