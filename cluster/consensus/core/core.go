// Package core is one member of a group as a state machine around raft. It has no goroutine, no clock and no I/O: its host
// tells it the time and what came, and does what it asks. The same calls give the same results.
//
// raft's followers are never ticked. The core decides by its host's clock when to stand and when to vote.
//
// Invariants:
//
//	K1  Nothing that vouches for the disk leaves before the write is durable: answers to appends, votes, requests for votes.
//	K2  A member neither stands nor votes for one election timeout after it heard a leader, or started. Only a hand-over
//	    sets that aside.
//	K3  A lease runs from the sending of a heartbeat that a majority answered, for less than that timeout.
//	K4  An order to take over names the leader's last index, and holds only for a log that ends there. From then on the leader
//	    has no lease until a later entry is committed: after that, who obeys the order cannot win.
//	K5  A tenure's records enter the log in their order, and none is skipped.
//	K6  Every batch has the commit index, so that a log with a change of roster knows that the one before is committed.
//	K7  A voter becomes a learner before it is removed, so that no election needs a member that has stopped for good.
package core

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"datapunk/cluster/consensus/logfile"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

var (
	ErrNotLeader = errors.New("this member is not the leader")
	ErrRemoved   = errors.New("this member was removed from its group")
	ErrSetBack   = errors.New("this member's log lacks entries that it has acknowledged")
)

// Host is what a core asks of the world. None of it may wait, or call the core.
type Host interface {
	Send(to Member, m *Message)
	// SendImage starts to send an image with its message, and ends with a call of ImageSent.
	SendImage(to Member, m *Message)
	Log(format string, args ...any)
}

// Policy is what the leader steers by.
type Policy struct {
	Voters       int           // wanted; further members are learners, and so spares
	ReplaceAfter time.Duration // a voter that is silent for so long changes places with a spare; 0: never
	KeepBytes    int64         // of released entries, for members that are behind
	Zones        map[ID]string // of the members that are known to have one; voters are spread over them
	Regions      map[ID]string // likewise, and they count before zones
	LeaderRegion string        // where the leader should be; "" for anywhere
}

// Options of a core.
type Options struct {
	Host      Host
	Election  time.Duration
	Seed      uint64 // another at each start
	TailBytes int    // of the newest entries, in memory
	TrimBytes int64  // the log is shortened by at least so much, unless it is over KeepBytes
}

const (
	ticks         = 10 // in an election timeout; the leader sends a heartbeat at each
	messageBytes  = 512 << 10
	flightBytes   = 16 << 20 // sent to one member and not answered
	flightAppends = 256
)

// Core is a member. Its times are spans since any moment, by a clock that never goes back.
type Core struct {
	o      Options
	self   ID
	raft   *raft.RawNode
	log    ledger
	random *rand.Rand
	err    error

	now, tickAt time.Duration
	policy      Policy
	leader      ID
	lineup      *lineup
	changes     uint64        // counts those of leader and roster
	readable    uint64        // committed, and on this disk
	offered     uint64        // of those, what the reader is given
	offerAt     time.Duration // when it may be given more
	applied     uint64
	release     uint64 // as it was told, which may be ahead of the log
	spent       int64  // the bytes of the released entries that the log still has
	keep        uint64 // every member has the log up to here
	owed        uint64 // the leader wants to hear when this is applied
	addresses   map[ID]address

	election election
	disk     disk
	fresh    freshness
	tenure   *Tenure
	requests []*Request
	handOver *handOver
	failback failback

	cause *Message // the message that is being dealt with
}

// address is where a member said that it is, and the index of the roster that has it so.
type address struct {
	at     string
	lineup uint64
}

// New starts a member from what its files say.
func New(o Options, s *Saved, now time.Duration) (*Core, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	c := &Core{o: o, self: s.self, log: s.log, random: rand.New(rand.NewPCG(o.Seed, uint64(s.self))), addresses: map[ID]address{}}
	c.advance(now)
	c.log.tailLimit, c.log.released = o.TailBytes, c.log.base
	c.readable, c.lineup, c.disk.state = c.log.state.Commit, c.log.lineupAt(c.log.state.Commit), c.log.state
	c.offered = c.readable
	if c.lineup.find(c.self) == nil {
		c.err = ErrRemoved
	}
	var err error
	c.raft, err = raft.NewRawNode(&raft.Config{
		ID: uint64(c.self), ElectionTick: 2 * ticks, HeartbeatTick: 1, Storage: &c.log, Applied: c.readable,
		AsyncStorageWrites: true, CheckQuorum: true, PreVote: true, DisableProposalForwarding: true, StepDownOnRemoval: true,
		MaxSizePerMsg: messageBytes, MaxInflightMsgs: flightAppends, MaxInflightBytes: flightBytes, Logger: silence{},
	})
	if err != nil {
		return nil, err
	}
	c.promise() // K2: it may have answered a heartbeat just before it stopped
	if c.log.base > 0 && c.lineup.majority(func(id ID) bool { return id == c.self }) {
		c.election.standAt = 0
	}
	return c, nil
}

