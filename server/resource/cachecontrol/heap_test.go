package cachecontrol

import (
	"testing"

	"datapunk/internal/testsize"
)

func TestIdleGarbage(t *testing.T) {
	testsize.Slow(t)
	const mb = 1 << 20
	for heap, want := range map[heapState]bool{
		{reclaimable: 6 * mb, scannable: 15 * mb, allocated: 6 * mb}:    true,
		{reclaimable: 1 * mb, scannable: 2 * mb, allocated: 1 * mb}:     false,
		{reclaimable: 6 * mb, scannable: 900 * mb, allocated: 6 * mb}:   false,
		{reclaimable: 60 * mb, scannable: 15 * mb, allocated: 900 * mb}: false,
	} {
		if heap.idleGarbage(heapState{}) != want {
			t.Errorf("%+v: want %v", heap, want)
		}
	}
}
