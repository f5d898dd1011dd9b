// Package connection takes a client from its startup packet to a session. It implements pgwire.Backend.
//
// A connection waits for an open store, authenticates, and then gets its session on this node, on the leader (proxy.go), or, if it is
// read-only, on a less loaded node (balance.go). A session that began on a follower can move to the leader later (handover.go).
// The package also writes the server log's lines about connections and statements, and ends all sessions before a store closes.
package connection

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/cluster/link"
	"datapunk/ext"
	"datapunk/internal/clock"
	"datapunk/internal/network"
	"datapunk/internal/setting"
	"datapunk/server/auth/authenticate"
	"datapunk/server/auth/hba"
	"datapunk/server/cluster/member"
	"datapunk/server/monitor/serverlog"
	"datapunk/server/pgwire"
	"datapunk/server/settings/guc"
)

// Server has what all connections of a node share.
type Server struct {
	Endpoint
	Context       context.Context // of statements
	Living        context.Context // ends when the node stops
	Clock         clock.Clock
	Network       network.Network
	Data          string // the data directory
	Configuration *guc.Configuration
	Log           *serverlog.Journal
	Logins        *authenticate.Node
	PIDs          *atomic.Int32

	// Starting returns an error until the directory is open.
	Starting func() error
	// Current returns the sessions of the open store, or nil. While it is nil, LastClosed returns those of the previous store, or nil.
	Current, LastClosed func() *Sessions
	// Member returns nil unless the node is in a cluster.
	Member func() *member.Member
	// Rules returns nil if there is no pg_hba.conf.
	Rules func() *hba.Rules
	// AlwaysPasswords reports whether the node's options require passwords, whatever the catalog says.
	AlwaysPasswords func() bool
	// ServeForwarded serves the HTTP requests that a follower forwards.
	ServeForwarded func(*link.Conn)
	// RefuseLink answers a cluster's call to a node that is not a member.
	RefuseLink func(net.Conn)
	// Untrack exempts a connection from being closed with those of clients.
	Untrack func(net.Conn)

	settings atomic.Pointer[settings]
	keys     sync.Map // cancelKey of a proxied session → func()
}

// Endpoint is the part of pgwire.Backend that the node implements itself.
type Endpoint interface {
	Certificate() *tls.Certificate
	RequestCertificate(*tls.Config)
	HTTP(net.Conn, io.Reader)
}

// settings are the node's settings for connections.
type settings struct {
	connections, disconnections bool // are logged
	hostnames                   bool // of clients are looked up
	wire                        pgwire.ConnSettings
}

var versionsOfTLS = map[string]uint16{"TLSv1": tls.VersionTLS10, "TLSv1.1": tls.VersionTLS11, "TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}

// Configure applies the node's settings. It must be called before the first connection.
func (n *Server) Configure(now setting.Source) {
	n.settings.Store(&settings{connections: setting.LogConnections.In(now), disconnections: setting.LogDisconnections.In(now), hostnames: setting.LogHostname.In(now),
		wire: pgwire.ConnSettings{Startup: time.Duration(setting.AuthenticationTimeout.In(now)) * time.Second, BusyPoll: setting.BusyPoll.In(now),
			Oldest: versionsOfTLS[setting.SSLMinProtocolVersion.In(now)], Newest: versionsOfTLS[setting.SSLMaxProtocolVersion.In(now)]}})
}

// Terms implements pgwire.Backend.
func (n *Server) Terms() pgwire.ConnSettings { return n.settings.Load().wire }

// Serve serves a connection that a listener has accepted.
func (n *Server) Serve(conn net.Conn) { n.newClient(conn).serve() }

// ServeLocal serves a connection from the node's own process, which needs no password.
func (n *Server) ServeLocal(conn net.Conn) {
	c := n.newClient(conn)
	c.via = viaDial
	c.serve()
}

// ServeForRequest serves the SQL connection of an HTTP request, as if it came from the request's address.
func (n *Server) ServeForRequest(conn net.Conn, r *http.Request, login ext.Credentials) {
	c := n.newClient(addressedConn{conn, addressOf(r.RemoteAddr), r.Context().Value(http.LocalAddrContextKey).(net.Addr)})
	if c.via, c.verified, c.signedOn = viaHTTP, login.Verified, login.IDToken != nil; r.TLS != nil {
		c.secure(*r.TLS)
	}
	c.serve()
}

func (n *Server) isStandby() bool {
	s := n.Current()
	return s != nil && s.IsStandby()
}

// Cancel ends a session's statement if the key is right.
func (n *Server) Cancel(pid int32, secret uint32) {
	if cancel, proxied := n.keys.Load(cancelKey{pid, secret}); proxied {
		cancel.(func())()
	} else if s := n.Current(); s != nil {
		if e := s.find(pid); e != nil && e.secret == secret {
			s.Engine.Cancel(pid)
		}
	}
}

// addressedConn is a connection with the addresses of another.
type addressedConn struct {
	net.Conn
	remote, local net.Addr
}

func (c addressedConn) RemoteAddr() net.Addr { return c.remote }

func (c addressedConn) LocalAddr() net.Addr { return c.local }
