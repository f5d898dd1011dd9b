package sessions

import (
	"fmt"
	"strings"
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestDeepTogether: texts that are each within the limits are too deep one within the other. The statement fails, and the node lives.
func TestDeepTogether(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	blocks := func(n int, inner string) string {
		return strings.Repeat("BEGIN ", n) + inner + strings.Repeat(" END;", n)
	}
	servertest.WantError(t, conn, pgerr.StatementTooComplex, "DO $$"+blocks(100_000, "")+"$$")
	for _, body := range []string{
		"plpgsql AS $$" + blocks(3000, "RETURN f(n + 1);") + "$$",
		"plpgsql AS $$" + blocks(1, "RETURN "+strings.Repeat("(SELECT ", 500)+"f(n + 1)"+strings.Repeat(")", 500)+";") + "$$",
		"sql AS $$SELECT f(n + 1)" + strings.Repeat(" + n", 7000) + "$$",
	} {
		servertest.Exec(t, conn, "CREATE OR REPLACE FUNCTION f(n int) RETURNS int LANGUAGE "+body)
		servertest.WantError(t, conn, pgerr.StatementTooComplex, "SELECT f(1)")
	}
}

// TestDoublingChain: each query of a WITH names the column of the one before it twice. Written out, that would never end.
func TestDoublingChain(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	const levels = 60
	for _, step := range []string{"SELECT a + a AS a FROM c%d", "SELECT a + a AS a FROM c%d GROUP BY 1", "SELECT a + a AS a FROM c%d UNION ALL SELECT -1"} {
		sql := "WITH c0 AS (SELECT g::int8 AS a FROM generate_series(0, 1) g)"
		for i := range levels {
			sql += fmt.Sprintf(", c%d AS ("+step+")", i+1, i)
		}
		if got, want := servertest.Column(t, conn, fmt.Sprintf("%s SELECT a FROM c%d WHERE a > 0", sql, levels)), fmt.Sprint(int64(1)<<levels); got != want {
			t.Errorf("%s: %s, not %s", step, got, want)
		}
	}
}

// TestLongLists: lists that nothing bounds are answered or refused. Comparing each item with all others would take minutes.
func TestLongLists(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	list := func(n int, item string) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, item, i)
		}
		return b.String()
	}
	servertest.Exec(t, conn, "CREATE TABLE t (a int, b int) PARTITION BY LIST (a)", "CREATE TABLE u (a int, b int)", "SET statement_timeout = '1min'")
	servertest.WantError(t, conn, pgerr.TooManyColumns, "CREATE TABLE wide ("+list(30_000, "c%d int, ")+"z int)")
	servertest.WantError(t, conn, pgerr.TooManyColumns, "CREATE TYPE wide AS ("+list(30_000, "c%d int, ")+"z int)")
	servertest.WantError(t, conn, pgerr.TooManyColumns, "SELECT a FROM u ORDER BY "+list(4000, "a + %d, ")+"b")
	servertest.Exec(t, conn, "CREATE TABLE part PARTITION OF t FOR VALUES IN ("+list(50_000, "%d, ")+"7, NULL, NULL)",
		"CREATE INDEX ON u ("+strings.Repeat("a, ", 1000)+"b)",
		"SELECT b FROM u WHERE "+list(5000, "a = %d AND ")+"true ORDER BY b",
		"SELECT (SELECT max(b) FROM t WHERE t.a = u.a)"+list(5000, " + %d")+" FROM u GROUP BY (SELECT max(b) FROM t WHERE t.a = u.a)")
}
