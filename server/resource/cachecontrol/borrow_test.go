package cachecontrol

import (
	"testing"

	"datapunk/internal/budget"
	"datapunk/kv/txn"
)

type fakeColumns struct{ bytes, own, borrowed, displaced int64 }

func (c *fakeColumns) SetBorrowed(bytes int64) {
	c.borrowed, c.bytes = bytes, min(c.bytes, c.own+bytes)
}

func (c *fakeColumns) Usage() (bytes, capacity, displaced int64) {
	return c.bytes, c.own + c.borrowed, c.displaced
}

func TestColumnCacheBorrows(t *testing.T) {
	const mb = 1 << 20
	store, err := txn.Open(txn.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	db := store.(*txn.DB)
	columns, memory := &fakeColumns{bytes: 8 * mb, own: 8 * mb}, budget.New(64*mb)
	c := newBorrower(db, columns, memory)
	defer c.loan.Close()
	c.configure(db.RowCache().Options())
	rows := db.RowCacheUsage().Capacity
	step := func(evicts bool) int64 {
		if evicts {
			columns.bytes, columns.displaced = columns.own+columns.borrowed, columns.displaced+1
		}
		c.borrow()
		return columns.borrowed
	}
	if idle, first, second := step(false), step(true), step(true); idle != 0 || first != 4*mb || second != 10*mb || db.RowCacheUsage().Capacity != rows {
		t.Fatalf("borrowed %d, %d and %d, and rows have %d of %d", idle, first, second, db.RowCacheUsage().Capacity, rows)
	}
	if err := memory.Reserve(60 * mb); err != nil || columns.borrowed > 4*mb {
		t.Fatalf("a statement got %v, and left the cache %d", err, columns.borrowed)
	}
	memory.Release(60 * mb)
	if columns.bytes = 0; step(false)+step(false) == 0 || columns.borrowed != 0 || c.loan.Bytes() != 0 {
		t.Errorf("an empty cache keeps %d of a loan of %d", columns.borrowed, c.loan.Bytes())
	}
}
