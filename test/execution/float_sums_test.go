package execution

import (
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestReproducibleSums expects the same digits from any number of workers and nodes, and nearly those of the sequential algorithms.
func TestReproducibleSums(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testReproducibleSums)
}

func testReproducibleSums(t *testing.T) {
	a, _, _ := servertest.StartCluster(t, nil, `CREATE TABLE m (id int PRIMARY KEY, x float8, y float4);
		INSERT INTO m SELECT g, exp(9 * sin(nullif(g % 5000, 7))), cos(g) + 2 FROM generate_series(1, 110000) g; ANALYZE`)
	db := a.Writer()
	db.Await("SELECT count(*) FROM datapunk.nodes WHERE version IS NOT NULL", "3")
	answer := func(sql string) string {
		if _, err := db.Conn.Exec(t.Context(), sql).ReadAll(); err != nil {
			return err.Error()
		}
		return db.Do(sql)
	}
	reproducible := func(sql string) string {
		t.Helper()
		db.Do("SET datapunk.distribute = off; SET max_parallel_workers_per_gather = 0")
		want := answer(sql)
		for _, setting := range []string{"max_parallel_workers_per_gather = 4", "datapunk.distribute = always"} {
			db.Do("SET " + setting)
			if got := answer(sql); got != want {
				t.Errorf("%s with %s:\n%s, want\n%s", sql, setting, got, want)
			}
		}
		return want
	}
	reproducible("SELECT sum(x), sum(y), avg(y), stddev(x), corr(x, y), regr_count(x, y), sum(x) FILTER (WHERE y < 0) FROM m GROUP BY ROLLUP (id % 3) ORDER BY 1")
	if a.Node.Shared() == 0 {
		t.Error("no fragment ran on another node")
	}
	const special = "CASE id WHEN 9 THEN 'inf' WHEN 100000 THEN '-inf' ELSE x END"
	for calls, want := range map[string]string{
		"sum(0.1::float8), var_pop(0.1::float8), sum(x * '-0'), avg(x * '-0')":          "11000 0 -0 0",
		"sum(" + special + "), avg(abs(" + special + ")), stddev(abs(" + special + "))": "NaN Infinity NaN",
		"sum(x * 1e304)": "overflow", "avg(x * 1e200)": "overflow", "covar_pop(x * 1e200, y)": "overflow", "sum(y * 1e37::float4)": "overflow",
	} {
		if got := reproducible("SELECT concat_ws(' ', " + calls + ") FROM m"); got != want && !strings.Contains(got, "range: "+want) {
			t.Errorf("%s = %s, want %s", calls, got, want)
		}
	}
	for _, call := range []string{"sum(x", "avg(y", "stddev(x", "regr_intercept(x, x + y", "corr(x + id, id"} {
		if got := db.Do("SELECT (abs(" + call + ") / " + call + " ORDER BY id) - 1) < 1e-8)::text FROM m"); got != "true" {
			t.Errorf("%s) is far from the sequential result", call)
		}
	}
	// Long moving frames remove rows, also after an infinity has passed through.
	const moving = `SELECT count(*) FROM (SELECT id, avg(` + special + `) OVER w AS mean, stddev(x) OVER w AS spread FROM m WINDOW w AS (ORDER BY id ROWS 300 PRECEDING)) f,
		LATERAL (SELECT avg(x), stddev(x) FROM m WHERE id BETWEEN f.id - 300 AND f.id) p WHERE id % 11000 = 0 AND abs(mean / avg - 1) + abs(spread / stddev - 1) < 1e-12`
	if got := db.Do(moving); got != "10" {
		t.Errorf("%s of 10 moving frames are right", got)
	}
	// A frame that has only -0 sums to -0, whether the other values left before or after it entered.
	const zeros = `SELECT count(*) FROM (SELECT sum(CASE WHEN id IN (1, 2000) THEN 1 WHEN id IN (1000, 2010) THEN float8 '-0' END)
		OVER (ORDER BY id ROWS 300 PRECEDING) FROM m) f WHERE sum::text = '-0'`
	if got := db.Do(zeros); got != "311" {
		t.Errorf("%s frames sum to -0, want 311", got)
	}
}
