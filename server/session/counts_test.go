package session

import (
	"testing"

	"datapunk/catalog/desc"
	"datapunk/index/column"
	"datapunk/kv"
	"datapunk/types/datetime"
)

// A follower's segments have only what readers see. So a load counts against them when it is shown, and not when it is redone:
// segments that are made in between would pass for complete.
func TestLoadCountsWhenShown(t *testing.T) {
	const table, rows = 1000, column.Rows
	e := &Engine{Loads: make(chan struct{}, 1)}
	follower := e.Follow()
	for range rows {
		if err := follower.Step(&kv.Step{Kind: kv.StepLoad, Key: kv.StoragePrefix(nil, table)}); err != nil {
			t.Fatal(err)
		}
	}
	follower.Applied(1)
	if written := e.counts.written(table); written != 0 || len(e.Loads) > 0 {
		t.Errorf("before readers see the load, %d rows count and %d calls for segments were made", written, len(e.Loads))
	}
	follower.Shown(1)
	follower.Shown(2)
	if written := e.counts.written(table); written != rows || len(e.Loads) == 0 {
		t.Errorf("afterwards %d of %d rows count, and %d calls for segments were made", written, rows, len(e.Loads))
	}
	if got := e.counts.of(table, func() int64 { return rows }); got != rows {
		t.Errorf("with a guess that has the load already, the table has %d rows, want %d", got, rows)
	}
}

// Statistics are stale once a tenth has changed: at once in a table that has grown, else after a minute.
func TestStale(t *testing.T) {
	var c counts
	const table = 1
	often := upkeep{on: true, threshold: 50, scale: 0.1, nap: 60e6}
	stale := func(second datetime.Timestamp, want bool) {
		t.Helper()
		if got := c.stale(table, second*1e6, often); got != want {
			t.Errorf("at %d s: stale %v, want %v", second, got, want)
		}
	}
	c.add(table, 1000, 1000)
	stale(1, true)
	c.analyzed(table, 1000, 0, 1e6)
	stale(2, false)
	c.add(table, 0, 500)
	stale(30, false)
	stale(62, true)
	c.add(table, 1500, 1500)
	stale(30, true)
	c.keep(map[uint32]bool{})
	stale(100, false)
	c.add(table, 1000, 1000)
	stale(200, true)
	for _, options := range [][]string{{"autovacuum_enabled=off"}, {"autovacuum_analyze_threshold=900"}, {"fillfactor=10", "autovacuum_analyze_scale_factor=1"}} {
		if c.stale(table, 200e6, often.of(&desc.Relation{Options: options})) {
			t.Errorf("with %q it is stale", options)
		}
	}
}
