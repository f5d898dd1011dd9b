package ext_test

import (
	"errors"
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
	fields := func(j *job) []any { return []any{&j.id, &j.owner, &j.state, nil, &j.due, &j.timeout, &j.extra} }
	due := time.Unix(1e9, 0)
	got, err := ext.Collect([]ext.Row{{int64(1), int64(10), "idle", true, due, time.Second, 1.5}, make(ext.Row, 7)}, nil, fields)
	if want := []job{{1, 10, "idle", due, time.Second, 1.5}, {}}; err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	failure := errors.New("the query failed")
	if _, err := ext.Collect(nil, failure, fields); err != failure {
		t.Errorf("got %v, want the query's error", err)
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
