package remote

import (
	"encoding/xml"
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
	parts  []part
	err    error
}

type part struct {
	PartNumber int
	ETag       string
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
		var result struct {
			XMLName xml.Name `xml:"InitiateMultipartUploadResult"`
			ID      string   `xml:"UploadId"`
		}
		if err := u.do(request{method: http.MethodPost, query: url.Values{"uploads": {""}}, handle: s3.DecodeInto(&result)}); err != nil {
			return err
		}
		if u.id = result.ID; u.id == "" { // Commit would take the last part for the whole
			return u.errorf(pgerr.IoError, "the server did not start a multipart upload")
		}
	}
	number, body := len(u.parts)+1, u.buffer
	u.buffer = nil // the transport may still hold it
	return u.do(request{method: http.MethodPut, query: url.Values{"uploadId": {u.id}, "partNumber": {strconv.Itoa(number)}}, body: body,
		handle: func(r *http.Response) error {
			u.parts = append(u.parts, part{number, r.Header.Get("ETag")})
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
	body, err := xml.Marshal(struct {
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Part    []part
	}{Part: u.parts})
	if err != nil {
		return err
	}
	var result struct {
		XMLName xml.Name `xml:"CompleteMultipartUploadResult"` // an error also has status 200
	}
	if err = u.do(request{method: http.MethodPost, query: url.Values{"uploadId": {u.id}}, body: body, handle: s3.DecodeInto(&result)}); err == nil {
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
