package raftgroup

import (
	"context"
	"errors"
	"slices"

	"datapunk/cluster/consensus"
	"datapunk/cluster/rpc"
	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/commit"
	"datapunk/kv/txn"
	"datapunk/server/cluster/member"
)

// The calls by which a group's leader changes its group. Each can be repeated at the next leader.
const (
	addMember       shard.GroupMethod[change, rpc.None] = "group.add"
	removeMember    shard.GroupMethod[change, rpc.None] = "group.remove"
	readdressMember shard.GroupMethod[change, rpc.None] = "group.readdress"
	handOver        shard.GroupMethod[change, rpc.None] = "group.hand-over"
)

type change struct {
	Group   kv.GroupID
	Node    uint64
	Replica consensus.ID // for readdressMember; removeMember leaves any other alone, unless it is 0
	Rate    int64        // for addMember, in bytes per second
}

func (g *Manager) handleMembership() {
	handle := func(m shard.GroupMethod[change, rpc.None], fn func(context.Context, *member.GroupReplica, change) error) {
		m.Handle(g.shards, func(ctx context.Context, _ *txn.DB, c change) (rpc.None, error) {
			r := g.replica(c.Group)
			if r == nil || r.raft == nil {
				return rpc.None{}, commit.ErrNotLeader
			}
			err := fn(ctx, r.raft, c)
			if errors.Is(err, consensus.ErrNotLeader) || errors.Is(err, consensus.ErrClosed) {
				err = commit.ErrNotLeader
			} else if err != nil {
				err = refusal("Raft group %d: %v", c.Group, err)
			}
			return rpc.None{}, err
		})
	}
	handle(addMember, g.add)
	handle(removeMember, g.remove)
	handle(handOver, transfer)
	handle(readdressMember, func(ctx context.Context, r *member.GroupReplica, c change) error {
		return r.Raft().Readdress(ctx, c.Replica, member.GroupAddress(c.Node))
	})
}

// request makes one of these calls.
func (g *Manager) request(ctx context.Context, m shard.GroupMethod[change, rpc.None], c change) error {
	_, err := m.Call(ctx, g.shards, c.Group, c)
	return err
}

// memberOn returns a group's member on a node. Its ID is 0 if there is none.
func memberOn(r consensus.Roster, node uint64) consensus.Member {
	if i := slices.IndexFunc(r.Members, func(x consensus.Member) bool { return member.NodeOf(x) == node }); i >= 0 {
		return r.Members[i]
	}
	return consensus.Member{}
}

// add admits a learner, and waits until it has caught up and votes. The supervisor removes a learner that is left behind.
func (g *Manager) add(ctx context.Context, r *member.GroupReplica, c change) error {
	if memberOn(r.RaftStatus().Roster, c.Node).Voter {
		return nil
	}
	if err := g.remove(ctx, r, c); err != nil { // R3
		return err
	}
	r.SnapshotRate.Store(c.Rate)
	defer r.SnapshotRate.Store(0)
	id, roster, err := r.Raft().Admit(ctx, member.GroupAddress(c.Node))
	if err == nil {
		err = g.assign(ctx, enterReplica, c.Node, assignment{c.Group, id, roster})
	}
	for healthy := r.Clock.Now(); err == nil; err = clock.Sleep(ctx, r.Clock, r.Election/20) {
		s := r.RaftStatus()
		switch peer, present := s.Peers[id]; {
		case memberOn(s.Roster, c.Node).Voter:
			return nil
		case s.Leader != s.Self:
			return consensus.ErrNotLeader
		case present && peer.Silent < r.Election && !peer.Troubled:
			healthy = r.Clock.Now()
		case r.Clock.Now().Sub(healthy) > r.Patience():
			return refusal("the new replica on node %d does not answer, or its disk is full", c.Node)
		}
	}
	return err
}

// remove takes a replica out, unless the rest would have no majority.
func (g *Manager) remove(ctx context.Context, r *member.GroupReplica, c change) error {
	x := memberOn(r.RaftStatus().Roster, c.Node)
	if x.ID == 0 || c.Replica != 0 && c.Replica != x.ID {
		return nil
	}
	if err := r.Raft().Remove(ctx, x.ID); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, r.Election)
	defer cancel()
	_ = g.assign(ctx, pruneReplica, c.Node, assignment{Group: c.Group, Roster: r.RaftStatus().Roster}) // else when the node is back
	return nil
}

// transfer succeeds only on the new leader, so that the caller waits until that serves.
func transfer(ctx context.Context, r *member.GroupReplica, c change) error {
	s := r.RaftStatus()
	to := memberOn(s.Roster, c.Node)
	if !to.Voter {
		return refusal("node %d has no voting replica", c.Node)
	}
	if err := r.Raft().HandOver(ctx, to.ID); err != nil || to.ID == s.Self {
		return err
	}
	return consensus.ErrNotLeader
}
