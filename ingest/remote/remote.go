// Package remote reads files over HTTP and from S3, and writes them to S3. It uses only the clients, endpoints and keys that it is given.
package remote

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/ingest/files"
	"datapunk/ingest/format"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/internal/s3"
)

// Store is a files.Store for paths and URLs. Its functions return errors for what the user may not access.
//
// A client's Timeout limits how long a transfer may stall, and not how long it takes.
type Store struct {
	Local     func() (files.Store, error)
	HTTP      func() (*http.Client, error)
	S3        func(url string) (*s3.Endpoint, error)
	Spooler   format.Spooler
	Interrupt func() error
	Clock     clock.Clock // nil for the wall clock

	cache cache
}

func (s *Store) now() time.Time { return cmp.Or[clock.Clock](s.Clock, clock.Wall{}).Now() }

// List implements files.Store. An HTTP URL is never a pattern.
func (s *Store) List(pattern string) ([]string, error) {
	names, _, err := s.ListVersions(pattern)
	return names, err
}

// ListVersions implements files.VersionedStore.
func (s *Store) ListVersions(pattern string) ([]string, map[string]files.Version, error) {
	switch files.Scheme(pattern) {
	case "s3":
		return s.listObjects(pattern)
	case "":
		local, err := s.Local()
		if err != nil {
			return nil, nil, err
		}
		return files.Versioned(local).ListVersions(pattern)
	}
	_, err := s.HTTP()
	return []string{pattern}, nil, err
}

// Open implements files.Store.
func (s *Store) Open(name string) (*format.File, error) {
	f, _, err := s.OpenChanged(name, files.Version{})
	return f, err
}

// OpenChanged implements files.VersionedStore.
func (s *Store) OpenChanged(name string, known files.Version) (*format.File, files.Version, error) {
	if files.Scheme(name) == "" {
		local, err := s.Local()
		if err != nil {
			return nil, files.Version{}, err
		}
		return files.Versioned(local).OpenChanged(name, known)
	}
	r, err := s.locate(name)
	if err != nil {
		return nil, files.Version{}, err
	}
	return r.open(known)
}

// resource is a URL and how to send requests for it.
type resource struct {
	store    *Store
	name     string // without secrets
	url      url.URL
	client   *http.Client
	endpoint *s3.Endpoint // nil for plain HTTP
}

func (s *Store) locate(name string) (r *resource, err error) {
	if files.Scheme(name) == "s3" {
		return s.locateObject(name, true)
	}
	u, err := url.Parse(name)
	if err != nil || u.Hostname() == "" {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid URL").WithHint("Write special characters as %%XX.")
	}
	r = &resource{store: s, name: files.Redacted(name), url: *u}
	r.client, err = s.HTTP()
	return r, err
}

type request struct {
	method string
	query  url.Values // for S3
	header http.Header
	body   []byte
	handle func(*http.Response) error // is called for a successful response, perhaps once per attempt
}

const (
	attempts = 3
	tick     = 50 * time.Millisecond
	// maxRetryAfter is the longest wait that a server can ask for.
	maxRetryAfter = time.Minute
)

var errStalled = errors.New("the server did not respond in time")

// transient marks an error after which another attempt may succeed.
type transient struct {
	error
	wait time.Duration // that the server asks for
}

// do sends a request, and repeats it after a broken connection or a server error.
func (r *resource) do(q request) error { return r.repeat(func() error { return r.attempt(q) }) }

func (r *resource) repeat(try func() error) error {
	for attempt := 1; ; attempt++ {
		err := try()
		if t, ok := err.(transient); ok {
			if err = t.error; attempt < attempts && t.wait <= maxRetryAfter {
				if err = r.pause(max(t.wait, retry.Policy{First: tick, Max: time.Second}.Delay(attempt))); err == nil {
					continue
				}
			}
		}
		if _, ours := err.(*pgerr.Error); err == nil || ours || format.Interrupted(err) {
			return err
		}
		return r.errorf(pgerr.IoError, "%s", err)
	}
}

func (r *resource) pause(d time.Duration) (err error) {
	for ; d > 0 && err == nil; d -= tick {
		<-time.After(min(d, tick))
		err = r.store.Interrupt()
	}
	return err
}

func (r *resource) errorf(code pgerr.Code, message string, args ...any) *pgerr.Error {
	return (&format.File{Name: r.name}).Errorf(code, message, args...)
}

func (r *resource) attempt(q request) error {
	out, client, moved := &http.Request{Method: q.method, URL: new(r.url), Header: http.Header{}}, *r.client, new(atomic.Bool)
	for name, values := range q.header {
		out.Header[name] = values
	}
	out.Header.Set("Accept-Encoding", "identity")
	ctx, cancel := context.WithCancelCause(out.Context())
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() { cancel(r.watch(ctx, moved)) })
	endpoint := r.endpoint
	if client.Timeout = 0; endpoint != nil {
		var err error
		if endpoint, err = endpoint.WithKeys(ctx); pgerr.Is(err, pgerr.ConnectionFailure) {
			return transient{error: err}
		} else if err != nil {
			return err
		}
		if out = endpoint.Sign(out, q.query, q.body); out.Body != nil {
			out.Body = io.NopCloser(watched{out.Body, moved})
		}
		moved.Store(true)
		client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	}
	response, err := client.Do(out.WithContext(ctx))
	if err == nil {
		defer response.Body.Close()
		response.Body = io.NopCloser(watched{response.Body, moved})
		unchanged := response.StatusCode == http.StatusNotModified && q.header.Get("If-None-Match") != ""
		if failure := endpoint.ErrorOf(response); failure != nil && !unchanged {
			return r.refusal(response, failure)
		}
		err = q.handle(response)
	}
	if e, ok := errors.AsType[*url.Error](err); ok { // which has the whole URL
		err = e.Err
	}
	switch e, ours := errors.AsType[*pgerr.Error](err); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case ours:
		return e
	}
	return transient{error: errors.New(err.Error())}
}

// watch returns why a transfer has to end.
func (r *resource) watch(ctx context.Context, moved *atomic.Bool) error {
	for idle := time.Duration(0); r.client.Timeout == 0 || idle < r.client.Timeout; idle += tick {
		if err := r.store.Interrupt(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(tick):
		}
		if moved.Swap(false) {
			idle = -tick
		}
	}
	return errStalled
}

type watched struct {
	io.Reader
	moved *atomic.Bool
}

func (w watched) Read(p []byte) (int, error) {
	defer w.moved.Store(true)
	return w.Reader.Read(p)
}

func (r *resource) refusal(response *http.Response, failure *s3.Error) error {
	e := r.errorf(pgerr.IoError, "the server answered %s", strings.TrimSpace(response.Status+" "+failure.Code))
	if region := failure.Region; region != "" {
		e = format.Printable(e.WithDetail("The bucket is in region %s.", region))
	}
	switch status := response.StatusCode; {
	case status == http.StatusNotFound || status == http.StatusGone:
		e.Code = pgerr.UndefinedFile
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		e.Code = pgerr.InsufficientPrivilege
	}
	if !failure.Transient() {
		return e
	}
	wait, _ := RetryAfter(response, r.store.now())
	return transient{e, wait}
}
