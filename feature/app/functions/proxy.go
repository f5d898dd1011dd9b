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
	"slices"
	"strings"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/server/web/outbound"
)

// apiHost stands for the node in the requests that bootstrap.ts redirects from SUPABASE_URL.
const apiHost = "api.datapunk.invalid"

// relayDomain ends the host names SCHEME.HOST.PORT by which bootstrap.ts fetches from a host that Deno would refuse, since it compares only
// the name with the allow-list. The proxy also compares the addresses.
const relayDomain = "relay.datapunk.invalid"

// nestedKey marks the context of a request that a function has sent to the node.
type nestedKey struct{}

// proxy is the HTTP proxy of one worker, for its requests and the download of its modules. It keeps F3.
type proxy struct {
	worker        *worker
	url           string
	authorization string
	api           *url.URL
	allowed       outbound.AllowList
	closedPorts   []int
	transport     *http.Transport
	close         func()
}

func startProxy(w *worker, env *environment) (p *proxy, err error) {
	p = &proxy{worker: w, closedPorts: w.closedPorts(env)}
	if p.api, err = url.Parse(env.APIURL); err != nil {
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
	if err == nil && p.isClosed(conn) {
		conn.Close()
		conn, err = nil, pgerr.New(pgerr.InsufficientPrivilege, "connections to the node's SQL port are not allowed").
			WithHint("Set the secret %s, and %s.", databaseURL, passwordsHint)
	}
	if err != nil && ctx.Err() == nil {
		e := pgerr.Of(err)
		p.worker.log("error", strings.TrimSpace(e.Message+". "+e.Hint))
	}
	return conn, err
}

// isClosed reports whether a connection leads to one of the closed ports of this machine.
func (p *proxy) isClosed(conn net.Conn) bool {
	local, _ := conn.LocalAddr().(*net.TCPAddr)
	remote, ok := conn.RemoteAddr().(*net.TCPAddr)
	return ok && slices.Contains(p.closedPorts, remote.Port) && (remote.IP.IsLoopback() || remote.IP.Equal(local.IP))
}

// relayed returns the origin that a host of relayDomain stands for, or nil.
func relayed(host string) *url.URL {
	host, found := strings.CutSuffix(host, "."+relayDomain)
	scheme, host, _ := strings.Cut(host, ".")
	dot := strings.LastIndexByte(host, '.')
	if !found || dot < 0 {
		return nil
	}
	origin := &url.URL{Scheme: scheme, Host: host[:dot]}
	if port := host[dot+1:]; port != "default" {
		origin.Host += ":" + port
	}
	return origin
}

func (p *proxy) forward(w http.ResponseWriter, r *http.Request) {
	origin := relayed(r.URL.Host)
	(&httputil.ReverseProxy{Transport: p.transport, FlushInterval: -1, ErrorLog: log.New(io.Discard, "", 0),
		Rewrite: func(r *httputil.ProxyRequest) {
			if r.Out.URL.RawQuery = r.In.URL.RawQuery; origin != nil {
				r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Host = origin.Scheme, origin.Host, origin.Host
			}
		},
		ModifyResponse: func(response *http.Response) error { // a redirect within the origin has to be relayed too
			if origin != nil && response.StatusCode/100 == 3 {
				if path, found := strings.CutPrefix(response.Header.Get("Location"), origin.String()+"/"); found && !strings.HasPrefix(path, "/") {
					response.Header.Set("Location", "/"+path)
				}
			}
			return nil
		},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }}).ServeHTTP(w, r) // so that fetch throws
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
		p.forward(w, r)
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
