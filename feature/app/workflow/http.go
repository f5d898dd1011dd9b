package workflow

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/outbox"
	"datapunk/internal/textutil"
	"datapunk/types"
	"datapunk/types/vector"
)

// statusError is a response whose status is not 2xx.
type statusError struct {
	status     int
	body       string
	retryAfter time.Duration
}

func (e *statusError) Error() string { return fmt.Sprintf("HTTP status %d: %.500s", e.status, e.body) }

// temporary includes 409, by which a server says that a request with the same idempotency key is still running.
func (e *statusError) temporary() bool {
	return e.status >= 500 || e.status == http.StatusRequestTimeout || e.status == http.StatusConflict || e.status == http.StatusTooManyRequests
}

// attemptHTTP holds no transaction while it waits for the response.
func (t *task) attemptHTTP(ctx context.Context) error {
	var request *outbox.Request
	err := t.evaluate(ctx, t.request, func(_ ext.Session, output string) (err error) { request, err = t.buildRequest(output); return err })
	if err != nil {
		return err
	}
	response, err := request.Send(ctx, t.host, t.owner.OID, maxValueBytes)
	if err != nil {
		return err
	}
	if response.Status/100 != 2 {
		seconds, _ := strconv.ParseInt(response.Header.Get("Retry-After"), 10, 32) // 0 without one
		return &statusError{response.Status, response.Body, time.Duration(seconds) * time.Second}
	}
	return t.system(ctx, func(s ext.Session) error {
		if ext.SetValue(s.Env().Format, vector.New(types.JSONB, 1), 0, response.Body) == nil {
			return t.complete(s, response.Body)
		}
		return t.complete(s, textutil.JSON(response.Body))
	})
}

// buildRequest applies the result of the step's request query to the defaults.
func (t *task) buildRequest(overrides string) (*outbox.Request, error) {
	spec := struct {
		Method, URL string
		Headers     map[string]string
		Body        json.RawMessage
	}{Method: http.MethodPost, URL: t.url}
	decoder := json.NewDecoder(strings.NewReader(overrides))
	decoder.DisallowUnknownFields()
	if decoder.Decode(&spec) != nil || t.request != "" && overrides == "null" {
		return nil, invalid("the request query must return a JSON object with no other members than url, method, headers (of strings) and body")
	}
	r := &outbox.Request{Method: strings.ToUpper(spec.Method), URL: spec.URL, Headers: map[string]string{"Idempotency-Key": t.key}}
	for name, value := range spec.Headers {
		r.Headers[http.CanonicalHeaderKey(name)] = value
	}
	if spec.Body == nil && r.Method != http.MethodGet && r.Method != http.MethodHead {
		r.Body = t.argument
	} else if json.Unmarshal(spec.Body, &r.Body) != nil { // a string is sent as it is
		r.Body = string(spec.Body)
	}
	return r, nil
}
