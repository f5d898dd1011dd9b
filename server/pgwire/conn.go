// Package pgwire speaks PostgreSQL's protocol, version 3.0, with one client.
//
// A connection is one goroutine: it reads a message from a reused buffer, lets the
// session act, and appends what comes back to a write buffer that goes out in one
// Write when the client waits for it (ReadyForQuery, Flush, or a full buffer). After
// an error in the extended protocol everything up to Sync is skipped.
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
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"datapunk/internal/pgerr"
	"datapunk/internal/room"
	"datapunk/server/auth"
	"datapunk/server/client"
	"datapunk/types"
	"datapunk/types/charset"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Session is what a connection asks of the session behind it.
type Session interface {
	Attach(client.Results)
	PID() int32
	Parameters() [][2]string
	Status() byte
	// IdleTimeout is how many ms the client may be silent now, 0 without end.
	IdleTimeout() int64
	// Listens tells whether notifications may come while the client is silent, Heard gives
	// those to be sent now.
	Listens() bool
	Heard() []client.Notification
	// Silent says whether the client is waited for, which notifications then interrupt. It
	// returns whether some are there, or have interrupted.
	Silent(now bool) bool
	// OnTerminate sets what interrupts the waiting for the client; Ended is then why.
	OnTerminate(wake func())
	Ended() error
	// Told hears of each error that the client is told.
	Told(*pgerr.Error)
	Format() *format.Context
	Encoding() *charset.Set
	Simple(ctx context.Context, sql string) error
	Parse(ctx context.Context, name, sql string, params []types.OID) error
	// Function gives the query that calls a function, and the types of its parameters.
	Function(oid types.OID) (sql string, params []types.OID, err error)
	Bind(ctx context.Context, portal, statement string, formats []int16, values [][]byte) error
	Statement(name string) ([]*types.Type, []client.Column, error)
	Portal(ctx context.Context, name string) ([]client.Column, error)
	Execute(ctx context.Context, portal string, limit int64) (suspended bool, err error)
	CloseStatement(name string)
	ClosePortal(name string)
	Sync(ctx context.Context) error
	// Refuse fails the transaction for a message that cannot be acted on, and gives the error for the client.
	Refuse(ctx context.Context, why error) error
	Close()
}

// Backend opens sessions and cancels statements.
type Backend interface {
	Open(user, database string, options map[string]string) (Session, error)
	Cancel(pid int32, secret uint32)
	// Received hears that the connection is a client's, and no probe's or other node's.
	Received()
	// Refused hears why a client gets no session.
	Refused(user, database string, e *pgerr.Error)
	// Terms are what holds for all connections.
	Terms() Terms
	// Certificate is that for TLS, nil for none.
	Certificate() *tls.Certificate
	// Authenticate begins the conversation by which a client proves that it is a
	// role; nil trusts the connection.
	Authenticate(c Client) (*auth.Exchange, error)
	// Secret is the cancel key of a session.
	Secret(pid int32) uint32
	// Carry opens the session of a client that may come in on another node, or gives nil if Open is to do so here.
	Carry(user, database string, options map[string]string) (*Far, error)
	// Other takes a connection whose startup packet has nothing but a code, if it knows the code.
	Other(c net.Conn, code uint32) bool
	// HTTP answers a connection that begins with a request.
	HTTP(c net.Conn, in io.Reader)
}

// Client is who wants a session.
type Client struct {
	Conn           net.Conn
	User, Database string
	Options        map[string]string
	Certificate    *tls.Certificate // that it was shown, nil if the connection is not encrypted
}

// Terms are what the node's settings say of connections.
type Terms struct {
	Startup        time.Duration // that a client has until its session is open
	Oldest, Newest uint16        // versions of TLS, 0: as the library has it
}

// The limits on what a client may send.
const (
	maxStartup = 10000
	maxMessage = 1 << 30
	flushAt    = 64 << 10
	// lastWords is how long a client has to take what is sent after the session was terminated.
	lastWords = 500 * time.Millisecond
)

var errMalformed = pgerr.New(pgerr.ProtocolViolation, "insufficient data left in message")

