// Package web is the node's HTTP server: the health probes, POST /sql, and the routes of extensions (ext.Route). On the public
// listener it serves only an application's routes and its static front end.
//
// Invariants:
//
//	W1  A request runs in a session of the role whose password it has, or that a public route has verified. No address is trusted,
//	    since any web page can send requests to loopback.
//	W2  A request with a foreign Host (DNS rebinding) or Origin (cross-site request forgery) is refused before authentication.
//	    A CrossOrigin route checks Origin by itself.
//	W3  There is no goroutine while there is no connection.
//	W4  A route sees the client that a trusted proxy or a follower has named, in Request.RemoteAddr and Request.TLS.
//	W5  Connections and requests stay within Limits.Connections. Only a connection without a request is closed to make room.
package web

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/internal/clock"
	"datapunk/server/web/acmecert"
	"datapunk/server/web/proxies"
)

// Options are what a Server needs of its node.
type Options struct {
	Clock clock.Clock
	// Probes answers all requests that match no route, without any check.
	Probes http.Handler
	Routes []ext.Route
	// Limits returns the current limits.
	Limits func() Limits
	// Login opens a session under the rules for the request's address.
	Login func(context.Context, *http.Request, ext.Credentials) (*pgx.Conn, error)
	// SignOn, Host and Spooler are those of ext.Gate.
	SignOn  func() ext.SignOn
	Host    func() (ext.Host, error)
	Spooler func(limit int64) (format.Spooler, error)
	// Leads waits until the cluster has a leader, and reports whether that is this node. DialLeader connects to its ServeForwarded.
	Leads      func(context.Context) (bool, error)
	DialLeader func(context.Context) (net.Conn, error)
	// Certificate returns the node's, or nil if TLS is off.
	Certificate func() *tls.Certificate
	// RequestCertificate adds the verification of clients' certificates to the configuration of a handshake.
	RequestCertificate func(*tls.Config)
	// PublicCertificate selects the certificate of a handshake on the public listener.
	PublicCertificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// Site returns the directory of the static front end, or "".
	Site func() string
	Logf func(format string, args ...any)
}

// Limits hold for the requests to routes.
type Limits struct {
	Hosts   func() []string // names of this node, besides localhost and IP addresses
	Body    int64           // bytes
	Rate    int             // requests per second from one address
	Timeout time.Duration
	Proxies proxies.List
	// Connections is how many fit into the node's memory, at ConnectionBytes each, and its file descriptors.
	Connections int
}

const (
	maxHeaderBytes = 32 << 10 // a front end's cookies come with each request
	headerTimeout  = 10 * time.Second
	idleTimeout    = time.Minute
	// publicIdleTimeout exceeds that of common proxies, which could otherwise send a request on a connection that is being closed.
	publicIdleTimeout = 3 * time.Minute

	maxStreams = 100
	// receiveWindow is how much of its requests' bodies an HTTP/2 client may send before they are read.
	receiveWindow = 512 << 10
)

// Server serves HTTP and HTTPS on connections that the node has accepted.
type Server struct {
	Options
	routes   *http.ServeMux
	rates    rates
	slots    slots
	toLeader http.RoundTripper

	all, probes, busy  *frontend // for the SQL port and datapunk.http
	public, publicBusy *frontend
}

// New returns a server. It panics if the patterns of two routes conflict.
func New(o Options) *Server {
	s := &Server{Options: o, routes: http.NewServeMux(), toLeader: newLeaderTransport(o.DialLeader), slots: slots{clock: o.Clock}}
	public := http.NewServeMux()
	s.routes.HandleFunc("/", s.serveUnrouted)
	public.Handle("/", s.handler(route{Route: ext.Route{Pattern: "/", Public: s.serveSite, Linkable: true, CrossOrigin: true}, public: true, anyRate: true}))
	for _, r := range append([]ext.Route{{Pattern: "POST /sql", Serve: serveSQL}}, o.Routes...) {
		if s.routes.Handle(r.Pattern, s.handler(route{Route: r})); r.Application {
			public.Handle(r.Pattern, s.handler(route{Route: r, public: true}))
		}
	}
	private := &tls.Config{GetConfigForClient: s.configureTLS}
	s.all, s.probes, s.busy = newFrontend(s.routes, private), newFrontend(s.Probes, private), newFrontend(http.HandlerFunc(s.serveBusy), private)
	s.public = newFrontend(public, s.publicTLS("h2", "http/1.1", acmecert.Protocol))
	s.public.IdleTimeout = publicIdleTimeout
	s.publicBusy = newFrontend(http.HandlerFunc(refuseConnection), s.publicTLS("http/1.1", acmecert.Protocol))
	return s
}

// Serve serves a connection until it is closed, reading from in. Without routes, or without room, it answers probes only.
func (s *Server) Serve(ctx context.Context, raw net.Conn, in io.Reader, routes bool) {
	closed := make(chan struct{})
	c, to := &conn{Conn: raw, in: in, slots: &s.slots, onClose: func() { close(closed) }, pinned: ctx.Value(forwardedKey{}) != nil}, s.all
	limit := s.Limits().Connections
	if !c.pinned { // a follower's link carries visitors
		limit += privateSlots
	}
	if !s.slots.open(c, limit) {
		to = s.busy
	} else if !routes {
		to = s.probes
	}
	to.start(ctx, c)
	<-closed
}

// ServePublic begins to serve a connection to the public listener, and calls onClose at its end. It returns before that, so that an idle
// connection has one goroutine less.
func (s *Server) ServePublic(ctx context.Context, raw net.Conn, onClose func()) {
	switch c := (&conn{Conn: raw, in: raw, slots: &s.slots, onClose: onClose}); {
	case s.slots.open(c, s.Limits().Connections):
		s.public.start(ctx, c)
	case s.slots.openRefused(c):
		s.publicBusy.start(ctx, c)
	default:
		c.Close()
	}
}

// Memory estimates the bytes that connections and their requests hold.
func (s *Server) Memory() int64 { return int64(s.slots.inUse()) * ConnectionBytes }

// publicTLS never asks for a client's certificate, which would make browsers show a dialog.
func (s *Server) publicTLS(protocols ...string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: protocols, GetCertificate: s.PublicCertificate}
}

func (s *Server) configureTLS(*tls.ClientHelloInfo) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"}}
	if certificate := s.Certificate(); certificate != nil { // without one the handshake fails
		config.Certificates = []tls.Certificate{*certificate}
	}
	s.RequestCertificate(config)
	return config, nil
}

func (s *Server) serveBusy(w http.ResponseWriter, r *http.Request) {
	if _, pattern := s.routes.Handler(r); pattern != "/" {
		refuseConnection(w, r)
		return
	}
	w.Header().Set("Connection", "close")
	s.Probes.ServeHTTP(w, r)
}

func refuseConnection(w http.ResponseWriter, r *http.Request) {
	if w.Header().Set("Connection", "close"); !shareRefusal(w, r, errNoSlot()) {
		writeError(w, errNoSlot())
	}
}

// serveUnrouted sends a browser from / to the console, if there is one. Load balancers probe the same path, and may accept HTML too, but
// only a browser that navigates sends Upgrade-Insecure-Requests.
func (s *Server) serveUnrouted(w http.ResponseWriter, r *http.Request) {
	const console = "/ui/"
	if r.URL.Path == "/" && r.Header.Get("Upgrade-Insecure-Requests") != "" &&
		slices.ContainsFunc(s.Routes, func(route ext.Route) bool { return route.Pattern == "GET "+console }) {
		http.Redirect(w, r, console, http.StatusFound)
		return
	}
	s.Probes.ServeHTTP(w, r)
}
