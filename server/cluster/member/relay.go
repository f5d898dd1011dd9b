package member

import (
	"context"

	"datapunk/kv"
)

// The Raft leader of a standby cluster relays an archive into the log. Its store follows like the others, so its State is
// Following until the cluster is promoted (decision 058).

// StandbyStore is a Store that may belong to a standby cluster.
type StandbyStore interface {
	// IsStandby reports whether it does.
	IsStandby() bool
	// Replays reports whether it does, and the log has no decision to promote the cluster.
	Replays() bool
	// Relay starts to propose the archive's entries, until over is closed or the store is.
	Relay(t kv.Tenure, over <-chan struct{}, log kv.Log)
}

// standby returns the store if it belongs to a standby cluster, or nil.
func (s *serving) standby() StandbyStore {
	if store, ok := s.Store.(StandbyStore); ok && s.tenure == nil && store.IsStandby() {
		return store
	}
	return nil
}

// leadStandby lets a Raft leader that has followed its whole log relay the archive, or complete a promotion.
func (m *replica) leadStandby(ctx context.Context, s *serving, store StandbyStore, last kv.LogEntry) error {
	switch t := m.group.Leading(last.Term); {
	case t == nil || last.Index < m.group.Status().Last:
	case !store.Replays():
		return m.lead(ctx, s, t, last)
	case t != s.relay:
		s.relay = t
		store.Relay(tenure{t}, t.Over(), committed{m.group})
		m.Log("this node is the standby leader now, in term %d", last.Term)
	}
	return nil
}

// leadsOrRelays reports whether the store has had a tenure of either kind.
func (s *serving) leadsOrRelays() bool { return s.tenure != nil || s.relay != nil }
