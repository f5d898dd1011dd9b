package standby

import (
	"context"
	"errors"
	"time"

	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/server/backup"
)

// Request says where a promotion ends replay. The zero Request applies the whole archive.
type Request struct {
	Before     time.Time // commits from this time on are left out
	AcceptLoss bool      // promote even if replay cannot get that far
}

type promotion struct {
	Request
	done chan error
}

func (s Status) refuseWhilePromoting() error {
	if s.Requested || s.Promoting {
		return ErrPromoting()
	}
	return nil
}

// ErrPromoting refuses what a promotion excludes.
func ErrPromoting() *pgerr.Error {
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "standby promotion is ongoing")
}

// PromoteAt starts a promotion, which overrides the delay and a pause. It continues if ctx ends.
func (s *Standby) PromoteAt(ctx context.Context, r Request, wait bool) (err error) {
	if err := (backup.Moment{Time: r.Before}).CheckPast(s.o.Clock.Now()); err != nil {
		return err
	}
	p := &promotion{r, make(chan error, 1)}
	s.saving.Lock()
	if s.retired {
		err = ErrFounding()
	} else if err = s.Status().refuseWhilePromoting(); err == nil {
		s.update(func(status *Status) { status.promotion, status.Requested, status.Refusal = p, true, nil })
	}
	s.saving.Unlock()
	background.Wake(s.wake)
	if err != nil || !wait {
		return err
	}
	select {
	case err := <-p.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// answer ends the requested promotion, if there is one.
func (s *Standby) answer(err error) {
	s.update(func(status *Status) {
		if status.promotion != nil {
			status.promotion.done <- err
			status.promotion, status.Requested = nil, false
			status.Refusal, _ = errors.AsType[*pgerr.Error](err)
		}
	})
}

// endReplay applies what a promotion asks for, and commits the node to it (S3).
func (s *Standby) endReplay(ctx context.Context, r Request) error {
	wanted := func(committed time.Time) bool { return r.Before.IsZero() || committed.Before(r.Before) }
	s.o.Tail.Relist()
	err := s.replay(ctx, wanted)
	prepared := s.o.Tail.Prepared()
	switch last, shards := s.Status().Last, s.Status().Shards; {
	case ctx.Err() != nil:
		return ctx.Err()
	case shards.Enabled && !shards.Loaded:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the standby cannot be promoted without its shards: %s", pgerr.Message(err))
	case !wanted(last):
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the standby has already replayed up to %s", last.UTC().Format(time.RFC3339Nano)).
			WithHint("datapunk restore --at restores an earlier time.")
	case !r.Before.IsZero() && s.o.Store.End() > s.Status().Cursor.End: // after a crash only the archive has the times of those commits
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the standby cannot tell the time of its last commit: %s", pgerr.Message(err))
	case err != nil && !r.AcceptLoss:
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the standby cannot finish replay: %s", pgerr.Message(err)).
			WithHint("CALL datapunk.promote(accept_loss => true) promotes it without the remaining commits.")
	case len(prepared) > 0 && r.Before.IsZero() && !r.AcceptLoss:
		return pgerr.Unsupported("promoting a standby whose primary has prepared transactions").WithDetail("The archive lacks %q.", prepared).
			WithHint("End them on the primary. CALL datapunk.promote(accept_loss => true) promotes it without them.")
	case shards.Ahead > s.o.Store.End():
		s.o.Logf("the standby is promoted with only a part of the commits between %v and %v: %v", s.o.Store.End(), shards.Ahead, err)
	case err != nil:
		s.o.Logf("the standby is promoted without the commits after %v: %v", s.o.Store.End(), err)
	}
	if len(prepared) > 0 && r.Before.IsZero() {
		s.o.Logf("the standby is promoted without the prepared transactions %q", prepared)
	}
	return s.save(func(f *File) error { f.Promoting = true; return nil })
}
