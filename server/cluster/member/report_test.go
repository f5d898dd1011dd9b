package member

import (
	"testing"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/gossip"
	"datapunk/internal/testsize"
)

func TestStuckVoterIsNoReserve(t *testing.T) {
	testsize.Slow(t)
	s := consensus.Status{Self: 1, Leader: 1, Committed: 5, Peers: map[consensus.ID]consensus.Peer{2: {Applied: 5}, 3: {Applied: 5, Troubled: true}}}
	s.Roster.Members = []consensus.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}}
	if r := report(s, nil, consensus.Policy{Voters: 3}, time.Second); r.State != "degraded" || r.MayFail != 0 || r.Nodes[2].State != "stuck" {
		t.Errorf("%+v", r)
	}
}

func TestReserveWithBrokenLinks(t *testing.T) {
	testsize.Slow(t)
	for _, c := range []struct {
		voters  int
		relayed [8]uint64 // of node 1
		mayFail int
	}{{3, [8]uint64{2}, 0}, {5, [8]uint64{2}, 2}, {5, [8]uint64{2, 3}, 1}} {
		s := consensus.Status{Self: 1, Leader: 1, Committed: 5, Peers: map[consensus.ID]consensus.Peer{}}
		for id := consensus.ID(1); int(id) <= c.voters; id++ {
			s.Roster.Members, s.Peers[id] = append(s.Roster.Members, consensus.Member{ID: id, Voter: true}), consensus.Peer{Applied: 5}
		}
		if r := report(s, map[uint64]gossip.Facts{1: {Relayed: c.relayed}}, consensus.Policy{Voters: 3}, time.Second); r.State != "degraded" || r.MayFail != c.mayFail {
			t.Errorf("%v: %+v", c, r)
		}
	}
}
