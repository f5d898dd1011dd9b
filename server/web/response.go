package web

import (
	"bufio"
	"net"
	"net/http"
)

// response notes whether an answer has begun, and paces its writes.
type response struct {
	http.ResponseWriter
	begun     bool
	deadlines deadlines
	held      claim // until the request's end
}

func (r *response) WriteHeader(status int) {
	r.begun = true
	r.deadlines.beforeWrite()
	defer r.deadlines.afterWrite()
	r.ResponseWriter.WriteHeader(status)
}

func (r *response) Write(p []byte) (int, error) {
	r.begun = true
	r.deadlines.beforeWrite()
	defer r.deadlines.afterWrite()
	return r.ResponseWriter.Write(p)
}

// FlushError is for http.ResponseController.
func (r *response) FlushError() error {
	r.begun = true
	r.deadlines.beforeWrite()
	defer r.deadlines.afterWrite()
	return http.NewResponseController(r.ResponseWriter).Flush()
}

// upgradedBuffer replaces each of net/http's buffers of 4 kB on a WebSocket, which is mostly idle. Larger messages bypass it.
const upgradedBuffer = 512

// Hijack implements http.Hijacker. What the request holds passes to the connection, which may outlive it.
func (r *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, buffers, err := http.NewResponseController(r.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	r.begun = true
	r.deadlines.detach()
	if own := connOf(c); own != nil {
		own.slots.attach(own, r.held)
		r.held = claim{}
	}
	if buffers.Reader.Buffered() == 0 {
		buffers = bufio.NewReadWriter(bufio.NewReaderSize(c, upgradedBuffer), bufio.NewWriterSize(c, upgradedBuffer))
	}
	return c, buffers, nil
}

// Unwrap is for http.ResponseController.
func (r *response) Unwrap() http.ResponseWriter { return r.ResponseWriter }
