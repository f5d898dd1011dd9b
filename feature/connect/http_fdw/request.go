package http_fdw

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"datapunk/feature/internal/connector"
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

func newClient(remote *connector.Remote, t *fdw.Table) (*Client, error) {
	c := &Client{connector.HTTP{Remote: remote, MaxBytes: connector.Int(t.Options, "max_page_bytes", defaultPageBytes),
		Header: withHeaders(http.Header{"Accept": {"application/json"}, "User-Agent": {"datapunk"}}, t.ServerOptions),
		Secret: withHeaders(connector.BasicAuth(remote.Username, remote.Password), remote.Mapping)}}
	if token := connector.Text(remote.Mapping, "token"); token != "" {
		if c.Secret.Get("Authorization") != "" {
			return nil, connector.Invalid("option \"token\" cannot be combined with \"username\" or an Authorization header")
		}
		c.Secret.Set("Authorization", "Bearer "+token)
	}
	if c.Origin = connector.TrustedURL(t, "url"); !c.Origin.IsAbs() && (len(c.Secret) > 0 || c.TLS != nil) {
		return nil, connector.Invalid("credentials and certificates need option \"url\" on server \"%s\"", remote.Server.Name).
			WithDetail("They are used only for the origin of that URL.")
	}
	return c, nil
}

// Send makes a request, and retries transient failures. A POST has no waiting user, so max_retry_wait shortens its wait instead of failing.
// The error for a status comes with its response.
func (c *Client) Send(ctx context.Context, method, address string, content []byte) (*http.Response, []byte, error) {
	longest := time.Duration(connector.Int(c.Server.Options, "max_retry_wait", defaultRetryWait)) * time.Second
	for attempt := 0; ; attempt++ {
		response, body, err := c.Do(ctx, method, address, content)
		transient, wait := pgerr.Is(err, pgerr.ConnectionFailure), retry.Policy{First: retry.Default.First, Max: longest}.Delay(attempt)
		if err == nil {
			status := response.StatusCode
			if status/100 == 2 {
				return response, body, nil
			}
			err = pgerr.Newf(pgerr.FdwError, "server \"%s\" returned HTTP status %d %s", c.Server.Name, status, http.StatusText(status))
			asked, ok := c.retryAfter(response.Header.Get("Retry-After"))
			if transient = ok || slices.Contains(transientStatuses, status); ok {
				wait = asked
			}
		}
		switch {
		case !transient || attempt == connector.Int(c.Server.Options, "retries", defaultRetries):
			return response, nil, err
		case wait > longest && method == http.MethodGet:
			return nil, nil, pgerr.Of(err).WithDetail("Its Retry-After of %v exceeds option max_retry_wait.", wait.Round(time.Second))
		case !c.Host.Sleep(ctx, min(wait, longest)):
			return nil, nil, context.Cause(ctx)
		}
	}
}

func (c *Client) retryAfter(value string) (time.Duration, bool) {
	if seconds, err := strconv.ParseFloat(value, 64); err == nil && seconds >= 0 {
		return time.Duration(min(seconds, 1e9) * float64(time.Second)), true
	}
	at, err := http.ParseTime(value)
	return max(at.Sub(c.Host.Now()), 0), err == nil
}
