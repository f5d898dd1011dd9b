package simulation

import (
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"datapunk/internal/maputil"
)

const (
	firstPort   = 20000
	backlog     = 1024    // connections that wait for Accept
	bufferBytes = 1 << 20 // of one direction of a connection
)

// memoryNetwork implements network.Network without sockets or delays. It blocks only in ways that let virtual time advance.
type memoryNetwork struct {
	mu        sync.Mutex
	listeners map[netip.AddrPort]*listener
	ports     int // assigned so far; none is assigned twice
}

func (n *memoryNetwork) assignPort(ip netip.Addr) netip.AddrPort {
	n.ports++
	return netip.AddrPortFrom(ip, uint16(firstPort+n.ports))
}

func (n *memoryNetwork) Listen(address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if at.Port() == 0 {
		at = n.assignPort(at.Addr())
	} else if n.listeners[at] != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: net.TCPAddrFromAddrPort(at), Err: syscall.EADDRINUSE}
	}
	l := &listener{network: n, address: at, pending: make(chan net.Conn, backlog)}
	maputil.Put(&n.listeners, at, l)
	return l, nil
}

func (n *memoryNetwork) Dial(ctx context.Context, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	} else if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l, server := n.listeners[to], net.TCPAddrFromAddrPort(to)
	if l == nil || len(l.pending) == backlog {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: server, Err: syscall.ECONNREFUSED}
	}
	client, up, down := net.TCPAddrFromAddrPort(n.assignPort(to.Addr())), newPipe(), newPipe()
	l.pending <- &conn{in: up, out: down, local: server, remote: client}
	return &conn{in: down, out: up, local: client, remote: server}, nil
}

type listener struct {
	network *memoryNetwork
	address netip.AddrPort
	pending chan net.Conn
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }

func (l *listener) Accept() (net.Conn, error) {
	if c, open := <-l.pending; open {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if l.network.listeners[l.address] != l {
		return net.ErrClosed
	}
	delete(l.network.listeners, l.address)
	close(l.pending)
	for c := range l.pending {
		c.Close()
	}
	return nil
}

// pipe is one direction of a connection. Unlike net.Pipe it has a buffer, on which pipelined protocols rely.
type pipe struct {
	mu             sync.Mutex
	changed        sync.Cond
	buffer         []byte
	reader, writer pipeEnd
	cut            bool // neither end learns what the other does
}

type pipeEnd struct {
	closed   bool
	deadline time.Time
	timer    *time.Timer // wakes the waiters at the deadline
}

func newPipe() *pipe {
	p := &pipe{}
	p.changed.L = &p.mu
	return p
}

func (p *pipe) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	p.changed.Broadcast()
}

func (p *pipe) setDeadline(end *pipeEnd, t time.Time) error {
	p.update(func() {
		if end.timer != nil {
			end.timer.Stop()
		}
		if end.deadline = t; t.After(time.Now()) {
			end.timer = time.AfterFunc(time.Until(t), func() { p.update(func() {}) })
		}
	})
	return nil
}

// await blocks until ready holds, or the end is closed or past its deadline. The caller holds mu.
func (p *pipe) await(end *pipeEnd, ready func() bool) error {
	for ; ; p.changed.Wait() {
		switch {
		case end.closed:
			return net.ErrClosed
		case !end.deadline.IsZero() && !time.Now().Before(end.deadline):
			return os.ErrDeadlineExceeded
		case ready():
			return nil
		}
	}
}

type conn struct {
	in, out       *pipe
	local, remote net.Addr
}

func (c *conn) Read(b []byte) (int, error) {
	p := c.in
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.await(&p.reader, func() bool { return !p.cut && (len(p.buffer) > 0 || p.writer.closed) || len(b) == 0 }); err != nil {
		return 0, c.failure("read", err)
	} else if len(p.buffer) == 0 && p.writer.closed {
		return 0, io.EOF
	}
	n := copy(b, p.buffer)
	p.buffer = p.buffer[n:]
	p.changed.Broadcast()
	return n, nil
}

// Write appends b at once, so concurrent writes do not interleave. As with TCP, the first write after the peer's Close is lost
// without an error, and what the peer sent before can still be read.
func (c *conn) Write(b []byte) (int, error) {
	p := c.out
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.await(&p.writer, func() bool { return len(p.buffer) < bufferBytes || p.reader.closed && !p.cut }); err != nil {
		return 0, c.failure("write", err)
	} else if p.reader.closed && !p.cut && len(p.buffer) > 0 {
		return 0, c.failure("write", syscall.EPIPE)
	}
	p.buffer = append(p.buffer, b...)
	p.changed.Broadcast()
	return len(b), nil
}

func (c *conn) failure(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: err}
}

func (c *conn) Close() error {
	c.in.update(func() { c.in.reader.closed = true })
	c.out.update(func() { c.out.writer.closed = true })
	return c.SetDeadline(time.Time{})
}

func (c *conn) LocalAddr() net.Addr                { return c.local }
func (c *conn) RemoteAddr() net.Addr               { return c.remote }
func (c *conn) SetReadDeadline(t time.Time) error  { return c.in.setDeadline(&c.in.reader, t) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.out.setDeadline(&c.out.writer, t) }

func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}
