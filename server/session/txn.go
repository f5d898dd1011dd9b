package session

import (
	"cmp"
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/asof"
	"datapunk/executor/tally"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/auth/login"
	"datapunk/server/command/notify"
	"datapunk/server/incremental"
	"datapunk/server/monitor/tablestats"
	"datapunk/server/monitor/tracer"
	"datapunk/server/resource/loadcontrol"
	"datapunk/server/runtime/deferred"
	"datapunk/server/session/txnmode"
	"datapunk/server/settings/guc"
	"datapunk/sql/stmtenv"
)

// txnState is the state of the open transaction, besides stmtenv.Transaction. It is zero between transactions.
type txnState struct {
	listed         catalog.Snapshot // see listedCatalog
	block          bool             // within BEGIN … COMMIT
	failed         bool
	committed      bool
	exports        bool // it has exported a snapshot
	savepoints     []savepoint
	counts         []tablestats.Delta
	dropped        []tally.ID          // set just before the commit
	abortedPortals map[string]bool     // portals that were open when the block failed
	held           []string            // WITH HOLD cursors materialized for the commit
	ticket         *loadcontrol.Ticket // nil without load control
	unseenWriters  asof.Writers
	followerViews  []followerView
	stopTimer      func() bool // stops transaction_timeout; nil if it is not running
}

// savepoint holds the state of the store and of each participant.
type savepoint struct {
	name     string
	index    int // in savepoints
	mark     kv.Savepoint
	readOnly bool
	writes   int              // the catalog writer's mark
	catalog  catalog.Snapshot // with the transaction's changes, nil without any
	counts   int
	checks   deferred.Mark
	views    incremental.Mark
	notify   notify.Mark
	vars     guc.Mark
}

// begin makes sure that a transaction is open.
func (s *Session) begin() {
	if s.env.Txn != nil {
		return
	}
	c := s.current()
	options := c.options
	if s.vars.Implicit() { // a SET has begun the transaction, and has not changed its modes
		options = txnmode.Defaults(s.vars.AtBegin())
		options.DeadlockAfter, options.Past = c.options.DeadlockAfter, c.options.Past
	}
	options.ReadOnly = options.ReadOnly || s.onlyReads()
	s.env.ReadOnly, options.ReadOnly, options.Observes = options.ReadOnly, false, options.ReadOnly
	if s.standby.On = s.engine.Follows(); s.standby.On && s.mayCoordinate() {
		s.standby.On, s.standby.Coordinates = false, true
		s.localWriter.Store(s.writesOnFollower())
		s.env.ReadOnly = s.env.ReadOnly || !s.localWriter.Load()
		options.Observes = s.env.ReadOnly
	}
	s.past.At, s.env.ReadOnly = options.Past, s.env.ReadOnly || options.Past != 0 || s.standby.On || s.standby.Balanced
	s.env.Txn = s.activeTask().Meter(s.env.Locker.Begin(options))
	if t := s.coordinated(); t != nil {
		t.Coordinate()
	}
	if latest, err := s.latestCatalog(); err == nil { // the session may have started while ALTER DATABASE changed it
		if d, ok := latest.Get(desc.ClassDatabase, s.env.Database.OID).(*desc.Database); ok {
			s.env.Eval.DefaultCollation, s.env.Eval.Ctype = d.Collation, d.CtypeKinds()
		}
	}
	s.env.TxnTime, s.boundAt = cmp.Or(s.boundAt, s.env.StatementTime), 0
	s.log.begun++
	s.setTxnTimeout(c.txnTimeout)
}

// snapshot returns the catalog as the transaction sees it.
func (s *Session) snapshot() (catalog.Snapshot, error) {
	snapshot, err := s.visibleCatalog()
	if err != nil {
		return nil, err
	}
	if snapshot = snapshot.At(s.format.Level); s.lifts.reads != nil {
		return s.lifts.reads.Through(snapshot), nil
	}
	return snapshot, nil
}

