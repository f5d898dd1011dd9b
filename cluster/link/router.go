package link

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/sliceutil"
)

const (
	// steadyProbes is how many probes in a row a direct path has to answer before it is used again. They take three election
	// timeouts, so that a flapping link stays out of use.
	steadyProbes = 12
	// maxRelaysTried limits the relays that are probed at once. A peer that is down is searched for until it returns.
	maxRelaysTried = 3
)

// RouterOptions configure a Router.
type RouterOptions struct {
	Self  uint64
	Clock clock.Clock
	// Election is Raft's election timeout. A broken path is replaced within about that time.
	Election time.Duration
	End      func() *End
	// Members returns the IDs of all members, and Address where one listens, or "" if it is no member.
	Members func() []uint64
	Address func(id uint64) string
	Log     func(format string, args ...any)
}

// Router keeps the members connected during a partial partition (decision 109). It probes the path to each peer. If that falls silent
// while a third member reaches the peer, it closes the path's links and relays new ones through that member. The users of links see
// only a broken connection, and dial again.
//
// Each node routes the links that it dials, so the two directions of a pair are independent.
type Router struct {
	RouterOptions
	root    context.Context // of the paths; it never ends
	running sync.WaitGroup

	mu       sync.Mutex
	paths    map[uint64][]*path // by peer; the first takes new links
	accepted map[origin]map[*Conn]uint64
	accepts  uint64 // numbers the accepted links
}

// path is a way to a peer. It is probed as long as it takes new links or has some.
type path struct {
	peer, via uint64 // via is the relay, or 0 for the direct path
	life      context.Context
	end       func()
	links     map[*Conn]bool
	// doubted is set when a dial fails or is slow. A firewall may refuse new connections while it passes that of the probe.
	doubted  atomic.Bool
	searches int // made so far by the path's watcher
}

// NewRouter returns a Router that dials directly until Run is called.
func NewRouter(ctx context.Context, o RouterOptions) *Router {
	return &Router{RouterOptions: o, root: context.WithoutCancel(ctx), paths: map[uint64][]*path{}, accepted: map[origin]map[*Conn]uint64{}}
}

func (r *Router) newPath(peer, via uint64) *path {
	p := &path{peer: peer, via: via, links: map[*Conn]bool{}}
	p.life, p.end = context.WithCancel(r.root)
	return p
}

// current returns the path that takes new links to a peer.
func (r *Router) current(peer uint64) *path {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.paths[peer] == nil {
		r.paths[peer] = []*path{r.newPath(peer, 0)}
	}
	return r.paths[peer][0]
}

// Relayed returns the members that this node reaches only through another, in order.
func (r *Router) Relayed() []uint64 {
	return sliceutil.Filter(r.Members(), func(id uint64) bool { return r.current(id).via != 0 })
}

// Dial is End.Dial on the current path to a member. If that path is given up meanwhile, it takes the next.
func (r *Router) Dial(ctx context.Context, address string, peer uint64, purpose Purpose) (*Conn, error) {
	for {
		p := r.current(peer)
		attempt, cancel := context.WithCancel(ctx)
		stop := context.AfterFunc(p.life, cancel)
		slow := time.AfterFunc(r.Election/2, func() { p.doubted.Store(true) })
		c, err := r.dialVia(attempt, p.via, address, peer, purpose)
		if slow.Stop(); err != nil && ctx.Err() == nil {
			p.doubted.Store(true)
		}
		stop()
		cancel()
		if err == nil && r.register(p, c) || err != nil && (p.life.Err() == nil || ctx.Err() != nil) {
			return c, err
		}
	}
}

// register adds a link to its path. If that is no longer the current one, it closes the link and returns false.
func (r *Router) register(p *path, c *Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.paths[p.peer][0] != p {
		c.NetConn().Close()
		return false
	}
	p.links[c] = true
	c.forget = new(func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(p.links, c)
	})
	return true
}

// Run probes the paths to all members until the context ends.
func (r *Router) Run(ctx context.Context) {
	defer r.running.Wait()
	for watched := map[uint64]bool{r.Self: true}; r.pause(ctx); {
		for _, id := range r.Members() {
			if !watched[id] {
				watched[id] = true
				r.running.Go(func() { r.watch(ctx, r.current(id), nil) })
			}
		}
	}
}

// pause waits for the time between two probes. It returns false if the context ends.
func (r *Router) pause(ctx context.Context) bool {
	return clock.Sleep(ctx, r.Clock, r.Election/4) == nil
}

