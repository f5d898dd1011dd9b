package core

import (
	"math"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// fillPatience is for how many election timeouts the log is kept for a member that has its image and does not move.
const fillPatience = 60

// offerImage starts the image that raft asks for. One whose roster lacks the receiver is of no use: raft asks again after the next
// heartbeat, and by then more may be released.
func (c *Core) offerImage(r *pb.Message) {
	if c.tenure == nil {
		return
	}
	meta := r.Snapshot.Metadata
	p, index := c.tenure.peer(ID(r.GetTo())), meta.GetIndex()
	if p == nil {
		return
	}
	if p.filling = true; p.sending || c.now < p.nextImage || c.log.lineupAt(index).find(p.id) == nil {
		c.raft.ReportSnapshot(r.GetTo(), raft.SnapshotFailure)
		return
	}
	p.sending, p.image = true, index
	c.o.Host.Log("member %d gets an image as of entry %d", p.id, index)
	c.o.Host.SendImage(c.member(p.id), &Message{
		kind: kindImage, From: c.self, To: p.id, term: c.tenure.Term, index: index, logTerm: meta.GetTerm(), context: r.Snapshot.Data,
	})
}

// Sending tells whether an image that was asked for is still wanted.
func (c *Core) Sending(m *Message) bool {
	return c.tenure != nil && c.tenure.Term == m.term && c.tenure.peer(m.To) != nil
}

// ImageSent ends what Host.SendImage began.
func (c *Core) ImageSent(now time.Duration, m *Message, err error) {
	if c.advance(now); !c.Sending(m) {
		return
	}
	p, status := c.tenure.peer(m.To), raft.SnapshotFinish
	if p.sending, p.movedAt = false, c.now; err != nil {
		c.o.Host.Log("the image for member %d failed: %v", p.id, err)
		status, p.image, p.nextImage = raft.SnapshotFailure, 0, c.now+c.o.Election
	}
	c.raft.ReportSnapshot(uint64(p.id), status)
	c.settle()
}

func (c *Core) watchFilling(p *peer) {
	if p.filling && c.tenure.caughtUp(p) {
		p.filling, p.image = false, 0
	}
}

// heldForImages is the index after which members that are being filled need the log.
func (c *Core) heldForImages() uint64 {
	held := uint64(math.MaxUint64)
	for _, p := range c.tenure.peers {
		if p.sending || p.image != 0 && c.now-p.movedAt < fillPatience*c.o.Election {
			held = min(held, max(p.image, p.match))
		}
	}
	return held
}

// WantsImage tells whether the image that comes with a message should be received. If not, it is refused, or the log has its
// entry already: then it counts as sent, and the leader goes on from there.
func (c *Core) WantsImage(m *Message) (wanted, refused bool) {
	if c.err != nil || m.kind != kindImage || m.To != c.self || !c.lineup.Knows(m.From) || m.term < c.log.state.Term {
		return false, true
	}
	if at, err := decodeLineup(m.context); err != nil || at.find(c.self) == nil || m.logTerm == 0 {
		return false, true
	}
	return m.index > c.log.state.Commit && c.log.term(m.index) != m.logTerm, false
}

// ImageReceived says that an image that was wanted is kept durably. It is good even if its sender leads no more.
func (c *Core) ImageReceived(now time.Duration, m *Message) {
	at, err := decodeLineup(m.context)
	if c.advance(now); c.err != nil || err != nil {
		return
	}
	defer c.survive()
	r := &pb.Message{Type: pb.MsgSnap.Enum(), Snapshot: snapshot(m.index, m.logTerm, at)}
	if m.term >= c.log.state.Term {
		r.From, r.To, r.Term = new(uint64(m.From)), new(uint64(c.self)), new(m.term)
		c.promise()
		_ = c.raft.Step(r)
	} else if c.tenure == nil {
		c.stepAsLeader(m.From, r)
	}
	c.settle()
}

// beginAnew starts the log after an image.
func (c *Core) beginAnew(s *pb.Snapshot) {
	at, err := decodeLineup(s.Data)
	if err != nil {
		c.Stop(err)
		return
	}
	index, term := s.Metadata.GetIndex(), s.Metadata.GetTerm()
	c.log.rebase(index, term, at, true)
	c.readable, c.spent = index, 0
	w := c.batch()
	w.Base, w.Anew, w.Entries, w.bytes = baseOf(c.self, index, term, at), true, nil, 0
	c.o.Host.Log("an image as of entry %d was received", index)
	c.adopt(at)
}
