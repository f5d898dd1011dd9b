package commit

import (
	"reflect"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// TestPreparedRecord reads back what encode writes; cut short, it is refused or has less.
func TestPreparedRecord(t *testing.T) {
	testsize.Slow(t)
	want := &Prepared{XID: 7, Created: []kv.StorageID{16, 300}, Dropped: []kv.StorageID{20}, Rest: []byte("rest"), Runs: []mvcc.RunEntry{
		{First: 1 << 40, Last: 1<<40 + 5, Owner: 7, Spans: []kv.Span{{Start: []byte("a"), End: []byte("b\x00")}}}, {First: 1 << 50, Last: 1 << 50, Owner: 7}}}
	data := want.encode()
	got := &Prepared{XID: 7}
	if err := got.decode(data); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, %v\nwant %+v", got, err, want)
	}
	for n := range len(data) - len(want.Rest) {
		if err := new(Prepared).decode(data[:n]); err == nil {
			t.Errorf("%d of %d bytes are a record", n, len(data))
		}
	}
}
