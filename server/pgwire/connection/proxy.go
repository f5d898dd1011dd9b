package connection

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
	"datapunk/server/session"
	"datapunk/types"
)

// Where a client's session runs: on this node, or proxied to the leader. See balance.go for read-only sessions.

// leaderPollInterval is how often a client that waits for a leader looks for one.
const leaderPollInterval = 20 * time.Millisecond

// CannotConnect returns a fatal error after which a client may try again.
func CannotConnect(message string) *pgerr.Error {
	return &pgerr.Error{Severity: "FATAL", Code: pgerr.CannotConnectNow, Message: message}
}

// NoLeader returns the error of a node that cannot reach a leader.
func NoLeader() error {
	return CannotConnect("this node has no leader, or has not caught up with it").
		WithHint("datapunk status tells more. With the options -c default_transaction_read_only=on -c datapunk.max_staleness=-1 " +
			"a session reads what a follower has; a former leader needs a majority first.")
}

// awaitLeader calls try until it is done, so that a client waits through an election.
func (n *Server) awaitLeader(m *member.Member, try func(context.Context) (done bool, err error)) error {
	ctx, cancel := context.WithTimeout(n.Living, m.Patience())
	defer cancel()
	for {
		if done, err := try(ctx); done {
			return err
		}
		if clock.Sleep(ctx, n.Clock, leaderPollInterval) != nil {
			return NoLeader()
		}
	}
}

// findService finds the open store for a client. On a follower it waits until that has all commits so far. If that takes long, as
// behind a large load, a session that is to be proxied needs only the leader's roles and passwords. A reader goes on
// waiting, unless it accepts any staleness.
func (c *client) findService(who pgwire.Client) error {
	if err := c.Starting(); err != nil {
		return err
	}
	m := c.Member()
	if c.balanced {
		return c.findServiceBalanced(who)
	}
	if c.service = c.Current(); m == nil || c.proxied {
		if c.service == nil || c.proxied && m.State() != member.Leading {
			return CannotConnect("the database system is shutting down")
		}
		return nil
	}
	began := c.Clock.Now()
	return c.awaitLeader(m, func(ctx context.Context) (bool, error) {
		if c.service = c.Current(); c.service == nil {
			if isAdmin(who.Options) && c.Clock.Now().Sub(began) > m.Election {
				return true, c.admitWithoutStore(who)
			}
			return false, nil
		}
		if c.service.IsStandby() { // it serves what it has, also without a leader
			if m.TryFresh(0); c.service.IsStandby() {
				return true, nil
			}
		}
		e := c.service.Engine
		if m.State() == member.Leading {
			return e.VerifyLeadership(ctx) == nil, nil
		}
		soon, cancel := context.WithTimeout(ctx, 10*leaderPollInterval)
		defer cancel()
		if c.freshLocally(who) || m.Fresh(soon, 0) == nil {
			return c.service == c.Current(), nil
		}
		if reads, staleness := e.Forecast().OnlyReads(who.User, who.Database, who.Options); reads {
			// Only the commits from before the client came count, so that a follower under steady load gets there.
			return e.Follows() && (staleness < 0 || m.Fresh(soon, c.Clock.Now().Sub(began)) == nil), nil
		}
		soon, cancel = context.WithTimeout(ctx, m.Election/2)
		defer cancel()
		return m.HasLeader() && m.SameRoles(soon), nil
	})
}

// introduction is what the leader is told of a proxied client, before its startup packet.
type introduction struct {
	Remote, Local, Proof string
	TLS                  *stats.TLS // nil without, and from an older node
	Role                 types.OID  // that the client authenticated as; 0 from an older node
	SystemUser           string
	HTTP                 bool      // the link carries HTTP requests instead
	Balanced             bool      // a read-only session, which a follower takes too
	Handover             *handover `json:",omitempty"`
}

func (c *client) introduction() introduction {
	return introduction{Remote: c.conn.RemoteAddr().String(), Local: c.conn.LocalAddr().String(), Proof: c.proof, TLS: c.secured,
		Role: c.role, SystemUser: c.systemUser}
}

// OpenProxied opens a session on the leader, unless it is to run here (pgwire.Backend).
func (c *client) OpenProxied(user, database string, options map[string]string) (remote *pgwire.RemoteSession, err error) {
	m := c.Member()
	if c.statusOnly {
		shared, err := c.service.Engine.Catalog.Latest(0)
		return nil, c.statusWithoutStore(err == nil && privilege.Inherits(shared, c.role, system.ReadAllStats))
	}
	if m == nil || c.proxied {
		return nil, nil
	}
	if reads, _ := c.service.Engine.Forecast().OnlyReads(user, database, options); reads {
		return c.balance(user, database, options), nil
	}
	if m.State() == member.Leading || c.service.IsStandby() || c.service.Engine.Forecast().CoordinatesLocally(user, database, options) {
		return nil, nil
	}
	err = c.awaitLeader(m, func(ctx context.Context) (bool, error) {
		if s := c.Current(); s != nil && m.State() == member.Leading {
			c.service = s
			return true, nil
		}
		peer, err := c.dialLeader(ctx)
		if peer == nil {
			return false, err
		}
		defer context.AfterFunc(ctx, func() { peer.Close() })()
		if remote, err = pgwire.OpenRemote(peer, user, database, options); err != nil {
			peer.Close()
			var refusal *pgerr.Error
			return errors.As(err, &refusal) && refusal.Code != pgerr.CannotConnectNow, err
		}
		return true, nil
	})
	if remote != nil {
		remote.Route = c.route
		c.setCancelKey(cancelKey{remote.PID, remote.Secret}, func() { c.cancelRemote(remote, c.dialLeader) })
	}
	return remote, err
}

