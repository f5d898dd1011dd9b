package core

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Action is what a request does to the roster.
type Action uint8

const (
	Admit     Action = iota // Address, as a learner; it sets ID
	Remove                  // ID
	Drain                   // ID, Drained
	Readdress               // ID, Address
)

// Request is a change of the roster that somebody waits for. Requests are done one by one, each in as many steps as it takes.
type Request struct {
	Action  Action
	ID      ID
	Address string
	Drained bool
	// Done is called once, from within a call of the core.
	Done func(ID, Roster, error)

	begun     bool
	submitted time.Duration
}

// Submit takes a request.
func (c *Core) Submit(now time.Duration, r *Request) {
	if c.advance(now); c.tenure == nil {
		r.Done(0, Roster{}, ErrNotLeader)
		return
	}
	r.submitted = c.now
	c.requests = append(c.requests, r)
	c.settle()
}

// Withdraw drops a request for which nobody waits any more. A step that is in the log stays there.
func (c *Core) Withdraw(r *Request) {
	c.requests = slices.DeleteFunc(c.requests, func(other *Request) bool { return other == r })
}

func (c *Core) finish(err error) {
	r := c.requests[0]
	if c.requests = c.requests[1:]; err != nil {
		r.Done(0, Roster{}, err)
	} else {
		r.Done(r.ID, c.lineup.Roster.clone(), nil)
	}
}

// mayChange tells whether the roster may take its next step.
func (c *Core) mayChange() bool {
	return c.handOver == nil && c.readable >= c.tenure.first && c.log.lineupAt(c.log.last()).index == c.lineup.index
}

// change proposes the next lineup.
func (c *Core) change(next *lineup) bool {
	next.index = c.log.last() + 1
	return c.raft.ProposeConfChange(c.lineup.stepTo(next)) == nil
}

// workOnRoster ends a swap, or takes the next step of a request.
func (c *Core) workOnRoster() bool {
	if len(c.requests) == 0 && len(c.lineup.outgoing) == 0 || !c.mayChange() {
		return false
	}
	next := c.lineup.clone()
	if len(next.outgoing) > 0 {
		next.outgoing = nil
		return c.change(next)
	}
	r := c.requests[0]
	done, err := c.edit(next, r)
	if err == errTooEarly {
		return false
	} else if done || err != nil {
		c.finish(err)
		return true
	}
	r.begun = true
	return c.change(next)
}

var errTooEarly = errors.New("it is not known yet who answers")

// edit makes the next step of a request in a lineup, or tells that none is left.
func (c *Core) edit(next *lineup, r *Request) (done bool, err error) {
	if (r.Action == Admit || r.Action == Readdress) && r.Address == "" {
		return false, errors.New("a member needs an address")
	}
	if r.Action == Admit {
		return c.admit(next, r)
	}
	m := next.find(r.ID)
	switch {
	case m == nil && r.Action == Remove && r.ID != 0 && r.ID < next.Next:
		return true, nil
	case m == nil:
		return false, fmt.Errorf("there is no member %d", r.ID)
	case r.Action == Drain:
		done, m.Drained = m.Drained == r.Drained, r.Drained
	case r.Action == Readdress:
		done, m.Address = m.Address == r.Address, r.Address
	case r.ID == c.self:
		return false, fmt.Errorf("member %d leads: hand over before it is removed", r.ID)
	case m.Voter: // K7
		// A member that has just died still counts as live, so those who remain must answer a heartbeat sent after the request.
		sound := func(id ID) bool { return id == c.self || c.live(id) && !c.tenure.peer(id).troubled }
		confirmed := func(id ID) bool { return id == c.self || sound(id) && c.tenure.peer(id).stamp >= uint64(r.submitted) }
		if m.Voter, m.Drained = false, true; next.majority(confirmed) {
			break
		}
		if c.tenure.age <= ticks/2 || next.majority(sound) {
			return false, errTooEarly
		}
		return false, fmt.Errorf("without member %d no majority of the voters would answer", r.ID)
	default:
		next.Members = slices.DeleteFunc(next.Members, func(m Member) bool { return m.ID == r.ID })
	}
	return done, nil
}

func (c *Core) admit(next *lineup, r *Request) (done bool, err error) {
	for _, m := range next.Members {
		if m.Address != r.Address {
			continue
		}
		if p := c.tenure.peer(m.ID); !r.begun && (p == nil || p.match > 0 || !slices.Contains(next.empty, m.ID)) {
			return false, fmt.Errorf("member %d has the address %s: remove it first", m.ID, m.Address)
		}
		r.ID = m.ID
		return true, nil
	}
	next.Members, next.empty = append(next.Members, Member{ID: next.Next, Address: r.Address}), append(next.empty, next.Next)
	next.Next++
	return false, nil
}

// announce tells the operator of a change, and those who were removed by it.
func (c *Core) announce(before, next *lineup) {
	log := c.o.Host.Log
	for _, m := range next.Members {
		switch was := before.find(m.ID); {
		case was == nil:
			log("member %d at %s was admitted", m.ID, m.Address)
		case m.Voter && !was.Voter:
			log("member %d is a voter now", m.ID)
		case !m.Voter && was.Voter:
			log("member %d is a voter no more", m.ID)
		case m.Address != was.Address:
			log("member %d is at %s now", m.ID, m.Address)
		case m.Drained && !was.Drained:
			log("member %d is drained", m.ID)
		case !m.Drained && was.Drained:
			log("member %d is drained no more", m.ID)
		}
	}
	for _, m := range before.Members {
		if next.find(m.ID) == nil {
			log("member %d was removed", m.ID)
			c.o.Host.Send(m, &Message{kind: kindRemoved, From: c.self, To: m.ID})
		}
	}
}
