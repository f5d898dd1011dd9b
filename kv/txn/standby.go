package txn

import (
	"context"
	"io"

	"datapunk/kv"
	"datapunk/kv/stream"
)

// MarkStandby turns a store restored from a backup into a standby. It records that the store has the primary's commits
// up to the stream position end, so that it can be opened with Options.Member and replay from there.
func (db *DB) MarkStandby(end kv.Position) error { return db.pipeline.MarkStandby(end) }

// Standby is a read-only store that replays the commits of a primary from an archive, rather than from a Raft log. It
// must be used by one goroutine only.
type Standby struct {
	r       *replica
	watcher kv.Watcher
}

// Standby returns the store as a standby. It must have been opened with Options.Member and without a log.
func (db *DB) Standby(w kv.Watcher) *Standby {
	db.replica.redo.mayReplaceAll = true
	return &Standby{&db.replica, w}
}

// Marked reports whether the store knows its position in the primary's commit stream (see MarkStandby), which it needs
// to continue replay. Opening the store as an ordinary single node clears that position.
func (s *Standby) Marked() bool { return s.r.db.rejoined.Index != 0 }

// End returns the position in the primary's commit stream up to which the standby has committed. The position is stored
// atomically with each commit, so replay can resume there after a crash.
func (s *Standby) End() kv.Position {
	written, _ := s.r.db.pipeline.Stream.Ends()
	return written
}

// Apply replays the next archived commit. Consecutive small ones are merged into one local transaction, which may stay
// open until Sync. An error rolls that transaction back, so the caller must resume from End.
func (s *Standby) Apply(ctx context.Context, e *kv.Entry) (err error) {
	defer s.abandonIf(&err)
	r, large := s.r, e.Size() > maxMergedBytes
	if large || e.XID == 0 || r.redo.t != nil && r.redo.t.buf.size() > maxMergedBytes {
		if err := r.commit(ctx); err != nil {
			return err
		}
	}
	record := recordOf(e)
	if e.XID == 0 {
		if record.Body, err = io.ReadAll(io.NewSectionReader(e.Steps, 0, e.Size())); err != nil {
			return err
		}
		return r.cell(record)
	}
	if err := r.db.pipeline.CoverXID(e.XID); err != nil {
		return err
	}
	alone := large
	if !alone {
		if alone, err = changesStorages(&r.redo.steps, e); err == nil && alone {
			err = r.commit(ctx)
		}
	}
	if err == nil {
		r.redo.readsFirst = !large
		err = r.stepsFrom(ctx, record, e.Steps, s.watcher)
	}
	if err == nil && alone {
		err = r.commit(ctx)
	}
	if err == nil {
		r.latest = kv.TimestampOf(e.Time)
	}
	return err
}

func recordOf(e *kv.Entry) *stream.Record {
	return &stream.Record{Kind: stream.Commit, End: e.End, XID: e.XID, At: e.At, Time: e.Time.UnixMicro(), Size: e.Size()}
}

// changesStorages reports whether an archived commit does more than write user rows, for example changes the catalog or
// creates a storage. Such a commit must not be merged with others during replay. In the Raft log a flag
// (stream.Record.Landmark) says so, but the archive does not keep it.
func changesStorages(steps *kv.StepReader, e *kv.Entry) (bool, error) {
	for steps.Reset(e); ; {
		step, err := steps.Next()
		if step == nil || err != nil {
			return false, err
		}
		if step.Kind != kv.StepNote && (step.Kind > kv.StepDelete || step.Storage() < kv.FirstStorage) {
			return true, nil
		}
	}
}

func (s *Standby) abandonIf(err *error) {
	if *err != nil && s.r.redo.t != nil {
		s.r.abandon()
	}
}

// Sync makes the applied entries durable and visible.
func (s *Standby) Sync(ctx context.Context) (err error) {
	defer s.abandonIf(&err)
	pipeline := s.r.db.pipeline
	if err = s.r.commit(ctx); err == nil {
		err = pipeline.Oracle.WaitVisible(ctx, pipeline.Oracle.NewestApplied(), pipeline.Store.Failed)
	}
	if err != nil {
		return err
	}
	if s.r.latest != 0 {
		s.watcher.Shown(s.r.latest)
	}
	return pipeline.SyncLog()
}

// Promote makes the standby writable. Sync must be called first.
func (s *Standby) Promote() error { return s.r.db.pipeline.StopFollowing() }
