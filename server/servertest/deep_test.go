package servertest

import (
	"fmt"
	"strings"
	"testing"

	"datapunk/internal/pgerr"
)

// TestDeepTogether: texts that are each within the limits are too deep one within the other. The statement fails, and the node lives.
func TestDeepTogether(t *testing.T) {
	conn := connect(t, Start(t))
	blocks := func(n int, inner string) string {
		return strings.Repeat("BEGIN ", n) + inner + strings.Repeat(" END;", n)
	}
	refused(t, conn, pgerr.StatementTooComplex, "DO $$"+blocks(100_000, "")+"$$")
	for _, body := range []string{
		"plpgsql AS $$" + blocks(3000, "RETURN f(n + 1);") + "$$",
		"plpgsql AS $$" + blocks(1, "RETURN "+strings.Repeat("(SELECT ", 500)+"f(n + 1)"+strings.Repeat(")", 500)+";") + "$$",
		"sql AS $$SELECT f(n + 1)" + strings.Repeat(" + n", 7000) + "$$",
	} {
		run(t, conn, "CREATE OR REPLACE FUNCTION f(n int) RETURNS int LANGUAGE "+body)
		refused(t, conn, pgerr.StatementTooComplex, "SELECT f(1)")
	}
}

// TestDoublingChain: each query of a WITH names the column of the one before it twice. Written out, that would never end.
func TestDoublingChain(t *testing.T) {
	conn := connect(t, Start(t))
	const levels = 60
	for _, step := range []string{"SELECT a + a AS a FROM c%d", "SELECT a + a AS a FROM c%d GROUP BY 1", "SELECT a + a AS a FROM c%d UNION ALL SELECT -1"} {
		sql := "WITH c0 AS (SELECT g::int8 AS a FROM generate_series(0, 1) g)"
		for i := range levels {
			sql += fmt.Sprintf(", c%d AS ("+step+")", i+1, i)
		}
		if got, want := column(t, conn, fmt.Sprintf("%s SELECT a FROM c%d WHERE a > 0", sql, levels)), fmt.Sprint(int64(1)<<levels); got != want {
			t.Errorf("%s: %s, not %s", step, got, want)
		}
	}
}
