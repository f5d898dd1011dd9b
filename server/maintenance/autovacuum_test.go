package maintenance

import (
	"testing"

	"datapunk/catalog/desc"
	"datapunk/internal/testsize"
	"datapunk/server/monitor/tablestats"
	"datapunk/types/datetime"
)

// Statistics are stale once a tenth has changed: at once in a table that has grown, else after a minute.
func TestStale(t *testing.T) {
	testsize.Slow(t)
	var c tablestats.RowCounts
	const table = 1
	often := policy{on: true, threshold: 50, scale: 0.1, nap: 60e6}
	stale := func(second datetime.Timestamp, want bool) {
		t.Helper()
		if got := often.due(&c, table, second*1e6); got != want {
			t.Errorf("at %d s: stale %v, want %v", second, got, want)
		}
	}
	c.Add(table, 1000, 1000)
	stale(1, true)
	c.Analyzed(table, 1000, 0, 1e6)
	stale(2, false)
	c.Add(table, 0, 500)
	stale(30, false)
	stale(62, true)
	c.Add(table, 1500, 1500)
	stale(30, true)
	c.Retain(map[uint32]bool{})
	stale(100, false)
	c.Add(table, 1000, 1000)
	stale(200, true)
	for _, options := range [][]string{{"autovacuum_enabled=off"}, {"autovacuum_analyze_threshold=900"}, {"fillfactor=10", "autovacuum_analyze_scale_factor=1"}} {
		if often.forTable(&desc.Relation{Options: options}).due(&c, table, 200e6) {
			t.Errorf("with %q it is stale", options)
		}
	}
}
