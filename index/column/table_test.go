package column

import (
	"reflect"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
)

// TestUnread: what was kept for segments that are dropped stays as long as a snapshot from before may read them.
func TestUnread(t *testing.T) {
	testsize.Slow(t)
	var tables Tables
	if !tables.Unread(7, 1) {
		t.Error("there were no segments")
	}
	tables.Set(7, &Table{Since: 10})
	if tables.Unread(7, 100) {
		t.Error("there are segments")
	}
	tables.Drop(7, 20)
	if tables.Of(7, 30) != nil || tables.Unread(7, 19) || !tables.Unread(7, 20) {
		t.Error("dropped at 20")
	}
}

// TestOlder: a snapshot from before the newest segments reads those of its time, as long as it may be there.
func TestOlder(t *testing.T) {
	testsize.Slow(t)
	var tables Tables
	first, second := &Table{Since: 10}, &Table{Since: 20}
	tables.Set(7, first)
	tables.Set(7, second)
	if tables.Tidy(19); tables.Of(7, 9) != nil || tables.Of(7, 19) != first || tables.Of(7, 20) != second {
		t.Error("before the oldest snapshot is 20")
	}
	if tables.Tidy(20); tables.Of(7, 19) != nil || tables.Newest(7) != second {
		t.Error("afterwards")
	}
}

// TestTogether reads the value of a table whose segments are all in one storage.
func TestTogether(t *testing.T) {
	testsize.Slow(t)
	table, err := Decode([]byte("\x01\x00" + "\x00\x00\x00\x21" + "\x00\x00\x00\x00\x00\x00\x01\x00" + "\x03" + "\x80\x80\x04\x01a" + "\x05\x02bc"))
	want := []Segment{{Rows: Rows, First: []byte("a"), Storage: 33, Among: 2, Columns: 3}, {Rows: 5, First: []byte("bc"), Storage: 33, Number: 1, Among: 2, Columns: 3}}
	if err != nil || table.Since != 256 || table.Numbered || !reflect.DeepEqual(table.Segments, want) {
		t.Error(table, err)
	}
}

// TestCache: it keeps to its limit, and gives back what is gone or idle.
func TestCache(t *testing.T) {
	testsize.Slow(t)
	c := Cache{Limit: 1000}
	for i := range 50 {
		if c.put(columnName{storage: kv.StorageID(i)}, i, 100-entryBytes); c.Size() != int64(100*min(i+1, 10)) {
			t.Fatal(i, c.Size())
		}
	}
	last := columnName{storage: 49}
	for range mostIdle + 1 {
		if c.age(func(columnName) bool { return true }); c.get(last) == nil {
			t.Fatal("a column in use is forgotten")
		}
	}
	if c.Size() != 100 {
		t.Errorf("%d bytes are idle", c.Size()-100)
	}
	if c.age(func(name columnName) bool { return name != last }); c.Size() != 0 {
		t.Error("a column that is gone stays")
	}
}

func TestCacheWithBorrowedMemory(t *testing.T) {
	c := Cache{Limit: 1000}
	c.SetBorrowed(1000)
	for n := range 12 {
		c.put(columnName{segment: n}, n, 200-entryBytes)
	}
	if bytes, capacity, displaced := c.Usage(); bytes != 2000 || capacity != 2000 || displaced != 2 {
		t.Errorf("%d of %d bytes, %d displaced", bytes, capacity, displaced)
	}
	if c.SetBorrowed(0); c.Size() != 1000 {
		t.Errorf("%d bytes after the recall", c.Size())
	}
}
