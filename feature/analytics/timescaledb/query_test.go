package timescaledb

import (
	"testing"

	"datapunk/internal/testsize"
)

func TestBucketsAndAggregates(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	c.Run(`CREATE TABLE m WITH (datapunk.columnar = on) AS
		SELECT timestamptz '1999-06-01' + g * interval '1234.5678 s' AS ts, nullif(g % 101, 0) AS v, md5(g::text) AS s FROM generate_series(1, 30000) g`)
	c.Run("VACUUM ANALYZE m")
	for ours, plain := range map[string]string{
		"'7 min', ts":                                        "date_bin('7 min', ts, '2000-01-03')",
		"'5 h', ts, timestamptz '2031-02-03'":                "date_bin('5 h', ts, '2031-02-03')",
		"'1 day', ts, interval '2 h'":                        "date_bin('1 day', ts, '2000-01-01 02:00')",
		"v * interval '1 s', ts":                             "date_bin(v * interval '1 s', ts, '2000-01-03')",
		"'1 week', ts::date":                                 "date_trunc('week', ts)",
		"'3 months', ts::timestamp":                          "date_trunc('quarter', ts)",
		"'1 day', ts, 'Europe/Berlin'":                       "date_trunc('day', ts, 'Europe/Berlin')",
		"'1 hour', ts, 'America/New_York'":                   "date_trunc('hour', ts)",
		"10, v - 50, 3":                                      "floor((v - 53) / 10.0) * 10 + 3",
		"'1 s', uuid '018cc251-f401-7000-8000-000000000000'": "'2024-01-01'",
	} {
		c.Want("SELECT count(*) FROM m WHERE time_bucket("+ours+") IS DISTINCT FROM "+plain, "0")
	}
	c.Fails("SELECT time_bucket('0 s', now())", "greater than 0")
	c.Want(`SELECT v % 7, first(v, ts), last(s, ts), last(v::numeric, s) FROM m GROUP BY 1 EXCEPT
		SELECT v % 7, (array_agg(v ORDER BY ts))[1], (array_agg(s ORDER BY ts DESC))[1], (array_agg(v ORDER BY s DESC))[1] FROM m GROUP BY 1`)
	// Long sliding frames merge states.
	c.Want(`SELECT bool_and(same) FROM (SELECT first(s, ts) OVER w = first_value(s) OVER w AND (histogram(1, 0, 2, 1) OVER w)[2] = count(*) OVER w AS same
		FROM (TABLE m LIMIT 1000) m WINDOW w AS (ORDER BY ts ROWS 300 PRECEDING)) x`, "t")
	c.Want("SELECT histogram(g, 2, 8, 3), first(g, NULL::int) FROM generate_series(0, 10) g", "{2,2,2,2,3}|NULL")
	c.Want("SELECT histogram(0, 0, 5e-324, 2), histogram(9e307, -1e308, 1e308, 2)", "{0,1,0,0}|{0,0,1,0}")
	c.Fails("SELECT first(1, '{}'::json)", "42883")
}

