package offline

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"datapunk/index/column"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
	"datapunk/kv/txn"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/maintenance/integrity"
)

// mergeGroups moves the shards of the directory's replicas into the salvaged store, and reports those of other groups as lost.
// It returns the objects that had shards in data groups.
func (v *salvage) mergeGroups(ctx context.Context, db *txn.DB, objects integrity.Objects) (merged integrity.Objects, _ error) {
	placed, err := shard.ReadPlacement(ctx, db)
	if err == nil {
		err = shard.DropStale(ctx, db, placed)
	}
	if err != nil {
		return nil, err
	}
	for _, id := range placed.Groups(0)[1:] {
		v.lost = true
		sharded := slices.DeleteFunc(slices.Clone(objects), func(o integrity.Object) bool {
			rule := placed.Rule(o.Storage)
			return rule == nil || !slices.Contains(placed.Colocation(rule.Colocation).Groups(), id)
		})
		if merged = append(merged, sharded...); isDataDirectory(raftgroup.Path(v.from, id)) != nil {
			v.report("this node has no replica of Raft group %d", id)
			for _, o := range slices.DeleteFunc(sharded, integrity.Object.Derived) {
				v.report("  lost: its shards of %s", o.Qualified())
			}
		} else if err := v.mergeGroup(ctx, db, placed, id); err != nil {
			return nil, fmt.Errorf("group %d: %w", id, err)
		}
	}
	return merged, shard.Consolidate(ctx, db)
}

func (v *salvage) mergeGroup(ctx context.Context, db *txn.DB, placed *placement.Map, id kv.GroupID) error {
	defer os.RemoveAll(filepath.Join(v.dir, raftgroup.Folder))
	found, err := txn.Salvage(ctx, raftgroup.Path(v.from, id), raftgroup.Path(v.dir, id))
	if err != nil {
		return err
	}
	replica, err := txn.Open(txn.Options{Dir: raftgroup.Path(v.dir, id), Offline: true, Decoder: new(column.Decoder)})
	if err != nil {
		return err
	}
	v.report("merged: the replica of Raft group %d, which may lack recent commits that other groups have", id)
	if n := len(replica.Prepared()); n > 0 {
		v.report("  lost: its part of %d transactions in doubt", n)
	}
	if found.Manifest != nil {
		v.report("  %v: whether a data file is missing cannot be told", found.Manifest)
	}
	if found.WAL != nil {
		v.report("  %v\n  lost: the commits from there on", found.WAL.CorruptionError)
	}
	for storage, versions := range found.Doubtful {
		v.Doubtful[storage] += versions
	}
	for _, b := range found.Blocks {
		b.CorruptionError = InGroup(id, *b.CorruptionError)
		v.Blocks = append(v.Blocks, b)
	}
	return cmp.Or(shard.Absorb(ctx, db, placed, id, replica), replica.Close())
}