// advance sets the time. No two calls have the same, so that times tell what came first.
func (c *Core) advance(now time.Duration) { c.now = max(now, c.now+1) }

// Err is the error after which the member does nothing more.
func (c *Core) Err() error { return c.err }

// Stop ends the member with an error.
func (c *Core) Stop(err error) {
	if c.err == nil {
		c.err = err
	}
	c.endTenure(c.err)
	c.endHandOver(c.err)
	c.leader = 0
	c.changes++
}

// SetPolicy tells what to steer by.
func (c *Core) SetPolicy(p Policy) { c.policy = p }

// Due is when Tick wants to be called.
func (c *Core) Due() time.Duration {
	if c.tenure == nil && c.offered < c.readable {
		return min(c.tickAt, c.election.standAt, c.offerAt)
	} else if c.tenure == nil {
		return min(c.tickAt, c.election.standAt)
	}
	due := min(c.tickAt, c.tenure.due())
	if t := c.tenure; len(t.waiting) > 0 && t.lingerUntil > c.now {
		due = min(due, t.lingerUntil)
	}
	return due
}

// Tick does what is due. Time that was missed is not made up for.
func (c *Core) Tick(now time.Duration) {
	if c.advance(now); c.err != nil {
		return
	}
	if c.now >= c.tickAt {
		if c.tickAt > 0 && c.now > c.tickAt+c.o.Election/2 { // after a pause, what the leader sent is still to be read
			c.election.standAt = max(c.election.standAt, c.now+c.o.Election/ticks)
		}
		c.tickAt = c.now + c.o.Election/ticks
		if c.tenure != nil {
			c.lead()
		}
		c.trim()
		c.saveCommit()
		c.askAgain()
		c.keepFresh()
	}
	c.watch()
	c.settle()
}

// Receive takes a message.
func (c *Core) Receive(now time.Duration, m *Message) {
	if c.advance(now); c.err != nil || m.To != c.self || m.From == c.self {
		return
	}
	defer c.survive()
	if !c.lineup.Knows(m.From) {
		if m.address != "" && m.kind != kindRemoved {
			c.o.Host.Send(Member{ID: m.From, Address: m.address}, &Message{kind: kindRemoved, From: c.self, To: m.From})
		}
		return
	}
	if m.address != "" && m.lineup >= c.addresses[m.From].lineup {
		c.addresses[m.From] = address{m.address, m.lineup}
	}
	if c.tenure != nil {
		c.hear(m)
	}
	c.cause = m
	c.dispatch(m)
	c.drain()
	c.cause = nil
	c.settle()
}

func (c *Core) dispatch(m *Message) {
	switch m.kind {
	case kindAppend, kindBeat:
		if m.term >= c.log.state.Term {
			c.follow(m)
		}
		if m.kind == kindAppend && c.disk.clogged() {
			return
		}
	case kindVote, kindPreVote:
		if !c.mayVote(m) {
			return
		}
	case kindTakeOver:
		if m.index != c.log.last() { // K4
			return
		}
	case kindAppended, kindBeaten, kindVoted, kindPreVoted:
	case kindAsk:
		c.answer(m)
		return
	case kindAnswer:
		c.answered(m.context, m.index)
		return
	case kindCall:
		c.learnCommit(m)
		return
	case kindRemoved:
		c.Stop(ErrRemoved)
		return
	default:
		return
	}
	if m.term != 0 { // raft takes a message without a term for its own
		_ = c.raft.Step(m.forRaft()) // an error is for an answer from a stranger
	}
}

// Unreachable says that messages with entries were lost on their way to a member.
func (c *Core) Unreachable(id ID) {
	if c.tenure != nil {
		c.raft.ReportUnreachable(uint64(id))
	}
}

// settle does all that follows from a call.
func (c *Core) settle() {
	c.drain()
	for c.tenure != nil && c.work() {
		c.drain()
	}
	if c.tenure != nil {
		c.spread()
	}
	c.watchHandOver()
	c.ask()
	c.offer()
}

