package node

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/server/monitor/backends"
	"datapunk/server/monitor/serverlog"
	"datapunk/server/monitor/stats"
	"datapunk/server/pgwire"
	"datapunk/types"
)

// watchEvery is how often the connections of busy sessions are looked at. Each session adds watchSpacing.
const watchEvery, watchSpacing = 50 * time.Millisecond, 200 * time.Microsecond

// caller is the node as one connection sees it: it knows whose session is opened.
type caller struct {
	*Node
	service  *service // from its authentication on
	entry    *entry   // of its session, once that is open
	conn     net.Conn
	via      via
	verified types.OID // the role that an HTTP route has authenticated, or 0
	signedOn bool      // its password is an ID token of ext.SignOn
	client   *serverlog.Client
	name     string // of the client's machine, if names are looked up and it has one

	secured      *stats.TLS          // nil without TLS
	certificates []*x509.Certificate // that the client sent, its own first
	proof        string              // how the client proved who he is, "" if he was trusted
	systemUser   string              // the same as method:identity
	role         types.OID           // that the client authenticated as, or 0

	statusOnly  bool // service is closed, and the client gets statusWithoutStore
	beyondProbe bool // its first statements do more than ask what this node is

	carried  bool      // here by another node
	handover *handover // if the session has begun there
	balanced bool      // a read-only session that any node may run
	key      cancelKey // that the leader gave, if the session was carried there

	authorized bool // he may come in, if there is what he wants
}

func (n *Node) caller(conn net.Conn) *caller {
	return &caller{Node: n, conn: conn, client: &serverlog.Client{Host: "[local]", Start: time.Now()}}
}

// Received notes a connection that is a client's (pgwire.Backend).
func (c *caller) Received() {
	n, conn := c.Node, c.conn
	if c.client.PID = backends.NextPID(&n.pids, n.Member()); c.handover != nil {
		c.client.PID = c.handover.PID
	}
	if host, port, err := net.SplitHostPort(conn.RemoteAddr().String()); err == nil {
		if n.manners.Load().hostnames {
			c.name = hostname(n.ctx, net.DefaultResolver, host)
		}
		c.client.Host, c.client.Port = cmp.Or(c.name, host), port
	}
	if n.manners.Load().connections {
		c.say("", "connection received: host="+c.client.Host+portOf(c.client))
	}
}

// serve talks to the client until it goes.
func (c *caller) serve() {
	defer func() {
		c.keys.Delete(c.key)
		if fault := recover(); fault != nil { // a fault of ours ends one connection, not the node
			c.journal.Printf("internal error: %v\n%s", fault, stack())
		}
	}()
	pgwire.Serve(c.ctx, c.conn, c)
}

// Secret is a session's cancel key (pgwire.Backend).
func (c *caller) Secret(pid int32) uint32 { return c.service.find(pid).secret }

// Open opens a session (pgwire.Backend).
func (c *caller) Open(user, database string, options map[string]string) (pgwire.Session, error) {
	if c.service.engine.PIDInUse(c.client.PID) {
		c.client.PID = c.service.engine.PID()
	}
	c.client.User, c.client.Database, c.authorized = user, database, true
	if c.manners.Load().connections {
		c.welcome(options["application_name"])
	}
	s, err := c.openOrResume(user, database, options)
	if err != nil {
		return nil, err
	}
	if err := c.sameRole(s.Session, user); err != nil {
		s.Close()
		return nil, err
	}
	if c.balanced {
		s.Balanced()
	}
	own := c.service.find(s.PID())
	c.entry = own
	if c.key != (cancelKey{}) { // the client has the leader's, and stays since it asks what this node is
		s.Probed(!c.beyondProbe)
		c.keyed(c.key, func() { c.service.engine.Cancel(s.PID()) })
	}
	own.session.Connected(c.conn.RemoteAddr(), c.conn.LocalAddr(), c.name, c.systemUser, c.secured)
	if conn, ok := socketOf(c.conn); ok {
		raw, err := conn.SyscallConn()
		if err != nil {
			s.Close()
			return nil, err
		}
		c.service.mu.Lock()
		own.conn = raw
		c.service.mu.Unlock()
		if c.conn.RemoteAddr().Network() == "tcp" {
			own.session.OnKeepalives((&keepalives{raw, map[platform.TCPOption]int{}}).apply)
		}
	}
	l := &logged{tracked: *s, client: c.client}
	s.OnNotice(l.OnErrorSent)
	return l, nil
}

// welcome logs who comes in.
func (c *caller) welcome(application string) {
	if c.proof != "" {
		c.say("authentication", "connection authenticated: "+c.proof)
	}
	text := "connection authorized: user=" + c.client.User + " database=" + c.client.Database
	if application != "" {
		text += " application_name=" + application
	}
	if t := c.secured; t != nil {
		text += fmt.Sprintf(" SSL enabled (protocol=%s, cipher=%s, bits=%d)", t.Version, t.Cipher, t.Bits)
	}
	c.say("authentication", text)
}

// Watch includes the session in watch.
func (c *caller) Watch(abandoned func() bool) {
	c.service.mu.Lock()
	defer c.service.mu.Unlock()
	c.entry.abandoned = abandoned
}

// watch cancels the statements of clients that have gone, which would keep their locks
// until they have something to send. A close behind unread messages is ignored on purpose: a client may send Terminate without
// waiting for its writes, which PostgreSQL completes by default.
func (s *service) watch(ctx context.Context) {
	for pause := watchEvery; clock.Sleep(ctx, s.clock, pause) == nil; {
		var busy []entry
		s.mu.Lock()
		pause = watchEvery + time.Duration(len(s.mu.sessions))*watchSpacing
		for _, e := range s.mu.sessions {
			if e.conn != nil && e.abandoned != nil && e.session.Busy() {
				busy = append(busy, *e)
			}
		}
		s.mu.Unlock()
		for _, e := range busy {
			if platform.PeerGone(e.conn) && e.abandoned() {
				e.session.Interrupt(&pgerr.Error{Severity: "FATAL", Code: pgerr.ConnectionFailure, Message: "connection to client lost"})
			}
		}
	}
}
