package sessions

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

func clean(t *testing.T, n *node.Node) {
	t.Helper()
	// A statement that was cancelled may still be on its way out.
	for range 200 {
		left, err := n.Temporary().Left()
		if err != nil {
			t.Fatal(err)
		}
		if len(left) == 0 && n.Memory().Used() == 0 {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	left, _ := n.Temporary().Left()
	t.Errorf("left: files %v, %d bytes", left, n.Memory().Used())
}

const sortBig = "SELECT g FROM generate_series(1, 200000) g ORDER BY -g OFFSET 199999"

// TestLimits: work_mem makes a statement spill, temp_file_limit and the node's memory
// make it fail, and whatever happens nothing is left.
func TestLimits(t *testing.T) {
	testsize.Slow(t)
	n := servertest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Memory: 4 << 20})
	conn, other := servertest.Connect(t, servertest.URL(n)), servertest.Connect(t, servertest.URL(n))
	ctx := context.Background()
	do := func(sql string) error {
		_, err := conn.Exec(ctx, sql, pgx.QueryExecModeSimpleProtocol)
		return err
	}
	fails := func(sql, code, message string) {
		t.Helper()
		var e *pgconn.PgError
		if err := do(sql); !errors.As(err, &e) || e.Code != code || e.Message != message {
			t.Errorf("%s: %v", sql, err)
		}
		clean(t, n)
	}
	if err := do("SET work_mem = '64kB'"); err != nil {
		t.Fatal(err)
	}
	if err := do(sortBig); err != nil {
		t.Fatal(err)
	}
	if n.Temporary().Counts()["sort"] == 0 {
		t.Error("a sort over work_mem did not spill")
	}
	clean(t, n)
	if err := do("SET temp_file_limit = '100kB'"); err != nil {
		t.Fatal(err)
	}
	fails(sortBig, "53400", "temporary file size exceeds temp_file_limit (100kB)")
	if err := do("RESET temp_file_limit; SET work_mem = '1GB'"); err != nil {
		t.Fatal(err)
	}
	if err := do(sortBig + "; SELECT count(*) FROM (SELECT g FROM generate_series(1, 500000) g GROUP BY g) s"); err != nil {
		t.Errorf("what can spill does not where work_mem is more than the node has: %v", err)
	}
	fails("SELECT length(string_agg(repeat('x', 100), '')) FROM generate_series(1, 100000)", "53200", "out of memory")
	if _, err := other.Exec(ctx, "SELECT 1"); err != nil {
		t.Errorf("another session was harmed: %v", err)
	}
	if err := do("SET work_mem = '64kB'"); err != nil {
		t.Fatal(err)
	}
	fails("SELECT 1 / (g - 150000) FROM generate_series(1, 200000) g ORDER BY 1", "22012", "division by zero")
	fails(`SET LOCAL statement_timeout = 300;
		SELECT count(*) FROM generate_series(1, 300000) a JOIN (SELECT b FROM generate_series(1, 3000000) b ORDER BY -b) s ON a = s.b % 7`,
		"57014", "canceling statement due to statement timeout")
	// A cursor keeps its files until it is closed.
	for _, sql := range []string{"BEGIN", "DECLARE c CURSOR FOR SELECT g FROM generate_series(1, 100000) g ORDER BY -g", "FETCH 10 FROM c"} {
		if err := do(sql); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
	if left, err := n.Temporary().Left(); len(left) == 0 || err != nil {
		t.Errorf("a cursor over a sort has files %v, %v", left, err)
	}
	if err := do("ROLLBACK"); err != nil {
		t.Fatal(err)
	}
	clean(t, n)
}

// TestTemporaryEmptied: what a node that died left is gone after the next start.
func TestTemporaryEmptied(t *testing.T) {
	testsize.Slow(t)
	dir := t.TempDir()
	first, err := node.Start(context.Background(), config.Options{Data: dir, Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	if err := first.Stop(); err != nil {
		t.Fatal(err)
	}
	stale := filepath.Join(dir, "temporary", "1.run")
	if err := os.WriteFile(stale, []byte("rows"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := servertest.StartNode(t, config.Options{Data: dir, Listen: "127.0.0.1:0"})
	if left, err := n.Temporary().Left(); len(left) != 0 || err != nil {
		t.Errorf("left: %v, %v", left, err)
	}
}

// TestExplainUsage: EXPLAIN ANALYZE says what sorts and hash tables needed.
func TestExplainUsage(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	ctx := context.Background()
	for _, sql := range []string{"CREATE TABLE t AS SELECT g AS a, g % 20000 AS b FROM generate_series(1, 40000) g", "ANALYZE t", "SET enable_nestloop = off"} {
		if _, err := conn.Exec(ctx, sql); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ memory, sql, want string }{
		{"64kB", "SELECT * FROM t ORDER BY b", `Sort Method: external merge  Disk: \d+kB`},
		{"64MB", "SELECT * FROM t ORDER BY b", `Sort Method: quicksort  Memory: \d+kB`},
		{"64MB", "SELECT * FROM t ORDER BY b LIMIT 10", `Sort Method: top-N heapsort  Memory: \d+kB`},
		{"64kB", "SELECT * FROM t x JOIN t y ON x.a = y.b", `Buckets: \d+ \(originally 1024\)  Batches: \d\d+ \(originally 1\)  Memory Usage: \d+kB`},
		{"64MB", "SELECT * FROM t x JOIN t y ON x.a = y.b", `Buckets: \d+  Batches: 1  Memory Usage: \d+kB`},
		{"64kB", "SELECT b, count(*) FROM t GROUP BY b", `Batches: \d+  Memory Usage: \d+kB  Disk Usage: \d+kB`},
		{"64MB", "SELECT b, count(*) FROM t GROUP BY b", `Batches: 1  Memory Usage: \d+kB$`},
	} {
		if _, err := conn.Exec(ctx, "SET work_mem = '"+c.memory+"'"); err != nil {
			t.Fatal(err)
		}
		rows, err := conn.Query(ctx, "EXPLAIN (ANALYZE, COSTS OFF) "+c.sql)
		if err != nil {
			t.Fatal(err)
		}
		lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
		if err != nil {
			t.Fatal(err)
		}
		if text := strings.Join(lines, "\n"); !regexp.MustCompile(`(?m)^ +` + c.want).MatchString(text) {
			t.Errorf("%s with %s:\n%s\nhas no %s", c.sql, c.memory, text, c.want)
		}
	}
}

// TestNestedExists plans pairs of EXISTS within each other: the time must not double with every level.
func TestNestedExists(t *testing.T) {
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TABLE nested (x int)")
	servertest.Exec(t, conn, "SET statement_timeout = '30s'")
	const levels = 30
	within := "true"
	for i := levels; i > 0; i-- {
		within = fmt.Sprintf("EXISTS (SELECT FROM nested WHERE x = n%d.x) AND EXISTS (SELECT FROM nested n%d WHERE n%[2]d.x = n%[1]d.x AND %[3]s)", i-1, i, within)
	}
	servertest.Exec(t, conn, "EXPLAIN SELECT FROM nested n0 WHERE "+within)
}

// Statements that PostgreSQL runs within work_mem succeed on a node whose memory is far smaller than their tables.
func TestSmallMemory(t *testing.T) {
	testsize.Slow(t)
	n := servertest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Memory: 4 << 20})
	c := nodetest.Connect(t, servertest.URL(n))
	c.Run(`CREATE TABLE page (id int PRIMARY KEY, pos int UNIQUE, url text); CREATE INDEX ON page (url);
		INSERT INTO page SELECT i, i, repeat(md5(i::text), 4) FROM generate_series(70000, 1, -1) i; ANALYZE page`)
	c.Want("SELECT count(*) FROM page v WHERE id = 0 OR EXISTS (SELECT FROM page p WHERE p.url = v.url)", "70000")
	c.Want("SELECT sum((SELECT count(*) FROM page p WHERE p.url = v.url)) FROM page v", "70000")
	c.Want("SELECT count(*) FROM page WHERE url NOT IN (SELECT url FROM page WHERE id > 5)", "5")
	c.Want("UPDATE page SET pos = pos + 1; SELECT min(pos), max(pos) FROM page", "2|70001")
}

// A copy of a table would fetch all large values in each run, once it exceeds work_mem.
func TestWideScanIsNotMaterialized(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE doc (k int, title text, body text) WITH (datapunk.columnar = off);
		INSERT INTO doc SELECT i, repeat('a', 100), repeat('x', 1500) FROM generate_series(1, 6000) i; ANALYZE doc`)
	for column, want := range map[string]bool{"title": true, "body": false} {
		plan := n.Run("EXPLAIN SELECT (SELECT " + column + " FROM doc WHERE k BETWEEN g AND g + 1 LIMIT 1) FROM generate_series(1, 10000) g")
		if strings.Contains(plan, "Materialize") != want {
			t.Errorf("%s:\n%s", column, plan)
		}
	}
}

// A correlated subquery does not keep scanning a table whose rows are too wide for a spool.
func TestSpoolOfWideRows(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "work_mem=64kB")
	n.Run(`CREATE TABLE doc (id int PRIMARY KEY, k int, body text);
		INSERT INTO doc SELECT i, nullif(i % 500, 7), repeat(i::text || ' ', 1000) FROM generate_series(1, 1500) i; ANALYZE doc`)
	for _, rest := range []string{"AND id > 600 LIMIT 1", "ORDER BY id DESC LIMIT 1", "AND body LIKE '%1 %' ORDER BY -id LIMIT 1"} {
		sql := "SELECT md5(string_agg((SELECT body FROM doc WHERE k = nullif(g, 9) " + rest + "), '' ORDER BY g)) FROM generate_series(1, 600) g"
		want := n.Run("SET datapunk.disabled_optimizations = 'index-spool'; " + sql)
		n.Want("RESET datapunk.disabled_optimizations; "+sql, want)
		if plan := n.Run("EXPLAIN ANALYZE " + sql); !regexp.MustCompile(`Rows Removed by Filter: \d\d?\b`).MatchString(plan) {
			t.Error(plan)
		}
	}
}

// A hashed subplan is much slower once it spills, so it exceeds work_mem while memory is free.
func TestHashedSubplanUsesFreeMemory(t *testing.T) {
	n := nodetest.Start(t)
	n.Want(`SET work_mem = '64kB'; SET temp_file_limit = 0; CREATE TABLE item AS SELECT i, md5(i::text) s FROM generate_series(1, 5000) i;
		SELECT count(*) FROM item WHERE (nullif(i, 2), s) NOT IN (SELECT 2 * i, s FROM item)`, "4999")
}
