package lock

import (
	"encoding/binary"
	"sync"
	"testing"

	"datapunk/kv"
)

// A session that has waited for one lock of a transaction finds the others free too.
func TestReleaseAppearsAtomic(t *testing.T) {
	row := func(i int) []byte { return binary.BigEndian.AppendUint64(kv.StoragePrefix(nil, 20), uint64(i)) }
	const rows = 50_000
	for _, policy := range []kv.WaitPolicy{kv.Skip, kv.NoWait} {
		tab := table()
		holder, waiter := tab.NewOwner(1, nil), tab.NewOwner(2, nil)
		lock := func(o *Owner, i int, policy kv.WaitPolicy) {
			if _, err := o.LockRow(t.Context(), row(i), kv.Exclusive, kv.Wait{Policy: policy}); err != nil {
				t.Errorf("row %d: %v", i, err)
			}
		}
		for i := range rows {
			lock(holder, i, kv.Block)
		}
		var wg sync.WaitGroup
		wg.Go(func() {
			lock(waiter, rows-1, kv.Block)
			lock(waiter, 0, policy)
		})
		waitFor(t, tab, 2)
		holder.ReleaseAll(0)
		wg.Wait()
	}
}

// Session-level locks are released in any order without a search, and leave nothing behind.
func TestUnlockManyAdvisory(t *testing.T) {
	const n = 1000
	tab := table()
	o, other := tab.NewOwner(1, nil), tab.NewOwner(2, nil)
	id := func(i int) kv.AdvisoryID { return kv.AdvisoryID{Key: int64(i)} }
	try := func(o *Owner, i int) bool {
		_, err := o.LockAdvisory(t.Context(), id(i), false, true, kv.Wait{Policy: kv.NoWait})
		return err == nil
	}
	for i := range n {
		try(o, i)
	}
	o.ReleaseAll(0)
	for i := range n / 2 {
		if try(other, i) || !o.UnlockAdvisory(id(i), false, 0) || !try(other, i) || len(o.session) != n-i-1 {
			t.Fatalf("lock %d: %d are held", i, len(o.session))
		}
	}
	if o.UnlockAllAdvisory(0); !try(other, n-1) {
		t.Error("a lock is still held")
	}
}
