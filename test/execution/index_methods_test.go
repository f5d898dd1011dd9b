package execution

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const sizeOps = `CREATE FUNCTION by_size(int, int) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT btint4cmp(abs($1), abs($2))';
	CREATE FUNCTION smaller(int, int) RETURNS bool LANGUAGE plpgsql IMMUTABLE STRICT AS 'BEGIN RETURN abs($1) < abs($2); END';
	CREATE FUNCTION same_size(int, int) RETURNS bool LANGUAGE plpgsql IMMUTABLE STRICT AS 'BEGIN RETURN abs($1) = abs($2); END';
	CREATE OPERATOR |<| (FUNCTION = smaller, LEFTARG = int, RIGHTARG = int);
	CREATE OPERATOR |=| (FUNCTION = same_size, LEFTARG = int, RIGHTARG = int, RESTRICT = eqsel);
	CREATE OPERATOR CLASS size_ops FOR TYPE int USING btree AS OPERATOR 1 |<|, OPERATOR 3 |=|, FUNCTION 1 by_size(int, int);
	CREATE EXTENSION amcheck; CREATE TABLE t (id serial, n int); CREATE UNIQUE INDEX t_n ON t (n size_ops);`

// TestOperatorClassSessions checks that writers of different keys do not wait for each other, and that those of equal keys do.
func TestOperatorClassSessions(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(sizeOps)
	a, b := n.As("postgres"), n.As("postgres")
	a.Run("SET enable_seqscan = off; BEGIN ISOLATION LEVEL REPEATABLE READ; INSERT INTO t (n) VALUES (5), (9)")
	b.Run("SET lock_timeout = '1ms'; INSERT INTO t (n) VALUES (-7), (10)")
	b.Fails("INSERT INTO t (n) VALUES (-5)", "lock timeout")
	a.Want("SELECT n FROM t WHERE n |<| 8", "5")
	a.Explains("SELECT n FROM t WHERE n |<| 8", "Index Cond: (t.n |<| 8)")
	a.Run("ROLLBACK")
	b.Run("INSERT INTO t (n) VALUES (-5), (8)")

	// Each transaction finds no row with a value that has no label yet, and inserts the other's.
	a.Run("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM t WHERE n |=| 1")
	b.Run("SET enable_seqscan = off; BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM t WHERE n |=| 20")
	a.Run("INSERT INTO t (n) VALUES (-20); COMMIT")
	b.Fails("INSERT INTO t (n) VALUES (-1); COMMIT", "could not serialize")

	n.Run("CREATE TABLE first (n int); CREATE INDEX ON first (n size_ops)")
	n.Fails("BEGIN; INSERT INTO first VALUES (-2147483648); INSERT INTO first VALUES (1)", "out of range") // in abs
	n.Run("ROLLBACK; INSERT INTO first VALUES (1)")

	n.Restart()
	n.Fails("INSERT INTO t (n) VALUES (7)", "Key (n)=(7) already exists")
	for _, rebuild := range []string{"REINDEX INDEX CONCURRENTLY t_n", "ALTER TABLE t ALTER id TYPE bigint", "VACUUM FULL t"} {
		n.Run(rebuild)
		n.Want("SET enable_seqscan = off; SELECT n, bt_index_check('t_n', true) FROM t WHERE n |<| 9 ORDER BY n", "-7|", "-5|", "8|")
	}
	n.Fails("SELECT DISTINCT n FROM t ORDER BY n USING |<|", "0A000")
	n.Fails("CREATE TABLE child (n int REFERENCES t (n))", "0A000")
	n.Fails("CREATE TABLE p (n int) PARTITION BY RANGE (n); CREATE UNIQUE INDEX ON p (n size_ops)", "0A000")
	n.Fails("CREATE TABLE p (n int) PARTITION BY RANGE (n size_ops)", "0A000")
}

