package node

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"
	"time"

	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/cluster/link"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/server/auth/authenticate"
	"datapunk/server/cluster/member"
	"datapunk/server/monitor/stats"
	"datapunk/server/pgwire"
	"datapunk/server/pgwire/probe"
	"datapunk/server/session"
	"datapunk/types"
)

// Where a client's session runs: on this node, or carried to the leader. See balance.go for read-only sessions.

// lookEvery is how often a client that waits for a leader looks for one.
const lookEvery = 20 * time.Millisecond

func errNotNow(message string) *pgerr.Error {
	return &pgerr.Error{Severity: "FATAL", Code: pgerr.CannotConnectNow, Message: message}
}

func errNoLeader() error {
	return errNotNow("this node has no leader, or has not caught up with it").
		WithHint("datapunk status tells more. With the options -c default_transaction_read_only=on -c datapunk.max_staleness=-1 " +
			"a session reads what a follower has; a former leader needs a majority first.")
}

// patiently calls try until it is done. A client waits through an election.
func (n *Node) patiently(m *member.Member, try func(context.Context) (done bool, err error)) error {
	ctx, cancel := context.WithTimeout(n.living, m.Patience())
	defer cancel()
	for {
		if done, err := try(ctx); done {
			return err
		}
		if clock.Sleep(ctx, n.clock, lookEvery) != nil {
			return errNoLeader()
		}
	}
}

// arrive finds the service for a client. On a follower it waits until that has all commits so far. If that takes long, as
// behind a large load, a session that is to be carried needs only the leader's roles and passwords. A reader goes on
// waiting, unless it accepts any staleness.
func (c *caller) arrive(who pgwire.Client) error {
	if err := c.starting(); err != nil {
		return err
	}
	m := c.Member()
	if c.balanced {
		return c.arriveBalanced(who)
	}
	if c.service = c.Node.service.Load(); m == nil || c.carried {
		if c.service == nil || c.carried && m.State() != member.Leading {
			return errNotNow("the database system is shutting down")
		}
		return nil
	}
	began := c.clock.Now()
	return c.patiently(m, func(ctx context.Context) (bool, error) {
		if c.service = c.Node.service.Load(); c.service == nil {
			if isAdmin(who.Options) && c.clock.Now().Sub(began) > m.Election {
				return true, c.arriveWithoutStore(who)
			}
			return false, nil
		}
		if c.service.IsStandby() { // it serves what it has, also without a leader
			if m.TryFresh(0); c.service.IsStandby() {
				return true, nil
			}
		}
		e := c.service.engine
		if m.State() == member.Leading {
			return e.VerifyLeadership(ctx) == nil, nil
		}
		soon, cancel := context.WithTimeout(ctx, 10*lookEvery)
		defer cancel()
		if c.freshLocally(who) || m.Fresh(soon, 0) == nil {
			return c.service == c.Node.service.Load(), nil
		}
		if reads, staleness := e.Forecast().OnlyReads(who.User, who.Database, who.Options); reads {
			// Only the commits from before the client came count, so that a follower under steady load gets there.
			return e.Follows() && (staleness < 0 || m.Fresh(soon, c.clock.Now().Sub(began)) == nil), nil
		}
		soon, cancel = context.WithTimeout(ctx, m.Election/2)
		defer cancel()
		return m.HasLeader() && m.SameRoles(soon), nil
	})
}

// introduction is what the leader is told of a carried client, before its startup packet.
type introduction struct {
	Remote, Local, Proof string
	TLS                  *stats.TLS // nil without, and from an older node
	Role                 types.OID  // that the client authenticated as; 0 from an older node
	SystemUser           string
	HTTP                 bool      // the link carries HTTP requests instead
	Balanced             bool      // a read-only session, which a follower takes too
	Handover             *handover `json:",omitempty"`
}

func (c *caller) introduction() introduction {
	return introduction{Remote: c.conn.RemoteAddr().String(), Local: c.conn.LocalAddr().String(), Proof: c.proof, TLS: c.secured,
		Role: c.role, SystemUser: c.systemUser}
}

// OpenProxied opens a session on the leader, unless it is to run here (pgwire.Backend).
func (c *caller) OpenProxied(user, database string, options map[string]string) (far *pgwire.RemoteSession, err error) {
	m := c.Member()
	if c.statusOnly {
		shared, err := c.service.engine.Catalog.Latest(0)
		return nil, c.statusWithoutStore(err == nil && privilege.Inherits(shared, c.role, system.ReadAllStats))
	}
	if m == nil || c.carried {
		return nil, nil
	}
	if reads, _ := c.service.engine.Forecast().OnlyReads(user, database, options); reads {
		return c.balance(user, database, options), nil
	}
	if m.State() == member.Leading || c.service.IsStandby() || c.service.engine.Forecast().CoordinatesLocally(user, database, options) {
		return nil, nil
	}
	err = c.patiently(m, func(ctx context.Context) (bool, error) {
		if s := c.Node.service.Load(); s != nil && m.State() == member.Leading {
			c.service = s
			return true, nil
		}
		carrier, err := c.dialLeader(ctx)
		if carrier == nil {
			return false, err
		}
		defer context.AfterFunc(ctx, func() { carrier.Close() })()
		if far, err = pgwire.OpenRemote(carrier, user, database, options); err != nil {
			carrier.Close()
			var refusal *pgerr.Error
			return errors.As(err, &refusal) && refusal.Code != pgerr.CannotConnectNow, err
		}
		return true, nil
	})
	if far != nil {
		far.Route = c.route
		c.keyed(cancelKey{far.PID, far.Secret}, func() { c.cancelFar(far, c.dialLeader) })
	}
	return far, err
}

