package txn

import (
	"testing"

	"datapunk/kv"
	"datapunk/kv/kvtest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestCellAhead: a crash leaves of a cell what was kept, which is ahead, and a clean stop its value.
func TestCellAhead(t *testing.T) {
	mem := vfs.NewCrashableMem()
	open := func(fs vfs.FS) kv.DB {
		db, err := Open(Options{Dir: "db", FS: fs})
		if err != nil {
			t.Fatal(err)
		}
		return db
	}
	key := kvtest.Key(1, "cell")
	db := open(mem)
	read := func(db kv.DB) string {
		s := db.NewSession()
		defer s.Close()
		tx := s.Begin(kv.TxnOptions{})
		defer tx.Rollback()
		c, err := tx.ReadCell(key)
		if err != nil {
			t.Fatal(err)
		}
		return string(c.Value) + " " + string(c.Kept)
	}
	update := func(value, kept string) {
		s := db.NewSession()
		defer s.Close()
		tx := s.Begin(kv.TxnOptions{})
		err := tx.UpdateCell(t.Context(), key, func(kv.Cell) (kv.Cell, error) { return kv.Cell{Value: []byte(value), Kept: []byte(kept)}, nil })
		if err != nil {
			t.Fatal(err)
		}
		if _, err := tx.Commit(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	update("1", "3")
	update("2", "3")
	if got := read(db); got != "2 3" {
		t.Errorf("the cell is %s", got)
	}
	crashed := open(mem.CrashClone(vfs.CrashCloneCfg{}))
	if got := read(crashed); got != "3 3" {
		t.Errorf("after a crash the cell is %s", got)
	}
	if err := crashed.Close(); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	db = open(mem)
	if got := read(db); got != "2 2" {
		t.Errorf("after a clean stop the cell is %s", got)
	}
	update("", "")
	crashed = open(mem.CrashClone(vfs.CrashCloneCfg{}))
	s := crashed.NewSession()
	if c, err := s.Begin(kv.TxnOptions{}).ReadCell(key); c.Value != nil || err != nil {
		t.Errorf("an emptied cell is still stored: %v", err)
	}
	s.Close()
	if err := crashed.Close(); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
}
