package session

import (
	"context"

	"datapunk/server/session/txnmode"
)

// A participant is a feature whose state follows the transaction. Every callback is optional.
type participant struct {
	// preCommit may still write. An error aborts the transaction.
	preCommit func(*Session, context.Context) error
	// closeViews closes the kv.Views opened since a savepoint (or wholeTxn), before the store commits or rolls back.
	closeViews func(s *Session, since int)
	// commit and abort run after the store has done so. Neither runs for PREPARE TRANSACTION.
	commit, abort func(*Session)
	// end resets the state, whatever the outcome. It may run without an open transaction.
	end func(*Session)
	// savepoint saves the state and rollbackTo restores it. release runs after the savepoint has been removed.
	savepoint, rollbackTo, release func(*Session, *savepoint)
}

// participants are called in this order for every event.
var participants []*participant

func init() { // not an initializer, since the callbacks refer back to the list
	participants = []*participant{
		{ // Deferred checks come first: their triggers may use every other feature.
			preCommit:  func(s *Session, _ context.Context) error { return s.checks.PreCommit() },
			end:        func(s *Session) { s.checks.EndTxn() },
			savepoint:  func(s *Session, sp *savepoint) { sp.checks = s.checks.Mark() },
			rollbackTo: func(s *Session, sp *savepoint) { s.checks.RollbackTo(sp.checks) },
		},
		{ // ON COMMIT of temporary tables.
			preCommit: func(s *Session, ctx context.Context) error { return s.temp.PreCommit(ctx, s.counts) },
		},
		{ // Extensions check the final catalog.
			preCommit: func(s *Session, _ context.Context) error { return s.extensions().states.Validate() },
		},
		{ // Incremental views come after everything that may change tables.
			preCommit:  func(s *Session, _ context.Context) error { return s.incremental().Commit() },
			end:        func(s *Session) { s.extensions().views.EndTxn() },
			savepoint:  func(s *Session, sp *savepoint) { sp.views = s.extensions().views.Mark() },
			rollbackTo: func(s *Session, sp *savepoint) { s.extensions().views.RollbackTo(sp.views) },
		},
		{ // synchronous_commit is read after all user code, which may set it.
			preCommit: func(s *Session, _ context.Context) error {
				txnmode.SetDurability(s.env.Txn, s.current().durability, s.env.CatalogChanges)
				return nil
			},
		},
		{ // LISTEN and NOTIFY.
			preCommit:  func(s *Session, ctx context.Context) error { return s.notify.PreCommit(ctx) },
			end:        func(s *Session) { s.notify.EndTxn() },
			savepoint:  func(s *Session, sp *savepoint) { sp.notify = s.notify.Mark() },
			rollbackTo: func(s *Session, sp *savepoint) { s.notify.RollbackTo(sp.notify) },
		},
		{ // The progress of the replication origin.
			preCommit: func(s *Session, ctx context.Context) error { return s.replication.PreCommit(ctx) },
		},
		{ // The catalog is flushed after everything that may change it.
			preCommit: (*Session).flushCatalog,
			savepoint: func(s *Session, sp *savepoint) {
				if s.env.CatalogChanges != nil {
					sp.writes, sp.catalog = s.env.CatalogChanges.Mark(), s.env.CatalogChanges.Snapshot()
				}
			},
			rollbackTo: func(s *Session, sp *savepoint) {
				if s.env.CatalogChanges != nil {
					s.env.CatalogChanges.RollbackTo(sp.writes)
				}
			},
		},
		{ // Extensions commit remote transactions, so they come after everything else that may fail.
			preCommit:  func(s *Session, ctx context.Context) error { return s.extensions().states.PreCommit(ctx) },
			end:        func(s *Session) { s.extensions().states.RollbackTo(s.engine.Context, wholeTxn) },
			rollbackTo: func(s *Session, sp *savepoint) { s.extensions().states.RollbackTo(s.engine.Context, sp.index) },
			release:    func(s *Session, sp *savepoint) { s.extensions().states.Release(s.engine.Context, sp.index) },
		},
		{ // Large object descriptors.
			closeViews: func(s *Session, since int) { s.largeObjects.RollbackTo(since) },
			release:    func(s *Session, _ *savepoint) { s.largeObjects.Release(len(s.savepoints)) },
		},
		{ // Exported snapshots.
			closeViews: func(s *Session, since int) {
				if since == wholeTxn && s.exports {
					s.engine.exports.Withdraw(s.env.PID)
					s.exports = false
				}
			},
		},
		{ // Portals. They survive the internal commits of a statement such as VACUUM, so the code that ends the transaction closes them.
			closeViews: func(s *Session, since int) {
				if since != wholeTxn {
					s.closePortalsSince(since)
				}
			},
			abort: (*Session).closeHeldCursors,
			release: func(s *Session, _ *savepoint) {
				for _, q := range s.portals {
					q.depth = min(q.depth, len(s.savepoints))
				}
			},
		},
		{ // Row counts.
			preCommit:  (*Session).recordWrites,
			commit:     (*Session).publishCounts,
			savepoint:  func(s *Session, sp *savepoint) { sp.counts = len(s.counts) },
			rollbackTo: func(s *Session, sp *savepoint) { s.counts = s.counts[:sp.counts] },
			release:    func(s *Session, sp *savepoint) { s.recount(sp.counts) },
		},
		{ // The times of the last writes to dropped tables.
			preCommit: (*Session).findDropped,
			commit:    (*Session).forgetWrites,
		},
		{ // Cumulative statistics.
			commit: (*Session).flushStats,
			abort:  (*Session).flushStats,
		},
		{ // The snapshot of a follower.
			end: func(s *Session) {
				if s.env.Txn != nil && (s.standby.On || s.standby.Coordinates) {
					s.standby.End()
				}
			},
		},
		{ // Settings come last: the others run under the transaction's values.
			commit:     func(s *Session) { s.vars.Commit() },
			end:        func(s *Session) { s.vars.EndTxn() },
			savepoint:  func(s *Session, sp *savepoint) { sp.vars = s.vars.Mark() },
			rollbackTo: func(s *Session, sp *savepoint) { s.vars.RollbackTo(sp.vars) },
		},
	}
}

func (s *Session) publishCounts() {
	for _, c := range s.counts {
		if s.engine.Follows() { // they come back from the leader
			s.engine.tables.Rows.AddUnreported(c)
			continue
		}
		s.engine.tables.Rows.Add(c.Storage, c.Rows, c.Changed)
		s.engine.Maintenance.NoteLoad(c.Rows)
	}
	if len(s.counts) > 0 {
		s.engine.writers.Committed(s.engine.Now)
	}
}

func (s *Session) flushStats() {
	s.stats.ClearSnapshot()
	s.tally.End(s.committed, s.current().counts, s.env.StatementTime)
	s.stats.CountDeadlocks(s.env.Locker.Deadlocks())
}
