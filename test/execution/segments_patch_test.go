package execution

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// Scans stop merging the same changed rows, and agree with the row store for new and old snapshots.
func TestPatchedSegments(t *testing.T) {
	testsize.Nightly(t)
	t.Parallel()
	n, r := nodetest.Start(t, "autovacuum=off"), rand.New(rand.NewPCG(*servertest.Seed, 8))
	const digest = "SELECT count(*), sum(id), sum(hashtext(concat(id, k, w, v, n, f, j->>'a'))), count(k), count(w) FROM t"
	for _, how := range []string{"id int PRIMARY KEY) USING columnar", "id int) WITH (datapunk.compressed)"} {
		n.Run("CREATE TABLE t (k bigint, w text, v text, n numeric, f float8, j jsonb, " + how + `; INSERT INTO t SELECT nullif(g % 5, 0) * 100000, 'w' || nullif(g % 7, 0), g,
			(g % 9 * 1000)::numeric(8,2), g / 8.0, jsonb_build_object('a', g % 3), 2 * g FROM generate_series(1, 67000) g`)
		n.Run("VACUUM t")
		old := n.As("postgres")
		old.Run("BEGIN ISOLATION LEVEL REPEATABLE READ")
		before := old.Run(digest)
		for round := range testsize.Rounds(8) {
			n.Run(fmt.Sprintf(`UPDATE t SET k = nullif(id %% 11, 3), w = nullif('x' || id %% 4, 'x1'), v = v || 'u', n = %s, j = '{"a": 9}' WHERE id %% 34 = %d;
				DELETE FROM t WHERE id %% 301 = %[2]d OR id < %d; INSERT INTO t (id, w) SELECT 1000 * g + %d, 'new' FROM generate_series(-3, 200) g`,
				[]string{"7.25", "n / 3"}[round%2], 2*r.IntN(17), 10*round, 2*round+1))
			if round == 1 {
				old.Want(digest, before)
				old.Run("COMMIT")
				n.Run("DELETE FROM t WHERE w = 'new'")
			}
			want := n.Run("SET datapunk.columnar = off;" + digest)
			n.Run("RESET datapunk.columnar")
			n.Run("BEGIN; DELETE FROM t WHERE id % 2 = 0 AND id < 50000;" + digest + ";" + digest + "; ROLLBACK")
			plan := ""
			for range 8 {
				n.Want(digest, want)
				if plan = n.Run("EXPLAIN ANALYZE SELECT sum(f) FROM t"); strings.Contains(plan, "Changed Rows: 0") {
					break
				}
			}
			if n.Want(digest, want); !strings.Contains(plan, "Changed Rows: 0") {
				t.Fatalf("round %d:\n%s", round, plan)
			}
		}
		old.Run("ROLLBACK")
		n.Run("DROP TABLE t")
	}
}

func TestVacuumBuildsSegments(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE TABLE t AS SELECT generate_series(1, 140000) id")
	const changed = "SELECT sum(rows), sum(changed_rows) FROM datapunk.segments"
	n.Run("VACUUM ANALYZE t")
	n.Want(changed, "140000|0")
	n.Run("DELETE FROM t WHERE id % 20 = 0")
	n.Run("VACUUM ANALYZE t")
	n.Want(changed, "133000|0")
}

func TestAnalyzeBySegments(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off", "default_statistics_target=5")
	for _, how := range []string{"USING columnar", "WITH (datapunk.compressed)"} {
		n.Run("CREATE TABLE t (id int PRIMARY KEY, k int) " + how + "; INSERT INTO t SELECT g, g % 3 FROM generate_series(1, 60000) g")
		n.Run("VACUUM t")
		n.Run("DELETE FROM t WHERE k = 0; UPDATE t SET k = 7 WHERE k = 1; ANALYZE t")
		n.Want("SELECT reltuples FROM pg_class WHERE relname = 't'", "40000")
		n.Want("SELECT n_distinct, most_common_vals::text::int[] <@ '{2,7}', correlation > 0.99 FROM pg_stats WHERE tablename = 't' ORDER BY attname", "-1|NULL|t", "2|t|f")
		n.Run("DROP TABLE t")
	}
}
