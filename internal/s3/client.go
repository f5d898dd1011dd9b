package s3

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"datapunk/internal/pgerr"
)

// maxDocument limits an XML response, which the library reads at any length.
const maxDocument = 16 << 20

// Client makes one attempt at each operation on a bucket. Its callers retry, since the library does not when a body breaks off.
type Client struct {
	core   *minio.Core
	bucket string
	keys   Keys
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// checkListings refuses a document such as a proxy's error page, which the library would take for an empty listing.
func (f roundTripper) checkListings(r *http.Request) (*http.Response, error) {
	response, err := f(r)
	if err != nil || response.StatusCode >= 300 || !r.URL.Query().Has("list-type") {
		return response, err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK || !bytes.Contains(data, []byte("ListBucketResult")) {
		return nil, cmp.Or(err, errors.New("the response is not a listing"))
	}
	response.Body = io.NopCloser(bytes.NewReader(data))
	return response, nil
}

func newClient(e *Endpoint, bucket string, send roundTripper) (*Client, error) {
	u, err := ParseEndpoint(e.URL)
	if err != nil {
		return nil, err
	}
	region := cmp.Or(e.Region, s3utils.GetRegionFromURL(*u))
	if s3utils.IsS3ExpressBucket(bucket) && s3utils.IsAmazonEndpoint(*u) && region != "" {
		u.Host = "s3express-control." + region + ".amazonaws.com" // from which the library derives the zone's host
	}
	core, err := minio.NewCore(u.Host, &minio.Options{Secure: u.Scheme == "https", Region: region, MaxRetries: 1,
		Transport: roundTripper(send.checkListings), Creds: credentials.NewStaticV4(e.AccessKey, e.SecretKey, e.SessionToken)})
	return &Client{core, bucket, e.Keys}, err
}

// Bucket lets the library choose the address style, find the region and sign. The endpoint's URL has no path.
type Bucket struct {
	Endpoint *Endpoint
	Name     string

	client atomic.Pointer[Client]
}

func (b *Bucket) send(r *http.Request) (*http.Response, error) {
	response, err := b.Endpoint.Client.Do(r)
	if e, ok := errors.AsType[*url.Error](err); ok { // the library wraps it again
		return nil, e.Err
	}
	response.Header.Del("Expires") // the library refuses a value such as 0
	if r.URL.RawQuery != "" {
		limitBody(response, maxDocument)
	}
	return response, nil
}

// connect returns a client with the keys of e. If the store does not tell a bucket's region, the default applies.
func (b *Bucket) connect(ctx context.Context, e Endpoint) (*Client, error) {
	if c := b.client.Load(); c != nil && c.keys == e.Keys {
		return c, nil
	}
	c, err := newClient(&e, b.Name, b.send)
	if err == nil {
		_, err = c.core.GetBucketLocation(ctx, b.Name)
	}
	if f := refusal(err); f != nil && f.Code != minio.NoSuchBucket && (!f.Transient() || f.Status == http.StatusNotImplemented) &&
		!e.markStale(f).staleKeys {
		e.Region = cmp.Or(f.Region, defaultRegion)
		c, err = newClient(&e, b.Name, b.send)
	}
	if err == nil {
		b.client.Store(c)
	}
	return c, err
}

// Do calls operation with a client that has the current keys. If the store refuses, the error is an *Error.
func (b *Bucket) Do(ctx context.Context, operation func(*Client) error) error {
	e, err := b.Endpoint.WithKeys(ctx)
	if err != nil {
		return err
	}
	moved := false
	c, err := b.connect(ctx, *e)
	if err == nil {
		before, _ := c.core.GetBucketLocation(ctx, b.Name) // cached by connect, and corrected by a refusal that names another
		err = operation(c)
		after, _ := c.core.GetBucketLocation(ctx, b.Name)
		moved = after != before
	}
	if f := refusal(err); f != nil {
		f.moved = moved
		return e.markStale(f)
	}
	return err
}

func refusal(err error) *Error {
	if e, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return &Error{Status: e.StatusCode, Code: e.Code, Region: e.Region, Message: e.Message}
	}
	return nil
}

// Sender addresses, signs and sends a request, and passes a successful response to handle.
type Sender func(method string, query url.Values, body []byte, handle func(*http.Response) error) error

// Relay calls operation with a client that only encodes requests and decodes responses. It is for an endpoint that has to be used
// as written: the library takes none with a path, and replaces Amazon's hosts by others, which an allow-list would not have.
// It returns the error of send, or else that of the response's content.
func Relay(send Sender, operation func(*Client) error) (ofSend, ofContent error) {
	c, err := newClient(&Endpoint{URL: "http://relay.invalid", Region: defaultRegion}, "relay", func(r *http.Request) (*http.Response, error) {
		var body []byte
		if r.Body != nil {
			body, _ = io.ReadAll(r.Body) // which is in memory
		}
		response := &http.Response{StatusCode: http.StatusBadRequest, Body: http.NoBody} // after an error the library would pause
		ofSend = send(r.Method, r.URL.Query(), body, func(got *http.Response) error {
			data, err := io.ReadAll(io.LimitReader(got.Body, maxDocument))
			response.StatusCode, response.Body = http.StatusOK, io.NopCloser(bytes.NewReader(data))
			return err
		})
		return response, nil
	})
	if err == nil {
		err = operation(c)
	}
	if f := refusal(err); f != nil && f.Status == http.StatusOK { // its message may quote the request
		err = fmt.Errorf("the server answered %.60q", f.Code)
	} else if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	return ofSend, err
}

// errUnconfirmed stands for a status such as 202, for which the library may return neither a result nor an error.
var errUnconfirmed = minio.ErrorResponse{Message: "the store did not confirm the request"}

// Put stores an object. An empty class selects the default storage class.
func (c *Client) Put(ctx context.Context, key string, body *io.SectionReader, class string) error {
	md5, sha256, err := checksums(body)
	if err != nil {
		return err
	}
	stored, err := c.core.PutObject(ctx, c.bucket, key, body, body.Size(), md5, sha256,
		minio.PutObjectOptions{StorageClass: class, DisableContentSha256: true}) // which only disables signatures by chunk
	if err == nil && stored.Key == "" {
		return errUnconfirmed
	}
	return err
}

// Get returns the content of an object and its length, or -1. With n > 0 it asks for that many bytes at an offset.
func (c *Client) Get(ctx context.Context, key string, offset, n int64) (io.ReadCloser, int64, error) {
	var options minio.GetObjectOptions
	if n > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-%d", offset, offset+n-1))
	}
	body, info, header, err := c.core.GetObject(ctx, c.bucket, key, options)
	if err != nil || body == nil {
		return nil, 0, cmp.Or[error](err, errUnconfirmed)
	}
	var at int64
	if _, err := fmt.Sscanf(header.Get("Content-Range"), "bytes %d-", &at); n > 0 && (err != nil || at != offset || info.Size < 0) {
		body.Close()
		return nil, 0, errors.New("the response is not the requested range")
	}
	return body, info.Size, nil
}

