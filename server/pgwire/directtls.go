package pgwire

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"slices"
)

// alpnProtocol distinguishes a direct TLS connection (sslnegotiation=direct) from HTTPS on the same port.
const alpnProtocol = "postgresql"

// redirected is a connection with another reader and writer.
type redirected struct {
	net.Conn
	in  io.Reader
	out io.Writer
}

func (r redirected) Read(p []byte) (int, error)  { return r.in.Read(p) }
func (r redirected) Write(p []byte) (int, error) { return r.out.Write(p) }

// wantsDirectTLS reports whether the input starts with a ClientHello for this protocol. It consumes nothing.
func (c *Conn) wantsDirectTLS() (wants bool) {
	const headerSize = 5
	if head, _ := c.in.Peek(2); string(head) != "\x16\x03" {
		return false
	}
	header, err := c.in.Peek(headerSize)
	if err != nil {
		return false
	}
	record, _ := c.in.Peek(headerSize + int(binary.BigEndian.Uint16(header[3:])))
	inspect := &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		wants = slices.Contains(hello.SupportedProtos, alpnProtocol)
		return nil, errDone
	}}
	_ = tls.Server(redirected{c.net, bytes.NewReader(record), io.Discard}, inspect).Handshake() // always fails
	return wants
}

// secureDirectly runs a handshake that began without an SSLRequest.
func (c *Conn) secureDirectly() error {
	cert := c.backend.Certificate()
	if _, unix := c.net.(*net.UnixConn); cert == nil || unix {
		return errDone
	}
	return c.handshake(redirected{c.net, c.in, c.wire}, cert)
}
