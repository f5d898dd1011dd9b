package execution

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// A table that a query fills has statistics and column segments at its commit, and the segments agree with the rows
// whatever the transaction does after the load.
func TestEagerMaintenance(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	const (
		rows = `SELECT g AS id, nullif(g % 7, 0) AS k, 'w' || g % 100 AS w, g / 8.0 AS x, jsonb_build_object('a', g % 3) AS j
			FROM generate_series(1, 90000) g WHERE g % 9 > 0`
		digest = "SELECT count(*), sum(hashtext(t::text)), sum((j->>'a')::int) FROM t"
	)
	check := func(after string) {
		t.Helper()
		if plan := n.Run("EXPLAIN ANALYZE " + digest); !strings.Contains(plan, "Segments: read=") {
			t.Errorf("after %s:\n%s", after, plan)
		}
		want := n.Run("SET datapunk.columnar = off;" + digest)
		n.Run("RESET datapunk.columnar")
		n.Want(digest, want)
		n.Want("SELECT n_distinct FROM pg_stats WHERE tablename = 't' AND attname = 'w'", "100")
	}
	load := "CREATE TABLE t AS " + strings.Replace(rows, "WHERE g % 9 > 0", "", 1) + ";"
	for _, sql := range []string{
		load,
		load + "UPDATE t SET k = 9 WHERE id % 3 = 0; DELETE FROM t WHERE id % 5 = 0; ALTER TABLE t DROP x, ADD y int DEFAULT 4",
		load + "SAVEPOINT s; TRUNCATE t; INSERT INTO t SELECT generate_series(1, 70000); ROLLBACK TO s; INSERT INTO t VALUES (0)",
		"CREATE TABLE t (id int PRIMARY KEY, gone int, k int, w text, x numeric, j jsonb); ALTER TABLE t DROP gone; INSERT INTO t " + rows,
	} {
		n.Run("DROP TABLE IF EXISTS t")
		n.Run("BEGIN;" + sql + "; COMMIT")
		check(sql)
	}
	n.Run("DELETE FROM t WHERE id < 1000")
	n.Restart()
	check("a restart")

	n.Run("BEGIN; TRUNCATE t; INSERT INTO t SELECT -g, 1, 'w' FROM generate_series(1, 70000) g; COMMIT") // not in key order
	n.Want("SELECT count(*), min(id) FROM t WHERE k = 1", "70000|-70000")
}

