package core

import (
	"encoding/binary"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// ID names a member. IDs begin at 1 and are never given again.
type ID uint64

// Member is a node as the log knows it.
type Member struct {
	ID      ID
	Address string
	Voter   bool
	Drained bool // it shall neither lead nor vote, as far as others can
}

// Roster is the members, by ID.
type Roster struct {
	Members []Member
	Next    ID // of the next who joins
}

// Knows tells whether an ID is a member's, or may be one that this roster has not heard of yet.
func (r Roster) Knows(id ID) bool { return id != 0 && (id >= r.Next || r.find(id) != nil) }

func (r Roster) find(id ID) *Member {
	for i := range r.Members {
		if r.Members[i].ID == id {
			return &r.Members[i]
		}
	}
	return nil
}

func (r Roster) clone() Roster { return Roster{slices.Clone(r.Members), r.Next} }

// lineup is a roster and what only the log needs to know of it. One that is in the log is never changed.
type lineup struct {
	Roster
	index    uint64 // of the change that made it
	outgoing []ID   // the voters before a swap, while both sets must agree
	empty    []ID   // members that have had no image
}

func (l *lineup) clone() *lineup {
	return &lineup{l.Roster.clone(), l.index, slices.Clone(l.outgoing), slices.Clone(l.empty)}
}

func (l *lineup) voters() (ids []ID) {
	for _, m := range l.Members {
		if m.Voter {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// votes tells whether a member's vote counts.
func (l *lineup) votes(id ID) bool {
	m := l.find(id)
	return m != nil && m.Voter || slices.Contains(l.outgoing, id)
}

// majority tells whether something holds for most voters; during a swap, of both sets.
func (l *lineup) majority(holds func(ID) bool) bool {
	now, before := 0, 0
	count := func(id ID) int {
		if holds(id) {
			return 1
		}
		return -1
	}
	for _, m := range l.Members {
		if m.Voter {
			now += count(m.ID)
		}
	}
	for _, id := range l.outgoing {
		before += count(id)
	}
	return now > 0 && (before > 0 || len(l.outgoing) == 0)
}

// agreed is the highest value that a majority has reached.
func (l *lineup) agreed(value func(ID) uint64) (best uint64) {
	for _, m := range l.Members {
		if v := value(m.ID); v > best && l.majority(func(id ID) bool { return value(id) >= v }) {
			best = v
		}
	}
	return best
}

func (l *lineup) confState() *pb.ConfState {
	cs := &pb.ConfState{AutoLeave: new(false)}
	for _, m := range l.Members {
		out := slices.Contains(l.outgoing, m.ID)
		if out {
			cs.VotersOutgoing = append(cs.VotersOutgoing, uint64(m.ID))
		}
		switch {
		case m.Voter:
			cs.Voters = append(cs.Voters, uint64(m.ID))
		case out:
			cs.LearnersNext = append(cs.LearnersNext, uint64(m.ID))
		default:
			cs.Learners = append(cs.Learners, uint64(m.ID))
		}
	}
	return cs
}

// stepTo is the change by which raft gets from one lineup to the next. It carries the next as its context.
func (l *lineup) stepTo(next *lineup) *pb.ConfChangeV2 {
	cc := &pb.ConfChangeV2{Context: next.encode(nil)}
	if len(l.outgoing) > 0 {
		return cc // no changes: the end of a swap
	}
	add := func(t pb.ConfChangeType, id ID) {
		cc.Changes = append(cc.Changes, &pb.ConfChangeSingle{Type: t.Enum(), NodeId: new(uint64(id))})
	}
	for _, m := range next.Members {
		switch was := l.find(m.ID); {
		case was != nil && was.Voter == m.Voter:
		case m.Voter:
			add(pb.ConfChangeAddNode, m.ID)
		default:
			add(pb.ConfChangeAddLearnerNode, m.ID)
		}
	}
	for _, m := range l.Members {
		if next.find(m.ID) == nil {
			add(pb.ConfChangeRemoveNode, m.ID)
		}
	}
	if len(cc.Changes) == 0 {
		add(pb.ConfChangeUpdateNode, next.Members[0].ID)
	}
	if len(next.outgoing) > 0 {
		cc.Transition = pb.ConfChangeTransitionJointExplicit.Enum()
	}
	return cc
}

const lineupVersion = 1

func (l *lineup) encode(b []byte) []byte {
	b = appendNumbers(b, lineupVersion, l.index, uint64(l.Next), uint64(len(l.Members)))
	for _, m := range l.Members {
		b = appendNumbers(b, uint64(m.ID), bits(m.Voter, m.Drained, slices.Contains(l.outgoing, m.ID), slices.Contains(l.empty, m.ID)))
		b = append(binary.AppendUvarint(b, uint64(len(m.Address))), m.Address...)
	}
	return b
}

func decodeLineup(b []byte) (*lineup, error) {
	d := decoder{rest: b}
	if d.number() != lineupVersion {
		return nil, errMalformed
	}
	l := &lineup{index: d.number()}
	l.Next = ID(d.number())
	var last ID
	for n := d.number(); n > 0; n-- {
		id, flags := ID(d.number()), d.number()
		l.Members = append(l.Members, Member{id, string(d.bytes()), flags&1 != 0, flags&2 != 0})
		if d.bad || id <= last || id >= l.Next {
			return nil, errMalformed
		}
		if last = id; flags&4 != 0 {
			l.outgoing = append(l.outgoing, id)
		}
		if flags&8 != 0 {
			l.empty = append(l.empty, id)
		}
	}
	if d.bad || len(l.voters()) == 0 {
		return nil, errMalformed
	}
	return l, nil
}
