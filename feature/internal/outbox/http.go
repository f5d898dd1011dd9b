package outbox

import (
	"cmp"
	"context"
	"mime"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/net/http/httpguts"

	"datapunk/ext"
	"datapunk/feature/internal/httpsend"
	"datapunk/ingest/format/bom"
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
	request := httpsend.Request{Method: strings.ToUpper(r.Method), URL: r.URL, Header: http.Header{}, Body: []byte(r.Body)}
	for name, value := range r.Headers {
		request.Header.Set(name, value)
	}
	if r.Body != "" && request.Header.Get("Content-Type") == "" {
		request.Header.Set("Content-Type", "application/json")
	}
	request.Host = request.Header.Get("Host") // net/http ignores the header
	request.Header.Del("Accept-Encoding")     // net/http decompresses only if it has set this itself
	response, body, err := request.Do(ctx, client, limit)
	if response == nil {
		return nil, err
	} else if err == httpsend.ErrTooLarge {
		body, err = nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "the HTTP response, with status %d, exceeds %d bytes", response.StatusCode, limit)
	}
	return &Response{response.StatusCode, response.Header, ValidText(string(toUTF8(response, body)))}, err
}

func toUTF8(response *http.Response, body []byte) []byte {
	_, params, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	if set := charset.Find(params["charset"]); set != nil && !set.Plain() {
		if decoded, err := set.Decode(body); err == nil { // a mislabelled body must not fail a request that has taken effect
			return decoded
		}
	}
	return body
}

// ValidText replaces what a value of type text cannot contain, and applies a byte order mark.
func ValidText(text string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(bom.Decode(text), "\x00", "\ufffd"), "\ufffd")
}
