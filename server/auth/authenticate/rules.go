package authenticate

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/user"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/server/auth/hba"
	"datapunk/server/pgwire"
)

// lookUpTimeout limits the DNS queries for the host names in rules.
const lookUpTimeout = 5 * time.Second

// FindRule returns the rule for a client whose role r may be nil. It fails if no rule matches, or the rule rejects the client.
func FindRule(ctx context.Context, rules *hba.Rules, c pgwire.Client, encrypted bool, shared catalog.Snapshot, r *desc.Role) (*hba.Rule, error) {
	who := hbaClient(c, encrypted, shared, r)
	host, encryption := "[local]", "no encryption"
	if address, err := netip.ParseAddrPort(c.Conn.RemoteAddr().String()); err == nil {
		who.Address = address.Addr()
		host = who.Address.Unmap().String()
	}
	if who.Encrypted {
		encryption = "SSL encryption"
	}
	ctx, cancel := context.WithTimeout(ctx, lookUpTimeout)
	defer cancel()
	rule := rules.Find(ctx, who)
	if rule != nil && rule.Method != "reject" {
		return rule, nil
	}
	message := "no pg_hba.conf entry for host \"%s\", user \"%s\", database \"%s\", %s"
	if rule != nil {
		message = "pg_hba.conf rejects connection for host \"%s\", user \"%s\", database \"%s\", %s"
	}
	return nil, Refused(message, host, c.User, c.Database, encryption)
}

// matched names a rule for the server log. It returns "" for nil.
func matched(r *hba.Rule) string {
	if r == nil {
		return ""
	}
	return fmt.Sprintf("Connection matched pg_hba.conf line %d: \"%s\"", r.Line, r.Text)
}

// Refused returns the FATAL error 28000.
func Refused(message string, args ...any) *pgerr.Error {
	e := pgerr.Newf(pgerr.InvalidAuthorizationSpecification, message, args...)
	e.Severity = "FATAL"
	return e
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

// Trusted reports whether the peer of a Unix socket may be any role. Root and the node's system user may, since they can read the
// data directory anyway. may decides for other system users.
func Trusted(c net.Conn, may func(system string) bool) bool {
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

// systemName returns the name of the system user at the other end of a Unix socket.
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
