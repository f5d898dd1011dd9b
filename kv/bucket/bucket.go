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
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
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
	store        s3.Bucket
	prefix       string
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
	return newBucket(s3.FromEnvironment(address.Scheme+"://"+address.Host, nil), name, prefix), nil
}

func newBucket(e *s3.Endpoint, name, prefix string) *Bucket {
	b := &Bucket{store: s3.Bucket{Endpoint: e, Name: name}, prefix: prefix, clock: clock.Wall{}, StallTimeout: stallTimeout}
	e.Client = &http.Client{Timeout: operationTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: b.dial, MaxIdleConnsPerHost: 16,
			IdleConnTimeout: stallTimeout / 2, DisableCompression: true}}
	return b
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

// do repeats an idempotent operation until it succeeds, fails permanently or has used up its attempts.
func (b *Bucket) do(ctx context.Context, verb, name string, operation func(*s3.Client) error) error {
	began := b.clock.Now()
	for attempt := 1; ; attempt++ {
		err := b.store.Do(ctx, operation)
		if err == nil {
			return nil
		}
		failure, refused := errors.AsType[*s3.Error](err)
		permanent := refused && !failure.Transient() ||
			pgerr.Is(err, pgerr.InvalidParameterValue) || errors.As(err, new(*tls.CertificateVerificationError))
		spent := attempt == maxAttempts || attempt > 1 && b.clock.Now().Sub(began) > retryWindow
		if spent || permanent || clock.Sleep(ctx, b.clock, pauses.Delay(attempt-1)) != nil {
			if refused && failure.Code == "NoSuchKey" && verb != "list" {
				err = fs.ErrNotExist
			}
			return fmt.Errorf("%s s3://%s/%s: %w", verb, b.store.Name, b.prefix+name, err)
		}
	}
}

// Put stores an object atomically. An empty class selects the default storage class.
func (b *Bucket) Put(ctx context.Context, name string, data io.ReaderAt, size int64, class string) error {
	return b.do(ctx, "write", name, func(c *s3.Client) error { return c.Put(ctx, b.prefix+name, io.NewSectionReader(data, 0, size), class) })
}

// Get returns up to limit bytes of an object. It returns fs.ErrNotExist if the object is missing.
func (b *Bucket) Get(ctx context.Context, name string, limit int64) (data []byte, err error) {
	err = b.do(ctx, "read", name, func(c *s3.Client) error {
		body, _, err := c.Get(ctx, b.prefix+name, 0, 0)
		if err == nil {
			defer body.Close()
			data, err = io.ReadAll(io.LimitReader(body, limit))
		}
		return err
	})
	return data, err
}

// ReadAt fills p from an offset of an object. It returns fewer bytes, and no error, only if the object ends earlier.
func (b *Bucket) ReadAt(ctx context.Context, name string, p []byte, offset int64) (n int, err error) {
	err = b.do(ctx, "read", name, func(c *s3.Client) error {
		body, size, err := c.Get(ctx, b.prefix+name, offset, max(int64(len(p)), 1))
		if n = 0; err == nil {
			defer body.Close()
			n, err = io.ReadFull(body, p[:min(int64(len(p)), size)])
		}
		return err
	})
	if failure, ok := errors.AsType[*s3.Error](err); ok && failure.Status == http.StatusRequestedRangeNotSatisfiable {
		return 0, nil
	}
	return n, err
}

// Find checks that an object exists, with a HEAD request. It returns fs.ErrNotExist if the object is missing.
func (b *Bucket) Find(ctx context.Context, name string) error {
	return b.do(ctx, "find", name, func(c *s3.Client) error { return c.Find(ctx, b.prefix+name) })
}

// List returns the names of a folder's objects, in order.
func (b *Bucket) List(ctx context.Context, folder string) (names []string, err error) {
	do := func(page func(*s3.Client) error) error { return b.do(ctx, "list", folder+"/", page) }
	err = s3.List(ctx, do, b.prefix+folder+"/", "", func(o s3.Object) error {
		names = append(names, strings.TrimPrefix(o.Key, b.prefix))
		return nil
	})
	slices.Sort(names)
	return names, err
}

// Remove deletes an object. It is no error if there is none.
func (b *Bucket) Remove(ctx context.Context, name string) error {
	if err := b.do(ctx, "remove", name, func(c *s3.Client) error { return c.Remove(ctx, b.prefix+name) }); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
