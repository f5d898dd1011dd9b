package authenticate

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/auth"
	"datapunk/server/auth/clientcert"
	"datapunk/server/auth/hba"
	"datapunk/server/auth/ldap"
	"datapunk/server/auth/provision"
	"datapunk/server/pgwire"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Attempt is one client's attempt to authenticate. The node fills it in, and calls Run.
type Attempt struct {
	*Node
	Client pgwire.Client
	// Catalog returns the latest catalog of roles and databases.
	Catalog func() (catalog.Snapshot, error)
	// Role is nil if there is no role of the client's name.
	Role *desc.Role
	// Method is that of Rule, or the node's choice if there is no pg_hba.conf. Rules and Rule are then nil.
	Method string
	Rules  *hba.Rules
	Rule   *hba.Rule

	Encrypted bool
	// Certificates are those that the client sent, its own first.
	Certificates []*x509.Certificate
	// HTTP is true for a request, and Internal for a connection of the node's own process.
	HTTP, Internal bool
	// Verified is the role that an HTTP route has already authenticated, or 0.
	Verified types.OID
	// SignedOn is true if the password is an ID token of single sign-on.
	SignedOn bool
	// Settings are the node's, and Data is its directory.
	Settings setting.Source
	Data     string
	// Timeout is authentication_timeout.
	Timeout time.Duration
	// StoreMemberships returns when this node's catalog has the memberships.
	StoreMemberships func(context.Context, provision.Memberships) error

	// Proof tells the log how the client has proved its identity, and SystemUser is the same as method:identity. Run sets
	// both, unless the client is trusted.
	Proof, SystemUser string

	who hba.Client // for user name maps

	discovery bool // an OAuth client only asked for the issuer, which is no failure

	groups []string  // of the user, according to the directory or the token
	issued time.Time // of the token
}

// methodTitles name the methods in errors.
var methodTitles = map[string]string{"trust": `"trust"`, "peer": "Peer", "cert": "certificate", "ldap": "LDAP", "oauth": "OAuth bearer", "gss": "GSSAPI"}

// failed returns the method's error. The client does not learn the cause, which may be nil.
func (l *Attempt) failed(cause error) error {
	title, known := methodTitles[l.Method]
	e := Refused("%s authentication failed for user \"%s\"", cmp.Or(title, "password"), l.Client.User)
	if !known {
		e.Code = pgerr.InvalidPassword
	}
	if e.ForLog = matched(l.Rule); cause != nil {
		e.ForLog = cause.Error() + "\n" + e.ForLog
	}
	return e
}

// Run returns nil if the client may be the role. It then gives the role the memberships that the client's groups map to.
func (l *Attempt) Run(shared catalog.Snapshot) error {
	l.who = hbaClient(l.Client, false, shared, l.Role)
	if err := l.finish(l.run()); err != nil {
		return err
	}
	return l.applyGroups()
}

// run returns nil if the client has proved that it may be the role.
func (l *Attempt) run() error {
	if l.Rule != nil && l.Rule.ClientCert != "" {
		if err := l.checkCertificate(); err != nil {
			return err
		}
	}
	if l.Verified != 0 {
		if l.Role == nil || l.Verified != l.Role.OID {
			return Refused("role \"%s\" was dropped or renamed after it was authenticated", l.Client.User)
		}
		l.Method = "token"
		l.proven(l.Client.User, l.Method, l.Rule)
		return nil
	}
	if l.SignedOn && !offersSignOn(l.Rule) {
		return Refused("pg_hba.conf does not allow single sign-on for user \"%s\", database \"%s\"", l.Client.User, l.Client.Database)
	}
	if l.HTTP && (l.Method == "trust" || l.Method == "peer" || l.Method == "cert") { // a browser sends certificates unasked
		l.Method = "md5" // which takes SCRAM passwords too
	}
	var identity string
	var err error
	switch l.Method {
	case "trust":
		return nil
	case "peer":
		if identity = systemName(l.Client.Conn); !Trusted(l.Client.Conn, func(system string) bool { return l.Rule != nil && l.mapsTo(system) == nil }) {
			err = l.failed(nil)
		}
	case "cert":
		identity = clientcert.DN(l.Certificates[0].RawSubject)
	case "ldap":
		identity, err = l.byLDAP()
	case "oauth":
		identity, err = l.byOAuth()
	case "gss":
		identity, err = l.byGSS()
	default:
		identity, err = l.Client.User, l.byPassword()
	}
	if err == nil {
		l.proven(identity, l.Method, l.Rule)
	}
	return err
}

