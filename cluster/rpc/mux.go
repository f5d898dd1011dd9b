package rpc

import (
	"context"
	"encoding/binary"
	"errors"
	"runtime"
	"sync"
	"time"

	"datapunk/internal/background"
	"datapunk/internal/clock"
)

// Shared streams are multiplexed on one connection for each pair of nodes. Concurrent requests and answers then take one system call,
// which costs more than a small call's own work. A DRPC message has frames: the stream's number, a kind, a length and the payload.

const (
	multiplex = "mux/1"
	// maxUnread is how many messages a shared stream may send without waiting for an answer.
	maxUnread = 4
	// maxPostDelay is how long a posted message waits for another to go with.
	maxPostDelay = 2 * time.Millisecond
)

// The kinds of frames.
const (
	frameOpen byte = iota // the payload is the method
	frameData
	frameClose
	frameOffer // the side that has accepted the connection may open streams too; earlier versions ignore it
)

// firstAcceptedID is where that side's stream numbers begin.
const firstAcceptedID = 1 << 48

var (
	errStreamClosed = errors.New("the stream is closed")
	errInterrupted  = errors.New("the wait was interrupted")
	errBadFrame     = errors.New("malformed frame")
)

// mux is one end of such a connection.
type mux struct {
	endpoint *Endpoint
	carrier  *Stream
	life     context.Context
	end      func()
	wake     chan struct{}
	delayed  *time.Timer

	mu      sync.Mutex
	lanes   map[uint64]*lane
	last    uint64 // stream number
	pending []byte
	timing  bool // delayed is set
}

// lane is one end of a shared stream.
type lane struct {
	mux    *mux
	id     uint64
	inbox  chan []byte // closed with the lane, under mux.mu
	cancel func()      // ends the handler's context; nil on the side that has opened it
}

func (e *Endpoint) newMux(ctx context.Context, carrier *Stream) *mux {
	m := &mux{endpoint: e, carrier: carrier, wake: make(chan struct{}, 1), lanes: map[uint64]*lane{}}
	m.life, m.end = context.WithCancel(ctx)
	m.delayed = time.AfterFunc(maxPostDelay, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.timing = false; len(m.pending) > 0 {
			m.flush()
		}
	})
	return m
}

// OpenShared is Open for a stream of requests and answers. It has no flow control of its own.
func (e *Endpoint) OpenShared(ctx context.Context, node uint64, method string) (*Stream, error) {
	p := e.peer(node)
	if p == nil {
		return nil, unreachable(node, errStreamClosed)
	}
	defer e.running.Done()
	m, err := e.muxTo(ctx, p)
	if err != nil {
		return nil, err
	}
	for s := p.take(method); s != nil; s = p.take(method) {
		if s.lane.mux == m {
			return s, nil
		}
		s.Close()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.life.Err() != nil {
		return nil, unreachable(node, errStreamClosed)
	}
	m.last++
	m.append(m.last, frameOpen, []byte(method))
	return &Stream{peer: p, method: method, lane: m.newLane(m.last)}, nil
}

func (e *Endpoint) muxTo(ctx context.Context, p *peer) (*mux, error) {
	if m := p.offered.Load(); m.usable() {
		return m, nil
	}
	old := p.dialed.Load()
	if old.usable() {
		return old, nil
	}
	carrier, err := e.Open(ctx, p.id, multiplex)
	if err != nil {
		return nil, err
	}
	m := e.newMux(p.life, carrier)
	if e.Self() < p.id {
		m.mu.Lock() // its timer is running already
		m.append(0, frameOffer, nil)
		m.mu.Unlock()
	}
	if e.running.Go(func() { _ = m.run() }); !p.dialed.CompareAndSwap(old, m) { // its streams report a failure
		m.end()
	} else if old != nil {
		e.running.Go(old.drain)
	}
	return p.dialed.Load(), nil
}

// usable reports whether m, which may be nil, takes new streams.
func (m *mux) usable() bool { return m != nil && m.life.Err() == nil && !m.carrier.superseded() }

// drain ends a connection that has been replaced, once its streams are closed.
func (m *mux) drain() {
	defer m.end()
	for busy := true; busy && clock.Sleep(m.life, m.endpoint.Clock, m.endpoint.Silence) == nil; {
		m.mu.Lock()
		busy = len(m.lanes) > 0
		m.mu.Unlock()
	}
}

// run serves the connection until it fails, and then closes all streams.
func (m *mux) run() (err error) {
	var others sync.WaitGroup
	defer others.Wait()
	others.Go(m.write)
	for err == nil {
		var frames []byte
		if frames, err = m.carrier.Receive(); err == nil {
			err = m.deliver(frames, &others)
		}
	}
	m.end()
	m.carrier.Close()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.lanes {
		l.remove()
	}
	return err
}

func (m *mux) write() {
	defer m.carrier.Close()
	for frames := []byte(nil); ; {
		select {
		case <-m.wake:
		case <-m.life.Done():
			return
		}
		runtime.Gosched() // the goroutines that are ready add their messages first
		m.mu.Lock()
		frames, m.pending = m.pending, frames[:0]
		if m.mu.Unlock(); len(frames) > 0 && m.carrier.Send(frames) != nil {
			return
		}
		if cap(frames) > limits.Stream.MaximumBufferSize {
			frames = nil
		}
	}
}

func (m *mux) deliver(frames []byte, handlers *sync.WaitGroup) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(frames) > 0 {
		id, kind, payload, rest, ok := cutFrame(frames)
		switch l := m.lanes[id]; {
		case !ok, kind == frameData && l != nil && len(l.inbox) == maxUnread:
			return errBadFrame
		case kind == frameOpen && l == nil:
			var ctx context.Context
			l = m.newLane(id)
			ctx, l.cancel = context.WithCancel(m.life)
			handlers.Go(func() { l.serve(ctx, string(payload)) })
		case kind == frameOffer && m.carrier.caller != nil:
			m.last = max(m.last, firstAcceptedID)
			m.carrier.caller.offered.Store(m)
		case l == nil: // this side has closed it
		case kind == frameData:
			l.inbox <- payload
		default:
			l.remove()
		}
		frames = rest
	}
	return nil
}

