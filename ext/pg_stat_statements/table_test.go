package statements

import (
	"fmt"
	"testing"
	"time"

	"datapunk/ext"
	"datapunk/types"
)

func TestTable(t *testing.T) {
	stats := newTable(2, time.Time{})
	stats.add(ext.Statement{Kind: ext.Queries, Text: "SELECT 1", Duration: time.Millisecond, Rows: 1}, time.Now)
	stats.add(ext.Statement{Kind: ext.Queries, Text: "SELECT 2", Duration: 3 * time.Millisecond, Rows: 1}, time.Now)
	stats.add(ext.Statement{Kind: ext.NestedQueries, Text: "SELECT 3"}, time.Now)
	stats.add(ext.Statement{Kind: ext.Utilities, Text: "VACUUM", User: 7}, time.Now)
	stats.reset(7, 0, 0, false, time.Time{})
	rows := stats.rows(true, func(types.OID) bool { return true })
	if got := fmt.Sprint(len(rows), rows[0][4:5], rows[0][11:18], stats.info()[0]); got != "1 [SELECT $1] [2 4 1 3 2 1 2] 1" {
		t.Error(got)
	}
	stats.reset(0, 0, 0, true, time.Time{})
	if got := fmt.Sprint(stats.rows(true, func(types.OID) bool { return true })[0][11:15]); got != "[2 4 0 0]" {
		t.Error(got)
	}
}
