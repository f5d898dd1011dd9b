package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/user"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/network"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/internal/platform/peer"
	"datapunk/server/auth"
	"datapunk/server/auth/hba"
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
		if err := n.syncRules(); err != nil && !trusted(c.Conn, func(string) bool { return false }) {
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
		if rule, err = n.ruled(rules, c, o.secured != nil, shared, r); err != nil {
			n.logins.count("reject", false)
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
	l := &loginRole{caller: o, request: c, method: method, account: r, who: hbaClient(c, false, shared, r), maps: rules, rule: rule}
	if err := l.finish(l.run()); err != nil {
		return err
	}
	return l.applyGroups()
}

// matched tells the log by which rule a client had to prove himself, "" if there are none.
func matched(r *hba.Rule) string {
	if r == nil {
		return ""
	}
	return fmt.Sprintf("Connection matched pg_hba.conf line %d: \"%s\"", r.Line, r.Text)
}

// proven notes for the log who a client is, if he gets in, and how he proved it.
func (o *caller) proven(identity, method string, r *hba.Rule) {
	o.systemUser = method + ":" + identity
	o.proof = fmt.Sprintf("identity=\"%s\" method=%s", identity, method)
	if r != nil {
		o.proof += fmt.Sprintf(" (%s:%d)", r.File, r.Line)
	}
}

func refused(message string, args ...any) *pgerr.Error {
	e := pgerr.Newf(pgerr.InvalidAuthorizationSpecification, message, args...)
	e.Severity = "FATAL"
	return e
}

// ruled is the rule for a client who may come in if he proves who he is.
func (n *Node) ruled(rules *hba.Rules, c pgwire.Client, encrypted bool, shared catalog.Snapshot, r *desc.Role) (*hba.Rule, error) {
	who := hbaClient(c, encrypted, shared, r)
	host, encryption := "[local]", "no encryption"
	if address, err := netip.ParseAddrPort(c.Conn.RemoteAddr().String()); err == nil {
		who.Address = address.Addr()
		host = who.Address.Unmap().String()
	}
	if who.Encrypted {
		encryption = "SSL encryption"
	}
	ctx, cancel := context.WithTimeout(n.ctx, lookUpTime)
	defer cancel()
	rule := rules.Find(ctx, who)
	if rule != nil && rule.Method != "reject" {
		return rule, nil
	}
	message := "no pg_hba.conf entry for host \"%s\", user \"%s\", database \"%s\", %s"
	if rule != nil {
		message = "pg_hba.conf rejects connection for host \"%s\", user \"%s\", database \"%s\", %s"
	}
	return nil, refused(message, host, c.User, c.Database, encryption)
}

// verifier is that of a role which may prove itself by a password, or empty, with the reason.
func (s *service) verifier(user string, r *desc.Role, method string) (verifier, hopeless string) {
	switch {
	case r == nil:
		return "", "Role \"" + user + "\" does not exist."
	case r.Password == "":
		return "", "User \"" + user + "\" has no password assigned."
	case r.ValidUntil != nil && *r.ValidUntil <= int64(s.engine.Now()):
		return "", "User \"" + user + "\" has an expired password."
	case method == "scram-sha-256" && !auth.Usable(r.Password):
		return "", "User \"" + user + "\" does not have a valid SCRAM secret."
	}
	return r.Password, ""
}

// trusted tells whether the user at the other end of a unix socket may be whoever he says, as root and the user who runs the node
// may, who can read all data as it is. Others have to be named.
func trusted(c net.Conn, may func(system string) bool) bool {
	socket, ok := c.(*net.UnixConn)
	if !ok {
		return false
	}
	uid, err := platform.PeerUser(socket)
	if err != nil {
		return false
	}
	return uid == 0 || uid == os.Getuid() || may(systemName(c))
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

// systemName is what the machine calls the user at the other end of a unix socket.
func systemName(c net.Conn) string {
	socket, ok := c.(*net.UnixConn)
	if !ok {
		return ""
	}
	uid, err := platform.PeerUser(socket)
	if err != nil {
		return ""
	}
	system, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return ""
	}
	return system.Username
}

// rootName returns the database that a name means a branch of, or "". The branch need not exist: it may be created while the client
// authenticates.
func rootName(shared catalog.Snapshot, name string) string {
	for prefix := name[:min(len(name), 128)]; ; { // no database has a longer name
		if d := catalog.DatabaseNamed(shared, prefix); d != nil {
			if root := catalog.RootOf(shared, d).Name; root != name {
				return root
			}
			return ""
		}
		slash := strings.LastIndexByte(prefix, '/')
		if slash < 0 {
			return ""
		}
		prefix = prefix[:slash]
	}
}

// hbaClient describes a client, whose role r may be nil, without its address.
func hbaClient(c pgwire.Client, encrypted bool, shared catalog.Snapshot, r *desc.Role) hba.Client {
	root := rootName(shared, c.Database)
	return hba.Client{Encrypted: encrypted, User: c.User, Database: c.Database, Root: root, Member: func(name string) bool {
		of, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: name}).(*desc.Role)
		return r != nil && of != nil && privilege.Reaches(shared, r.OID, of.OID)
	}}
}
