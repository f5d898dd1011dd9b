package sessions

import (
	"context"
	"io"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/servertest"
)

// TestAlterSystem changes a setting for all sessions: for those that run once the file is read again, but for who has set it
// himself, and for the next start.
func TestAlterSystem(t *testing.T) {
	ctx := context.Background()
	o := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: io.Discard, Settings: map[string]string{"statement_timeout": "70000"}}
	n, err := node.Start(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	connect := func(url string) *pgx.Conn {
		t.Helper()
		c, err := pgx.Connect(ctx, url)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	show := func(c *pgx.Conn, name, want string) {
		t.Helper()
		var got string
		if err := c.QueryRow(ctx, "SHOW "+name).Scan(&got); err != nil || got != want {
			t.Errorf("%s is %q (%v), want %q", name, got, err, want)
		}
	}
	run := func(c *pgx.Conn, sql string) {
		t.Helper()
		if _, err := c.Exec(ctx, sql); err != nil {
			t.Fatal(sql, err)
		}
	}
	a, b := connect(servertest.URL(n)), connect(servertest.URL(n))
	run(b, "SET work_mem = '4MB'") // which it is already
	run(a, "ALTER SYSTEM SET work_mem = '8MB'")
	run(a, "ALTER SYSTEM SET max_wal_senders = 77")
	run(a, "ALTER SYSTEM SET statement_timeout = 5")
	show(a, "work_mem", "4MB")
	run(a, "SELECT pg_reload_conf()")
	show(a, "work_mem", "8MB")
	show(b, "work_mem", "4MB")
	run(b, "RESET work_mem")
	show(b, "work_mem", "8MB")
	show(a, "max_wal_senders", "10")
	show(a, "statement_timeout", "70s") // that of the start counts more
	var waits bool
	if err := a.QueryRow(ctx, "SELECT pending_restart FROM pg_settings WHERE name = 'max_wal_senders'").Scan(&waits); err != nil || !waits {
		t.Errorf("max_wal_senders waits for a start: %t, %v", waits, err)
	}
	a.Close(ctx)
	b.Close(ctx)
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	c := connect(servertest.StartWith(t, o))
	defer c.Close(ctx)
	show(c, "work_mem", "8MB")
	show(c, "max_wal_senders", "77")
	run(c, "ALTER SYSTEM RESET ALL")
	run(c, "SELECT pg_reload_conf()")
	show(c, "work_mem", "4MB")
	show(c, "max_wal_senders", "77")
}