// TestOperatorClassPlans checks that the planner chooses such an index, and never shows its functions a row that a policy hides.
func TestOperatorClassPlans(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(sizeOps + "INSERT INTO t (n) SELECT generate_series(1, 500); ALTER TABLE t SET (datapunk.columnar = on)")
	n.Run("VACUUM ANALYZE t")
	n.Explains("SELECT id FROM t WHERE n |=| -7", "Index Scan using t_n")
	n.Explains("SELECT id FROM (VALUES (1), (2)) v (x) JOIN t ON n |=| x", "Index Scan using t_n")
	n.Want("SELECT array_agg(n ORDER BY n USING |<|) = array_agg(n ORDER BY abs(n)) FROM (SELECT g * 7919 % 2003 * (g % 2 * 2 - 1) AS n FROM generate_series(1, 2000) g) s", "t")

	n.Run(`CREATE FUNCTION tell(text, text) RETURNS int LANGUAGE plpgsql IMMUTABLE AS
			$$BEGIN IF current_user = 'reader' THEN RAISE 'saw % and %', $1, $2; END IF; RETURN bttextcmp($1, $2); END$$;
		CREATE FUNCTION told(text, text) RETURNS bool LANGUAGE plpgsql IMMUTABLE STRICT AS 'BEGIN RETURN tell($1, $2) = 0; END';
		CREATE FUNCTION zero(text) RETURNS int IMMUTABLE RETURN 0;
		CREATE OPERATOR === (FUNCTION = told, LEFTARG = text, RIGHTARG = text, RESTRICT = eqsel);
		CREATE OPERATOR CLASS telling FOR TYPE text USING btree AS OPERATOR 3 ===, FUNCTION 1 tell(text, text);
		CREATE OPERATOR CLASS telling FOR TYPE text USING hash AS OPERATOR 1 ===, FUNCTION 1 zero(text);
		CREATE ROLE reader; CREATE TABLE secret AS SELECT 'hidden' AS s, false AS shown; GRANT SELECT ON secret TO reader;
		ALTER TABLE secret ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON secret USING (shown)`)
	for _, method := range []string{"btree", "hash"} {
		n.Run("RESET ROLE; CREATE INDEX ON secret USING " + method + " (s telling); SET ROLE reader; SET enable_seqscan = off")
		n.Want("SELECT count(*) FROM secret WHERE s === 'a'", "0")
	}
}

