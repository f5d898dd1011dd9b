package member

import (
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

// Share sends a node an order, and gives its answer. That ends with the context, or when the node falls silent.
func (m *Member) Share(ctx context.Context, to uint64, order []byte) (io.Reader, error) {
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, m.watched.add(&canceller{cancel}, func(s *consensus.Status) bool {
		p, known := s.Peers[consensus.ID(to)]
		return !known || p.Silent > m.Election
	}))
	c, err := m.dial(ctx, to, link.Share)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { c.Close() })
	_, err = c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(order))), order...))
	return c, err
}

// doShare answers an order, unless the leader goes first.
func (m *Member) doShare(c *link.Conn) {
	term := m.group.Status().Term
	defer m.watched.add(c, func(s *consensus.Status) bool { return s.Term != term || s.Leader == 0 })()
	var size uint32
	if binary.Read(c, binary.BigEndian, &size) != nil || size > mostOrder {
		return
	}
	order := make([]byte, size)
	if _, err := io.ReadFull(c, order); err != nil {
		return
	}
	ctx, cancel := context.WithCancel(m.life)
	var listening sync.WaitGroup
	defer listening.Wait()
	defer cancel()
	listening.Go(func() {
		_, _ = c.Read(make([]byte, 1)) // nothing more comes but the end
		cancel()
	})
	context.AfterFunc(ctx, func() { c.Close() })
	m.Host.Share(ctx, order, c)
}