// watch probes a path until it is given up or its peer is removed. probe is a link for Probe on that path, or nil.
func (r *Router) watch(ctx context.Context, p *path, probe *Conn) {
	for p.life.Err() == nil && r.Address(p.peer) != "" {
		if probe == nil {
			probe = r.connect(ctx, p.via, p.peer, r.Election/2)
		}
		if probe != nil {
			p.doubted.Store(false)
			doubted := false
			for !doubted && r.ping(ctx, probe) && !r.retire(p, false) && r.pause(ctx) {
				doubted = p.doubted.Load() && r.current(p.peer) == p
			}
			if probe.Close(); doubted { // see whether a new connection works
				probe = nil
				continue
			}
		}
		if probe = nil; ctx.Err() == nil && p.life.Err() == nil {
			probe = r.recover(ctx, p)
		}
		if !r.pause(ctx) {
			break
		}
	}
	if probe != nil {
		probe.Close()
	}
}

// recover handles a path that has not answered. It returns a new probe if the path works after all. The path is given up only if
// it stays silent after another has answered, so a peer that is slow, paused or down keeps its links.
func (r *Router) recover(ctx context.Context, p *path) *Conn {
	var other *Conn
	if r.current(p.peer) == p {
		if other = r.search(ctx, p); other == nil {
			return nil
		}
	}
	probe := r.connect(ctx, p.via, p.peer, r.Election/2)
	if probe == nil && other != nil && r.replace(ctx, p, other) {
		other = nil
	}
	if other != nil {
		other.Close()
	}
	if probe == nil {
		r.retire(p, true)
	}
	return probe
}

// search returns a probe on the first other path to the same peer that answers, or nil.
func (r *Router) search(ctx context.Context, broken *path) (found *Conn) {
	relays := slices.DeleteFunc(r.Members(), func(id uint64) bool { return id == r.Self || id == broken.peer || id == broken.via })
	if broken.searches++; len(relays) > 0 { // all members get their turn
		first := broken.searches % len(relays)
		relays = slices.Concat(relays[first:], relays[:first])
	}
	if relays = relays[:min(len(relays), maxRelaysTried)]; broken.via != 0 {
		relays = append(relays, 0)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	probes := make(chan *Conn)
	for _, via := range relays {
		r.running.Go(func() { probes <- r.connect(ctx, via, broken.peer, r.Election) })
	}
	for range relays {
		if c := <-probes; c != nil && found == nil {
			found = c
			cancel()
		} else if c != nil {
			c.Close()
		}
	}
	return found
}

// restore returns to the direct path once that is steady, unless the relayed one is replaced first.
func (r *Router) restore(ctx context.Context, relayed *path) {
	for r.pause(ctx) && r.current(relayed.peer) == relayed && r.Address(relayed.peer) != "" {
		probe, answers := r.connect(ctx, 0, relayed.peer, r.Election), 0
		if probe == nil {
			continue
		}
		for answers < steadyProbes && r.pause(ctx) && r.ping(ctx, probe) {
			answers++
		}
		if answers < steadyProbes || !r.replace(ctx, relayed, probe) {
			probe.Close()
		}
	}
}

// replace makes the path of a probe the current one in place of old, and takes over the probe. It returns false if old is not current.
func (r *Router) replace(ctx context.Context, old *path, probe *Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.paths[old.peer][0] != old {
		return false
	}
	p := r.newPath(old.peer, probe.via)
	r.paths[p.peer] = slices.Insert(r.paths[p.peer], 0, p)
	for c := range old.links {
		if c.superseded.Store(true); c.Purpose == Log || c.Purpose == Group { // Raft dials again and loses nothing
			c.NetConn().Close()
		}
	}
	r.running.Go(func() { r.watch(ctx, p, probe) })
	if p.via == 0 {
		r.Log("node %d is reached directly again", p.peer)
	} else {
		r.Log("node %d does not answer directly, and is reached through node %d", p.peer, p.via)
		r.running.Go(func() { r.restore(ctx, p) })
	}
	return true
}

// retire gives up a path that is not current, if it is broken or has no links left. It reports whether it did.
func (r *Router) retire(p *path, broken bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.paths[p.peer][0] == p || !broken && len(p.links) > 0 {
		return false
	}
	r.paths[p.peer] = slices.DeleteFunc(r.paths[p.peer], func(other *path) bool { return other == p })
	p.end()
	for c := range p.links {
		c.NetConn().Close()
	}
	return true
}
