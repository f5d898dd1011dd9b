// Package bucket reads and writes objects in an S3-compatible store, with retries and timeouts. Backups and tablespaces use it.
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

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"datapunk/internal/clock"
)

// The client library retries a request only until the response header arrives, and has no timeout for a body in either
// direction. So connections time out when they stall, and whole operations are retried here.
const (
	s3StallTimeout     = 20 * time.Second // without a byte in either direction
	s3OperationTimeout = 10 * time.Minute // for one attempt, however steadily bytes trickle
	s3RequestAttempts  = 3                // by the library
	s3Attempts         = 5                // of an operation
	s3RetryWindow      = time.Minute      // no third attempt begins later than this after the first
	s3FirstBackoff     = 200 * time.Millisecond
)

// Bucket is a prefix in an S3-compatible store.
type Bucket struct {
	client       *minio.Client
	name, prefix string
	clock        clock.Clock
	StallTimeout time.Duration
}

// Open takes the endpoint and the keys from the environment variables of AWS's own tools. It never asks an instance
// metadata service.
func Open(target string) (*Bucket, error) {
	name, prefix, _ := strings.Cut(strings.TrimPrefix(target, "s3://"), "/")
	endpoint, err := url.Parse(cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), "https://s3.amazonaws.com"))
	if err != nil || endpoint.Host == "" || name == "" {
		return nil, errors.New("it needs a bucket, and AWS_ENDPOINT_URL has to be a URL")
	}
	if prefix = strings.Trim(prefix, "/"); prefix != "" {
		prefix += "/"
	}
	b, secure := &Bucket{name: name, prefix: prefix, clock: clock.Wall{}, StallTimeout: s3StallTimeout}, endpoint.Scheme != "http"
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	transport.DialContext, transport.IdleConnTimeout = b.dial, s3StallTimeout/2
	b.client, err = minio.New(endpoint.Host, &minio.Options{Creds: credentials.NewEnvAWS(), Secure: secure,
		Region: os.Getenv("AWS_REGION"), Transport: transport, MaxRetries: s3RequestAttempts})
	return b, err
}

func (b *Bucket) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: b.StallTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return stallConn{conn, b}, nil
}

// stallConn fails when no bytes move. Traffic in one direction extends both deadlines, because HTTP waits for the response
// while it sends the request.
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

// retry runs an idempotent operation until it succeeds, fails permanently or has used up its attempts.
func (b *Bucket) retry(ctx context.Context, verb, name string, operation func(context.Context) error) error {
	began := b.clock.Now()
	for attempt := 1; ; attempt++ {
		limited, cancel := context.WithTimeout(ctx, s3OperationTimeout)
		err := operation(limited)
		if cancel(); err == nil {
			return nil
		}
		spent := attempt == s3Attempts || attempt > 1 && b.clock.Now().Sub(began) > s3RetryWindow
		if spent || permanent(err) || clock.Sleep(ctx, b.clock, s3FirstBackoff<<(attempt-1)) != nil {
			if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
				err = fs.ErrNotExist
			}
			return fmt.Errorf("%s s3://%s/%s%s: %w", verb, b.name, b.prefix, name, err)
		}
	}
}

// permanent reports whether another attempt would fail in the same way.
func permanent(err error) bool {
	switch r := minio.ToErrorResponse(err); {
	case r.StatusCode == http.StatusRequestTimeout, r.StatusCode == http.StatusTooManyRequests:
		return false
	case r.Code == "RequestTimeout", r.Code == "BadDigest", r.Code == "IncompleteBody":
		return false
	case r.Code == "OperationAborted": // 409: another request for the object, such as an abandoned attempt, is in progress
		return false
	default:
		return r.StatusCode >= 300 && r.StatusCode < 500 || errors.As(err, new(*tls.CertificateVerificationError))
	}
}

// Put stores an object whole or not at all. An empty storage class is the default one.
func (b *Bucket) Put(ctx context.Context, name string, data io.ReaderAt, size int64, class string) error {
	return b.retry(ctx, "write", name, func(ctx context.Context) error {
		options := minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true, StorageClass: class}
		_, err := b.client.PutObject(ctx, b.name, b.prefix+name, io.NewSectionReader(data, 0, size), size, options)
		return err
	})
}

// Get returns an object up to a limit. The error for a missing one is fs.ErrNotExist.
func (b *Bucket) Get(ctx context.Context, name string, limit int64) (data []byte, err error) {
	err = b.retry(ctx, "read", name, func(ctx context.Context) error {
		body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		defer body.Close()
		data, err = io.ReadAll(io.LimitReader(body, limit))
		return err
	})
	return data, err
}

// ReadAt fills p from an offset of an object. It returns fewer bytes, and no error, only if the object ends earlier.
func (b *Bucket) ReadAt(ctx context.Context, name string, p []byte, offset int64) (n int, err error) {
	var options minio.GetObjectOptions
	if err := options.SetRange(offset, offset+int64(len(p))-1); err != nil {
		return 0, err
	}
	err = b.retry(ctx, "read", name, func(ctx context.Context) error {
		n = 0
		body, info, header, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, b.prefix+name, options)
		if minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable {
			return nil
		} else if err != nil {
			return err
		}
		defer body.Close()
		// A proxy's error page must not pass for a damaged object.
		if info.Size < 0 || !strings.HasPrefix(header.Get("Content-Range"), fmt.Sprintf("bytes %d-", offset)) {
			return errors.New("the response is not the requested range")
		}
		n, err = io.ReadFull(body, p[:min(int64(len(p)), info.Size)])
		return err
	})
	return n, err
}

// Find returns nil if an object exists.
func (b *Bucket) Find(ctx context.Context, name string) error {
	return b.retry(ctx, "find", name, func(ctx context.Context) error {
		_, err := b.client.StatObject(ctx, b.name, b.prefix+name, minio.StatObjectOptions{})
		return err
	})
}

// List returns the names of a folder's objects, in order.
func (b *Bucket) List(ctx context.Context, folder string) (names []string, err error) {
	err = b.retry(ctx, "list", folder, func(ctx context.Context) error {
		names = nil
		for object := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix + folder + "/", Recursive: true}) {
			if object.Err != nil {
				return object.Err
			}
			names = append(names, strings.TrimPrefix(object.Key, b.prefix))
		}
		return ctx.Err() // the iterator ends silently when it is cancelled
	})
	slices.Sort(names)
	return names, err
}

// Remove deletes an object.
func (b *Bucket) Remove(ctx context.Context, name string) error {
	return b.retry(ctx, "remove", name, func(ctx context.Context) error {
		return b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
	})
}
