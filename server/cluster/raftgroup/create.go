package raftgroup

import (
	"cmp"
	"context"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/cluster/raftgroup/layout"
)

// Ensure implements shard.Groups. If datapunk.raft_groups was lowered, it returns only that many.
func (g *Manager) Ensure(ctx context.Context) (ids []kv.GroupID, err error) {
	if g.member.Load() == nil {
		return []kv.GroupID{kv.MetaGroup}, nil
	}
	err = g.asLeader(ctx, func(ctx context.Context, db *shard.DB) error {
		return g.creating.do(ctx, func() error {
			ids, err = g.grow(ctx, db)
			return err
		})
	})
	if err == nil && len(ids) == 0 {
		err = refusal("no node can take a Raft group").WithDetail("All nodes are drained, down or short of disk space.")
	}
	return ids[:min(len(ids), cmp.Or(g.host.WantedGroups(), len(ids)))], err
}

// grow creates the missing groups, and returns all that are ready.
func (g *Manager) grow(ctx context.Context, db *shard.DB) ([]kv.GroupID, error) {
	d, err := g.ownDirectory(ctx, db)
	if err != nil || len(d.ready()) >= cmp.Or(g.host.WantedGroups(), len(g.shards.RPC.Nodes())) {
		return d.ready(), err
	}
	s, err := g.survey(ctx, db)
	if err != nil {
		return nil, err
	}
	_, after := g.grown(s).Balance()
	missing := after[len(s.groups):]
	if len(missing) == 0 {
		return d.ready(), nil
	}
	for batch := range slices.Chunk(missing, maxConcurrent) {
		if err := g.createGroups(ctx, db, batch); err != nil {
			return nil, cmp.Or(ctx.Err(), err)
		}
	}
	if s, err = g.survey(ctx, db); err != nil { // which tells all nodes of the new groups
		return nil, err
	}
	return s.directory.ready(), nil
}

// maxConcurrent limits the groups that are created or repaired at a time.
const maxConcurrent = 8

// createGroups follows R1.
func (g *Manager) createGroups(ctx context.Context, db *shard.DB, groups []layout.Group) error {
	reserved := sliceutil.Map(groups, func(x layout.Group) record { return record{ID: x.ID} })
	if err := g.saveRecords(ctx, db, reserved...); err != nil {
		return err
	}
	return each(groups, func(x layout.Group) error {
		if err := g.assign(ctx, foundReplica, x.Leader, assignment{Group: x.ID}); err != nil {
			return err
		}
		if err := each(x.Replicas, func(node uint64) error { return g.request(ctx, addMember, change{Group: x.ID, Node: node}) }); err != nil {
			return err
		}
		return g.saveRecords(ctx, db, record{ID: x.ID, Ready: true, Nodes: slices.Sorted(slices.Values(x.Replicas))})
	})
}

// sweep deletes the replicas of groups whose creation was interrupted.
func (g *Manager) sweep(ctx context.Context, db *shard.DB, s *survey) error {
	if len(s.groups) == len(s.directory) || !g.creating.tryLock() {
		return nil
	}
	d, err := g.ownDirectory(ctx, db) // a creation may have ended since the survey
	g.creating.unlock()
	for _, r := range d {
		for node, report := range s.reports {
			if _, has := report.Replicas[r.ID]; has && !r.Ready {
				err = cmp.Or(err, g.assign(ctx, abandonReplica, node, assignment{Group: r.ID}))
			}
		}
	}
	return err
}
