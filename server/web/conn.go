package web

import (
	"bytes"
	"container/list"
	"context"
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"
)

// tlsHandshake is the first byte of a TLS connection.
const tlsHandshake = 0x16

// frontend serves a handler over HTTP and HTTPS on connections that it is given.
type frontend struct {
	http.Server
	secure *tls.Config
}

func newFrontend(handler http.Handler, secure *tls.Config) *frontend {
	return &frontend{secure: secure, Server: http.Server{Handler: handler, MaxHeaderBytes: maxHeaderBytes,
		ReadTimeout: headerTimeout, WriteTimeout: headerTimeout, IdleTimeout: idleTimeout, ConnState: noteState,
		HTTP2: &http.HTTP2Config{MaxConcurrentStreams: maxStreams, MaxReadFrameSize: 16 << 10, WriteByteTimeout: idleTimeout,
			MaxReceiveBufferPerConnection: receiveWindow, MaxReceiveBufferPerStream: receiveWindow / 2},
		BaseContext: func(l net.Listener) context.Context { return l.(*connListener).ctx },
		ErrorLog:    log.New(io.Discard, "", 0)}} // failed handshakes would fill the log; serveRoute logs panics
}

// start waits for the first bytes of a connection, and leaves it to a goroutine of net/http.
func (f *frontend) start(ctx context.Context, c *conn) {
	_ = c.SetDeadline(c.slots.clock.Now().Add(headerTimeout))
	head := make([]byte, 1024)
	n, _ := c.in.Read(head)
	if n == 0 {
		c.Close()
		return
	}
	l := &connListener{ctx: ctx, next: c, addr: c.LocalAddr()}
	if c.head = head[:n]; head[0] == tlsHandshake {
		l.next = tls.Server(c, f.secure)
	} else {
		allowMissingHost(c.head)
	}
	_ = f.Serve(l) // fails once it has the connection
}

// allowMissingHost turns an HTTP/1.1 request without a Host into one of HTTP/1.0. The health checks of some load
// balancers are so, and net/http would refuse them.
func allowMissingHost(request []byte) {
	head, _, whole := bytes.Cut(request, []byte("\r\n\r\n"))
	line, _, _ := bytes.Cut(head, []byte("\r\n"))
	if whole && bytes.HasSuffix(line, []byte(" HTTP/1.1")) && !bytes.Contains(bytes.ToLower(head), []byte("\nhost:")) {
		line[len(line)-1] = '0'
	}
}

// connOf returns nil for a connection of another server, as with ext.Gate.Local.
func connOf(c net.Conn) *conn {
	if secured, ok := c.(*tls.Conn); ok {
		c = secured.NetConn()
	}
	own, _ := c.(*conn)
	return own
}

func noteState(c net.Conn, state http.ConnState) {
	if own := connOf(c); state == http.StateActive || state == http.StateIdle {
		own.slots.setIdle(own, state == http.StateIdle)
	}
}

// connListener hands one connection to an http.Server.
type connListener struct {
	ctx  context.Context
	next net.Conn
	addr net.Addr
}

func (l *connListener) Accept() (c net.Conn, err error) {
	if c, l.next = l.next, nil; c == nil {
		err = net.ErrClosed
	}
	return c, err
}

func (l *connListener) Close() error   { return nil }
func (l *connListener) Addr() net.Addr { return l.addr }

// conn is a client's connection, below TLS.
type conn struct {
	net.Conn
	head    []byte // read ahead
	in      io.Reader
	slots   *slots
	pinned  bool // a follower's link, which never gives way
	closing sync.Once
	onClose func()

	// These are under slots.mu.
	counter   *int          // that counts it, or nil
	idle      *list.Element // nil while it has a request
	idleSince time.Time
	held      claim // of the request that has upgraded it
}

func (c *conn) Read(p []byte) (int, error) {
	if c.head == nil {
		return c.in.Read(p)
	}
	n := copy(p, c.head)
	if c.head = c.head[n:]; len(c.head) == 0 {
		c.head = nil
	}
	return n, nil
}

func (c *conn) Close() error {
	defer c.closing.Do(func() {
		c.slots.close(c)
		c.onClose()
	})
	return c.Conn.Close()
}