// drain takes what raft has for the world.
func (c *Core) drain() {
	for c.err == nil && c.raft.HasReady() {
		rd := c.raft.Ready()
		if hs := rd.HardState; hs != nil {
			c.log.state = logfile.State{Term: hs.GetTerm(), Vote: hs.GetVote(), Commit: hs.GetCommit()}
		}
		c.store(&rd)
		if rd.SoftState != nil {
			c.become(rd.RaftState, ID(rd.Lead))
		}
		for _, m := range rd.Messages {
			switch m.GetType() {
			case pb.MsgStorageAppend:
				c.afterWrite(m.Responses...)
			case pb.MsgStorageApply:
				c.commit(m)
			case pb.MsgVote: // K1, or a member could lead twice in one term
				c.afterWrite(m)
			default:
				c.deliver(m)
			}
		}
		for _, s := range rd.ReadStates {
			c.answered(s.RequestCtx, s.Index)
		}
	}
}

// deliver passes on a message of raft's.
func (c *Core) deliver(r *pb.Message) {
	if c.err != nil {
		return
	}
	if ID(r.GetTo()) == c.self {
		if t := c.tenure; t != nil && r.GetType() == pb.MsgAppResp && r.GetTerm() == t.Term {
			t.stored = r.GetIndex()
		}
		_ = c.raft.Step(r)
		return
	}
	switch r.GetType() {
	case pb.MsgSnap:
		c.offerImage(r)
		return
	case pb.MsgApp:
		if c.onlyCommits(r) {
			return
		}
	case pb.MsgHeartbeatResp:
		if c.cause == nil || c.cause.stamp == 0 {
			return
		}
	}
	m := fromRaft(r)
	switch m.kind {
	case kindAppend:
		if t := c.tenure; t != nil && t.peer(m.To) != nil {
			c.gather(t.peer(m.To), m)
		}
		return
	case kindBeat:
		m.stamp = uint64(c.now)
	case kindBeaten:
		m.stamp = c.cause.stamp
	case kindTakeOver:
		m.index = c.log.last()
	}
	c.send(m)
}

func (c *Core) send(m *Message) {
	m.From, m.applied, m.troubled = c.self, c.applied, c.troubled(c.o.Election)
	if m.stamp != 0 && m.kind == kindBeat || m.kind == kindVote || m.kind == kindPreVote || m.kind == kindCall {
		if self := c.lineup.find(c.self); self != nil {
			m.address, m.lineup = self.Address, c.lineup.index
		}
	}
	if c.tenure != nil {
		c.tell(m)
	}
	if to := c.member(m.To); to.Address != "" {
		c.o.Host.Send(to, m)
	}
}

// member is where to reach somebody. Its own word counts if it has a later roster.
func (c *Core) member(id ID) Member {
	m := Member{ID: id}
	if known := c.lineup.find(id); known != nil {
		m = *known
	}
	if a, ok := c.addresses[id]; ok && (m.Address == "" || a.lineup > c.lineup.index) {
		m.Address = a.at
	}
	return m
}

// commit makes entries readable, and applies the changes of roster among them. It does not wait for any reader.
func (c *Core) commit(m *pb.Message) {
	for _, e := range m.Entries {
		if e.GetType() == changeEntry && c.err == nil {
			next := c.log.lineupAt(e.GetIndex())
			c.raft.ApplyConfChange(c.lineup.stepTo(next))
			c.adopt(next)
		}
		c.readable = e.GetIndex()
	}
	for _, r := range m.Responses {
		c.deliver(r)
	}
}

// adopt makes a lineup the member's.
func (c *Core) adopt(next *lineup) {
	before := c.lineup
	c.lineup = next
	c.changes++
	c.batch() // its commit is made durable
	if c.tenure != nil {
		c.announce(before, next)
		c.muster()
	}
	if next.find(c.self) == nil {
		c.Stop(ErrRemoved)
	}
}

// refusal is raft's way to say that it cannot go on.
type refusal string

// survive ends the member if raft has met what cannot be, such as a leader that knows of entries which this log has lost.
func (c *Core) survive() {
	switch p := recover().(type) {
	case nil:
	case refusal:
		if m := c.cause; m != nil && m.kind == kindBeat && m.commit > c.log.last() { // a leader names only what the member had on disk
			c.Stop(fmt.Errorf("%w: it ends at %d, and had %d", ErrSetBack, c.log.last(), m.commit))
			return
		}
		c.Stop(fmt.Errorf("this member's log does not agree with its group's: %s", string(p)))
	default:
		panic(p)
	}
}
