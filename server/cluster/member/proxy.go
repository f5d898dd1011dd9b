package member

import (
	"context"
	"io"
	"sync"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/internal/clock"
	"datapunk/internal/maputil"
)

// The link of a session that is proxied to the leader may be idle for hours. Neither end would notice that the other is
// partitioned or paused, so each closes the link based on the Raft status of its peer.

// goneAfter is the number of election timeouts without contact after which a node's sessions are closed.
const goneAfter = 3

// watched is the set of links to close when their peer is gone.
type watched struct {
	mu    sync.Mutex
	links map[io.Closer]func(*consensus.Status) bool
}

// add registers a link, which is closed once gone returns true. remove unregisters it.
func (w *watched) add(c io.Closer, gone func(*consensus.Status) bool) (remove func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maputil.Put(&w.links, c, gone)
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.links, c)
	}
}

func (m *Member) watch() {
	defer m.idle.close(func(uint64) bool { return false })
	for w := &m.watched; clock.Sleep(m.life, m.Clock, m.Election/4) == nil; {
		s := m.group.Status()
		m.idle.close(func(id uint64) bool {
			p, known := s.Peers[consensus.ID(id)]
			return known && p.Silent < m.Election
		})
		w.mu.Lock()
		for c, gone := range w.links {
			if gone(&s) {
				c.Close()
				delete(w.links, c)
			}
		}
		w.mu.Unlock()
	}
}

// ProxyLink is the link of a proxied session.
type ProxyLink struct {
	*link.Conn
	forget func()
}

// Close closes the link, which ends the remote session.
func (c *ProxyLink) Close() error {
	c.forget()
	return c.Conn.Close()
}

type canceller struct{ cancel func() }

func (c *canceller) Close() error {
	c.cancel()
	return nil
}

// DialLeaderSession opens a link for proxying a session to the leader. It returns nil if no other node is known to lead.
func (m *Member) DialLeaderSession(ctx context.Context) (*ProxyLink, error) {
	then := m.group.Status()
	if then.Leader == 0 || then.Leader == m.self {
		return nil, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer m.watched.add(&canceller{cancel}, func(s *consensus.Status) bool { return s.Leader != then.Leader })()
	c, err := m.dial(ctx, uint64(then.Leader), link.Session)
	if err != nil {
		return nil, err
	}
	heard, deposed := m.Clock.Now(), false
	return &ProxyLink{c, m.watched.add(c, func(s *consensus.Status) bool {
		if deposed { // a leader that hands over has had time to send its final messages
			return true
		}
		if deposed = s.Term != then.Term && s.Leader != 0; s.Leader == then.Leader {
			heard = m.Clock.Now()
		}
		return m.Clock.Now().Sub(heard) > goneAfter*m.Election
	})}, nil
}

// UntilIsolated returns a context for a short exchange with another node. It ends after Patience, or earlier if the exchange is slow
// while this node has heard no leader for an election timeout.
func (m *Member) UntilIsolated(ctx context.Context) (_ context.Context, cancel func()) {
	ctx, end := context.WithTimeout(ctx, m.Patience())
	began := m.Clock.Now()
	remove := m.watched.add(&canceller{end}, func(s *consensus.Status) bool {
		return (s.Leader == 0 || s.LeaderSilent > m.Election) && m.Clock.Now().Sub(began) > m.Election/2
	})
	return ctx, func() { remove(); end() }
}

// HasLeader reports whether this node knows of a leader.
func (m *Member) HasLeader() bool { return m.group.Status().Leader != 0 }

// HasOtherLeader reports whether another node is known to lead.
func (m *Member) HasOtherLeader() bool {
	leader := m.group.Status().Leader
	return leader != 0 && leader != m.self
}
