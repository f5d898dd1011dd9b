package core

import (
	"cmp"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// election is when a member may vote, and when it stands.
type election struct {
	quietUntil time.Duration // K2
	standAt    time.Duration
	patience   time.Duration // past the timeout; drawn anew for each leader
	tries      int           // elections since there was a leader
	told       uint64        // the last term whose leader the operator was told
}

// between draws a span, in hundredths of the election timeout.
func (c *Core) between(least, most int) time.Duration {
	unit := c.o.Election / 100
	return unit*time.Duration(least) + time.Duration(c.random.Int64N(int64(unit)*int64(most-least)+1))
}

// promise begins the time in which the member supports no other leader (K2).
func (c *Core) promise() {
	e := &c.election
	if e.patience == 0 {
		e.patience = c.between(2, 40)
	}
	e.quietUntil = c.now + c.o.Election
	e.standAt = e.quietUntil + e.patience
	if self := c.lineup.find(c.self); self == nil || self.Drained || c.disk.full {
		e.standAt += c.o.Election / 2 // others first
	}
}

// follow notes a message of the leader's.
func (c *Core) follow(m *Message) {
	c.promise()
	if m.kind == kindBeat {
		c.keep, c.owed = m.keep, m.want
		c.reportApplied(m.From, m.term)
	}
}

// transferContext is how raft marks the request of a candidate that was told to take over.
const transferContext = "CampaignTransfer"

func (c *Core) mayVote(m *Message) bool {
	if m.kind != kindVote || string(m.context) != transferContext {
		if c.now < c.election.quietUntil || c.tenure != nil {
			return false
		}
		_ = c.raft.ForgetLeader()
	}
	if m.kind == kindVote && m.term > c.log.state.Term {
		c.election.standAt = max(c.election.standAt, c.now+c.candidacy())
	}
	return true
}

// candidacy is the time that an election is given. It grows, for disks that are slow to write a vote.
func (c *Core) candidacy() time.Duration {
	return c.between(30, 60) * time.Duration(1+min(c.election.tries, 5))
}

// watch stands for election when the leader has been silent for long enough.
func (c *Core) watch() {
	e := &c.election
	if c.tenure != nil || c.now < e.standAt {
		return
	}
	e.standAt = c.now + c.between(15, 40)
	_ = c.raft.ForgetLeader()
	commit := c.log.state.Commit
	for _, m := range c.lineup.Members {
		if m.ID != c.self {
			c.send(&Message{kind: kindCall, To: m.ID, index: commit, logTerm: c.log.term(commit)})
		}
	}
	if c.lineup.votes(c.self) && !c.disk.busy() {
		_ = c.raft.Campaign()
	}
}

// learnCommit takes the word of a member without a leader for a change of roster that is committed. Otherwise this one might wait
// for the vote of a member that has the longer log, and knows that it may stand no more.
func (c *Core) learnCommit(m *Message) {
	commit := c.log.state.Commit
	if c.leader == 0 && m.index > commit && m.logTerm != 0 && c.log.term(m.index) == m.logTerm && c.log.lineupAt(m.index).index > commit {
		c.stepAsLeader(m.From, &pb.Message{Type: pb.MsgHeartbeat.Enum(), Commit: &m.index})
	}
}

// stepAsLeader gives raft what is known to be committed, and so holds in any term. raft takes that from a leader alone.
func (c *Core) stepAsLeader(from ID, m *pb.Message) {
	m.From, m.To, m.Term = new(uint64(cmp.Or(c.leader, from))), new(uint64(c.self)), new(c.log.state.Term)
	if _ = c.raft.Step(m); c.leader == 0 {
		_ = c.raft.ForgetLeader()
	}
}

// become notes a new role or leader.
func (c *Core) become(role raft.StateType, leader ID) {
	e, term := &c.election, c.log.state.Term
	if c.tenure != nil {
		c.o.Host.Log("member %d no longer leads", c.self)
		c.endTenure(ErrNotLeader)
		e.standAt = c.now + c.between(100, 150)
	}
	if leader != c.leader {
		c.changes++
		c.fresh.asking = false
	}
	if role == raft.StateCandidate {
		e.standAt = max(e.quietUntil, c.now+c.candidacy())
		e.tries++
	}
	c.leader = leader
	if leader != 0 {
		if e.tries, e.patience = 0, 0; e.told != term {
			e.told = term
			c.o.Host.Log("member %d leads in term %d", leader, term)
		}
	}
	if role == raft.StateLeader {
		c.beginTenure()
	}
}

// stepLocal gives raft an order that its own timers would give.
func (c *Core) stepLocal(t pb.MessageType) {
	_ = c.raft.Step(&pb.Message{Type: t.Enum(), From: new(raft.LocalApplyThread)})
}
