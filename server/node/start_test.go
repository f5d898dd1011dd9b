package node

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/config"
)

// TestStarting: until its directory is open a node answers 57P03, and clients that
// asked for TLS wait; then both get in.
func TestStarting(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	o := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0"}
	n := newNode(ctx, o)
	configuration, addresses, err := configure(o, n.shared)
	if err != nil {
		t.Fatal(err)
	}
	n.configuration, n.options = configuration, o
	if err := n.configureLogAndClients(config.Options{Log: io.Discard}); err != nil {
		t.Fatal(err)
	}
	if err := n.listen(o, addresses); err != nil {
		t.Fatal(err)
	}
	n.accept()
	url := "postgres://postgres@" + n.Addr() + "/postgres?sslmode="
	var e *pgconn.PgError
	if _, err := pgx.Connect(ctx, url+"disable"); !errors.As(err, &e) || e.Code != "57P03" || e.Severity != "FATAL" {
		t.Fatalf("a node that is starting answered %v", err)
	}
	secured := make(chan error)
	go func() {
		conn, err := pgx.Connect(ctx, url+"require")
		if err == nil {
			conn.Close(ctx)
		}
		secured <- err
	}()
	if err := n.open(ctx); err != nil {
		t.Fatal(err)
	}
	close(n.opened)
	if err := <-secured; err != nil {
		t.Error(err)
	}
	conn, err := pgx.Connect(ctx, url+"disable")
	if err != nil {
		t.Fatal(err)
	}
	conn.Close(ctx)
	if err := n.Stop(); err != nil {
		t.Error(err)
	}
}
