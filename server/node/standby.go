package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"datapunk/catalog/note"
	"datapunk/catalog/store"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/txn"
	"datapunk/server/backup"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/standby"
	"datapunk/server/maintenance/offline"
	"datapunk/server/node/identity"
	"datapunk/types/datetime"
)

// RestoreStandby is Restore for a standby, which gets the newest backup and replays the archive when it runs.
func RestoreStandby(ctx context.Context, t *backup.Target, dir string) (backup.Restored, error) {
	return restorer().RestoreStandby(ctx, t, dir, false)
}

// RestoreStandbyCluster is RestoreStandby for the first node of a standby that keeps shards in data groups.
func RestoreStandbyCluster(ctx context.Context, t *backup.Target, dir string) (backup.Restored, error) {
	return restorer().RestoreStandby(ctx, t, dir, true)
}

// IsStandby reports whether the node follows an archive, by itself or through its cluster.
func (s *service) IsStandby() bool { return s.standby.IsStandby() }

func errOnStandby(what string) error {
	return pgerr.Newf(pgerr.FeatureNotSupported, "%s is not supported on a standby", what).WithHint("SELECT pg_promote() makes it a primary.")
}

// archiveWatcher hides the snapshots of the primary's distributed queries, in which a standby takes no part.
type archiveWatcher struct {
	kv.Watcher
	replay *standby.Replay
}

func (w archiveWatcher) Step(step *kv.Step) error {
	if step.Kind == kv.StepNote {
		if kind, _ := note.Split(step.Value); kind == note.Moment && w.replay.Active() {
			return nil
		}
	}
	return w.Watcher.Step(step)
}

// openStandby prepares replay, for a single standby with its file, or for a member whose store has the state of a standby cluster.
func (s *service) openStandby(alone *standby.File) (err error) {
	f := alone
	if alone == nil {
		f = new(standby.File)
		if *f, err = standby.Decode(s.replayState.Value()); err != nil {
			return err
		}
	} else if store := s.db.Standby(s.watcher); !f.Promoting && (!store.Marked() || store.End() < f.Cursor.End) {
		return errors.New("the standby's data does not match standby.json: it has run as a primary, or has lost writes. Create the standby again")
	}
	t, err := s.engine.Backups.Open(f.Source)
	if err != nil {
		return err
	}
	r := standby.NewReplay(standby.Node{Context: s.ctx, Living: s.living, Data: s.options.Data, DB: s.db, Routed: s.routed, State: s.replayState,
		Keeper: s.engine.Backups.Keeper, Settings: s.configuration, Clock: s.clock, Watcher: func() kv.Watcher { return s.watcher },
		Member: s.Member, Follows: s.engine.Follows, PromoteAlone: s.promoteAlone, Logf: s.journal.Printf, Fatal: s.fatal,
	}, t.WithDeadlines(func(read func()) { go read() }), alone)
	s.watcher = archiveWatcher{s.watcher, r}
	s.standby, s.engine.Replication.Standby = r, r
	s.engine.Replication.LastReplay.Store(int64(datetime.TimestampOf(f.Last)))
	s.journal.Printf("this node is a standby of the archive in %s, at %v", f.Source, f.Cursor.End)
	return nil
}

// promoteAlone makes a single standby writable. A start repeats it after a crash.
func (s *service) promoteAlone(ctx context.Context, store *txn.Standby, last time.Time) error {
	s.endWork()
	err := store.Promote()
	if err == nil {
		err = s.becomeCopy(ctx, s.standby.Target().Name, last, standby.Shards{})
	}
	if err == nil {
		err = cmp.Or(standby.Remove(s.options.Data), s.takeOver(), s.setPassword(ctx, false))
	}
	if err != nil {
		return err
	}
	if err := s.lead(func(context.Context) error { return nil }); err != nil {
		return err
	}
	s.startWork()
	return nil
}

// completePromotion does nothing unless a store that has become writable has the state of a standby cluster: its leader's after the
// decision to promote, or a salvaged one. The next leader repeats it after a crash.
func (s *service) completePromotion() error {
	state := s.replayState.Value()
	if state == nil {
		return nil
	}
	f, err := standby.Decode(state)
	if err != nil {
		return err
	}
	return s.becomeCopy(s.ctx, f.Source, f.Last, f.Shards)
}

// becomeCopy makes a standby's store, which has become writable, that of a restored copy.
func (s *service) becomeCopy(ctx context.Context, source string, last time.Time, shards standby.Shards) error {
	var owner identity.ID
	if s.standby != nil {
		probe, cancel := context.WithTimeout(ctx, archiveProbeTimeout)
		defer cancel()
		owner, _ = s.standby.Target().Owner(probe) // the archive may be lost; the copy succeeds the timeline that it has replayed in any case
	}
	next, err := identity.NextOID(s.db)
	if err == nil {
		err = cmp.Or(shard.Consolidate(ctx, s.db), s.adoptShards(ctx, shards), offline.MarkCopy(ctx, s.db, rand.Reader, identity.Restore{Source: source, Time: last, NextOID: next}, owner))
	}
	if err == nil {
		err = s.replayState.Clear()
	}
	if err == nil {
		s.journal.Printf("the standby is promoted, with the commits up to %s. %s", last.UTC().Format(time.RFC3339Nano), identity.RestoredAdvice)
	}
	return err
}

// Promote implements engine.Monitor.
func (m monitor) Promote(ctx context.Context, before time.Time, acceptLoss bool) error {
	if !m.s.IsStandby() {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "this node is not a standby")
	}
	return m.s.standby.PromoteWith(ctx, standby.Request{Before: before, AcceptLoss: acceptLoss}, true)
}

// StandbyStatus implements engine.Monitor.
func (m monitor) StandbyStatus() []ext.Row {
	if !m.s.IsStandby() {
		return nil
	}
	x := m.s.standby.Status()
	return []ext.Row{{x.Source, x.State(), x.ArchivedThrough, x.ReplayedThrough, max(m.s.clock.Now().Sub(x.ReplayedThrough), 0), x.PendingBytes(),
		m.s.standby.Delay(x.File), ext.NullIf(x.Failure, "")}}
}

func replayCell() []byte { return append(kv.StoragePrefix(nil, store.CellStorage), "standby"...) }

// IsStandby implements member.Host.
func (h host) IsStandby() bool {
	s := h.service.Load()
	return s != nil && s.IsStandby()
}

// Replays implements member.StandbyStore.
func (s *service) Replays() bool { return !s.standby.Replicated().Promoting }

// Relay implements member.StandbyStore.
func (s *service) Relay(t kv.Tenure, over <-chan struct{}, log kv.Log) { s.standby.Relay(t, over, log) }

// found makes the node the first member of a cluster.
func (s *service) found(ctx context.Context, o member.Options) (*member.Member, error) {
	if s.IsStandby() {
		return s.standby.Found(func() (*member.Member, error) { return member.Found(ctx, o, s) })
	}
	if err := s.routed.ForgetGroups(ctx); err != nil {
		return nil, err
	}
	return member.Found(ctx, o, s)
}
