package backup

import (
	"cmp"
	"context"
	"os"
	"slices"

	"datapunk/internal/durable"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/store"
	"datapunk/kv/txn"
	"datapunk/server/node/identity"
)

// A restore onto a cluster reads the backup and the archive twice: offline for the meta group, and in the new cluster for the shards.

// pendingShards tells the second pass what the first has read. docs/format/backup.md describes it.
type pendingShards struct {
	Source  string        `json:"source"`
	Backup  string        `json:"backup"`
	From    mark          `json:"from"`
	To      mark          `json:"to"`
	Omitted shard.Omitted `json:"omitted"`
	// Standby replaces the rest after a promotion.
	Standby shard.StandbyGroups `json:"standby,omitempty"`
}

const (
	pendingCell  identity.Cell[*pendingShards] = "restore shards"
	progressCell identity.Cell[int64]          = "restored writes"
)

// sequential returns the target in a form whose entries need no disk space, but can be read only once and in order.
func (t *Target) sequential() *Target {
	return &Target{Name: t.Name, Keys: t.Keys, shelf: t.shelf, streams: true}
}

// RestoreMeta is Restore without the rows of placed storages, which Keeper.RestoreShards adds.
func (t *Target) RestoreMeta(ctx context.Context, at Moment, dir string, open func(dir string) (kv.DB, error)) (Restored, error) {
	return t.filtered(dir, func(f *shard.RestoreFilter) (Restored, error) { return t.sequential().restore(ctx, at, dir, open, f) })
}

// filtered repeats a restore until its filter has omitted nothing that the meta group needs.
func (t *Target) filtered(dir string, restore func(*shard.RestoreFilter) (Restored, error)) (Restored, error) {
	filter := &shard.RestoreFilter{TempFile: func() (shard.TempFile, error) { return tempFile(dir, t.Keys) }}
	for {
		r, err := restore(filter)
		if err != nil || !filter.Incomplete() {
			return r, err
		}
		if err := cmp.Or(os.RemoveAll(dir), durable.MkdirAll(dir, 0o700)); err != nil {
			return r, err
		}
	}
}

// deferShards records what a restore has omitted. from is where it has begun to replay the archive.
func (t *Target) deferShards(ctx context.Context, db kv.DB, from mark, r *Restored) error {
	omitted, err := r.filter.Finish(ctx, db)
	if r.LacksShards = omitted != nil; err != nil {
		return err
	}
	return cmp.Or(db.(*txn.DB).UpgradeFormat(store.FormatOrderedCommits), // earlier versions would show empty tables
		pendingCell.Store(ctx, db, &pendingShards{t.Name, r.Backup.Name, from, r.End.mark, omitted, nil}), progressCell.Store(ctx, db, 0))
}

// RestoreShards completes RestoreMeta on the meta leader, or continues an interrupted call. source is "" unless the target has moved.
func (k *Keeper) RestoreShards(ctx context.Context, source string) error {
	if k.Routed().CheckRestored() == nil {
		return ErrNoShards()
	}
	s, err := k.ShardSource(ctx, source)
	if err == nil {
		s.Done, err = progressCell.Load(k.DB)
	}
	if err != nil {
		return err
	}
	s.Checkpoint = func(done int64) error { return progressCell.Store(ctx, k.DB, done) }
	return k.Routed().LoadShards(ctx, s)
}

// ErrNoShards refuses a call that has nothing to restore.
func ErrNoShards() error {
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "no shards are waiting in a backup")
}

// ShardSource returns what the restore of this store has omitted, without any progress.
func (k *Keeper) ShardSource(ctx context.Context, source string) (s shard.ShardSource, _ error) {
	p, err := pendingCell.Load(k.DB)
	if err != nil || p == nil {
		return s, cmp.Or(err, ErrNoShards())
	} else if s.Omitted, s.Standby = p.Omitted, p.Standby; len(p.Omitted) == 0 {
		return s, nil
	}
	t, err := k.Open(cmp.Or(source, p.Source))
	if err != nil {
		return s, err
	}
	m, err := t.manifest(ctx, p.Backup)
	s.Read = func(fn func(*kv.Entry) error) error { return t.sequential().readAgain(ctx, m, p.From, p.To, fn) }
	return s, err
}

// AdoptShards records that RestoreShards finds the shards in the groups of a promoted standby, or for nil nowhere.
func (k *Keeper) AdoptShards(ctx context.Context, groups shard.StandbyGroups) error {
	if groups == nil {
		return pendingCell.Store(ctx, k.DB, nil)
	}
	return pendingCell.Store(ctx, k.DB, &pendingShards{Standby: groups})
}

// HasAdoptedShards reports whether such shards wait for RestoreShards.
func (k *Keeper) HasAdoptedShards() bool {
	if k.Routed().CheckRestored() == nil {
		return false
	}
	p, _ := pendingCell.Load(k.DB) // RestoreShards reports damage
	return p != nil && p.Standby != nil
}

// readAgain passes the placed rows and the changes of a backup, and then exactly the archive's entries between two marks.
func (t *Target) readAgain(ctx context.Context, m *Manifest, from, to mark, fn func(*kv.Entry) error) error {
	if m.Version == groupsVersion {
		if err := t.shardEntries(ctx, m, "", fn); err != nil {
			return err
		}
	}
	if from == to {
		return nil
	}
	all, err := t.batches(ctx)
	if err != nil {
		return err
	}
	w := trail{target: t, at: from, batches: slices.DeleteFunc(all, func(b batch) bool { return b.line != m.Line })}
	err = w.walk(ctx, func(e *kv.Entry) error {
		if e.End < to.End {
			return fn(e)
		} else if markOf(e) != to {
			return errOther
		}
		return cmp.Or(fn(e), errEnough)
	})
	switch err {
	case errEnough:
		return nil
	case errOther:
		return pgerr.Newf(pgerr.DataCorrupted, "the archive in %s has another history than the one that was restored", t.Name)
	case nil:
		return t.gap(w.at.End, batch{line: m.Line, from: to.End})
	}
	return err
}