// listedCatalog implements systable.Env.ListedCatalog. A read-only transaction with one snapshot, such as pg_dump's, keeps seeing the system
// tables as at its first scan of one. Names are still resolved in the latest catalog, as in PostgreSQL.
func (s *Session) listedCatalog(current catalog.Snapshot) catalog.Snapshot {
	if s.env.Txn == nil || !s.env.ReadOnly || s.env.CatalogChanges != nil || s.past.At != 0 || s.lifts.reads != nil || s.env.Txn.Options().Isolation == kv.ReadCommitted {
		return current
	}
	if s.listed == nil {
		s.listed = current
	}
	return s.listed
}

// visibleCatalog returns the version of the catalog that the transaction sees, at any compatibility level.
func (s *Session) visibleCatalog() (catalog.Snapshot, error) {
	if s.env.Txn == nil {
		s.past.At = s.current().options.Past
	}
	if s.past.At != 0 {
		return s.past.Catalog(&s.envs.snapshots)
	}
	if s.standby.On {
		if s.standby.Catalog != nil && (!s.standby.Due || s.failed) {
			return s.standby.Catalog, nil
		}
		if then, err := s.standby.Advance(&s.envs.follower); then != nil || err != nil {
			return then, err
		}
	}
	if err := s.checkLease(); err != nil {
		return nil, err
	}
	if s.env.CatalogChanges != nil {
		if err := s.env.CatalogChanges.Refresh(); err != nil {
			return nil, err
		}
		return s.withLeaving(s.env.CatalogChanges.Snapshot()), nil
	}
	latest, err := s.latestCatalog()
	return s.withLeaving(latest), err
}

// latestCatalog returns the newest committed catalog. That takes one comparison while no catalog changes.
func (s *Session) latestCatalog() (catalog.Snapshot, error) {
	if !s.env.Eval.Uses(optimization.CachedValidation) {
		return s.engine.Catalog.Latest(s.env.Database.OID)
	}
	return s.engine.Catalog.LatestCached(&s.latest, s.env.Database.OID)
}

// isLatest reports whether a snapshot of the session's database is the newest committed one.
func (s *Session) isLatest(snapshot catalog.Snapshot) bool {
	latest, err := s.latestCatalog()
	return err == nil && latest.Version() == snapshot.Version()
}

// changes returns the transaction's catalog writer, and creates it on first use.
func (s *Session) changes() (catalog.Writer, error) {
	if s.standby.Coordinates && !s.env.ReadOnly {
		return nil, shard.ErrNeedsLeader("DDL")
	}
	if s.env.CatalogChanges == nil {
		w, err := s.engine.Catalog.Begin(s.env.Database.OID, s.env.Txn)
		if err != nil {
			return nil, err
		}
		s.env.CatalogChanges = w
		w.SetLevel(s.format.Level)
		w.UseLockTimeout(&s.settingsNow.lockTimeout)
		w.DeferWrites() // until flushCatalog
	}
	return s.env.CatalogChanges, s.env.CatalogChanges.Refresh()
}

// flushCatalog writes the descriptors that were buffered until the end of the transaction.
func (s *Session) flushCatalog(ctx context.Context) error {
	if s.env.CatalogChanges == nil {
		return nil
	}
	return s.env.CatalogChanges.Flush(ctx)
}

// commit commits and ends the transaction. After an error it is rolled back.
func (s *Session) commit(ctx context.Context) error {
	if s.env.Txn == nil {
		if s.vars.Implicit() {
			s.vars.Commit()
			s.end()
		}
		return nil
	}
	if h := s.handover; h.armed && h.cause != nil { // a routine has caught it
		s.end()
		return h.cause
	}
	s.log.lost.xid, s.log.lost.virtual = s.Transaction(false, true) // in case it fails
	var span *tracer.Span
	if s.log.trace.Trace != nil {
		span = s.startSpan("commit").Enter()
	}
	xid := s.env.Txn.Assigned()
	err := s.tryCommit(s.withWaits(ctx))
	span.End()
	wrote := len(s.counts) > 0
	s.end()
	if xid != 0 && s.engine.Maintenance.Backlog.Throttling() {
		s.throttle(ctx, xid)
	}
	if err == nil && wrote && s.engine.Maintenance.Segmented {
		return s.Maintenance().RefreshSegments(ctx)
	}
	return err
}

