// Package pgwire implements the server side of PostgreSQL's frontend/backend protocol, version 3.0.
//
// Each connection has one goroutine. It reads a message into a reused buffer, calls the session, and appends the response to a
// write buffer. That is sent in one Write at ReadyForQuery or Flush, or when it is full. After an error in the extended query
// protocol, all messages up to Sync are skipped.
package pgwire

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform/socket"
	"datapunk/internal/wait"
	"datapunk/server/pgwire/client"
	"datapunk/types"
	"datapunk/types/charset"
	"datapunk/types/format"
)

// Session is the interface through which a connection drives its session.
type Session interface {
	Attach(client.Results)
	PID() int32
	Parameters() [][2]string
	Status() byte
	// IdleTimeout returns the idle timeout in ms that applies now. 0 means none.
	IdleTimeout() int64
	// Listens reports whether notifications may arrive while the client is idle. TakeNotifications returns those to send now.
	Listens() bool
	TakeNotifications() []client.Notification
	// SetIdle sets whether the connection is waiting for the client, in which case a notification wakes it. It reports whether
	// any are pending or have woken it.
	SetIdle(now bool) bool
	// OnTerminate sets the callback that interrupts the wait for the client. Ended then returns the reason.
	OnTerminate(wake func())
	Ended() error
	// OnErrorSent is called for each error that is sent to the client.
	OnErrorSent(*pgerr.Error)
	Format() *format.Context
	Encoding() *charset.Set
	Simple(ctx context.Context, sql string) error
	Parse(ctx context.Context, name, sql string, params []types.OID) error
	// Function returns the query that calls a function, and the types of its parameters.
	Function(oid types.OID) (sql string, params []types.OID, err error)
	// Bind and SetFormats must keep no reference to statement, formats or values.
	Bind(ctx context.Context, portal, statement string, formats []int16, values [][]byte) error
	Statement(name string) ([]*types.Type, []client.Column, error)
	// SetFormats stores a portal's result formats, and Portal returns them with its columns.
	SetFormats(ctx context.Context, portal string, formats []int16) error
	Portal(ctx context.Context, name string) ([]client.Column, []int16, error)
	Execute(ctx context.Context, portal string, limit int64) (suspended bool, err error)
	CloseStatement(name string)
	ClosePortal(name string)
	Sync(ctx context.Context) error
	// Refuse fails the transaction because of a message that cannot be processed, and returns the error for the client.
	Refuse(ctx context.Context, why error) error
	Close()
}

// Backend opens sessions and cancels statements.
type Backend interface {
	Open(user, database string, options map[string]string) (Session, error)
	Cancel(pid int32, secret uint32)
	// Watch is called once the session is open, so that the backend can cancel the statement of a client that has gone.
	// abandoned reports whether it has left without a Terminate. Any goroutine may call that, but only after the socket
	// has reached its end.
	Watch(abandoned func() bool)
	// Received hears that the connection is a client's, and no probe's or other node's.
	Received()
	// Refused is called with the reason why a client gets no session.
	Refused(user, database string, e *pgerr.Error)
	// Terms returns the settings that apply to all connections.
	Terms() ConnSettings
	// Certificate returns the server's TLS certificate, or nil.
	Certificate() *tls.Certificate
	// RequestCertificate adds the verification of clients' certificates to the configuration of a handshake.
	RequestCertificate(*tls.Config)
	// Authenticate returns nil if the client is trusted, or proves through its Dialog that it is the role.
	Authenticate(c Client) error
	// Secret returns the cancel key of a session.
	Secret(pid int32) uint32
	// OpenProxied opens the session of an authenticated client on another node. It returns nil if Open should open it on this one.
	OpenProxied(user, database string, options map[string]string) (*RemoteSession, error)
	// Other takes over a connection whose startup packet has only a code. It reports whether it knows the code.
	Other(c net.Conn, code uint32) bool
	// HTTP serves a connection that begins with an HTTP request.
	HTTP(c net.Conn, in io.Reader)
}

// Client describes a client that asks for a session.
type Client struct {
	Conn           net.Conn
	User, Database string
	Options        map[string]string
	Certificate    *tls.Certificate // the server certificate that it was shown; nil without TLS
	Dialog         Dialog
}

