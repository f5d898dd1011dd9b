package session

import (
	"context"
	"sync/atomic"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/cluster/follower"
	"datapunk/server/monitor/stats"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/readonly"
)

// role is what the node is in its cluster.
type role struct {
	follows atomic.Bool
	sure    atomic.Pointer[func(context.Context) error] // of a leader: that it still is
	changed atomic.Uint64                               // the last redone commit that changed the catalog

	processes stats.PeerTable
}

// Follow makes the engine that of a follower, before it has sessions. What it returns hears what the store redoes.
func (e *Engine) Follow() kv.Watcher {
	e.role.follows.Store(true)
	if e.DB != nil {
		e.notifications.Relay(nil, e.DB.Visible(), true)
	}
	return e.NewWatcher()
}

// NewWatcher returns what keeps the engine's memory current with commits that its own sessions have not made.
func (e *Engine) NewWatcher() kv.Watcher {
	return follower.NewWatcher(follower.Node{Catalog: e.Catalog, Rows: &e.tables.Rows, DistSQL: &e.DistSQL, Maintenance: &e.Maintenance,
		Notifications: &e.notifications, Follows: e.Follows, CatalogChanged: &e.role.changed, LastReplay: &e.Replication.LastReplay})
}

// Lead lets transactions write from now on. Each statement begins with a call of sure.
func (e *Engine) Lead(sure func(context.Context) error) {
	e.Confirm(sure)
	e.role.follows.Store(false)
}

// Confirm sets what Sure calls.
func (e *Engine) Confirm(sure func(context.Context) error) { e.role.sure.Store(&sure) }

// Sure is an error if the node has led, and another may lead now.
func (e *Engine) Sure(ctx context.Context) error {
	if sure := e.role.sure.Load(); sure != nil {
		return (*sure)(ctx)
	}
	return nil
}

// Follows tells whether the node does.
func (e *Engine) Follows() bool { return e.role.follows.Load() }

// followsLeader reports whether the node follows a cluster's leader rather than an archive.
func (e *Engine) followsLeader() bool { return e.Follows() && !e.Replication.OnStandby() }

// Probed marks a session that stays on a follower because it asks what the node is. With only, its first transaction reads
// nothing else.
func (s *Session) Probed(only bool) { s.standby.Probed, s.standby.CatchUp = only, true }

// Balanced keeps a session read-only for good, so that what it may do does not depend on the node that was chosen for it.
func (s *Session) Balanced() { s.standby.Balanced = true }

const balancedHint = "Connect with datapunk.balance_reads=off."

// assure begins a statement. A leader that may have lost its place answers nothing, since others may have written since.
func (s *Session) assure(ctx context.Context) error {
	if err := s.checkWorker(); err != nil {
		return err
	}
	s.standby.Due = true
	if err := s.engine.Sure(ctx); err == nil || ctx.Err() != nil {
		return err
	}
	s.End(sqlerror.Deposed())
	return sqlerror.Deposed()
}

// notOnStandby refuses what even a read-only transaction may do on a leader.
func (s *Session) notOnStandby(what string) error {
	if s.onlyReads() {
		return readonly.Refusal("execute " + what)
	}
	if s.writesOnFollower() {
		return shard.ErrNeedsLeader(what)
	}
	if s.standby.On || s.engine.Follows() {
		return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s during recovery", what)
	}
	if s.standby.Balanced {
		return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s in a balanced session", what).WithHint(balancedHint)
	}
	return nil
}
