package planner

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestAggregatePaths runs ordered-set aggregates and windows on enough rows for parallel workers, in memory and spilled.
func TestAggregatePaths(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run(`CREATE TABLE t AS SELECT id, h % 7 AS few, h % 20011 AS many, (nullif(h % 5003, 3) / 8.0)::numeric(12, 3) AS n, md5(nullif(h % 9001, 1)::text)::uuid AS u,
			('a long common prefix ' || chr(65 + h % 58) || nullif(h % 101, 2)) COLLATE "en-x-icu" AS s, nullif(h % 61, 5) * interval '12 hours' AS i
		FROM generate_series(1, 120000) id, abs(hashint4(id)) h; ANALYZE t`)
	for _, memory := range []string{"64MB", "1MB"} {
		c.Run("SET work_mem = '" + memory + "'")
		for _, group := range []string{"", " GROUP BY few", " GROUP BY many"} {
			wantSameWithout(t, c, "percentile-selection", `SELECT percentile_disc(0.3) WITHIN GROUP (ORDER BY s DESC), percentile_disc(0.5) WITHIN GROUP (ORDER BY u),
				percentile_disc('{0, 0.9, NULL, 1}'::float8[]) WITHIN GROUP (ORDER BY n) FROM t`+group)
			wantSameWithout(t, c, "hashed-distinct", "SELECT mode() WITHIN GROUP (ORDER BY s), mode() WITHIN GROUP (ORDER BY n DESC) FROM t"+group)
			// string_agg keeps the same order, but shares no code with array_agg.
			if got := c.Run("SELECT count(*) FROM (SELECT FROM t" + group + " HAVING array_to_string(array_agg(s), ',', '-') <> string_agg(coalesce(s, '-'), ',')) r"); got != "0" {
				t.Errorf("array_agg%s is wrong for %s groups", group, got)
			}
		}
		for _, window := range []string{"ORDER BY id RANGE 5 PRECEDING", "PARTITION BY many ORDER BY id"} {
			wantSameWithout(t, c, "batched-windows", "SELECT id, min(s) OVER w, max(i) OVER w, lag(u) OVER w, nth_value(n, 2) OVER w FROM t WINDOW w AS ("+window+")")
		}
	}
}
