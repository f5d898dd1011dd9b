package raftgroup

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"datapunk/cluster/consensus"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup/layout"
)

// survey is the state of the cluster, from the directory and the nodes' reports.
type survey struct {
	directory directory
	meta      consensus.Status
	reports   map[uint64]*nodeReport // of the nodes that answer
	groups    []*groupState          // that are ready
}

// groupState is a group as its leader sees it, or else the replica that knows most.
type groupState struct {
	record
	replicaReport
	leader   uint64                   // a node, or 0
	replicas map[uint64]replicaReport // by node
}

// survey waits two election timeouts at most.
func (g *Manager) survey(ctx context.Context, db *shard.DB) (*survey, error) {
	d, err := g.ownDirectory(ctx, db)
	if err != nil {
		return nil, err
	}
	m := g.member.Load()
	s := &survey{directory: d, meta: m.RaftStatus(), reports: map[uint64]*nodeReport{}}
	brief, cancel := context.WithTimeout(ctx, 2*m.Election)
	defer cancel()
	var mu sync.Mutex
	_ = each(s.meta.Roster.Members, func(x consensus.Member) error { // a node that does not answer is down
		r, err := reportNode.Call(brief, g.shards.RPC, uint64(x.ID), d.ready())
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			s.reports[uint64(x.ID)] = r
		}
		return err
	})
	for _, r := range d {
		if r.Ready {
			s.groups = append(s.groups, s.assemble(r))
		}
	}
	return s, ctx.Err()
}

func (s *survey) assemble(r record) *groupState {
	x := &groupState{record: r, replicas: map[uint64]replicaReport{}}
	for node, report := range s.reports {
		own, has := report.Replicas[r.ID]
		if !has {
			continue
		}
		x.replicas[node] = own
		if own.Leads && (x.leader == 0 || own.Raft.Term > x.Raft.Term) {
			x.leader, x.replicaReport = node, own
		} else if x.leader == 0 && own.Raft.Committed > x.Raft.Committed {
			x.replicaReport = own
		}
	}
	if len(x.Raft.Roster.Members) == 0 {
		for _, node := range r.Nodes {
			x.Raft.Roster.Members = append(x.Raft.Roster.Members, consensus.Member{Address: member.GroupAddress(node), Voter: true})
		}
	}
	return x
}

// group returns nil for one that is not ready.
func (s *survey) group(id kv.GroupID) *groupState {
	return sliceutil.First(s.groups, func(x *groupState) bool { return x.ID == id })
}

// voters returns their nodes, in order.
func (x *groupState) voters() (nodes []uint64) {
	for _, m := range x.Raft.Roster.Members {
		if m.Voter {
			nodes = append(nodes, member.NodeOf(m))
		}
	}
	slices.Sort(nodes)
	return nodes
}

// runs reports whether a member of the group runs on its node.
func (x *groupState) runs(m consensus.Member) bool {
	r, has := x.replicas[member.NodeOf(m)]
	return has && !r.Failed && r.Raft.Self == m.ID
}

// model returns the planner's input. Only the meta leader knows for how long a node has been down.
func (g *Manager) model(s *survey) layout.Cluster {
	policy := g.member.Load().Policy()
	c := layout.Cluster{Voters: policy.Voters, LeaderRegion: policy.LeaderRegion}
	for _, x := range s.meta.Roster.Members {
		n, report := layout.Node{ID: uint64(x.ID)}, s.reports[uint64(x.ID)]
		switch n.Region, n.Zone = g.locality(s, n.ID); {
		case n.ID == g.leaving.Load():
			n.State = layout.Removed
		case report == nil && (x.Drained || policy.ReplaceAfter > 0 && s.meta.Peers[x.ID].Silent > policy.ReplaceAfter):
			n.State = layout.Lost
		case report == nil:
			n.State = layout.Down
		case x.Drained:
			n.State = layout.Drained
		case report.Full:
			n.State = layout.Full
		}
		c.Nodes = append(c.Nodes, n)
	}
	for _, x := range s.groups {
		group := layout.Group{ID: x.ID, Replicas: x.voters(), Bytes: x.Bytes, Rate: x.Rate}
		if slices.Contains(group.Replicas, x.leader) {
			group.Leader = x.leader
		}
		c.Groups = append(c.Groups, group)
	}
	return c
}

func (g *Manager) locality(s *survey, node uint64) (region, zone string) {
	if r := s.reports[node]; r != nil {
		return r.Region, r.Zone
	}
	return g.member.Load().Locality(node)
}

// grown returns the model with the groups that are missing.
func (g *Manager) grown(s *survey) layout.Cluster {
	c, up := g.model(s), 0
	for _, n := range c.Nodes {
		if n.State == layout.Up {
			up++
		}
	}
	c.Create = s.directory.unused(cmp.Or(g.host.WantedGroups(), up) - len(s.groups))
	return c
}
