package protocol

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestCopyTerminated ends a session that waits for the lines of a COPY: its client hears why.
func TestCopyTerminated(t *testing.T) {
	testsize.Slow(t)
	url := servertest.Start(t)
	err := copyTerminated(t, url)
	for range 3 { // a client that still sends may find the connection reset before it reads why, as with PostgreSQL
		if errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) {
			err = copyTerminated(t, url)
		}
	}
	var e *pgconn.PgError
	if !errors.As(err, &e) || e.Code != "57P01" {
		t.Fatalf("the COPY ended with %v", err)
	}
}

// copyTerminated gives the error of a COPY whose session is terminated.
func copyTerminated(t *testing.T, url string) error {
	ctx := t.Context()
	var conns [2]*pgconn.PgConn
	for i := range conns {
		c, err := pgconn.Connect(ctx, url)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close(context.Background())
		conns[i] = c
	}
	if _, err := conns[0].Exec(ctx, "CREATE TABLE IF NOT EXISTS copied (a int)").ReadAll(); err != nil {
		t.Fatal(err)
	}
	lines, client := io.Pipe()
	ended := make(chan error)
	go func() {
		_, err := conns[0].CopyFrom(ctx, lines, "COPY copied FROM STDIN")
		ended <- err
	}()
	for i := range 100_000 { // more than one batch, so that lines are read ahead
		fmt.Fprintln(client, i)
	}
	if _, err := conns[1].Exec(ctx, fmt.Sprintf("SELECT pg_terminate_backend(%d)", conns[0].PID())).ReadAll(); err != nil {
		t.Fatal(err)
	}
	client.CloseWithError(errors.New("no more")) // CopyFrom waits for it
	return <-ended
}

// TestCopyHeader: FORCE_QUOTE is for values, and names are quoted only where they must be.
func TestCopyHeader(t *testing.T) {
	conn := servertest.Connect(t, servertest.Start(t)).PgConn()
	for query, want := range map[string]string{
		`SELECT 1 AS "a;b", 2 AS "NN", 3 AS plain`: "\"a;b\";\"NN\";plain\n\"1\";\"2\";\"3\"\n",
		`SELECT 3 AS "\."`:                         "\"\\.\"\n\"3\"\n",
	} {
		var out bytes.Buffer
		if _, err := conn.CopyTo(context.Background(), &out, "COPY ("+query+") TO STDOUT (FORMAT csv, HEADER, DELIMITER ';', NULL 'NN', FORCE_QUOTE *)"); err != nil {
			t.Fatal(err)
		}
		if out.String() != want {
			t.Errorf("%s: %q, want %q", query, out.String(), want)
		}
	}
}
