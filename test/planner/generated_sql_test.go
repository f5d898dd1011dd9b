package planner

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// wantSameWithout checks that a query's rows do not depend on some optimizations.
func wantSameWithout(t *testing.T, c *nodetest.Conn, optimizations, query string) {
	t.Helper()
	digest := "SELECT count(*), md5(string_agg(r::text, ' ' ORDER BY r::text)) FROM (" + query + ") r"
	got := c.Run(digest)
	if want := c.Run("BEGIN; SET LOCAL datapunk.disabled_optimizations = '" + optimizations + "'; " + digest); got != want {
		t.Errorf("%s: got %s, and without %s %s", query, got, optimizations, want)
	}
	c.Run("ROLLBACK")
}

// joinedRows has pairs of comparable columns, with nulls, duplicates and extreme values.
const joinedRows = `SELECT id, id % 3 AS k, nullif(r[1], 7) AS i, nullif(r[2], 8)::bigint AS j, nullif(r[3], 9) / 4.0 AS n, round(nullif(r[4], 1) / 4.0, r[1] % 3) AS m,
		CASE r[1] WHEN 2 THEN 'NaN' WHEN 3 THEN '-0' ELSE r[3] - 5.0 END::float8 AS f, nullif(r[2], 4)::float4 AS g,
		CASE r[3] WHEN 0 THEN 'infinity' ELSE date '2024-03-29' + nullif(r[4], 5) END AS d, timestamptz '2024-03-29' + nullif(r[1], 6) * interval '12 hours' AS t,
		chr(65 + nullif(r[2], 1) % 13 + 32 * (r[2] % 2)) COLLATE "en-x-icu" AS s, chr(65 + nullif(r[4], 2))::varchar AS v
	FROM generate_series(1, ROWS) id, LATERAL (SELECT array_agg(abs(hashint4(id * 4 + c + ROWS * 4)) % 40) AS r FROM generate_series(1, 4) c) r`

func TestJoinsWithoutEqualityAgainstNestedLoop(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	for i, name := range []string{"a", "b"} {
		c.Run("CREATE TABLE " + name + " AS " + strings.ReplaceAll(joinedRows, "ROWS", fmt.Sprint(120+300*i)) + "; ANALYZE " + name)
	}
	r := rand.New(rand.NewPCG(*servertest.Seed, 3))
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	condition := func() string {
		columns := strings.Fields(pick("i j", "n m", "f g", "d t", "s v", "i m"))
		x, y := "a."+pick(columns...), "b."+pick(columns...)
		if r.IntN(2) == 0 {
			x, y = y, x
		}
		comparison := x + pick(" < ", " <= ", " > ", " >= ") + y
		return "(" + pick(comparison, comparison, comparison, comparison+" OR "+pick(x, y)+" IS NULL", x+" IS NOT DISTINCT FROM "+y,
			x+" = "+y+" OR "+y+" IS NULL AND "+x+" IS NULL", "a.i BETWEEN b.j AND b.j + 3", x+" = "+y+" OR a.j = b.i AND a.k > 0 OR a.id + 1 = b.id", "a.k = b.k", "(a.id + b.id) % 3 > 0", "a.i <> 0 AND b.j < 40 / a.i") + ")"
	}
	for range testsize.Rounds(1200) {
		on := condition()
		for range r.IntN(3) {
			on += " AND " + condition()
		}
		c.Run("SET work_mem = '" + pick("64kB", "4MB") + "'")
		wantSameWithout(t, c, "null-safe-join, range-join, disjunctive-join", pick(
			"SELECT a.id, b.id, b.s FROM a "+pick("", "LEFT", "RIGHT")+" JOIN b ON "+on,
			"SELECT a.id, b.id, a.v FROM a FULL JOIN b ON a.k = b.k AND "+on,
			"SELECT id FROM "+pick("a WHERE EXISTS (SELECT FROM b", "a WHERE NOT EXISTS (SELECT FROM b", "b WHERE EXISTS (SELECT FROM a",
				"b WHERE NOT EXISTS (SELECT FROM a")+" WHERE "+on+")"))
	}
}