// TestDefaultOperatorClass checks that what cannot follow a type's default class says so.
func TestDefaultOperatorClass(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TYPE version AS (s text);
		CREATE FUNCTION compare(a version, b version) RETURNS int IMMUTABLE RETURN btint4cmp(a.s::int, b.s::int);
		CREATE FUNCTION less(a version, b version) RETURNS bool IMMUTABLE RETURN compare(a, b) < 0;
		CREATE OPERATOR < (FUNCTION = less, LEFTARG = version, RIGHTARG = version);
		CREATE OPERATOR CLASS version_ops DEFAULT FOR TYPE version USING btree AS OPERATOR 1 <, FUNCTION 1 compare(version, version)`)
	n.Run("CREATE TYPE release AS (v version); CREATE FUNCTION next() RETURNS version LANGUAGE plpgsql AS 'BEGIN RETURN ROW(''1''); END'")
	for _, sql := range []string{
		"CREATE TYPE versions AS RANGE (subtype = version)",
		"CREATE TYPE releases AS RANGE (subtype = release)",
		"CREATE TABLE t (v version PRIMARY KEY)",
		"CREATE TABLE t (v version[] PRIMARY KEY)",
		"CREATE TABLE t (r release UNIQUE)",
		"CREATE TABLE t (v version) PARTITION BY RANGE (v)",
		"CREATE TABLE t (r release) PARTITION BY LIST (r)",
		"SELECT max(ARRAY[next()])",
		"SELECT hash_array(ARRAY[next()])",
		"SELECT mode() WITHIN GROUP (ORDER BY next())",
		"SELECT DISTINCT next()",
		"SELECT (SELECT v) FROM next() n (s), LATERAL (SELECT n) l (v) GROUP BY ROLLUP (v)",
	} {
		n.Fails(sql, "0A000")
	}
	n.Run("CREATE TABLE t (v version)")
	for _, query := range []string{"SELECT DISTINCT v FROM t", "SELECT count(DISTINCT v) FROM t", "SELECT v FROM t GROUP BY v", "TABLE t UNION TABLE t"} {
		n.Fails("CREATE MATERIALIZED VIEW m WITH (datapunk.incremental = on) AS "+query, "operator class is not supported")
	}

	// A view that cannot be executed, as an earlier release may have stored, can be dumped and restored.
	for _, query := range []string{"SELECT max(ARRAY[v]) FROM t", "SELECT hash_array(ARRAY[v]) FROM t", "SELECT DISTINCT next()",
		"SELECT mode() WITHIN GROUP (ORDER BY ARRAY[v] DESC) FROM t"} {
		n.Run("CREATE VIEW stored AS " + query)
		n.Run("CREATE OR REPLACE VIEW stored AS " + n.Run("SELECT pg_get_viewdef('stored')"))
		n.Fails("TABLE stored", "0A000")
		n.Run("DROP VIEW stored")
	}

	// An incremental view that was made without the class is not read once it misses a change.
	n.Run(`CREATE TYPE size AS (n int); CREATE TABLE box (s size);
		CREATE MATERIALIZED VIEW sizes WITH (datapunk.incremental = on) AS SELECT count(*) FROM box GROUP BY s;
		CREATE FUNCTION compare(size, size) RETURNS int IMMUTABLE RETURN btint4cmp(abs($1.n), abs($2.n));
		CREATE OPERATOR CLASS size_ops DEFAULT FOR TYPE size USING btree AS FUNCTION 1 compare(size, size)`)
	n.Run("INSERT INTO box VALUES (ROW(1)), (ROW(-1))")
	n.Fails("TABLE sizes", "55000")
	n.Run("INSERT INTO box VALUES (ROW(1)); ALTER MATERIALIZED VIEW sizes RESET (datapunk.incremental); REFRESH MATERIALIZED VIEW sizes")
	n.Want("TABLE sizes", "3")
}

// TestOperatorNotStrict checks that an index does not hide the nulls that an operator accepts.
func TestOperatorNotStrict(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(sizeOps + `CREATE OR REPLACE FUNCTION same_size(int, int) RETURNS bool IMMUTABLE RETURN abs($1) IS NOT DISTINCT FROM abs($2);
		INSERT INTO t (n) VALUES (1), (NULL); SET enable_seqscan = off`)
	n.Want("SELECT count(*) FROM t a JOIN t b ON a.n |=| b.n", "2")
}

func TestOperatorClassConcurrency(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(sizeOps)
	var writers sync.WaitGroup
	for seed := range uint64(4) {
		conn, random := n.As("postgres"), rand.New(rand.NewPCG(seed, 0))
		writers.Go(func() {
			for i := range 300 {
				value := (i + random.IntN(5)) * (1 - 2*random.IntN(2))
				end := []string{"COMMIT", "COMMIT", "ROLLBACK"}[random.IntN(3)]
				if _, err := conn.Try(fmt.Sprintf("BEGIN; INSERT INTO t (n) VALUES (%d) ON CONFLICT DO NOTHING; %s", value, end)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	writers.Wait()
	n.Want("SELECT count(*) = count(DISTINCT abs(n)), bt_index_check('t_n', true) FROM t", "t|")
	n.Want("SET enable_seqscan = off; SELECT count(*) FROM t a WHERE (SELECT count(*) FROM t WHERE n |<| a.n) <> (SELECT count(*) FROM t WHERE abs(n) < abs(a.n))", "0")
}

// TestBRIN compares scans by range summaries with plain ones, and checks that they skip rows and are stored.
func TestBRIN(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE log (id int PRIMARY KEY, at timestamptz, s varchar COLLATE "en-x-icu", long text, f real, gap int);
		INSERT INTO log SELECT g, timestamptz '2026-03-01 00:00+00' + g * interval '1 min', (ARRAY['a', 'B', 'c', 'D', 'e'])[1 + g / 2100] || g,
			g / 3000 || repeat('x', 70) || g, g / 8.0, CASE WHEN g NOT BETWEEN 4000 AND 7000 THEN g END FROM generate_series(1, 10000) g;
		CREATE INDEX summaries ON log USING brin (at, s, long, f, gap)`)
	n.Run("VACUUM ANALYZE log")
	conditions := []string{"at < '2026-03-02'::date", "at >= (SELECT timestamptz '2026-03-07 12:00+00')", "s BETWEEN 'b' AND 'C'", "s IN ('a7', 'e9000', NULL)",
		"long = '1' || repeat('x', 70) || '4096'", "f = 256.125::float8", "gap IS NULL", "gap > 4500::bigint AND gap < 7500", "gap < 10 OR gap > 9990"}
	check := func() {
		t.Helper()
		for _, c := range conditions {
			query := "SELECT count(*), sum(id) FROM log WHERE " + c
			n.Want("SET enable_bitmapscan = off; "+query, n.Run("RESET enable_bitmapscan; "+query))
			n.Want(strings.Replace(query, "*", "xmin", 1), n.Run(query))
			for _, scan := range []string{query, "SELECT id FROM log WHERE " + c + " FOR UPDATE", "SELECT xmin FROM log WHERE " + c} {
				plan := n.Run("RESET enable_bitmapscan; EXPLAIN ANALYZE " + scan)
				if !strings.Contains(plan, "BRIN Indexes: summaries") || !strings.Contains(plan, "Rows Pruned") || strings.Contains(plan, "Rows Pruned: 0") {
					t.Errorf("%s:\n%s", scan, plan)
				}
			}
		}
	}
	check()
	n.Run("UPDATE log SET s = 'a7', gap = NULL, at = '2020-01-01' WHERE id = 9999; DELETE FROM log WHERE id = 7")
	check()
	n.Run("VACUUM log")
	n.Want(`SELECT count(*) FROM log WHERE s COLLATE "C" < 'E'`, "4200")
	n.Want("SELECT pg_relation_size('summaries')", "8192")
	n.Want("SELECT count(*) > 0 FROM datapunk.segments", "t")
	n.Run("CREATE TABLE mark AS SELECT 300::real AS f; ANALYZE mark, log")
	join := "SELECT id FROM mark JOIN log USING (f)"
	n.Want("SET enable_hashjoin = off; "+join, "2400")
	n.Explains(join, "BRIN Indexes: summaries")
	n.Restart()
	conditions = []string{"s BETWEEN 'b' AND 'C'"}
	check()
	n.Run("ALTER INDEX summaries SET (datapunk.visible = false)")
	if plan := n.Run("EXPLAIN SELECT FROM log WHERE gap = 5"); strings.Contains(plan, "BRIN") {
		t.Error(plan)
	}
}