// ConnSettings has the node's settings for connections.
type ConnSettings struct {
	Startup        time.Duration // time limit until the session is open
	BusyPoll       bool          // poll briefly for the next message of a fast client
	Oldest, Newest uint16        // TLS versions; 0 selects the library's default
}

// The limits on what a client may send.
const (
	maxStartup = 10000
	maxMessage = 1 << 30
	readBuffer = 4 << 10 // of each connection; larger messages bypass it
	flushAt    = 64 << 10
	// finalWriteTimeout is the time that a client has to receive the final messages after its session was terminated.
	finalWriteTimeout = 500 * time.Millisecond
)

var errMalformed = pgerr.New(pgerr.ProtocolViolation, "insufficient data left in message")

// Conn is one connection.
type Conn struct {
	net              net.Conn
	wire             net.Conn // net, for the session's own reads and writes
	backend          Backend
	session          Session
	user, database   string           // as asked for
	tls              *tls.Certificate // of the secured connection, or nil
	greeted          bool             // the client has had its first ReadyForQuery from another node
	setup            []string         // the statements that the other node ran before the session stayed here
	dismissed        bool             // the client has been sent a FATAL error
	midway           bool             // the client has sent a message since the last ReadyForQuery, so it is not idle
	in               *bufio.Reader
	reading          sync.Mutex // guards in while the session is open
	length           [4]byte    // of message
	message          []byte
	refused          error    // why the last message was discarded, or nil
	values           [][]byte // the current Bind's parameters, pointing into message
	formats, results []int16  // its format codes
	out              []byte
	start            int     // offset in out of the message being written
	current          []int16 // result formats of the portal being executed; nil: text
	executing        bool    // handling Execute, which sends no RowDescription
	calling          bool    // handling FunctionCall, whose result is a single value
	err              error   // the first write error
	// interrupted is set when a COPY needs no more data from the client.
	interrupted atomic.Bool
	binary      []bool
	// copyBinary is set if the current COPY TO STDOUT is in binary format.
	copyBinary bool
	waits      *wait.Tracker // the session's, or nil
	columns    []client.Column
	told       map[string]string // the parameter values last reported to the client
	changed    [][2]string       // since the last ReadyForQuery

	// For a handover.
	options map[string]string
	serving bool // the session has been set up
	answer  answer
	resumed Sent // by the previous node, for the first message
	moved   *RemoteSession
}

// initSession fires the login triggers, if the session supports them, and repeats the statements that another node has run.
func (c *Conn) initSession(ctx context.Context) error {
	if s, ok := c.session.(LocalSession); ok && !c.resume() {
		c.session.Attach(c)
		if err := s.FireLoginTriggers(ctx); err != nil {
			e := pgerr.Of(err)
			e.Severity = "FATAL"
			return e
		}
	}
	return c.repeatSetup(ctx)
}

// Serve serves one client until it disconnects.
func Serve(ctx context.Context, c net.Conn, backend Backend) error {
	wire, terms := socket.Direct(c), backend.Terms()
	if terms.BusyPoll {
		socket.BusyPoll(wire)
	}
	conn := &Conn{net: c, wire: wire, backend: backend, in: bufio.NewReaderSize(wire, readBuffer), told: map[string]string{}}
	defer c.Close()
	c.SetReadDeadline(time.Now().Add(terms.Startup))
	if err := conn.startup(); err != nil {
		if errors.Is(err, errDone) {
			return nil
		}
		conn.fail(err)
		conn.flush()
		return err
	}
	c.SetReadDeadline(time.Time{})
	closeSession := sync.OnceFunc(conn.session.Close)
	defer closeSession()
	backend.Watch(conn.abandoned)
	if err := conn.initSession(ctx); err != nil {
		conn.fail(err)
		conn.flush()
		return err
	}
	conn.session.Attach(conn)
	if s, ok := conn.session.(LocalSession); ok {
		conn.waits = s.Waits()
	}
	conn.session.OnTerminate(func() {
		c.SetReadDeadline(time.Unix(1, 0))
		c.SetWriteDeadline(time.Now().Add(finalWriteTimeout)) // the client may not be reading
	})
	if !conn.greeted {
		conn.ready()
	}
	for conn.serving = true; ; {
		kind, body, err := conn.next()
		if err != nil {
			if e, ok := errors.AsType[*pgerr.Error](err); ok {
				conn.fail(e)
				conn.flush()
			}
			return err
		}
		if kind == 'X' {
			return nil
		}
		conn.answer, conn.resumed = answer{skip: conn.resumed}, Sent{}
		if err = conn.dispatch(ctx, kind, body); conn.moved != nil {
			closeSession()
			conn.proxyMoved(kind, body)
			return nil
		}
		if ended := conn.session.Ended(); ended != nil {
			if !conn.dismissed { // the statement ended on its own, so the client has not been told yet
				conn.fail(ended)
			}
			conn.flush()
			return ended
		}
		if conn.dismissed {
			conn.flush()
			return err
		}
		if err = cmp.Or(err, conn.err); err != nil {
			return err
		}
	}
}

