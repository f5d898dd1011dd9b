package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/auth"
	"datapunk/server/auth/clientcert"
	"datapunk/server/auth/hba"
	"datapunk/server/auth/ldap"
	"datapunk/server/pgwire"
)

// login is one attempt to authenticate, once its method is known.
type loginRole struct {
	*caller
	request pgwire.Client
	method  string
	account *desc.Role // nil if there is no such role
	who     hba.Client // for user name maps
	maps    *hba.Rules // nil without pg_hba.conf, as is rule
	rule    *hba.Rule

	discovery bool // an OAuth client only asked for the issuer, which is no failure

	groups []string  // of the user, according to the directory or the token
	issued time.Time // of the token
}

// methodTitles name the methods in errors.
var methodTitles = map[string]string{"trust": `"trust"`, "peer": "Peer", "cert": "certificate", "ldap": "LDAP", "oauth": "OAuth bearer", "gss": "GSSAPI"}

// failed returns the method's error. The client does not learn the cause, which may be nil.
func (l *loginRole) failed(cause error) error {
	title, known := methodTitles[l.method]
	e := refused("%s authentication failed for user \"%s\"", cmp.Or(title, "password"), l.request.User)
	if !known {
		e.Code = pgerr.InvalidPassword
	}
	if e.ForLog = matched(l.rule); cause != nil {
		e.ForLog = cause.Error() + "\n" + e.ForLog
	}
	return e
}

// run returns nil if the client has proved that it may be the role.
func (l *loginRole) run() error {
	if l.rule != nil && l.rule.ClientCert != "" {
		if err := l.checkCertificate(); err != nil {
			return err
		}
	}
	if l.verified != 0 {
		if l.verified != l.role {
			return refused("role \"%s\" was dropped or renamed after it was authenticated", l.request.User)
		}
		l.method = "token"
		l.proven(l.request.User, l.method, l.rule)
		return nil
	}
	if l.signedOn && !offersSignOn(l.rule) {
		return refused("pg_hba.conf does not allow single sign-on for user \"%s\", database \"%s\"", l.request.User, l.request.Database)
	}
	if l.via == viaHTTP && (l.method == "trust" || l.method == "peer" || l.method == "cert") { // a browser sends certificates unasked
		l.method = "md5" // which takes SCRAM passwords too
	}
	var identity string
	var err error
	switch l.method {
	case "trust":
		return nil
	case "peer":
		if identity = systemName(l.request.Conn); !trusted(l.request.Conn, func(system string) bool { return l.rule != nil && l.mapsTo(system) == nil }) {
			err = l.failed(nil)
		}
	case "cert":
		identity = clientcert.DN(l.certificates[0].RawSubject)
	case "ldap":
		identity, err = l.byLDAP()
	case "oauth":
		identity, err = l.byOAuth()
	case "gss":
		identity, err = l.byGSS()
	default:
		identity, err = l.request.User, l.byPassword()
	}
	if err == nil {
		l.proven(identity, l.method, l.rule)
	}
	return err
}

// mapsTo fails unless an external name may be the role.
func (l *loginRole) mapsTo(name string) error {
	if l.maps.May(l.rule, name, l.who) {
		return nil
	}
	return fmt.Errorf("provided user name (%s) and authenticated user name (%s) do not match", l.request.User, name)
}

func (l *loginRole) checkCertificate() error {
	verifier := l.logins.certificates.Load()
	if verifier == nil {
		e := refused("client certificates can only be checked if a root certificate store is available")
		e.Code = pgerr.ConfigFileError
		return e
	}
	if len(l.certificates) == 0 {
		return refused("connection requires a valid client certificate")
	}
	// The handshake may be older than the revocation lists: an HTTP connection carries many logins.
	if err := verifier.Verify(l.certificates, time.Now()); err != nil {
		return l.failed(err)
	}
	if l.rule.ClientCert == hba.VerifyCA {
		return nil
	}
	name := clientcert.CommonName(l.certificates[0])
	if l.rule.ClientDN {
		name = clientcert.DN(l.certificates[0].RawSubject)
	}
	if name == "" {
		return l.failed(errors.New("client certificate contains no user name"))
	}
	if err := l.mapsTo(name); err != nil {
		return l.failed(err)
	}
	return nil
}

