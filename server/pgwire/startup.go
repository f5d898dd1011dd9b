package pgwire

import (
	"cmp"
	"encoding/binary"
	"io"
	"strings"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/server/pgwire/client"
)

// other passes a connection that uses another protocol to the backend, and reports whether it did.
func (c *Conn) other() bool {
	head, _ := c.in.Peek(4)
	if strings.HasPrefix(string(head), "\x16\x03") { // a TLS handshake without an SSLRequest is HTTPS
		c.backend.HTTP(c.net, c.in)
		return true
	}
	switch string(head) {
	case "GET ", "HEAD", "OPTI", "POST", "PUT ", "PATC", "DELE":
		c.backend.HTTP(c.net, c.in)
		return true
	case "\x00\x00\x00\x08":
		packet, err := c.in.Peek(8)
		return err == nil && c.in.Buffered() == 8 && c.backend.Other(c.net, binary.BigEndian.Uint32(packet[4:]))
	}
	return false
}

// startup reads until the session is open.
func (c *Conn) startup() error {
	if c.wantsDirectTLS() {
		if err := c.secureDirectly(); err != nil {
			return err
		}
	} else if c.other() {
		return errDone
	}
	c.backend.Received()
	for {
		var head [4]byte
		if _, err := io.ReadFull(c.in, head[:]); err != nil {
			return errDone
		}
		n := int(binary.BigEndian.Uint32(head[:]))
		if n < 8 || n > maxStartup {
			return fatal(pgerr.ProtocolViolation, "invalid length of startup packet")
		}
		body := make([]byte, n-4)
		if _, err := io.ReadFull(c.in, body); err != nil {
			return errDone
		}
		code := binary.BigEndian.Uint32(body)
		body = body[4:]
		switch {
		case code == codeSSL:
			if err := c.secure(); err != nil {
				return err
			}
			continue
		case code == codeGSS:
			if _, err := c.net.Write([]byte{'N'}); err != nil {
				return errDone
			}
			continue
		case code == codeCancel:
			if len(body) == 8 {
				c.backend.Cancel(int32(binary.BigEndian.Uint32(body)), binary.BigEndian.Uint32(body[4:]))
			}
			return errDone
		case code>>16 != 3:
			return fatal(pgerr.FeatureNotSupported, "unsupported frontend protocol %d.%d: server supports 3.0 to 3.0", code>>16, code&0xffff)
		}
		return c.open(code, body)
	}
}

// open reads the startup parameters and opens the session.
func (c *Conn) open(code uint32, body []byte) error {
	options := map[string]string{}
	user, database := "", ""
	var unknown []string
	r := reader{body}
	for len(r.b) > 0 && r.b[0] != 0 {
		name, ok1 := r.string()
		value, ok2 := r.string()
		if !ok1 || !ok2 {
			return fatal(pgerr.ProtocolViolation, "invalid startup packet layout: expected terminator as last byte")
		}
		switch {
		case strings.HasPrefix(name, settingPrefix):
			options[name[len(settingPrefix):]] = value
		case name == "user":
			user = value
		case name == "database":
			database = value
		case name == "replication":
			if value == "database" {
				options[client.Replication] = value
			} else if value != "false" && value != "off" && value != "0" && value != "no" {
				return fatal(pgerr.FeatureNotSupported, "physical replication connections are not supported").
					WithHint("Use logical replication (replication=database), or datapunk backup.")
			}
		case name == "options":
			if err := commandLine(value, options); err != nil {
				return err
			}
		case len(name) > 5 && name[:5] == "_pq_.":
			unknown = append(unknown, name)
		default:
			options[name] = value
		}
	}
	c.user, c.database, c.options = user, cmp.Or(database, user), options
	if user == "" {
		return fatal(pgerr.InvalidAuthorizationSpecification, "no PostgreSQL user name specified in startup packet")
	}
	database = cmp.Or(database, user)
	if code != protocol3 || len(unknown) > 0 {
		c.begin('v')
		c.int32(protocol3)
		c.int32(int32(len(unknown)))
		for _, name := range unknown {
			c.string(name)
		}
		c.end()
	}
	if err := c.backend.Authenticate(Client{c.net, user, database, options, c.tls, Dialog{c}}); err != nil {
		return err
	}
	far, err := c.backend.OpenProxied(user, database, options)
	if c.greeted = far != nil; c.greeted {
		c.net.SetReadDeadline(time.Time{})
		if !c.proxy(far) {
			return errDone
		}
	}
	var s Session
	if err == nil {
		s, err = c.backend.Open(user, database, options)
	}
	if err != nil {
		e := pgerr.Of(err)
		e.Severity = "FATAL"
		return e
	}
	if c.session = s; !c.greeted {
		c.begin('R')
		c.int32(authOK)
		c.end()
	}
	for _, p := range s.Parameters() {
		c.tell(p[0], p[1])
	}
	if c.greeted {
		return nil
	}
	c.begin('K')
	c.int32(s.PID())
	c.int32(int32(c.backend.Secret(s.PID())))
	c.end()
	return nil
}
