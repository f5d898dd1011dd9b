package caches_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	_ "datapunk/ext/isn"
	_ "datapunk/feature/connect/file_fdw"
	_ "datapunk/feature/operate/pg_hint_plan"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const sum = "SELECT sum(v) FROM t"

func start(t *testing.T, settings ...string) *nodetest.Node {
	n := nodetest.Start(t, append([]string{"datapunk.result_cache=on", "autovacuum=off", "max_prepared_transactions=8",
		"datapunk.memory=256MB"}, settings...)...)
	n.Run("CREATE TABLE t (id int PRIMARY KEY, v int, s text); INSERT INTO t VALUES (1, 1, 'a'), (2, 2, 'b'); CREATE TABLE other (s text)")
	return n
}

// status checks what EXPLAIN says about the cache.
func status(t *testing.T, c *nodetest.Conn, query, want string) {
	t.Helper()
	_, got, _ := strings.Cut(c.Run("EXPLAIN "+query), "Result Cache: ")
	if got, _, _ = strings.Cut(got, "\n"); got != want {
		t.Errorf("%s: the status is %q, want %q", query, got, want)
	}
}

// cached checks a query's rows, and that they are then served from the cache.
func cached(t *testing.T, c *nodetest.Conn, query string, rows ...string) {
	t.Helper()
	c.Want(query, rows...)
	status(t, c, query, "hit")
	c.Want(query, rows...)
}

func stats(columns string) string {
	return "/*+ NoResultCache */ SELECT " + columns + " FROM datapunk.cache_stats WHERE cache = 'result'"
}

func TestOptIn(t *testing.T) {
	n := start(t, "datapunk.result_cache=off")
	n.Run(sum)
	status(t, n.Conn, sum, "")
	n.Want(stats("bytes, hits, misses, bypasses"), "0|0|0|0")
	status(t, n.Conn, "/*+ ResultCache */ "+sum, "miss")
	cached(t, n.Conn, "/*+ ResultCache */ "+sum, "3")
	n.Run("LOAD 'pg_hint_plan'")
	status(t, n.Conn, "ANALYZE /*+ ResultCache SeqScan(t) */ "+sum, "hit")
	n.Run("CREATE ROLE r LOGIN; GRANT SELECT ON t TO r; ALTER ROLE r SET datapunk.result_cache = on")
	r := n.As("r")
	cached(t, r, sum, "3")
	status(t, r, "/*+ NoResultCache() */ "+sum, "")
	if plan := r.Run("EXPLAIN (FORMAT JSON) " + sum); !strings.Contains(plan, `"Result Cache": "hit"`) || len(n.Notices) > 0 {
		t.Error(plan, n.Notices)
	}
	r.Fails(stats("hits"), "permission denied")
	n.Want(stats("entries, hits, misses, hit_ratio"), "2|3|2|0.6")
}

func TestAllowList(t *testing.T) {
	n := start(t)
	n.Run(`CREATE SEQUENCE q; CREATE EXTENSION file_fdw; CREATE SERVER files FOREIGN DATA WRAPPER file_fdw;
		CREATE FOREIGN TABLE f () INHERITS (other) SERVER files OPTIONS (filename '/dev/null');
		CREATE FUNCTION liar() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT max(v) FROM t); END';
		CREATE DOMAIN d AS int CHECK (VALUE <= liar()); CREATE VIEW noisy AS SELECT random(); CREATE TYPE e AS ENUM ('x');
		CREATE FUNCTION j(e) RETURNS json RETURN to_json(liar()); CREATE CAST (e AS json) WITH FUNCTION j(e)`)
	for query, reason := range map[string]string{
		"SELECT now()":                         "calls now",
		"SELECT localtime":                     "calls now",
		"SELECT age(timestamp '2000-01-01')":   "calls age",
		"SELECT nextval('q')":                  "calls nextval",
		"SELECT pg_advisory_lock(1)":           "calls pg_advisory_lock",
		"SELECT current_setting(s) FROM t":     "calls current_setting",
		"SELECT liar()":                        "calls liar",
		"SELECT to_json('x'::e)":               "may call j",
		"SELECT 1 ORDER BY (TABLE noisy)":      "calls random",
		"TABLE q":                              "reads q, which is not a table",
		"TABLE other":                          "reads foreign table f",
		"TABLE pg_class":                       "reads system catalog pg_class",
		"TABLE datapunk.cache_stats":           "reads system view cache_stats",
		"SELECT FROM (TABLE t FOR SHARE) x":    "locks rows",
		"SELECT FROM t TABLESAMPLE SYSTEM (5)": "uses TABLESAMPLE",
		"WITH x AS (DELETE FROM t) SELECT 1":   "modifies data",
		"SELECT s::date FROM t":                "converts to date at run time",
		"SELECT ARRAY[s]::date[] FROM t":       "converts to date at run time",
		"SELECT v::d FROM t":                   "converts to d at run time",
	} {
		status(t, n.Conn, query, "not used ("+reason+")")
	}
	status(t, n.Conn, "ANALYZE SELECT to_tsquery('english', s) FROM t", "miss, not stored (the query raised a notice)")
	for range 3 {
		n.Fails("SELECT 1 / (v - 2) FROM t", "division by zero")
		query := "SELECT timestamptz 'now'"
		if first := n.Run(query); first == n.Run(query) {
			t.Error("the literal 'now' was cached")
		}
	}
}

