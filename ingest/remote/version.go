package remote

import (
	"net/http"
	"strings"
	"time"

	"datapunk/ingest/files"
	"datapunk/internal/s3"
)

// listedVersion returns the version of an object in a listing, with the ETag as a header has it.
func listedVersion(o s3.Object, now time.Time) (v files.Version) {
	if o.ETag != "" {
		v.ETag, v.Size = `"`+strings.Trim(o.ETag, `"`)+`"`, o.Size
	}
	if modified := o.LastModified; !modified.IsZero() && (v.ETag != "" || now.Sub(modified) > time.Minute) {
		v.Modified, v.Size = modified.UnixMilli(), o.Size
	}
	return v
}

// reliableVersion returns the version in a response, unless the file may change again without getting another. Web servers count
// modification times in seconds, and derive ETags from them (RFC 9110, 8.8.2.2).
func (r *resource) reliableVersion(response *http.Response, size int64) files.Version {
	v := files.Version{ETag: response.Header.Get("ETag"), Size: size}
	if modified, err := http.ParseTime(response.Header.Get("Last-Modified")); err == nil {
		now, err := http.ParseTime(response.Header.Get("Date"))
		if (err != nil || now.Sub(modified) < 2*time.Second) && (r.endpoint == nil || v.ETag == "") {
			return files.Version{}
		}
		v.Modified = modified.UnixMilli()
	} else if v.ETag == "" {
		return files.Version{}
	}
	return v
}

// headVersion asks for the version by HEAD. If-Modified-Since would miss a file that was replaced by an older one.
func (r *resource) headVersion() (v files.Version) {
	_ = r.attempt(request{method: http.MethodHead, handle: func(response *http.Response) error { // GET follows a failure
		v = r.reliableVersion(response, response.ContentLength)
		return nil
	}})
	return v
}
