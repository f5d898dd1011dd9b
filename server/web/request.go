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

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// route is an ext.Route on one kind of listener.
type route struct {
	ext.Route
	public  bool
	anyRate bool // a page may load hundreds of static files at once
}

func (s *Server) handler(route route) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) { s.serveRoute(w, r, &route) }
}

// serveRoute checks and authenticates a request, and calls its route.
func (s *Server) serveRoute(w http.ResponseWriter, r *http.Request, route *route) {
	defer func() {
		if p := recover(); p != nil {
			if p != http.ErrAbortHandler {
				s.Logf("internal error in HTTP route %s: %v\n%s", route.Pattern, p, debug.Stack())
			}
			panic(http.ErrAbortHandler)
		}
	}()
	limits := s.Limits()
	ctx, cancel := context.WithTimeout(r.Context(), limits.Timeout)
	defer cancel()
	out := &response{ResponseWriter: w, deadlines: deadlines{control: http.NewResponseController(w), clock: s.Clock, timeout: limits.Timeout, timers: r.ProtoMajor == 2}}
	out.deadlines.begin()
	defer out.deadlines.end()
	g := &gate{server: s, request: r, response: out, limits: limits}
	defer func() { s.slots.release(out.held) }()
	err := g.resolveClient(route.public)
	r = r.WithContext(ctx)
	r.Body = http.MaxBytesReader(w, r.Body, limits.Body)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	if err == nil {
		err = g.serve(r, route)
	}
	if err != nil {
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
func (g *gate) admit(r *http.Request, route *route) (admitted bool, err error) {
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
	switch {
	case !route.anyRate && !g.server.rates.allow(g.address(), g.limits.Rate, g.server.Clock.Now()):
		return false, errTooManyRequests
	case g.exposed && route.Linkable:
		http.Redirect(g.response, r, "https://"+r.Host+r.URL.RequestURI(), http.StatusFound)
		return false, nil
	case g.exposed:
		return false, pgerr.New(pgerr.InsufficientPrivilege, "requests from other machines need HTTPS").WithHint("The same port takes https://.")
	}
	return true, nil
}

func (g *gate) serve(r *http.Request, route *route) error {
	if !forwarded(r) {
		if admitted, err := g.admit(r, route); !admitted {
			return err
		}
	}
	if err := g.hold(g.claim()); err != nil {
		return err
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
