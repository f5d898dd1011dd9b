package workload

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

func TestNormalize(t *testing.T) {
	for sql, want := range map[string]string{
		" UPDATE t1 SET a = a + -42 WHERE b = $1;\n":           "UPDATE t1 SET a = a + $1 WHERE b = $2",
		`SELECT a-1, b/2, 1.5e-3, "x 1", é1, a$1`:              `SELECT a-$1, b/$2, $3, "x 1", é1, a$1`,
		`ALTER ROLE r PASSWORD 'it''s secret'`:                 `ALTER ROLE r PASSWORD $1`,
		`SELECT E'\' secret', '\', $a$ $$ secret $a$, $$x$$`:   `SELECT $1, $2, $3, $4`,
		"/* ' /* secret */ secret */ SELECT 1 -- secret":       "SELECT $1",
		"SELECT a IN (1, -2,'3'), ARRAY[$1, $2], min(1, 2), 3": "SELECT a IN ($1 /*, ... */), ARRAY[$2 /*, ... */], min($3, $4), $5",
	} {
		if got := string(normalize(nil, sql)); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", sql, got, want)
		}
		for end := range len(sql) {
			if got := string(normalize(nil, sql[:end])); strings.Contains(got, "secret") {
				t.Errorf("the truncated text %s becomes %s", sql[:end], got)
			}
		}
	}
}

func TestHistogram(t *testing.T) {
	var h Histogram
	for micros := range int64(4096) {
		h.Observe(micros + 1)
	}
	for i := 0; UpperBound(i) <= 4096; i++ {
		if h.Counts[i] != UpperBound(i)-UpperBound(i-1) {
			t.Errorf("bucket %d has %d", i, h.Counts[i])
		}
	}
	if got := h.Quantile(0.99); math.Abs(got-4055) > 1 {
		t.Errorf("p99 is %v", got)
	}
	if h.Observe(1 << 50); h.Counts[63] != 1 {
		t.Error("the last bucket is not open")
	}
}

func TestRecorder(t *testing.T) {
	var totals Totals
	r := totals.NewRecorder(1, 2)
	if n := testing.AllocsPerRun(49, func() {
		r.Record("SELECT 1 IN (2, 3)", 10, 1)
		r.Record("SELECT 4 IN (5)", 10, 1)
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
	for i := range 10000 {
		r.Record(fmt.Sprint("TABLE t", i), 10, 0)
	}
	r.Flush()
	all := totals.Take()
	if u := all[Key{1, 2, "SELECT $1 IN ($2 /*, ... */)"}]; len(all) != maxPerNode || u != (Usage{100, 1000, 100}) {
		t.Errorf("%d statements, of which the top one has %+v", len(all), u)
	}
}

func BenchmarkRecord(b *testing.B) {
	r := new(Totals).NewRecorder(1, 2)
	r.Record("UPDATE pgbench_accounts SET abalance = abalance + 1 WHERE aid = 2;", 30, 1)
	for b.Loop() {
		r.Record("UPDATE pgbench_accounts SET abalance = abalance + -1234 WHERE aid = 56789;", 30, 1)
	}
}