// TestHashIndex uses two values whose stored hashes are equal.
func TestHashIndex(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE h (k int); INSERT INTO h VALUES (1152302), (1513698), (1513698); CREATE INDEX ON h USING hash (k); SET enable_seqscan = off`)
	n.Want("SELECT count(*) FROM h WHERE k = 1152302", "1")
	n.Want("SELECT count(*) FROM h WHERE k IN (1152302, 1513698)", "3")
	n.Explains("SELECT count(*) FROM h WHERE k IN (1, 2)", "Index Cond")
	if plan := n.Run("EXPLAIN ANALYZE SELECT FROM h WHERE k = 1152302"); !strings.Contains(plan, "Rows Removed by Index Recheck: 2") {
		t.Error(plan)
	}
}

func TestBitmapNegation(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE b AS SELECT nullif(g % 3, 0) AS x, nullif(g % 5, 0) AS y, g % 2 = 0 AS z FROM generate_series(1, 3000) g;
		CREATE INDEX ON b USING bitmap (x, y, z)`)
	n.Run("VACUUM b")
	query := "SELECT count(*) FROM b WHERE NOT (x = 1 AND NOT (y = 2 OR z))"
	n.Want(query, "2200")
	if plan := n.Run("EXPLAIN ANALYZE " + query); !strings.Contains(plan, "bitmaps=1") || strings.Count(plan, "width=0") != 1 { // no column is decoded
		t.Error(plan)
	}
}
