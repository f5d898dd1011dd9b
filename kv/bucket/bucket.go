// Package bucket reads and writes objects in an S3-compatible store, with retries and timeouts. Backups and tablespaces
// use it.
package bucket

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/internal/s3"
)

const (
	stallTimeout     = 20 * time.Second // a request fails after this long without a byte in either direction
	operationTimeout = 10 * time.Minute // for one attempt, however steadily bytes trickle
	maxAttempts      = 10
	retryWindow      = time.Minute // no third attempt begins later than this after the first
)

var pauses = retry.Policy{First: 50 * time.Millisecond, Max: time.Second}

// Bucket is a client for the objects under one key prefix of a bucket in an S3-compatible store.
type Bucket struct {
	configured   *s3.Endpoint
	endpoint     atomic.Pointer[s3.Endpoint] // a copy of configured with the discovered region and session credentials
	name, prefix string
	clock        clock.Clock
	StallTimeout time.Duration
}

// Open opens the bucket at an s3:// URL. The endpoint and keys come from the standard AWS environment variables.
func Open(target string) (*Bucket, error) {
	name, prefix, _ := strings.Cut(strings.TrimPrefix(target, "s3://"), "/")
	address, err := url.Parse(cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), s3.Amazon))
	if err != nil || address.Host == "" || !s3.ValidBucket(name) {
		return nil, errors.New("it needs a bucket, and AWS_ENDPOINT_URL has to be a URL")
	}
	if address.Scheme != "http" {
		address.Scheme = "https"
	}
	if prefix = strings.Trim(prefix, "/"); prefix != "" {
		prefix += "/"
	}
	return newBucket(s3.FromEnvironment(address.Scheme+"://"+address.Host, nil), name, prefix)
}

func newBucket(e *s3.Endpoint, name, prefix string) (b *Bucket, err error) {
	cookies, _ := cookiejar.New(nil) // for load balancers' sticky sessions; New never fails
	b = &Bucket{name: name, prefix: prefix, clock: clock.Wall{}, StallTimeout: stallTimeout}
	e.Client = &http.Client{Jar: cookies, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: b.dial, MaxIdleConnsPerHost: 16,
			IdleConnTimeout: stallTimeout / 2, DisableCompression: true}}
	b.configured, err = e.ForBucket(name)
	b.endpoint.Store(b.configured)
	return b, err
}

func (b *Bucket) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: b.StallTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return stallConn{conn, b}, nil
}

// stallConn is a connection that times out when no bytes move. Traffic in either direction extends both deadlines,
// because HTTP waits for the response while it sends the request.
type stallConn struct {
	net.Conn
	bucket *Bucket
}

func (c stallConn) extend() { _ = c.SetDeadline(c.bucket.clock.Now().Add(c.bucket.StallTimeout)) }

func (c stallConn) Read(p []byte) (int, error) {
	c.extend()
	return c.Conn.Read(p)
}

func (c stallConn) Write(p []byte) (int, error) {
	defer c.extend()
	c.extend()
	return c.Conn.Write(p)
}

// request is an idempotent request for an object, or for the bucket if key is empty.
type request struct {
	method, key string
	query       url.Values
	header      http.Header
	body        *io.SectionReader
	handle      func(*http.Response) error // consumes a successful response; may be nil
}

// do repeats a request until it succeeds, fails permanently or has used up its attempts.
func (b *Bucket) do(ctx context.Context, verb string, q request) error {
	began := b.clock.Now()
	for attempt := 1; ; attempt++ {
		endpoint, err := b.prepare(ctx)
		if err == nil {
			err = b.send(ctx, endpoint, q)
		}
		if err == nil {
			return nil
		}
		failure, refused := errors.AsType[*s3.Error](err)
		permanent := refused && !failure.Transient() && !b.correctRegion(endpoint, failure.Region) ||
			pgerr.Is(err, pgerr.InvalidParameterValue) || errors.As(err, new(*tls.CertificateVerificationError))
		spent := attempt == maxAttempts || attempt > 1 && b.clock.Now().Sub(began) > retryWindow
		if spent || permanent || clock.Sleep(ctx, b.clock, pauses.Delay(attempt-1)) != nil {
			if refused && q.key != "" && (failure.Code == "NoSuchKey" || failure.Code == "" && failure.Status == http.StatusNotFound) {
				err = fs.ErrNotExist
			}
			return fmt.Errorf("%s s3://%s/%s: %w", verb, b.name, cmp.Or(q.key, q.query.Get("prefix")), err)
		}
	}
}

