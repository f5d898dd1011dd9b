package member

import (
	"context"
	"maps"
	"sync"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/internal/condlock"
)

// avoidFor is the number of election timeouts for which a node gets no read-only sessions after it has failed to answer or to
// accept one.
const avoidFor = 5

// balancer estimates the sessions of the nodes in this region. Gossip is seconds late, which would send a burst of connections
// to one node. So it asks the nodes while connections arrive, and counts its own choices in between.
type balancer struct {
	mu     condlock.Mutex
	polled time.Time
	nodes  map[consensus.ID]*nodeLoad
}

type nodeLoad struct {
	available  bool
	sessions   int // includes those that are opening
	opening    int
	avoidUntil time.Time
}

// TakesReaders reports whether this node is fit for balanced sessions, apart from its lag.
func (m *Member) TakesReaders() bool {
	self, known := find(m.group.Status().Roster, m.self)
	return known && !self.Drained && m.State() != Opening && m.facts().Trouble == ""
}

// load returns the number of sessions, or nil if this node should get no more.
func (m *Member) load(ctx context.Context) *int {
	if !m.TakesReaders() || m.Fresh(ctx, m.Election) != nil {
		return nil
	}
	return new(m.Host.Sessions())
}

// LeastLoaded chooses the node for a read-only session: this one, unless a healthy one in its region has fewer sessions.
// The caller reports by done that the attempt is over, and whether the node was at fault.
func (m *Member) LeastLoaded(ctx context.Context) (id uint64, done func(failed bool)) {
	b := &m.balancer
	b.mu.Lock()
	defer b.mu.Unlock()
	if m.Clock.Now().Sub(b.polled) > m.Election/4 {
		m.pollLoads(ctx)
		b.polled = m.Clock.Now()
	}
	var best *nodeLoad
	for other, n := range b.nodes { // in random order, so that nodes break ties differently
		if n.available && (best == nil || n.sessions < best.sessions || n.sessions == best.sessions && other == m.self) {
			id, best = uint64(other), n
		}
	}
	if best == nil {
		return m.ID(), func(bool) {}
	}
	best.sessions++
	best.opening++
	return id, func(failed bool) {
		b.mu.Lock()
		defer b.mu.Unlock()
		if best.opening--; failed {
			m.avoid(best)
		}
	}
}

func (m *Member) avoid(n *nodeLoad) {
	n.available, n.avoidUntil = false, m.Clock.Now().Add(avoidFor*m.Election)
}

// pollLoads asks the nodes of this region and version. The balancer's mutex is held.
func (m *Member) pollLoads(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, m.Election/2)
	defer cancel()
	b, roster, alive := &m.balancer, m.group.Status().Roster, m.gossip.Alive()
	if b.nodes == nil {
		b.nodes = map[consensus.ID]*nodeLoad{}
	}
	maps.DeleteFunc(b.nodes, func(id consensus.ID, _ *nodeLoad) bool { return !roster.Knows(id) })
	var calls sync.WaitGroup
	for _, x := range roster.Members {
		if b.nodes[x.ID] == nil {
			b.nodes[x.ID] = &nodeLoad{}
		}
		n, facts := b.nodes[x.ID], alive[uint64(x.ID)]
		if n.available = false; facts.Version != m.Version || facts.Region != m.Region || m.Clock.Now().Before(n.avoidUntil) {
			continue
		}
		calls.Go(func() {
			if r, err := m.askOne(ctx, x, request{Do: doLoad}); err != nil || ctx.Err() != nil {
				m.avoid(n)
			} else if r.Load != nil {
				n.available, n.sessions = true, *r.Load+n.opening
			}
		})
	}
	calls.Wait()
}

// DialSession opens a link for proxying a read-only session to another node. It survives a change of leader.
func (m *Member) DialSession(ctx context.Context, id uint64) (*ProxyLink, error) {
	c, err := m.dial(ctx, id, link.Session)
	if err != nil {
		return nil, err
	}
	return &ProxyLink{c, m.CloseWithPeer(c)}, nil
}

// CloseWithPeer closes a link once gossip has lost the other node for some time. Followers exchange no Raft messages by which
// they could detect that.
func (m *Member) CloseWithPeer(c *link.Conn) (stop func()) {
	heard := m.Clock.Now()
	return m.watched.add(&canceller{func() { c.Close() }}, func(*consensus.Status) bool {
		if _, alive := m.gossip.Of(c.Peer); alive {
			heard = m.Clock.Now()
		}
		return m.Clock.Now().Sub(heard) > goneAfter*m.Election
	})
}
