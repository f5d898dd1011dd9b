package pgwire

import (
	"encoding/binary"
	"errors"
	"io"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
	"datapunk/server/pgwire/client"
)

// copyIn reads CopyData messages.
type copyIn struct {
	conn *Conn
	done bool
	both bool // part of a CopyBoth link
}

var errInterrupted = errors.New("pgwire: nobody needs more of the COPY")

// Interrupt ends the wait for the client's next message. Data that the client still sends is skipped later.
func (s *copyIn) Interrupt(now bool) {
	deadline := time.Time{}
	if now {
		deadline = time.Unix(1, 0)
	}
	s.conn.interrupted.Store(now)
	s.conn.net.SetReadDeadline(deadline)
}

// CopyIn begins a COPY from the client (client.Results).
func (c *Conn) CopyIn(columns int, binary bool) (client.CopySource, error) {
	c.begin('G')
	c.copyHead(columns, binary)
	c.flush()
	return &copyIn{conn: c}, c.err
}

func (c *Conn) copyHead(columns int, binary bool) {
	c.answer.irrevocable, c.message = true, nil // a later statement of the query may need its message for a handover
	kind := byte(0)
	if binary {
		kind = 1
	}
	c.copyBinary = binary
	c.out = append(c.out, kind)
	c.int16(int16(columns))
	for range columns {
		c.int16(int16(kind))
	}
	c.end()
}

// Next returns the next chunk of data, which is valid until the next call.
func (s *copyIn) Next() ([]byte, error) {
	if s.done {
		return nil, io.EOF
	}
	if !s.both {
		defer s.conn.waits.Begin(wait.ClientRead).End()
	}
	for {
		if err := s.conn.awaitInput(); err != nil && s.conn.interrupted.Load() {
			return nil, errInterrupted
		}
		kind, body, err := s.conn.read()
		if kind == 'd' && err == nil && s.conn.refused != nil {
			return nil, s.conn.refused
		}
		if err != nil || kind == 'X' && s.both {
			if ended := s.conn.session.Ended(); ended != nil { // terminated by the server
				return nil, ended
			}
			if s.both {
				return nil, client.ErrLeft
			}
			return nil, fatal(pgerr.ConnectionFailure, "unexpected EOF on client connection with an open transaction")
		}
		switch kind {
		case 'd':
			return body, nil
		case 'c':
			s.done = true
			return nil, io.EOF
		case 'f':
			s.done = true
			r := reader{body}
			reason, _ := r.string()
			return nil, pgerr.Newf(pgerr.QueryCanceled, "COPY from stdin failed: %s", reason)
		case 'H', 'S':
		default:
			return nil, fatal(pgerr.ProtocolViolation, "unexpected message type 0x%02X during COPY from stdin", kind)
		}
	}
}

// CopyOut begins a COPY to the client.
func (c *Conn) CopyOut(columns int, binary bool) error {
	c.begin('H')
	c.copyHead(columns, binary)
	return c.err
}

// CopyData sends a chunk of COPY data.
func (c *Conn) CopyData(data []byte) error {
	if !c.copyBinary {
		var err error
		if data, err = c.session.Encoding().Encode(data); err != nil {
			return err
		}
	}
	c.begin('d')
	if len(data) > flushAt { // too long to be copied
		binary.BigEndian.PutUint32(c.out[c.start+1:], uint32(4+len(data)))
		if c.flush(); c.err == nil {
			defer c.waits.Begin(wait.ClientWrite).End()
			_, c.err = c.net.Write(data)
		}
		return c.err
	}
	c.out = append(c.out, data...)
	c.end()
	if len(c.out) > flushAt {
		c.flush()
	}
	return c.err
}

// CopyDone ends a COPY to the client.
func (c *Conn) CopyDone() error {
	c.empty('c')
	return c.err
}
