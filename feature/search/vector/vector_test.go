package vector_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestVectorIndexes covers what pgvector answers otherwise, and merges under an old snapshot and across a failover.
func TestVectorIndexes(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testVectorIndexes)
}

func testVectorIndexes(t *testing.T) {
	a, b, c := servertest.StartCluster(t, nil, "CREATE EXTENSION vector", "CREATE TABLE t (id int PRIMARY KEY, v vector(2))",
		"INSERT INTO t SELECT g, ARRAY[g, 0] FROM generate_series(1, 1500) g", "CREATE INDEX ON t USING hnsw (v vector_l2_ops)",
		"CREATE INDEX CONCURRENTLY ON t USING ivfflat ((v::halfvec(2)) halfvec_l2_ops) WITH (lists = 8)", "ANALYZE t")
	expect := func(e *servertest.Client, where, want string) {
		t.Helper()
		for _, key := range []string{"v", "v::halfvec(2)"} {
			sql := "SELECT id FROM t WHERE " + where + " ORDER BY " + key + " <-> '[0,0]' LIMIT 3"
			if plan := e.Do("SET enable_seqscan = off", "EXPLAIN "+sql); !strings.Contains(plan, "Order By") {
				t.Fatalf("%s: %s", sql, plan)
			}
			if got := e.Do(sql); got != want {
				t.Errorf("%s: %s, want %s", sql, got, want)
			}
		}
	}
	db, old := a.Writer(), a.Writer()
	expect(db, "id % 500 < 1", "500 1000 1500")
	old.Do("BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT 1 FROM t")
	db.Do("DELETE FROM t WHERE id = 1", "UPDATE t SET v = '[0,0]' WHERE id = 9", "UPDATE t SET v = NULL WHERE id = 2")
	expect(db, "true", "9 3 4")
	old.Do("UPDATE t SET v = '[0.5,0]' WHERE id = 700")
	db.Do("VACUUM t")
	expect(old, "true", "700 1 2")
	old.Do("COMMIT")
	b.Lead()
	b.Writer().Do("UPDATE t SET id = -3 WHERE id = 3", "VACUUM t", "CALL datapunk.check()")
	expect(c.Reader(), "true", "9 700 -3")
}

// TestRankedQueries covers the forms of queries that a ranked index must serve, and what the peers do not have.
func TestRankedQueries(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db := servertest.Dial(t, servertest.Start(t))
	db.Do("CREATE EXTENSION vector", "CREATE EXTENSION pg_textsearch",
		"CREATE TABLE p (id int PRIMARY KEY, v vector(1), body text) PARTITION BY RANGE (id)",
		"CREATE TABLE t PARTITION OF p FOR VALUES FROM (0) TO (100)", "CREATE TABLE u PARTITION OF p DEFAULT",
		"INSERT INTO p SELECT g, ARRAY[g % 5], 'w' || g % 5 FROM generate_series(0, 199) g",
		"CREATE INDEX ON p USING ivfflat (v) WITH (lists = 1)", "CREATE INDEX ON p USING bm25 (body) WITH (text_config = simple)",
		"ANALYZE", "SET enable_seqscan = off")
	const each = "SELECT s.v FROM unnest('{[1],[3]}'::vector[]) q, LATERAL "
	for sql, want := range map[string]string{
		"SELECT id FROM t ORDER BY v <-> '[0]', id LIMIT 3":                              "0 5 10",
		"SELECT id FROM p ORDER BY v <-> '[0]', id DESC LIMIT 3":                         "195 190 185",
		"SELECT id FROM p ORDER BY body <@> 'w1', id DESC LIMIT 2":                       "196 191",
		"SELECT count(*) OVER (ORDER BY v <-> '[0]') FROM t LIMIT 1":                     "20",
		"WITH q AS (SELECT '[2]'::vector e) SELECT v FROM t, q ORDER BY v <-> e LIMIT 1": "[2]",
		each + "(SELECT v FROM p ORDER BY v <-> q LIMIT 1) s":                            "[1] [3]",
		each + "(SELECT t.v FROM t JOIN u ON u.id > t.id ORDER BY t.v <-> q LIMIT 1) s":  "[1] [3]",
	} {
		if got, plan := db.Do(sql), db.Do("EXPLAIN "+sql); got != want || !strings.Contains(plan, "Order By") {
			t.Errorf("%s: %s, want %s from the index\n%s", sql, got, want, plan)
		}
	}
	for sql, want := range map[string]string{
		"WITH q AS (SELECT v e FROM u WHERE id = 102) SELECT v FROM t, q ORDER BY v <-> e LIMIT 1": "[2]",
		"UPDATE t SET body = 'w2' WHERE id = 1 RETURNING body <@> 'w2' < 0, old.body <@> 'w2'":     "t|0",
		"INSERT INTO t VALUES (3, NULL, 'w4') ON CONFLICT (id) DO UPDATE SET v = NULL " +
			"WHERE excluded.body <@> 'w4' < t.body <@> 'w4' RETURNING id": "3",
		"SELECT detect_language('این یک جمله فارسی است که برای آزمایش نوشته شده')": "fa",
	} {
		if got := db.Do(sql); got != want {
			t.Errorf("%s: %s, want %s", sql, got, want)
		}
	}
}

