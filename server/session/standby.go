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

// role is the node's role in its cluster.
type role struct {
	follows atomic.Bool
	sure    atomic.Pointer[func(context.Context) error] // on a leader: verifies that it still leads
	changed atomic.Uint64                               // the last replayed commit that changed the catalog

	processes stats.PeerTable
}

// Follow makes the engine a follower's. It must be called before there are sessions. The result must observe the commits that
// the store replays.
func (e *Engine) Follow() kv.Watcher {
	e.role.follows.Store(true)
	if e.DB != nil {
		e.notifications.Relay(nil, e.DB.Visible(), true)
	}
	return e.NewWatcher()
}

// NewWatcher returns a watcher that updates the engine's in-memory state for commits that its own sessions did not make.
func (e *Engine) NewWatcher() kv.Watcher {
	return follower.NewWatcher(follower.Node{Catalog: e.Catalog, Rows: &e.tables.Rows, DistSQL: &e.DistSQL, Maintenance: &e.Maintenance,
		Notifications: &e.notifications, Follows: e.Follows, CatalogChanged: &e.role.changed, LastReplay: &e.Replication.LastReplay})
}

// Lead makes the engine a leader's, so that transactions may write. Each statement first calls sure to verify the leadership.
func (e *Engine) Lead(sure func(context.Context) error) {
	e.SetLeadershipCheck(sure)
	e.role.follows.Store(false)
}

// SetLeadershipCheck sets the function that verifies the leadership.
func (e *Engine) SetLeadershipCheck(sure func(context.Context) error) { e.role.sure.Store(&sure) }

// VerifyLeadership returns an error if the node was the leader, but another may be by now.
func (e *Engine) VerifyLeadership(ctx context.Context) error {
	if sure := e.role.sure.Load(); sure != nil {
		return (*sure)(ctx)
	}
	return nil
}

// Follows reports whether the node is a follower or a standby.
func (e *Engine) Follows() bool { return e.role.follows.Load() }

// followsLeader reports whether the node follows a cluster's leader rather than an archive.
func (e *Engine) followsLeader() bool { return e.Follows() && !e.Replication.OnStandby() }

// Probed marks a session that stays on a follower because it asked for the node's role. If only is set, its first transaction
// reads nothing else.
func (s *Session) Probed(only bool) { s.standby.Probed, s.standby.CatchUp = only, true }

// Balanced makes a load-balanced session permanently read-only, so that what it may do does not depend on the node chosen for
// it.
func (s *Session) Balanced() { s.standby.Balanced = true }

const balancedHint = "Connect with datapunk.balance_reads=off."

// checkMayStart checks that a statement may start. A leader that may have been deposed must not answer, since its data may be stale.
func (s *Session) checkMayStart(ctx context.Context) error {
	if err := s.checkWorker(); err != nil {
		return err
	}
	s.standby.Due = true
	if err := s.engine.VerifyLeadership(ctx); err == nil || ctx.Err() != nil {
		return err
	}
	s.End(sqlerror.Deposed())
	return sqlerror.Deposed()
}

// notOnStandby refuses an operation that a read-only transaction may perform on a leader, but not on a follower or in a
// read-only session.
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