func TestKey(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	c := n.Conn
	n.Run(`CREATE SCHEMA x; CREATE TABLE x.t AS SELECT 9 v; PREPARE p(numeric, text) AS SELECT $1 + v, $2 FROM t WHERE id = 1`)
	for range 3 {
		cached(t, c, "EXECUTE p(1.0, '')", "2.0|")
		cached(t, c, "EXECUTE p(1.00, '')", "2.00|")
		cached(t, c, "EXECUTE p(1.0, NULL)", "2.0|NULL")
		cached(t, c, "SELECT v FROM t WHERE id = 1", "1")
		cached(t, c, "SELECT v FROM t WHERE id = 2", "2")
		cached(t, c, "SELECT v FROM t WHERE id = 3")
		cached(t, c, "SELECT FROM t", "", "")
	}
	n.Want(stats("misses"), "7")
	const hour = "SELECT extract(hour FROM to_timestamp(v)), v, current_date > '2000-01-01' FROM t ORDER BY v LIMIT 1"
	n.Run("SET TimeZone = UTC")
	cached(t, c, hour, "0|1|t")
	n.Run("BEGIN; SET LOCAL TimeZone = 'Asia/Tokyo'")
	cached(t, c, hour, "9|1|t")
	n.Run("SET LOCAL search_path = x")
	cached(t, c, hour, "9|9|t")
	n.Run("COMMIT")
	cached(t, c, hour, "0|1|t")
	query := "SELECT date_trunc('microsecond', now())"
	if first := n.Run(query); first == n.Run(query) {
		t.Error("the time is not part of the key")
	}
}

func TestRolesAndPolicies(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	n.Run(`CREATE ROLE a LOGIN; CREATE ROLE b LOGIN; CREATE ROLE boss; GRANT SELECT ON t, other TO PUBLIC;
		CREATE FUNCTION tenant() RETURNS text STABLE RETURN current_setting('app.tenant', true);
		ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY everything ON t TO boss USING (true);
		CREATE POLICY own ON t USING (s = current_user OR s = tenant() OR s IN (TABLE other))`)
	a, b := n.As("a"), n.As("b")
	cached(t, n.Conn, sum, "3")
	cached(t, b, sum, "2")
	for _, step := range []struct {
		by       *nodetest.Conn
		do, undo string
	}{
		{a, "SET app.tenant = b", "RESET app.tenant"},
		{n.Conn, "GRANT boss TO a", "REVOKE boss FROM a"},
		{n.Conn, "ALTER ROLE a BYPASSRLS", "ALTER ROLE a NOBYPASSRLS"},
		{n.Conn, "INSERT INTO other VALUES ('b')", "DELETE FROM other"},
	} {
		step.by.Run(step.do)
		cached(t, a, sum, "3")
		step.by.Run(step.undo)
		cached(t, a, sum, "1")
	}
	n.Run("REVOKE SELECT ON t FROM PUBLIC")
	a.Fails(sum, "permission denied")
}

