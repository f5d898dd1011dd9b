package web

import (
	"context"
	"crypto/tls"
	"io"
	"log"
	"math"
	"net"
	"net/http"
	"net/http/httputil"
	"strconv"

	"datapunk/internal/pgerr"
)

// A follower forwards the requests of ext.Route.OnLeader over an authenticated cluster link, after it has admitted them.

// These headers describe the client's own connection. They count only on such a link.
const (
	addressHeader = "Datapunk-Client-Address"
	tlsHeader     = "Datapunk-Client-Tls"
)

// forwardSlots are for the link to the leader, and the buffers and goroutines that copy.
const forwardSlots = 3

type forwardedKey struct{}

// ServeForwarded serves the requests that a follower sends on a link.
func (s *Server) ServeForwarded(ctx context.Context, link net.Conn) {
	s.Serve(context.WithValue(ctx, forwardedKey{}, true), link, link, true)
}

func forwarded(r *http.Request) bool { return r.Context().Value(forwardedKey{}) != nil }

// restoreClient makes a forwarded request look as it did on the follower.
func restoreClient(r *http.Request) {
	if r.RemoteAddr = r.Header.Get(addressHeader); r.Header.Get(tlsHeader) == "true" {
		r.TLS = &tls.ConnectionState{}
	}
	r.Header.Del(addressHeader)
	r.Header.Del(tlsHeader)
}

func newLeaderTransport(dial func(context.Context) (net.Conn, error)) *http.Transport {
	return &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		DisableCompression: true, MaxIdleConnsPerHost: 64, IdleConnTimeout: idleTimeout / 2}
}

// forward relays the request. The leader enforces the limits on size and time, and the link is closed if the leader falls silent.
func (g *gate) forward() (err error) {
	if forwarded(g.request) {
		g.response.Header().Set("Connection", "close")
		return pgerr.New(pgerr.CannotConnectNow, "the cluster's leader has changed")
	}
	if err := g.holdMore(forwardSlots); err != nil {
		return err
	}
	proxy := httputil.ReverseProxy{Transport: g.server.toLeader, Rewrite: rewriteForLeader, ErrorLog: log.New(io.Discard, "", 0),
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, cause error) {
			err = pgerr.Newf(pgerr.ConnectionFailure, "could not get the leader's response: %v", cause).WithDetail("The request may have taken effect.")
		}}
	clear(g.response.Header())
	_ = http.NewResponseController(g.response).EnableFullDuplex() // the leader may answer before the request has ended
	proxy.ServeHTTP(g.response, g.Extend(math.MaxInt64))
	return err
}

func rewriteForLeader(r *httputil.ProxyRequest) {
	r.Out.URL.Scheme, r.Out.URL.Host = "http", "leader"
	// ReverseProxy has removed these, and parameters that net/url cannot parse.
	r.Out.URL.RawQuery = r.In.URL.RawQuery
	for _, name := range []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"} {
		r.Out.Header[name] = r.In.Header[name]
	}
	r.Out.Header.Set(addressHeader, r.In.RemoteAddr)
	r.Out.Header.Set(tlsHeader, strconv.FormatBool(r.In.TLS != nil))
}