// next waits for a message. If a timeout or termination ends the wait, it reports that to the client.
func (c *Conn) next() (byte, []byte, error) {
	var limit int64
	if !c.midway {
		limit = c.session.IdleTimeout()
	}
	c.midway = true
	var idle time.Time
	if limit > 0 {
		idle = time.Now().Add(time.Duration(limit) * time.Millisecond)
		c.net.SetReadDeadline(idle)
		if ended := c.session.Ended(); ended != nil {
			return 0, nil, ended // the deadline that interrupts the read was just overwritten
		}
	}
	var kind byte
	var body []byte
	var err error
	if c.session.Listens() {
		err = c.listen(idle)
	}
	if err == nil {
		kind, body, err = c.read()
	}
	if ended := c.session.Ended(); ended != nil && err != nil {
		return 0, nil, ended
	}
	if limit > 0 {
		switch late := errors.Is(err, os.ErrDeadlineExceeded); {
		case late && c.session.Status() == 'I':
			return 0, nil, fatal(pgerr.IdleSessionTimeout, "terminating connection due to idle-session timeout")
		case late:
			return 0, nil, fatal(pgerr.IdleInTransactionSessionTimeout, "terminating connection due to idle-in-transaction timeout")
		}
		c.net.SetReadDeadline(time.Time{})
	}
	return kind, body, err
}

// listen waits for the client's next message, and sends notifications meanwhile. idle is the read deadline.
func (c *Conn) listen(idle time.Time) error {
	for {
		if c.session.SetIdle(true) {
			c.notify()
			c.flush()
			if c.err != nil {
				return c.err
			}
			continue
		}
		err := c.awaitInput()
		woken := c.session.SetIdle(false)
		if woken { // the wakeup has set both deadlines, as for a termination
			c.net.SetReadDeadline(idle)
			c.net.SetWriteDeadline(time.Time{})
		}
		if ended := c.session.Ended(); ended != nil {
			return ended
		}
		if !woken || err == nil {
			return err
		}
	}
}

// notify sends the notifications that have come.
func (c *Conn) notify() {
	for _, n := range c.session.TakeNotifications() {
		text, err := c.session.Encoding().Encode([]byte(n.Channel + "\x00" + n.Payload))
		if err != nil {
			c.fail(err)
			continue
		}
		c.begin('A')
		c.int32(n.PID)
		c.string(string(text))
		c.end()
	}
}

var errDone = errors.New("pgwire: nothing more to say")

// The codes of the startup message.
const (
	protocol3  = 3 << 16
	codeCancel = 80877102
	codeSSL    = 80877103
	codeGSS    = 80877104
)

func fatal(code pgerr.Code, message string, args ...any) *pgerr.Error {
	e := pgerr.Newf(code, message, args...)
	e.Severity = "FATAL"
	return e
}

// read reads one message into the reused buffer.
func (c *Conn) read() (byte, []byte, error) { return c.readUpTo(maxMessage) }

// fill reads len(b) bytes. A message that has begun is read to its end, even if a COPY is interrupted.
func (c *Conn) fill(b []byte) error {
	for {
		n, err := io.ReadFull(c.in, b)
		if b = b[n:]; err == nil || !c.interrupted.Load() || !errors.Is(err, os.ErrDeadlineExceeded) || c.session.Ended() != nil {
			return err
		}
		c.net.SetReadDeadline(time.Time{})
	}
}