// Conn is one connection.
type Conn struct {
	net            net.Conn
	backend        Backend
	session        Session
	user, database string           // as asked for
	tls            *tls.Certificate // of the secured connection, or nil
	greeted        bool             // by another node, which has said that it is ready
	in             *bufio.Reader
	message        []byte
	refused        error    // why the last message was read without being kept, or nil
	values         [][]byte // of the Bind at hand, within message
	out            []byte
	start          int // of the message being written
	formats        map[string][]int16
	current        []int16 // result formats of the portal being executed; nil: text
	executing      bool    // an Execute message, whose result is described already
	calling        bool    // a FunctionCall, whose one value goes out alone
	err            error   // of writing
	// interrupted: a COPY needs no more of what the client sends.
	interrupted atomic.Bool
	binary      []bool
	// copyBinary: the COPY to the client that is under way is in binary format.
	copyBinary bool
	columns    []client.Column
}

// Serve talks to one client until it goes.
func Serve(ctx context.Context, c net.Conn, backend Backend) error {
	conn := &Conn{net: c, backend: backend, in: bufio.NewReaderSize(c, 16<<10), formats: map[string][]int16{}}
	defer c.Close()
	c.SetReadDeadline(time.Now().Add(backend.Terms().Startup))
	if err := conn.startup(); err != nil {
		if errors.Is(err, errDone) {
			return nil
		}
		conn.fail(err)
		conn.flush()
		return err
	}
	c.SetReadDeadline(time.Time{})
	defer conn.session.Close()
	conn.session.Attach(conn)
	conn.session.OnTerminate(func() {
		c.SetReadDeadline(time.Unix(1, 0))
		c.SetWriteDeadline(time.Now().Add(lastWords)) // the client may not be reading
	})
	if !conn.greeted {
		conn.ready()
	}
	for {
		kind, body, err := conn.next()
		if err != nil {
			var e *pgerr.Error
			if errors.As(err, &e) {
				conn.fail(e)
				conn.flush()
			}
			return err
		}
		if kind == 'X' {
			return nil
		}
		if err := conn.dispatch(ctx, kind, body); err != nil {
			return err
		}
		if conn.err != nil {
			return conn.err
		}
		if err := conn.session.Ended(); err != nil {
			return err // a busy session has told its client already
		}
	}
}

