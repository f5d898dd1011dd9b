// Package standby replays another database's archive into a read-only node or cluster, until that is promoted (decision 058).
//
// Invariants:
//
//	S1  The store has a prefix of one history of the archive, and records its end with each commit.
//	S2  File.Cursor is never ahead of what the store has durably. Replay resumes there, and skips what the store has.
//	S3  File.Promoting is durable before the store becomes writable, and the File is gone before a session writes.
//	S4  Data groups have an entry's writes before the store has its rest, and Shards.Ahead is durable before either.
package standby

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/backup"
)

const (
	pollEvery  = 250 * time.Millisecond // several times for each batch, so that backup.Tail rarely has to list
	retryAfter = 2 * time.Second
	syncEvery  = time.Second
)

// Store is implemented by txn.Standby and txn.Relay.
type Store interface {
	End() kv.Position
	Apply(context.Context, *kv.Entry) error
	Sync(context.Context) error
}

// Options are the parts of the node that a Standby uses.
type Options struct {
	Save    func(File) error // durably
	Store   Store
	Tail    *backup.Tail
	Backups *backup.Keeper
	Clock   clock.Clock
	Delay   func(File) time.Duration
	Logf    func(format string, args ...any)
	// Finish runs once File.Promoting is durable.
	Finish func(ctx context.Context, last time.Time) error
}

// Status is the progress of replay.
type Status struct {
	File
	Failure         string // why replay has stopped
	Archived        kv.Position
	ArchivedThrough time.Time
	ReplayedThrough time.Time // the store has all commits before this time

	Applying  bool
	Requested bool         // a promotion is, and has not ended
	Refusal   *pgerr.Error // of the last promotion
	promotion *promotion
}

// State returns following, paused, stopped or promoting.
func (s Status) State() string {
	switch {
	case s.Requested || s.Promoting:
		return "promoting"
	case s.Failure != "":
		return "stopped"
	case s.Paused && !s.Applying:
		return "paused"
	}
	return "following"
}

// Standby controls the replay of a single node, or that of a cluster during one leader's tenure.
type Standby struct {
	o      Options
	wake   chan struct{}
	held   time.Time       // of the next entry, if the last replay has held that back
	shards *shard.Replayer // nil without data groups, and after an error

	saving  sync.Mutex // held while the File changes or a promotion starts
	retired bool       // guarded by saving

	mu     sync.Mutex
	status Status
}

// New returns a Standby that continues where a file says.
func New(f File, o Options) *Standby {
	return &Standby{o: o, wake: make(chan struct{}, 1), status: Status{File: f, ReplayedThrough: f.Last}}
}

// Status never waits for the archive.
func (s *Standby) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

func (s *Standby) update(change func(*Status)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.status)
}

// save changes the File, unless change fails.
func (s *Standby) save(change func(*File) error) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	if s.retired {
		return ErrFounding()
	}
	f := s.Status().File
	err := change(&f)
	if err == nil {
		err = s.o.Save(f)
	}
	if err == nil {
		s.update(func(status *Status) { status.File, status.ReplayedThrough = f, later(status.ReplayedThrough, f.Last) })
	}
	return err
}

// Pause pauses or resumes replay, also across restarts.
func (s *Standby) Pause(paused bool) error {
	return s.save(func(f *File) error {
		f.Paused = paused
		return s.Status().refuseWhilePromoting()
	})
}

// PauseState is pg_get_wal_replay_pause_state.
func (s Status) PauseState() string {
	switch {
	case !s.Paused:
		return "not paused"
	case s.Applying:
		return "pause requested"
	}
	return "paused"
}

// SetDelay records a member's delay, and forgets those of former members.
func (s *Standby) SetDelay(member uint64, delay time.Duration, members []uint64) error {
	return s.save(func(f *File) error {
		delays := map[uint64]time.Duration{}
		maps.Copy(delays, f.Delays)
		f.Delays, delays[member] = delays, delay
		maps.DeleteFunc(delays, func(id uint64, d time.Duration) bool { return d == 0 || !slices.Contains(members, id) })
		return s.Status().refuseWhilePromoting()
	})
}

// Retire returns the File for a cluster to continue with, and refuses all later changes of it.
func (s *Standby) Retire() (File, error) {
	s.saving.Lock()
	defer s.saving.Unlock()
	status := s.Status()
	err := status.refuseWhilePromoting()
	s.retired = err == nil
	return status.File, err
}

// ErrFounding is the error of a retired Standby.
func ErrFounding() error {
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the standby is becoming a cluster").WithHint("Try again.")
}

