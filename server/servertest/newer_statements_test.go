package servertest

import (
	"context"
	"testing"
	"time"
)

func TestTransactionTimeout(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	url := Start(t)
	busy, idle, ended := connect(t, url), connect(t, url), connect(t, url)
	run(t, ended, "BEGIN; SET LOCAL transaction_timeout = 500; COMMIT")
	run(t, idle, "BEGIN; SET transaction_timeout = 500")
	run(t, busy, "SET transaction_timeout = 600")
	if _, err := busy.Exec(ctx, "SELECT pg_sleep(30)"); code(err) != "25P04" {
		t.Errorf("running statement: %v", err)
	}
	if _, err := idle.WaitForNotification(ctx); code(err) != "25P04" {
		t.Errorf("idle transaction: %v", err)
	}
	run(t, ended, "SELECT 1")
}

// A concurrent update breaks the match of row 1 and changes the unmatched row 2, and a concurrent delete removes row 3.
func TestMergeBySourceRecheck(t *testing.T) {
	ctx, url := t.Context(), Start(t)
	a, b := connect(t, url), connect(t, url)
	run(t, a, "CREATE TABLE t AS SELECT generate_series(1, 3) id", "BEGIN", "DELETE FROM t WHERE id = 3", "UPDATE t SET id = id * 10")
	var got string
	done := make(chan error, 1)
	go func() {
		done <- b.QueryRow(ctx, `WITH m AS (MERGE INTO t USING (VALUES (1)) s(id) ON t.id = s.id
			WHEN MATCHED THEN UPDATE SET id = 0 WHEN NOT MATCHED BY SOURCE THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (s.id)
			RETURNING merge_action() a, t.id) SELECT string_agg(a || id, ' ' ORDER BY id) FROM m`).Scan(&got)
	}()
	for waiting := false; !waiting && len(done) == 0; time.Sleep(time.Millisecond) {
		if err := a.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted)").Scan(&waiting); err != nil {
			t.Fatal(err)
		}
	}
	run(t, a, "COMMIT")
	if err := <-done; err != nil || got != "INSERT1 DELETE10 DELETE20" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestNewerOptionsRefused(t *testing.T) {
	conn := connect(t, Start(t))
	run(t, conn, "CREATE ROLE a", "CREATE ROLE b", "CREATE TABLE t (n int, g int GENERATED ALWAYS AS (n) STORED)")
	for _, sql := range []string{
		"GRANT a TO b WITH INHERIT FALSE",
		"GRANT a TO b WITH SET FALSE",
		"REVOKE INHERIT OPTION FOR a FROM b",
		"REVOKE SET OPTION FOR a FROM b",
		"EXPLAIN (MEMORY) SELECT",
		"ALTER TABLE t ALTER g SET EXPRESSION AS (n + 1), ALTER g TYPE bigint",
	} {
		if _, err := conn.Exec(t.Context(), sql); code(err) != "0A000" {
			t.Errorf("%s: %v", sql, err)
		}
	}
}
