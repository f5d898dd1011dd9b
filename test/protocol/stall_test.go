package protocol

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// raw opens a connection of plain messages, to do what no driver does.
func raw(t *testing.T, url string, parameters map[string]string) (*pgproto3.Frontend, net.Conn) {
	t.Helper()
	c, err := pgconn.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := simulation.Network().Dial(t.Context(), net.JoinHostPort(c.Host, fmt.Sprint(int32(c.Port))))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	f := pgproto3.NewFrontend(conn, conn)
	all := map[string]string{"user": "postgres", "database": "postgres"}
	for name, value := range parameters {
		all[name] = value
	}
	f.Send(&pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersion30, Parameters: all})
	await(t, f)
	return f, conn
}

// await sends what there is and gives the messages up to ReadyForQuery, by the first letters of their types.
func await(t *testing.T, f *pgproto3.Frontend) (errors []string) {
	t.Helper()
	if err := f.Flush(); err != nil {
		t.Fatal(err)
	}
	for {
		m, err := f.Receive()
		if err != nil {
			t.Fatal(err)
		}
		switch m := m.(type) {
		case *pgproto3.ErrorResponse:
			errors = append(errors, m.Message)
		case *pgproto3.ReadyForQuery:
			return errors
		}
	}
}

// TestTerminateStalled terminates a session whose client does not read: its locks are free within a second.
func TestTerminateStalled(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testTerminateStalled)
}

func testTerminateStalled(t *testing.T) {
	url := servertest.Start(t)
	f, _ := raw(t, url, nil)
	f.Send(&pgproto3.Query{String: "begin"})
	await(t, f)
	f.Send(&pgproto3.Query{String: "select pg_advisory_lock(7)"})
	await(t, f)
	f.Send(&pgproto3.Query{String: "select repeat('x', 1000) from generate_series(1, 5000000)"})
	if err := f.Flush(); err != nil {
		t.Fatal(err)
	}
	other := servertest.ConnectRaw(t, url)
	time.Sleep(300 * time.Millisecond) // until the client's buffers are full
	servertest.Rows(t, other, "select pg_terminate_backend(pid) from pg_stat_activity where pid <> pg_backend_pid()")
	time.Sleep(time.Second)
	if synctest.Wait(); servertest.Rows(t, other, "select pg_try_advisory_lock(7)")[0] != "t" {
		t.Fatal("the lock is still held")
	}
}

// TestCopyErrorAtOnce expects the error of a COPY while the client still sends.
func TestCopyErrorAtOnce(t *testing.T) {
	f, conn := raw(t, servertest.Start(t), nil)
	f.Send(&pgproto3.Query{String: "create table ce (a int check (a < 9000))"})
	await(t, f)
	for _, c := range []struct {
		lines int
		wrong string
		after int // constraints are checked for many rows at once
	}{{1, "wrong\n", 0}, {5000, "wrong\n", 0}, {5000, "9000\n", 5000}} {
		f.Send(&pgproto3.Query{String: "copy ce from stdin"})
		for range c.lines {
			f.Send(&pgproto3.CopyData{Data: []byte("1\n")})
		}
		f.Send(&pgproto3.CopyData{Data: []byte(c.wrong)})
		for range c.after {
			f.Send(&pgproto3.CopyData{Data: []byte("1\n")})
		}
		if errors := await(t, f); len(errors) != 1 {
			t.Errorf("after %d lines: %q", c.lines, errors)
		}
		// A message that has begun is read to its end, whatever happened meanwhile.
		half := binary.BigEndian.AppendUint32([]byte{'d'}, 4+2)
		conn.Write(append(half, '1'))
		conn.Write([]byte{'\n'})
		f.Send(&pgproto3.CopyDone{})
		f.Send(&pgproto3.Query{String: "select 1"})
		if errors := await(t, f); errors != nil {
			t.Errorf("after the COPY: %q", errors)
		}
	}
}

// TestNamesEncoded asks in LATIN1 for names and messages with letters beyond ASCII.
func TestNamesEncoded(t *testing.T) {
	f, _ := raw(t, servertest.Start(t), map[string]string{"client_encoding": "LATIN1"})
	f.Send(&pgproto3.Query{String: "select * from \"t\xfcr\""})
	if errors := await(t, f); len(errors) != 1 || errors[0] != "relation \"t\xfcr\" does not exist" {
		t.Errorf("got %q", errors)
	}
	f.Send(&pgproto3.Query{String: "select 1 as gr\xf6\xdfe"})
	if err := f.Flush(); err != nil {
		t.Fatal(err)
	}
	m, err := f.Receive()
	if d, ok := m.(*pgproto3.RowDescription); !ok || string(d.Fields[0].Name) != "gr\xf6\xdfe" {
		t.Errorf("got %v, %v", m, err)
	}
}

// TestReserved lets the last connections to superusers alone.
func TestReserved(t *testing.T) {
	ctx := context.Background()
	url := servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"max_connections": "5", "superuser_reserved_connections": "2"}})
	boss := servertest.ConnectRaw(t, url)
	servertest.Rows(t, boss, "create role web login")
	web := strings.Replace(url, "postgres@", "web@", 1)
	for i := range 3 {
		c, err := pgconn.Connect(ctx, web)
		if i < 2 && err != nil || i == 2 && (err == nil || !strings.Contains(err.Error(), "reserved for non-replication superuser connections")) {
			t.Fatalf("connection %d: %v", i, err)
		}
		if err == nil {
			t.Cleanup(func() { c.Close(ctx) })
		}
	}
	servertest.ConnectRaw(t, url)
}
