package cachecontrol

import (
	"testing"

	"datapunk/internal/testsize"
)

// TestDivide holds the parts below the whole, for small and large nodes.
func TestDivide(t *testing.T) {
	testsize.Slow(t)
	for all := int64(1 << 20); all < 1<<42; all *= 3 {
		m := Divide(all)
		if m.Statements > m.Heap || m.Blocks+3*m.Memtable+m.Heap > m.All || m.All < all {
			t.Errorf("%d MB are divided into %+v", all>>20, m)
		}
	}
}
