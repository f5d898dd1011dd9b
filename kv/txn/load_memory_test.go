package txn

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/internal/threshold"
)

// The memory of a load must not grow with the number of its key ranges, however long its rows are.
func TestFinishedRangesKeepNoRows(t *testing.T) {
	testsize.Slow(t)
	db := openMem(t, func(*Options) {}).(*DB)
	defer db.Close()
	w, rows, value := db.startWriting(false), &rowList{}, make([]byte, threshold.MinLoadRangeBytes)
	for i := range 3 {
		rows.add(numbered(5, i), value, 1)
		rows = w.hand(rows)
	}
	runs, err := w.finish()
	if abandonRuns(runs); err != nil || len(w.ranges) != 3 {
		t.Fatalf("%d ranges: %v", len(w.ranges), err)
	}
	for i, r := range w.ranges {
		if n := cap(r.out.value); n > 0 {
			t.Errorf("range %d keeps %d bytes", i, n)
		}
	}
}
