package logic

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// TestLogicResultCache runs the logic files with the result cache, and repeats each query that the cache considers free of side effects.
func TestLogicResultCache(t *testing.T) {
	if !*servertest.UseResultCache || *servertest.OracleURL != "" || *servertest.RewriteFiles {
		t.Skip("make result-cache")
	}
	n := servertest.StartCaching(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0"})
	run := func(b *servertest.Block, ctx context.Context, conn *pgconn.PgConn, notices *[]string) []string {
		misses := n.ResultCache().Misses
		got := b.Run(ctx, conn, notices)
		quiet := len(*notices) == 0 // a cached plan does not repeat the notices of constant expressions
		if n.ResultCache().Misses > misses && servertest.IsSingleQuery(b.SQL) && conn.TxStatus() != 'E' && quiet && asWanted(b, got) {
			return b.Run(ctx, conn, notices)
		}
		return got
	}
	isStatus := regexp.MustCompile(`Result.Cache`).MatchString // which the expected output of EXPLAIN lacks
	same := func(b *servertest.Block, got []string) bool {
		return asWanted(b, got) || slices.ContainsFunc(got, isStatus)
	}
	logicBy(t, servertest.URL(n), nil, run, same, servertest.LogicPatterns)
	if n.ResultCache().Hits == 0 {
		t.Error("no hits")
	}
}

// TestResultCacheInCluster changes a table in each way that the log has, with local and distributed readers, across a change of leader.
func TestResultCacheInCluster(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testResultCacheInCluster)
}

func testResultCacheInCluster(t *testing.T) {
	a, b, c := servertest.StartCluster(t, map[string]string{"autovacuum": "off"}, "CREATE TABLE t (id int PRIMARY KEY, v int) PARTITION BY RANGE (id)",
		"CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (0) TO (50)", "CREATE TABLE t2 PARTITION OF t DEFAULT")
	const query = "SELECT count(*), sum(v) FROM t"
	const cached = "/*+ ResultCache */ " + query
	check := func(db *servertest.Client, statements ...string) {
		t.Helper()
		db.Do("SET datapunk.distribute = always")
		readers := []*servertest.Client{db, a.Reader(), b.Reader(), c.Reader()}
		for _, sql := range statements {
			db.Do(sql)
			want := db.Do(query)
			for i, r := range readers {
				if first, second := r.Do(cached), r.Do(cached); first != want || second != want {
					t.Errorf("reader %d after %s: %s, then %s, want %s", i, sql, first, second, want)
				}
				if plan := r.Do("EXPLAIN " + cached); !strings.Contains(plan, "Result Cache: hit") {
					t.Errorf("reader %d after %s: %s", i, sql, plan)
				}
			}
		}
	}
	const fill = "INSERT INTO t SELECT g, g FROM generate_series(1, 100) g"
	check(a.Writer(), "ALTER TABLE t ADD s text", "INSERT INTO t SELECT g, g, repeat('x', 1000) FROM generate_series(1001, 9000) g") // spills
	check(a.Writer(), fill, "UPDATE t SET v = 0 WHERE id = 70", "DELETE FROM t WHERE id = 1", "TRUNCATE t; "+fill,
		"BEGIN; UPDATE t SET v = v + 1; PREPARE TRANSACTION 'p'")
	check(b.Lead(), "SELECT 1", "COMMIT PREPARED 'p'", "UPDATE t SET v = 5 WHERE id = 2", "ALTER TABLE t DETACH PARTITION t1")
}
