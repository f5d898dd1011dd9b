package outbox

import (
	"cmp"
	"context"
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/net/http/httpguts"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/charset"
)

// Request is the HTTP request of a task.
type Request struct {
	Method, URL, Body string
	Headers           map[string]string
}

// Response has valid UTF-8 in its Body, with U+FFFD for other bytes.
type Response struct {
	Status int
	Header http.Header
	Body   string
}

// Check validates a request. Its errors do not quote the URL or a header's value, which may be secret.
func (r *Request) Check() error {
	if u, err := url.Parse(r.URL); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || strings.Contains(u.RawQuery, " ") {
		return pgerr.New(pgerr.InvalidParameterValue, "invalid URL").WithHint("It must begin with http:// or https://, and be percent-encoded.")
	}
	if !httpguts.ValidHeaderFieldName(r.Method) { // both are tokens
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid HTTP method %q", r.Method)
	}
	for name, value := range r.Headers {
		if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid HTTP header %q", name)
		}
	}
	return nil
}

// Send makes the request on behalf of a role. A body of more than limit bytes is an error.
func (r *Request) Send(ctx context.Context, h ext.Host, role types.OID, limit int64) (*Response, error) {
	client, err := h.HTTPClient(role)
	if err = cmp.Or(err, r.Check()); err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, strings.ToUpper(r.Method), r.URL, strings.NewReader(r.Body))
	if err != nil {
		return nil, err
	}
	for name, value := range r.Headers {
		request.Header.Set(name, value)
	}
	if r.Body != "" && request.Header.Get("Content-Type") == "" {
		request.Header.Set("Content-Type", "application/json")
	}
	request.Host = cmp.Or(request.Header.Get("Host"), request.Host) // net/http ignores the header
	request.Header.Del("Accept-Encoding")                           // net/http decompresses only if it has set this itself
	response, err := client.Do(request)
	if err != nil {
		return nil, errors.Unwrap(err) // a url.Error
	}
	defer response.Body.Close()
	body, err := readBody(response, limit)
	return &Response{response.StatusCode, response.Header, ValidText(string(body))}, err
}

func readBody(response *http.Response, limit int64) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(response.Body, limit+1))
	if int64(len(body)) > limit {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "the HTTP response, with status %d, exceeds %d bytes", response.StatusCode, limit)
	}
	_, params, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	if set := charset.Find(params["charset"]); err == nil && set != nil && !set.Plain() {
		if decoded, err := set.Decode(body); err == nil { // a mislabelled body must not fail a request that has taken effect
			return decoded, nil
		}
	}
	return body, err
}

// ValidText replaces what a value of type text cannot contain, and removes a byte order mark.
func ValidText(text string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(strings.TrimPrefix(text, "\ufeff"), "\x00", "\ufffd"), "\ufffd")
}
