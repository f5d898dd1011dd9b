// Package ldap checks a password by binding to a directory server, for the method ldap of pg_hba.conf.
package ldap

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
	"unicode"

	"github.com/go-ldap/ldap/v3"

	"datapunk/server/auth/hba"
)

const (
	serverTimeout = 10 * time.Second // for all requests of a login to one server
	maxAnswers    = 1 << 20          // bytes
	noAttributes  = "1.1"
)

// errUnavailable marks the errors after which the next server is tried.
var errUnavailable = errors.New("could not use LDAP server")

// User is an authenticated entry of the directory.
type User struct {
	DN     string
	Groups []string // their DNs, if the rule asks for them
}

// Authenticate returns a user whose password is right. The servers share the timeout. Errors are meant for the log.
func Authenticate(ctx context.Context, o *hba.LDAP, user, password string, timeout time.Duration) (found User, err error) {
	if password == "" { // many servers take it for an anonymous bind, which succeeds
		return User{}, errors.New("empty password")
	}
	if strings.ContainsAny(user, `*()\/,+"<>;=#`) || strings.ContainsFunc(user, unicode.IsControl) || strings.TrimSpace(user) != user {
		return User{}, errors.New("invalid character in user name for LDAP authentication")
	}
	var failures []error
	for _, server := range o.Servers {
		attempt, cancel := context.WithTimeout(ctx, min(serverTimeout, timeout/time.Duration(len(o.Servers))))
		found, err = askServer(attempt, o, server, user, password)
		if cancel(); !errors.Is(err, errUnavailable) {
			return found, err
		}
		failures = append(failures, err)
	}
	return User{}, errors.Join(failures...)
}

func askServer(ctx context.Context, o *hba.LDAP, server, user, password string) (User, error) {
	unavailable := func(err error) (User, error) {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return User{}, fmt.Errorf("%w \"%s\": %v", errUnavailable, server, err)
	}
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", server)
	if err != nil {
		return unavailable(err)
	}
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	host, _, _ := net.SplitHostPort(server)
	secure := &tls.Config{ServerName: host, RootCAs: o.Roots}
	var stream net.Conn = limitedConn{socket, io.LimitReader(socket, maxAnswers)}
	if o.LDAPS {
		stream = tls.Client(stream, secure)
	}
	conn := ldap.NewConn(stream, o.LDAPS)
	conn.SetTimeout(serverTimeout)
	conn.Start()
	defer conn.Close()
	if o.StartTLS {
		if err := conn.StartTLS(secure); err != nil {
			return unavailable(fmt.Errorf("could not start LDAP TLS session: %w", err))
		}
	}
	var found User
	if found.DN, err = bind(conn, o, user, password); err == nil && o.Groups {
		found.Groups, err = groups(conn, o, user, found.DN)
	}
	if err != nil && !isVerdict(err) {
		return unavailable(err)
	}
	return found, err
}

var errNoSuchUser, errNotUnique = errors.New("does not exist"), errors.New("is not unique")

// isVerdict reports whether an error is a server's answer, which another server would repeat.
func isVerdict(err error) bool {
	if e, ok := errors.AsType[*ldap.Error](err); ok {
		return e.ResultCode != ldap.ErrorNetwork && e.ResultCode != ldap.LDAPResultBusy && e.ResultCode != ldap.LDAPResultUnavailable
	}
	return errors.Is(err, errNoSuchUser) || errors.Is(err, errNotUnique)
}

func bind(conn *ldap.Conn, o *hba.LDAP, user, password string) (dn string, err error) {
	if dn = o.Prefix + user + o.Suffix; o.Search {
		if dn, err = search(conn, o, user); err != nil {
			return "", err
		}
	}
	if err := conn.Bind(dn, password); err != nil {
		return "", fmt.Errorf("LDAP login failed for user \"%s\": %w", dn, err)
	}
	return dn, nil
}

func search(conn *ldap.Conn, o *hba.LDAP, user string) (dn string, err error) {
	if _, err := conn.SimpleBind(&ldap.SimpleBindRequest{Username: o.BindDN, Password: o.BindPassword, AllowEmptyPassword: true}); err != nil {
		return "", fmt.Errorf("could not perform initial LDAP bind for ldapbinddn \"%s\": %w", o.BindDN, err)
	}
	filter := strings.ReplaceAll(o.Filter, "$username", ldap.EscapeFilter(user))
	found, err := conn.Search(&ldap.SearchRequest{BaseDN: o.BaseDN, Scope: o.Scope, SizeLimit: 2, Filter: filter, Attributes: []string{noAttributes}})
	switch {
	case ldap.IsErrorWithCode(err, ldap.LDAPResultSizeLimitExceeded), err == nil && len(found.Entries) > 1:
		return "", fmt.Errorf("LDAP user \"%s\" %w", user, errNotUnique)
	case err != nil:
		return "", fmt.Errorf("could not search LDAP for filter \"%s\": %w", filter, err)
	case len(found.Entries) == 0 || found.Entries[0].DN == "":
		return "", fmt.Errorf("LDAP user \"%s\" %w", user, errNoSuchUser)
	}
	return found.Entries[0].DN, nil
}

// limitedConn is a connection that reads through a limit.
type limitedConn struct {
	net.Conn
	in io.Reader
}

func (c limitedConn) Read(p []byte) (int, error) { return c.in.Read(p) }
