// Package http has the request functions of the pgsql-http extension, on the node's outbound client.
package http

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/seeother"
	"datapunk/internal/wait"
	"datapunk/sql/function"
	"datapunk/types/charset"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "http", Files: files, Functions: function.Table{
		"http_json": ext.Function(send),
		"urlencode": function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
			out.SetString(i, url.QueryEscape(args[0].String(i)))
			return nil
		}),
		"http_set_curlopt": ext.Function(func(ext.Session, ext.Row) (any, error) {
			return nil, pgerr.Unsupported("http_set_curlopt").WithHint("Set datapunk.outbound_timeout or statement_timeout.")
		}),
	}})
}

// maxContent is the largest body of a response.
const maxContent = 16 << 20

// message is an http_request or an http_response.
type message struct {
	Method      string   `json:"method,omitempty"`
	URI         string   `json:"uri,omitempty"`
	Status      int      `json:"status,omitempty"`
	Headers     []header `json:"headers"`
	ContentType string   `json:"content_type,omitempty"`
	Content     string   `json:"content,omitempty"`
}

type header struct {
	Field string `json:"field"`
	Value string `json:"value"`
}

// send implements http_json.
func send(s ext.Session, args ext.Row) (any, error) {
	client, err := s.Host().HTTPClient(s.User().OID)
	if err != nil {
		return nil, err
	}
	var request message
	if err := json.Unmarshal([]byte(args.Text(0)), &request); err != nil || request.Method == "" || request.URI == "" {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "an HTTP request needs a method and a URI")
	}
	ctx := function.Pinned(s.Context())
	response, err := exchange(seeother.Allow(ctx), client, request)
	if err != nil {
		if own, ok := errors.AsType[*pgerr.Error](err); ok {
			return nil, own
		}
		if wrapped, ok := errors.AsType[*url.Error](err); ok {
			err = wrapped.Err // without the URL, which may hold a secret
		}
		return nil, cmp.Or[error](ctx.Err(), pgerr.Newf(pgerr.ExternalRoutineException, "HTTP request failed: %v", err))
	}
	text, err := json.Marshal(response)
	return string(text), err
}

func exchange(ctx context.Context, client *http.Client, m message) (*message, error) {
	request, err := http.NewRequestWithContext(ctx, strings.ToUpper(m.Method), m.URI, strings.NewReader(m.Content))
	if err != nil {
		return nil, err
	}
	for _, h := range m.Headers {
		request.Header.Add(h.Field, h.Value)
	}
	request.Host = cmp.Or(request.Header.Get("Host"), request.Host) // net/http ignores the header
	if request.Header.Get("Accept-Encoding") != "identity" {
		request.Header.Del("Accept-Encoding") // net/http decompresses only if it has set this itself
	}
	if m.ContentType != "" {
		request.Header.Set("Content-Type", m.ContentType)
	}
	defer wait.Begin(ctx, wait.Remote).End()
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := readText(response)
	if err != nil {
		return nil, err
	}
	out := &message{Status: response.StatusCode, ContentType: response.Header.Get("Content-Type"), Content: string(body)}
	for _, field := range slices.Sorted(maps.Keys(response.Header)) {
		for _, value := range response.Header[field] {
			out.Headers = append(out.Headers, header{field, value})
		}
	}
	return out, nil
}

// readText returns the body of a response in UTF-8.
func readText(response *http.Response) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(response.Body, maxContent+1))
	if err != nil {
		return nil, err
	}
	if len(body) > maxContent {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "the HTTP response exceeds %d MB", maxContent>>20)
	}
	_, params, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	if set := charset.Find(params["charset"]); set != nil && !set.Plain() {
		return set.Decode(body)
	}
	if !utf8.Valid(body) || bytes.IndexByte(body, 0) >= 0 {
		return nil, pgerr.Unsupported("an HTTP response that is not text in UTF-8 or its declared charset")
	}
	return body, nil
}
