package rpc

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/internal/clock"

	"storj.io/drpc/drpcconn"
)

const (
	ping Method[None, None] = "ping"
	// pingsPerSilence is how often a peer is probed within Options.Silence.
	pingsPerSilence = 6
	// maxIdle limits the pooled connections for each peer and method. A DRPC connection carries one call at a time.
	maxIdle = 64
)

// peer is another node for as long as it answers.
type peer struct {
	id   uint64
	life context.Context
	// dialed is the multiplexed connection that this node has made, and offered the peer's if this node should use that instead.
	dialed, offered atomic.Pointer[mux]

	mu   sync.Mutex
	idle map[string][]*Stream // by method; "" has the connections for unary calls
}

// peer returns a node's state, or nil after Close. Otherwise the caller has to call e.running.Done.
func (e *Endpoint) peer(id uint64) *peer {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.life.Err() != nil {
		return nil
	}
	e.running.Add(1)
	if p := e.peers[id]; p != nil && p.life.Err() == nil {
		return p
	}
	life, end := context.WithCancel(e.life)
	p := &peer{id: id, life: life, idle: map[string][]*Stream{}}
	e.peers[id] = p
	e.running.Go(func() {
		defer end()
		for e.answers(id) {
			p.closeSuperseded()
		}
	})
	return p
}

// answers reports whether a peer answers a ping within Options.Silence.
func (e *Endpoint) answers(id uint64) bool {
	ctx, cancel := context.WithTimeout(e.life, e.Silence)
	defer cancel()
	for clock.Sleep(ctx, e.Clock, e.Silence/pingsPerSilence) == nil {
		if _, err := ping.Call(ctx, e, id, None{}); err == nil {
			return true
		}
	}
	return false
}

// connect returns a pooled connection, or a new one.
func (e *Endpoint) connect(ctx context.Context, node uint64, method string) (*Stream, error) {
	p := e.peer(node)
	if p == nil {
		return nil, net.ErrClosed
	}
	defer e.running.Done()
	for s := p.take(method); s != nil; s = p.take(method) {
		select {
		case <-s.conn.Closed():
			s.Close()
		default:
			return s, nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, e.Silence)
	defer cancel()
	raw, err := e.Dial(ctx, node)
	if err != nil {
		return nil, err
	}
	return &Stream{peer: p, method: method, raw: raw, conn: drpcconn.NewWithOptions(raw, drpcconn.Options{Manager: limits}),
		unwatch: context.AfterFunc(p.life, func() { raw.Close() })}, nil
}

// closeSuperseded closes the pooled streams whose connections should not be reused.
func (p *peer) closeSuperseded() {
	var old []*Stream
	p.mu.Lock()
	for method, list := range p.idle {
		p.idle[method] = slices.DeleteFunc(list, func(s *Stream) bool {
			superseded := s.superseded()
			if superseded {
				old = append(old, s)
			}
			return superseded
		})
	}
	p.mu.Unlock()
	for _, s := range old {
		s.Close()
	}
}

func (p *peer) take(method string) (s *Stream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if list := p.idle[method]; len(list) > 0 {
		s, p.idle[method] = list[len(list)-1], list[:len(list)-1]
	}
	return s
}

func (p *peer) put(s *Stream) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle[s.method]) >= maxIdle || s.superseded() {
		return false
	}
	p.idle[s.method] = append(p.idle[s.method], s)
	return true
}
