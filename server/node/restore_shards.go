package node

import (
	"context"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/internal/clock"
	"datapunk/kv/shard"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/cluster/standby"
)

// RestoreShards implements engine.Monitor.
func (m monitor) RestoreShards(ctx context.Context, source string) error {
	switch s := m.s; {
	case s.IsStandby() && source != "":
		return errOnStandby("another source")
	case s.IsStandby():
		return s.standby.LoadShards(ctx)
	case !s.routed.Leads():
		return shard.ErrNeedsLeader("restoring shards")
	case s.routed.CheckRestored() != nil:
		if err := (shardHost{s}).AdmitRule(ctx); err != nil {
			return err
		}
	}
	return m.s.engine.Backups.RestoreShards(ctx, source)
}

// replayer returns that of a standby's leader, or nil.
func (h groupHost) replayer() *standby.Standby {
	if s := h.service.Load(); s != nil && s.IsStandby() {
		return s.standby.Replayer()
	}
	return nil
}

func (h groupHost) RelaysShards() bool {
	r := h.replayer()
	return r != nil && r.Status().Shards.Wanted
}

func (h groupHost) StandbyDirectory() []byte {
	if s := h.service.Load(); s != nil && s.standby != nil {
		return s.standby.Replicated().Shards.Directory
	}
	return nil
}

func (h groupHost) UpdateStandbyDirectory(change func([]byte) []byte) error {
	if r := h.replayer(); r != nil {
		return r.UpdateShards(func(x *standby.Shards) { x.Directory = change(x.Directory) })
	}
	return consensus.ErrNotLeader
}

// adoptShards is a part of a promotion. A salvaged store has no groups, so its shards stay refused.
func (s *service) adoptShards(ctx context.Context, state standby.Shards) error {
	if !state.Enabled {
		return nil
	} else if s.standby == nil {
		return s.engine.Backups.AdoptShards(ctx, nil)
	} else if err := raftgroup.AdoptDirectory(ctx, s.routed, state.Directory); err != nil {
		return err
	}
	return s.engine.Backups.AdoptShards(ctx, state.Groups)
}

// openAdoptedShards completes a promotion on the meta leader.
func (s *service) openAdoptedShards(ctx context.Context) {
	for logged := ""; s.engine.Backups.HasAdoptedShards(); {
		if err := s.engine.Backups.RestoreShards(ctx, ""); err != nil && ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			s.journal.Printf("could not open the shards of the promoted standby, and will retry: %v", err)
		}
		if clock.Sleep(ctx, s.clock, time.Second) != nil {
			return
		}
	}
}
