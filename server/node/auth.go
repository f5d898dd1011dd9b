package node

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"os"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/network"
	"datapunk/internal/platform/peer"
	"datapunk/server/auth"
	"datapunk/server/auth/authenticate"
	"datapunk/server/auth/hba"
	"datapunk/server/auth/provision"
	"datapunk/server/pgwire"
)

// Authenticate implements pgwire.Backend by the access rules. Without any, the Unix socket is for root and the node's user. Over TCP they
// may be a role that has no password, unless the node requires passwords.
func (o *caller) Authenticate(c pgwire.Client) error {
	if conn, ok := c.Conn.(*tls.Conn); ok {
		o.secure(conn.ConnectionState())
	}
	if err := o.arrive(c); err != nil || o.carried {
		return err
	}
	n := o.service
	shared, err := n.engine.Catalog.Latest(0)
	if err != nil {
		return err
	}
	r, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: c.User}).(*desc.Role)
	if r != nil {
		o.role = r.OID
	}
	if n.Member() != nil && !n.IsStandby() && !o.statusOnly && o.via != viaDial {
		if err := n.syncRules(); err != nil && !authenticate.Trusted(c.Conn, func(string) bool { return false }) {
			return errNotNow("this node could not apply the cluster's access rules")
		}
	}
	method := "trust"
	rules := n.rules.Load()
	var rule *hba.Rule
	_, local := c.Conn.(*net.UnixConn)
	switch {
	case o.via == viaDial:
	case rules != nil:
		if rule, err = authenticate.FindRule(n.ctx, rules, c, o.secured != nil, shared, r); err != nil {
			n.logins.Count("reject", false)
			return err
		}
		method = rule.Method
	case local:
		method = "peer"
	case (r == nil || r.Password == "") && !n.requiresPasswords(n) && (o.via == viaHTTP || n.fromOwnUser(c.Conn)): // HTTP asks all the same
	case r != nil && auth.IsMD5(r.Password):
		method = "md5"
	default:
		method = "scram-sha-256"
	}
	l := &authenticate.Attempt{Node: &n.logins, Client: c, Role: r, Method: method, Rules: rules, Rule: rule,
		Encrypted: o.secured != nil, Certificates: o.certificates, HTTP: o.via == viaHTTP, Internal: o.via == viaDial,
		Verified: o.verified, SignedOn: o.signedOn, Settings: n.configuration, Data: n.options.Data, Timeout: o.Terms().Startup,
		StoreMemberships: n.storeMemberships,
		Catalog:          func() (catalog.Snapshot, error) { return n.engine.Catalog.Latest(0) }}
	err = l.Run(shared)
	o.proof, o.systemUser = l.Proof, l.SystemUser
	return err
}

func (n *Node) signOn() ext.SignOn { return n.logins.SignOn(n.rules.Load()) }

const askMemberships = "map groups to roles"

// storeMemberships implements authenticate.Attempt.StoreMemberships.
func (s *service) storeMemberships(ctx context.Context, wanted provision.Memberships) error {
	m := s.Member()
	if m == nil {
		return s.setMemberships(ctx, wanted)
	}
	if err := m.AskLeader(ctx, askMemberships, wanted, nil); err != nil {
		return err
	}
	return m.Fresh(ctx, 0)
}

func (s *service) setMemberships(ctx context.Context, wanted provision.Memberships) error {
	databases := s.extensions.Monitor().Databases()
	if len(databases) == 0 {
		return errors.New("no database accepts connections")
	}
	return ext.WithSession(ctx, s.extensions, ext.Login{Database: databases[0], Application: "group_map"}, func(session ext.Session) error {
		return provision.Edit(session, func(e *provision.Editor) error { return e.SetMemberships(wanted) })
	})
}

// fromOwnUser reports whether a TCP connection comes from root or the node's user on this machine.
func (n *Node) fromOwnUser(c net.Conn) bool {
	if _, isTCP := n.network.(network.TCP); !isTCP { // a simulated network exists only within this process
		return true
	}
	client, _ := netip.ParseAddrPort(c.RemoteAddr().String())
	server, _ := netip.ParseAddrPort(c.LocalAddr().String())
	uid, err := peer.User(client, server)
	return err == nil && (uid == 0 || uid == os.Getuid())
}
