package core

import (
	"encoding/binary"
	"time"
)

// freshness is how recent this member's state is known to be.
type freshness struct {
	asOf    time.Duration // all that was committed by then is applied
	wanted  time.Duration
	known   time.Duration // the time of the last question that was answered
	asking  bool
	askedAt time.Duration
	answers []answer // that wait to be applied
}

// answer says that nothing after an index was committed at a time.
type answer struct {
	at    time.Duration
	index uint64
}

const keptAnswers = 64

// Fresh is the time by which all that was committed is applied here; 0 if none is known.
func (c *Core) Fresh() time.Duration { return c.fresh.asOf }

// WantFresh has Fresh rise to a staleness before now, and gives that time.
func (c *Core) WantFresh(now, staleness time.Duration) time.Duration {
	c.advance(now)
	at := max(c.now-max(staleness, 0), 1)
	if c.fresh.wanted = max(c.fresh.wanted, at); at > c.fresh.known {
		c.settle()
	}
	return at
}

// ask sends one question for all who wait. It names this start, so that an answer to an earlier one is not taken for its own.
func (c *Core) ask() {
	f := &c.fresh
	if f.wanted <= f.known || f.asking || c.leader == 0 || c.err != nil {
		return
	}
	f.asking, f.askedAt = true, c.now
	m := &Message{kind: kindAsk, From: c.self, To: c.leader}
	m.context = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, 16), c.o.Seed), uint64(c.now))
	if c.tenure == nil {
		c.send(m)
	} else {
		c.answer(m)
		c.drain()
	}
}

// askAgain gives up a question that may be lost. A late answer still counts.
func (c *Core) askAgain() {
	if c.now-c.fresh.askedAt >= c.o.Election/ticks {
		c.fresh.asking = false
	}
}

// answer tells the commit index: at once while the lease holds, else after raft's round of heartbeats.
func (c *Core) answer(m *Message) {
	t, commit := c.tenure, c.log.state.Commit
	if t == nil || commit < t.first {
		return
	}
	if p := t.peer(m.From); p != nil {
		p.needs, p.hurry = commit, c.now+c.o.Election/ticks
	}
	switch m.term = 0; {
	case c.now >= t.Lease:
		_ = c.raft.Step(m.forRaft())
	case m.From == c.self:
		c.answered(m.context, commit)
	default:
		c.send(&Message{kind: kindAnswer, To: m.From, term: t.Term, index: commit, context: m.context})
	}
}

func (c *Core) answered(question []byte, index uint64) {
	if len(question) != 16 || binary.BigEndian.Uint64(question) != c.o.Seed {
		return
	}
	f, at := &c.fresh, time.Duration(binary.BigEndian.Uint64(question[8:]))
	if at <= f.known || at > c.now {
		return
	}
	f.known, f.asking = at, f.asking && at < f.askedAt
	f.answers = append(f.answers[:min(len(f.answers), keptAnswers)], answer{at, index})
	c.ripen()
}

// ripen takes the answers whose index is applied.
func (c *Core) ripen() {
	f := &c.fresh
	for len(f.answers) > 0 && f.answers[0].index <= c.applied {
		f.asOf, f.answers = f.answers[0].at, f.answers[1:]
	}
}

// Applied says that readers on this node see the entries up to an index.
func (c *Core) Applied(index uint64) {
	c.applied = index
	c.ripen()
	c.reportApplied(c.leader, c.log.state.Term)
}

// reportApplied tells a leader that waits for it. Other messages tell it anyway.
func (c *Core) reportApplied(leader ID, term uint64) {
	if c.owed != 0 && c.applied >= c.owed && leader != 0 && leader != c.self && c.err == nil {
		c.owed = 0
		c.send(&Message{kind: kindHasApplied, To: leader, term: term})
	}
}