// Find checks that an object exists.
func (c *Client) Find(ctx context.Context, key string) error {
	_, err := c.core.StatObject(ctx, c.bucket, key, minio.StatObjectOptions{})
	return err
}

// Remove deletes an object.
func (c *Client) Remove(ctx context.Context, key string) error {
	err := c.core.RemoveObject(ctx, c.bucket, key, minio.RemoveObjectOptions{})
	if minio.ToErrorResponse(err).StatusCode == http.StatusOK { // the library accepts only 204
		return nil
	}
	return err
}

// Part is an uploaded part of an object.
type Part = minio.CompletePart

// StartUpload returns the ID of a new multipart upload of the object that a Sender addresses.
func (c *Client) StartUpload() (string, error) {
	return c.core.NewMultipartUpload(context.Background(), c.bucket, "object", minio.PutObjectOptions{})
}

// CompleteUpload joins the parts of an upload that StartUpload has started.
func (c *Client) CompleteUpload(id string, parts []Part) error {
	_, err := c.core.CompleteMultipartUpload(context.Background(), c.bucket, "object", id, parts, minio.PutObjectOptions{})
	return err
}

// Object is an entry of a listing. A store may omit all but the key.
type Object = minio.ObjectInfo

// ErrListing reports a server that returns the same page again.
var ErrListing = errors.New("the server did not continue its listing")

func (c *Client) page(ctx context.Context, prefix, delimiter, token string) (minio.ListBucketV2Result, error) {
	var page minio.ListBucketV2Result
	done := make(chan error, 1)
	go func() { // the library's call takes no context, and ends by the transport's timeout
		done <- pgerr.Guard(func() (err error) {
			page, err = c.core.ListObjectsV2(c.bucket, prefix, "", token, delimiter, 0)
			return err
		})
	}()
	select {
	case err := <-done:
		return page, err
	case <-ctx.Done():
		return minio.ListBucketV2Result{}, context.Cause(ctx)
	}
}

// List visits the objects whose keys have a prefix. With the delimiter "/", the server may omit those with a further slash. do makes
// the attempts at each page. The library's own iterator can neither repeat a page nor detect a server that does.
func List(ctx context.Context, do func(func(*Client) error) error, prefix, delimiter string, visit func(Object) error) error {
	for token := ""; ; {
		var page minio.ListBucketV2Result
		err := do(func(c *Client) (err error) {
			page, err = c.page(ctx, prefix, delimiter, token)
			return err
		})
		for i := 0; err == nil && i < len(page.Contents); i++ {
			err = visit(page.Contents[i])
		}
		if err != nil || !page.IsTruncated {
			return err
		} else if page.NextContinuationToken == token {
			return ErrListing
		}
		token = page.NextContinuationToken
	}
}
