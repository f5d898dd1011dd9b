package member

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/kv"
)

// Monitoring tools see a cluster as a primary with standbys, and measure progress in positions of the change stream (LSNs).
// Raft counts log entries instead. So a member records milestones that map one to the other.

// milestone has the stream position after a log entry, and the time at which this node applied it.
type milestone struct {
	index uint64
	end   kv.Position
	at    time.Time
}

const mostMilestones = 512

// milestones is a list in log order. Older milestones are kept more sparsely.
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

// progress returns the Progress of a node that has the log up to index. It errs low.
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

// passed records a milestone for the store's current position.
func (m *replica) passed(r kv.Replica) {
	m.milestones.add(milestone{r.Next() - 1, r.End(), m.Clock.Now()})
}

// Progress is a node's position in the change stream.
type Progress struct {
	End kv.Position   // 0 if that is not known
	Lag time.Duration // how long the leader has been ahead of End
}

// Partner is a node to which this one sends the Raft log, or from which it receives it.
type Partner struct {
	ID      uint64
	Address string
	Heard   time.Time
	Leads   bool

	// The remaining fields are set for a follower.
	Voter                 bool
	State                 string // startup, backup, catchup or streaming, as PostgreSQL calls it
	Sent, Stored, Applied Progress
}

// Partners returns the followers with which a leader is in contact, or a follower's leader. agreed is a position that a
// majority had before the call.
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
		case follows && peer.Silent <= m.silence() && (peer.Match > 0 || peer.Filling): // a new leader has not yet noticed which followers are dead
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

// silence returns the time without contact after which a node counts as gone.
func (m *Member) silence() time.Duration { return 2 * m.Election }