func cutFrame(data []byte) (id uint64, kind byte, payload, rest []byte, ok bool) {
	id, n := binary.Uvarint(data)
	if n <= 0 || n == len(data) {
		return 0, 0, nil, nil, false
	}
	kind, data = data[n], data[n+1:]
	size, n := binary.Uvarint(data)
	if n <= 0 || size > uint64(len(data)-n) {
		return 0, 0, nil, nil, false
	}
	data = data[n:]
	return id, kind, data[:size:size], data[size:], true
}

// append, newLane and remove need mux.mu.
func (m *mux) append(id uint64, kind byte, payload []byte) {
	m.pending = append(binary.AppendUvarint(append(binary.AppendUvarint(m.pending, id), kind), uint64(len(payload))), payload...)
}

func (m *mux) newLane(id uint64) *lane {
	m.lanes[id] = &lane{mux: m, id: id, inbox: make(chan []byte, maxUnread)}
	return m.lanes[id]
}

func (l *lane) remove() {
	delete(l.mux.lanes, l.id)
	if close(l.inbox); l.cancel != nil {
		l.cancel()
	}
}

func (m *mux) flush() {
	background.Wake(m.wake)
}

func (l *lane) serve(ctx context.Context, method string) {
	defer l.close()
	defer func() { _ = recover() }() // fail the stream, not the node
	found, _ := l.mux.endpoint.handlers.Load(method)
	if handle, ok := found.(StreamHandler); ok {
		_ = handle(ctx, &Stream{lane: l}) // it ends with the stream
	}
}

func (l *lane) send(message []byte, urgent bool) error {
	m := l.mux
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.lanes[l.id] != l {
		return errStreamClosed
	}
	if m.append(l.id, frameData, message); urgent {
		m.flush()
	} else if !m.timing {
		m.timing = true
		m.delayed.Reset(maxPostDelay)
	}
	return nil
}

func (l *lane) receive(interrupt <-chan struct{}) ([]byte, error) {
	select {
	case message, open := <-l.inbox:
		if !open {
			return nil, errStreamClosed
		}
		return message, nil
	case <-interrupt:
		return nil, errInterrupted
	}
}

func (l *lane) close() {
	m := l.mux
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.lanes[l.id] == l {
		l.remove()
		m.append(l.id, frameClose, nil)
		m.flush()
	}
}
