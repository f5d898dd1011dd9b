// Package s3 speaks the S3 protocol for backups, tablespaces and files: addresses, signatures, errors and listings. Its callers supply
// the HTTP client and the deadlines. It asks an instance metadata service for keys only if a Provider says so.
package s3

import (
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"errors"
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

// Endpoint is an S3-compatible service. Without keys, requests are anonymous.
type Endpoint struct {
	URL, Region string
	VirtualHost bool // the bucket is part of the host name
	Keys
	Provider Provider
	Client   *http.Client

	cached  renew.Key // of Keys, if they are temporary
	service string    // in signatures, if not s3
	session session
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

// Sign returns a request with a query, a body, its checksums and the signature. body may be nil.
func (e *Endpoint) Sign(r *http.Request, query url.Values, body *io.SectionReader) (*http.Request, error) {
	digest := sha256.New()
	if body != nil {
		checksum := md5.New() // buckets with object locks require it
		if _, err := io.Copy(io.MultiWriter(digest, checksum), io.NewSectionReader(body.Outer())); err != nil {
			return nil, err
		}
		r.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(checksum.Sum(nil)))
		if r.ContentLength = body.Size(); r.ContentLength > 0 {
			r.Body = io.NopCloser(io.NewSectionReader(body.Outer()))
		}
	}
	r.URL.RawQuery = s3utils.QueryEncode(query)
	r.Header.Set("X-Amz-Content-Sha256", hex.EncodeToString(digest.Sum(nil)))
	access, secret, token := e.AccessKey, e.SecretKey, e.SessionToken
	if e.session.Token != "" {
		access, secret, token = e.session.AccessKey, e.session.SecretKey, ""
		r.Header.Set("X-Amz-S3session-Token", e.session.Token)
	}
	return signer.SignV4WithServiceType(*r, access, secret, token, cmp.Or(e.Region, defaultRegion), cmp.Or(e.service, signer.ServiceTypeS3)), nil
}

// Error is a response that reports a failure.
type Error struct {
	Status       int `xml:"-"`
	Code, Region string
	Message      string // may quote the request
	staleKeys    bool
}

// ErrorOf returns the failure that a response reports, or nil. A range beyond the end of an object is none.
func ErrorOf(r *http.Response) *Error {
	if r.StatusCode < 300 || r.StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return nil
	}
	e := &Error{Status: r.StatusCode, Code: r.Header.Get("X-Minio-Error-Code")} // a response to HEAD has no body
	_ = xml.NewDecoder(io.LimitReader(r.Body, 4<<10)).Decode(e)                 // the status is enough
	e.Region = cmp.Or(strings.TrimSpace(e.Region), r.Header.Get("X-Amz-Bucket-Region"))
	if e.Status == http.StatusNotImplemented && r.Header.Get("Server") == "AmazonSnowball" {
		e.Region = "snowball"
	}
	return e
}

func (e *Error) Error() string {
	return cmp.Or(e.Message, e.Code, fmt.Sprintf("%d %s", e.Status, http.StatusText(e.Status)))
}

// Transient reports whether another attempt may succeed. OperationAborted says that another request for the object is in progress.
func (e *Error) Transient() bool {
	const closedByProxy = 499
	return e.staleKeys || retry.Status(e.Status) || e.Status == closedByProxy || slices.Contains(transientCodes, e.Code)
}

var transientCodes = strings.Fields(`RequestTimeout RequestError InternalError BadDigest XAmzContentSHA256Mismatch IncompleteBody OperationAborted
	Throttling ThrottlingException RequestThrottled RequestLimitExceeded SlowDown SlowDownRead SlowDownWrite`)

// DecodeInto returns a handler for an XML response.
func DecodeInto(result any) func(*http.Response) error {
	return func(r *http.Response) error { return xml.NewDecoder(io.LimitReader(r.Body, 16<<20)).Decode(result) }
}

// Getter sends a GET request for a bucket, and passes each successful response to handle.
type Getter func(query url.Values, handle func(*http.Response) error) error

// ErrListing reports a server that returns the same page again.
var ErrListing = errors.New("the server did not continue its listing")

// Object is an entry of a listing. A store may omit all but the key.
type Object struct {
	Key, ETag    string
	Size         int64
	LastModified string
}

// List visits the objects whose keys have a prefix. With flat, the server may omit those with a further slash.
func List(get Getter, prefix string, flat bool, visit func(Object) error) error {
	type listing struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		Contents              []Object
		EncodingType          string
		IsTruncated           bool
		NextContinuationToken string
	}
	query := url.Values{"list-type": {"2"}, "prefix": {prefix}}
	if flat {
		query.Set("delimiter", "/")
	}
	for {
		var page listing
		unprintable := false // a key has a character that XML forbids
		err := get(query, func(r *http.Response) error {
			page = listing{} // an earlier attempt may have read a part
			err := DecodeInto(&page)(r)
			e, invalid := errors.AsType[*xml.SyntaxError](err)
			if unprintable = invalid && strings.HasPrefix(e.Msg, "illegal character") && !query.Has("encoding-type"); unprintable {
				return nil
			}
			return err
		})
		if unprintable { // not the default, since a store that encodes without saying so would garble ordinary keys
			query.Set("encoding-type", "url")
			continue
		}
		for i := 0; err == nil && i < len(page.Contents); i++ {
			o := page.Contents[i]
			if page.EncodingType == "url" {
				o.Key, err = url.QueryUnescape(o.Key)
			}
			if err == nil {
				err = visit(o)
			}
		}
		if err != nil || !page.IsTruncated {
			return err
		}
		if next := page.NextContinuationToken; next == "" || next == query.Get("continuation-token") {
			return ErrListing
		}
		query.Set("continuation-token", page.NextContinuationToken)
	}
}