// prepare returns the endpoint for the next request. It first discovers the bucket's region if that is unknown, and
// obtains new session credentials if the endpoint needs them.
func (b *Bucket) prepare(ctx context.Context) (*s3.Endpoint, error) {
	through := func(e *s3.Endpoint) s3.Getter {
		return func(query url.Values, handle func(*http.Response) error) error {
			return b.send(ctx, e, request{method: http.MethodGet, query: query, handle: handle})
		}
	}
	if e := b.endpoint.Load(); e.Region == "" {
		region, err := s3.FindRegion(through(e))
		if err == nil {
			err = b.setRegion(region)
		}
		if err != nil {
			return nil, err
		}
	}
	e := b.endpoint.Load()
	if !e.NeedsSession(b.clock.Now()) {
		return e, nil
	}
	e, err := e.WithSession(through)
	if err == nil {
		b.endpoint.Store(e)
	}
	return e, err
}

func (b *Bucket) setRegion(region string) error {
	moved := *b.configured
	moved.Region = region
	e, err := moved.ForBucket(b.name)
	if err == nil {
		b.endpoint.Store(e)
	}
	return err
}

// correctRegion switches to the region named in an error response, unless one is configured. It reports whether the
// region changed.
func (b *Bucket) correctRegion(used *s3.Endpoint, region string) bool {
	return b.configured.Region == "" && used != nil && region != "" && region != used.Region && b.setRegion(region) == nil
}

func (b *Bucket) send(ctx context.Context, e *s3.Endpoint, q request) error {
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	address, err := e.Locate(b.name, q.key)
	if err != nil {
		return err
	}
	if e, err = e.WithKeys(ctx); err != nil {
		return err
	}
	out := &http.Request{Method: q.method, URL: address, Header: http.Header{}}
	maps.Copy(out.Header, q.header)
	if out, err = e.Sign(out, q.query, q.body); err != nil {
		return err
	}
	response, err := e.Client.Do(out.WithContext(ctx))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if failure := e.ErrorOf(response); failure != nil {
		return failure
	} else if response.StatusCode >= 300 && q.header.Get("Range") == "" || q.method == http.MethodPut && response.StatusCode != http.StatusOK {
		return &s3.Error{Status: response.StatusCode}
	} else if q.handle == nil {
		return nil
	}
	return q.handle(response)
}

// Put stores an object atomically. An empty class selects the default storage class.
func (b *Bucket) Put(ctx context.Context, name string, data io.ReaderAt, size int64, class string) error {
	header := http.Header{"Content-Type": {"application/octet-stream"}}
	if class != "" {
		header.Set("X-Amz-Storage-Class", class)
	}
	return b.do(ctx, "write", request{method: http.MethodPut, key: b.prefix + name, header: header, body: io.NewSectionReader(data, 0, size)})
}

// checkObject rejects a response that is not an object, such as a proxy's error page.
func checkObject(r *http.Response) error {
	if r.Header.Get("Last-Modified") == "" {
		return errors.New("the response is not an object")
	}
	return nil
}

// Get returns up to limit bytes of an object. It returns fs.ErrNotExist if the object is missing.
func (b *Bucket) Get(ctx context.Context, name string, limit int64) (data []byte, err error) {
	err = b.do(ctx, "read", request{method: http.MethodGet, key: b.prefix + name, handle: func(r *http.Response) (err error) {
		if err = checkObject(r); err == nil {
			data, err = io.ReadAll(io.LimitReader(r.Body, limit))
		}
		return err
	}})
	return data, err
}

// ReadAt fills p from an offset of an object. It returns fewer bytes, and no error, only if the object ends earlier.
func (b *Bucket) ReadAt(ctx context.Context, name string, p []byte, offset int64) (n int, err error) {
	header := http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", offset, offset+int64(len(p))-1)}}
	err = b.do(ctx, "read", request{method: http.MethodGet, key: b.prefix + name, header: header, handle: func(r *http.Response) (err error) {
		if n = 0; r.StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return nil
		}
		if r.ContentLength < 0 || !strings.HasPrefix(r.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", offset)) {
			return errors.New("the response is not the requested range")
		}
		n, err = io.ReadFull(r.Body, p[:min(int64(len(p)), r.ContentLength)])
		return err
	}})
	return n, err
}

// Find checks that an object exists, with a HEAD request. It returns fs.ErrNotExist if the object is missing.
func (b *Bucket) Find(ctx context.Context, name string) error {
	return b.do(ctx, "find", request{method: http.MethodHead, key: b.prefix + name, handle: checkObject})
}

// List returns the names of a folder's objects, in order.
func (b *Bucket) List(ctx context.Context, folder string) (names []string, err error) {
	get := func(query url.Values, handle func(*http.Response) error) error {
		return b.do(ctx, "list", request{method: http.MethodGet, query: query, handle: handle})
	}
	err = s3.List(get, b.prefix+folder+"/", false, func(o s3.Object) error {
		names = append(names, strings.TrimPrefix(o.Key, b.prefix))
		return nil
	})
	slices.Sort(names)
	return names, err
}

// Remove deletes an object. It is no error if there is none.
func (b *Bucket) Remove(ctx context.Context, name string) error {
	if err := b.do(ctx, "remove", request{method: http.MethodDelete, key: b.prefix + name}); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
