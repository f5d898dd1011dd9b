package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/gossip"
	"datapunk/internal/clusterversion"
)

// Report describes the health of a cluster as one node sees it, with advice.
type Report struct {
	State         string // healthy, degraded or no leader
	Leader, Term  uint64
	Voters, Alive int // the number of voters, and of live voters
	MayFail       int // how many more voters may fail before writes stop
	Advice        string
	Nodes         []Node
}

// Node describes the health of one node.
type Node struct {
	gossip.Facts
	ID      uint64
	Address string
	Role    string // leader, voter or spare
	State   string // ready, filling, behind, stuck, drained, cut off, unreachable or dead
	Behind  int64  // the number of log entries that it has not applied; negative if unknown
	Advice  string
}

// farBehind is the lag, in entries, from which a node counts as behind.
const farBehind = 10_000

// Report asks the leader, if there is one, and adds what gossip knows.
func (m *Member) Report(ctx context.Context) Report {
	s := m.group.Status()
	if s.Leader != 0 && s.Leader != m.self {
		ctx, cancel := context.WithTimeout(ctx, m.Election)
		defer cancel()
		if r, err := m.ask(ctx, request{Do: doReport}); err == nil {
			s = r.Status
		}
	}
	alive, doubtful := m.gossip.Alive(), s.Roster.Members
	if s.Leader == s.Self { // gossip takes several seconds to notice a death
		doubtful = slices.DeleteFunc(slices.Clone(doubtful), func(x consensus.Member) bool {
			_, gossips := alive[uint64(x.ID)]
			return !gossips || s.Peers[x.ID].Silent <= m.silence()
		})
	}
	known, failures := m.gossip.Known(), m.callEach(ctx, doubtful)
	for id, err := range failures {
		if alive[id] = known[id]; err != nil {
			delete(alive, id)
		}
	}
	policy := m.policy()
	r := report(s, alive, policy, m.silence())
	for i, n := range r.Nodes {
		if r.State == "no leader" && n.State == "dead" && errors.Is(failures[n.ID], context.DeadlineExceeded) { // this node may be the one that is cut off
			r.Nodes[i].State, r.Nodes[i].Advice = "unreachable", "It does not answer this node. Ask it for its own status."
			r.Advice = fmt.Sprintf("This node reaches %d of %d voters, and writes need %d. The others may be working without it: ask them, and look at the network. "+
				"Only if they are gone for good, stop this node and run datapunk recover on its directory.", r.Alive, r.Voters, r.Voters/2+1)
		}
		r.Nodes[i].Region = policy.Regions[consensus.ID(n.ID)] // also of a dead node
		if facts, gossips := alive[n.ID]; gossips {
			r.Nodes[i].Advice = cmp.Or(m.tooOld(clusterversion.Version(facts.Level)), r.Nodes[i].Advice)
		}
	}
	return r
}

// callEach calls some members, and returns the outcome for each.
func (m *Member) callEach(ctx context.Context, members []consensus.Member) map[uint64]error {
	ctx, cancel := context.WithTimeout(ctx, m.Election)
	defer cancel()
	errs := make([]error, len(members))
	var calls sync.WaitGroup
	for i, x := range members {
		calls.Go(func() {
			if _, err := m.askOne(ctx, x, request{Do: doReport}); err != nil {
				errs[i] = errors.Join(err, ctx.Err())
			}
		})
	}
	calls.Wait()
	outcomes := map[uint64]error{}
	for i, x := range members {
		outcomes[uint64(x.ID)] = errs[i]
	}
	return outcomes
}

// Votes reports whether this node is a voter, as far as it knows.
func (m *Member) Votes() bool {
	for _, x := range m.group.Status().Roster.Members {
		if x.ID == m.self {
			return x.Voter
		}
	}
	return false
}

// report builds a Report from a Raft status. Only the leader's status has Peers.
func report(s consensus.Status, alive map[uint64]gossip.Facts, policy consensus.Policy, silence time.Duration) Report {
	r := Report{State: "healthy", Leader: uint64(s.Leader), Term: s.Term}
	stuck := 0 // voters that answer, but cannot acknowledge commits
	var working connectivity
	for _, x := range s.Roster.Members {
		facts, gossips := alive[uint64(x.ID)]
		n := Node{Facts: facts, ID: uint64(x.ID), Address: x.Address, Role: "spare", State: "ready", Behind: -1}
		peer, known := s.Peers[x.ID]
		switch {
		case x.ID == s.Leader:
			n.Role, n.Behind, known, peer = "leader", 0, s.Self == s.Leader, consensus.Peer{Applied: s.Committed, Troubled: s.Self == s.Leader && s.Troubled}
		case x.Voter:
			n.Role = "voter"
		}
		answers := known && peer.Silent <= silence || !known && gossips
		if known && answers {
			n.Behind = int64(s.Committed - min(peer.Applied, s.Committed))
		}
		switch {
		case !answers && gossips:
			n.State, n.Advice = "cut off", "The leader does not hear it, though others do. Look at the network between the two."
		case !answers:
			n.State, n.Advice = "dead", fmt.Sprintf("Start it again. If it is gone for good, CALL datapunk.remove_node('%d') and let a new node join.", x.ID)
		case facts.Trouble != "":
			n.State, n.Advice = "stuck", "It cannot follow: "+facts.Trouble
		case peer.Troubled:
			n.State, n.Advice = "stuck", "It cannot write its Raft log: its disk is stalled or full."
		case peer.Filling || known && peer.Applied == 0:
			n.State, n.Advice = "filling", "It gets a copy of the data. Wait."
		case n.Behind >= farBehind:
			n.State, n.Advice = "behind", "It is catching up. If it does not, its disk or processors are too slow."
		case x.Drained:
			n.State, n.Advice = "drained", fmt.Sprintf("CALL datapunk.undrain('%d') lets it lead and vote again.", x.ID)
		}
		if x.Voter {
			if r.Voters++; answers {
				r.Alive++
			}
			if n.State == "stuck" {
				stuck++
			}
		}
		if n.State != "ready" && n.State != "drained" {
			r.State, r.Advice = "degraded", fmt.Sprintf("Node %d is %s. %s", x.ID, n.State, n.Advice)
		}
		if r.Nodes = append(r.Nodes, n); answers && n.State != "stuck" {
			working = append(working, n)
		}
	}
	majority := r.Voters/2 + 1
	switch r.MayFail = max(r.Alive-stuck-majority, 0); {
	case r.Alive < majority:
		r.State, r.Advice = "no leader", fmt.Sprintf("%d of %d voters are alive, and writes need %d. Start the others. If they are gone for good, stop this node and run datapunk recover on its directory.",
			r.Alive, r.Voters, majority)
	case s.Leader == 0:
		r.State, r.Advice = "no leader", "The nodes are choosing one. If that lasts, look at the network between them, and at their logs."
	case r.State == "healthy" && s.Self != s.Leader:
		r.State, r.MayFail, r.Advice = "degraded", 0, "The leader does not answer this node."
	case r.State == "healthy" && r.Voters < policy.Voters:
		r.State, r.Advice = "degraded", fmt.Sprintf("There are %d voters of %d. Let more nodes join: datapunk token, then datapunk start --join.", r.Voters, policy.Voters)
	}
	if broken := working.brokenLink(); broken != "" {
		for r.MayFail > 0 && !working.survives(r.MayFail, majority) {
			r.MayFail--
		}
		if r.State == "healthy" {
			r.State, r.Advice = "degraded", broken
		}
	}
	return r
}

// RaftStatus returns what this member knows, without asking others.
func (m *replica) RaftStatus() consensus.Status { return m.group.Status() }
