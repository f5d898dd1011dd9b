package connector

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"datapunk/feature/internal/httpsend"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
)

// HTTPURL accepts an absolute URL without credentials.
func HTTPURL(value string) error {
	u, err := url.Parse(value)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("must be an http or https URL")
	}
	if u.User != nil {
		return errors.New("credentials belong in a user mapping")
	}
	return nil
}

// SameOrigin reports whether two URLs have the same scheme, host and port.
func SameOrigin(a, b *url.URL) bool {
	port := "80"
	if a.Scheme == "https" {
		port = "443"
	}
	return a.Scheme == b.Scheme && strings.EqualFold(a.Hostname(), b.Hostname()) && cmp.Or(a.Port(), port) == cmp.Or(b.Port(), port)
}

// TrustedURL returns the URL in a validated option whose origin may get a server's secrets, or an empty one. A table's option counts
// only if the server's owner chose it, since other roles may use a mapping without being allowed to read it.
func TrustedURL(t *fdw.Table, option string) *url.URL {
	text := Text(t.Server.Options, option)
	if text == "" && t.Owner == t.Server.Owner {
		text = Text(t.Options, option)
	}
	u, _ := url.Parse(text)
	return u
}

// HTTP makes requests for a foreign server.
type HTTP struct {
	*Remote
	// Origin is the only origin that gets Secret, the tokens of OAuth and the TLS options.
	Origin         *url.URL
	Header, Secret http.Header
	OAuth          *OAuth // or nil
	MaxBytes       int
}

// authorizer adds the secrets below the client, so that they are never copied to a redirected request.
type authorizer struct {
	*HTTP
	own, other http.RoundTripper
}

func (a authorizer) RoundTrip(r *http.Request) (*http.Response, error) {
	if !SameOrigin(a.Origin, r.URL) {
		return a.other.RoundTrip(r)
	}
	for attempt := 1; ; attempt++ {
		out := r.Clone(r.Context())
		if maps.Copy(out.Header, a.Secret); a.OAuth == nil {
			return a.own.RoundTrip(out)
		}
		token, err := a.OAuth.Token(r.Context())
		if err == nil && r.GetBody != nil {
			out.Body, err = r.GetBody()
		}
		if err != nil {
			return nil, err
		}
		out.Header.Set("Authorization", "Bearer "+token)
		response, err := a.own.RoundTrip(out)
		if err != nil || response.StatusCode != http.StatusUnauthorized || attempt == 2 {
			return response, err
		}
		response.Body.Close()
		a.OAuth.Reject(token) // it may have been revoked
	}
}

// Get returns a response of any status, and its body. Errors do not contain the URL.
func (h *HTTP) Get(ctx context.Context, address string) (response *http.Response, body []byte, err error) {
	return h.Do(ctx, http.MethodGet, address, nil)
}

// Do is Get with any method. Content is not redirected, since most redirects would drop it.
func (h *HTTP) Do(ctx context.Context, method, address string, content []byte) (response *http.Response, body []byte, err error) {
	client, err := h.Host.HTTPClient(h.Server.Owner)
	if err != nil {
		return nil, nil, err
	}
	if content != nil {
		client.CheckRedirect = httpsend.NoRedirects
	}
	a := authorizer{h, client.Transport, client.Transport}
	if transport, ok := client.Transport.(*http.Transport); ok && h.TLS != nil {
		transport = transport.Clone()
		transport.TLSClientConfig, a.own = h.TLS, transport
	}
	client.Transport, client.Timeout = a, 0 // Call sets the deadline
	err = h.Call(ctx, func(ctx context.Context) (err error) {
		request := httpsend.Request{Method: method, URL: address, Header: h.Header, Body: content}
		if response, body, err = request.Do(ctx, client, int64(h.MaxBytes)); err == httpsend.ErrTooLarge {
			return pgerr.Newf(pgerr.ProgramLimitExceeded, "response of server \"%s\" is larger than %d bytes", h.Server.Name, h.MaxBytes)
		}
		return err
	})
	return response, body, err
}

// BasicAuth returns the header for HTTP Basic authentication, which is empty without a user name.
func BasicAuth(username, password string) http.Header {
	r := http.Request{Header: http.Header{}}
	if username != "" {
		r.SetBasicAuth(username, password)
	}
	return r.Header
}
