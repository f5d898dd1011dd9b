package execution

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestKeysFromSegments changes rows that a statement or a cursor has found in segments, among rows that have changed since.
func TestKeysFromSegments(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db := servertest.Dial(t, servertest.Start(t))
	for _, key := range []string{"", "PRIMARY KEY"} {
		db.Do("CREATE TABLE t (id int "+key+", n int) USING columnar", "INSERT INTO t SELECT g, 0 FROM generate_series(1, 3000) g",
			"CREATE INDEX ON t (n)", "VACUUM t", "UPDATE t SET n = 1 WHERE id % 3 = 0")
		if plan := db.Do("EXPLAIN ANALYZE DELETE FROM t WHERE id % 2 = 0"); !strings.Contains(plan, "Segments: read=") {
			t.Errorf("no segments were read: %s", plan)
		}
		db.Do("BEGIN", "DECLARE c CURSOR FOR SELECT * FROM t")
		for _, want := range []string{"799|0", "1599|1", "2399|0"} {
			if got := db.Do("FETCH 400 FROM c", "DELETE FROM t WHERE CURRENT OF c RETURNING *"); got != want {
				t.Errorf("the current row is %s, want %s", got, want)
			}
		}
		if got := db.Do("COMMIT", "CALL datapunk.check()", "SELECT count(*), sum(n), min(id % 2) FROM t"); got != "1497|499|1" {
			t.Errorf("%s is left", got)
		}
		db.Do("DROP TABLE t")
	}
}

// TestLoopAllocations bounds the allocations for each row. It counts those of the process, so it runs alone.
func TestLoopAllocations(t *testing.T) {
	testsize.Slow(t)
	const rows = 20_000
	db := servertest.Dial(t, servertest.Start(t))
	db.Do("CREATE TABLE t WITH (autovacuum_enabled = off, datapunk.columnar = off) AS SELECT g AS n, md5(g::text) AS s, g::numeric AS d FROM generate_series(1, 20000) g",
		"CREATE FUNCTION twice(n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 2 * n; END'",
		"CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n := OLD.n + 1; NEW.s := coalesce(OLD.s, TG_OP); RETURN NEW; END'",
		"CREATE TRIGGER touch BEFORE UPDATE ON t FOR EACH ROW WHEN (OLD.n > 0) EXECUTE FUNCTION touch()")
	for sql, most := range map[string]float64{
		"DO 'DECLARE r record; x int8 := 0; BEGIN FOR r IN TABLE t LOOP x := x + r.n + length(r.s); END LOOP; END'": 1,
		"SELECT sum(twice(n)) FROM t": 1,
		"UPDATE t SET d = 1":          6,
	} {
		if each := testing.AllocsPerRun(1, func() { db.Do(sql) }) / rows; each > most {
			t.Errorf("%s: %.1f allocations for each row, want at most %v", sql, each, most)
		}
	}
}

// TestSpatialJoins checks that small joins probe an index, and get the right rows from its copy in memory.
func TestSpatialJoins(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db := servertest.Dial(t, servertest.Start(t))
	db.Do("CREATE EXTENSION postgis", "CREATE TABLE p AS SELECT id, ST_Point(id % 20, id / 20) AS g FROM generate_series(0, 399) id",
		"CREATE TABLE z AS SELECT id, ST_Buffer(g, 0.4, 32) AS g FROM p WHERE id < 100", "CREATE INDEX ON p USING gist (g)", "CREATE INDEX ON z USING gist (g)", "ANALYZE",
		"PREPARE pairs AS SELECT count(*) FROM p a JOIN p b ON ST_DWithin(a.g, b.g, 1)",
		"PREPARE zones AS SELECT sum(n.id) FROM p, LATERAL (SELECT id FROM z ORDER BY z.g <-> p.g LIMIT 1) n")
	expect := func(name, want string) {
		t.Helper()
		if got, plan := db.Do("EXECUTE "+name), db.Do("EXPLAIN EXECUTE "+name); got != want || !strings.Contains(plan, "Index Cond") {
			t.Errorf("%s: %s, want %s from an index\n%s", name, got, want, plan)
		}
	}
	expect("pairs", "1920")
	expect("zones", "31800")
	db.Do("SET work_mem = 64")
	expect("zones", "31800")
	db.Do("BEGIN", "DELETE FROM p WHERE id = 0")
	expect("pairs", "1915")
	db.Do("ROLLBACK")
	expect("pairs", "1920")
}
