package node

import (
	"context"
	"crypto/rand"
	"net"

	"github.com/jackc/pgx/v5"

	"datapunk/cluster/link"
	"datapunk/internal/platform"
	"datapunk/server/pgwire"
	"datapunk/server/pgwire/connection"
)

// AdminApplication is the application_name of datapunk status and datapunk activate, which a fenced node admits.
const AdminApplication = connection.AdminApplication

// wireConnections prepares n.clients. The configuration and the server log must exist.
func (n *Node) wireConnections() {
	n.clients = &connection.Server{Endpoint: n, Context: n.ctx, Living: n.living, Clock: n.clock, Network: n.network, Data: n.options.Data,
		Configuration: n.configuration, Log: n.journal, Logins: &n.logins, PIDs: &n.pids,
		Starting: n.starting, Member: n.Member, Rules: n.shared.Rules, RefuseLink: n.refuseLink, Untrack: n.untrack,
		Current:        func() *connection.Sessions { return sessionsOf(n.service.Load()) },
		LastClosed:     func() *connection.Sessions { return sessionsOf(n.closedService.Load()) },
		ServeForwarded: func(l *link.Conn) { n.web().ServeForwarded(n.living, l) },
		AlwaysPasswords: func() bool {
			_, _, exposed := n.options.Addresses(false)
			return n.options.Password != "" || exposed != nil
		}}
}

func sessionsOf(s *service) *connection.Sessions {
	if s == nil {
		return nil
	}
	return s.sessions
}

func (s *service) openSessions() {
	s.sessions = (&connection.Sessions{Engine: s.engine, Entropy: rand.Reader, IsStandby: s.IsStandby, Fenced: s.fenced,
		SyncRules: s.sharedStore().SyncRules, StoreMemberships: s.storeMemberships}).Init()
}

// Cancel cancels a session's statement if the key is right.
func (n *Node) Cancel(pid int32, secret uint32) { n.clients.Cancel(pid, secret) }

// Terms returns the settings that apply to all connections.
func (n *Node) Terms() pgwire.ConnSettings { return n.clients.Terms() }

// Dial returns a connection to the node that speaks PostgreSQL's protocol, without a listener. It may be any role without a
// password, since the process can read the data directory anyway.
func (n *Node) Dial(context.Context) (net.Conn, error) {
	return n.dialPipe(n.clients.ServeLocal)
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
func (n *Node) dialPipe(serve func(net.Conn)) (net.Conn, error) {
	client, server, err := platform.SocketPair()
	if err != nil {
		return nil, err
	}
	n.conns.Lock()
	defer n.conns.Unlock()
	if n.conns.of == nil {
		client.Close()
		server.Close()
		return nil, connection.CannotConnect("the database system is shutting down")
	}
	n.conns.of[server] = true
	n.wait.Go(func() {
		defer n.untrack(server)
		serve(server)
	})
	return client, nil
}
