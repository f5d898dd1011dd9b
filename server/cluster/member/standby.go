package member

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/kv"
)

// Tools know a cluster as a primary with standbys, and count in positions of the stream. The log counts entries. So a member
// keeps some milestones that tie the two together.

// milestone says where the stream ends after an entry, and when this node got there.
type milestone struct {
	index uint64
	end   kv.Position
	at    time.Time
}

const mostMilestones = 512

// milestones are in the order of the log. The older they are, the further apart.
type milestones struct {
	mu   sync.Mutex
	list []milestone
}

func (x *milestones) add(next milestone) {
	x.mu.Lock()
	defer x.mu.Unlock()
	n := len(x.list)
	if n > 0 && next.index <= x.list[n-1].index {
		return
	}
	if n == mostMilestones {
		for i := range n / 4 {
			x.list[i] = x.list[2*i]
		}
		x.list = slices.Delete(x.list, n/4, n/2)
	}
	x.list = append(x.list, next)
}

// progress is how far one is who has the log up to an index. It errs on the side of less.
func (x *milestones) progress(index uint64, now time.Time) (p Progress) {
	x.mu.Lock()
	defer x.mu.Unlock()
	i, _ := slices.BinarySearchFunc(x.list, index+1, func(m milestone, index uint64) int { return cmp.Compare(m.index, index) })
	if i > 0 {
		p.End = x.list[i-1].end
	}
	if i < len(x.list) {
		p.Lag = now.Sub(x.list[i].at)
	}
	return p
}

// passed notes how far a store has followed.
func (m *replica) passed(r kv.Replica) {
	m.milestones.add(milestone{r.Next() - 1, r.End(), m.Clock.Now()})
}

// Progress is how far a node has come with the stream.
type Progress struct {
	End kv.Position   // 0 if that is not known
	Lag time.Duration // for how long the leader has had more
}

// Partner is a node that this one sends the log to, or gets it from.
type Partner struct {
	ID      uint64
	Address string
	Heard   time.Time
	Leads   bool

	// These are of a follower.
	Voter                 bool
	State                 string // startup, backup, catchup or streaming, as PostgreSQL calls it
	Sent, Stored, Applied Progress
}

// Partners are the followers that a leader hears, or the leader that a follower hears. agreed is a position that a majority
// had before the call.
func (m *Member) Partners(agreed kv.Position) (list []Partner) {
	s, now := m.group.Status(), m.Clock.Now()
	progress := func(index uint64) Progress {
		p := m.milestones.progress(index, now)
		if index >= s.Committed {
			p.End = max(p.End, agreed)
		}
		return p
	}
	for _, x := range s.Roster.Members {
		p := Partner{ID: uint64(x.ID), Address: x.Address, Voter: x.Voter}
		peer, follows := s.Peers[x.ID]
		switch {
		case follows && peer.Silent <= m.silence() && (peer.Match > 0 || peer.Filling): // a new leader has not heard of the dead yet
			p.Heard, p.State = now.Add(-peer.Silent), standbyState(peer, s.Committed)
			p.Sent, p.Stored, p.Applied = progress(peer.Sent), progress(peer.Match), progress(peer.Applied)
		case x.ID == s.Leader && x.ID != s.Self && s.LeaderSilent <= m.silence():
			p.Heard, p.Leads = now.Add(-s.LeaderSilent), true
		default:
			continue
		}
		list = append(list, p)
	}
	return list
}

func standbyState(p consensus.Peer, committed uint64) string {
	switch {
	case p.Filling && p.Applied == 0:
		return "backup"
	case p.Applied == 0:
		return "startup"
	case p.Filling || p.Applied+farBehind <= committed:
		return "catchup"
	}
	return "streaming"
}

// silence is for how long a node is not heard until it counts as gone.
func (m *Member) silence() time.Duration { return 2 * m.Election }