func TestTransactions(t *testing.T) {
	testsize.Slow(t)
	n := start(t, "datapunk.history=60")
	c := n.As("postgres")
	cached(t, c, sum, "3")
	n.Run("INSERT INTO other SELECT repeat('x', 1000) FROM generate_series(1, 8000)") // spills
	c.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; INSERT INTO other VALUES ('x'); SAVEPOINT s; DELETE FROM t")
	status(t, c, sum, "not used (uncommitted writes)")
	c.Run("ROLLBACK TO s")
	status(t, c, sum, "hit")
	n.Run("UPDATE t SET v = v + 1")
	cached(t, n.Conn, sum, "5")
	status(t, c, sum, "not used (a table has changed since the snapshot)")
	c.Want(sum, "3")
	c.Run("ROLLBACK; BEGIN ISOLATION LEVEL SERIALIZABLE")
	status(t, c, sum, "not used (serializable transaction)")
	c.Run("ROLLBACK; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
	n.Run("UPDATE t SET v = v + 1")
	n.Run("ALTER TABLE t ALTER id TYPE bigint")
	c.Run(sum) // an old snapshot of a rewritten table
	cached(t, n.Conn, sum, "7")
	c.Run("ROLLBACK")
	c.Run("SET datapunk.as_of = '" + n.Run("SELECT clock_timestamp() FROM pg_sleep(0.005)") + "'")
	status(t, c, sum, "not used (datapunk.as_of is set)")

	n.Run("BEGIN; INSERT INTO t SELECT g, 1, repeat('x', 1000) FROM generate_series(3, 8002) g; PREPARE TRANSACTION 'p'")
	n.Restart()
	cached(t, n.Conn, sum, "7")
	n.Run("COMMIT PREPARED 'p'")
	cached(t, n.Conn, sum, "8007")
}

func TestDerivedTables(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	n.Run(`CREATE TABLE p (k int) PARTITION BY LIST (k); CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);
		CREATE TABLE p2 PARTITION OF p DEFAULT; CREATE TABLE child () INHERITS (t); CREATE MATERIALIZED VIEW m AS ` + sum + `;
		CREATE UNIQUE INDEX ON m (sum); CREATE TEMP TABLE scratch (k int) ON COMMIT DELETE ROWS`)
	cached(t, n.Conn, "SELECT count(*) FROM p WHERE k = 1", "0")
	n.Run("INSERT INTO p VALUES (2)")
	status(t, n.Conn, "SELECT count(*) FROM p WHERE k = 1", "hit")
	for _, step := range [][4]string{
		{"SELECT count(*) FROM p WHERE k = (SELECT min(v) FROM t)", "0", "INSERT INTO p1 VALUES (1)", "1"},
		{sum, "3", "INSERT INTO child VALUES (3, 3)", "6"},
		{"TABLE m", "3", "REFRESH MATERIALIZED VIEW CONCURRENTLY m", "6"},
		{"SELECT count(*) FROM p", "2", "ALTER TABLE p DETACH PARTITION p2", "1"},
		{sum, "6", "ALTER TABLE child NO INHERIT t", "3"},
	} {
		cached(t, n.Conn, step[0], step[1])
		n.Run(step[2])
		cached(t, n.Conn, step[0], step[3])
	}
	n.Want("INSERT INTO scratch VALUES (1); SELECT count(*) FROM scratch", "1")
	n.Want("SELECT count(*) FROM scratch", "0")
}

// TestDefinitions changes results by DDL alone.
func TestDefinitions(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	cached(t, n.Conn, sum, "3")
	n.Run(`CREATE TYPE e AS ENUM ('x'); CREATE TYPE pair AS (a e[]); CREATE TABLE u AS SELECT ROW('{x}')::pair p, 'other'::regclass r;
		CREATE TABLE w AS SELECT p FROM u; CREATE VIEW one AS SELECT 1 n; CREATE FUNCTION f() RETURNS int RETURN 1; CREATE ROLE a; CREATE ROLE b;
		CREATE TEXT SEARCH CONFIGURATION c (COPY = english); ANALYZE`)
	status(t, n.Conn, sum, "hit")
	n.Run("SET default_text_search_config = c")
	for _, step := range [][4]string{
		{"SELECT p::text FROM w", "({x})", "ALTER TYPE e RENAME VALUE 'x' TO 'y'", "({y})"},
		{"SELECT enum_range(NULL::e)", "{y}", "ALTER TYPE e ADD VALUE 'z'", "{y,z}"},
		{"SELECT to_json(p) FROM w", `{"a":["y"]}`, "ALTER TYPE pair RENAME ATTRIBUTE a TO b", `{"b":["y"]}`},
		{"TABLE w", "({y})", "ALTER TYPE pair ADD ATTRIBUTE c int", "({y},)"},
		{"SELECT r::text FROM u", "other", "ALTER TABLE other RENAME TO another", "another"},
		{"SELECT pg_typeof(p)::text FROM w", "pair", "ALTER TYPE pair RENAME TO duo", "duo"},
		{"TABLE one", "1", "CREATE OR REPLACE VIEW one AS SELECT 2 n", "2"},
		{"SELECT f()", "1", "CREATE OR REPLACE FUNCTION f() RETURNS int RETURN 2", "2"},
		{"SELECT pg_has_role('a', 'b', 'member')", "f", "GRANT b TO a", "t"},
		{"SELECT to_tsvector('cats')", "'cat':1", "ALTER TEXT SEARCH CONFIGURATION c ALTER MAPPING FOR asciiword WITH simple", "'cats':1"},
		{sum, "3", "ALTER TABLE t DROP v, ADD v int DEFAULT 4", "8"},
		{sum, "8", "ALTER TABLE t ALTER v TYPE int USING 5", "10"},
		{sum, "10", "TRUNCATE t", "NULL"},
	} {
		cached(t, n.Conn, step[0], step[1])
		n.Run(step[2])
		cached(t, n.Conn, step[0], step[3])
	}
}

func TestLimitsAndStatistics(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testLimitsAndStatistics)
}

