package pgwire

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/pgerr"
)

// A follower proxies a whole session to the leader: after authentication, it forwards the bytes in both directions.
//
// Clients do not announce that they want a standby (target_session_attrs). They check in_hot_standby, and query
// pg_is_in_recovery() if that is not reported. So a proxied client is not sent the parameter, and its session stays on this
// node if its first query is that probe (probe.go).

// RemoteSession is a session on another node, to which a connection is proxied. It is ready for its first query.
type RemoteSession struct {
	link     net.Conn
	in       *bufio.Reader
	greeting []byte // the startup messages to forward to the client
	PID      int32
	Secret   uint32
	// Route classifies the first statements of the session. The caller of OpenRemote sets it.
	Route func(sql string) Route
	// Node names the other node in errors. The default is "the leader".
	Node string
}

// OpenRemote opens a session on the node at the other end of a link, which asks for no password. A refusal is returned as a
// *pgerr.Error.
func OpenRemote(link net.Conn, user, database string, options map[string]string) (*RemoteSession, error) {
	c := &Conn{net: link, wire: link, in: bufio.NewReaderSize(link, readBuffer), out: make([]byte, 4)}
	c.int32(protocol3)
	for name, value := range options {
		c.string(settingPrefix + name)
		c.string(value)
	}
	for _, text := range []string{"user", user, "database", database, ""} {
		c.string(text)
	}
	binary.BigEndian.PutUint32(c.out, uint32(len(c.out)))
	if c.flush(); c.err != nil {
		return nil, c.err
	}
	far := &RemoteSession{link: link, in: c.in, Node: "the leader"}
	for {
		kind, body, err := c.readUpTo(2 * maxStartup)
		switch {
		case err != nil:
			return nil, io.ErrUnexpectedEOF
		case kind == 'E':
			return nil, readError(body)
		case kind == 'S' && bytes.HasPrefix(body, []byte("in_hot_standby\x00")):
			continue
		case kind == 'K' && len(body) == 8:
			far.PID, far.Secret = int32(binary.BigEndian.Uint32(body)), binary.BigEndian.Uint32(body[4:])
		}
		c.begin(kind)
		c.out = append(c.out, body...)
		if c.end(); kind == 'Z' {
			far.greeting = c.out
			return far, nil
		}
	}
}

// settingPrefix marks an option that the proxying node has already parsed, in the startup packet of a proxied session.
const settingPrefix = "\x01"

func readError(body []byte) *pgerr.Error {
	e := &pgerr.Error{Severity: "FATAL"}
	for r := (reader{body}); ; {
		letter, _ := r.byte()
		text, ok := r.string()
		switch {
		case !ok:
			return e
		case letter == 'C':
			e.Code = pgerr.Code(text)
		case letter == 'M':
			e.Message = text
		case letter == 'D':
			e.Detail = text
		case letter == 'H':
			e.Hint = text
		}
	}
}

// CancelRemote sends a cancel request over a link, and waits until the other node has handled it.
func CancelRemote(link net.Conn, pid int32, secret uint32) {
	var packet []byte
	for _, n := range []uint32{16, codeCancel, uint32(pid), secret} {
		packet = binary.BigEndian.AppendUint32(packet, n)
	}
	if _, err := link.Write(packet); err == nil {
		_, _ = io.Copy(io.Discard, link)
	}
}

// Abandon closes the link. The client is told that the other node is gone, and that the outcome of a commit is unknown.
func (f *RemoteSession) Abandon() { f.link.Close() }

// proxy forwards bytes between the client and the leader until either disconnects. stays reports that the client wants this
// node instead, and has received all of the leader's responses.
func (c *Conn) proxy(far *RemoteSession) (stays bool) {
	c.out = append(c.out, far.greeting...)
	c.flush()
	var leaving atomic.Bool // this side is closing the link
	var down sync.WaitGroup
	var m messages
	down.Go(func() {
		if _, _ = io.Copy(c.net, io.TeeReader(far.in, &m)); leaving.Load() {
			return
		}
		_ = c.net.SetWriteDeadline(time.Now().Add(finalWriteTimeout))
		if m.between() && m.last != 'E' {
			last := &Conn{net: c.net, wire: c.net}
			last.report('E', fatal(pgerr.ConnectionFailure, "terminating connection because %s is gone", far.Node).
				WithDetail("A COMMIT that was under way may or may not have taken effect.").WithHint("Connect again: any node of the cluster takes the session."))
			last.flush()
		}
		c.net.Close()
	})
	if stays = c.moved == nil && c.probes(far, &m); !stays {
		c.reading.Lock()
		defer c.reading.Unlock()
		if _, err := c.in.WriteTo(far.link); err != nil && !isTimeout(err) { // the other goroutine may still send a final error
			_ = c.net.SetWriteDeadline(time.Now().Add(finalWriteTimeout))
			_ = far.link.SetReadDeadline(time.Now().Add(finalWriteTimeout))
			down.Wait()
		}
		_ = c.net.SetWriteDeadline(time.Unix(1, 0))
	}
	leaving.Store(true)
	far.link.Close()
	down.Wait()
	return stays
}

func isTimeout(err error) bool {
	e, ok := err.(net.Error)
	return ok && e.Timeout()
}

// messages tracks the message boundaries in the forwarded stream.
type messages struct {
	head [5]byte
	have int // bytes of head received
	left int // bytes of the body remaining
	last byte

	ready  atomic.Int32 // counts ReadyForQuery
	failed atomic.Bool  // there was an ErrorResponse
}

func (m *messages) between() bool { return m.have == 0 && m.left == 0 }

func (m *messages) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		n := min(m.left, len(rest))
		m.left, rest = m.left-n, rest[n:]
		n = copy(m.head[m.have:], rest)
		if m.have, rest = m.have+n, rest[n:]; m.have == len(m.head) {
			m.last, m.have, m.left = m.head[0], 0, max(int(binary.BigEndian.Uint32(m.head[1:]))-4, 0)
			switch m.last {
			case 'Z':
				m.ready.Add(1)
			case 'E':
				m.failed.Store(true)
			}
		}
	}
	return len(b), nil
}
