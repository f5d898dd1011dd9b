package llm

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/outbox"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
)

// The SQLSTATEs of requests.
const (
	rejectedInput = "22000"
	serverFailure = "38000" // may be caused by an input
	unavailable   = "08004"
	overBudget    = "53400"
	readOnly      = "25006"
)

// request gets the answers for one batch, and charges them.
func (c *client) request(ctx context.Context, texts []string) ([]string, error) {
	body, estimate := c.endpoint.encode(c.model, c.kwargs, texts)
	day := c.Host.Now().UTC().Format(time.DateOnly)
	if err := c.account.reserve(ctx, day, estimate); err != nil {
		return nil, err
	}
	var answers []string
	var tokens int64
	body, billed, err := c.post(ctx, body)
	if err == nil {
		if answers, tokens, err = c.endpoint.decode(body, len(texts)); err != nil {
			err = pgerr.Newf(serverFailure, "invalid response of server %q: %v", c.Server.Name, err)
		}
	}
	if billed {
		tokens = cmp.Or(tokens, estimate)
	}
	c.counters.tokens.Add(tokens)
	return answers, cmp.Or(err, c.account.adjust(context.WithoutCancel(ctx), day, tokens-estimate))
}

// post sends a request with retries. billed reports whether the server may have done the work: it has answered, or the caller
// has stopped waiting for it.
func (c *client) post(ctx context.Context, content []byte) (body []byte, billed bool, _ error) {
	longest := time.Duration(connector.Int(c.Server.Options, "max_retry_wait", 60)) * time.Second
	for attempt := 0; ; attempt++ {
		c.counters.requests.Add(1)
		began := c.Host.Now()
		response, body, err := c.Do(ctx, http.MethodPost, c.Origin.JoinPath(string(c.endpoint)).String(), content)
		if err == nil && response.StatusCode == http.StatusOK {
			return body, true, nil
		}
		c.counters.failures.Add(1)
		wait := retry.Policy{First: retry.Default.First, Max: longest}.Delay(attempt)
		var transient bool
		if err != nil {
			billed = billed || ctx.Err() != nil || c.Host.Now().Sub(began) >= c.Timeout || response != nil && response.StatusCode == http.StatusOK
			code := pgerr.Of(err).Code
			transient = code != pgerr.InsufficientPrivilege && code != pgerr.ProgramLimitExceeded
		} else {
			status := response.StatusCode
			transient = status == http.StatusRequestTimeout || status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
			wait, err = retryAfter(response.Header.Get("Retry-After"), c.Host.Now(), wait), c.statusError(status, body)
		}
		switch {
		case !transient || attempt == connector.Int(c.Server.Options, "retries", 3):
			return nil, billed, err
		case wait > longest:
			return nil, billed, pgerr.Of(err).WithHint("Its Retry-After of %v exceeds option max_retry_wait.", wait.Round(time.Second))
		case !c.Host.Sleep(ctx, wait):
			return nil, billed, context.Cause(ctx)
		}
	}
}

func retryAfter(header string, now time.Time, otherwise time.Duration) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(header); err == nil {
		return max(at.Sub(now), 0)
	}
	return otherwise
}

// statusError quotes the start of a response, without the key.
func (c *client) statusError(status int, body []byte) error {
	const maxDetail = 500
	e := pgerr.Newf(unavailable, "server %q returned status %d", c.Server.Name, status)
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden: // these responses tend to quote a part of the key
		return e.WithHint("Check option api_key of the user mapping.")
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		e.Code = rejectedInput
	case http.StatusInternalServerError:
		e.Code = serverFailure
	}
	text := string(body)
	if key := connector.Text(c.Mapping, "api_key"); key != "" {
		text = strings.ReplaceAll(strings.ReplaceAll(text, `\/`, "/"), key, "[api_key]")
	}
	return e.WithDetail("%s", outbox.ValidText(text[:min(len(text), maxDetail)]))
}