// readUpTo reads one message of at most limit bytes. The buffer grows with the data received, rather than with the declared
// length.
func (c *Conn) readUpTo(limit int) (byte, []byte, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	kind, err := c.in.ReadByte()
	if err != nil {
		return 0, nil, err
	}
	if err := c.fill(c.length[:]); err != nil {
		return 0, nil, err
	}
	n := int(int32(binary.BigEndian.Uint32(c.length[:]))) - 4
	if n < 0 || n > limit {
		return 0, nil, fatal(pgerr.ProtocolViolation, "invalid message length")
	}
	if cap(c.message) > 1<<20 && n < 1<<16 {
		c.message = make([]byte, 0, 1<<16)
	}
	c.message, c.refused = c.message[:0], nil
	for len(c.message) < n {
		have := len(c.message)
		more := min(n-have, max(have, 1<<20))
		if c.message, c.refused = budget.Grow(c.message, more); c.refused != nil {
			return kind, nil, c.discard(n - have)
		}
		c.message = c.message[:have+more]
		if err := c.fill(c.message[have:]); err != nil {
			return 0, nil, err
		}
	}
	return kind, c.message, nil
}

// discard skips the rest of a message that does not fit into memory.
func (c *Conn) discard(n int) error {
	for c.message = make([]byte, 1<<16); n > 0; n -= len(c.message) {
		if err := c.fill(c.message[:min(n, len(c.message))]); err != nil {
			return err
		}
	}
	return nil
}

// dispatch acts on one message.
func (c *Conn) dispatch(ctx context.Context, kind byte, body []byte) error {
	r := reader{body}
	if c.refused != nil && (kind == 'Q' || kind == 'F') {
		c.fail(c.session.Refuse(ctx, c.refused))
		c.ready()
		return nil
	}
	switch kind {
	case 'Q':
		sql, ok := r.text()
		if !ok {
			return c.violation("invalid string in message")
		}
		c.current = nil
		text, err := c.session.Encoding().Decode(sql)
		if err != nil {
			err = c.session.Refuse(ctx, err)
		} else {
			err = c.session.Simple(ctx, string(text))
		}
		if errors.Is(err, client.ErrLeft) || c.moved != nil {
			return err
		} else if err != nil {
			c.fail(err)
		}
		c.ready()
		return nil
	case 'S':
		if err := c.session.Sync(ctx); err != nil {
			c.fail(err)
		}
		c.ready()
		return nil
	case 'H':
		c.flush()
		return nil
	case 'd', 'c', 'f': // left over from a COPY that failed
		return nil
	case 'F':
		if err := c.call(ctx, &r); c.moved != nil {
			return nil
		} else if err != nil {
			c.fail(err)
		}
		c.ready()
		return nil
	case 'P', 'B', 'D', 'E', 'C':
	default:
		return c.violation(fmt.Sprintf("invalid frontend message type %d", kind))
	}
	err := c.extended(ctx, kind, &r)
	if err == nil || c.moved != nil {
		return nil
	}
	c.fail(err)
	if c.dismissed || c.session.Ended() != nil {
		return err
	}
	c.flush() // a client may wait for it before it sends Sync
	// Everything up to Sync is skipped.
	for {
		kind, _, err := c.read()
		if err != nil {
			return err
		}
		switch kind {
		case 'S':
			if err := c.session.Sync(ctx); err != nil {
				c.fail(err)
			}
			c.ready()
			return nil
		case 'X':
			return io.EOF
		}
	}
}

func (c *Conn) violation(message string) error {
	c.fail(fatal(pgerr.ProtocolViolation, "%s", message))
	c.flush()
	return errors.New("pgwire: " + message)
}

