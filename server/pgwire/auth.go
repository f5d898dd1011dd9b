package pgwire

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"net"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/server/auth"
)

// The kinds of authentication request.
const (
	authOK           = 0
	authMD5          = 5
	authSASL         = 10
	authSASLContinue = 11
	authSASLFinal    = 12
)

// secure answers a request for TLS.
func (c *Conn) secure() error {
	cert := c.backend.Certificate()
	if _, unix := c.net.(*net.UnixConn); cert == nil || unix || c.tls != nil {
		_, err := c.net.Write([]byte{'N'})
		return err
	}
	if c.in.Buffered() > 0 {
		// Sent before the handshake, by whoever is in between.
		return fatal(pgerr.ProtocolViolation, "received unencrypted data after SSL request")
	}
	if _, err := c.net.Write([]byte{'S'}); err != nil {
		return err
	}
	return c.handshake(c.net, cert)
}

// handshake switches the connection to TLS over conn.
func (c *Conn) handshake(conn net.Conn, cert *tls.Certificate) error {
	terms := c.backend.Terms()
	secured := tls.Server(conn, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		config := &tls.Config{Certificates: []tls.Certificate{*cert}, MinVersion: terms.Oldest, MaxVersion: terms.Newest}
		if slices.Contains(hello.SupportedProtos, alpnProtocol) { // after an SSLRequest, other offers are ignored
			config.NextProtos = []string{alpnProtocol}
		}
		return config, nil
	}})
	if err := secured.Handshake(); err != nil {
		return errDone
	}
	c.tls, c.net, c.in = cert, secured, bufio.NewReaderSize(secured, readBuffer)
	return nil
}

// authenticate lets a client prove that it is a role, where that is asked for.
func (c *Conn) authenticate(user, database string, options map[string]string) error {
	x, err := c.backend.Authenticate(Client{c.net, user, database, options, c.tls})
	if err != nil || x == nil {
		return err
	}
	if x.MD5 != nil {
		return c.authenticateMD5(user, x)
	}
	c.begin('R')
	c.int32(authSASL)
	for _, m := range x.Mechanisms() {
		c.string(m)
	}
	c.out = append(c.out, 0)
	c.end()
	body, err := c.authResponse("SASL")
	if err != nil {
		return err
	}
	r := reader{body}
	mechanism, ok := r.string()
	if !ok || len(r.b) < 4 {
		return fatal(pgerr.ProtocolViolation, "malformed SCRAM message")
	}
	message := r.b[4:]
	if n := int32(binary.BigEndian.Uint32(r.b)); n >= 0 && int(n) != len(message) {
		return fatal(pgerr.ProtocolViolation, "malformed SCRAM message")
	}
	answer, err := x.Start(mechanism, message)
	if pgerr.Is(err, pgerr.InvalidAuthorizationSpecification) {
		return err
	}
	if err != nil {
		return wrongPassword(user, x.ForLog)
	}
	c.authRequest(authSASLContinue, answer)
	if body, err = c.authResponse("SASL"); err != nil {
		return err
	}
	answer, done, err := x.Next(body)
	if err != nil || !done {
		return wrongPassword(user, x.ForLog)
	}
	c.authRequest(authSASLFinal, answer)
	return nil
}

func (c *Conn) authenticateMD5(user string, x *auth.Exchange) error {
	c.authRequest(authMD5, x.MD5.Salt[:])
	body, err := c.authResponse("password")
	if err != nil {
		return err
	}
	r := reader{body}
	response, ok := r.string()
	if !ok || len(r.b) > 0 {
		return fatal(pgerr.ProtocolViolation, "invalid password packet size")
	}
	if !x.MD5.Accepts(response) {
		return wrongPassword(user, x.ForLog)
	}
	return nil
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
	kind, body, err := c.readUpTo(maxStartup)
	if err != nil {
		return nil, errDone
	}
	if kind != 'p' {
		return nil, fatal(pgerr.ProtocolViolation, "expected %s response, got message type %d", expected, kind)
	}
	return body, nil
}

// wrongPassword is all that the client learns; the log gets more.
func wrongPassword(user, forLog string) error {
	e := fatal(pgerr.InvalidPassword, "password authentication failed for user \"%s\"", user)
	e.ForLog = forLog
	return e
}