func TestOuterHashJoinWithConditions(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("CREATE TABLE a AS " + strings.ReplaceAll(joinedRows, "ROWS", "2500") + "; CREATE TABLE b AS " + strings.ReplaceAll(joinedRows, "ROWS", "300") + `; ANALYZE;
		CREATE FUNCTION opaque(b bool) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN b; END'; SET enable_mergejoin = off`)
	for _, join := range []string{"a LEFT JOIN b", "b LEFT JOIN a", "a FULL JOIN b"} {
		for _, test := range []string{"a.j + b.j > 60", "a.v <> b.v", "a.id + b.id < 0"} {
			// A user's function is called for one pair after another.
			query := "SELECT count(*), sum(hashtext(concat(a.id, ' ', b.id))) FROM " + join + " ON a.i = b.i AND "
			c.Want(query+test, c.Run(query+"opaque("+test+")"))
		}
	}
	c.Run("SET enable_nestloop = off; SET datapunk.disabled_optimizations = 'right-hash-join'")
	c.Want("SELECT i, j FROM generate_series(1, 3) i LEFT JOIN (VALUES (2, 1), (2, 2), (3, 3), (3, 3)) b (k, j) ON i = k AND 1 / (i - j) < 0 LIMIT 1", "1|NULL")
}

func TestGeneratedJoinsAreNotQuadratic(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("CREATE TABLE t AS SELECT i, nullif(i, 1) AS n, i::text::varchar AS s FROM generate_series(1, 12000) i; ANALYZE t")
	for on, want := range map[string][2]string{
		"a.n IS NOT DISTINCT FROM b.n":                 {"Hash Cond", "12000"},
		"a.s = b.s OR (a.s IS NULL AND b.s IS NULL)":   {"Hash Cond", "12000"},
		"a.n = b.i OR a.i = b.i + 1 OR a.s = b.s":      {"Hash Cond", "23999"},
		"a.i BETWEEN b.i AND b.i + 1":                  {"Range Cond", "23999"},
		"a.i >= b.i AND (a.i <= b.n OR b.n IS NULL)":   {"Range Cond", "23999"},
		"a.i < b.i + 1 AND a.i + 1 > b.n AND a.s > ''": {"Range Cond", "11999"},
	} {
		c.Explains("SELECT count(*) FROM t a JOIN t b ON "+on, want[0])
		c.Want("SELECT count(*) FROM t a JOIN t b ON "+on, want[1])
	}
	c.Explains("SELECT * FROM t a JOIN t b ON a.i < b.n LIMIT 1", "Nested Loop")
	c.Explains("SELECT count(*) FROM t a WHERE EXISTS (SELECT FROM t b WHERE a.i < b.n)", "Nested Loop")
	const aboveAverage = "SELECT count(*), max(middle) FROM t, (SELECT avg(i)::int AS middle FROM t) total WHERE i > middle"
	c.Explains(aboveAverage, "Hash Join")
	c.Want(aboveAverage, "5999|6001")
}

func TestIndexSpool(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("CREATE TABLE a AS " + strings.ReplaceAll(joinedRows, "ROWS", "200") + "; CREATE TABLE b AS " + strings.ReplaceAll(joinedRows, "ROWS", "3000") +
		"; ALTER TABLE b ADD PRIMARY KEY (id); ANALYZE")
	for _, memory := range []string{"64kB", "4MB"} {
		c.Run("SET work_mem = '" + memory + "'")
		for _, on := range []string{"b.i = a.j", "b.k > 0 AND b.m = a.n AND b.j > a.i", "b.s IS NOT DISTINCT FROM a.v AND b.k = a.k", "b.d = a.t",
			"b.f = a.g", "b.k < a.i AND b.j = 40 / a.i"} {
			wantSameWithout(t, c, "index-spool", "SELECT id, (SELECT sum(b.id) FROM b WHERE "+on+"), k = 0 OR EXISTS (SELECT FROM b WHERE b.id > a.id * 9 AND "+on+") FROM a")
			wantSameWithout(t, c, "index-spool", "SELECT a.id, l.* FROM a, LATERAL (SELECT id, v FROM b WHERE "+on+" ORDER BY id DESC LIMIT 2) l")
		}
	}
	const removed = "EXPLAIN ANALYZE SELECT (SELECT sum(b.id) FROM b WHERE b.id + 0.0 IS NOT DISTINCT FROM a.id) FROM a"
	for _, memory := range []string{"64kB", "4MB"} {
		c.Run("SET work_mem = '" + memory + "'")
		if plan := c.Run(removed); !regexp.MustCompile(`Removed by Filter: \d{1,3}\b`).MatchString(plan) {
			t.Errorf("with %s, each run scans the table:\n%s", memory, plan)
		}
		wantSameWithout(t, c, "index-spool", "SELECT id, ARRAY(SELECT b.id || b.v FROM b WHERE b.k = a.k) FROM a WHERE id < 20")
	}
}

