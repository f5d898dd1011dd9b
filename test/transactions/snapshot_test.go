package transactions

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestOlderSnapshot has tables changed beside a transaction whose snapshot is older: it
// reads what PostgreSQL lets it read, by no index that lacks old versions of rows.
func TestOlderSnapshot(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	url := servertest.Start(t)
	a, b := servertest.Connect(t, url), servertest.Connect(t, url)
	all := []string{"5", "5", "1000"}
	none := []string{"", "", "0"}
	for _, c := range []struct {
		change string
		want   []string
		write  string // refused: the rows are no more where the snapshot sees them
	}{
		{"CREATE INDEX ON t (k)", all, ""},
		{"ALTER TABLE t ADD PRIMARY KEY (id)", all, "UPDATE t SET k = 0 WHERE id = 800"},
		{"ALTER TABLE t ADD PRIMARY KEY (id); ALTER TABLE t ADD z int DEFAULT 1; ALTER TABLE t DROP CONSTRAINT t_pkey", all, "SELECT * FROM t FOR UPDATE"},
		{"ALTER TABLE t ALTER k TYPE bigint", none, ""},
		{"ALTER TABLE t ADD PRIMARY KEY (id); TRUNCATE t", none, ""},
	} {
		servertest.Exec(t, a, "DROP TABLE IF EXISTS t", "CREATE TABLE t (id int NOT NULL, k int)", "INSERT INTO t SELECT g, g FROM generate_series(1, 1000) g",
			"BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT 1", "SET LOCAL enable_seqscan = off")
		servertest.Exec(t, b, "UPDATE t SET k = -k WHERE id <= 500", "DELETE FROM t WHERE id > 900", c.change)
		for i, sql := range []string{"SELECT id FROM t WHERE k = 5", "SELECT k FROM t WHERE id = 5", "SELECT count(*) FROM t"} {
			for range 2 { // made, and kept
				got := ""
				r := a.PgConn().ExecParams(ctx, sql, nil, nil, nil, nil).Read()
				if r.Err != nil {
					t.Fatal(r.Err)
				}
				if len(r.Rows) == 1 {
					got = string(r.Rows[0][0])
				}
				if got != c.want[i] {
					t.Errorf("after %s, %s gave %q", c.change, sql, got)
				}
			}
		}
		if c.write != "" {
			if err := write(ctx, a.PgConn(), c.write); servertest.SQLState(err) != string(pgerr.TRSerializationFailure) {
				t.Errorf("after %s, %s: %v", c.change, c.write, err)
			}
		}
		servertest.Exec(t, a, "ROLLBACK", "SELECT k FROM t WHERE id = 5")
	}

	// A transaction that makes the index itself.
	servertest.Exec(t, a, "DROP TABLE IF EXISTS t", "CREATE TABLE t (id int, k int)", "INSERT INTO t SELECT g, g FROM generate_series(1, 1000) g",
		"BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT 1", "SET LOCAL enable_seqscan = off")
	servertest.Exec(t, b, "UPDATE t SET k = -k")
	servertest.Exec(t, a, "CREATE INDEX ON t (k)")
	var id int
	if err := a.QueryRow(ctx, "SELECT id FROM t WHERE k = 5").Scan(&id); err != nil {
		t.Error(err)
	}
}

func write(ctx context.Context, conn *pgconn.PgConn, sql string) error {
	_, err := conn.Exec(ctx, sql).ReadAll()
	return err
}
