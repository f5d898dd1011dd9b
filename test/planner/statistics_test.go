package planner

import (
	"context"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestExtendedStatistics checks estimates about columns that go together, with and without
// statistics about that. The numbers are PostgreSQL's.
func TestExtendedStatistics(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	rows := regexp.MustCompile(`rows=(\d+)`)
	expect := func(sql string, want int) {
		t.Helper()
		var first string
		if err := conn.QueryRow(context.Background(), "EXPLAIN "+sql).Scan(&first); err != nil {
			t.Fatal(err)
		}
		if m := rows.FindStringSubmatch(first); m == nil || m[1] != strconv.Itoa(want) {
			t.Errorf("%s: %s, want %d rows", sql, first, want)
		}
	}
	servertest.Exec(t, conn, "CREATE TABLE t (a int, b int, c int, d text)", "INSERT INTO t SELECT i%10, i%10, i%20, (i%7)::text FROM generate_series(1, 10000) i", "ANALYZE t")
	expect("SELECT * FROM t WHERE a = 1 AND b = 1", 100)
	expect("SELECT a, b, count(*) FROM t GROUP BY a, b", 100)

	servertest.Exec(t, conn, "CREATE STATISTICS s (dependencies) ON a, b FROM t", "ANALYZE t")
	expect("SELECT * FROM t WHERE a = 1 AND b = 1", 1000)
	expect("SELECT * FROM t WHERE a = 1 AND b = 2", 1000)

	servertest.Exec(t, conn, "CREATE STATISTICS s2 ON a, b FROM t", "ANALYZE t")
	expect("SELECT * FROM t WHERE a = 1 AND b = 2", 1)
	expect("SELECT * FROM t WHERE a < 3 AND b < 3", 3000)
	expect("SELECT * FROM t WHERE a = 1 AND b = 1 AND d = '3'", 143)
	expect("SELECT a, b, count(*) FROM t GROUP BY a, b", 10)
	expect("SELECT a, b, d, count(*) FROM t GROUP BY a, b, d", 70)

	servertest.Exec(t, conn, "DROP STATISTICS s, s2")
	expect("SELECT * FROM t WHERE a = 1 AND b = 1", 100)
}

// TestAnalyzedWithLoad: a table that is filled and analyzed in one transaction has as many rows afterwards as were put there.
func TestAnalyzedWithLoad(t *testing.T) {
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "BEGIN", "CREATE TABLE t (a int)", "INSERT INTO t SELECT generate_series(1, 1000)", "ANALYZE t", "INSERT INTO t VALUES (0)", "COMMIT")
	var line string
	if err := conn.QueryRow(context.Background(), "EXPLAIN SELECT * FROM t").Scan(&line); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(line, "rows=1001 ") {
		t.Errorf("%s, want 1001 rows", line)
	}
}

// TestTriedEstimates: the estimates of functions of one column, and of IN with a short subquery, are near what is counted.
func TestTriedEstimates(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TABLE t (id int PRIMARY KEY, phone varchar(15), state text, day date)",
		"INSERT INTO t SELECT g, 10 + g % 20 || '-' || g, (ARRAY['Open', 'open', 'Done', NULL])[g % 4 + 1], date '2020-01-01' + g / 10 FROM generate_series(1, 20000) g",
		"CREATE TABLE few AS SELECT generate_series(1, 20) AS id", "ANALYZE")
	rows := regexp.MustCompile(`rows=(\d+).* rows=(\d+)`)
	for _, sql := range []string{
		"SELECT FROM t WHERE lower(state) = 'open'",
		"SELECT FROM t WHERE 'DONE' <> upper(state)",
		"SELECT FROM t WHERE substring(phone FROM 1 FOR 2) IN ('13', '21', '23', '29')",
		"SELECT FROM t WHERE left(phone, 2) NOT IN ('13', '21', '23', '29')",
		"SELECT FROM t WHERE extract(year FROM day) = 2022",
		"SELECT FROM t WHERE 2024 < extract(year FROM day)",
		"SELECT FROM t GROUP BY left(phone, 2)",
		"SELECT FROM t GROUP BY left(phone, 12)",
		"SELECT FROM t WHERE id NOT IN (SELECT id FROM few)",
	} {
		var first string
		if err := conn.QueryRow(t.Context(), "EXPLAIN ANALYZE "+sql).Scan(&first); err != nil {
			t.Fatal(err)
		}
		m := rows.FindStringSubmatch(first)
		thought, _ := strconv.ParseFloat(m[1], 64)
		if found, _ := strconv.ParseFloat(m[2], 64); thought < 0.8*found || thought > 1.2*found {
			t.Errorf("%s: %s", sql, first)
		}
	}
	// A function that fails on the statistics' values fails only for a row that comes to it.
	servertest.Exec(t, conn, "SELECT FROM t WHERE id < 0 AND substr(phone, 1, -1) = '1'")
}

func TestTwoListsForOneColumn(t *testing.T) {
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run("CREATE TABLE t AS SELECT g % 50 AS a, g / 100 AS b FROM generate_series(0, 4999) g; ANALYZE t")
	wantPattern(t, c.Run("EXPLAIN SELECT * FROM t WHERE a IN (1, 2, 3, 4) AND (a = 1 OR a = 2)"), ` rows=(19\d|200) `)
	wantPattern(t, c.Run("EXPLAIN SELECT * FROM t WHERE a IN (1, 2, 3, 4) AND (b = 1 OR b = 2)"), ` rows=16 `)
}
