package partition

import (
	"errors"

	"datapunk/kv"

	"github.com/cockroachdb/pebble/v2"
)

// MarkStandby records that the store has another's stream up to a position. It takes effect when the store is opened as a follower.
func (s *Set) MarkStandby(end kv.Position) error {
	err := s.write(func(b *pebble.Batch) error { return errors.Join(mark{end: end}.write(b), Resume{Index: 1}.write(b)) })
	if err != nil {
		return err
	}
	return s.syncStore()
}

// CoverXID raises the ceiling above a replayed XID, because an archive lacks the primary's announcements of ceilings.
func (s *Set) CoverXID(x kv.XID) error {
	s.ids.Lock()
	defer s.ids.Unlock()
	if uint64(x) < s.ids.xid.ceiling {
		return nil
	}
	return s.raise(&s.ids.xid, uint64(x)+xidBlock)
}

// StopFollowing makes a follower's set that of a single node.
func (s *Set) StopFollowing() error {
	if err := Leave(s.Store); err != nil {
		return err
	}
	s.ids.passCeilings()
	s.Stream.Leave()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.member.following.Store(false)
	return nil
}
