package web

import (
	"io"
	"net/http"
	"sync"
	"time"

	"datapunk/internal/clock"
)

// deadlines bounds a request: at first as a whole, and after extend each of its reads and writes.
type deadlines struct {
	clock   clock.Clock
	timeout time.Duration
	// timers is set for HTTP/2, where a deadline resets the stream even if nothing is being read or written.
	timers bool

	mu       sync.Mutex
	control  *http.ResponseController // nil after end: a proxy's goroutine may still be reading, and HTTP/2 would panic
	extended bool
}

func (d *deadlines) begin() {
	last := d.clock.Now().Add(d.timeout + time.Second) // leaves time to say that it is over
	_ = d.control.SetReadDeadline(last)
	_ = d.control.SetWriteDeadline(last.Add(time.Second)) // also after a stalled body
}

func (d *deadlines) extend(hasBody bool) {
	d.mu.Lock()
	d.extended = true
	d.mu.Unlock()
	if d.afterWrite(); d.timers || !hasBody { // as at the end of a pacedBody
		d.set((*http.ResponseController).SetReadDeadline, false)
	}
}

// end leaves a deadline for what net/http has yet to flush.
func (d *deadlines) end() {
	d.beforeWrite()
	d.detach()
}

func (d *deadlines) detach() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.control = nil
}

func (d *deadlines) beforeWrite() { d.set((*http.ResponseController).SetWriteDeadline, true) }

func (d *deadlines) afterWrite() {
	if d.timers {
		d.set((*http.ResponseController).SetWriteDeadline, false)
	}
}

// set starts or clears a deadline of an extended request.
func (d *deadlines) set(deadline func(*http.ResponseController, time.Time) error, start bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case !d.extended || d.control == nil:
	case start:
		_ = deadline(d.control, d.clock.Now().Add(d.timeout))
	default:
		_ = deadline(d.control, time.Time{})
	}
}

// pacedBody gives each read a deadline of its own.
type pacedBody struct {
	io.ReadCloser
	deadlines *deadlines
}

func (b *pacedBody) Read(p []byte) (int, error) {
	b.deadlines.set((*http.ResponseController).SetReadDeadline, true)
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF || b.deadlines.timers { // at the end HTTP/1.1 reads to detect a closed connection, and would cancel the request at the deadline
		b.deadlines.set((*http.ResponseController).SetReadDeadline, false)
	}
	return n, err
}
