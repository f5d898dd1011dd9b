package numeric

import (
	"bytes"
	"testing"
)

func TestAppendScaled(t *testing.T) {
	for shift := range 64 {
		for _, value := range []int64{1<<shift - 1, 1 << shift, -1 << shift, -1<<shift - 1} {
			for _, scale := range []int{0, 2, 255 - int(storeSmall), 256 - int(storeSmall)} {
				if got, want := AppendScaled([]byte{9}, value, scale), FromScaled(value, scale).AppendStorage([]byte{9}); !bytes.Equal(got, want) {
					t.Errorf("%d at scale %d: %x, want %x", value, scale, got, want)
				}
			}
		}
	}
}
