package raftgroup

import (
	"context"
	"errors"
	"slices"
	"sync"

	"datapunk/cluster/consensus"
	"datapunk/cluster/rpc"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup/layout"
)

// The calls to the meta leader about a node that leaves.
const (
	relieveNode rpc.Method[uint64, rpc.None] = "group.relieve"
	removeNode  rpc.Method[uint64, rpc.None] = "group.remove-node"
)

// pingNode reports whether a node runs.
const pingNode rpc.Method[rpc.None, rpc.None] = "group.ping"

// resignElections is for how many election timeouts a stopping node waits for a moment without transactions.
const resignElections = 3

func (g *Manager) handleDepartures() {
	handle := func(m rpc.Method[uint64, rpc.None], fn func(mover, context.Context, uint64) error) {
		m.Handle(g.shards.RPC, func(ctx context.Context, node uint64) (rpc.None, error) {
			return rpc.None{}, g.asLeader(ctx, func(ctx context.Context, db *shard.DB) error {
				return fn(mover{Manager: g, db: db, patience: g.member.Load().Patience()}, ctx, node)
			})
		})
	}
	pingNode.Handle(g.shards.RPC, func(_ context.Context, none rpc.None) (rpc.None, error) { return none, nil })
	handle(relieveNode, mover.relieve)
	handle(removeNode, mover.removeNode)
}

func (g *Manager) askMetaLeader(ctx context.Context, m rpc.Method[uint64, rpc.None], node uint64) error {
	leader := g.member.Load().RaftStatus().Leader
	if leader == 0 {
		return refusal("the cluster has no leader that this node can reach")
	}
	_, err := m.Call(shareable(ctx), g.shards.RPC, uint64(leader), node)
	return err
}

// InUse reports whether the cluster has data groups.
func (g *Manager) InUse(ctx context.Context) (used bool, err error) {
	if g.member.Load() == nil {
		return false, nil
	}
	err = g.withMeta(ctx, func(ctx context.Context, db *shard.DB) error {
		d, err := g.ownDirectory(ctx, db)
		used = len(d) > 0
		return err
	})
	return used, err
}

// Resign tries briefly to move this node's leaders away without failing any transaction. Close hands over those that are left.
// Neither happens in a group that loses its majority with this node.
func (g *Manager) Resign() {
	m, replicas := g.member.Load(), g.hosted()
	if len(replicas) == 0 {
		return
	}
	others, leads := g.runningPeers(), false
	for _, r := range replicas {
		if s := r.status(); hasMajority(s.Roster, others, member.NodeOf) {
			leads = leads || len(s.Peers) > 0
		} else if r.raft != nil {
			r.raft.SkipHandOver()
		}
	}
	if !hasMajority(m.RaftStatus().Roster, others, func(x consensus.Member) uint64 { return uint64(x.ID) }) {
		m.SkipHandOver()
	} else if leads {
		ctx, cancel := context.WithTimeout(g.life, resignElections*m.Election)
		defer cancel()
		_ = g.askMetaLeader(ctx, relieveNode, m.ID())
	}
}

// runningPeers returns the other nodes, except those that refuse a connection. A slow one counts as running.
func (g *Manager) runningPeers() map[uint64]bool {
	m, running := g.member.Load(), map[uint64]bool{}
	var mu sync.Mutex
	_ = each(m.Members(), func(node uint64) error {
		ctx, cancel := context.WithTimeout(g.life, m.Election/4)
		defer cancel()
		_, err := pingNode.Call(ctx, g.shards.RPC, node, rpc.None{})
		if errors.Is(err, rpc.ErrUnreachable) { // the connection may be from before a restart
			_, err = pingNode.Call(ctx, g.shards.RPC, node, rpc.None{})
		}
		mu.Lock()
		defer mu.Unlock()
		running[node] = node != m.ID() && (ctx.Err() != nil || !errors.Is(err, rpc.ErrUnreachable))
		return nil
	})
	return running
}

