package tracing

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/httpsend"
)

const (
	requestTimeout   = 10 * time.Second
	maxResponseBytes = 64 << 10
	maxRetrySeconds  = 30
	tracesPath       = "/v1/traces"
)

// newClient returns a client that follows no redirect, which would pass the headers on.
func newClient() *http.Client {
	return &http.Client{Timeout: requestTimeout, CheckRedirect: httpsend.NoRedirects,
		Transport: &http.Transport{DialContext: (&net.Dialer{Timeout: requestTimeout}).DialContext, TLSHandshakeTimeout: requestTimeout,
			IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: maxResponseBytes}}
}

// outcome is the result of one request.
type outcome struct {
	accepted int
	retry    bool
	after    time.Duration // Retry-After
}

func (e *exporter) post(ctx context.Context, batch []ext.Span) (outcome, error) {
	codec := encodings[e.host.Setting(protocolSetting)]
	request, err := e.newRequest(codec, batch)
	if err != nil {
		return outcome{}, err
	}
	response, body, err := request.Do(ctx, e.client, maxResponseBytes)
	if response == nil { // otherwise the status decides
		return outcome{retry: true}, err
	}
	if code := response.StatusCode; code/100 != 2 {
		seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
		transient := code == http.StatusTooManyRequests || code >= http.StatusBadGateway && code <= http.StatusGatewayTimeout
		return outcome{retry: transient, after: time.Duration(min(max(seconds, 0), maxRetrySeconds)) * time.Second},
			fmt.Errorf("the collector returned %d %s", code, http.StatusText(code))
	}
	if rejected, why := codec.rejected(body); rejected > 0 {
		return outcome{accepted: max(len(batch)-int(rejected), 0)}, fmt.Errorf("the collector rejected %d spans: %.200q", rejected, why)
	}
	return outcome{accepted: len(batch)}, nil
}

func (e *exporter) newRequest(codec encoding, batch []ext.Span) (*httpsend.Request, error) {
	target, err := url.Parse(e.host.Setting(endpointSetting))
	if err != nil {
		return nil, errors.Unwrap(err)
	}
	if !strings.HasSuffix(target.Path, tracesPath) {
		target = target.JoinPath(tracesPath)
	}
	body, err := codec.encode(e.resource(), batch)
	if err != nil {
		return nil, err
	}
	request := &httpsend.Request{Method: http.MethodPost, URL: target.String(), Body: body}
	if request.Header, err = parseHeaders(e.host.Setting(headersSetting)); err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", codec.contentType)
	return request, nil
}

// resource describes the node.
func (e *exporter) resource() []ext.Attribute {
	machine, _ := os.Hostname()
	return []ext.Attribute{{Key: "service.name", Value: e.host.Setting(serviceSetting)}, {Key: "host.name", Value: machine},
		{Key: "service.instance.id", Value: net.JoinHostPort(machine, e.host.Setting("port"))}}
}
