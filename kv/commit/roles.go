package commit

import (
	"context"
	"errors"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
)

// MarkStandby records that the store has replayed a primary's commit stream up to position end, so that it continues
// from there when it is next opened as a follower.
func (s *Pipeline) MarkStandby(end kv.Position) error {
	err := s.Store.Update(func(b *pebble.Batch) error { return errors.Join(mark{end: end}.write(b), Resume{Index: 1}.write(b)) })
	if err != nil {
		return err
	}
	return s.syncStore()
}

// CoverXID raises the persisted upper bound on XIDs above x, which was replayed from an archive, so that x is never
// allocated again. The archive lacks the records by which the primary raised its own bound.
func (s *Pipeline) CoverXID(x kv.XID) error {
	s.ids.Lock()
	defer s.ids.Unlock()
	if uint64(x) < s.ids.xid.ceiling {
		return nil
	}
	return s.raise(&s.ids.xid, uint64(x)+xidBlock)
}

// StopFollowing promotes a follower to a standalone node that accepts writes.
func (s *Pipeline) StopFollowing() error {
	if err := Leave(s.Store); err != nil {
		return err
	}
	s.ids.skipToCeilings()
	s.Stream.Leave()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.member.following.Store(false)
	return nil
}

// Lead makes the store the Raft leader for the term t, whose first log entry is first, and returns the point from which
// a restart would read the log. The context life must last until the store closes; it bounds waits for replication.
func (s *Pipeline) Lead(ctx, life context.Context, t kv.Tenure, first kv.LogEntry) (Resume, error) {
	m := &s.member
	m.tenure.Store(&tenure{t, life, first.Term})
	s.Stream.LogAll(true)
	if s.Following() {
		s.ids.skipToCeilings()
	} else if err := s.OutwaitWriters(ctx); err != nil { // their writes have no records
		s.Stream.LogAll(false)
		m.tenure.Store(nil)
		return Resume{}, err
	}
	r, err := s.startRecording(first)
	if err == nil {
		err = s.AnnounceHolds() // before any commit, whose stream entry is kept only for these holds
	}
	if err == nil {
		m.following.Store(false)
	}
	return r, err
}
