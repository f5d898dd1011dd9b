package execution

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// A DELETE that reads only the indexed columns has the effects of one that reads whole rows.
func TestNarrowDelete(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run(`CREATE EXTENSION amcheck;
		CREATE TABLE t (id int PRIMARY KEY, gone int, code text UNIQUE, a int, b int, c int, d int, note text) WITH (datapunk.columnar = on);
		ALTER TABLE t DROP gone; CREATE INDEX ON t ((a + 1)) WHERE b > 2; CREATE INDEX ON t (id) INCLUDE (c);
		INSERT INTO t SELECT g, 'c' || g, g % 11, g % 5, g % 7, g % 13, CASE WHEN g % 500 = 0 THEN (SELECT string_agg(md5(g || '.' || i), '') FROM generate_series(1, 900) i) END
			FROM generate_series(1, 3000) g;
		CREATE TABLE child (code text REFERENCES t (code) ON DELETE CASCADE, note text) WITH (datapunk.columnar = on);
		INSERT INTO child SELECT code, 'x' FROM t; CREATE TABLE log (d int);
		CREATE FUNCTION log() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log VALUES (old.d); RETURN old; END'`)
	n.Run("VACUUM ANALYZE")
	if plan := n.Run("EXPLAIN VERBOSE DELETE FROM t WHERE d = 1"); strings.Contains(plan, "note") || !strings.Contains(plan, "code") {
		t.Errorf("the wrong columns are read:\n%s", plan)
	}
	const digest = `SET LOCAL enable_seqscan = off; SELECT (SELECT sum(hashtext(t::text)) FROM t), (SELECT count(*) FROM child), (SELECT sum(d) FROM log),
		(SELECT count(*) FROM t WHERE a + 1 = 3 AND b > 2), (SELECT count(code) FROM t WHERE code > 'c2'), (SELECT sum(c) FROM t WHERE id > 9)`
	for _, sql := range []string{
		"DELETE FROM t",
		"DELETE FROM t WHERE d < 6",
		"DELETE FROM t WHERE code LIKE 'c10%' OR id = 500",
		"DELETE FROM t USING generate_series(1, 3000, 3) g WHERE id = g",
		"UPDATE t SET a = 2, b = 4 WHERE d = 1; DELETE FROM t WHERE d < 2",
		"WITH x AS (DELETE FROM t WHERE d = 3 RETURNING d) INSERT INTO log SELECT * FROM x",
		"CREATE TRIGGER log AFTER DELETE ON t FOR EACH ROW EXECUTE FUNCTION log(); DELETE FROM t WHERE b = 3",
	} {
		var results []string
		for _, disabled := range []string{"narrow-delete", ""} {
			n.Run("BEGIN; SET LOCAL datapunk.disabled_optimizations = '" + disabled + "';" + sql)
			results = append(results, n.Run(digest))
			n.Run("ROLLBACK")
		}
		if results[0] != results[1] {
			t.Errorf("%s: %q", sql, results)
		}
	}

	other, done := n.As("postgres"), make(chan error)
	n.Run("BEGIN; UPDATE t SET a = 100, b = 4, code = code WHERE id IN (13, 26); UPDATE t SET d = 1 WHERE id = 26")
	go func() {
		_, err := other.Try("DELETE FROM t WHERE d = 0")
		done <- err
	}()
	n.As("postgres").Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	n.Run("COMMIT")
	nodetest.Must(t, <-done)
	n.Want("SELECT id FROM t WHERE a + 1 = 101 AND b > 2", "26")
	n.Run("SELECT bt_index_check(indexrelid, true) FROM pg_index WHERE indrelid = 't'::regclass")
}