// Run replays until the node is promoted or ctx ends. After an error the node has to stop; its next start finishes the promotion.
func (s *Standby) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		switch status := s.Status(); {
		case status.Promoting:
			err := s.o.Finish(context.WithoutCancel(ctx), status.Last)
			s.answer(err)
			return err
		case status.promotion != nil:
			if err := s.endReplay(ctx, status.promotion.Request); err != nil {
				s.o.Logf("the standby was not promoted: %v", err)
				s.answer(err)
			}
		default:
			timer, stop := s.o.Clock.After(s.follow(ctx))
			select {
			case <-ctx.Done():
			case <-s.wake:
			case <-timer:
			}
			stop()
		}
	}
	return nil
}

// follow applies what is due, and returns how long to wait for more.
func (s *Standby) follow(ctx context.Context) time.Duration {
	err := s.replay(ctx, func(committed time.Time) bool {
		status := s.Status()
		delay := s.o.Delay(status.File)
		return !status.Paused && status.promotion == nil && (delay == 0 || s.o.Clock.Now().Sub(committed) >= delay)
	})
	switch before := s.Status().Failure; {
	case ctx.Err() != nil:
	case err != nil && before != pgerr.Message(err):
		s.o.Logf("the standby has stopped at %v, and will retry: %v", s.o.Store.End(), err)
	case err == nil && before != "":
		s.o.Logf("the standby follows the archive again")
	}
	if s.update(func(status *Status) { status.Failure = pgerr.Message(err) }); err != nil {
		s.o.Tail.Relist()
		return retryAfter
	}
	return pollEvery
}

var errHeld = errors.New("standby: the next entry is not due")

// replay applies the archive's entries up to the first that is not due.
func (s *Standby) replay(ctx context.Context, due func(committed time.Time) bool) error {
	if err := s.o.Tail.Poll(ctx, s.o.Clock.Now()); err != nil {
		return err
	}
	end, through := s.o.Tail.Archived()
	s.update(func(status *Status) { status.Archived, status.ArchivedThrough = end, through })
	if err := s.prepareShards(ctx); err != nil {
		return err
	} else if !s.held.IsZero() && !due(s.held) {
		return nil
	}
	s.held = time.Time{}
	s.update(func(status *Status) { status.Applying = !status.Paused })
	defer s.update(func(status *Status) { status.Applying = false })
	if err := s.apply(ctx, due); err == errHeld {
		through = s.held
	} else if err != nil {
		return err
	}
	s.update(func(status *Status) { status.ReplayedThrough = later(status.ReplayedThrough, through) })
	return nil
}

// apply is the part of replay that reads entries.
func (s *Standby) apply(ctx context.Context, due func(time.Time) bool) error {
	at, stored, synced := s.Status().File, s.o.Store.End(), s.o.Clock.Now()
	err := s.o.Tail.Read(ctx, at.Cursor, func(e *kv.Entry) error {
		switch {
		case e.End <= stored: // S2
		case at.Cursor.End < stored:
			return s.o.Tail.Diverged(at.Cursor.End)
		case e.Time.UnixMicro() != at.Cursor.Micros && e.End > at.Shards.Ahead && !due(e.Time): // the entries of a cut stay together
			s.held = e.Time
			return errHeld
		default:
			if err := s.applyEntry(ctx, e); err != nil {
				return err
			}
		}
		if at.Cursor = at.Cursor.After(e); e.XID != 0 {
			at.Last = later(at.Last, e.Time)
		}
		if now := s.o.Clock.Now(); now.Sub(synced) > syncEvery {
			synced = now
			return s.checkpoint(ctx, at)
		}
		return nil
	})
	if failed := s.checkpoint(context.WithoutCancel(ctx), at); failed != nil {
		s.held = time.Time{}
		return failed
	}
	return cmp.Or(ctx.Err(), err)
}

// checkpoint makes replay durable up to a cursor.
func (s *Standby) checkpoint(ctx context.Context, at File) error {
	if at.Cursor == s.Status().Cursor {
		return nil
	}
	if err := s.o.Store.Sync(ctx); err != nil || s.o.Store.End() < at.Cursor.End { // a failed entry took merged ones with it
		return err
	}
	return s.save(func(f *File) error {
		f.Cursor, f.Last = at.Cursor, at.Last
		return nil
	})
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// PendingBytes returns how much of the archive has yet to be replayed.
func (x Status) PendingBytes() int64 { return max(int64(x.Archived)-int64(x.Cursor.End), 0) }
