package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"datapunk/catalog/note"
	"datapunk/ext"
	"datapunk/internal/clock"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/txn"
	"datapunk/server/backup"
	"datapunk/server/config"
	"datapunk/server/identity"
	"datapunk/server/standby"
	"datapunk/types/datetime"
)

// maxStandbyLag is the lag beyond its delay at which a standby warns.
const maxStandbyLag = 2 * time.Minute

// RestoreStandby is Restore for a standby, which gets the newest backup and replays the archive when it runs.
func RestoreStandby(ctx context.Context, t *backup.Target, dir string) (r backup.Restored, err error) {
	err = fillDirectory(t, dir, func(work string) (err error) {
		open := offline(config.Defaults())
		if r, err = t.RestoreBase(ctx, work, open); err != nil {
			return err
		}
		db, err := open(work)
		if err != nil {
			return err
		}
		// Even if it loses its file, the directory must not pass for the primary's.
		err = markCopy(ctx, db, identity.Restore{Source: t.Name, Time: r.Last, NextOID: math.MaxUint32}, identity.ID{})
		return cmp.Or(err, db.(*txn.DB).MarkStandby(r.End.End), db.Close(), standby.File{Source: t.Name, Cursor: r.End, Last: r.Last}.Save(work))
	})
	return r, err
}

// isStandby reports whether the node follows an archive.
func (s *service) isStandby() bool { return s.standby != nil && s.engine.Follows() }

func errOnStandby(what string) error {
	return pgerr.Newf(pgerr.FeatureNotSupported, "%s is not supported on a standby", what).WithHint("SELECT pg_promote() makes it a primary.")
}

// archiveWatcher hides the snapshots of the primary's distributed queries, in which a standby takes no part.
type archiveWatcher struct{ kv.Watcher }

func (w archiveWatcher) Step(step *kv.Step) error {
	if step.Kind == kv.StepNote {
		if kind, _ := note.Split(step.Value); kind == note.Moment {
			return nil
		}
	}
	return w.Watcher.Step(step)
}

func (s *service) openStandby(f standby.File) error {
	store := s.db.Standby(archiveWatcher{s.watcher})
	if !f.Promoting && (!store.Marked() || store.End() < f.Cursor.End) {
		return errors.New("the standby's data does not match standby.json: it has run as a primary, or has lost writes. Create the standby again")
	}
	t, err := s.engine.Backups.Open(f.Source)
	if err != nil {
		return err
	}
	t = t.WithDeadlines(func(read func()) { go read() })
	s.standby = standby.New(f, standby.Options{Data: s.options.Data, Store: store, Tail: t.Tail(f.Cursor.Line, s.engine.Backups.Scratch),
		Clock: clock.Wall{}, Delay: s.applyDelay, Logf: s.journal.Printf,
		Finish: func(ctx context.Context, last time.Time) error { return s.finishPromotion(ctx, store, t, last) }})
	s.engine.Replication.Standby = s.standby
	s.engine.Replication.LastReplay.Store(int64(datetime.TimestampOf(f.Last)))
	s.journal.Printf("this node is a standby of the archive in %s, at %v", f.Source, store.End())
	return nil
}

func (s *service) applyDelay() time.Duration {
	ms := knob.RecoveryMinApplyDelay.In(s.configuration)
	return time.Duration(ms) * time.Millisecond
}

// startReplay runs a standby apart from the other background work, which its promotion restarts.
func (s *service) startReplay() {
	ctx, cancel := context.WithCancel(s.ctx)
	var running sync.WaitGroup
	s.endReplay = func() { cancel(); running.Wait() }
	running.Go(func() {
		if err := s.standby.Run(ctx); err != nil {
			s.fatal(fmt.Errorf("promote the standby: %w", err))
		}
	})
}

// finishPromotion makes a standby a restored copy. A start repeats it after a crash.
func (s *service) finishPromotion(ctx context.Context, store *txn.Standby, t *backup.Target, last time.Time) error {
	probe, cancel := context.WithTimeout(ctx, archiveProbeTimeout)
	defer cancel()
	owner, _ := t.Owner(probe) // the archive may be lost; the copy succeeds the timeline that it has replayed in any case
	s.endWork()
	next, err := identity.NextOID(s.db)
	if err = cmp.Or(err, store.Promote()); err == nil {
		err = cmp.Or(shard.Consolidate(ctx, s.db), markCopy(ctx, s.db, identity.Restore{Source: t.Name, Time: last, NextOID: next}, owner))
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
	s.journal.Printf("the standby is promoted, with the commits up to %s. %s", last.UTC().Format(time.RFC3339Nano), identity.RestoredAdvice)
	return nil
}

// Promote implements recovery.Monitor.
func (m monitor) Promote(ctx context.Context, before time.Time, acceptLoss bool) error {
	if !m.s.isStandby() {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "this node is not a standby")
	}
	return m.s.standby.PromoteAt(ctx, standby.Request{Before: before, AcceptLoss: acceptLoss}, true)
}

// StandbyStatus implements recovery.Monitor.
func (m monitor) StandbyStatus() []ext.Row {
	if !m.s.isStandby() {
		return nil
	}
	x := m.s.standby.Status()
	return []ext.Row{{x.Source, x.State(), x.ArchivedThrough, x.ReplayedThrough, max(time.Since(x.ReplayedThrough), 0), pendingBytes(x),
		m.s.applyDelay(), ext.NullIf(standby.Message(x.Err), "")}}
}

func pendingBytes(x standby.Status) int64 { return max(int64(x.Archived)-int64(x.Cursor.End), 0) }

func (h *healthChecks) addStandby(x standby.Status, delay time.Duration) {
	row := h.add("standby", "ok", "%s, with the commits of %s up to %v ago", x.State(), x.Source, ageOf(x.ReplayedThrough))
	switch {
	case x.Err != nil:
		row.State, row.Detail = "failing", "replay has stopped: "+standby.Message(x.Err)
		row.Remedy = "Make the archive readable and complete, or create the standby again."
	case x.Paused:
		row.State, row.Remedy = "warning", "SELECT pg_wal_replay_resume()."
	case ageOf(x.ReplayedThrough) > delay+maxStandbyLag:
		row.State, row.Remedy = "warning", "Check that the primary is archiving, and that pending_bytes of datapunk.standby_status falls."
	}
}
