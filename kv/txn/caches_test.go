package txn

import (
	"bytes"
	"testing"

	"datapunk/kv"
)

// A transaction that spills keeps the rows that it updates in the row cache. Others see them only after its commit, and never
// those that it has rolled back.
func TestLargeUpdateKeepsRowsCached(t *testing.T) {
	const rows = 600
	db := openMem(t, func(o *Options) { o.MaxBuffer = 64 << 10 }).(*DB)
	t.Cleanup(func() { db.Close() })
	f := bulkFixture{t, db}
	value := func(fill byte) []byte { return bytes.Repeat([]byte{fill}, 500) }
	write := func(tx kv.Txn, from int, fill byte) {
		for i := from; i < rows; i++ {
			f.must(tx.Put(numberKey(rangeStorage, i), value(fill)))
		}
		tx.NextCommand()
	}
	open := func(tx kv.Txn) kv.View {
		view, err := tx.View(t.Context())
		f.must(err)
		return view
	}
	// expect checks that the rows before split have one value and the others another, and returns the cache's misses.
	expect := func(view kv.View, first byte, split int, second byte) int64 {
		t.Helper()
		before := db.RowCacheUsage().Misses
		for i, fill := 0, first; i < rows; i++ {
			if i == split {
				fill = second
			}
			if got, _, err := view.Get(t.Context(), numberKey(rangeStorage, i)); err != nil || !bytes.Equal(got, value(fill)) {
				t.Fatalf("row %d is %.3q instead of %q, error %v", i, got, fill, err)
			}
		}
		return db.RowCacheUsage().Misses - before
	}
	tx := f.begin()
	write(tx, 0, 'a')
	f.commit(tx)
	old := open(f.begin())
	expect(old, 'a', 0, 'a')

	tx = f.begin()
	write(tx, 0, 'b')
	f.must(tx.awaitSpill())
	expect(open(f.begin()), 'a', 0, 'a')
	expect(open(tx), 'b', 0, 'b')
	if f.commit(tx); db.Metrics().LargeCommits != 2 {
		t.Fatal("the transactions did not spill")
	}
	if misses := expect(open(f.begin()), 'b', 0, 'b'); misses != 0 {
		t.Errorf("%d rows were evicted", misses)
	}
	expect(old, 'a', 0, 'a')

	tx = f.begin()
	write(tx, rows/2, 'c')
	savepoint := tx.Savepoint()
	write(tx, 0, 'd')
	f.must(tx.RollbackTo(savepoint))
	f.commit(tx)
	expect(open(f.begin()), 'b', rows/2, 'c')

	tx = f.begin()
	write(tx, 0, 'e')
	f.must(tx.awaitSpill())
	tx.Rollback()
	tx = f.begin()
	f.must(tx.Put(numberKey(rangeStorage, 0), value('f')))
	before := open(f.begin())
	f.commit(tx)
	expect(before, 'b', rows/2, 'c')
}
