package servertest

import (
	"strings"
	"testing"
)

// TestVectorIndexes covers what pgvector answers otherwise, and merges under an old snapshot and across a failover.
func TestVectorIndexes(t *testing.T) {
	t.Parallel()
	a, b, c := three(t, nil, "CREATE EXTENSION vector", "CREATE TABLE t (id int PRIMARY KEY, v vector(2))",
		"INSERT INTO t SELECT g, ARRAY[g, 0] FROM generate_series(1, 1500) g", "CREATE INDEX ON t USING hnsw (v vector_l2_ops)",
		"CREATE INDEX CONCURRENTLY ON t USING ivfflat ((v::halfvec(2)) halfvec_l2_ops) WITH (lists = 8)", "ANALYZE t")
	expect := func(e *end, where, want string) {
		t.Helper()
		for _, key := range []string{"v", "v::halfvec(2)"} {
			sql := "SELECT id FROM t WHERE " + where + " ORDER BY " + key + " <-> '[0,0]' LIMIT 3"
			if plan := e.do("SET enable_seqscan = off", "EXPLAIN "+sql); !strings.Contains(plan, "Order By") {
				t.Fatalf("%s: %s", sql, plan)
			}
			if got := e.do(sql); got != want {
				t.Errorf("%s: %s, want %s", sql, got, want)
			}
		}
	}
	db, old := a.writer(), a.writer()
	expect(db, "id % 500 < 1", "500 1000 1500")
	old.do("BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT 1 FROM t")
	db.do("DELETE FROM t WHERE id = 1", "UPDATE t SET v = '[0,0]' WHERE id = 9", "UPDATE t SET v = NULL WHERE id = 2")
	expect(db, "true", "9 3 4")
	old.do("UPDATE t SET v = '[0.5,0]' WHERE id = 700")
	db.do("VACUUM t")
	expect(old, "true", "700 1 2")
	old.do("COMMIT")
	b.lead()
	b.writer().do("UPDATE t SET id = -3 WHERE id = 3", "VACUUM t", "CALL datapunk.check()")
	expect(c.reader(), "true", "9 700 -3")
}
