package raftgroup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/commit"
	"datapunk/server/cluster/raftgroup/layout"
)

// Plan implements shard.Groups. It is empty before the first Ensure, unless a storage was placed before the cluster was founded.
func (g *Manager) Plan(ctx context.Context) (plan []shard.GroupStep, err error) {
	if g.member.Load() == nil {
		return nil, nil
	}
	err = g.asLeader(ctx, func(ctx context.Context, db *shard.DB) error {
		s, err := g.survey(ctx, db)
		if err != nil || len(s.groups) == 0 && db.Placement().Empty() {
			return err
		}
		steps, _ := g.grown(s).Balance()
		for _, step := range steps {
			plan = append(plan, shard.GroupStep(step))
		}
		return nil
	})
	return plan, err
}

// Apply implements shard.Groups. A step that has been done already succeeds. The first "create group" creates all that are missing.
func (g *Manager) Apply(ctx context.Context, step shard.GroupStep, bytesPerSecond int64) error {
	if step.Action == layout.CreateGroup {
		ids, err := g.Ensure(ctx)
		if err == nil && !slices.Contains(ids, step.Group) {
			return errOutdated(step.Group)
		}
		return err
	}
	return g.asLeader(ctx, func(ctx context.Context, db *shard.DB) error {
		return g.lock(step.Group).do(ctx, func() error {
			s, err := g.survey(ctx, db)
			if err == nil {
				err = g.validate(s, layout.Step(step))
			}
			if err == nil {
				err = mover{Manager: g, db: db, rate: bytesPerSecond}.apply(ctx, layout.Step(step))
			}
			return cmp.Or(ctx.Err(), err)
		})
	})
}

func errOutdated(id kv.GroupID) error {
	return refusal("Raft group %d has changed since the plan was made", id).WithHint("Rebalance again.")
}

// validate refuses a step that would leave a group with too few or too many replicas, or with one in the wrong place.
func (g *Manager) validate(s *survey, step layout.Step) error {
	x, c := s.group(step.Group), g.model(s)
	if x == nil {
		return pgerr.Newf(pgerr.UndefinedObject, "Raft group %d does not exist", step.Group)
	}
	voters := x.voters()
	from, to := slices.Contains(voters, step.From), slices.Contains(voters, step.To)
	switch step.Action {
	case layout.MoveLeader:
		return nil
	case layout.AddReplica, layout.MoveReplica:
		if !to && !slices.ContainsFunc(c.Nodes, func(n layout.Node) bool { return n.ID == step.To && n.State == layout.Up }) {
			return refusal("node %d cannot take a replica", step.To).WithDetail("It is unknown, down, drained or short of disk space.")
		}
	case layout.RemoveReplica:
		to = true // nothing is added
	default:
		return pgerr.Newf(pgerr.InvalidParameterValue, "unknown action %q", step.Action)
	}
	if !from && !to && len(voters) >= c.Voters || from && to && len(voters) <= c.Voters && s.reports[step.From] != nil {
		return errOutdated(step.Group)
	}
	return nil
}

// mover carries out steps. Its user holds the group's lock.
type mover struct {
	*Manager
	db   *shard.DB
	rate int64
	// patience limits the wait for a moment without transactions, unless it is 0.
	patience time.Duration
}

func (m mover) apply(ctx context.Context, step layout.Step) error {
	if step.Action == layout.MoveLeader {
		return m.moveLeader(ctx, step.Group, step.To)
	}
	if step.Action != layout.RemoveReplica {
		if err := m.request(ctx, addMember, change{Group: step.Group, Node: step.To, Rate: m.rate}); err != nil || step.Action == layout.AddReplica {
			return err
		}
		// The route is current, since that call has just used it.
		if route, err := m.shards.Route(ctx, step.Group); err == nil && route.Node == step.From {
			if err := m.moveLeader(ctx, step.Group, step.To); err != nil {
				return err
			}
		}
	}
	return m.request(ctx, removeMember, change{Group: step.Group, Node: step.From})
}

// maxSnapshotWait limits how long a new leader waits for the snapshots that may be older than its store, and that it could not serve.
const maxSnapshotWait = 5 * time.Second

func (m mover) moveLeader(ctx context.Context, id kv.GroupID, to uint64) error {
	if m.IsStandby() { // which has no transactions
		return m.request(ctx, handOver, change{Group: id, Node: to})
	}
	m.shards.AwaitSnapshots(ctx, maxSnapshotWait)
	waiting := ctx
	if m.patience > 0 {
		var cancel func()
		waiting, cancel = context.WithTimeout(ctx, m.patience)
		defer cancel()
	}
	moved := false
	err := m.db.Quiesce(waiting, id, func() error {
		err := m.handOverOnce(ctx, id, to)
		moved = err == nil
		return err
	})
	if moved {
		return nil
	} else if ctx.Err() == nil && waiting.Err() != nil {
		return refusal("a long transaction or a shard move keeps the leader of Raft group %d from moving", id)
	}
	return err
}

// handOverOnce asks only the present leader, since no other is frozen. It waits for the next one.
func (m mover) handOverOnce(ctx context.Context, id kv.GroupID, to uint64) error {
	route, err := m.shards.Route(ctx, id)
	if err != nil {
		return err
	}
	if _, err := handOver.CallAt(ctx, m.shards, route, change{Group: id, Node: to}); !errors.Is(err, commit.ErrNotLeader) && !errors.Is(err, rpc.ErrUnreachable) {
		return err
	}
	if route, err = m.shards.Route(ctx, id); err == nil && route.Node != to {
		return refusal("node %d has not taken over Raft group %d", to, id)
	}
	return err
}
