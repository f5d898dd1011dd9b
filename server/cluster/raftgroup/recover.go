package raftgroup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"datapunk/cluster/consensus"
	"datapunk/cluster/rpc"
	"datapunk/kv/shard"
	"datapunk/server/cluster/member"
)

// Isolate makes each replica of a stopped node the only one of its group. With dry it only checks that no group would be left out.
func Isolate(data string, dry bool) error {
	present, err := OnDisk(data)
	known, also := Known(data)
	if err = cmp.Or(err, also); err != nil {
		return err
	}
	const advice = "Copy its folder in " + Folder + "/ from another stopped node, restore a backup, or run datapunk salvage to keep the rest"
	for _, id := range known {
		if !slices.Contains(present, id) {
			return fmt.Errorf("%s has no replica of Raft group %d. %s", data, id, advice)
		}
	}
	for _, id := range present {
		if _, _, err := consensus.Isolate(member.LogDirectory(Path(data, id)), dry); err != nil && slices.Contains(known, id) {
			return fmt.Errorf("cannot recover Raft group %d: %w. %s", id, err, advice)
		}
	}
	return nil
}

// isolateReplica restarts a replica as the only one of its group.
const isolateReplica rpc.Method[assignment, rpc.None] = "group.isolate"

func (g *Manager) isolate(a assignment) error {
	r := g.replica(a.Group)
	if r == nil {
		return consensus.ErrRemoved
	}
	defer g.start(r.id)
	if err := r.stop(); err != nil {
		return err
	}
	_, _, err := consensus.Isolate(member.LogDirectory(r.dir), false)
	return err
}

// Recover makes each group that has lost its majority go on from its best replica. It first removes the nodes that are down and have
// a replica of such a group, so that they cannot form a second majority. tell gets what is to be done, which takes acceptLoss.
func (g *Manager) Recover(ctx context.Context, acceptLoss bool, tell func(format string, args ...any)) error {
	return g.asLeader(ctx, func(ctx context.Context, db *shard.DB) error {
		return g.removing.do(ctx, func() error {
			s, err := g.survey(ctx, db)
			if err != nil {
				return err
			}
			broken := slices.DeleteFunc(s.groups, (*groupState).hasMajority)
			if len(broken) == 0 {
				return refusal("no Raft group has lost its majority")
			}
			for _, x := range broken {
				if x.survivor() == 0 {
					return refusal("no replica of Raft group %d is running", x.ID).WithHint("Start one of its nodes, or restore a backup.")
				}
				tell("group %d goes on from its replica on node %d, and loses the commits which that lacks", x.ID, x.survivor())
			}
			lost := s.lostNodes(broken)
			for _, node := range lost {
				tell("node %d is removed from the cluster", node)
			}
			if !acceptLoss {
				return refusal("nothing was changed").WithDetail("A recent transaction in several groups may be kept in part.").
					WithHint("Pass accept_loss => true if the other replicas are gone for good.")
			}
			return g.force(ctx, broken, lost)
		})
	})
}

func (g *Manager) force(ctx context.Context, broken []*groupState, lost []uint64) error {
	m := g.member.Load()
	for _, node := range lost {
		if err := m.Remove(ctx, member.GroupAddress(node)); err != nil {
			return err
		}
	}
	_ = m.RotateIfDue(ctx) // the leader keeps trying, and datapunk.health warns meanwhile
	return each(broken, func(x *groupState) error {
		m.Log("group %d: forced recovery from its replica on node %d", x.ID, x.survivor())
		return g.assign(ctx, isolateReplica, x.survivor(), assignment{Group: x.ID})
	})
}

// hasMajority reports whether the group has a leader, or enough voters to elect one.
func (x *groupState) hasMajority() bool {
	running := 0
	for _, r := range x.replicas {
		if !r.Failed && slices.ContainsFunc(x.Raft.Roster.Members, func(m consensus.Member) bool { return m.ID == r.Raft.Self && m.Voter }) {
			running++
		}
	}
	return x.leader != 0 || running > len(x.voters())/2
}

// survivor returns the node with the most advanced replica that runs, or 0.
func (x *groupState) survivor() (best uint64) {
	rank := func(node uint64) []uint64 {
		return []uint64{x.replicas[node].Raft.Committed, x.replicas[node].Raft.Last, node}
	}
	for node, r := range x.replicas {
		if !r.Failed && r.Raft.Committed > 0 && slices.Compare(rank(node), rank(best)) > 0 {
			best = node
		}
	}
	return best
}

// lostNodes returns the nodes that do not answer, and may have a replica of one of the groups.
func (s *survey) lostNodes(groups []*groupState) (lost []uint64) {
	for _, m := range s.meta.Roster.Members {
		node := uint64(m.ID)
		has := func(x *groupState) bool {
			return memberOn(x.Raft.Roster, node).ID != 0 || slices.Contains(x.Nodes, node)
		}
		if s.reports[node] == nil && slices.ContainsFunc(groups, has) {
			lost = append(lost, node)
		}
	}
	return lost
}
