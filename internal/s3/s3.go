// Package s3 wraps minio-go for backups, tablespaces and files. Its callers supply the HTTP client, the deadlines and the retries.
// It asks an instance metadata service for keys only if a Provider says so.
package s3

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"datapunk/internal/pgerr"
	"datapunk/internal/renew"
	"datapunk/internal/retry"
)

// Amazon is the URL that stands for all regions of Amazon's own service.
const Amazon = "https://s3.amazonaws.com"

const defaultRegion = "us-east-1"

// Endpoint is an S3-compatible service. Without keys, requests are anonymous.
type Endpoint struct {
	URL, Region string
	VirtualHost bool // the bucket is part of the host name
	Keys
	Provider Provider
	Client   *http.Client

	cached renew.Key // of Keys, if they are temporary
}

// ParseEndpoint checks the URL of an Endpoint.
func ParseEndpoint(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "the S3 endpoint must be a URL such as https://s3.eu-west-1.amazonaws.com")
	}
	return u, nil
}

// ValidBucket reports whether a name can be that of a bucket.
func ValidBucket(name string) bool { return s3utils.CheckValidBucketName(name) == nil }

// Locate returns the URL of an object, or for an empty key that of its bucket.
func (e *Endpoint) Locate(bucket, key string) (*url.URL, error) {
	u, err := ParseEndpoint(e.URL)
	if err != nil {
		return nil, err
	}
	if u.Path = strings.TrimSuffix(u.Path, "/") + "/"; e.VirtualHost {
		u.Host = bucket + "." + u.Host
	} else {
		u.Path += bucket + "/"
	}
	u.Path += key
	u.RawPath = s3utils.EncodePath(u.Path)
	return u, nil
}

// checksums returns the values of Content-Md5, which buckets with object locks require, and of X-Amz-Content-Sha256.
func checksums(body *io.SectionReader) (md5Base64, sha256Hex string, err error) {
	short, long := md5.New(), sha256.New()
	_, err = io.Copy(io.MultiWriter(short, long), io.NewSectionReader(body.Outer()))
	return base64.StdEncoding.EncodeToString(short.Sum(nil)), hex.EncodeToString(long.Sum(nil)), err
}

// Sign returns a request with a query, a body, its checksums and the signature.
func (e *Endpoint) Sign(r *http.Request, query url.Values, body []byte) *http.Request {
	checksum, digest, _ := checksums(io.NewSectionReader(bytes.NewReader(body), 0, int64(len(body)))) // reading memory never fails
	if r.Method == http.MethodPut || body != nil {
		r.Header.Set("Content-Md5", checksum)
	}
	if r.ContentLength = int64(len(body)); len(body) > 0 {
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	r.URL.RawQuery = s3utils.QueryEncode(query)
	r.Header.Set("X-Amz-Content-Sha256", digest)
	return signer.SignV4(*r, e.AccessKey, e.SecretKey, e.SessionToken, cmp.Or(e.Region, defaultRegion))
}

// Error is a response that reports a failure.
type Error struct {
	Status           int `xml:"-"`
	Code, Region     string
	Message          string // may quote the request
	staleKeys, moved bool   // the next attempt has other keys, or another region
}

// ErrorOf returns the failure that a response reports, or nil. A range beyond the end of an object is none.
func ErrorOf(r *http.Response) *Error {
	if r.StatusCode < 300 || r.StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return nil
	}
	e := &Error{Status: r.StatusCode, Code: r.Header.Get("X-Minio-Error-Code")} // a response to HEAD has no body
	_ = xml.NewDecoder(io.LimitReader(r.Body, 4<<10)).Decode(e)                 // the status is enough
	e.Region = cmp.Or(strings.TrimSpace(e.Region), r.Header.Get("X-Amz-Bucket-Region"))
	return e
}

func (e *Error) Error() string {
	return cmp.Or(e.Message, e.Code, fmt.Sprintf("%d %s", e.Status, http.StatusText(e.Status)))
}

// Transient reports whether another attempt may succeed. OperationAborted says that another request for the object is in progress.
func (e *Error) Transient() bool {
	const closedByProxy = 499
	return e.staleKeys || e.moved || retry.Status(e.Status) || e.Status == closedByProxy || slices.Contains(transientCodes, e.Code)
}

var transientCodes = strings.Fields(`RequestTimeout RequestError InternalError BadDigest XAmzContentSHA256Mismatch IncompleteBody OperationAborted
	Throttling ThrottlingException RequestThrottled RequestLimitExceeded SlowDown SlowDownRead SlowDownWrite`)
