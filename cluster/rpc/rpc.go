// Package rpc makes calls between the nodes of a cluster, by DRPC over its authenticated links. It adds a connection pool, typed
// errors and a failure detector: all connections of a peer that stops answering are closed, so no call outlasts its peer.
package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"storj.io/drpc"
	"storj.io/drpc/drpcmanager"
	"storj.io/drpc/drpcserver"
	"storj.io/drpc/drpcstream"
	"storj.io/drpc/drpcwire"

	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
)

// Network is the cluster as one node sees it.
type Network interface {
	// Self returns the node's ID, which is 0 outside a cluster.
	Self() uint64
	// Nodes returns the IDs of all nodes, including Self.
	Nodes() []uint64
	// Dial connects to the Endpoint.Serve of another node. A connection, dialed or served, may have a method Superseded() bool. Once
	// that is true, its calls and streams are finished but it gets no new ones.
	Dial(ctx context.Context, node uint64) (net.Conn, error)
}

// Options configure an Endpoint.
type Options struct {
	Network
	Clock clock.Clock
	// Silence is how long a peer may fail to answer before its connections are closed.
	Silence time.Duration
	// Sentinels are errors that keep their identity across a call. Any other arrives as a *pgerr.Error.
	Sentinels []error
}

// ErrUnreachable wraps a failure of the transport. The peer may or may not have handled the call.
var ErrUnreachable = errors.New("the node is unreachable")

// Endpoint is the client and the server of one node. It starts no goroutine before its first connection.
type Endpoint struct {
	Options
	life     context.Context
	stop     func()
	handlers sync.Map // method → unaryHandler or StreamHandler
	running  sync.WaitGroup

	mu    sync.Mutex
	peers map[uint64]*peer
}

type unaryHandler func(ctx context.Context, request []byte) []byte

// A message may have a whole row, while DRPC's default limit is 4 MB. Buffers above a megabyte are not kept.
var limits = drpcmanager.Options{Reader: drpcwire.ReaderOptions{MaximumBufferSize: 1<<31 - 1}, Stream: drpcstream.Options{MaximumBufferSize: 1 << 20}}

// New returns an Endpoint that works until Close.
func New(ctx context.Context, o Options) *Endpoint {
	e := &Endpoint{Options: o, peers: map[uint64]*peer{}}
	e.life, e.stop = context.WithCancel(ctx)
	ping.Handle(e, func(context.Context, None) (None, error) { return None{}, nil })
	e.HandleStream(multiplex, func(ctx context.Context, s *Stream) error { return e.newMux(ctx, s).run() })
	return e
}

// Close closes all connections and waits for the handlers.
func (e *Endpoint) Close() {
	e.mu.Lock()
	e.stop()
	e.mu.Unlock()
	e.running.Wait()
}

// Serve handles the calls on a connection from a peer until it ends.
func (e *Endpoint) Serve(from uint64, conn net.Conn) {
	defer conn.Close()
	if p := e.peer(from); p != nil {
		defer e.running.Done()
		_ = drpcserver.NewWithOptions(dispatcher{e, conn, p}, drpcserver.Options{Manager: limits}).ServeOne(p.life, conn) // it always ends with an error
	}
}

type dispatcher struct {
	*Endpoint
	conn   net.Conn
	caller *peer
}

func (d dispatcher) HandleRPC(stream drpc.Stream, method string) (err error) {
	defer func() {
		if fault := recover(); fault != nil { // fail the call, not the node
			err = fmt.Errorf("%s: %v", method, fault)
		}
	}()
	handler, _ := d.handlers.Load(method)
	switch handle := handler.(type) {
	case StreamHandler:
		return handle(stream.Context(), &Stream{stream: stream, raw: d.conn, caller: d.caller})
	case unaryHandler:
		var request []byte
		if err := stream.MsgRecv(&request, rawEncoding{}); err != nil {
			return err
		}
		return stream.MsgSend(new(handle(stream.Context(), request)), rawEncoding{})
	}
	return fmt.Errorf("unknown method %q", method)
}

// None is the request or the result of a method that has none.
type None struct{}

// Method is the name of a call whose request and result travel as JSON.
type Method[In, Out any] string

type response[Out any] struct {
	Result Out
	Error  json.RawMessage `json:",omitempty"`
}

// Handle sets the method's handler, whose context ends if the caller gives up.
func (m Method[In, Out]) Handle(e *Endpoint, handle func(context.Context, In) (Out, error)) {
	e.handlers.Store(string(m), unaryHandler(func(ctx context.Context, request []byte) (reply []byte) {
		var in In
		var out Out
		err := json.Unmarshal(request, &in)
		if err == nil {
			out, err = handle(ctx, in)
		}
		if err == nil {
			reply, err = json.Marshal(response[Out]{Result: out})
		}
		if err != nil {
			reply, _ = json.Marshal(response[any]{Error: e.EncodeError(err)})
		}
		return reply
	}))
}

// Call calls the method on a node, which may be this one.
func (m Method[In, Out]) Call(ctx context.Context, e *Endpoint, node uint64, in In) (out Out, err error) {
	request, err := json.Marshal(in)
	if err != nil {
		return out, err
	}
	reply, err := e.invoke(ctx, node, string(m), request)
	if ctx.Err() != nil {
		return out, ctx.Err()
	} else if err != nil {
		return out, unreachable(node, err)
	}
	var r response[Out]
	if err := json.Unmarshal(reply, &r); err != nil {
		return out, err
	}
	return r.Result, e.DecodeError(r.Error)
}

func (e *Endpoint) invoke(ctx context.Context, node uint64, method string, request []byte) (reply []byte, err error) {
	if node == e.Self() {
		if handler, ok := e.handlers.Load(method); ok {
			return handler.(unaryHandler)(ctx, request), nil
		}
		return nil, fmt.Errorf("unknown method %q", method)
	}
	s, err := e.connect(ctx, node, "")
	if err != nil {
		return nil, err
	}
	if err = s.conn.Invoke(ctx, method, rawEncoding{}, &request, &reply); err != nil || ctx.Err() != nil {
		s.Close()
	} else {
		s.Release()
	}
	return reply, err
}

func unreachable(node uint64, cause error) error {
	return fmt.Errorf("node %d: %w: %v", node, ErrUnreachable, cause)
}

type wireError struct {
	Sentinel string       `json:",omitempty"`
	Other    *pgerr.Error `json:",omitempty"`
}

// EncodeError serializes an error. It returns nil for nil.
func (e *Endpoint) EncodeError(err error) []byte {
	if err == nil {
		return nil
	}
	w := wireError{Other: pgerr.Of(err)}
	for _, sentinel := range e.Sentinels {
		if errors.Is(err, sentinel) {
			w = wireError{Sentinel: sentinel.Error()}
			break
		}
	}
	data, _ := json.Marshal(w)
	return data
}

// DecodeError is the inverse of EncodeError.
func (e *Endpoint) DecodeError(data []byte) error {
	if len(data) == 0 {
		return nil
	}
	var w wireError
	if err := json.Unmarshal(data, &w); err != nil {
		return err
	} else if w.Other != nil {
		return w.Other
	}
	for _, sentinel := range e.Sentinels {
		if sentinel.Error() == w.Sentinel {
			return sentinel
		}
	}
	return errors.New(w.Sentinel)
}