// mapsTo fails unless an external name may be the role.
func (l *Attempt) mapsTo(name string) error {
	if l.Rules.May(l.Rule, name, l.who) {
		return nil
	}
	return fmt.Errorf("provided user name (%s) and authenticated user name (%s) do not match", l.Client.User, name)
}

func (l *Attempt) checkCertificate() error {
	verifier := l.ClientCAs.Load()
	if verifier == nil {
		e := Refused("client certificates can only be checked if a root certificate store is available")
		e.Code = pgerr.ConfigFileError
		return e
	}
	if len(l.Certificates) == 0 {
		return Refused("connection requires a valid client certificate")
	}
	// The handshake may be older than the revocation lists: an HTTP connection carries many logins.
	if err := verifier.Verify(l.Certificates, time.Now()); err != nil {
		return l.failed(err)
	}
	if l.Rule.ClientCert == hba.VerifyCA {
		return nil
	}
	name := clientcert.CommonName(l.Certificates[0])
	if l.Rule.ClientDN {
		name = clientcert.DN(l.Certificates[0].RawSubject)
	}
	if name == "" {
		return l.failed(errors.New("client certificate contains no user name"))
	}
	if err := l.mapsTo(name); err != nil {
		return l.failed(err)
	}
	return nil
}

func (l *Attempt) byPassword() (err error) {
	user := l.Client.User
	verifier, hopeless := l.verifier(user, l.Role, l.Method)
	var x *auth.Exchange
	if auth.IsMD5(verifier) {
		x, err = auth.NewMD5Exchange(verifier, rand.Reader)
	} else {
		x, err = auth.NewExchange(user, verifier, l.Secret[:], l.Client.Certificate)
	}
	if err != nil {
		return err
	}
	x.ForLog = strings.Trim(hopeless+"\n"+matched(l.Rule), "\n")
	return l.Client.Dialog.Exchange(user, x)
}

func (l *Attempt) byLDAP() (dn string, err error) {
	password, err := l.Client.Dialog.Password()
	if err != nil {
		return "", err
	}
	user, err := ldap.Authenticate(l.Context, l.Rule.LDAP, l.Client.User, password, l.Timeout)
	if err != nil {
		return "", l.failed(err)
	}
	l.groups = user.Groups
	return user.DN, nil
}

func (l *Attempt) byOAuth() (string, error) {
	dialog, validator := l.Client.Dialog, l.validator(l.Rule.OAuth)
	ask, sasl := dialog.Password, !l.Rule.OAuth.AsPassword && !l.HTTP
	if sasl {
		ask = dialog.Bearer
	}
	token, err := ask()
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(l.Context, l.Timeout)
	defer cancel()
	validate := validator.Validate
	if l.SignedOn {
		validate = validator.ValidateID
	}
	identity, cause := validate(ctx, token)
	switch l.discovery = token == ""; {
	case l.discovery:
		cause = errors.New("the client asked for the issuer")
	case cause != nil:
	case l.Rule.OAuth.RolesClaim == "":
		cause = l.mapsTo(identity.User)
	case !slices.Contains(identity.Roles, l.Client.User):
		cause = fmt.Errorf("the claim \"%s\" of \"%s\" does not list the role", l.Rule.OAuth.RolesClaim, identity.User)
	}
	if cause == nil {
		l.groups, l.issued = identity.Groups, identity.Issued
		return identity.User, nil
	}
	if sasl {
		if e, ok := errors.AsType[*pgerr.Error](dialog.RejectBearer(validator.Challenge())); ok { // a client that hangs up has failed too
			return "", e
		}
	}
	return "", l.failed(cause)
}

