package member

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"sync"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/internal/maputil"
)

// The leader sends fragments of a distributed query to other nodes. This file only transports them; package distsql defines the
// requests and responses.

// maxFragmentRequest is the maximum size of a fragment request. The leader runs a larger one itself.
const maxFragmentRequest = 16 << 20

// Helpers returns the other nodes that could run a fragment now, if this node leads. They must have its version, since rows are
// sent in their in-memory layout.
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

// Share sends a fragment request to a node, and waits for the start of the response. That is cut off when the context ends or
// the node stops responding. After reading all of it, the caller calls done so that the link can be reused.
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
		if !used || ctx.Err() != nil { // otherwise the other node closed the idle link, so retry
			return nil, nil, err
		}
	}
}

// shareLink is the leader's end of a link for fragments.
type shareLink struct {
	conn    *link.Conn
	answers *bufio.Reader
}

// idleLinks is a pool of links for fragments, since opening one takes as long as running a small fragment.
type idleLinks struct {
	mu sync.Mutex
	to map[uint64][]shareLink
}

// maxIdleLinks limits the idle links to one node.
const maxIdleLinks = 4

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
	if len(p.to[to]) >= maxIdleLinks {
		l.conn.Close()
		return
	}
	maputil.Put(&p.to, to, append(p.to[to], l))
}

// close closes the idle links to nodes for which wanted is false.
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

// serveFragments serves fragment requests in turn, until the leader closes the link or is gone.
func (m *Member) serveFragments(c *link.Conn) {
	term := m.group.Status().Term
	defer m.watched.add(c, func(s *consensus.Status) bool { return s.Term != term || s.Leader == 0 })()
	ctx, cancel := context.WithCancel(m.life)
	context.AfterFunc(ctx, func() { c.Close() })
	var working sync.WaitGroup
	defer working.Wait()
	defer cancel()
	for {
		var size uint32
		if binary.Read(c, binary.BigEndian, &size) != nil || size > maxFragmentRequest {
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
