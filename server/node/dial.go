package node

import (
	"context"
	"net"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/platform"
)

// via is how a client has come to the node.
type via uint8

const (
	viaListener via = iota
	viaHTTP         // needs a password, unless its route has verified it
	viaDial         // the node's own process, which needs none
)

// Dial returns a connection to the node that speaks PostgreSQL's protocol, without a listener. It may be any role without a
// password, since the process can read the data directory anyway.
func (n *Node) Dial(context.Context) (net.Conn, error) {
	return n.dialPipe(func(conn net.Conn) *caller {
		c := n.caller(conn)
		c.via = viaDial
		return c
	})
}

// ConnConfig returns a configuration of pgx that connects through Dial.
func (n *Node) ConnConfig(user, database string) (*pgx.ConnConfig, error) {
	return connConfig(user, database, n.Dial)
}

// connConfig overrides what pgx takes from the PG* variables of the environment.
func connConfig(user, database string, dial func(context.Context) (net.Conn, error)) (*pgx.ConnConfig, error) {
	config, err := pgx.ParseConfig("host=/ port=5432 password=none sslmode=disable channel_binding=disable target_session_attrs=any")
	if err != nil {
		return nil, err
	}
	config.User, config.Database, config.RuntimeParams = user, database, map[string]string{"client_encoding": "UTF8"}
	config.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	return config, nil
}

// dialPipe serves one end of a socket pair and returns the other. Unlike net.Pipe it has buffers, on which pipelining relies.
func (n *Node) dialPipe(accept func(net.Conn) *caller) (net.Conn, error) {
	client, server, err := platform.SocketPair()
	if err != nil {
		return nil, err
	}
	n.conns.Lock()
	defer n.conns.Unlock()
	if n.conns.of == nil {
		client.Close()
		server.Close()
		return nil, errNotNow("the database system is shutting down")
	}
	n.conns.of[server] = true
	n.wait.Go(func() {
		defer n.untrack(server)
		accept(server).serve()
	})
	return client, nil
}