func testLimitsAndStatistics(t *testing.T) {
	n := start(t)
	set := func(assignment string) {
		n.Run("ALTER SYSTEM SET datapunk." + assignment)
		n.Run("SELECT pg_reload_conf()")
	}
	for i := range 100 {
		n.Run(fmt.Sprintf("SELECT repeat(s, 2000) FROM t WHERE id = 1 AND v < %d", 2000+i))
	}
	n.Want(stats("policy, entries, bytes > 200000, capacity_bytes < 64 << 20"), "s3fifo|100|t|t")
	n.Want("SELECT cache FROM datapunk.cache_stats WHERE hits >= 90 AND cache NOT IN ('block', 'range')", "row", "plan")
	set("cache_policy = tinylfu")
	set("result_cache_size = '64kB'")
	n.Await(stats("policy, entries + evictions, bytes BETWEEN 60000 AND 65536"), "tinylfu|100|t")
	status(t, n.Conn, "ANALYZE SELECT generate_series(1, 5000)", "miss, not stored (the result is too large)")
	set("result_cache_ttl = 1")
	n.Await(stats("entries, bytes"), "0|0")
}

// TestPortals checks that a partial fetch stores nothing, and that a hit can be fetched in parts.
func TestPortals(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	fetch := func(want int, limits ...uint32) {
		t.Helper()
		f := n.Frontend()
		f.Send(&pgproto3.Parse{Query: "SELECT g FROM generate_series(1, $1::int) g"})
		f.Send(&pgproto3.Bind{Parameters: [][]byte{[]byte("3000")}})
		for _, limit := range limits {
			f.Send(&pgproto3.Execute{MaxRows: limit})
		}
		f.Send(&pgproto3.Sync{})
		nodetest.Must(t, f.Flush())
		for rows := 0; ; {
			message, err := f.Receive()
			nodetest.Must(t, err)
			switch m := message.(type) {
			case *pgproto3.DataRow:
				if rows++; string(m.Values[0]) != fmt.Sprint(rows) {
					t.Fatalf("row %d is %s", rows, m.Values[0])
				}
			case *pgproto3.ReadyForQuery:
				if rows != want {
					t.Errorf("%d rows, want %d", rows, want)
				}
				return
			}
		}
	}
	fetch(7, 7)
	fetch(3000, 5000)
	fetch(1507, 7, 1500)
	fetch(3000, 1, 0)
	fetch(3000, 0)
	n.Want(stats("misses, hits"), "2|3")
}

// TestSessionState covers a compiled function that is declared IMMUTABLE, but reads and changes the session.
func TestSessionState(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	n.Run("CREATE EXTENSION isn")
	for _, on := range []string{"t", "f", "t", "f", "t", "f", "t"} {
		n.Run("SELECT isn_weak('" + on + "')")
		n.As("postgres").Want("SELECT isn_weak()", "f")
		n.Want("SELECT isn_weak() FROM t WHERE id = 1 -- "+on, on)
	}
	const wrongCheckDigit = "SELECT isbn_in('0-11-000322-0')"
	n.Run(wrongCheckDigit)
	n.As("postgres").Fails(wrongCheckDigit, "invalid check digit")
	cached(t, n.Conn, "SELECT is_valid('0-11-000322-0'::isbn)", "f")
}

// TestSuspendedHits checks that portals keep only a bounded amount of outdated results, and release it.
func TestSuspendedHits(t *testing.T) {
	testsize.Slow(t)
	n := start(t, "datapunk.result_cache_size=1MB")
	const query = "SELECT repeat(s, 100) FROM t, generate_series(1, 400)"
	c := n.As("postgres")
	c.Run("BEGIN")
	for i := range 15 {
		n.Run("UPDATE t SET v = v + 1")
		n.Run(query)
		f, portal := c.Frontend(), fmt.Sprint("p", i)
		f.Send(&pgproto3.Parse{Query: query})
		f.Send(&pgproto3.Bind{DestinationPortal: portal})
		f.Send(&pgproto3.Execute{Portal: portal, MaxRows: 1})
		f.Send(&pgproto3.Sync{})
		nodetest.Must(t, f.Flush())
		for ready := false; !ready; {
			message, err := f.Receive()
			nodetest.Must(t, err)
			_, ready = message.(*pgproto3.ReadyForQuery)
		}
	}
	status(t, n.Conn, "ANALYZE "+query, "miss, not stored (too many large results are in use)")
	cached(t, n.Conn, sum, "33")
	c.Run("ROLLBACK")
	n.Run(query)
	status(t, n.Conn, "ANALYZE "+query, "hit")
}