func TestLoadRunsIndexExpressionsOnlyAsItsUser(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE ROLE keeper; CREATE FUNCTION f(i int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN i; END';
		REVOKE EXECUTE ON FUNCTION f FROM public; CREATE TABLE t (i int); CREATE INDEX ON t (f(i)); ALTER TABLE t OWNER TO keeper`)
	n.Want("TRUNCATE t; INSERT INTO t SELECT generate_series(1, 70000); SELECT count(*) FROM t", "70000")
}

// A query that fills an empty table writes its segments even if others can see the table. They agree with the rows for
// every snapshot, whatever is written before, during and after the statement.
func TestEagerSegmentsOfVisibleTable(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off", "datapunk.history=1h")
	const (
		fill   = "INSERT INTO t SELECT g, 'w' || g % 100 FROM generate_series(1, 70000) g;"
		digest = "SELECT count(*), sum(hashtext(t::text)) FROM t"
	)
	other := n.As("postgres")
	check := func(c *nodetest.Conn, count string) {
		t.Helper()
		want := c.Run("SET datapunk.columnar = off;" + digest)
		c.Run("RESET datapunk.columnar")
		if c.Want(digest, want); !strings.HasPrefix(want, count+"|") {
			t.Errorf("got %s, want %s rows", want, count)
		}
	}
	for _, key := range []string{"", "PRIMARY KEY"} {
		create := "DROP TABLE IF EXISTS t; CREATE TABLE t (id int " + key + ", w text)"
		n.Run(create)
		other.Run("BEGIN; INSERT INTO t VALUES (0, 'early')")
		n.Run("BEGIN;" + fill + "DELETE FROM t WHERE id % 7 = 0; UPDATE t SET w = 'x' WHERE id = 1")
		other.Run("COMMIT")
		other.Run("INSERT INTO t VALUES (-1, 'late')")
		before := other.Run("SELECT clock_timestamp()")
		other.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
		check(other, "2")
		n.Run("COMMIT")
		check(other, "2")
		other.Run("COMMIT")
		other.Run("SET datapunk.as_of = '" + before + "'")
		other.Want("SELECT count(*) FROM t WHERE w LIKE 'w%'", "0")
		for range 2 {
			if plan := n.Run("EXPLAIN ANALYZE " + digest); !strings.Contains(plan, "Segments: read=") {
				t.Errorf("with %q:\n%s", key, plan)
			}
			check(n.Conn, "60002")
			n.Restart()
		}
		other = n.As("postgres")

		n.Run(create)
		n.Run("BEGIN; SAVEPOINT s;" + fill + "ROLLBACK TO s; INSERT INTO t VALUES (1); COMMIT")
		check(other, "1")
		n.Run(strings.Replace(fill, "(1, 70000)", "(2, 70000)", 1)) // the table is not empty
		check(other, "70000")
	}
}

// An index that is built from column segments has the entries of the rows, including those that have changed since.
func TestIndexFromSegments(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE EXTENSION amcheck")
	other := n.As("postgres")
	for _, key := range []string{"", "PRIMARY KEY"} {
		n.Run("DROP TABLE IF EXISTS t; CREATE TABLE t (id int " + key + ", gone int, k int, w text)")
		n.Run("INSERT INTO t SELECT g, 0, nullif(g % 7, 0), 'w' || g % 100 FROM generate_series(1, 70000) g")
		n.Run("ALTER TABLE t DROP gone, ADD y int DEFAULT 4; DELETE FROM t WHERE id % 50 = 0; UPDATE t SET w = 'x', y = 5 WHERE id % 70 = 1")
		n.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
		other.Run("INSERT INTO t VALUES (0, 9, 'later')")
		scans := n.SegmentScans()
		n.Run("CREATE INDEX i1 ON t (k, y) INCLUDE (w); CREATE INDEX i2 ON t (upper(w)) WHERE k > 2; CREATE UNIQUE INDEX i3 ON t (id)")
		if got := n.SegmentScans() - scans; got != 3 {
			t.Errorf("%d builds have read the segments", got)
		}
		n.Run("INSERT INTO t VALUES (-1, 9, 'own'); CREATE INDEX i4 ON t (w); COMMIT")
		n.Run("SELECT bt_index_check(indexrelid, true) FROM pg_index WHERE indrelid = 't'::regclass")
		n.Fails("CREATE UNIQUE INDEX ON t (w)", "is duplicated")
		n.Run("VACUUM t") // the new segments lack the dropped column
		n.Run("CREATE INDEX i5 ON t (upper(w)) WHERE k > 3; SELECT bt_index_check('i5', true)")
	}
}

// VACUUM does not wait for a transaction that has filled a table and written its segments.
func TestVacuumBesideEagerSegments(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE TABLE t (id int) USING columnar")
	n.Run("BEGIN; INSERT INTO t SELECT g FROM generate_series(1, 70000) g")
	other := n.As("postgres")
	other.Run("INSERT INTO t VALUES (0); SET lock_timeout = '5s'")
	other.Run("VACUUM t")
	n.Run("COMMIT")
	other.Want("SELECT count(*) FROM t", "70001")
}

// An insert that finds no rows writes nothing, whatever the planner has expected.
func TestEagerSegmentsWithoutRows(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE TABLE t (id int)")
	n.Run("BEGIN; INSERT INTO t SELECT g FROM generate_series(1, 100000) g WHERE g + 0 < 0")
	n.Want("SELECT pg_current_xact_id_if_assigned() IS NULL", "t")
}

// A load splits the batch that fills a segment. The rows on both sides keep their values.
func TestLoadKeepsNullableNumerics(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	const (
		discount = "CASE WHEN id % 5 > 0 THEN id % 977 + 1.5 END"
		wrong    = "SELECT count(*) FROM sale WHERE discount IS DISTINCT FROM " + discount
	)
	n.Run("CREATE TABLE sale (id int PRIMARY KEY, note text, discount numeric(8,2))")
	n.Run("INSERT INTO sale SELECT id, 'new', " + discount + " FROM generate_series(1, 100000) id")
	if plan := n.Run("EXPLAIN ANALYZE " + wrong); !strings.Contains(plan, "Segments: read=") {
		t.Errorf("no segments are read:\n%s", plan)
	}
	n.Want(wrong, "0")
	n.Run("UPDATE sale SET note = 'checked'")
	n.Want("SET datapunk.columnar = off;"+wrong, "0")
}

// Rows keep a null in place of a dropped attribute, and so must the segments of a load.
func TestLoadKeepsCompositeValues(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TYPE spot AS (gone int, x int, y int); CREATE TABLE t (at spot); CREATE TABLE c (at spot) WITH (datapunk.compressed)")
	n.Run("ALTER TYPE spot DROP ATTRIBUTE gone")
	n.Run("INSERT INTO t SELECT '(1,2)' FROM generate_series(1, 70000)")
	n.Run("TRUNCATE c; INSERT INTO c SELECT '(1,2)' FROM generate_series(1, 70000)")
	n.Want("SELECT at, count(*) FROM (TABLE t UNION ALL TABLE c) u GROUP BY at", "(1,2)|140000")
}
