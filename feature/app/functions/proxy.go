package functions

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"encoding/base64"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/server/outbound"
)

// apiHost stands for the node in the requests that bootstrap.ts redirects from SUPABASE_URL.
const apiHost = "api.datapunk.invalid"

// nestedKey marks the context of a request that a function has sent to the node.
type nestedKey struct{}

// proxy is the HTTP proxy of one worker, for its requests and the download of its modules. It keeps F3.
type proxy struct {
	worker        *worker
	url           string
	authorization string
	api           *url.URL
	allowed       outbound.AllowList
	transport     *http.Transport
	close         func()
}

func startProxy(w *worker, apiURL string) (p *proxy, err error) {
	p = &proxy{worker: w}
	if p.api, err = url.Parse(apiURL); err != nil {
		return nil, err
	}
	if p.allowed, err = outbound.ParseAllowList(w.allowList); err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	credentials := "function:" + rand.Text()
	p.url, p.authorization = "http://"+credentials+"@"+listener.Addr().String(), "Basic "+base64.StdEncoding.EncodeToString([]byte(credentials))
	p.transport = &http.Transport{DisableCompression: true, IdleConnTimeout: idleTime, MaxIdleConns: 16,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) { return p.dial(ctx, address) }}
	ctx, cancel := context.WithCancel(w.node.ctx)
	server := &http.Server{Handler: p, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 5 * idleTime, ErrorLog: log.New(io.Discard, "", 0),
		BaseContext: func(net.Listener) context.Context { return ctx }}
	go server.Serve(listener)
	p.close = func() {
		cancel()
		server.Close()
		p.transport.CloseIdleConnections()
	}
	return p, nil
}

// dial logs a refusal, of which the function learns only that a request has failed.
func (p *proxy) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := p.allowed.Dial(ctx, address, p.worker.node.host.Timeout())
	if err != nil && ctx.Err() == nil {
		e := pgerr.Of(err)
		p.worker.log("error", strings.TrimSpace(e.Message+". "+e.Hint))
	}
	return conn, err
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case subtle.ConstantTimeCompare([]byte(r.Header.Get("Proxy-Authorization")), []byte(p.authorization)) != 1:
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusProxyAuthRequired)
	case r.Method == http.MethodConnect:
		p.tunnel(w, r)
	case r.URL.Host == apiHost:
		p.serveAPI(w, r)
	default:
		(&httputil.ReverseProxy{Transport: p.transport, FlushInterval: -1, ErrorLog: log.New(io.Discard, "", 0),
			Rewrite:      func(r *httputil.ProxyRequest) { r.Out.URL.RawQuery = r.In.URL.RawQuery },
			ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }}).ServeHTTP(w, r) // so that fetch throws
	}
}

// serveAPI passes a request to the routes of the worker's database, as if it had come to SUPABASE_URL.
func (p *proxy) serveAPI(w http.ResponseWriter, r *http.Request) {
	local := r.Clone(context.WithValue(r.Context(), nestedKey{}, true))
	local.Header.Del("Proxy-Authorization")
	local.URL = &url.URL{Path: "/db/" + p.worker.databaseName + r.URL.Path, RawPath: "/db/" + url.PathEscape(p.worker.databaseName) + r.URL.EscapedPath(),
		RawQuery: r.URL.RawQuery}
	if local.Host, local.RequestURI = p.api.Host, local.URL.RequestURI(); p.api.Scheme == "https" {
		local.TLS = &tls.ConnectionState{}
	}
	p.worker.routes.ServeHTTP(w, local)
}

func (p *proxy) tunnel(w http.ResponseWriter, r *http.Request) {
	server, err := p.dial(r.Context(), r.Host)
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	defer server.Close()
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer client.Close()
	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n") // an error ends the copies too
	go func() {
		_, _ = io.Copy(server, buffered)
		server.Close()
	}()
	_, _ = io.Copy(client, server)
}
