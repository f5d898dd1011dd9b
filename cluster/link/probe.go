package link

import (
	"context"
	"slices"
	"time"

	"datapunk/internal/sliceutil"
)

// On a link for Probe the accepting node speaks first, with an empty message, and answers each ping with another. A ping lists the
// relays of the dialer's paths to that node as JSON, the current one first, with 0 for the direct path. The dialer cannot close links
// across a broken path, so the accepting node closes those of any path that is not listed. That releases their locks.

// probeIdleElections is after how many election timeouts without a ping a link for Probe is closed.
const probeIdleElections = 10

// origin is the path on which a link has arrived.
type origin struct{ peer, via uint64 }

// connect returns a link for Probe on a path, or nil if the peer does not answer there in time.
func (r *Router) connect(ctx context.Context, via, peer uint64, timeout time.Duration) *Conn {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := r.dialVia(ctx, via, r.Address(peer), peer, Probe)
	if err != nil {
		return nil
	}
	stop := context.AfterFunc(ctx, func() { c.Close() })
	if _, err := Read(c); !stop() || err != nil {
		c.Close()
		return nil
	}
	return c
}

// ping reports whether the peer answers within half an election timeout.
func (r *Router) ping(ctx context.Context, probe *Conn) bool {
	ctx, cancel := context.WithTimeout(ctx, r.Election/2)
	defer cancel()
	defer context.AfterFunc(ctx, func() { probe.Close() })()
	var relays []uint64
	r.mu.Lock()
	relays = sliceutil.Map(r.paths[probe.Peer], func(p *path) uint64 { return p.via })
	r.mu.Unlock()
	if Send(probe, relays) != nil {
		return false
	}
	_, err := Read(probe)
	return err == nil
}

// ServeProbe answers the pings on a link for Probe until it ends.
func (r *Router) ServeProbe(c *Conn) {
	for {
		r.mu.Lock()
		known := r.accepts // the next ping follows this answer, so it knows the paths of these links
		r.mu.Unlock()
		var relays []uint64
		_ = c.SetDeadline(r.Clock.Now().Add(probeIdleElections * r.Election))
		if Write(c, nil) != nil || Receive(c, &relays) != nil || len(relays) == 0 {
			return
		}
		r.follow(c.Peer, relays, known)
	}
}

// follow applies a peer's list of paths to the links from it that are numbered below known.
func (r *Router) follow(peer uint64, relays []uint64, known uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for from, links := range r.accepted {
		if from.peer != peer || from.via == relays[0] {
			continue
		}
		for c, number := range links {
			if number >= known {
				continue
			}
			if c.superseded.Store(true); !slices.Contains(relays, from.via) {
				c.Close()
			}
		}
	}
}

// Track closes an accepted link if its dialer gives up the path, until stop is called.
func (r *Router) Track(c *Conn) (stop func()) {
	if c.Purpose == Probe || c.Purpose == Relay || c.Purpose == Relayed || c.Purpose == Join || c.Purpose == Keys { // not dialed on a path
		return func() {}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	from := origin{c.Peer, c.via}
	if r.accepted[from] == nil {
		r.accepted[from] = map[*Conn]uint64{}
	}
	r.accepted[from][c] = r.accepts
	r.accepts++
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if delete(r.accepted[from], c); len(r.accepted[from]) == 0 {
			delete(r.accepted, from)
		}
	}
}
