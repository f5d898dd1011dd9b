package rebalance

import (
	"context"
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
)

// ColocationOf returns that of a hash-distributed table.
func ColocationOf(s ext.Session, table *desc.Relation) (*placement.Colocation, error) {
	m := distribution.MapOf(s.Store())
	if rule := m.Rule(kv.StorageID(table.Storage)); rule != nil && distribution.SpecOf(table).Column != "" {
		return m.Colocation(rule.Colocation), nil
	}
	return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "\"%s\" is not a hash-distributed table", table.Name)
}

func errDropped(colocation uint32) error {
	return pgerr.Newf(pgerr.UndefinedObject, "colocation group %d does not exist", colocation)
}

// Group validates the number of a group. It first creates the groups that the cluster's size calls for.
func (r *Rebalancer) Group(ctx context.Context, number int64) (kv.GroupID, error) {
	if number == int64(kv.MetaGroup) {
		return kv.MetaGroup, nil
	}
	groups, err := r.db.Node().EnsureGroups(ctx)
	if err == nil && !slices.ContainsFunc(groups, func(g kv.GroupID) bool { return int64(g) == number }) {
		err = pgerr.Newf(pgerr.UndefinedObject, "group %d does not exist", number).WithHint("The view datapunk.raft_groups lists the groups.")
	}
	return kv.GroupID(number), err
}

// Move moves the shard that has a bucket, unless it is in that group.
func (r *Rebalancer) Move(ctx context.Context, colocation uint32, b placement.Bucket, to kv.GroupID) error {
	return r.exclusively(ctx, func() error { return r.moveOne(ctx, colocation, b, to) })
}

func (r *Rebalancer) moveOne(ctx context.Context, colocation uint32, b placement.Bucket, to kv.GroupID) error {
	c := r.db.Placement().Colocation(colocation)
	if c == nil {
		return errDropped(colocation)
	} else if c.Owner(b) == to {
		return r.db.Sweep(ctx, colocation)
	} else if pinned(c) {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot move a shard of a table that is still being distributed").WithHint(finishHint)
	}
	return r.move(ctx, colocation, to, c.Shards[c.Find(b)])
}

// move moves shards of one group.
func (r *Rebalancer) move(ctx context.Context, colocation uint32, to kv.GroupID, shards ...placement.Shard) error {
	m := shard.Move{Colocation: colocation, From: shards[0].Group, To: to, BytesPerSecond: r.bytesPerSecond()}
	for _, s := range shards {
		m.Buckets.AddShard(s)
	}
	if err := r.db.Move(ctx, m); err != nil {
		return err
	}
	r.moves.Add(int64(len(shards)))
	r.host.Logf("moved %d shards of colocation group %d from group %d to group %d", len(shards), colocation, m.From, to)
	return nil
}

// Split makes buckets the first of their shards. No row moves.
func (r *Rebalancer) Split(ctx context.Context, colocation uint32, at ...placement.Bucket) error {
	var added int
	err := r.db.Update(ctx, func(t *shard.Txn) error {
		return t.UpdateColocation(ctx, colocation, kv.Wait{}, func(c *placement.Colocation) (*placement.Colocation, error) {
			if c == nil {
				return nil, errDropped(colocation)
			}
			before := len(c.Shards)
			for _, b := range at {
				c.Split(b)
			}
			added = len(c.Shards) - before
			return c, nil
		})
	})
	if err == nil {
		r.splits.Add(int64(added))
	}
	return err
}

func (r *Rebalancer) apply(ctx context.Context, step Step) error {
	switch step.Action {
	case SplitShard:
		return r.Split(ctx, step.Colocation, step.Shards[0].First)
	case MoveShards:
		return r.move(ctx, step.Colocation, kv.GroupID(step.To), step.Shards...)
	}
	return r.db.Node().Groups.Apply(ctx, step.GroupStep, r.bytesPerSecond())
}

func (r *Rebalancer) bytesPerSecond() int64 {
	kB, _ := strconv.ParseInt(r.host.Setting(rateSetting), 10, 64)
	return kB << 10
}
