package txn

import (
	"bytes"
	"testing"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestOverflow follows large values through the buffer, spilled runs, deletion, a restart and the drop of their owner.
func TestOverflow(t *testing.T) {
	ctx, options := t.Context(), Options{Dir: "d", FS: vfs.NewMem(), MaxBuffer: 64 << 10}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	afterRestart := func(work func(kv.Txn)) {
		db, err := Open(options)
		check(err)
		s := db.NewSession()
		tx := s.Begin(kv.TxnOptions{})
		work(tx)
		_, err = tx.Commit(ctx)
		check(err)
		s.Close()
		check(db.Close())
	}
	var id kv.StorageID
	var keys [][]byte
	value := func(key []byte) []byte { return bytes.Repeat(key, 500) }
	expect := func(tx kv.Txn, keys [][]byte, want bool) {
		t.Helper()
		for _, key := range keys {
			equal := false
			found, err := tx.ReadOverflow(key, func(v []byte) error { equal = bytes.Equal(v, value(key)); return nil })
			if check(err); found != want || equal != want || tx.HasOverflow(id) != want {
				t.Fatalf("%x: found %v, equal %v, in use %v; want %v", key, found, equal, tx.HasOverflow(id), want)
			}
		}
	}
	afterRestart(func(tx kv.Txn) {
		var err error
		id, err = tx.CreateStorage(ctx)
		check(err)
		for range 40 {
			v := tx.NewValueID()
			key := append(kv.StoragePrefix(nil, id.Overflow()), v[:]...)
			check(tx.Put(key, value(key)))
			check(tx.Put(append(kv.StoragePrefix(nil, id), v[:]...), v[:]))
			keys = append(keys, key)
		}
		tx.NextCommand()
		for _, key := range keys[20:] {
			check(tx.Delete(key, nil))
		}
		expect(tx, keys, true)
	})
	afterRestart(func(tx kv.Txn) {
		expect(tx, keys[:20], true)
		tx.DropStorage(id)
	})
	afterRestart(func(tx kv.Txn) { expect(tx, keys, false) })
}
