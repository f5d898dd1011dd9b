// Package web is the node's HTTP server: the health probes, POST /sql, and the routes of extensions (ext.Route).
//
// Invariants:
//
//	W1  A request runs in a session of the role whose password it has, or that a public route has verified. No address is trusted,
//	    since any web page can send requests to loopback.
//	W2  A request with a foreign Host (DNS rebinding) or Origin (cross-site request forgery) is refused before authentication.
//	    A CrossOrigin route checks Origin by itself.
//	W3  There is no goroutine while there is no connection.
package web

import (
	"context"
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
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
	Logf               func(format string, args ...any)
}

// Limits hold for the requests to routes.
type Limits struct {
	Hosts   func() []string // names of this node, besides localhost and IP addresses
	Body    int64           // bytes
	Rate    int             // requests per second from one address
	Timeout time.Duration
}

const (
	maxHeaderBytes = 16 << 10
	maxConnections = 1024
	headerTimeout  = 10 * time.Second
	idleTimeout    = time.Minute
)

// Server serves HTTP and HTTPS on connections that the node has accepted.
type Server struct {
	Options
	routes      *http.ServeMux
	rates       rates
	toLeader    http.RoundTripper
	connections chan struct{}
}

// New returns a server. It panics if the patterns of two routes conflict.
func New(o Options) *Server {
	s := &Server{Options: o, routes: http.NewServeMux(), connections: make(chan struct{}, maxConnections)}
	s.toLeader = newLeaderTransport(o.DialLeader)
	s.routes.HandleFunc("/", s.serveUnrouted)
	for _, route := range append([]ext.Route{{Pattern: "POST /sql", Serve: serveSQL}}, o.Routes...) {
		s.routes.HandleFunc(route.Pattern, func(w http.ResponseWriter, r *http.Request) { s.serveRoute(w, r, route) })
	}
	return s
}

// Serve serves a connection until it is closed, reading from in. Without routes, or past maxConnections, it answers probes only.
func (s *Server) Serve(ctx context.Context, c net.Conn, in io.Reader, routes bool) {
	handler := s.Probes
	select {
	case s.connections <- struct{}{}:
		defer func() { <-s.connections }()
		if routes {
			handler = s.routes
		}
	default:
		handler = http.HandlerFunc(s.serveBusy)
	}
	_ = c.SetDeadline(s.Clock.Now().Add(headerTimeout))
	l := newConnListener(c, in, s.configureTLS)
	server := &http.Server{Handler: handler, MaxHeaderBytes: maxHeaderBytes, ReadTimeout: headerTimeout, WriteTimeout: headerTimeout,
		IdleTimeout: idleTimeout, BaseContext: func(net.Listener) context.Context { return ctx },
		ErrorLog: log.New(io.Discard, "", 0)} // failed handshakes would fill the log; serveRoute logs panics
	_ = server.Serve(l)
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
	w.Header().Set("Connection", "close")
	if _, pattern := s.routes.Handler(r); pattern == "/" {
		s.Probes.ServeHTTP(w, r)
		return
	}
	writeError(w, pgerr.New(pgerr.TooManyConnections, "too many HTTP connections"))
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