func (s *Session) tryCommit(ctx context.Context) error {
	for _, p := range participants {
		if p.preCommit == nil {
			continue
		}
		if err := p.preCommit(s, ctx); err != nil {
			return err
		}
	}
	s.closeViews(wholeTxn)
	var err error
	if s.kind == login.ClientBackend && shard.Of(s.env.Txn).Distributed() {
		err = s.interruptibly(ctx, s.notify.Commit)
	} else {
		err = s.notify.Commit(ctx) // it wraps kv.Txn.Commit, to queue notifications in commit order
	}
	if err != nil {
		return err
	}
	s.committed = true
	for _, p := range participants {
		if p.commit != nil {
			p.commit(s)
		}
	}
	return nil
}

// end ends the transaction, and rolls it back unless it is committed or prepared.
func (s *Session) end() {
	if s.env.Txn != nil {
		s.closeViews(wholeTxn)
		s.env.Txn.Rollback()
	}
	for _, p := range participants {
		if p.abort != nil && s.env.Txn != nil && !s.committed {
			p.abort(s)
		}
		if p.end != nil {
			p.end(s)
		}
	}
	s.setTxnTimeout(0)
	s.latest.Clear()
	if s.ticket != nil {
		s.engine.load.Leave(s.ticket)
	}
	counts := s.counts[:0]
	s.txnState, s.env.Transaction = txnState{}, stmtenv.Transaction{}
	if cap(counts) <= recentCounts {
		s.counts = counts
	}
}

// transactionTimeout is a SQLSTATE of PostgreSQL 17.
const transactionTimeout pgerr.Code = "25P04"

// setTxnTimeout starts transaction_timeout, or stops it if ms is 0. As in PostgreSQL, a running timer keeps its deadline.
func (s *Session) setTxnTimeout(ms int64) {
	switch {
	case ms == 0 && s.stopTimer != nil:
		s.stopTimer()
		s.stopTimer = nil
	case ms > 0 && s.stopTimer == nil && s.kind == login.ClientBackend:
		s.stopTimer = s.engine.after(ms, func() {
			e := pgerr.New(transactionTimeout, "terminating connection due to transaction timeout")
			e.Severity = "FATAL"
			s.End(e)
		})
	}
}

// wholeTxn stands for the start of the transaction where the index of a savepoint is expected.
const wholeTxn = -1

func (s *Session) closeViews(since int) {
	for _, p := range participants {
		if p.closeViews != nil {
			p.closeViews(s, since)
		}
	}
}

// mark creates a savepoint.
func (s *Session) mark(name string) {
	s.savepoints = append(s.savepoints, savepoint{name: name, index: len(s.savepoints), mark: s.env.Txn.Savepoint(), readOnly: s.env.ReadOnly})
	for _, p := range participants {
		if p.savepoint != nil {
			p.savepoint(s, &s.savepoints[len(s.savepoints)-1])
		}
	}
}

// release releases a savepoint and all later ones.
func (s *Session) release(at int) {
	sp := &s.savepoints[at]
	s.savepoints = s.savepoints[:at]
	for _, p := range participants {
		if p.release != nil {
			p.release(s, sp)
		}
	}
}

// backTo rolls back to a savepoint, which stays open.
func (s *Session) backTo(at int) error {
	sp := &s.savepoints[at]
	s.env.ReadOnly = sp.readOnly
	s.closeViews(at)
	if err := s.env.Txn.RollbackTo(sp.mark); err != nil {
		return err
	}
	for _, p := range participants {
		if p.rollbackTo != nil {
			p.rollbackTo(s, sp)
		}
	}
	s.savepoints = s.savepoints[:at+1]
	s.failed, s.abortedPortals = false, nil
	return nil
}
