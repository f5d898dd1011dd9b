package member

import (
	"testing"
	"time"

	"datapunk/internal/testsize"
	"datapunk/kv"
)

// TestMilestones: they stay few, never say too much, and are exact for the newest entries.
func TestMilestones(t *testing.T) {
	testsize.Slow(t)
	var x milestones
	const last = 10 * mostMilestones
	at := func(index uint64) time.Time { return time.Unix(int64(index), 0) }
	for index := uint64(2); index <= last; index++ {
		x.add(milestone{index, kv.Position(100 * index), at(index)})
	}
	if len(x.list) > mostMilestones {
		t.Errorf("%d are kept", len(x.list))
	}
	for index := range uint64(last + 1) {
		got, exact := x.progress(index, at(last+1)), Progress{kv.Position(100 * index), at(last).Sub(at(index))}
		if got.End > exact.End || got.Lag > exact.Lag || (got.End == 0) != (index < 2) || index > last-mostMilestones/2 && got != exact {
			t.Fatalf("entry %d: %v, and exact is %v", index, got, exact)
		}
	}
}
