package raftgroup

import (
	"cmp"
	"context"
	"slices"

	"datapunk/cluster/consensus"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/cluster/member"
)

// The states of a replica.
const (
	leader   = "leader"
	follower = "follower"
	learner  = "learner"
	down     = "down"
)

// Status describes a group.
type Status struct {
	ID       kv.GroupID
	Leader   uint64 // a node, or 0
	Replicas []ReplicaStatus
}

// ReplicaStatus describes a replica.
type ReplicaStatus struct {
	shard.ReplicaStatus
	Zone    string
	Voter   bool
	Behind  int64   // committed entries that it has not applied, or -1 if that is unknown
	Rate    float64 // commits per second, of a data group's leader
	Trouble string
}

// List implements shard.Groups.
func (g *Manager) List(ctx context.Context) (list []shard.GroupStatus, _ error) {
	groups, err := g.Status(ctx)
	for _, x := range groups {
		brief := shard.GroupStatus{ID: x.ID, Leader: x.Leader}
		brief.Replicas = sliceutil.Map(x.Replicas, func(r ReplicaStatus) shard.ReplicaStatus { return r.ReplicaStatus })
		list = append(list, brief)
	}
	return list, err
}

// Status is List with more detail. A node outside a cluster is node 0.
func (g *Manager) Status(ctx context.Context) (list []Status, err error) {
	err = g.withMeta(ctx, func(ctx context.Context, db *shard.DB) error {
		if g.member.Load() == nil {
			list = []Status{{Replicas: []ReplicaStatus{{ReplicaStatus: shard.ReplicaStatus{State: leader, Bytes: size(db.DB)}, Voter: true}}}}
			return nil
		}
		s, err := g.survey(ctx, db)
		if err != nil {
			return err
		}
		for _, x := range slices.Insert(s.groups, 0, s.metaGroup()) {
			list = append(list, g.describe(s, x))
		}
		return nil
	})
	return list, err
}

// metaGroup returns the meta group in the form of a data group.
func (s *survey) metaGroup() *groupState {
	x := s.assemble(record{ID: kv.MetaGroup})
	x.leader, x.Raft.Committed = uint64(s.meta.Leader), s.meta.Committed
	for _, m := range s.meta.Roster.Members {
		m.Address = member.GroupAddress(uint64(m.ID))
		x.Raft.Roster.Members = append(x.Raft.Roster.Members, m)
	}
	return x
}

func (g *Manager) describe(s *survey, x *groupState) Status {
	status := Status{ID: x.ID, Leader: x.leader}
	for _, m := range x.Raft.Roster.Members {
		node := member.NodeOf(m)
		own := x.replicas[node]
		r := ReplicaStatus{ReplicaStatus: shard.ReplicaStatus{Node: node, State: learner, Bytes: own.Bytes}, Voter: m.Voter, Behind: -1, Rate: own.Rate, Trouble: own.Trouble}
		r.Region, r.Zone = g.locality(s, node)
		if i := slices.IndexFunc(s.meta.Roster.Members, func(n consensus.Member) bool { return uint64(n.ID) == node }); i >= 0 {
			r.Address = s.meta.Roster.Members[i].Address
		}
		switch {
		case !x.runs(m):
			r.State = down
		case node == x.leader:
			r.State, r.Behind = leader, 0
		case m.Voter:
			r.State = follower
		}
		if x.runs(m) && x.leader != 0 && node != x.leader {
			r.Behind = max(int64(x.Raft.Committed)-int64(own.Raft.Applied), 0)
		}
		status.Replicas = append(status.Replicas, r)
	}
	slices.SortFunc(status.Replicas, func(a, b ReplicaStatus) int { return cmp.Compare(a.Node, b.Node) })
	return status
}

// Local describes a replica of this node.
type Local struct {
	Group         kv.GroupID
	Raft          consensus.Status
	Leads, Failed bool
	Bytes         int64
}

// Local returns this node's replicas of data groups, without asking other nodes.
func (g *Manager) Local(ctx context.Context) (list []Local) {
	for _, r := range g.hosted() {
		x := r.report(shareable(ctx))
		list = append(list, Local{r.id, x.Raft, x.Leads, x.Failed, x.Bytes})
	}
	return list
}

// Shards returns the node's router.
func (g *Manager) Shards() *shard.Node { return g.shards }
