package remote

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"datapunk/internal/pgerr"
	"datapunk/internal/room"
)

// Endpoint is an S3-compatible service. Without keys, requests are anonymous.
type Endpoint struct {
	URL, Region                        string
	VirtualHost                        bool // the bucket is part of the host name
	AccessKey, SecretKey, SessionToken string
	Client                             *http.Client
}

// ParseEndpoint checks the URL of an Endpoint.
func ParseEndpoint(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "the S3 endpoint must be a URL such as https://s3.eu-west-1.amazonaws.com")
	}
	return u, nil
}

func (e *Endpoint) sign(out *http.Request, q request, moved *atomic.Bool) *http.Request {
	if out.ContentLength = int64(len(q.body)); len(q.body) > 0 {
		out.Body = io.NopCloser(watched{bytes.NewReader(q.body), moved})
	}
	out.URL.RawQuery = s3utils.QueryEncode(q.query)
	out.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256(q.body)))
	return signer.SignV4(*out, e.AccessKey, e.SecretKey, e.SessionToken, cmp.Or(e.Region, "us-east-1"))
}

func splitObject(name string) (bucket, key string) {
	bucket, key, _ = strings.Cut(name[len("s3://"):], "/")
	return bucket, key
}

// locateObject returns the resource of an object, or without withKey that of its bucket.
func (s *Store) locateObject(name string, withKey bool) (*resource, error) {
	bucket, key := splitObject(name)
	if s3utils.CheckValidBucketName(bucket) != nil || strings.Contains(bucket, ":") || key == "" || strings.Contains("/"+key+"/", "/../") {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid S3 URL").WithHint("Write s3://BUCKET/KEY, without credentials or \"..\".")
	}
	e, err := s.S3(name)
	if err != nil {
		return nil, err
	}
	u, err := ParseEndpoint(e.URL)
	if err != nil {
		return nil, err
	}
	if u.Path = strings.TrimSuffix(u.Path, "/") + "/"; e.VirtualHost {
		u.Host = bucket + "." + u.Host
	} else {
		u.Path += bucket + "/"
	}
	if withKey {
		u.Path += key
	}
	u.RawPath = s3utils.EncodePath(u.Path)
	return &resource{store: s, name: name, url: *u, client: e.Client, endpoint: e}, nil
}

// decodeInto returns a handler for an XML response.
func decodeInto(result any) func(*http.Response) error {
	return func(r *http.Response) error { return xml.NewDecoder(io.LimitReader(r.Body, 16<<20)).Decode(result) }
}

func (s *Store) listObjects(pattern string) (names []string, err error) {
	r, err := s.locateObject(pattern, false)
	bucket, key := splitObject(pattern)
	wildcard := strings.IndexAny(key, "*?[")
	if err != nil || wildcard < 0 {
		return []string{pattern}, err
	}
	segments := strings.Split(strings.ReplaceAll(key, "[!", "[^"), "/")
	query, memory := url.Values{"list-type": {"2"}, "prefix": {key[:wildcard]}}, room.Growing{}
	for more := true; more; {
		var page struct {
			XMLName               xml.Name `xml:"ListBucketResult"`
			Keys                  []string `xml:"Contents>Key"`
			IsTruncated           bool
			NextContinuationToken string
		}
		if err := r.do(request{method: http.MethodGet, query: query, handle: decodeInto(&page)}); err != nil {
			return nil, err
		}
		for _, found := range page.Keys {
			if found == key || !strings.HasSuffix(found, "/") && matches(segments, strings.Split(found, "/")) {
				names, err = append(names, "s3://"+bucket+"/"+found), cmp.Or(err, memory.Add(200+len(found)))
			}
		}
		if more = page.IsTruncated && err == nil; more && page.NextContinuationToken == query.Get("continuation-token") {
			return nil, r.errorf(pgerr.IoError, "the server did not continue its listing")
		}
		query.Set("continuation-token", page.NextContinuationToken)
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// matches reports whether the segments of a key match those of a pattern, where ** stands for any number.
func matches(pattern, key []string) bool {
	reached := make([]bool, len(key)+1) // by the number of consumed segments
	reached[0] = true
	for _, p := range pattern {
		next := make([]bool, len(reached))
		for i := range next {
			if p == "**" {
				next[i] = reached[i] || i > 0 && next[i-1]
			} else if i > 0 && reached[i-1] {
				next[i], _ = path.Match(p, key[i-1])
			}
		}
		reached = next
	}
	return reached[len(key)]
}
