package web

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// serveRoute checks and authenticates a request, and calls its route.
func (s *Server) serveRoute(w http.ResponseWriter, r *http.Request, route ext.Route) {
	defer func() {
		if p := recover(); p != nil {
			if p != http.ErrAbortHandler {
				s.Logf("internal error in HTTP route %s: %v\n%s", route.Pattern, p, debug.Stack())
			}
			panic(http.ErrAbortHandler)
		}
	}()
	restoreClient(r)
	limits, control := s.Limits(), http.NewResponseController(w)
	ctx, cancel := context.WithTimeout(r.Context(), limits.Timeout)
	defer cancel()
	last := s.Clock.Now().Add(limits.Timeout + time.Second) // leaves time to say that it is over
	_ = control.SetReadDeadline(last)
	_ = control.SetWriteDeadline(last.Add(time.Second)) // also after a stalled body
	out := &response{ResponseWriter: w}
	g := &gate{server: s, request: r, response: out, limits: limits}
	r = r.WithContext(ctx)
	r.Body = http.MaxBytesReader(w, r.Body, limits.Body)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	if err := g.serve(r, route); err != nil {
		if out.begun {
			panic(http.ErrAbortHandler)
		}
		if !route.CrossOrigin || !shareRefusal(out, r, err) {
			writeError(out, err)
		}
	}
}

// shareRefusal lets a page of any origin read that the node is busy or has no leader. Such a request has not reached the route that knows
// the allowed origins, and the answer has no data. It reports true if it has answered a preflight, which a browser needs to succeed.
func shareRefusal(w http.ResponseWriter, r *http.Request, err error) (answered bool) {
	status, _ := describe(err)
	h, origin := w.Header(), r.Header.Get("Origin")
	if origin == "" || status != http.StatusTooManyRequests && status != http.StatusServiceUnavailable && status != http.StatusGatewayTimeout {
		return false
	}
	h.Set("Vary", "Origin")
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Expose-Headers", "Retry-After")
	method := r.Header.Get("Access-Control-Request-Method")
	if r.Method != http.MethodOptions || method == "" {
		return false
	}
	h.Set("Access-Control-Allow-Methods", method)
	h.Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
	h.Set("Access-Control-Max-Age", "0")
	w.WriteHeader(http.StatusNoContent)
	return true
}

// admit checks where a request comes from, and how often. It may answer with a redirect.
func (g *gate) admit(r *http.Request, route ext.Route) (admitted bool, err error) {
	navigates := route.Linkable && r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Dest") == "document"
	if navigates {
		r.Header.Del("Sec-Fetch-Site")
	}
	check := checkOrigin
	if route.CrossOrigin && route.Public != nil {
		check = checkHost
	}
	if err := check(r, g.limits.Hosts); err != nil {
		return false, err
	}
	address := g.address()
	switch exposed := r.TLS == nil && address.IsValid() && !address.IsLoopback(); {
	case !g.server.rates.allow(address, g.limits.Rate, g.server.Clock.Now()):
		return false, errTooManyRequests
	case exposed && route.Linkable:
		http.Redirect(g.response, r, "https://"+r.Host+r.URL.RequestURI(), http.StatusFound)
		return false, nil
	case exposed:
		return false, pgerr.New(pgerr.InsufficientPrivilege, "requests from other machines need HTTPS").WithHint("The same port takes https://.")
	}
	return true, nil
}

func (g *gate) serve(r *http.Request, route ext.Route) error {
	if !forwarded(r) {
		if admitted, err := g.admit(r, route); !admitted {
			return err
		}
	}
	if route.OnLeader {
		if leads, err := g.server.Leads(r.Context()); err != nil {
			return err
		} else if !leads {
			return g.forward()
		}
	}
	switch {
	case route.Public != nil:
		return route.Public(g.response, r, g)
	case r.ContentLength > g.limits.Body:
		return &http.MaxBytesError{Limit: g.limits.Body}
	}
	user, password, _ := r.BasicAuth()
	conn, err := g.Login(r.Context(), ext.Credentials{User: user, Password: password, Database: cmp.Or(r.PathValue("database"), r.URL.Query().Get("database"))})
	if err != nil {
		return err
	}
	defer conn.Close(r.Context())
	return route.Serve(g.response, r, conn)
}

// checkHost prevents DNS rebinding. An IP address cannot be rebound, so any is accepted.
func checkHost(r *http.Request, hosts func() []string) error {
	name := strings.TrimSuffix(strings.ToLower((&url.URL{Host: r.Host}).Hostname()), ".")
	_, notAddress := netip.ParseAddr(name)
	if notAddress != nil && name != "localhost" && !slices.ContainsFunc(hosts(), func(h string) bool { return h != "" && strings.EqualFold(h, name) }) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "host %q is not a name of this node", name).WithHint("Add it to datapunk.http_hosts.")
	}
	return nil
}

// checkOrigin keeps W2.
func checkOrigin(r *http.Request, hosts func() []string) error {
	if err := checkHost(r, hosts); err != nil {
		return err
	}
	origin, site := r.Header.Get("Origin"), r.Header.Get("Sec-Fetch-Site")
	own := origin == "" || strings.EqualFold(origin, "https://"+r.Host) || r.TLS == nil && strings.EqualFold(origin, "http://"+r.Host)
	if !own || site == "cross-site" || site == "same-site" {
		return pgerr.New(pgerr.InsufficientPrivilege, "requests from other origins are not allowed")
	}
	return nil
}

// response notes whether an answer has begun.
type response struct {
	http.ResponseWriter
	begun       bool
	beforeWrite func() // may be nil
}

func (r *response) WriteHeader(status int) {
	r.beginWrite()
	r.ResponseWriter.WriteHeader(status)
}

func (r *response) Write(p []byte) (int, error) {
	r.beginWrite()
	return r.ResponseWriter.Write(p)
}

func (r *response) beginWrite() {
	if r.begun = true; r.beforeWrite != nil {
		r.beforeWrite()
	}
}

// Unwrap is for http.ResponseController.
func (r *response) Unwrap() http.ResponseWriter { return r.ResponseWriter }
