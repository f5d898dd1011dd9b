package functions

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"time"

	"datapunk/feature/app/api"
)

// statusWorkerLimit is Supabase's status for a function that has exceeded a limit.
const statusWorkerLimit = 546

var (
	errNotFound = api.Errorf(http.StatusNotFound, "NOT_FOUND", "Requested function was not found")
	errTimeout  = api.Errorf(http.StatusGatewayTimeout, "IDLE_TIMEOUT", "the function exceeded %s", timeoutSetting)
	errBoot     = api.Errorf(http.StatusServiceUnavailable, "BOOT_ERROR", "Function failed to start (please check logs)")
	errBusy     = api.Errorf(http.StatusServiceUnavailable, "BOOT_ERROR", "all %s are busy", workersSetting)
	errWorker   = api.Errorf(http.StatusInternalServerError, "WORKER_ERROR", "Function exited due to an error (please check logs)")
)

func serve(w http.ResponseWriter, r *api.Request) error {
	name, _, _ := strings.Cut(r.Path[1:], "/")
	c, err := configOf(r.HTTP.Context(), r.Endpoint)
	if err != nil {
		return err
	}
	d, found := c.functions[name]
	if !found {
		return errNotFound
	}
	if err := authenticate(r, d); err != nil {
		return err
	}
	maxBody := number(r.Host, "datapunk.http_max_body") << 10
	if r.HTTP.ContentLength > maxBody {
		return &http.MaxBytesError{Limit: maxBody}
	}
	v, n, began := versionOf(r.Endpoint, d, c.environment), nodeOf(r.Host), r.Host.Now()
	request := r.Gate.Extend(maxBody)
	if request.ContentLength > 0 { // a client that is still sending may lose an early response
		body, err := r.Memory.ReadAll(request.Body)
		if err != nil {
			return err
		}
		request.Body = io.NopCloser(bytes.NewReader(body))
	}
	ctx, cancel := context.WithTimeoutCause(request.Context(), v.timeout, errTimeout)
	defer cancel()
	worker, err := n.acquire(ctx, r, target{r.Catalog.Database(), name}, v, c.environment)
	if err != nil {
		return err
	}
	status := 0
	defer func() { // ReverseProxy panics if a response breaks off
		n.release(worker, context.Cause(ctx) == errTimeout)
		n.logs.request(worker.target, r.Host.Now(), r.HTTP.Method, r.Path, status, r.Host.Now().Sub(began))
	}()
	if err = worker.awaitReady(ctx); err == nil {
		err = worker.forward(w, request.WithContext(ctx), r, &status)
	}
	if err != nil {
		status = api.ErrorOf(err, r.Identity).Status
	}
	return err
}

// authenticate lets a preflight through, which never has credentials.
func authenticate(r *api.Request, d deployment) error {
	err := r.Admit()
	switch {
	case err != nil && api.ErrorOf(err, r.Identity).Status == http.StatusTooManyRequests:
		return err
	case !d.verifyJWT || r.HTTP.Method == http.MethodOptions:
		return nil
	case r.Bearer == "" && (r.APIKey == "" || r.HTTP.Header.Get("Authorization") != ""):
		return api.Errorf(http.StatusUnauthorized, "UNAUTHORIZED_NO_AUTH_HEADER", "Missing authorization header")
	}
	return err
}

// forward returns an error unless the function has begun a response, whose status it stores.
func (w *worker) forward(out http.ResponseWriter, request *http.Request, r *api.Request, status *int) (err error) {
	// The function may answer before it has read its request.
	_ = http.NewResponseController(out).EnableFullDuplex()
	proxy := httputil.ReverseProxy{Transport: w.transport, FlushInterval: -1, ErrorLog: log.New(io.Discard, "", 0),
		Rewrite: func(p *httputil.ProxyRequest) { w.rewrite(p, r) },
		ModifyResponse: func(response *http.Response) error {
			if *status = response.StatusCode; response.Header.Get("Cache-Control") != "" {
				out.Header().Del("Cache-Control")
			}
			return nil
		},
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, cause error) { err = w.explain(request.Context(), cause) }}
	proxy.ServeHTTP(out, request)
	return err
}

func (w *worker) rewrite(p *httputil.ProxyRequest, r *api.Request) {
	path := p.In.URL.EscapedPath()
	if p.In.PathValue("database") != "" {
		path = "/" + strings.SplitN(path, "/", 4)[3]
	}
	// An absolute target gives request.url its usual form. The function sees its name as the first segment, as on Supabase.
	p.Out.URL = &url.URL{Scheme: "http", Host: "worker", Opaque: "//" + cmp.Or(p.In.Host, "localhost") + "/" + strings.SplitN(path, "/", 4)[3], RawQuery: p.In.URL.RawQuery}
	p.Out.Header.Del("Expect") // the node answers it
	p.SetXForwarded()
	// The node has only the hashes of keys. So that a function can compare a caller's key with its own, it gets its own in its place.
	if lent := w.keys[r.Identity.KeyName()]; lent != "" && r.Identity.Role.Name == r.Identity.KeyName() {
		if api.IsKey(r.Bearer) {
			p.Out.Header.Set("Authorization", "Bearer "+lent)
		}
		if api.IsKey(r.APIKey) && (r.Bearer == "" || r.Bearer == r.APIKey) {
			p.Out.Header.Set("Apikey", lent)
		}
	}
}

// explain returns the response to a request that the worker has not answered.
func (w *worker) explain(ctx context.Context, cause error) error {
	if _, tooLarge := errors.AsType[*http.MaxBytesError](cause); tooLarge {
		return cause
	}
	select { // the connection breaks shortly before the process is known to have ended
	case <-w.ended:
		return w.failure
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(time.Second):
		w.log("error", "the function has not answered: "+cause.Error())
		return errWorker
	}
}

func newWorkerTransport(socket string) *http.Transport {
	return &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64, MaxResponseHeaderBytes: 64 << 10,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
			if err != nil {
				return nil, err
			}
			return &workerConn{Conn: conn, readEnded: make(chan struct{})}, nil
		}}
}

// workerConn delays a write error until all has been read. Deno closes the connection if a function answers without reading its
// request, and http.Transport would report the broken pipe in place of the response.
type workerConn struct {
	net.Conn
	readEnded chan struct{}
	once      sync.Once
}

func (c *workerConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err != nil {
		<-c.readEnded
	}
	return n, err
}

func (c *workerConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		c.once.Do(func() { close(c.readEnded) })
	}
	return n, err
}

func (c *workerConn) Close() error {
	c.once.Do(func() { close(c.readEnded) })
	return c.Conn.Close()
}

// writeError lets any page read the refusal, since the function that would decide has not answered.
func writeError(w http.ResponseWriter, _ *http.Request, e *api.Error, _ error) {
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(e.Status)
	_ = json.NewEncoder(w).Encode(struct { // the client may be gone
		Code    string `json:"code"`
		Message string `json:"message"`
		Hint    any    `json:"hint,omitempty"`
	}{e.Code, e.Message, e.Hint})
}
