package node_test

import (
	"context"
	"crypto/tls"
	"net"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// heldConn collects what is written while held is not nil.
type heldConn struct {
	net.Conn
	held []byte
}

func (c *heldConn) Write(p []byte) (int, error) {
	if c.held == nil {
		return c.Conn.Write(p)
	}
	c.held = append(c.held, p...)
	return len(p), nil
}

// TestDisconnect checks that a close cancels a running write, unless a Terminate precedes it, in whichever buffer that waits.
func TestDisconnect(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE t (a text DEFAULT current_setting('application_name'), b text);
		CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END';
		CREATE TRIGGER wait AFTER INSERT ON t EXECUTE FUNCTION wait();
		SELECT pg_advisory_lock(1)`)
	insert, terminate := &pgproto3.Query{String: "INSERT INTO t DEFAULT VALUES"}, &pgproto3.Terminate{}
	type messages = []pgproto3.FrontendMessage
	for _, c := range []struct {
		name          string
		before, after messages // the write begins to wait
	}{
		{"kept:pipelined", messages{insert, terminate}, nil},
		{"kept:copy", messages{&pgproto3.Query{String: "COPY t (b) FROM STDIN"}, &pgproto3.CopyData{Data: []byte("b\n")}, &pgproto3.CopyDone{}, terminate}, nil},
		{"kept:later", messages{insert}, messages{terminate}},
		{"lost:simple", messages{insert}, nil},
		{"lost:extended", messages{&pgproto3.Parse{Query: insert.String}, &pgproto3.Bind{}, &pgproto3.Execute{}, &pgproto3.Sync{}}, nil},
	} {
		for _, secure := range []bool{false, true} {
			name := c.name
			options, err := nodetest.ParseConfig(n.URL("postgres", "postgres"))
			nodetest.Must(t, err)
			if secure {
				name, options.TLSConfig = name+":tls", &tls.Config{InsecureSkipVerify: true}
			}
			options.RuntimeParams["application_name"] = name
			socket, dial := &heldConn{}, options.DialFunc
			options.DialFunc = func(ctx context.Context, network, address string) (_ net.Conn, err error) {
				socket.Conn, err = dial(ctx, network, address)
				return socket, err
			}
			conn, err := pgconn.ConnectConfig(t.Context(), options)
			nodetest.Must(t, err)
			send := func(all messages) { // in one packet, with a TLS record for each
				socket.held = []byte{}
				for _, m := range all {
					conn.Frontend().Send(m)
					nodetest.Must(t, conn.Frontend().Flush())
				}
				_, err := socket.Conn.Write(socket.held)
				nodetest.Must(t, err)
			}
			send(c.before)
			n.Await("SELECT wait_event_type FROM pg_stat_activity WHERE application_name = '"+name+"'", "Lock")
			send(c.after)
			nodetest.Must(t, socket.Close())
		}
	}
	n.Await("SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'lost:%'", "0")
	n.Run("SELECT pg_advisory_unlock(1)")
	n.Await("SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'kept:%'", "0")
	n.Want("SELECT a FROM t ORDER BY 1", "kept:copy", "kept:copy:tls", "kept:later", "kept:later:tls", "kept:pipelined", "kept:pipelined:tls")
}
