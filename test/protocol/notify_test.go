package protocol

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// hears checks what a connection is told, while it waits, in this order.
func hears(t *testing.T, conn *pgx.Conn, want ...string) {
	t.Helper()
	for _, w := range want {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		n, err := conn.WaitForNotification(ctx)
		cancel()
		if err != nil {
			t.Fatalf("%v, want %s", err, w)
		}
		if got := n.Channel + " " + n.Payload; got != w {
			t.Fatalf("heard %q, want %q", got, w)
		}
	}
}

// TestAfterNotification: a session that has heard one while it waited is answered later on, and its idle time runs out as before.
func TestAfterNotification(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testAfterNotification)
}

func testAfterNotification(t *testing.T) {
	url := servertest.Start(t)
	a, idle, b := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "LISTEN x")
	servertest.Exec(t, idle, "LISTEN x", "SET idle_session_timeout = '2s'")
	time.Sleep(50 * time.Millisecond) // so that both wait already
	servertest.Exec(t, b, "NOTIFY x, '1'")
	hears(t, a, "x 1")
	hears(t, idle, "x 1")
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if _, err := idle.WaitForNotification(ctx); !strings.Contains(fmt.Sprint(err), "idle-session timeout") {
		t.Errorf("the idle session: %v", err)
	}
	servertest.Exec(t, a, "SELECT 1")
}

// TestNotify has notifications go from session to session, one of them idle or within
// a transaction.
func TestNotify(t *testing.T) {
	ctx := context.Background()
	url := servertest.Start(t)
	a, b, c := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	servertest.Exec(t, a, "LISTEN x", "LISTEN y")
	servertest.Exec(t, b, "LISTEN x")

	heard := make(chan struct{})
	go func() {
		defer close(heard)
		hears(t, a, "x 1", "y 2", "x 3")
	}()
	time.Sleep(20 * time.Millisecond) // so that it waits already
	servertest.Exec(t, c, "NOTIFY x, '1'", "BEGIN", "NOTIFY x, 'never'", "ROLLBACK",
		"BEGIN", "NOTIFY y, '2'", "SAVEPOINT s", "NOTIFY x, 'nor this'", "ROLLBACK TO s", "NOTIFY x, '3'", "NOTIFY y, '2'", "COMMIT")
	<-heard
	hears(t, b, "x 1", "x 3")

	// Within a transaction nothing comes; then what is listened to still.
	servertest.Exec(t, a, "BEGIN", "UNLISTEN y")
	servertest.Exec(t, c, "NOTIFY y", "NOTIFY x, '4'")
	servertest.Exec(t, a, "COMMIT")
	hears(t, a, "x 4")
	hears(t, b, "x 4")

	// Many writers: each transaction's notifications stay in order, and its rows are there
	// when they come.
	servertest.Exec(t, c, "CREATE TABLE t (k int)")
	const writers, each = 4, 50
	var wait sync.WaitGroup
	defer wait.Wait()
	for w := range writers {
		conn := servertest.Connect(t, url)
		wait.Go(func() {
			for i := range each {
				if _, err := conn.Exec(ctx, fmt.Sprintf("INSERT INTO t VALUES (%d); NOTIFY x, '%d %d'", w*1000+i, w, i)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	next := [writers]int{}
	for range writers * each {
		limited, cancel := context.WithTimeout(ctx, 10*time.Second)
		n, err := a.WaitForNotification(limited)
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		var w, i, k int
		if fmt.Sscan(n.Payload, &w, &i); next[w] != i {
			t.Fatalf("writer %d: %d came, want %d", w, i, next[w])
		}
		next[w]++
		if err := a.QueryRow(ctx, "SELECT k FROM t WHERE k = $1", w*1000+i).Scan(&k); err != nil {
			t.Fatal(err)
		}
	}
}
