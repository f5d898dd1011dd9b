package member

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/store"
)

func TestSnapshotChecksums(t *testing.T) {
	testsize.Slow(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	data, value := t.TempDir(), []byte("0123456789abcdefghij")
	st, err := store.Open(store.Options{Dir: data})
	must(err)
	defer st.Close()
	x := &images{image: st.Image}
	must(errors.Join(st.Set(store.AppendBare(nil, []byte("key1")), value, nil), st.Checkpoint(), os.Mkdir(filepath.Join(data, folder), 0o700)))
	must(x.open(data))
	spoil := func(b []byte) []byte { return bytes.Replace(b, value, bytes.ToUpper(value), 1) }

	var sent bytes.Buffer
	must(x.send(t.Context(), &sent))
	if err := x.receive(t.Context(), bytes.NewReader(spoil(sent.Bytes()))); !errors.Is(err, kv.ErrCorrupt) || x.waiting() {
		t.Errorf("the receiver: %v", err)
	}
	must(x.receive(t.Context(), &sent))

	tables, _ := filepath.Glob(filepath.Join(data, "rows", "*.sst"))
	table, err := os.ReadFile(tables[0])
	must(errors.Join(err, os.WriteFile(tables[0], spoil(table), 0o600)))
	if err := x.send(t.Context(), &sent); !errors.Is(err, kv.ErrCorrupt) {
		t.Errorf("the sender: %v", err)
	}
}