// TestMerger checks that merges need no login, and that statements which need a database for themselves keep them out.
func TestMerger(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	server := servertest.Start(t)
	admin, db := servertest.Dial(t, server), servertest.NewDatabase(t, server, "merged")
	db.Do("CREATE EXTENSION pg_textsearch", "CREATE TABLE t (body text)", "CREATE INDEX i ON t USING bm25 (body) WITH (text_config = simple)",
		"ALTER ROLE postgres NOLOGIN", "INSERT INTO t VALUES ('cat')")
	db.Await("SELECT bm25_summarize_index('i') LIKE '%pending_changes: 0'", "t")
	db.Conn.Close(t.Context())
	got := admin.Do("BEGIN", "ALTER DATABASE merged RENAME TO renamed", "SELECT mode FROM pg_locks WHERE classid = 'pg_am'::regclass")
	admin.Do("ROLLBACK")
	if got != "ShareLock" {
		t.Errorf("the merger's lock is held as %q", got)
	}
}

func TestMergeWaitIsVisible(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE EXTENSION vector; CREATE TABLE t (v vector(2)); CREATE INDEX ON t USING hnsw (v vector_l2_ops)")
	writer := n.As("postgres")
	var done atomic.Bool
	var writing sync.WaitGroup
	defer writing.Wait()
	defer done.Store(true)
	writing.Go(func() {
		for !done.Load() {
			if _, err := writer.Try("INSERT INTO t SELECT ARRAY[random(), random()] FROM generate_series(1, 500)"); err != nil {
				t.Error(err)
				return
			}
		}
	})
	n.Await("SELECT wait_event FROM pg_stat_activity WHERE query LIKE 'INSERT%'", "Admission")
}

// TestDistanceThresholds checks that an upper bound on the distance ends a scan, and that other conditions on it do not.
func TestDistanceThresholds(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db := servertest.Dial(t, servertest.Start(t))
	db.Do("CREATE EXTENSION vector", "CREATE TABLE t (id int PRIMARY KEY, v vector(1))", "CREATE INDEX ON t USING hnsw (v vector_l2_ops)",
		"INSERT INTO t SELECT g, ARRAY[g] FROM generate_series(1, 500) g", "ANALYZE t", "CREATE SEQUENCE tested", "SET enable_seqscan = off",
		"CREATE FUNCTION counted(int) RETURNS bool LANGUAGE plpgsql COST 1 AS $$BEGIN RETURN nextval('tested') > 0; END$$")
	const first = "(SELECT v FROM t WHERE id = 1)"
	for _, c := range []struct {
		where, operand, want string
		ends                 bool
	}{
		{"v <-> '[0]' < 3", "'[0]'", "1 2", true},
		{"-2 < 1 - (v <-> '[0]')", "'[0]'", "1 2", true},
		{"(v <-> '[0]') * -1 >= -2", "'[0]'", "1 2", true},
		{"v <-> " + first + " < 2", first, "1 2", true},
		{"v <-> '[0]' > 400", "'[0]'", "401 402 403", false},
		{"1 - (v <-> '[0]') < -399", "'[0]'", "401 402 403", false},
		{"v <-> '[400]' < 1", "'[0]'", "400", false},
		{"v <-> '[0]' < 2 * id - 400", "'[0]'", "401 402 403", false},
	} {
		const read = "SELECT pg_stat_get_xact_tuples_returned('t_v_idx'::regclass)"
		before := db.Do("BEGIN", read)
		got := db.Do("SELECT id FROM t WHERE " + c.where + " ORDER BY v <-> " + c.operand + " LIMIT 3")
		ends := db.Do(read+" < 50 + "+before) == "t"
		if db.Do("COMMIT"); got != c.want || ends != c.ends {
			t.Errorf("%s: %s, want %s; ended early: %v", c.where, got, c.want, ends)
		}
	}
	db.Do("CREATE ROLE reader", "GRANT ALL ON t, tested TO reader", "ALTER TABLE t ENABLE ROW LEVEL SECURITY",
		"CREATE POLICY near ON t USING (v <-> '[0]' < 3)", "SET ROLE reader", "SELECT setval('tested', 1)")
	if got := db.Do("SELECT id FROM t WHERE counted(id) ORDER BY v <-> '[0]' LIMIT 3", "SELECT currval('tested') - 1"); got != "2" {
		t.Errorf("a function saw %s rows, and the policy allows 2", got)
	}
}
