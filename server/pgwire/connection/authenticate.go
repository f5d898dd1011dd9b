package connection

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/network"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform/peer"
	"datapunk/server/auth"
	"datapunk/server/auth/authenticate"
	"datapunk/server/auth/hba"
	"datapunk/server/pgwire"
)

// Authenticate implements pgwire.Backend by the access rules. Without any, the Unix socket is for root and the node's user. Over TCP they
// may be a role that has no password, unless the node requires passwords.
func (o *client) Authenticate(c pgwire.Client) error {
	if conn, ok := c.Conn.(*tls.Conn); ok {
		o.secure(conn.ConnectionState())
	}
	if err := o.findService(c); err != nil || o.proxied {
		return err
	}
	n, s := o.Server, o.service
	shared, err := s.Engine.Catalog.Latest(0)
	if err != nil {
		return err
	}
	r, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: c.User}).(*desc.Role)
	if r != nil {
		o.role = r.OID
	}
	if n.Member() != nil && !s.IsStandby() && !o.statusOnly && o.via != viaDial {
		if err := s.SyncRules(); err != nil && !authenticate.Trusted(c.Conn, func(string) bool { return false }) {
			return CannotConnect("this node could not apply the cluster's access rules")
		}
	}
	method := "trust"
	rules := n.Rules()
	var rule *hba.Rule
	_, local := c.Conn.(*net.UnixConn)
	switch {
	case o.via == viaDial:
	case rules != nil:
		if rule, err = authenticate.FindRule(n.Context, rules, c, o.secured != nil, shared, r); err != nil {
			n.Logins.Count("reject", false)
			return err
		}
		method = rule.Method
	case local:
		method = "peer"
	case (r == nil || r.Password == "") && !n.RequiresPasswords(s) && (o.via == viaHTTP || n.fromOwnUser(c.Conn)): // HTTP asks all the same
	case r != nil && auth.IsMD5(r.Password):
		method = "md5"
	default:
		method = "scram-sha-256"
	}
	l := &authenticate.Attempt{Node: n.Logins, Client: c, Role: r, Method: method, Rules: rules, Rule: rule,
		Encrypted: o.secured != nil, Certificates: o.certificates, HTTP: o.via == viaHTTP, Internal: o.via == viaDial,
		Verified: o.verified, SignedOn: o.signedOn, Settings: n.Configuration, Data: n.Data, Timeout: o.Terms().Startup,
		StoreMemberships: s.StoreMemberships,
		Catalog:          func() (catalog.Snapshot, error) { return s.Engine.Catalog.Latest(0) }}
	err = l.Run(shared)
	o.proof, o.systemUser = l.Proof, l.SystemUser
	return err
}

// fromOwnUser reports whether a TCP connection comes from root or the node's user on this machine.
func (n *Server) fromOwnUser(c net.Conn) bool {
	if _, isTCP := n.Network.(network.TCP); !isTCP { // a simulated network exists only within this process
		return true
	}
	client, _ := netip.ParseAddrPort(c.RemoteAddr().String())
	server, _ := netip.ParseAddrPort(c.LocalAddr().String())
	uid, err := peer.User(client, server)
	return err == nil && (uid == 0 || uid == os.Getuid())
}

// AdminApplication is the application_name of datapunk status and datapunk activate. A fenced node admits such clients, and a
// member whose store is closed answers them with its view of the cluster. They authenticate like any other.
const AdminApplication = "datapunk admin"

func isAdmin(options map[string]string) bool { return options["application_name"] == AdminApplication }

// admitWithoutStore handles datapunk status on a member whose store is closed, as a former leader's is until a majority is
// back. The client authenticates against the roles that the node last had, and then gets statusWithoutStore. After a restart
// no roles are known, so only a client that would need no password is told the addresses.
func (c *client) admitWithoutStore(who pgwire.Client) error {
	if c.service = c.LastClosed(); c.service != nil {
		c.statusOnly = true
		return nil
	}
	if _, local := who.Conn.(*net.UnixConn); local {
		return c.statusWithoutStore(authenticate.Trusted(who.Conn, func(string) bool { return false }))
	}
	return c.statusWithoutStore(c.Rules() == nil && !c.RequiresPasswords(nil) && c.fromOwnUser(who.Conn))
}

// statusWithoutStore returns this member's view of the cluster as the detail of a connection error.
func (c *client) statusWithoutStore(addresses bool) *pgerr.Error {
	r := c.Member().Report(c.Living)
	var lines []string
	for _, n := range r.Nodes {
		where := ""
		if addresses {
			where = " at " + n.Address
		}
		lines = append(lines, fmt.Sprintf("node %d%s: %s, %s", n.ID, where, n.Role, n.State))
	}
	if r.State != "no leader" {
		return CannotConnect("this node is waiting for its data from the leader").WithDetail("%s", strings.Join(lines, "\n"))
	}
	return CannotConnect("no leader").WithDetail("%s", strings.Join(lines, "\n")).WithHint("%s", r.Advice)
}

// TrustsAsSuperuser reports whether a connection could log in as the superuser without credentials.
func (n *Server) TrustsAsSuperuser(conn net.Conn) bool {
	s, rules := n.Current(), n.Rules()
	if s == nil {
		return false
	} else if rules == nil {
		return !n.RequiresPasswords(s) && n.fromOwnUser(conn)
	}
	shared, err := s.Engine.Catalog.Latest(0)
	if err != nil {
		return false
	}
	r := shared.Role(desc.Superuser)
	rule, err := authenticate.FindRule(n.Context, rules, pgwire.Client{Conn: conn, User: r.Name, Database: "postgres"}, true, shared, r)
	return err == nil && rule.Method == "trust" && rule.ClientCert == ""
}

// RequiresPasswords reports whether all TCP connections need a password in the absence of pg_hba.conf. s is nil while no store is open.
func (n *Server) RequiresPasswords(s *Sessions) bool {
	return n.AlwaysPasswords() || s != nil && s.PasswordsRecorded()
}

// PasswordsRecorded reports whether the catalog says that passwords are required. If it cannot be read, they are.
func (s *Sessions) PasswordsRecorded() bool {
	shared, err := s.Engine.Catalog.Latest(0)
	return err != nil || shared.Role(desc.Superuser).PasswordsRequired
}
