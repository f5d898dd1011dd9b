package execution

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/server/servertest"
)

// TestRefresh has a materialized view refreshed beside readers.
func TestRefresh(t *testing.T) {
	ctx := context.Background()
	url := servertest.Start(t)
	a, b := servertest.Connect(t, url), servertest.Connect(t, url)
	sum := func(conn *pgx.Conn) (n int) {
		t.Helper()
		limited, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if err := conn.QueryRow(limited, "SELECT sum(k) FROM m WHERE id < 1000").Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	servertest.Exec(t, a, "CREATE TABLE t (id int, k int)", "INSERT INTO t SELECT g, 1 FROM generate_series(1, 100) g",
		"CREATE MATERIALIZED VIEW m AS SELECT * FROM t", "CREATE UNIQUE INDEX ON m (id)")

	// An old snapshot keeps the old rows.
	servertest.Exec(t, b, "BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT 1 FROM t LIMIT 1")
	servertest.Exec(t, a, "UPDATE t SET k = 2", "REFRESH MATERIALIZED VIEW m")
	if n := sum(b); n != 100 {
		t.Errorf("the old snapshot has %d, want 100", n)
	}
	servertest.Exec(t, b, "COMMIT")
	if n := sum(b); n != 200 {
		t.Errorf("a new one has %d, want 200", n)
	}

	// CONCURRENTLY does not stop readers, who see the new rows when they are committed.
	servertest.Exec(t, a, "UPDATE t SET k = 3 WHERE id > 50", "INSERT INTO t VALUES (101, 50)", "BEGIN", "REFRESH MATERIALIZED VIEW CONCURRENTLY m")
	if n := sum(b); n != 200 {
		t.Errorf("beside the refresh there is %d, want 200", n)
	}
	servertest.Exec(t, a, "COMMIT")
	if n := sum(b); n != 300 {
		t.Errorf("after it there is %d, want 300", n)
	}
}
