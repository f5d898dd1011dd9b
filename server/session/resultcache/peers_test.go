package resultcache

import (
	"bytes"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/types"
)

func TestDecodeAcceptsOnlyWholeResults(t *testing.T) {
	testsize.Slow(t)
	sent := &result{columns: []*types.Type{types.Int2, types.Text}, rows: 2, data: []byte("\x01\x01\x00\x01\x02ab\x00\x00")}
	message := sent.encode()
	var got result
	if !got.decode(message, types.Builtin) || !bytes.Equal(got.encode(), message) {
		t.Fatalf("got %+v", got)
	}
	for n := range message {
		if got.decode(message[:n], types.Builtin) {
			t.Errorf("accepted the first %d bytes", n)
		}
	}
	if got.decode(append(message, 0), types.Builtin) || got.decode(message, func(types.OID) *types.Type { return nil }) {
		t.Error("accepted trailing bytes or an unknown type")
	}
}
