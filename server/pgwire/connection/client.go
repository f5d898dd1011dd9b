package connection

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"runtime/debug"
	"strings"
	"time"

	"datapunk/internal/platform"
	"datapunk/server/auth/clientcert"
	"datapunk/server/monitor/backends"
	"datapunk/server/monitor/serverlog"
	"datapunk/server/monitor/stats"
	"datapunk/server/pgwire"
	"datapunk/types"
)

// client is the state of one connection. It implements pgwire.Backend.
type client struct {
	*Server
	service   *Sessions // from its authentication on
	entry     *entry    // of its session, once that is open
	conn      net.Conn
	via       via
	verified  types.OID // the role that an HTTP route has authenticated, or 0
	signedOn  bool      // its password is an ID token of ext.SignOn
	logClient *serverlog.Client
	name      string // of the client's machine, if names are looked up and it has one

	secured      *stats.TLS          // nil without TLS
	certificates []*x509.Certificate // that the client sent, its own first
	proof        string              // how the client authenticated, or "" if it was trusted
	systemUser   string              // the same as method:identity
	role         types.OID           // that the client authenticated as, or 0

	statusOnly  bool // service is closed, and the client gets statusWithoutStore
	beyondProbe bool // its first statements do more than ask what this node is

	proxied  bool      // to this node by another
	handover *handover // if the session has begun there
	balanced bool      // a read-only session that any node may run
	key      cancelKey // that the leader gave, if the session was proxied there

	authorized bool // authentication has succeeded
}

func (n *Server) newClient(conn net.Conn) *client {
	return &client{Server: n, conn: conn, logClient: &serverlog.Client{Host: "[local]", Start: time.Now()}}
}

// Received notes a connection that is a client's (pgwire.Backend).
func (c *client) Received() {
	n, conn := c.Server, c.conn
	if c.logClient.PID = backends.NextPID(n.PIDs, n.Member()); c.handover != nil {
		c.logClient.PID = c.handover.PID
	}
	if host, port, err := net.SplitHostPort(conn.RemoteAddr().String()); err == nil {
		if n.settings.Load().hostnames {
			c.name = hostname(n.Context, net.DefaultResolver, host)
		}
		c.logClient.Host, c.logClient.Port = cmp.Or(c.name, host), port
	}
	if n.settings.Load().connections {
		c.log("", "connection received: host="+c.logClient.Host+portOf(c.logClient))
	}
}

// serve runs the protocol until the client disconnects.
func (c *client) serve() {
	defer func() {
		c.keys.Delete(c.key)
		if fault := recover(); fault != nil { // a panic ends one connection, not the node
			c.Log.Printf("internal error: %v\n%s", fault, debug.Stack())
		}
	}()
	pgwire.Serve(c.Context, c.conn, c)
}

// Secret is a session's cancel key (pgwire.Backend).
func (c *client) Secret(pid int32) uint32 { return c.service.find(pid).secret }

// Open opens a session (pgwire.Backend).
func (c *client) Open(user, database string, options map[string]string) (pgwire.Session, error) {
	if c.service.Engine.PIDInUse(c.logClient.PID) {
		c.logClient.PID = c.service.Engine.PID()
	}
	c.logClient.User, c.logClient.Database, c.authorized = user, database, true
	if c.settings.Load().connections {
		c.logAuthorized(options["application_name"])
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
		c.setCancelKey(c.key, func() { c.service.Engine.Cancel(s.PID()) })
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
	l := &loggedSession{Tracked: *s, server: c.Server, client: c.logClient}
	s.OnNotice(l.OnErrorSent)
	return l, nil
}

// logAuthorized logs a successful login.
func (c *client) logAuthorized(application string) {
	if c.proof != "" {
		c.log("authentication", "connection authenticated: "+c.proof)
	}
	text := "connection authorized: user=" + c.logClient.User + " database=" + c.logClient.Database
	if application != "" {
		text += " application_name=" + application
	}
	if t := c.secured; t != nil {
		text += fmt.Sprintf(" SSL enabled (protocol=%s, cipher=%s, bits=%d)", t.Version, t.Cipher, t.Bits)
	}
	c.log("authentication", text)
}

// secure records how a connection is secured, in OpenSSL's words.
func (c *client) secure(state tls.ConnectionState) {
	if state.Version == 0 { // it has ended at a proxy
		c.secured = &stats.TLS{}
		return
	}
	t := &stats.TLS{Version: strings.ReplaceAll(tls.VersionName(state.Version), " ", "v"), Cipher: tls.CipherSuiteName(state.CipherSuite), Bits: 256}
	if strings.Contains(t.Cipher, "AES_128") {
		t.Bits = 128
	}
	if state.Version < tls.VersionTLS13 {
		t.Cipher = strings.NewReplacer("TLS_", "", "_WITH", "", "AES_", "AES", "_", "-").Replace(t.Cipher)
	}
	if len(state.PeerCertificates) > 0 {
		own := state.PeerCertificates[0]
		t.ClientDN, t.ClientSerial, t.IssuerDN = clientcert.SlashedDN(own.RawSubject), fmt.Sprint(own.SerialNumber), clientcert.SlashedDN(own.RawIssuer)
	}
	c.secured, c.certificates = t, state.PeerCertificates
}

// via is how a client has come to the node.
type via uint8

const (
	viaListener via = iota
	viaHTTP         // needs a password, unless its route has verified it
	viaDial         // the node's own process, which needs none
)

// resolver finds the names of an address.
type resolver interface {
	LookupAddr(ctx context.Context, address string) ([]string, error)
}

// lookUpTime is how long a client may have to wait until its name is found.
const lookUpTime = 5 * time.Second

// hostname is the name of a client's machine (log_hostname), "" if it has none.
func hostname(ctx context.Context, r resolver, address string) string {
	ctx, cancel := context.WithTimeout(ctx, lookUpTime)
	defer cancel()
	names, err := r.LookupAddr(ctx, address)
	if err != nil || len(names) == 0 {
		return ""
	}
	return strings.TrimSuffix(names[0], ".")
}
