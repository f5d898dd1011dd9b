// Package nbd is the server side of the Network Block Device protocol: fixed newstyle negotiation, STARTTLS and simple replies.
// The specification is https://github.com/NetworkBlockDevice/nbd/blob/master/doc/proto.md.
package nbd

import (
	"cmp"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"net"
	"time"
)

// Device is an export. A change is durable and visible to other connections when its call returns. Ranges are within the size, and not empty.
type Device interface {
	Size() int64
	ReadOnly() bool
	Read(p []byte, offset int64) error
	Write(p []byte, offset int64) error
	Zero(offset, length int64) error
	Close()
}

// Errno is an error of a Device that the client gets as a reply. Any other error ends the connection, so that the client can reconnect.
type Errno uint32

// The errors of the protocol.
const (
	ErrPermission Errno = 1
	ErrIO         Errno = 5
	ErrInvalid    Errno = 22
	ErrNoSpace    Errno = 28
)

func (e Errno) Error() string { return fmt.Sprint("NBD error ", uint32(e)) }

const (
	// BlockSize is announced as the preferred alignment.
	BlockSize = 4096
	// chunkBytes is how much of a request is in memory, and goes to the device, at a time.
	chunkBytes = 512 << 10
	maxPayload = 32 << 20
	// ioTimeout limits the negotiation, and the transfer of a chunk. A connection may be idle between requests.
	ioTimeout = 30 * time.Second
)

// Server serves connections.
type Server struct {
	// Open authenticates the name of an export. The client sees its error.
	Open func(name string) (Device, error)
	// TLS is nil if there is no certificate.
	TLS        *tls.Config
	RequireTLS bool
	Now        func() time.Time
}

type conn struct {
	*Server
	net.Conn
	secure, noZeroes bool
	device           Device
	refusal          error // the last one of Open
	buffer           []byte
}

// Serve returns when the client disconnects. The caller closes the connection.
func (s *Server) Serve(raw net.Conn) error {
	c := &conn{Server: s, Conn: raw}
	err := c.negotiate()
	if c.secure {
		defer c.Conn.Close() // the protocol requires a TLS shutdown
	}
	if c.device != nil {
		defer c.device.Close()
	}
	if err != nil {
		return cmp.Or(c.refusal, err)
	}
	return c.transmit()
}

func (c *conn) extendDeadline() { _ = c.SetDeadline(c.Now().Add(ioTimeout)) }

// receive is unbuffered, so that nothing from before STARTTLS can pass for encrypted input.
func (c *conn) receive(message any) error { return binary.Read(c.Conn, binary.BigEndian, message) }

func (c *conn) send(fields ...any) error {
	_, err := c.Conn.Write(encode(fields...))
	return err
}

// encode concatenates byte slices and integers of fixed size.
func encode(fields ...any) (out []byte) {
	for _, field := range fields {
		out, _ = binary.Append(out, binary.BigEndian, field) // cannot fail for these types
	}
	return out
}
