package pgwire

import (
	"bufio"
	"crypto/tls"
	"net"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/server/auth"
)

// The kinds of authentication request.
const (
	authOK           = 0
	authPassword     = 3
	authMD5          = 5
	authGSS          = 7
	authGSSContinue  = 8
	authSASL         = 10
	authSASLContinue = 11
	authSASLFinal    = 12
)

// maxAuthMessage leaves room for Kerberos tickets and JWTs that list many groups.
const maxAuthMessage = 65535

// secure answers a request for TLS.
func (c *Conn) secure() error {
	cert := c.backend.Certificate()
	if _, unix := c.net.(*net.UnixConn); cert == nil || unix || c.tls != nil {
		_, err := c.net.Write([]byte{'N'})
		return err
	}
	if c.in.Buffered() > 0 {
		// The data was sent before the handshake, so a man in the middle could have injected it.
		return fatal(pgerr.ProtocolViolation, "received unencrypted data after SSL request")
	}
	if _, err := c.net.Write([]byte{'S'}); err != nil {
		return err
	}
	return c.handshake(c.wire, cert)
}

// handshake switches the connection to TLS over conn.
func (c *Conn) handshake(conn net.Conn, cert *tls.Certificate) error {
	terms := c.backend.Terms()
	secured := tls.Server(conn, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		config := &tls.Config{Certificates: []tls.Certificate{*cert}, MinVersion: terms.Oldest, MaxVersion: terms.Newest}
		if slices.Contains(hello.SupportedProtos, alpnProtocol) { // after an SSLRequest, other offers are ignored
			config.NextProtos = []string{alpnProtocol}
		}
		c.backend.RequestCertificate(config)
		return config, nil
	}})
	if err := secured.Handshake(); err != nil {
		return errDone
	}
	c.tls, c.net, c.wire, c.in = cert, secured, secured, bufio.NewReaderSize(secured, readBuffer)
	return nil
}

// Dialog asks a client for its credentials. An error other than a *pgerr.Error means that the client has disconnected. The
// final message of a successful exchange is not sent until Backend.Authenticate returns.
type Dialog struct{ c *Conn }

// Retract drops that last message, so that the client does not learn whether it has succeeded.
func (d Dialog) Retract() { d.c.out = d.c.out[:0] }

// Password asks for a cleartext password. It refuses an empty one.
func (d Dialog) Password() (string, error) {
	d.c.authRequest(authPassword, nil)
	password, err := d.c.passwordResponse()
	if err == nil && password == "" {
		return "", fatal(pgerr.InvalidPassword, "empty password returned by client")
	}
	return password, err
}

// GSSToken asks for the first token of GSSAPI.
func (d Dialog) GSSToken() ([]byte, error) {
	d.c.authRequest(authGSS, nil)
	return d.c.authResponse("GSS")
}

// GSSReply sends the server's GSSAPI token.
func (d Dialog) GSSReply(token []byte) { d.c.authRequest(authGSSContinue, token) }

// startSASL offers mechanisms of a family, and returns the client's choice and first message.
func (c *Conn) startSASL(family string, mechanisms ...string) (mechanism string, message []byte, err error) {
	c.begin('R')
	c.int32(authSASL)
	for _, m := range mechanisms {
		c.string(m)
	}
	c.out = append(c.out, 0)
	c.end()
	body, err := c.authResponse("SASL")
	if err != nil {
		return "", nil, err
	}
	r := reader{body}
	mechanism, named := r.string()
	if n, sized := r.int32(); !named || !sized || n >= 0 && int(n) != len(r.b) {
		return "", nil, fatal(pgerr.ProtocolViolation, "malformed %s message", family)
	}
	return mechanism, r.b, nil
}

// Exchange runs SCRAM or the md5 challenge.
func (d Dialog) Exchange(user string, x *auth.Exchange) error {
	c := d.c
	if x.MD5 != nil {
		return c.authenticateMD5(user, x)
	}
	mechanism, message, err := c.startSASL("SCRAM", x.Mechanisms()...)
	if err != nil {
		return err
	}
	answer, err := x.Start(mechanism, message)
	if pgerr.Is(err, pgerr.InvalidAuthorizationSpecification) {
		return err
	}
	if err != nil {
		return wrongPassword(user, x.ForLog)
	}
	c.authRequest(authSASLContinue, answer)
	if message, err = c.authResponse("SASL"); err != nil {
		return err
	}
	answer, done, err := x.Next(message)
	if err != nil || !done {
		return wrongPassword(user, x.ForLog)
	}
	c.authRequest(authSASLFinal, answer)
	return nil
}

func (c *Conn) authenticateMD5(user string, x *auth.Exchange) error {
	c.authRequest(authMD5, x.MD5.Salt[:])
	response, err := c.passwordResponse()
	if err == nil && !x.MD5.Accepts(response) {
		return wrongPassword(user, x.ForLog)
	}
	return err
}

func (c *Conn) passwordResponse() (string, error) {
	body, err := c.authResponse("password")
	if err != nil {
		return "", err
	}
	r := reader{body}
	response, ok := r.string()
	if !ok || len(r.b) > 0 {
		return "", fatal(pgerr.ProtocolViolation, "invalid password packet size")
	}
	return response, nil
}

func (c *Conn) authRequest(kind int32, data []byte) {
	c.begin('R')
	c.int32(kind)
	c.out = append(c.out, data...)
	c.end()
}

// authResponse waits for the client's next message of the conversation.
func (c *Conn) authResponse(expected string) ([]byte, error) {
	if c.flush(); c.err != nil {
		return nil, errDone
	}
	kind, body, err := c.readUpTo(maxAuthMessage)
	if err != nil {
		return nil, errDone
	}
	if kind != 'p' {
		return nil, fatal(pgerr.ProtocolViolation, "expected %s response, got message type %d", expected, kind)
	}
	return body, nil
}

// wrongPassword returns the generic authentication error for the client. Only the server log gets the reason, forLog.
func wrongPassword(user, forLog string) error {
	e := fatal(pgerr.InvalidPassword, "password authentication failed for user \"%s\"", user)
	e.ForLog = forLog
	return e
}