func (l *Attempt) byGSS() (principal string, err error) {
	if l.HTTP {
		return "", Refused("GSSAPI authentication is not supported over HTTP")
	}
	token, err := l.Client.Dialog.GSSToken()
	if err != nil {
		return "", err
	}
	keytab := strings.TrimPrefix(setting.KrbServerKeyfile.In(l.Settings), "FILE:")
	if !filepath.IsAbs(keytab) {
		keytab = filepath.Join(l.Data, keytab)
	}
	accepted, err := l.kerberos.Accept(keytab, token, net.IP(l.address().AsSlice()), time.Now())
	if err != nil {
		return "", l.failed(err)
	}
	principal, l.who.IgnoreCase = accepted.Name+"@"+accepted.Realm, setting.KrbCaseinsUsers.In(l.Settings)
	if want := l.Rule.GSS.Realm; want != "" && want != accepted.Realm && !(l.who.IgnoreCase && strings.EqualFold(want, accepted.Realm)) {
		return "", l.failed(fmt.Errorf("GSSAPI realm (%s) and configured realm (%s) don't match", accepted.Realm, want))
	}
	name := principal
	if l.Rule.GSS.StripRealm {
		name = accepted.Name
	}
	if err := l.mapsTo(name); err != nil {
		return "", l.failed(err)
	}
	if accepted.Reply != nil {
		l.Client.Dialog.GSSReply(accepted.Reply)
	}
	return principal, nil
}

// address is not valid on a Unix socket.
func (l *Attempt) address() netip.Addr {
	remote, _ := netip.ParseAddrPort(l.Client.Conn.RemoteAddr().String())
	return remote.Addr().Unmap()
}

// verifier returns a role's password verifier, or else the reason why no password can succeed.
func (l *Attempt) verifier(user string, r *desc.Role, method string) (verifier, hopeless string) {
	switch {
	case r == nil:
		return "", "Role \"" + user + "\" does not exist."
	case r.Password == "":
		return "", "User \"" + user + "\" has no password assigned."
	case r.ValidUntil != nil && *r.ValidUntil <= int64(datetime.TimestampOf(l.Clock.Now())):
		return "", "User \"" + user + "\" has an expired password."
	case method == "scram-sha-256" && !auth.IsSCRAM(r.Password):
		return "", "User \"" + user + "\" does not have a valid SCRAM secret."
	}
	return r.Password, ""
}

// proven records who the client is, and how it has proved that.
func (l *Attempt) proven(identity, method string, r *hba.Rule) {
	l.SystemUser = method + ":" + identity
	l.Proof = fmt.Sprintf("identity=\"%s\" method=%s", identity, method)
	if r != nil {
		l.Proof += fmt.Sprintf(" (%s:%d)", r.File, r.Line)
	}
}

// RequestCertificate makes a handshake ask for the client's certificate if ssl_ca_file is set, and fail if it gets an invalid one.
func (s *Node) RequestCertificate(config *tls.Config) {
	verifier := s.ClientCAs.Load()
	if verifier == nil {
		return
	}
	config.ClientAuth, config.ClientCAs = tls.RequestClientCert, verifier.All
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if len(state.PeerCertificates) == 0 {
			return nil
		}
		err := verifier.Verify(state.PeerCertificates, time.Now())
		if err != nil {
			s.Count("cert", false)
			s.Logf("could not accept SSL connection: client certificate \"%.200s\": %.400q", clientcert.DN(state.PeerCertificates[0].RawSubject), err.Error())
		}
		return err
	}
}
