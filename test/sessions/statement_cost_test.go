package sessions

import (
	"context"
	"io"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestStatementsCost counts statements, sent in all ways, as pg_stat_statements does where PostgreSQL loads it.
func TestStatementsCost(t *testing.T) {
	ctx := context.Background()
	n, err := node.Start(ctx, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: io.Discard,
		Settings: map[string]string{"shared_preload_libraries": "other, pg_stat_statements", "pg_stat_statements.max": "100"}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Stop()
	c, err := nodetest.DialPgx(ctx, servertest.URL(n))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(ctx)
	run := func(sql string) {
		t.Helper()
		if _, err := c.PgConn().Exec(ctx, sql).ReadAll(); err != nil {
			t.Fatal(sql, err)
		}
	}
	run("CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()")
	run("CREATE TABLE t (a int, b text)")
	run("INSERT INTO t VALUES (1, 'x'), (2, 'y')")
	run("INSERT INTO t VALUES (3, 'x'), (4, 'y'); SELECT * FROM t WHERE a > 1")
	run("select  * /* again */ from t where a > 2;")
	run("PREPARE p(int) AS SELECT b FROM t WHERE a < $1 AND b <> 'q'; EXECUTE p(3); EXECUTE p(4); DEALLOCATE p")
	run("SET pg_stat_statements.track_utility = off; SET work_mem = '5MB'; RESET pg_stat_statements.track_utility")
	run("SET pg_stat_statements.track = none; SELECT 5, 6, 7; RESET pg_stat_statements.track")
	for i := range 3 {
		var b string
		if err := c.QueryRow(ctx, "SELECT b FROM t WHERE a = $1", i+1).Scan(&b); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Exec(ctx, "SELECT 1/(a-1) FROM t"); err == nil {
		t.Fatal("no error")
	}
	rows, err := c.Query(ctx, `SELECT calls||' '||rows||' '||query FROM pg_stat_statements WHERE query !~ '^(RE)?SET|_reset' AND total_exec_time >= max_exec_time
		AND max_exec_time >= mean_exec_time AND mean_exec_time >= min_exec_time AND userid = 10 ORDER BY query COLLATE "C"`)
	if err != nil {
		t.Fatal(err)
	}
	got, err := pgx.CollectRows(rows, pgx.RowTo[string])
	want := []string{"1 0 CREATE TABLE t (a int, b text)", "2 4 INSERT INTO t VALUES ($1, $2), ($3, $4)",
		"2 5 PREPARE p(int) AS SELECT b FROM t WHERE a < $1 AND b <> $2", "2 5 SELECT * FROM t WHERE a > $1", "3 3 SELECT b FROM t WHERE a = $1"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%v\ngot  %q\nwant %q", err, got, want)
	}
	for i := range 120 { // there is room for 100
		run("SELECT 1 AS \"" + string(rune('a'+i%26)) + string(rune('a'+i/26)) + "\"")
	}
	var kept, dropped int
	if err := c.QueryRow(ctx, "SELECT count(*), (SELECT dealloc FROM pg_stat_statements_info) FROM pg_stat_statements").Scan(&kept, &dropped); err != nil || kept > 100 || kept < 90 || dropped == 0 {
		t.Errorf("%d kept, %d times some dropped: %v", kept, dropped, err)
	}
}