// route implements pgwire.Far.Route.
func (c *caller) route(sql string) pgwire.Route {
	kind := probe.Classify(sql)
	c.beyondProbe = c.beyondProbe || kind != probe.Pure
	switch kind {
	case probe.Ordinary:
		return pgwire.ToLeader
	case probe.Setup:
		return pgwire.Undecided
	}
	return pgwire.Stay
}

// sameRole fails if a session was opened for another role than the client authenticated as. A name can pass to another role
// in between, and a proxied session may stay on its follower long after it connected.
func (c *caller) sameRole(s *session.Session, name string) error {
	if c.role != 0 && s.LoginRole() != c.role {
		return authenticate.Refused("role \"%s\" was dropped or renamed after this connection was authenticated", name)
	}
	return nil
}

func (c *caller) dialLeader(ctx context.Context) (*member.ProxyLink, error) {
	return c.dialLeaderAs(ctx, c.introduction())
}

func (c *caller) dialLeaderAs(ctx context.Context, who introduction) (*member.ProxyLink, error) {
	carrier, err := c.Member().DialLeaderSession(ctx)
	if carrier == nil {
		return nil, err
	}
	if err := link.Send(carrier, who); err != nil {
		carrier.Close()
		return nil, err
	}
	return carrier, nil
}

// cancelFar passes a cancel request on. If it cannot, it ends the connection, since only the other node knows the statement's outcome.
func (c *caller) cancelFar(far *pgwire.RemoteSession, dial func(context.Context) (*member.ProxyLink, error)) {
	ctx, cancel := c.Member().UntilIsolated(c.living)
	defer cancel()
	carrier, _ := dial(ctx)
	if carrier != nil {
		defer carrier.Close()
		defer context.AfterFunc(ctx, func() { carrier.Close() })()
		pgwire.CancelRemote(carrier, far.PID, far.Secret)
	}
	if carrier == nil || ctx.Err() != nil {
		far.Abandon()
	}
}

// cancelKey is what a client was given to cancel by.
type cancelKey struct {
	pid    int32
	secret uint32
}

// keyed says what a key of the leader's does, for as long as the connection lasts.
func (c *caller) keyed(key cancelKey, cancel func()) {
	c.key = key
	c.keys.Store(key, cancel)
}

// Other takes a connection that is no client's of PostgreSQL (pgwire.Backend).
func (c *caller) Other(conn net.Conn, code uint32) bool {
	m := c.Member()
	switch {
	case c.carried || code != link.Code:
		return false
	case m == nil:
		c.refuseLink(conn)
	default:
		c.untrack(c.conn) // links last until the member is closed
		_ = conn.SetReadDeadline(time.Time{})
		m.Serve(conn, c.Node.serveCarried)
	}
	return true
}

// serveCarried serves a session that another node carries here. That node has authenticated the client.
func (n *Node) serveCarried(l *link.Conn) {
	var who introduction
	_ = l.SetReadDeadline(time.Now().Add(n.Terms().Startup))
	if link.Receive(l, &who) != nil {
		return
	}
	if who.HTTP {
		n.web().ServeForwarded(n.living, l)
		return
	}
	conn := carriedConn{l, addressOf(who.Remote), addressOf(who.Local)}
	c := n.caller(conn)
	c.carried, c.proof, c.secured, c.role, c.systemUser = true, who.Proof, who.TLS, who.Role, who.SystemUser
	if c.handover = who.Handover; c.handover != nil {
		var err error
		if c.handover.state, err = io.ReadAll(io.LimitReader(l, c.handover.Size)); err != nil {
			return
		}
	}
	if c.balanced = who.Balanced; c.balanced {
		defer n.Member().CloseWithPeer(l)()
	}
	c.serve()
}

// carriedConn is a link with the addresses of the client's own connection.
type carriedConn struct {
	*link.Conn
	remote, local net.Addr
}

func (c carriedConn) RemoteAddr() net.Addr { return c.remote }
func (c carriedConn) LocalAddr() net.Addr  { return c.local }

// socketOf returns the socket below a client's connection, if it has one.
func socketOf(conn net.Conn) (syscall.Conn, bool) {
	if carried, ok := conn.(carriedConn); ok {
		conn = carried.NetConn()
	}
	if relayed, ok := conn.(*link.Conn); ok {
		conn = relayed.NetConn()
	}
	socket, ok := conn.(syscall.Conn)
	return socket, ok
}

func addressOf(text string) net.Addr {
	if a, err := netip.ParseAddrPort(text); err == nil {
		return net.TCPAddrFromAddrPort(a)
	}
	return &net.UnixAddr{Name: text, Net: "unix"}
}
