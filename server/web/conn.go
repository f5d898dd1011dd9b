package web

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"sync"
)

// tlsHandshake is the first byte of a TLS connection.
const tlsHandshake = 0x16

// connListener hands one connection to an http.Server, and blocks it until that is closed.
type connListener struct {
	next   net.Conn
	addr   net.Addr
	closed chan struct{}
}

func newConnListener(c net.Conn, in io.Reader, configure func(*tls.ClientHelloInfo) (*tls.Config, error)) *connListener {
	l, buffered := &connListener{addr: c.LocalAddr(), closed: make(chan struct{})}, bufio.NewReader(in)
	l.next = &bufferedConn{c, buffered, sync.OnceFunc(func() { close(l.closed) })}
	if first, err := buffered.Peek(1); err == nil && first[0] == tlsHandshake {
		l.next = tls.Server(l.next, &tls.Config{GetConfigForClient: configure})
	} else {
		allowMissingHost(buffered)
	}
	return l
}

// allowMissingHost turns a buffered HTTP/1.1 request without a Host into one of HTTP/1.0. The health checks of some load
// balancers are so, and net/http would refuse them.
func allowMissingHost(in *bufio.Reader) {
	buffered, _ := in.Peek(in.Buffered())
	head, _, whole := bytes.Cut(buffered, []byte("\r\n\r\n"))
	line, _, _ := bytes.Cut(head, []byte("\r\n"))
	if whole && bytes.HasSuffix(line, []byte(" HTTP/1.1")) && !bytes.Contains(bytes.ToLower(head), []byte("\nhost:")) {
		line[len(line)-1] = '0'
	}
}

func (l *connListener) Accept() (net.Conn, error) {
	if c := l.next; c != nil {
		l.next = nil
		return c, nil
	}
	<-l.closed
	return nil, net.ErrClosed
}

func (l *connListener) Close() error   { return nil }
func (l *connListener) Addr() net.Addr { return l.addr }

// bufferedConn is a connection of which some bytes have been read ahead.
type bufferedConn struct {
	net.Conn
	in      io.Reader
	onClose func()
}

func (c *bufferedConn) Read(p []byte) (int, error) { return c.in.Read(p) }

func (c *bufferedConn) Close() error {
	defer c.onClose()
	return c.Conn.Close()
}