func TestGapfill(t *testing.T) {
	_, c := start(t)
	c.Run("CREATE TABLE m (t int, d text, v int); INSERT INTO m VALUES (-10, 'a', 0), (11, 'a', 10), (45, 'a', 41), (20, 'b', 5), (30, 'b', NULL)")
	c.Run(`CREATE VIEW filled AS SELECT time_bucket_gapfill(10, t) AS b, d, min(v), coalesce(max(v), -1), locf(min(v)), interpolate(min(v))
		FROM m WHERE t >= 0 AND 60 > t GROUP BY b, d`)
	c.Want("SELECT * FROM filled WHERE d = 'a' ORDER BY b",
		"0|a|NULL|-1|NULL|NULL", "10|a|10|10|10|10", "20|a|NULL|-1|10|20", "30|a|NULL|-1|10|31", "40|a|41|41|41|41", "50|a|NULL|-1|41|NULL")
	c.Want("SELECT d, locf FROM filled WHERE b = 30 ORDER BY d", "a|10", "b|NULL")
	c.Want("SELECT count(*) FROM filled", "12")
	c.Want(`SELECT sum(locf(min(v), treat_null_as_missing => true)) OVER (ORDER BY time_bucket_gapfill(10, t, 20, 50))
		FROM m WHERE d = 'b' GROUP BY time_bucket_gapfill(10, t, 20, 50)`, "5", "10", "15")
	c.Want(`SELECT time_bucket_gapfill(10, t), locf(min(v), (SELECT v FROM m p WHERE p.d = m.d AND t < 0)),
		interpolate(min(v), (SELECT (t, v) FROM m p WHERE p.d = m.d AND t < 0), (30, 30)) FROM m WHERE d = 'a' AND t BETWEEN 0 AND 20 GROUP BY d, 1 ORDER BY 1`,
		"0|0|5", "10|10|10", "20|10|20")
	c.Want("WITH w AS MATERIALIZED (TABLE m) SELECT time_bucket_gapfill(10, t), count(*) FROM w WHERE t > 99 AND t < 120 GROUP BY 1", "100|NULL", "110|NULL")
	c.Want("SELECT time_bucket_gapfill(1, t, 1, 3), count(*) FROM (VALUES (NULL), (7), (-2)) v (t) GROUP BY 1 ORDER BY 1", "-2|1", "1|NULL", "2|NULL", "7|1", "NULL|1")
	c.Want("SELECT (SELECT count(*) FROM (SELECT time_bucket_gapfill(1, t) FROM m WHERE t >= 0 AND t < n GROUP BY 1) g) FROM (VALUES (3), (50)) v (n)", "3", "50")
	c.Want("PREPARE p (int, int) AS SELECT DISTINCT time_bucket_gapfill($1, t) FROM m WHERE t >= 0 AND t < $2 GROUP BY 1 ORDER BY 1 DESC LIMIT 1; EXECUTE p (5, 99)", "95")
	c.Want("SELECT time_bucket_gapfill('1 day', now(), 'Europe/Berlin', '2024-03-31', '2024-04-02') FROM m WHERE false GROUP BY 1",
		"2024-03-30 23:00:00+00", "2024-03-31 22:00:00+00", "2024-04-01 22:00:00+00")
	c.Want("SELECT time_bucket_gapfill('1 month', d) FROM (SELECT date '2024-02-05') v (d) WHERE d > timestamp '2024-01-05' AND d < '2024-03-02' GROUP BY 1",
		"2024-01-01", "2024-02-01", "2024-03-01")
	c.Fails("SELECT time_bucket_gapfill(10, t) FROM m WHERE t > 0 GROUP BY 1", "could not infer finish")
	c.Fails("SELECT time_bucket_gapfill(v, t, 0, 1) FROM m GROUP BY 1", "0A000")
	c.Fails("SELECT locf(v) FROM m", "0A000")
	c.Run("SET statement_timeout = 50")
	c.Fails("SELECT count(*) FROM (SELECT time_bucket_gapfill(1, t, 0, 1e18::int8) FROM m GROUP BY 1) g", "57014")
}

func TestGapfillHaving(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	const query = "SELECT time_bucket_gapfill(1, ts, 0, 4), locf(sum(v)) FROM (VALUES (0, 5, 1), (2, 9, 1)) m (ts, v, k) GROUP BY 1"
	for _, keys := range []string{"", ", k"} {
		c.Want(query+keys+" HAVING max(v) > (SELECT 5)", "2|9")
		c.Want(query+keys+" HAVING count(*) IS NULL ORDER BY 1", "1|5", "3|9")
		c.Want(query+keys+" HAVING locf(sum(v)) = 9 ORDER BY 1", "2|9", "3|9")
		c.Want(query+keys+" HAVING time_bucket_gapfill(1, ts, 0, 4) = 1", "1|5")
	}
}