func TestRowsInSubqueryWithNulls(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("CREATE TABLE a AS " + strings.ReplaceAll(joinedRows, "ROWS", "2500") + "; CREATE TABLE b AS " + strings.ReplaceAll(joinedRows, "ROWS", "150") + "; ANALYZE")
	for _, test := range []string{"(i, j) IN (SELECT j, i FROM b)", "(m, v) NOT IN (SELECT n, s FROM b WHERE k = 0)", "(i, f) IN (SELECT id, f FROM b)",
		"(i, j, n, m, g, v) IN (SELECT i, j, n, m, g, v FROM b)", "(nullif(k, 0), i) IN (SELECT k, id FROM a WHERE id > 20)", "(i, j) IN (SELECT NULL::int, j FROM b WHERE k = 0)"} {
		wantSameWithout(t, c, "hashed-subplan", "SELECT id, "+test+" FROM a")
	}
	const query = "SELECT count(*) FROM a WHERE (i, j) NOT IN (SELECT j, i FROM b)"
	if plan := c.Run("EXPLAIN ANALYZE " + query); strings.Contains(plan, "loops=2") {
		t.Errorf("the subquery runs again, to compare all pairs:\n%s", plan)
	}
}

func TestCancelQuantifiedComparison(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("SET statement_timeout = '500ms'")
	begun, equal := time.Now(), strings.Repeat("0.5, ", 20)
	c.Fails("SELECT count(("+equal+"i) > ANY (SELECT "+equal+"j FROM generate_series(3000, 150000) j)) FROM (SELECT generate_series(1, 2000) AS i ORDER BY 1) o", "57014")
	if took := time.Since(begun); took > 30*time.Second { // one batch of outer rows takes longer
		t.Errorf("canceled after %v", took)
	}
}

func TestExplainAnalyzeOfHashedSubplan(t *testing.T) {
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("CREATE TABLE t AS SELECT i, i % 50 AS k FROM generate_series(1, 500) i; ANALYZE t")
	plan := c.Run("EXPLAIN ANALYZE SELECT (SELECT sum(i) FROM t b WHERE b.k = t.i) FROM t")
	if strings.Contains(plan, "never executed") || !strings.Contains(plan, "Group Key: b.k") {
		t.Errorf("the plan that fills the hash table is missing:\n%s", plan)
	}
}

func TestOrderedDistinctAggregates(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("CREATE TABLE a AS " + strings.ReplaceAll(joinedRows, "ROWS", "8000") + "; ANALYZE")
	for _, memory := range []string{"64kB", "4MB"} {
		c.Run("SET work_mem = '" + memory + "'")
		for _, groups := range []string{"()", "k", "id % 3000", "ROLLUP (k, d)"} {
			wantSameWithout(t, c, "hashed-distinct", `SELECT string_agg(DISTINCT s, v ORDER BY s DESC), array_agg(DISTINCT i) FILTER (WHERE j > 9),
				jsonb_agg(DISTINCT id % 5000), array_agg(DISTINCT d ORDER BY d NULLS FIRST) FROM a GROUP BY `+groups)
		}
	}
	c.Run("SET work_mem = '16MB'")
	plan := c.Run("EXPLAIN ANALYZE SELECT array_agg(DISTINCT v || n2 % 2) FROM a, generate_series(1, 10) n2 GROUP BY k")
	if regexp.MustCompile(`Memory Usage: \d{4}`).MatchString(plan) {
		t.Errorf("duplicates are sorted:\n%s", plan)
	}
}