// hasMajority reports whether most voters of a group are on some nodes.
func hasMajority(r consensus.Roster, nodes map[uint64]bool, nodeOf func(consensus.Member) uint64) bool {
	margin := 0
	for _, x := range r.Members {
		if x.Voter && nodes[nodeOf(x)] {
			margin++
		} else if x.Voter {
			margin--
		}
	}
	return margin > 0
}

// relieve moves a node's leaders to other replicas.
func (m mover) relieve(ctx context.Context, node uint64) error {
	s, err := m.survey(ctx, m.db)
	if err != nil {
		return err
	}
	for _, step := range m.model(s).Relieve(node) {
		m.unsteady.Store(node, m.member.Load().Clock.Now()) // or the supervisor would return its leaders
		if err := m.lock(step.Group).do(ctx, func() error { return m.apply(ctx, step) }); err != nil {
			return err
		}
	}
	return nil
}

// Drain is Member.Drain after the node's leaders have moved. Its replicas move in the background.
func (g *Manager) Drain(ctx context.Context, name string) error {
	m := g.member.Load()
	node, err := m.Named(name)
	if err != nil {
		return err
	}
	if used, _ := g.InUse(ctx); used {
		_ = g.askMetaLeader(ctx, relieveNode, uint64(node)) // the supervisor moves those that are left
	}
	return m.Drain(ctx, name)
}

// RemoveNode is Member.Remove after the node has left all data groups.
func (g *Manager) RemoveNode(ctx context.Context, name string) error {
	m := g.member.Load()
	node, err := m.Named(name)
	if err != nil {
		return err
	}
	m.TryFresh(0)
	if used, err := g.InUse(ctx); err != nil {
		return err
	} else if !used || node == m.RaftStatus().Leader { // the leader refuses its own removal
		return m.Remove(ctx, name)
	}
	return g.askMetaLeader(ctx, removeNode, uint64(node))
}

func (m mover) removeNode(ctx context.Context, node uint64) error {
	return m.removing.do(ctx, func() error {
		var s *survey
		defer m.leaving.Store(0)
		err := m.creating.do(ctx, func() (err error) { // later groups avoid the node
			if s, err = m.survey(ctx, m.db); err != nil {
				return err
			}
			if err = each(s.groups, func(x *groupState) error { return x.checkRemoval(node) }); err == nil {
				m.leaving.Store(node)
			}
			return err
		})
		if err != nil {
			return err
		}
		for _, x := range s.groups {
			if err := m.lock(x.ID).do(ctx, func() error { return m.evacuate(ctx, x.ID, node) }); err != nil {
				return err
			}
		}
		return m.member.Load().Remove(ctx, member.GroupAddress(node))
	})
}

// checkRemoval fails if the group may need its replica on a node to elect a leader.
func (x *groupState) checkRemoval(node uint64) error {
	if _, has := x.replicas[node]; x.leader == 0 && (has || slices.Contains(x.voters(), node) || slices.Contains(x.Nodes, node)) {
		return refusal("node %d has a replica of Raft group %d, which has no leader", node, x.ID).
			WithHint("Start the group's nodes. If they are gone for good, CALL datapunk.recover_groups().")
	}
	return nil
}

// evacuate takes a node out of a group. The replica of a node that is down is rebuilt later.
func (m mover) evacuate(ctx context.Context, id kv.GroupID, node uint64) error {
	s, err := m.survey(ctx, m.db)
	if err != nil {
		return err
	}
	x := s.group(id)
	if err := x.checkRemoval(node); err != nil || memberOn(x.Raft.Roster, node) == (consensus.Member{}) {
		return err
	}
	if s.reports[node] != nil {
		steps, after := m.model(s).Repair()
		if slices.ContainsFunc(after, func(g layout.Group) bool { return g.ID == id && slices.Contains(g.Replicas, node) }) {
			return refusal("node %d has the only replica of Raft group %d, and no other node can take it", node, id)
		}
		for _, step := range slices.DeleteFunc(steps, func(step layout.Step) bool { return step.Group != id }) {
			if err := m.apply(ctx, step); err != nil {
				return err
			}
		}
	}
	return m.request(ctx, removeMember, change{Group: id, Node: node})
}
