package ext_test

import (
	"reflect"
	"testing"
	"time"

	"datapunk/ext"
	"datapunk/types"
)

func TestScan(t *testing.T) {
	type state string
	type job struct {
		id      int
		owner   types.OID
		state   state
		due     time.Time
		timeout time.Duration
		extra   any
	}
	due := time.Unix(1e9, 0)
	full := job{1, 10, "idle", due, time.Second, 1.5}
	var j job
	for _, c := range []struct {
		row  ext.Row
		want job
	}{
		{ext.Row{int64(1), int64(10), "idle", true, due, time.Second, 1.5}, full},
		{make(ext.Row, 7), job{}},
	} {
		if err := c.row.Scan(&j.id, &j.owner, &j.state, nil, &j.due, &j.timeout, &j.extra); err != nil || !reflect.DeepEqual(j, c.want) {
			t.Errorf("got %v, %v; want %v", j, err, c.want)
		}
	}

	for _, c := range []struct {
		row  ext.Row
		dest []any
	}{
		{ext.Row{int64(1), int64(2)}, []any{new(int)}},
		{ext.Row{int64(65)}, []any{new(string)}},
		{ext.Row{"1"}, []any{new(int64)}},
		{ext.Row{1.5}, []any{new(int64)}},
		{ext.Row{int64(-1)}, []any{new(types.OID)}},
		{ext.Row{int64(1 << 15)}, []any{new(int16)}},
	} {
		if c.row.Scan(c.dest...) == nil {
			t.Errorf("%v was scanned into %T", c.row, c.dest[0])
		}
	}
}
