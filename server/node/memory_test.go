package node

import (
	"testing"

	"datapunk/internal/testsize"
)

// TestDivide holds the parts below the whole, for small and large nodes.
func TestDivide(t *testing.T) {
	testsize.Slow(t)
	for all := int64(1 << 20); all < 1<<42; all *= 3 {
		m := divide(all)
		if m.statements > m.heap || m.blocks+3*m.memtable+m.heap > m.all || m.all < all {
			t.Errorf("%d MB are divided into %+v", all>>20, m)
		}
	}
}