// extended acts on one message of the extended protocol.
func (c *Conn) extended(ctx context.Context, kind byte, r *reader) error {
	if c.refused != nil {
		return c.session.Refuse(ctx, c.refused)
	}
	switch kind {
	case 'P':
		name, ok1 := r.string()
		sql, ok2 := r.text()
		n, ok3 := r.int16()
		if !ok1 || !ok2 || !ok3 {
			return c.session.Refuse(ctx, errMalformed)
		}
		params := make([]types.OID, n)
		for i := range params {
			v, ok := r.int32()
			if !ok {
				return c.session.Refuse(ctx, errMalformed)
			}
			params[i] = types.OID(uint32(v))
		}
		text, err := c.session.Encoding().Decode(sql)
		if err != nil {
			return c.session.Refuse(ctx, err)
		}
		if err := c.session.Parse(ctx, name, string(text), params); err != nil {
			return err
		}
		c.empty('1')
	case 'B':
		portal, ok1 := r.string()
		statement, ok2 := r.borrowed()
		if !ok1 || !ok2 {
			return c.session.Refuse(ctx, errMalformed)
		}
		formats, ok := r.formats(c.formats)
		if !ok {
			return c.session.Refuse(ctx, errMalformed)
		}
		values, ok := r.values(c.values)
		if !ok {
			return c.session.Refuse(ctx, errMalformed)
		}
		results, ok := r.formats(c.results)
		if !ok {
			return c.session.Refuse(ctx, errMalformed)
		}
		c.values, c.formats, c.results = values, formats, results
		if err := c.session.Bind(ctx, portal, statement, formats, values); err != nil {
			return err
		}
		if err := c.session.SetFormats(ctx, portal, results); err != nil {
			return err
		}
		c.empty('2')
	case 'D':
		what, ok1 := r.byte()
		name, ok2 := r.string()
		if !ok1 || !ok2 {
			return c.session.Refuse(ctx, errMalformed)
		}
		var cols []client.Column
		var err error
		switch what {
		case 'S':
			var params []*types.Type
			if params, cols, err = c.session.Statement(name); err != nil {
				return c.session.Refuse(ctx, err)
			}
			c.begin('t')
			c.int16(int16(len(params)))
			for _, t := range params {
				c.int32(int32(t.OID))
			}
			c.end()
			c.current = nil
		case 'P':
			if cols, c.current, err = c.session.Portal(ctx, name); err != nil {
				return err
			}
		default:
			return c.session.Refuse(ctx, pgerr.Newf(pgerr.ProtocolViolation, "invalid DESCRIBE message subtype %d", what))
		}
		if cols == nil {
			c.empty('n')
		} else {
			c.describe(cols)
		}
	case 'E':
		name, ok1 := r.string()
		limit, ok2 := r.int32()
		if !ok1 || !ok2 {
			return c.session.Refuse(ctx, errMalformed)
		}
		cols, formats, err := c.session.Portal(ctx, name)
		if err != nil {
			return err
		}
		c.current = formats
		if err := c.setFormats(cols); err != nil {
			return c.session.Refuse(ctx, err)
		}
		c.executing = true
		suspended, err := c.session.Execute(ctx, name, int64(limit))
		c.executing = false
		if err != nil {
			return err
		}
		if suspended {
			c.empty('s')
		}
	case 'C':
		what, ok1 := r.byte()
		name, ok2 := r.string()
		if !ok1 || !ok2 {
			return c.session.Refuse(ctx, errMalformed)
		}
		switch what {
		case 'S':
			c.session.CloseStatement(name)
		case 'P':
			c.session.ClosePortal(name)
		default:
			return c.session.Refuse(ctx, pgerr.Newf(pgerr.ProtocolViolation, "invalid CLOSE message subtype %d", what))
		}
		c.empty('3')
	}
	return nil
}

// setFormats finds which columns go out in binary.
func (c *Conn) setFormats(cols []client.Column) error {
	if n := len(c.current); n > 1 && cols != nil && n != len(cols) {
		return pgerr.Newf(pgerr.ProtocolViolation, "bind message has %d result formats but query has %d columns", n, len(cols))
	}
	c.columns = cols
	c.binary = c.binary[:0]
	for i := range cols {
		b := len(c.current) == 1 && c.current[0] == 1 || len(c.current) > 1 && c.current[i] == 1
		c.binary = append(c.binary, b)
	}
	return nil
}

// LocalSession is a Session that runs in this process.
type LocalSession interface {
	FireLoginTriggers(context.Context) error
	Waits() *wait.Tracker
}
