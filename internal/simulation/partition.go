package simulation

import (
	"context"
	"net"
	"sync"
)

// Host is a machine on the in-memory network, whose connections to another can be cut. It implements network.Network within Run.
type Host struct {
	mu    sync.Mutex
	lines map[*Host]*line
}

// hosts maps the address of a listener to its Host.
var hosts sync.Map

// line carries the connections that one host has dialed to another.
type line struct {
	healed chan struct{} // nil unless it is cut
	conns  []*conn
}

// Listen implements network.Network.
func (h *Host) Listen(address string) (net.Listener, error) {
	l, err := current.Listen(address)
	if err == nil {
		hosts.Store(l.Addr().String(), h)
	}
	return l, err
}

// lineTo needs h.mu.
func (h *Host) lineTo(to *Host) *line {
	if h.lines == nil {
		h.lines = map[*Host]*line{}
	}
	if h.lines[to] == nil {
		h.lines[to] = new(line)
	}
	return h.lines[to]
}

// Dial implements network.Network. It waits while the line is cut.
func (h *Host) Dial(ctx context.Context, address string) (net.Conn, error) {
	found, _ := hosts.Load(address)
	to, _ := found.(*Host)
	h.mu.Lock()
	l := h.lineTo(to)
	for l.healed != nil {
		healed := l.healed
		h.mu.Unlock()
		select {
		case <-healed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		h.mu.Lock()
	}
	defer h.mu.Unlock()
	c, err := current.Dial(ctx, address)
	if err == nil {
		l.conns = append(l.conns, c.(*conn))
	}
	return c, err
}

// Cut silences the connections that h dials to another host, as a firewall that drops their packets does. What either end has sent
// or closed meanwhile arrives after heal. A link that loses packets in one direction needs both cuts, since TCP acknowledges them.
func (h *Host) Cut(to *Host) (heal func()) {
	set := func(healed chan struct{}) {
		h.mu.Lock()
		defer h.mu.Unlock()
		l := h.lineTo(to)
		l.healed = healed
		for _, c := range l.conns {
			c.in.update(func() { c.in.cut = healed != nil })
			c.out.update(func() { c.out.cut = healed != nil })
		}
	}
	healed := make(chan struct{})
	set(healed)
	return sync.OnceFunc(func() {
		set(nil)
		close(healed)
	})
}