// next waits for a message. What ends the waiting from outside is told the client.
func (c *Conn) next() (byte, []byte, error) {
	limit := c.session.IdleTimeout()
	if limit > 0 {
		c.net.SetReadDeadline(time.Now().Add(time.Duration(limit) * time.Millisecond))
		if ended := c.session.Ended(); ended != nil {
			return 0, nil, ended // its interruption has just been overwritten
		}
	}
	var kind byte
	var body []byte
	var err error
	if c.session.Listens() {
		err = c.listen()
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

// listen waits until the client says something, and sends it notifications meanwhile.
func (c *Conn) listen() error {
	for {
		if c.session.Silent(true) {
			c.notify()
			c.flush()
			if c.err != nil {
				return c.err
			}
			continue
		}
		_, err := c.in.Peek(1)
		woken := c.session.Silent(false)
		if woken {
			c.net.SetReadDeadline(time.Time{})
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
	for _, n := range c.session.Heard() {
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

// other gives the backend a connection that does not speak this protocol, and tells whether it was one.
func (c *Conn) other() bool {
	head, _ := c.in.Peek(4)
	switch string(head) {
	case "GET ", "HEAD", "OPTI":
		c.backend.HTTP(c.net, c.in)
		return true
	case "\x00\x00\x00\x08":
		packet, err := c.in.Peek(8)
		return err == nil && c.in.Buffered() == 8 && c.backend.Other(c.net, binary.BigEndian.Uint32(packet[4:]))
	}
	return false
}

// startup reads until the session is open.
func (c *Conn) startup() error {
	if c.other() {
		return errDone
	}
	c.backend.Received()
	for {
		var head [4]byte
		if _, err := io.ReadFull(c.in, head[:]); err != nil {
			return errDone
		}
		n := int(binary.BigEndian.Uint32(head[:]))
		if n < 8 || n > maxStartup {
			return fatal(pgerr.ProtocolViolation, "invalid length of startup packet")
		}
		body := make([]byte, n-4)
		if _, err := io.ReadFull(c.in, body); err != nil {
			return errDone
		}
		code := binary.BigEndian.Uint32(body)
		body = body[4:]
		switch {
		case code == codeSSL:
			if err := c.secure(); err != nil {
				return err
			}
			continue
		case code == codeGSS:
			if _, err := c.net.Write([]byte{'N'}); err != nil {
				return errDone
			}
			continue
		case code == codeCancel:
			if len(body) == 8 {
				c.backend.Cancel(int32(binary.BigEndian.Uint32(body)), binary.BigEndian.Uint32(body[4:]))
			}
			return errDone
		case code>>16 != 3:
			return fatal(pgerr.FeatureNotSupported, "unsupported frontend protocol %d.%d: server supports 3.0 to 3.0", code>>16, code&0xffff)
		}
		return c.open(code, body)
	}
}

// open reads the startup parameters and opens the session.
func (c *Conn) open(code uint32, body []byte) error {
	options := map[string]string{}
	user, database := "", ""
	var unknown []string
	r := reader{body}
	for len(r.b) > 0 && r.b[0] != 0 {
		name, ok1 := r.string()
		value, ok2 := r.string()
		if !ok1 || !ok2 {
			return fatal(pgerr.ProtocolViolation, "invalid startup packet layout: expected terminator as last byte")
		}
		switch {
		case strings.HasPrefix(name, settingPrefix):
			options[name[len(settingPrefix):]] = value
		case name == "user":
			user = value
		case name == "database":
			database = value
		case name == "replication":
			if value == "database" {
				options[client.Replication] = value
			} else if value != "false" && value != "off" && value != "0" && value != "no" {
				return fatal(pgerr.FeatureNotSupported, "physical replication connections are not supported").
					WithHint("Use logical replication (replication=database), or datapunk backup.")
			}
		case name == "options":
			if err := commandLine(value, options); err != nil {
				return err
			}
		case len(name) > 5 && name[:5] == "_pq_.":
			unknown = append(unknown, name)
		default:
			options[name] = value
		}
	}
	c.user, c.database = user, cmp.Or(database, user)
	if user == "" {
		return fatal(pgerr.InvalidAuthorizationSpecification, "no PostgreSQL user name specified in startup packet")
	}
	if database == "" {
		database = user
	}
	if code != protocol3 || len(unknown) > 0 {
		c.begin('v')
		c.int32(protocol3)
		c.int32(int32(len(unknown)))
		for _, name := range unknown {
			c.string(name)
		}
		c.end()
	}
	if err := c.authenticate(user, database, options); err != nil {
		return err
	}
	far, err := c.backend.Carry(user, database, options)
	if c.greeted = far != nil; c.greeted {
		c.net.SetReadDeadline(time.Time{})
		if !c.carry(far) {
			return errDone
		}
	}
	var s Session
	if err == nil {
		s, err = c.backend.Open(user, database, options)
	}
	if err != nil {
		e := pgerr.Of(err)
		e.Severity = "FATAL"
		return e
	}
	if c.session = s; !c.greeted {
		c.begin('R')
		c.int32(authOK)
		c.end()
	}
	for _, p := range s.Parameters() {
		c.Parameter(p[0], p[1])
	}
	if c.greeted {
		return nil
	}
	c.begin('K')
	c.int32(s.PID())
	c.int32(int32(c.backend.Secret(s.PID())))
	c.end()
	return nil
}

// read reads one message into the reused buffer.
func (c *Conn) read() (byte, []byte, error) { return c.readUpTo(maxMessage) }

// fill reads all of a part of a message. One that has begun is read to its end, also when a COPY is interrupted.
func (c *Conn) fill(b []byte) error {
	for {
		n, err := io.ReadFull(c.in, b)
		if b = b[n:]; err == nil || !c.interrupted.Load() || !errors.Is(err, os.ErrDeadlineExceeded) || c.session.Ended() != nil {
			return err
		}
		c.net.SetReadDeadline(time.Time{})
	}
}

// readUpTo reads one message of limited length. Memory grows with what has come, not
// with what the length promises.
func (c *Conn) readUpTo(limit int) (byte, []byte, error) {
	kind, err := c.in.ReadByte()
	if err != nil {
		return 0, nil, err
	}
	var head [4]byte
	if err := c.fill(head[:]); err != nil {
		return 0, nil, err
	}
	n := int(int32(binary.BigEndian.Uint32(head[:]))) - 4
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
		if c.message, c.refused = room.Grow(c.message, more); c.refused != nil {
			return kind, nil, c.discard(n - have)
		}
		c.message = c.message[:have+more]
		if err := c.fill(c.message[have:]); err != nil {
			return 0, nil, err
		}
	}
	return kind, c.message, nil
}

// discard reads the rest of a message that there is no memory for.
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
		sql, ok := r.string()
		if !ok {
			return c.violation("invalid string in message")
		}
		c.current = nil
		text, err := c.session.Encoding().Decode([]byte(sql))
		if err == nil {
			err = c.session.Simple(ctx, string(text))
		}
		if errors.Is(err, client.ErrLeft) {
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
		if err := c.call(ctx, &r); err != nil {
			c.fail(err)
		}
		c.ready()
		return nil
	case 'P', 'B', 'D', 'E', 'C':
	default:
		return c.violation(fmt.Sprintf("invalid frontend message type %d", kind))
	}
	err := c.extended(ctx, kind, &r)
	if err == nil {
		return nil
	}
	c.fail(err)
	c.flush() // a client may wait for it before it sends Sync
	if c.session.Ended() != nil {
		return err
	}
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
		sql, ok2 := r.string()
		n, ok3 := r.int16()
		if !ok1 || !ok2 || !ok3 {
			return errMalformed
		}
		params := make([]types.OID, n)
		for i := range params {
			v, ok := r.int32()
			if !ok {
				return errMalformed
			}
			params[i] = types.OID(uint32(v))
		}
		text, err := c.session.Encoding().Decode([]byte(sql))
		if err != nil {
			return err
		}
		if err := c.session.Parse(ctx, name, string(text), params); err != nil {
			return err
		}
		c.empty('1')
	case 'B':
		portal, ok1 := r.string()
		statement, ok2 := r.string()
		if !ok1 || !ok2 {
			return errMalformed
		}
		formats, ok := r.int16s()
		if !ok {
			return errMalformed
		}
		values, ok := r.values(c.values)
		if !ok {
			return errMalformed
		}
		c.values = values
		results, ok := r.int16s()
		if !ok {
			return errMalformed
		}
		if err := c.session.Bind(ctx, portal, statement, formats, values); err != nil {
			return err
		}
		c.formats[portal] = results
		c.empty('2')
	case 'D':
		what, ok1 := r.byte()
		name, ok2 := r.string()
		if !ok1 || !ok2 {
			return errMalformed
		}
		var cols []client.Column
		var err error
		if what == 'S' {
			var params []*types.Type
			if params, cols, err = c.session.Statement(name); err != nil {
				return err
			}
			c.begin('t')
			c.int16(int16(len(params)))
			for _, t := range params {
				c.int32(int32(t.OID))
			}
			c.end()
			c.current = nil
		} else {
			if cols, err = c.session.Portal(ctx, name); err != nil {
				return err
			}
			c.current = c.formats[name]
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
			return errMalformed
		}
		cols, err := c.session.Portal(ctx, name)
		if err != nil {
			return err
		}
		c.current = c.formats[name]
		if err := c.setFormats(cols); err != nil {
			return err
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
			return errMalformed
		}
		if what == 'S' {
			c.session.CloseStatement(name)
		} else {
			c.session.ClosePortal(name)
		}
		c.empty('3')
	}
	return nil
}

// setFormats finds which columns go out in binary.
func (c *Conn) setFormats(cols []client.Column) error {
	if n := len(c.current); n > 1 && n != len(cols) {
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

// describe writes RowDescription.
func (c *Conn) describe(cols []client.Column) {
	c.begin('T')
	c.int16(int16(len(cols)))
	for i, col := range cols {
		c.text(col.Name)
		c.int32(int32(col.Table))
		c.int16(col.Number)
		c.int32(int32(col.Type.OID))
		c.int16(col.Type.Len)
		c.int32(col.Mod)
		b := len(c.current) == 1 && c.current[0] == 1 || len(c.current) > 1 && i < len(c.current) && c.current[i] == 1
		if b {
			c.int16(1)
		} else {
			c.int16(0)
		}
	}
	c.end()
}

// Columns begins a result (client.Results). Execute never describes it: that is what the
// Describe message is for.
func (c *Conn) Columns(cols []client.Column) error {
	if !c.executing {
		c.current = nil
		c.describe(cols)
	}
	return c.setFormats(cols)
}

// Batch writes rows, encoded straight into the write buffer.
func (c *Conn) Batch(b *vector.Batch) error {
	ctx, encoding := c.session.Format(), c.session.Encoding()
	for k := range b.Rows() {
		i := b.Row(k)
		if c.calling {
			c.begin('V')
		} else {
			c.begin('D')
			c.int16(int16(len(c.columns)))
		}
		for n := range c.columns {
			v := b.Cols[n]
			if v.Null(i) {
				c.int32(-1)
				continue
			}
			at := len(c.out)
			c.int32(0)
			if c.binary[n] {
				out, err := format.AppendBinary(c.out, ctx, v, i)
				if err != nil {
					c.out = c.out[:c.start]
					return err
				}
				c.out = out
			} else {
				out, err := format.Text(c.out, ctx, v, i)
				if err != nil {
					c.out = c.out[:c.start]
					return err
				}
				c.out = out
				if !encoding.Plain() {
					text, err := encoding.Encode(c.out[at+4:])
					if err != nil {
						c.out = c.out[:c.start]
						return err
					}
					c.out = append(c.out[:at+4], text...)
				}
			}
			binary.BigEndian.PutUint32(c.out[at:], uint32(len(c.out)-at-4))
		}
		c.end()
		if len(c.out) > flushAt {
			c.flush()
			if c.err != nil {
				return c.err
			}
		}
	}
	return nil
}

// Complete ends a statement.
func (c *Conn) Complete(tag string) error {
	if c.calling {
		return c.err
	}
	c.begin('C')
	c.string(tag)
	c.end()
	return c.err
}

// Empty answers a text without a statement.
func (c *Conn) Empty() error {
	c.empty('I')
	return c.err
}

// Notice sends a NoticeResponse, at once as PostgreSQL does: a statement may tell what it does for hours.
func (c *Conn) Notice(e *pgerr.Error) {
	c.report('N', e)
	c.flush()
}

// Parameter sends a ParameterStatus.
func (c *Conn) Parameter(name, value string) {
	c.begin('S')
	c.string(name)
	c.string(value)
	c.end()
}

func (c *Conn) fail(err error) {
	e := pgerr.Of(err)
	if c.session != nil {
		c.session.Told(e)
	} else {
		c.backend.Refused(c.user, c.database, e)
	}
	c.report('E', e)
}

// report writes an error or notice with all its fields.
func (c *Conn) report(kind byte, e *pgerr.Error) {
	c.begin(kind)
	field := func(letter byte, value string) {
		if value != "" {
			c.out = append(c.out, letter)
			c.text(value)
		}
	}
	severity := e.Severity
	if severity == "" {
		severity = "ERROR"
	}
	field('S', severity)
	field('V', severity)
	field('C', string(e.Code))
	field('M', e.Message)
	field('D', e.Detail)
	field('H', e.Hint)
	if e.Position > 0 {
		field('P', strconv.Itoa(e.Position))
	}
	if e.InternalPosition > 0 {
		field('p', strconv.Itoa(e.InternalPosition))
	}
	field('q', e.InternalQuery)
	field('W', e.Where)
	field('s', e.Schema)
	field('t', e.Table)
	field('c', e.Column)
	field('d', e.DataType)
	field('n', e.Constraint)
	file, line, routine := e.Source()
	field('F', file)
	if line > 0 {
		field('L', strconv.Itoa(line))
	}
	field('R', routine)
	c.out = append(c.out, 0)
	c.end()
}

// ready ends an exchange.
func (c *Conn) ready() {
	if c.session.Ended() != nil {
		c.flush() // nothing follows a FATAL error
		return
	}
	c.notify()
	c.begin('Z')
	c.out = append(c.out, c.session.Status())
	c.end()
	c.flush()
}

func (c *Conn) empty(kind byte) {
	c.begin(kind)
	c.end()
}

func (c *Conn) begin(kind byte) {
	c.start = len(c.out)
	c.out = append(c.out, kind, 0, 0, 0, 0)
}

func (c *Conn) end() { binary.BigEndian.PutUint32(c.out[c.start+1:], uint32(len(c.out)-c.start-1)) }

func (c *Conn) int16(v int16) { c.out = binary.BigEndian.AppendUint16(c.out, uint16(v)) }
func (c *Conn) int32(v int32) { c.out = binary.BigEndian.AppendUint32(c.out, uint32(v)) }

func (c *Conn) string(s string) { c.out = append(append(c.out, s...), 0) }

// text writes names and messages in the client's encoding, with ? for the characters that it lacks.
func (c *Conn) text(s string) {
	if c.session == nil || c.session.Encoding().Plain() {
		c.string(s)
		return
	}
	for _, letter := range s {
		encoded, err := c.session.Encoding().Encode(utf8.AppendRune(nil, letter))
		if err != nil {
			encoded = []byte{'?'}
		}
		c.out = append(c.out, encoded...)
	}
	c.out = append(c.out, 0)
}

func (c *Conn) flush() {
	if len(c.out) == 0 || c.err != nil {
		return
	}
	_, c.err = c.net.Write(c.out)
	if c.out = c.out[:0]; cap(c.out) > 1<<20 {
		c.out = nil
	}
}
