package member

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"sync"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
)

// The leader asks other nodes for shares of a query. What is asked and answered is the sessions' business.

// mostOrder is how long the order for a share may be. A longer one is done by the leader itself.
const mostOrder = 16 << 20

// Helpers are the other nodes that could do a share now, if this one leads. They have its version, since the rows travel as
// they lie in memory.
func (m *Member) Helpers() (ids []uint64) {
	s, alive := m.group.Status(), m.gossip.Alive()
	for _, x := range s.Roster.Members {
		p, known := s.Peers[x.ID]
		facts := alive[uint64(x.ID)]
		if known && !x.Drained && !p.Filling && p.Silent < m.Election/2 && p.Applied > 0 && p.Applied+farBehind > s.Committed && facts.Version == m.Version && facts.Trouble == "" {
			ids = append(ids, uint64(x.ID))
		}
	}
	return ids
}

// Share sends a node an order, and waits until its answer begins. That ends with the context, or when the node falls silent.
// Who has read all of it calls done, so that the link can take another order.
func (m *Member) Share(ctx context.Context, to uint64, order []byte) (answer *bufio.Reader, done func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, m.watched.add(&canceller{cancel}, func(s *consensus.Status) bool {
		p, known := s.Peers[consensus.ID(to)]
		return !known || p.Silent > m.Election
	}))
	frame := append(binary.BigEndian.AppendUint32(nil, uint32(len(order))), order...)
	for {
		l, used := m.idle.take(to)
		if !used {
			if l.conn, err = m.dial(ctx, to, link.Share); err != nil {
				return nil, nil, err
			}
			l.answers = bufio.NewReaderSize(l.conn, 64<<10)
		}
		spare := context.AfterFunc(ctx, func() { l.conn.Close() })
		if _, err = l.conn.Write(frame); err == nil {
			_, err = l.answers.Peek(1)
		}
		if err == nil {
			return l.answers, func() {
				if spare() {
					m.idle.put(to, l)
				}
			}, nil
		}
		if !used || ctx.Err() != nil { // else the other node has closed the link while it was idle
			return nil, nil, err
		}
	}
}

// shareLink is the leader's end of a link for shares.
type shareLink struct {
	conn    *link.Conn
	answers *bufio.Reader
}

// idleLinks wait for the next order, since to make one takes as long as a small share.
type idleLinks struct {
	mu sync.Mutex
	to map[uint64][]shareLink
}

// mostIdle is how many are kept for one node.
const mostIdle = 4

func (p *idleLinks) take(to uint64) (l shareLink, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.to[to]); n > 0 {
		l, p.to[to] = p.to[to][n-1], p.to[to][:n-1]
	}
	return l, l.conn != nil
}

func (p *idleLinks) put(to uint64, l shareLink) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.to[to]) >= mostIdle {
		l.conn.Close()
		return
	}
	if p.to == nil {
		p.to = map[uint64][]shareLink{}
	}
	p.to[to] = append(p.to[to], l)
}

// close closes those to the nodes that are not wanted.
func (p *idleLinks) close(wanted func(id uint64) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, list := range p.to {
		if !wanted(id) {
			for _, l := range list {
				l.conn.Close()
			}
			delete(p.to, id)
		}
	}
}

// doShares answers one order after another, until the leader closes the link or goes.
func (m *Member) doShares(c *link.Conn) {
	term := m.group.Status().Term
	defer m.watched.add(c, func(s *consensus.Status) bool { return s.Term != term || s.Leader == 0 })()
	ctx, cancel := context.WithCancel(m.life)
	context.AfterFunc(ctx, func() { c.Close() })
	var working sync.WaitGroup
	defer working.Wait()
	defer cancel()
	for {
		var size uint32
		if binary.Read(c, binary.BigEndian, &size) != nil || size > mostOrder {
			return
		}
		order := make([]byte, size)
		if _, err := io.ReadFull(c, order); err != nil {
			return
		}
		working.Wait()
		working.Go(func() { m.Host.Share(ctx, order, c) })
	}
}
