package execution

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestKeyFilterPruning compares joins whose keys prune segments and blocks with joins on the row store, also after changes.
func TestKeyFilterPruning(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db := servertest.StartWithSettings(t, "", nil)
	db.Do("CREATE TABLE stock (day int, item int, week int8, PRIMARY KEY (day, item)) USING columnar",
		"INSERT INTO stock SELECT g / 1000, g % 1000, nullif(g / 70, 1001) FROM generate_series(0, 139999) g",
		"CREATE TABLE wanted AS SELECT day, day * 14::int8 + 7 AS week FROM unnest('{70, 71, 72, 99}'::int[]) day",
		"VACUUM ANALYZE", "SET enable_nestloop = off", "SET enable_mergejoin = off")
	for _, change := range []string{"SELECT", "UPDATE stock SET week = 987 WHERE day = 3 AND item < 5", "INSERT INTO stock VALUES (71, -1, 0), (500, 1, 987)",
		"INSERT INTO wanted VALUES (500, 5), (-1, NULL)"} {
		db.Do(change)
		for _, key := range []string{"day", "week"} {
			sql := "SELECT count(*) || ' ' || sum(item) FROM stock JOIN wanted USING (" + key + ")"
			db.Do("SET datapunk.columnar = off")
			want := db.Do(sql)
			db.Do("RESET datapunk.columnar")
			if got := db.Do(sql); got != want {
				t.Errorf("by %s after %s: %s, want %s", key, change, got, want)
			}
			if plan := db.Do("EXPLAIN (ANALYZE, FORMAT JSON) " + sql); change == "SELECT" && !strings.Contains(plan, `"Segments Pruned": 2`) {
				t.Errorf("by %s, two segments are not pruned: %s", key, plan)
			}
		}
	}
}

// TestGroupsOfManyWorkers compares many groups, each of which several workers have, with those of a serial plan.
func TestGroupsOfManyWorkers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db := servertest.StartWithSettings(t, "", nil)
	db.Do("CREATE TABLE t AS SELECT hashint4(g) % 15000 AS k, g AS v FROM generate_series(1, 120000) g", "ANALYZE t", "SET parallel_setup_cost = 10")
	const sql = "SELECT md5(string_agg(g::text, ' ')) FROM (SELECT k, count(*), sum(v), stddev(v) FROM t GROUP BY k HAVING max(v) % 3 > 0) g"
	db.Do("SET max_parallel_workers_per_gather = 0")
	want := db.Do(sql)
	for _, workers := range []string{"2", "3", "5"} {
		db.Do("SET max_parallel_workers_per_gather = " + workers)
		if got := db.Do(sql); got != want {
			t.Errorf("%s workers: %s, want %s", workers, got, want)
		}
	}
}
