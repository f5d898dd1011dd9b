package transactions

import (
	"context"
	"testing"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/server/servertest"
)

// TestSerializable plays two sessions' steps; one of the last must fail where no order of the
// transactions one after the other gives what they read.
func TestSerializable(t *testing.T) {
	ctx := context.Background()
	url := servertest.Start(t)
	a, b := servertest.Connect(t, url), servertest.Connect(t, url)
	for _, c := range []struct {
		name         string
		first, later []string // a's and b's, before either commits
		fails        bool     // b's commit
	}{
		{"each moves what the other counts", []string{"SELECT count(*) FROM s WHERE v = 0", "UPDATE s SET v = 1 WHERE k = 1"},
			[]string{"SELECT count(*) FROM s WHERE v = 1", "UPDATE s SET v = 0 WHERE k = 2"}, true},
		{"a row that was not there", []string{"SELECT * FROM s WHERE k = 7", "INSERT INTO s VALUES (8, 0)"},
			[]string{"SELECT * FROM s WHERE k = 8", "INSERT INTO s VALUES (7, 0)"}, true},
		{"a range of an index", []string{"SELECT * FROM s WHERE w BETWEEN 10 AND 20", "INSERT INTO s VALUES (9, 0, 35)"},
			[]string{"SELECT * FROM s WHERE w BETWEEN 30 AND 40", "INSERT INTO s VALUES (10, 0, 15)"}, true},
		{"one reads, one writes", []string{"SELECT * FROM s"}, []string{"UPDATE s SET v = 5 WHERE k = 1"}, false},
		{"other rows", []string{"SELECT v FROM s WHERE k = 1", "UPDATE s SET v = 6 WHERE k = 1"},
			[]string{"SELECT v FROM s WHERE k = 2", "UPDATE s SET v = 6 WHERE k = 2"}, false},
	} {
		servertest.Exec(t, a, "DROP TABLE IF EXISTS s", "CREATE TABLE s (k int PRIMARY KEY, v int, w int)", "CREATE INDEX ON s (w)", "INSERT INTO s VALUES (1, 0, 1), (2, 1, 2)")
		servertest.Exec(t, a, "BEGIN ISOLATION LEVEL SERIALIZABLE", "SET LOCAL enable_seqscan = off")
		servertest.Exec(t, b, "BEGIN ISOLATION LEVEL SERIALIZABLE", "SET LOCAL enable_seqscan = off")
		servertest.Exec(t, a, c.first...)
		servertest.Exec(t, b, c.later...)
		servertest.Exec(t, a, "COMMIT")
		err := write(ctx, b.PgConn(), "COMMIT")
		if c.fails != (servertest.SQLState(err) == string(pgerr.TRSerializationFailure)) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// TestFailedLetsGo: a transaction that has failed holds no lock, though its client has not
// said ROLLBACK.
func TestFailedLetsGo(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	url := servertest.Start(t)
	a, b := servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "CREATE TABLE f (k int PRIMARY KEY, v int)", "INSERT INTO f VALUES (1, 0), (2, 0)")
	servertest.Exec(t, a, "BEGIN", "UPDATE f SET v = 1 WHERE k = 1")
	if _, err := a.Exec(ctx, "SELECT 1 / 0"); err == nil {
		t.Fatal("1 / 0 is no error")
	}
	if _, err := b.Exec(ctx, "UPDATE f SET v = 2 WHERE k = 1"); err != nil {
		t.Fatal(err)
	}
	servertest.Exec(t, a, "ROLLBACK", "BEGIN", "UPDATE f SET v = 3 WHERE k = 1", "SAVEPOINT s", "UPDATE f SET v = 3 WHERE k = 2")
	if _, err := a.Exec(ctx, "SELECT 1 / 0"); err == nil {
		t.Fatal("1 / 0 is no error")
	}
	if _, err := b.Exec(ctx, "UPDATE f SET v = 4 WHERE k = 2"); err != nil {
		t.Fatal(err)
	}
	servertest.Exec(t, a, "ROLLBACK TO s", "COMMIT")
	var sum int
	if err := b.QueryRow(ctx, "SELECT sum(v) FROM f").Scan(&sum); err != nil || sum != 7 {
		t.Fatal(sum, err)
	}
}