func TestSharedCTEs(t *testing.T) {
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("CREATE TABLE t (id int PRIMARY KEY, n int, s text); INSERT INTO t SELECT i, i % 3, i FROM generate_series(1, 1000) i; ANALYZE t")
	const readers = " SELECT a.s, b.n FROM w a, w b WHERE a.id = 5 AND b.id = a.id + 2"
	for with, inlined := range map[string]bool{
		"WITH w AS (SELECT * FROM t)":                                             true,
		"WITH v AS (SELECT * FROM t), w AS (SELECT id, n, s FROM v)":              true,
		"WITH w AS (SELECT t.* FROM t JOIN t u USING (id))":                       true,
		"WITH w AS (SELECT t.* FROM t, t u WHERE t.id = u.id AND t.n <= u.id)":    true,
		"WITH w AS (SELECT t.* FROM t JOIN t u USING (id) WHERE u.n > 0)":         false,
		"WITH w AS (SELECT t.* FROM t JOIN t u ON t.id <= u.id AND t.id >= u.id)": false,
		"WITH w AS MATERIALIZED (SELECT * FROM t)":                                false,
		"WITH w AS (SELECT *, random() FROM t)":                                   false,
		"WITH w AS (SELECT *, 1 / n AS unused FROM t WHERE s LIKE '_')":           false,
	} {
		c.Want(with+readers, "5|1")
		if plan := c.Run("EXPLAIN " + with + readers); strings.Contains(plan, "CTE Scan") == inlined {
			t.Errorf("%s:\n%s", with, plan)
		}
	}
	// A condition that can fail sees only joined rows.
	c.Run("CREATE TABLE positive AS VALUES (1), (2); ANALYZE positive")
	for _, reader := range []string{"w WHERE 2 / n > 0", "w JOIN positive ON 2 / n = column1", "positive WHERE EXISTS (SELECT FROM w WHERE id <= 3 AND 2 / n = column1)"} {
		wantSameWithout(t, c, "shared-cte-inlining", "WITH w AS (SELECT t.* FROM t JOIN positive ON n = column1) SELECT count(*) FROM "+reader+" UNION ALL SELECT count(*) FROM "+reader)
	}
}

func TestBatchKernelsAgainstGeneralOnes(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("CREATE TABLE a AS " + strings.ReplaceAll(joinedRows, "ROWS", "3000") + `;
		ALTER TABLE a ADD p numeric(12, 2), ADD big numeric; UPDATE a SET p = (i - 20) * j * 1.37, big = CASE id WHEN 2500 THEN 'NaN' ELSE (i - 9) * 7::numeric ^ j END`)
	for _, zone := range []string{"UTC", "Europe/Berlin"} {
		c.Run("SET timezone = '" + zone + "'")
		for _, e := range []string{
			"p / nullif(i, 0), p / 7, 1 / nullif(p, 0), m / nullif(p, 0), big / 3, p / nullif(big, 0)",
			"p - coalesce(p, 0), coalesce(m, 0) + p, p + coalesce(n, 0), big + p, 1.5 - m",
			"t + interval '1 day', t - interval '90 minutes', t + interval '1 month', d::timestamp - interval '2 days 3 hours', (d + interval '-1 second')::date",
			"i::text, p::varchar, f::text, d::text, t::text, t::varchar(7)",
		} {
			wantSameWithout(t, c, "batch-kernels", "SELECT id, "+e+" FROM a")
		}
	}
	c.Run("PREPARE tiers(text) AS SELECT CASE WHEN i < 9 THEN $1 WHEN i < 20 THEN 'middle' WHEN i < 30 THEN NULL ELSE 'middle' END, count(*) > 0 FROM a GROUP BY 1 ORDER BY 1")
	for i := range 8 {
		c.Want(fmt.Sprintf("EXECUTE tiers('%d')", i), fmt.Sprint(i, "|t"), "middle|t", "NULL|t")
	}
}

