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

// failedLoginCost is how many requests a refused login counts as.
const failedLoginCost = 20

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
	limits, control := s.Limits(), http.NewResponseController(w)
	ctx, cancel := context.WithTimeout(r.Context(), limits.Timeout)
	defer cancel()
	last := s.Clock.Now().Add(limits.Timeout + time.Second) // leaves time to say that it is over
	_ = control.SetReadDeadline(last)
	_ = control.SetWriteDeadline(last.Add(time.Second)) // also after a stalled body
	r = r.WithContext(ctx)
	r.Body = http.MaxBytesReader(w, r.Body, limits.Body)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	out := &response{ResponseWriter: w}
	if err := s.authorized(out, r, route, limits); err != nil {
		if out.begun {
			panic(http.ErrAbortHandler)
		}
		writeError(w, err)
	}
}

func (s *Server) authorized(w http.ResponseWriter, r *http.Request, route ext.Route, limits Limits) error {
	if err := checkOrigin(r, limits.Hosts); err != nil {
		return err
	}
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // not valid on a Unix socket
	address := peer.Addr().Unmap()
	user, password, _ := r.BasicAuth()
	database := cmp.Or(r.PathValue("database"), r.URL.Query().Get("database"), "postgres")
	switch {
	case !s.rates.allow(address, limits.Rate, s.Clock.Now()):
		return errTooManyRequests
	case r.ContentLength > limits.Body:
		return &http.MaxBytesError{Limit: limits.Body}
	case r.TLS == nil && address.IsValid() && !address.IsLoopback():
		return pgerr.New(pgerr.InsufficientPrivilege, "requests from other machines need HTTPS").WithHint("The same port takes https://.")
	case user == "" || password == "" || strings.ContainsRune(user+password+database, 0):
		return pgerr.New(pgerr.InvalidAuthorizationSpecification, "a role name and its password are required").
			WithHint("Use HTTP Basic authentication. HTTP needs a password even where SQL connections are trusted.")
	}
	conn, err := s.Login(r, user, password, database)
	if err != nil {
		if status, _ := describe(err); status == http.StatusUnauthorized {
			s.rates.charge(address, limits.Rate, s.Clock.Now(), failedLoginCost)
		}
		return err
	}
	defer conn.Close(r.Context())
	return route.Serve(w, r, conn)
}

// checkOrigin keeps W2. An IP address cannot be rebound, so any is accepted as Host.
func checkOrigin(r *http.Request, hosts []string) error {
	name := strings.TrimSuffix(strings.ToLower((&url.URL{Host: r.Host}).Hostname()), ".")
	_, notAddress := netip.ParseAddr(name)
	if notAddress != nil && name != "localhost" && !slices.ContainsFunc(hosts, func(h string) bool { return h != "" && strings.EqualFold(h, name) }) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "host %q is not a name of this node", name).WithHint("Add it to datapunk.http_hosts.")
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
	begun bool
}

func (r *response) WriteHeader(status int) {
	r.begun = true
	r.ResponseWriter.WriteHeader(status)
}

func (r *response) Write(p []byte) (int, error) {
	r.begun = true
	return r.ResponseWriter.Write(p)
}

// Unwrap is for http.ResponseController.
func (r *response) Unwrap() http.ResponseWriter { return r.ResponseWriter }