func (l *loginRole) byPassword() (err error) {
	user := l.request.User
	verifier, hopeless := l.service.verifier(user, l.account, l.method)
	var x *auth.Exchange
	if auth.IsMD5(verifier) {
		x, err = auth.NewMD5Exchange(verifier, rand.Reader)
	} else {
		x, err = auth.NewExchange(user, verifier, l.secret[:], l.request.Certificate)
	}
	if err != nil {
		return err
	}
	x.ForLog = strings.Trim(hopeless+"\n"+matched(l.rule), "\n")
	return l.request.Dialog.Exchange(user, x)
}

func (l *loginRole) byLDAP() (dn string, err error) {
	password, err := l.request.Dialog.Password()
	if err != nil {
		return "", err
	}
	user, err := ldap.Authenticate(l.living, l.rule.LDAP, l.request.User, password, l.Terms().Startup)
	if err != nil {
		return "", l.failed(err)
	}
	l.groups = user.Groups
	return user.DN, nil
}

func (l *loginRole) byOAuth() (string, error) {
	dialog, validator := l.request.Dialog, l.logins.validator(l.rule.OAuth)
	ask, sasl := dialog.Password, !l.rule.OAuth.AsPassword && l.via != viaHTTP
	if sasl {
		ask = dialog.Bearer
	}
	token, err := ask()
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(l.living, l.Terms().Startup)
	defer cancel()
	validate := validator.Validate
	if l.signedOn {
		validate = validator.ValidateID
	}
	identity, cause := validate(ctx, token)
	switch l.discovery = token == ""; {
	case l.discovery:
		cause = errors.New("the client asked for the issuer")
	case cause != nil:
	case l.rule.OAuth.RolesClaim == "":
		cause = l.mapsTo(identity.User)
	case !slices.Contains(identity.Roles, l.request.User):
		cause = fmt.Errorf("the claim \"%s\" of \"%s\" does not list the role", l.rule.OAuth.RolesClaim, identity.User)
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

func (l *loginRole) byGSS() (principal string, err error) {
	if l.via == viaHTTP {
		return "", refused("GSSAPI authentication is not supported over HTTP")
	}
	token, err := l.request.Dialog.GSSToken()
	if err != nil {
		return "", err
	}
	keytab := within(l.options.Data, strings.TrimPrefix(setting.KrbServerKeyfile.In(l.configuration), "FILE:"))
	accepted, err := l.logins.kerberos.Accept(keytab, token, net.IP(l.address().AsSlice()), time.Now())
	if err != nil {
		return "", l.failed(err)
	}
	principal, l.who.IgnoreCase = accepted.Name+"@"+accepted.Realm, setting.KrbCaseinsUsers.In(l.configuration)
	if want := l.rule.GSS.Realm; want != "" && want != accepted.Realm && !(l.who.IgnoreCase && strings.EqualFold(want, accepted.Realm)) {
		return "", l.failed(fmt.Errorf("GSSAPI realm (%s) and configured realm (%s) don't match", accepted.Realm, want))
	}
	name := principal
	if l.rule.GSS.StripRealm {
		name = accepted.Name
	}
	if err := l.mapsTo(name); err != nil {
		return "", l.failed(err)
	}
	if accepted.Reply != nil {
		l.request.Dialog.GSSReply(accepted.Reply)
	}
	return principal, nil
}

// address is not valid on a Unix socket.
func (l *loginRole) address() netip.Addr {
	remote, _ := netip.ParseAddrPort(l.request.Conn.RemoteAddr().String())
	return remote.Addr().Unmap()
}
