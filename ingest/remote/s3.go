package remote

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"datapunk/ingest/files"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/s3"
)

func splitObject(name string) (bucket, key string) {
	bucket, key, _ = strings.Cut(name[len("s3://"):], "/")
	return bucket, key
}

// locateObject returns the resource of an object, or without withKey that of its bucket.
func (s *Store) locateObject(name string, withKey bool) (*resource, error) {
	bucket, key := splitObject(name)
	if !s3.ValidBucket(bucket) || strings.Contains(bucket, ":") || key == "" || strings.Contains("/"+key+"/", "/../") {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid S3 URL").WithHint("Write s3://BUCKET/KEY, without credentials or \"..\".")
	}
	e, err := s.S3(name)
	if err != nil {
		return nil, err
	}
	if !withKey {
		key = ""
	}
	u, err := e.Locate(bucket, key)
	if err != nil {
		return nil, err
	}
	return &resource{store: s, name: name, url: *u, client: e.Client, endpoint: e}, nil
}

// call is do for an operation whose request and response the S3 client encodes.
func (r *resource) call(operation func(*s3.Client) error) error {
	send := func(method string, query url.Values, body []byte, handle func(*http.Response) error) error {
		return r.attempt(request{method: method, query: query, body: body, handle: handle})
	}
	return r.repeat(func() error {
		err, ofContent := s3.Relay(send, operation)
		if err == nil && ofContent != nil {
			return transient{error: errors.New(ofContent.Error())}
		}
		return err
	})
}

func (s *Store) listObjects(pattern string) (names []string, versions map[string]files.Version, err error) {
	r, err := s.locateObject(pattern, false)
	bucket, key := splitObject(pattern)
	wildcard := strings.IndexAny(key, "*?[")
	if err != nil || wildcard < 0 {
		return []string{pattern}, nil, err
	}
	segments := strings.Split(strings.ReplaceAll(key, "[!", "[^"), "/")
	var memory budget.Growth
	delimiter := "/"
	if strings.Contains(key[wildcard:], "/") || strings.Contains(key, "**") {
		delimiter = ""
	}
	versions = map[string]files.Version{}
	err = s3.List(context.Background(), r.call, key[:wildcard], delimiter, func(o s3.Object) error { // attempt watches for interrupts
		found := o.Key
		if found != key && (strings.HasSuffix(found, "/") || !matches(segments, strings.Split(found, "/"))) {
			return nil
		}
		name := "s3://" + bucket + "/" + found
		names, versions[name] = append(names, name), listedVersion(o, s.now())
		return memory.Add(300 + len(found) + len(o.ETag))
	})
	if err == s3.ErrListing {
		return nil, nil, r.errorf(pgerr.IoError, "%s", err)
	}
	if _, bad := path.Match(strings.Join(segments, "/"), ""); err == nil && bad != nil && names == nil {
		return nil, nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid file pattern \"%s\"", pattern)
	}
	slices.Sort(names)
	return slices.Compact(names), versions, err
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
