package raftgroup

import (
	"context"
	"math"

	"datapunk/internal/clock"
	"datapunk/internal/clusterversion"
	"datapunk/server/cluster/member"
)

// Nodes below clusterversion.OrdersCommits have another commit protocol. They can replicate a group that a newer node leads, and
// the reverse, but a transaction needs all its leaders on one side. So during a rolling upgrade the leaders follow the meta leader.

// alignEvery is the period of that check, in parts of an election timeout.
const alignEvery = 4

func (g *Manager) alignLeaders() {
	m := g.member.Load()
	for clock.Sleep(g.life, m.Clock, m.Election/alignEvery) == nil {
		if underWay, _ := g.Upgrade(); underWay {
			_ = each(g.hosted(), g.align) // the next round tries again
		}
	}
}

// align moves a group's leader if it is on the wrong side. Of the two nodes concerned, the newer one asks.
func (g *Manager) align(r *replica) error {
	m, s := g.member.Load(), r.status()
	metaLeader := uint64(m.RaftStatus().Leader)
	old := g.outdated(metaLeader)
	var from, to uint64
	for _, x := range s.Roster.Members {
		if node := member.NodeOf(x); x.ID == s.Leader {
			from = node
		} else if x.Voter && g.outdated(node) == old && (to == 0 || node == metaLeader) && (node == m.ID() || m.AliveBelow(node, math.MaxInt)) {
			to = node
		}
	}
	if metaLeader == 0 || from == 0 || to == 0 || g.outdated(from) == old || from != m.ID() && to != m.ID() {
		return nil
	}
	ctx, cancel := context.WithTimeout(g.life, 2*m.Election)
	defer cancel()
	return g.request(ctx, handOver, change{Group: r.id, Node: to})
}

func (g *Manager) outdated(node uint64) bool {
	return g.member.Load().AliveBelow(node, clusterversion.OrdersCommits)
}

// Upgrade implements shard.Groups.
func (g *Manager) Upgrade() (underWay, oldMetaLeader bool) {
	m := g.member.Load()
	if m == nil || m.Below(clusterversion.OrdersCommits) == 0 {
		return false, false
	}
	return true, g.outdated(uint64(m.RaftStatus().Leader))
}
