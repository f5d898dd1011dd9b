package outbound

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"datapunk/internal/seeother"
)

const maxRedirects = 10

// publicHeaders follow a redirect to another origin. Any other header may be a credential.
var publicHeaders = []string{"Accept", "Accept-Encoding", "Accept-Language", "Cache-Control", "Content-Encoding", "Content-Language", "Content-Type",
	"Idempotency-Key", "If-Match", "If-Modified-Since", "If-None-Match", "If-Range", "If-Unmodified-Since", "Range", "User-Agent"}

// checkRedirect is the redirect policy of all clients. The caller gets the 3xx response if following it would change the method, lose
// the body, or send the body without TLS: the new location's 200 would pass for a delivery.
func checkRedirect(next *http.Request, via []*http.Request) error {
	first, last := via[0], via[len(via)-1]
	switch {
	case len(via) > maxRedirects:
		return fmt.Errorf("stopped after %d redirects", maxRedirects)
	case next.Response.StatusCode == http.StatusSeeOther && seeother.Allowed(first.Context()):
	case next.Method != last.Method, hasBody(last) && (!hasBody(next) || last.URL.Scheme == "https" && next.URL.Scheme != "https"):
		return http.ErrUseLastResponse
	}
	if first.Referer() == "" { // net/http adds the previous URL, which may contain a secret
		next.Header.Del("Referer")
	}
	if foreign := func(r *http.Request) bool { return !sameOrigin(first.URL, r.URL) }; foreign(next) || slices.ContainsFunc(via, foreign) {
		maps.DeleteFunc(next.Header, func(name string, _ []string) bool { return !slices.Contains(publicHeaders, name) })
	}
	return nil
}

func hasBody(r *http.Request) bool { return r.Body != nil && r.Body != http.NoBody }

// sameOrigin compares scheme, host and port. It also accepts the step from http to https on the default ports.
func sameOrigin(from, to *url.URL) bool {
	a, b := schemeAndPort(from), schemeAndPort(to)
	return strings.EqualFold(from.Hostname(), to.Hostname()) && (a == b || a == "http:80" && b == "https:443")
}

func schemeAndPort(u *url.URL) string {
	if u.Scheme == "https" {
		return "https:" + cmp.Or(u.Port(), "443")
	}
	return u.Scheme + ":" + cmp.Or(u.Port(), "80")
}
