package core

import (
	"errors"
	"fmt"
	"time"
)

// handOver is the passing of the lead to another voter. New records wait while it lasts.
type handOver struct {
	to      ID // 0 until the best is known
	named   bool
	ordered bool // the other was told to take over
	until   time.Duration
	done    func(error)
}

// HandOver makes another voter the leader: a given one, or for 0 the best. done is called once, from within a call of the core.
func (c *Core) HandOver(now time.Duration, to ID, done func(error)) {
	c.advance(now)
	switch m := c.lineup.find(to); {
	case c.tenure == nil:
		done(ErrNotLeader)
	case to == c.self:
		done(nil)
	case to != 0 && (m == nil || !m.Voter || m.Drained):
		done(fmt.Errorf("member %d is no voter, or is drained", to))
	case to != 0 && c.tenure.peer(to).missed > ticks/2:
		done(fmt.Errorf("member %d does not answer", to))
	case len(c.lineup.voters()) == 1:
		done(errNoSuccessor)
	case c.handOver != nil && (to == 0 || to == c.handOver.to):
		h, first := c.handOver, c.handOver.done
		h.done = func(err error) { first(err); done(err) }
	case c.handOver != nil:
		done(errors.New("another hand-over is under way"))
	default:
		c.beginHandOver(to, done)
		c.settle()
	}
}

var errNoSuccessor = errors.New("no other voter can take over")

func (c *Core) beginHandOver(to ID, done func(error)) {
	t := c.tenure
	c.handOver = &handOver{to: to, named: to != 0, until: c.now + 2*c.o.Election, done: done}
	for !t.Over && len(t.waiting) > 0 && c.post() {
	}
}

// workOnHandOver gives the order once the whole log is committed and the other has it, or gives up.
func (c *Core) workOnHandOver() bool {
	h, t, last := c.handOver, c.tenure, c.log.last()
	if h == nil {
		return false
	}
	if !h.ordered && !h.named {
		h.to = c.successor()
	}
	switch p := t.peer(h.to); {
	case p == nil && !h.ordered && t.age > ticks/2:
		c.endHandOver(errNoSuccessor)
	case c.now >= h.until:
		t.calmUntil = c.now + 5*c.o.Election
		c.o.Host.Log("member %d did not take over", h.to)
		c.endHandOver(fmt.Errorf("member %d did not take over in time", h.to))
		if h.ordered {
			c.raft.TransferLeader(uint64(c.self)) // ends the transfer
			_ = c.raft.Propose(nil)               // the entry at the fence
		}
	case p != nil && !h.ordered && p.match == last && c.log.state.Commit == last:
		h.ordered, h.until = true, c.now+c.o.Election
		t.fence, t.Lease = last+1, 0 // K4
		c.o.Host.Log("member %d hands over to member %d", c.self, h.to)
		c.tellCommit(p)
		c.raft.TransferLeader(uint64(h.to))
	default:
		return false
	}
	return true
}

// watchHandOver ends a hand-over after the tenure, when it is known who leads.
func (c *Core) watchHandOver() {
	switch h := c.handOver; {
	case h == nil || c.tenure != nil:
	case !h.ordered:
		c.endHandOver(ErrNotLeader)
	case c.leader == h.to || c.leader != 0 && !h.named:
		c.endHandOver(nil)
	case c.leader != 0 || c.now >= h.until+c.o.Election:
		c.endHandOver(fmt.Errorf("member %d did not take over, and %w", h.to, ErrNotLeader))
	}
}

func (c *Core) endHandOver(err error) {
	if h := c.handOver; h != nil {
		c.handOver = nil
		h.done(err)
	}
}
