package http_fdw

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/remote"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// The defaults of options.
const (
	defaultRetries   = 3
	defaultRetryWait = 60 // seconds
	defaultPages     = 10_000
	defaultPageBytes = 32 << 20
)

var transientStatuses = []int{http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusInternalServerError, http.StatusBadGateway,
	http.StatusServiceUnavailable, http.StatusGatewayTimeout}

// Client makes requests with the options of a server.
type Client struct{ connector.HTTP }

// NewClient returns a client with the options of an http_fdw server and of a user's mapping. The caller has to check that the user may
// use the server.
func NewClient(env *function.Env, server *fdw.Server, user types.OID) (*Client, error) {
	remote, err := spec.Open(env, server, user)
	if err != nil {
		return nil, err
	}
	return newClient(remote, &fdw.Table{Server: server, ServerOptions: server.Options})
}

func newClient(remote *connector.Remote, t *fdw.Table) (_ *Client, err error) {
	c := &Client{connector.HTTP{Remote: remote, MaxBytes: connector.Int(t.Options, "max_page_bytes", defaultPageBytes),
		Header: withHeaders(http.Header{"Accept": {"application/json"}, "User-Agent": {"datapunk"}}, t.ServerOptions),
		Secret: withHeaders(connector.BasicAuth(remote.Username, remote.Password), remote.Mapping)}}
	if token := connector.Text(remote.Mapping, "token"); token != "" {
		if c.Secret.Get("Authorization") != "" {
			return nil, connector.Invalid("option \"token\" cannot be combined with \"username\" or an Authorization header")
		}
		c.Secret.Set("Authorization", "Bearer "+token)
	}
	if c.OAuth, err = remote.OAuth(); err != nil {
		return nil, err
	} else if c.OAuth != nil && c.Secret.Get("Authorization") != "" {
		return nil, connector.Invalid("option \"client_id\" cannot be combined with \"token\", \"username\" or an Authorization header")
	}
	if c.Origin = connector.TrustedURL(t, "url"); !c.Origin.IsAbs() && (len(c.Secret) > 0 || c.OAuth != nil || c.TLS != nil) {
		return nil, connector.Invalid("credentials and certificates need option \"url\" on server \"%s\"", remote.Server.Name).
			WithDetail("They are used only for the origin of that URL.")
	}
	return c, nil
}

// Send makes a request, and retries transient failures. A POST has no waiting user, so max_retry_wait shortens its wait instead of failing.
// The error for a status comes with its response and body.
func (c *Client) Send(ctx context.Context, method, address string, content []byte) (*http.Response, []byte, error) {
	longest := time.Duration(connector.Int(c.Server.Options, "max_retry_wait", defaultRetryWait)) * time.Second
	for attempt := 0; ; attempt++ {
		response, body, err := c.Do(ctx, method, address, content)
		transient, wait := pgerr.Is(err, pgerr.ConnectionFailure), retry.Policy{First: retry.Default.First, Max: longest}.Delay(attempt)
		if err == nil {
			status := response.StatusCode
			pending := status == http.StatusAccepted && method == http.MethodGet // the result is not ready
			if status/100 == 2 && !pending {
				return response, body, nil
			}
			e := pgerr.Newf(pgerr.FdwError, "server \"%s\" returned HTTP status %d %s", c.Server.Name, status, http.StatusText(status))
			if err = e; method == http.MethodGet {
				document, _, _ := parseJSON(body)
				err = c.withMessage(e, document, response.Request.URL)
			}
			asked, ok := remote.RetryAfter(response, c.Host.Now())
			if transient = ok || pending || slices.Contains(transientStatuses, status); ok {
				wait = asked
			}
		}
		switch {
		case !transient || attempt == connector.Int(c.Server.Options, "retries", defaultRetries):
			return response, body, err
		case wait > longest && method == http.MethodGet:
			return nil, nil, pgerr.Of(err).WithDetail("Its Retry-After of %v exceeds option max_retry_wait.", wait.Round(time.Second))
		case !c.Host.Sleep(ctx, min(wait, longest)):
			return nil, nil, context.Cause(ctx)
		}
	}
}

// withMessage adds what a document says about an error, unless that may quote a secret of the request.
func (c *Client) withMessage(e *pgerr.Error, document []byte, requested *url.URL) *pgerr.Error {
	text, secrets := message(document), []string{c.Password}
	for _, values := range slices.AppendSeq(slices.Collect(maps.Values(c.Secret)), maps.Values(requested.Query())) {
		for _, value := range values {
			secrets = append(secrets, strings.Fields(value)...)
		}
	}
	for pair := range strings.SplitSeq(requested.RawQuery, "&") {
		_, encoded, _ := strings.Cut(pair, "=")
		secrets = append(secrets, encoded)
	}
	const shortest, longest = 4, 300
	quoted := func(secret string) bool { return len(secret) >= shortest && strings.Contains(text, secret) }
	if text == "" || len(text) > longest || slices.ContainsFunc(secrets, quoted) || c.OAuth != nil && longWord.MatchString(text) {
		return e
	}
	return e.WithDetail("It said: %s", text)
}

// longWord matches what may be an access token.
var longWord = regexp.MustCompile(`\S{16}`)
