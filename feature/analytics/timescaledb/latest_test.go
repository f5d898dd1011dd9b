package timescaledb

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// readings makes three chunks, of which the first two are compressed. No two rows have the same time.
func readings(c *nodetest.Conn, index string) {
	c.Run(`DROP TABLE IF EXISTS m; CREATE TABLE m (ts timestamptz NOT NULL, k int, name text, v int, price numeric); SELECT create_hypertable('m', 'ts', chunk_time_interval => interval '1 day');
		ALTER TABLE m SET (timescaledb.compress, timescaledb.segmentby = 'k'); ` + index + `;
		INSERT INTO m SELECT timestamptz '2024-01-01' + g * interval '10 s', g % 5 + g / 9000, nullif('d' || g % 5, 'd3'), nullif(g % 1000, 7),
			round(g / 7.0, g / 4000) FROM generate_series(0, 25000) g;
		SELECT compress_chunk(c) FROM show_chunks('m', timestamptz '2024-01-03') c; ALTER TABLE m_p20240103 SET (datapunk.columnar = on)`)
	c.Run(`VACUUM ANALYZE m`)
}

var actualRows = regexp.MustCompile(`actual rows=(\d+)`)

func TestLatestReadsFewRows(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	for _, index := range []string{"CREATE INDEX ON m (k, ts DESC)", "ALTER TABLE m ADD PRIMARY KEY (k, ts)", "SELECT"} {
		if readings(c, index); index == "SELECT" {
			c.Run(compressAll)
		}
		for _, sql := range []string{"SELECT first(v, ts), last(name, ts), max(ts) FROM m", "SELECT last(v, ts) FROM m WHERE k = 2",
			"SELECT DISTINCT ON (k) * FROM m ORDER BY k, ts DESC", "SELECT DISTINCT ON (k) k, v FROM m WHERE ts < '2024-01-05' AND v > 0 ORDER BY k DESC, ts LIMIT 9",
			"SELECT k, last(v, ts), max(ts) FROM m GROUP BY k", "SELECT time_bucket('1 min', ts), max(v) FROM m GROUP BY 1 ORDER BY 1 DESC LIMIT 5"} {
			plan := c.Run("EXPLAIN (ANALYZE, TIMING OFF) " + sql)
			for _, found := range actualRows.FindAllStringSubmatch(plan, -1) {
				if rows, _ := strconv.Atoi(found[1]); rows > 5000 {
					t.Fatalf("after %s, %s has the plan\n%s", index, sql, plan)
				}
			}
		}
	}
}

// TestLatestAgainstPlainPlans runs random queries with and without the optimizations for them, between random changes.
func TestLatestAgainstPlainPlans(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	plain, r := n.As("postgres"), rand.New(rand.NewPCG(3, 4))
	plain.Run("SET timezone = 'UTC'; SET datapunk.disabled_optimizations = 'first-per-group, min-max-index, monotonic-order, segment-fetch'")
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	at := func() string { return fmt.Sprintf("timestamptz '2024-01-01' + interval '%d s'", 10*r.IntN(26000)) }
	condition := func() string {
		return pick("true", "true", "ts < "+at(), "ts >= "+at(), "k IN (1, 4, 6)", "k = 2", "k > 2", "name <> 'd1'", "name IS NULL", "v % 7 = 3", "v < 990", "v = 500")
	}
	for _, index := range []string{"SELECT", "CREATE INDEX ON m (k, ts DESC)", "ALTER TABLE m ADD PRIMARY KEY (k, ts)",
		"CREATE INDEX ON m (name DESC, k, ts) INCLUDE (v); CREATE INDEX ON m (name, v NULLS FIRST, ts)"} {
		readings(c, index)
		for i := range testsize.Rounds(600) {
			if i%10 == 9 {
				c.Run(pick("DELETE FROM m WHERE ts IN (SELECT max(ts) FROM m GROUP BY k, ts::date)", "UPDATE m SET k = 0, name = 'e' WHERE ts = "+at(),
					fmt.Sprintf("INSERT INTO m VALUES (%s + interval '%d ms', %d, 'd0', 1)", at(), i, r.IntN(9)), compressAll))
			}
			where, keys := " FROM m WHERE "+condition()+" AND "+condition(), pick("k", "k", "name", "name, k")
			call := pick("last(v, ts)", "first(name, ts)", "last(v + 1, ts), max(ts)", "min(ts), first(v, ts)", "last(v, v)", "min(v)", "first(v, ts), last(v, ts)")
			sql := pick(
				"SELECT DISTINCT ON ("+keys+") "+pick("*", "k, ts", "v")+where+" ORDER BY "+keys+pick("", " DESC")+pick(", ts DESC", ", ts", ", v DESC NULLS LAST, ts DESC")+pick("", " LIMIT 3"),
				"SELECT "+keys+", "+call+where+" GROUP BY "+keys+" ORDER BY "+keys,
				"SELECT "+call+where,
				"SELECT "+pick("*", "ts, price", "v")+where+" AND ts > "+at()+" ORDER BY ts "+pick("", "DESC")+" LIMIT 500",
				"SELECT time_bucket('"+pick("1 min", "7 hours")+"', ts), count(*), sum(v)"+where+" GROUP BY 1 ORDER BY 1 "+pick("", "DESC")+" LIMIT 4",
				"SELECT time_bucket('7 hours', ts), v, ts"+where+" ORDER BY 1 DESC, 2, 3 LIMIT 4")
			if got, want := c.Run(sql), plain.Run(sql); got != want {
				t.Fatalf("after %s, %s returns\n%s\nwant\n%s\n%s", index, sql, got, want, strings.TrimSpace(c.Run("EXPLAIN "+sql)))
			}
		}
	}
}

// A join passes one device's key to the scans of all compressed chunks, instead of hashing their rows.
func TestJoinFiltersChunks(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	c.Run(`CREATE TABLE device (k int PRIMARY KEY, name text UNIQUE); INSERT INTO device SELECT g, 'd' || g FROM generate_series(0, 99) g;
		CREATE TABLE m (ts timestamp NOT NULL, k int, v int) WITH (tsdb.hypertable, tsdb.chunk_interval = '1 day', tsdb.segmentby = 'k');
		INSERT INTO m SELECT timestamp '2024-01-01' + g * interval '1 s', g % 100, g / 100 % 100 FROM generate_series(0, 172799) g;` + compressAll)
	c.Run("VACUUM ANALYZE")
	plan := c.Run("EXPLAIN (ANALYZE, TIMING OFF) SELECT * FROM m WHERE v > 98 AND ts > '2024-01-01 06:00' AND k IN (SELECT k FROM device WHERE name IN ('d7'))")
	for _, found := range actualRows.FindAllStringSubmatch(plan, -1) {
		if rows, _ := strconv.Atoi(found[1]); rows > 500 {
			t.Fatal(plan)
		}
	}
}