func TestCommonSubexpressions(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("CREATE TABLE a AS " + strings.ReplaceAll(joinedRows, "ROWS", "30000") + "; ANALYZE a; SET parallel_setup_cost = 0")
	for _, query := range []string{
		"SELECT id, lower(s), length(lower(s)), CASE WHEN i > 3 THEN lower(s) END, upper(lower(s)) || upper(lower(s)) FROM a",
		"SELECT lower(s), min(lower(s) || v), count(DISTINCT lower(s)), max(lower(s)) FILTER (WHERE lower(s) > v) FROM a GROUP BY ROLLUP (1)",
		"SELECT k, string_agg(DISTINCT lower(v), ',' ORDER BY lower(v)), percentile_disc(0.5) WITHIN GROUP (ORDER BY lower(v)), min(lower(v)) FROM a GROUP BY k",
		"SELECT min(to_char(x.t, 'YYYY') || y.v), max(to_char(x.t, 'YYYY') || y.v) FROM a x LEFT JOIN a y ON y.id = x.id * 2",
		// These would fail for other rows.
		"SELECT min(chr(i)) FILTER (WHERE i > 0), max(chr(i)) FILTER (WHERE i > 0) FROM a",
		"SELECT CASE WHEN i > 0 THEN chr(i) END, CASE WHEN i > 1 THEN chr(i) END, i = 0 OR chr(i) > 'a' FROM a",
	} {
		wantSameWithout(t, c, "common-subexpressions", query)
	}
	c.Want("SELECT count(*) FROM (SELECT md5(id || random()::text) x, md5(id || random()::text) y FROM a OFFSET 0) r WHERE x = y", "0")
}

// Sorting is the reference for the shortcuts of min and max.
func TestExtremesOfBatches(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("CREATE TABLE a WITH (datapunk.columnar = on) AS SELECT *, ((i - 20) * j * 1.37)::numeric(12, 2) p FROM (" + strings.ReplaceAll(joinedRows, "ROWS", "30000") + ") r")
	c.Run("VACUUM ANALYZE a")
	for _, e := range []string{"i + 0", "j * id", "p + 0", "p * id", "m", "d + 0"} {
		for _, group := range []string{"0 * k", "k", "id % 500"} {
			first := func(order string) string {
				return "(array_agg(" + e + " ORDER BY " + e + " " + order + " NULLS LAST))[1]"
			}
			grouped := " FROM a GROUP BY " + group
			if group == "0 * k" {
				grouped = " FROM a"
			}
			c.Want("SELECT count(*) FROM (SELECT min("+e+"), max("+e+")"+grouped+" EXCEPT SELECT "+first("ASC")+", "+first("DESC")+grouped+") d", "0")
		}
	}
}

func TestParallelDistinctNumerics(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run(`CREATE TABLE t AS SELECT i % 3 + i / 250000 AS g, nullif(i % 150001, 5) * 1e24 AS n, (i % 140000)::text AS s FROM generate_series(1, 300000) i;
		ANALYZE t; SET work_mem = '256MB'; SET parallel_setup_cost = 0`)
	wantSameWithout(t, c, "hashed-distinct", "SELECT g, sum(DISTINCT n), count(DISTINCT s) FROM t GROUP BY g")
	wantSameWithout(t, c, "hashed-distinct", "SELECT sum(DISTINCT n), count(DISTINCT s) FROM t")
}

// A hashed subplan does without its rows that have nulls if they exceed memory.
func TestRowInWithManyNulls(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "datapunk.memory=256")
	n.Run("CREATE TABLE few AS SELECT generate_series(1, 3) id")
	n.Run("CREATE TABLE many AS SELECT CASE WHEN g % 100 = 0 THEN g END b, rpad(g::text, 600, 'x') s FROM generate_series(1, 200000) g; ANALYZE")
	n.Want("SELECT count(*) FROM few WHERE (id::text, id) NOT IN (SELECT s, b FROM many)", "3")
}
