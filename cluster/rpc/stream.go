package rpc

import (
	"bytes"
	"context"
	"net"

	"storj.io/drpc"
	"storj.io/drpc/drpcconn"
)

// Stream carries messages in both directions. Close may be called concurrently, and Send with Receive.
type Stream struct {
	stream drpc.Stream
	lane   *lane // in place of stream, if it is shared

	raw net.Conn // nil if it is shared

	caller *peer // set on the handler's side

	// These are set on the side that has opened it.
	peer    *peer
	method  string
	conn    *drpcconn.Conn
	unwatch func() bool
}

// StreamHandler serves a stream, which may have several users in turn. Its context ends with the connection.
type StreamHandler func(context.Context, *Stream) error

// HandleStream sets the handler of a streaming method.
func (e *Endpoint) HandleStream(method string, handle StreamHandler) {
	e.handlers.Store(method, handle)
}

// Open returns a stream to another node. The caller has to Release or Close it.
func (e *Endpoint) Open(ctx context.Context, node uint64, method string) (*Stream, error) {
	s, err := e.connect(ctx, node, method)
	if err != nil {
		return nil, unreachable(node, err)
	}
	if s.stream == nil {
		if s.stream, err = s.conn.NewStream(s.peer.life, method, rawEncoding{}); err != nil {
			s.Close()
			return nil, unreachable(node, err)
		}
	}
	return s, nil
}

// Send sends a message.
func (s *Stream) Send(message []byte) error {
	if s.lane != nil {
		return s.failure(s.lane.send(message, true))
	}
	return s.failure(s.stream.MsgSend(new(message), rawEncoding{}))
}

// Post is Send on a shared stream, for a message that may wait a moment for others.
func (s *Stream) Post(message []byte) error { return s.failure(s.lane.send(message, false)) }

// Receive returns the next message, which the caller may keep.
func (s *Stream) Receive() (message []byte, err error) {
	if s.lane != nil {
		message, err = s.lane.receive(nil)
		return message, s.failure(err)
	}
	var received []byte
	err = s.failure(s.stream.MsgRecv(&received, rawEncoding{}))
	return received, err
}

// ReceiveUnless is Receive on a shared stream, unless a channel is closed first. The message can then still be received.
func (s *Stream) ReceiveUnless(interrupt <-chan struct{}) (message []byte, interrupted bool, err error) {
	if message, err = s.lane.receive(interrupt); err == errInterrupted {
		return nil, true, nil
	}
	return message, false, s.failure(err)
}

func (s *Stream) failure(err error) error {
	if err == nil || s.peer == nil {
		return err
	}
	return unreachable(s.peer.id, err)
}

// superseded reports whether the stream's connection should not be reused; see Network.Dial.
func (s *Stream) superseded() bool {
	if s.lane != nil {
		s = s.lane.mux.carrier
	}
	c, ok := s.raw.(interface{ Superseded() bool })
	return ok && c.Superseded()
}

// Release returns an opened stream to the pool. No reply may be outstanding.
func (s *Stream) Release() {
	if !s.peer.put(s) {
		s.Close()
	}
}

// Close closes the stream, and its connection unless that is shared.
func (s *Stream) Close() {
	if s.lane != nil {
		s.lane.close()
		return
	}
	if s.caller != nil {
		s.raw.Close()
		return
	}
	s.unwatch()
	s.conn.Close()
}

// rawEncoding passes messages of type *[]byte as they are.
type rawEncoding struct{}

func (rawEncoding) Marshal(m drpc.Message) ([]byte, error) { return *m.(*[]byte), nil }

func (rawEncoding) Unmarshal(data []byte, m drpc.Message) error {
	*m.(*[]byte) = bytes.Clone(data)
	return nil
}
