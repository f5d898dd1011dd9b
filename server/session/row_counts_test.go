package session

import (
	"testing"

	"datapunk/index/column"
	"datapunk/internal/testsize"
	"datapunk/kv"
)

// A follower's segments have only what readers see. So a load counts against them when it is shown, and not when it is redone:
// segments that are made in between would pass for complete.
func TestLoadCountsWhenShown(t *testing.T) {
	testsize.Slow(t)
	const table, rows = 1000, column.Rows
	e := new(Engine).Init()
	follower := e.Follow()
	for range rows {
		if err := follower.Step(&kv.Step{Kind: kv.StepLoad, Key: kv.StoragePrefix(nil, table)}); err != nil {
			t.Fatal(err)
		}
	}
	follower.Applied(1)
	if written := e.tables.Rows.Written(table); written != 0 || len(e.Maintenance.Loads) > 0 {
		t.Errorf("before readers see the load, %d rows count and %d calls for segments were made", written, len(e.Maintenance.Loads))
	}
	follower.Shown(1)
	follower.Shown(2)
	if written := e.tables.Rows.Written(table); written != rows || len(e.Maintenance.Loads) == 0 {
		t.Errorf("afterwards %d of %d rows count, and %d calls for segments were made", written, rows, len(e.Maintenance.Loads))
	}
	if got := e.tables.Rows.Get(table, func() int64 { return rows }); got != rows {
		t.Errorf("with a guess that has the load already, the table has %d rows, want %d", got, rows)
	}
}
