package space

import (
	"crypto/rand"
	"encoding/binary"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"datapunk/internal/clock"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/store"
)

func TestCompactsOnlyDenseGarbage(t *testing.T) {
	testsize.Slow(t)
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	st, err := store.Open(store.Options{Dir: "db", FS: vfs.NewMem(), Scratch: true}) // no automatic compactions
	check(err)
	defer st.Close()
	const table, rows, rowBytes = kv.StorageID(20), 1000, 1000
	key := func(i int) []byte {
		return store.AppendVersion(nil, binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, table), uint32(i)), 1, 0)
	}
	value := make([]byte, rowBytes)
	for i := range rows {
		rand.Read(value)
		check(st.Set(key(i), value, pebble.NoSync))
	}
	check(st.Flush())
	for i := range rows {
		check(st.SingleDelete(key(i), pebble.NoSync))
	}
	check(st.Flush())

	m := NewManager(st, clock.Wall{})
	m.NoteGarbage(table.Span(), rows*rowBytes/10)
	if check(m.CompactGarbage(t.Context())); m.DiskUsage(table.Span()) < rows*rowBytes {
		t.Error("a tenth of garbage has caused a compaction")
	}
	m.NoteGarbage(table.Span(), rows*rowBytes/2)
	if check(m.CompactGarbage(t.Context())); m.DiskUsage(table.Span()) > smallSpan {
		t.Errorf("%d bytes are left", m.DiskUsage(table.Span()))
	}
}
