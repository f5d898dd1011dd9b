// Package httpsend sends the HTTP requests of features. Its errors never contain the URL, which may hold a secret.
package httpsend

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"time"

	"datapunk/ext"
	"datapunk/types"
)

// NoRedirects is a CheckRedirect. A redirect would drop the body of a request, or pass on its secrets.
func NoRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// ErrTooLarge comes with a response whose body exceeds the limit.
var ErrTooLarge = errors.New("the HTTP response is too large")

// Request is an HTTP request.
type Request struct {
	Method, URL string
	Host        string // replaces that of URL in the header, unless it is empty
	Header      http.Header
	Body        []byte
}

// Do returns a response of any status, and up to limit bytes of its body. The response is not nil if its header has arrived.
func (r Request) Do(ctx context.Context, client *http.Client, limit int64) (*http.Response, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, r.Method, r.URL, bytes.NewReader(r.Body))
	if err != nil {
		return nil, nil, withoutURL(err)
	}
	maps.Copy(request.Header, r.Header)
	request.Host = cmp.Or(r.Host, request.Host)
	response, err := client.Do(request)
	if err != nil {
		return nil, nil, withoutURL(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, limit+1))
	if int64(len(body)) > limit {
		return response, body[:limit], ErrTooLarge
	}
	return response, body, err
}

func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}

// Refusal is a status that reports no success.
type Refusal int

func (r Refusal) Error() string {
	return fmt.Sprintf("it answered %d %s", int(r), http.StatusText(int(r)))
}

// Webhook is a receiver of JSON.
type Webhook struct {
	URL     string
	Token   string    // a bearer token, or ""
	Role    types.OID // whose right to call other servers applies
	Timeout time.Duration
}

// Post makes one attempt to deliver a value. Its error has nothing of the response but the status.
func (w Webhook) Post(ctx context.Context, h ext.Host, value any) error {
	client, err := h.HTTPClient(w.Role)
	if err != nil {
		return err
	}
	client.CheckRedirect, client.Timeout = NoRedirects, min(cmp.Or(client.Timeout, w.Timeout), w.Timeout)
	r := Request{Method: http.MethodPost, URL: w.URL, Header: http.Header{"Content-Type": {"application/json"}}}
	if r.Body, err = json.Marshal(value); err != nil {
		return err
	}
	if w.Token != "" {
		r.Header.Set("Authorization", "Bearer "+w.Token)
	}
	response, _, err := r.Do(ctx, client, 0)
	if response == nil {
		return err
	} else if response.StatusCode/100 != 2 {
		return Refusal(response.StatusCode)
	}
	return nil
}