// route implements pgwire.RemoteSession.Route.
func (c *client) route(sql string) pgwire.Route {
	kind := classifyProbe(sql)
	c.beyondProbe = c.beyondProbe || kind != probePure
	switch kind {
	case probeOrdinary:
		return pgwire.ToLeader
	case probeSetup:
		return pgwire.Undecided
	}
	return pgwire.Stay
}

// sameRole fails if a session was opened for another role than the client authenticated as. A name can pass to another role
// in between, and a proxied session may stay on its follower long after it connected.
func (c *client) sameRole(s *session.Session, name string) error {
	if c.role != 0 && s.LoginRole() != c.role {
		return authenticate.Refused("role \"%s\" was dropped or renamed after this connection was authenticated", name)
	}
	return nil
}

func (c *client) dialLeader(ctx context.Context) (*member.ProxyLink, error) {
	return c.dialLeaderAs(ctx, c.introduction())
}

func (c *client) dialLeaderAs(ctx context.Context, who introduction) (*member.ProxyLink, error) {
	peer, err := c.Member().DialLeaderSession(ctx)
	if peer == nil {
		return nil, err
	}
	if err := link.Send(peer, who); err != nil {
		peer.Close()
		return nil, err
	}
	return peer, nil
}

// cancelRemote passes a cancel request on. If it cannot, it ends the connection, since only the other node knows the statement's outcome.
func (c *client) cancelRemote(remote *pgwire.RemoteSession, dial func(context.Context) (*member.ProxyLink, error)) {
	ctx, cancel := c.Member().UntilIsolated(c.Living)
	defer cancel()
	peer, _ := dial(ctx)
	if peer != nil {
		defer peer.Close()
		defer context.AfterFunc(ctx, func() { peer.Close() })()
		pgwire.CancelRemote(peer, remote.PID, remote.Secret)
	}
	if peer == nil || ctx.Err() != nil {
		remote.Abandon()
	}
}

// cancelKey is what a client sends to cancel a statement.
type cancelKey struct {
	pid    int32
	secret uint32
}

// setCancelKey registers what a cancel request with the key does, until the connection ends.
func (c *client) setCancelKey(key cancelKey, cancel func()) {
	c.key = key
	c.keys.Store(key, cancel)
}

// Other takes over a connection from another node (pgwire.Backend).
func (c *client) Other(conn net.Conn, code uint32) bool {
	m := c.Member()
	switch {
	case c.proxied || code != link.Code:
		return false
	case m == nil:
		c.RefuseLink(conn)
	default:
		c.Untrack(c.conn) // links last until the member is closed
		_ = conn.SetReadDeadline(time.Time{})
		m.Serve(conn, c.serveProxied)
	}
	return true
}

// serveProxied serves a session that another node proxies to this one. That node has authenticated the client.
func (n *Server) serveProxied(l *link.Conn) {
	var who introduction
	_ = l.SetReadDeadline(time.Now().Add(n.Terms().Startup))
	if link.Receive(l, &who) != nil {
		return
	}
	if who.HTTP {
		n.ServeForwarded(l)
		return
	}
	conn := proxiedConn{l, addressOf(who.Remote), addressOf(who.Local)}
	c := n.newClient(conn)
	c.proxied, c.proof, c.secured, c.role, c.systemUser = true, who.Proof, who.TLS, who.Role, who.SystemUser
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

// proxiedConn is a link with the addresses of the client's own connection.
type proxiedConn struct {
	*link.Conn
	remote, local net.Addr
}

func (c proxiedConn) RemoteAddr() net.Addr { return c.remote }
func (c proxiedConn) LocalAddr() net.Addr  { return c.local }

// socketOf returns the socket below a client's connection, if it has one.
func socketOf(conn net.Conn) (syscall.Conn, bool) {
	if proxied, ok := conn.(proxiedConn); ok {
		conn = proxied.NetConn()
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

// Leads implements web.Options.Leads.
func (n *Server) Leads(ctx context.Context) (leads bool, err error) {
	m := n.Member()
	if m == nil || m.State() == member.Leading || n.isStandby() {
		return true, nil
	}
	err = n.awaitLeader(m, func(context.Context) (bool, error) {
		leads = m.State() == member.Leading
		return leads || m.HasOtherLeader() || ctx.Err() != nil, ctx.Err()
	})
	return leads, err
}

// DialLeaderHTTP implements web.Options.DialLeader. It waits through an election.
func (n *Server) DialLeaderHTTP(context.Context) (net.Conn, error) {
	var peer *member.ProxyLink
	m := n.Member()
	_ = n.awaitLeader(m, func(ctx context.Context) (bool, error) { // every failure means that no leader can be reached
		peer, _ = m.DialLeaderSession(ctx)
		return peer != nil || m.State() == member.Leading, nil
	})
	if peer == nil {
		return nil, NoLeader()
	}
	if err := link.Send(peer, introduction{HTTP: true}); err != nil {
		peer.Close()
		return nil, err
	}
	return peer, nil
}
