package standby

import (
	"context"
	"encoding/json"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
)

// Shards is the state of a standby that keeps shards in data groups of its own.
type Shards struct {
	Enabled bool `json:"enabled"`
	// Wanted is set once all nodes have joined. Replay waits for that, and then until the backup's shards are Loaded.
	Wanted bool  `json:"wanted,omitempty"`
	Done   int64 `json:"done,omitempty"` // as in shard.ShardSource
	Loaded bool  `json:"loaded,omitempty"`
	// Directory belongs to package group.
	Directory json.RawMessage     `json:"directory,omitempty"`
	Groups    shard.StandbyGroups `json:"groups,omitempty"`
	Epoch     uint32              `json:"epoch,omitempty"` // of the last shard.Replayer
	// Ahead is the end of the last entry of which the groups may have writes (S4).
	Ahead kv.Position `json:"ahead,omitempty"`
}

// ErrAwaitsNodes is why replay has stopped until Shards.Wanted is set.
func ErrAwaitsNodes() *pgerr.Error {
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the standby has no shards yet: join its other nodes, and CALL datapunk.restore_shards()")
}

// UpdateShards changes the state durably.
func (s *Standby) UpdateShards(change func(*Shards)) error {
	return s.save(func(f *File) error {
		if f.Promoting {
			return ErrPromoting()
		}
		change(&f.Shards)
		return nil
	})
}

// prepareShards makes sure of the groups, of the backup's shards in them, and of s.shards.
func (s *Standby) prepareShards(ctx context.Context) (err error) {
	state, db := s.Status().Shards, s.o.Backups.Routed()
	switch {
	case !state.Enabled || s.shards != nil:
		return nil
	case !state.Wanted:
		return ErrAwaitsNodes()
	case state.Groups == nil:
		s.update(func(status *Status) { status.Failure = "" })
		state.Groups, err = db.Node().EnsureGroups(ctx)
	}
	if err == nil { // which also waits for the entries that were proposed
		err = s.UpdateShards(func(x *Shards) { x.Groups, x.Epoch = state.Groups, state.Epoch+1 })
	}
	if err != nil {
		return err
	}
	replayer, err := db.NewReplayer(ctx, state.Groups, state.Epoch+1, &shard.RestoreFilter{TempFile: s.o.Backups.TempFile, Sync: s.o.Store.Sync})
	if err == nil && !state.Loaded {
		err = s.loadShards(ctx, replayer, state.Done)
	}
	if err == nil {
		s.shards = replayer
	}
	return err
}

func (s *Standby) loadShards(ctx context.Context, replayer *shard.Replayer, done int64) error {
	source, err := s.o.Backups.ShardSource(ctx, "")
	if err != nil {
		return err
	}
	source.Done, source.Checkpoint = done, func(done int64) error { return s.UpdateShards(func(x *Shards) { x.Done = done }) }
	if err := replayer.Load(ctx, source); err != nil {
		return err
	}
	return s.UpdateShards(func(x *Shards) { x.Loaded = true })
}

func (s *Standby) applyEntry(ctx context.Context, e *kv.Entry) error {
	if s.shards == nil || e.XID == 0 {
		return s.o.Store.Apply(ctx, e)
	}
	begin := func() error { return s.UpdateShards(func(x *Shards) { x.Ahead = max(x.Ahead, e.End) }) }
	err := s.shards.Apply(ctx, e, begin, func(rest *kv.Entry) error { return s.o.Store.Apply(ctx, rest) })
	if err != nil {
		s.shards = nil
	}
	return err
}
