package remote

import (
	"net/http"
	"net/url"
	"strconv"
	"time"

	"datapunk/ingest/files"
	"datapunk/internal/pgerr"
	"datapunk/internal/s3"
)

// partBytes is the size of the first parts. It grows by as much every 1,000 parts, of which S3 allows 10,000.
const partBytes = 8 << 20

// upload sends a small object by one request, and a larger one in parts.
type upload struct {
	*resource
	buffer []byte
	id     string // of the multipart upload in progress
	parts  []s3.Part
	err    error
}

// Create starts to write an s3:// object, for files.Create.
func (s *Store) Create(name string) (files.Upload, error) {
	r, err := s.locateObject(name, true)
	if err != nil {
		return nil, err
	}
	return &upload{resource: r}, nil
}

func (u *upload) Write(p []byte) (n int, err error) {
	for n < len(p) && u.err == nil {
		if free := partBytes*(1+len(u.parts)/1000) - len(u.buffer); free > 0 {
			piece := p[n:min(n+free, len(p))]
			u.buffer, n = append(u.buffer, piece...), n+len(piece)
		} else {
			u.err = u.sendPart()
		}
	}
	return n, u.err
}

func (u *upload) sendPart() error {
	if u.id == "" {
		if err := u.call(func(c *s3.Client) (err error) { u.id, err = c.StartUpload(); return err }); err != nil {
			return err
		} else if u.id == "" { // Commit would take the last part for the whole
			return u.errorf(pgerr.IoError, "the server did not start a multipart upload")
		}
	}
	number, body := len(u.parts)+1, u.buffer
	u.buffer = nil // the transport may still hold it
	return u.do(request{method: http.MethodPut, query: url.Values{"uploadId": {u.id}, "partNumber": {strconv.Itoa(number)}}, body: body,
		handle: func(r *http.Response) error {
			u.parts = append(u.parts, s3.Part{PartNumber: number, ETag: r.Header.Get("ETag")})
			return nil
		}})
}

func ignoreResponse(*http.Response) error { return nil }

func (u *upload) Commit() error {
	if u.err != nil {
		return u.err
	}
	if u.id == "" {
		return u.do(request{method: http.MethodPut, body: u.buffer, handle: ignoreResponse})
	}
	if err := u.sendPart(); err != nil {
		return err
	}
	err := u.call(func(c *s3.Client) error { return c.CompleteUpload(u.id, u.parts) })
	if err == nil {
		u.id = ""
	}
	return err
}

// Close tries briefly to abort the upload, even if the statement was cancelled.
func (u *upload) Close() {
	if u.id == "" {
		return
	}
	u.store, u.client = &Store{Interrupt: func() error { return nil }}, &http.Client{Transport: u.client.Transport, Timeout: time.Second}
	_ = u.attempt(request{method: http.MethodDelete, query: url.Values{"uploadId": {u.id}}, handle: ignoreResponse})
	u.id = ""
}

// Remove deletes an object of S3. It is no error if there is none.
func (s *Store) Remove(name string) error {
	r, err := s.locateObject(name, true)
	if err != nil {
		return err
	}
	return r.do(request{method: http.MethodDelete, handle: ignoreResponse})
}
