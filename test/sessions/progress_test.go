package sessions

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestProgress compares pg_current_snapshot and pg_xact_status with what other transactions did,
// and with the rows that are seen of them, also of prepared ones after a restart.
func TestProgress(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	options := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"max_prepared_transactions": "2"}}
	n, err := node.Start(ctx, options)
	if err != nil {
		t.Fatal(err)
	}
	url := servertest.URL(n)
	a, b, c := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	ask := func(conn *pgx.Conn, sql string, args ...any) (out string) {
		t.Helper()
		if err := conn.QueryRow(ctx, sql, args...).Scan(&out); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		return out
	}
	servertest.Exec(t, a, "CREATE TABLE t (id xid8 DEFAULT pg_current_xact_id())")
	begin := func(conn *pgx.Conn) string {
		servertest.Exec(t, conn, "BEGIN", "INSERT INTO t DEFAULT VALUES")
		return ask(conn, "SELECT pg_current_xact_id()::text")
	}
	// is tells of a transaction whether it is over in the snapshot, running there, seen by its row,
	// and how it ended.
	is := func(conn *pgx.Conn, xid, want string) {
		t.Helper()
		got := ask(conn, `SELECT concat_ws(' ', pg_visible_in_snapshot(x, s), x IN (SELECT pg_snapshot_xip(s)), x IN (SELECT id FROM t), pg_xact_status(x))
			FROM (SELECT $1::text::xid8, pg_current_snapshot()) AS f (x, s)`, xid)
		if got != want {
			t.Errorf("transaction %s: %s instead of %s", xid, got, want)
		}
	}
	first, second := begin(a), begin(b)
	servertest.Exec(t, b, "COMMIT")
	is(c, first, "f t f in progress")
	is(c, second, "t f t committed")

	servertest.Exec(t, c, "BEGIN ISOLATION LEVEL REPEATABLE READ")
	kept := ask(c, "SELECT pg_current_snapshot()::text")
	third := begin(b)
	servertest.Exec(t, b, "COMMIT")
	servertest.Exec(t, a, "COMMIT")
	is(c, first, "f t f committed")
	is(c, second, "t f t committed")
	is(c, third, "f f f committed")
	if now := ask(c, "SELECT pg_current_snapshot()::text"); now != kept {
		t.Errorf("the snapshot %s became %s", kept, now)
	}
	servertest.Exec(t, c, "COMMIT")
	is(c, first, "t f t committed")
	is(c, third, "t f t committed")

	fourth := begin(a)
	servertest.Exec(t, a, "ROLLBACK")
	is(c, fourth, "t f f aborted")

	fifth := begin(a)
	servertest.Exec(t, a, "PREPARE TRANSACTION 'fifth'")
	sixth := begin(a)
	servertest.Exec(t, a, "PREPARE TRANSACTION 'sixth'")
	for _, conn := range []*pgx.Conn{a, b, c} {
		conn.Close(ctx)
	}
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	url = servertest.StartWith(t, options)
	a, c = servertest.Connect(t, url), servertest.Connect(t, url)
	is(c, first, "t f t committed")
	is(c, fourth, "t f f aborted")
	servertest.Exec(t, c, "BEGIN ISOLATION LEVEL REPEATABLE READ")
	is(c, fifth, "f t f in progress")
	servertest.Exec(t, a, "COMMIT PREPARED 'fifth'", "ROLLBACK PREPARED 'sixth'")
	is(c, fifth, "f t f committed")
	servertest.Exec(t, c, "COMMIT")
	is(c, fifth, "t f t committed")
	is(c, sixth, "t f f aborted")
}

func TestTransactionStatusSurvivesRestart(t *testing.T) {
	n := nodetest.Start(t)
	n.Run("CREATE TABLE payment (n int)")
	want := map[string]string{}
	for range 2 {
		for end, status := range map[string]string{"INSERT INTO payment VALUES (1); COMMIT": "committed", "COMMIT": "committed",
			"INSERT INTO payment VALUES (1); ROLLBACK": "aborted"} {
			want[n.Run("BEGIN; SELECT pg_current_xact_id()")] = status
			n.Run(end)
		}
		n.Restart()
		for xid, status := range want {
			n.Want("SELECT pg_xact_status('"+xid+"')", status)
		}
	}
}
