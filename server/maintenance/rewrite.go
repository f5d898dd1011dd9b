package maintenance

import (
	"context"
	"time"

	"datapunk/executor/backfill"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/server/monitor/stats"
	"datapunk/server/resource/governor"
)

// maxRestarts limits how often the copy starts again because the table's definition has changed.
const maxRestarts = 3

// An attempt waits briefly for each lock, since the table's users queue behind it.
var (
	attemptWaits  = retry.Policy{First: 100 * time.Millisecond, Max: 400 * time.Millisecond}
	attemptPauses = retry.Policy{First: 100 * time.Millisecond, Max: 2 * time.Second}
)

// OnlineRewrite is a session's running online rewrite (decision 091).
type OnlineRewrite struct {
	backfill.Online
	// LockWait, if not 0, replaces lock_timeout during an attempt, in milliseconds.
	LockWait int64
	// Repeats is set once an attempt has run to its end, and has sent its notices.
	Repeats bool
	// Try runs a function in a subtransaction.
	Try func(func() error) error
	// Aside runs a function in the background, until the node stops.
	Aside func(func(context.Context))
	// Record is stored when the first table is copied. With a Statement, it lets the next primary finish the rewrite.
	Record *Rewrite

	locked []kv.ObjectID // the grants of lockSources
}

// Rewriting returns the online rewrite that a session runs, or nil.
func (e *Node) Rewriting(session *stats.Backend) *OnlineRewrite {
	found, _ := e.rewriting.Load(session)
	o, _ := found.(*OnlineRewrite)
	return o
}

// RewriteOnline repeats attempt, which runs DDL, until the tables that it rewrites have been copied and it has got its
// locks.
func (m Runner) RewriteOnline(ctx context.Context, o *OnlineRewrite, attempt func() error) (err error) {
	w, err := m.env.CatalogWriter()
	if err != nil {
		return err
	}
	o.Committed, _ = w.Since(0)
	m.node.rewriting.Store(m.env.Backend, o)
	defer m.node.rewriting.Delete(m.env.Backend)
	if o.Refusal != nil {
		o.Begin()
		return attempt()
	}
	sessions := backfill.Sessions{DB: m.node.DB, Writer: governor.MeterBuild(m.env.Eval.Pacer, m.node.DB.NewSession())}
	defer func() {
		for _, c := range o.Copies {
			c.Close()
		}
		sessions.Writer.Close()
		err = m.endRewrite(ctx, o, err)
	}()
	o.Copies, o.MaxBacklog = o.Record.Copies, threshold.FirstRewriteBacklog
	if err := m.lockSources(ctx, o); err != nil {
		return err
	}
	return m.repeat(ctx, o, sessions, attempt)
}

// repeat runs the attempts, and has the copies catch up between them.
func (m Runner) repeat(ctx context.Context, o *OnlineRewrite, sessions backfill.Sessions, attempt func() error) error {
	var restarts, waits int
	var waited time.Duration
	for {
		limit := time.Duration(m.env.LockTimeout()) * time.Millisecond
		wait := attemptWaits.Delay(waits)
		if limit > 0 {
			wait = min(wait, limit)
		}
		if !o.Scripted { // a script repeats its own attempts to get locks
			o.LockWait = max(wait.Milliseconds(), 1)
		}
		o.Begin()
		err := o.Try(attempt)
		o.End()
		switch o.LockWait = 0; {
		case err == nil:
			return nil
		case isResult(err, backfill.ErrNotCopied):
			if restarts++; restarts > maxRestarts+1 {
				return pgerr.New(pgerr.TRSerializationFailure, "the table was changed repeatedly during its online rewrite")
			}
			o.Repeats, waits, waited, err = true, 0, 0, m.copyTables(ctx, o, sessions)
		case isResult(err, backfill.ErrBacklog):
			o.MaxBacklog, err = 2*o.MaxBacklog, nil
		case !o.Scripted && (pgerr.Is(err, pgerr.LockNotAvailable) || pgerr.Is(err, pgerr.TRDeadlockDetected)):
			m.unlockSources(o)
			pause := attemptPauses.Delay(waits)
			if waits, waited = waits+1, waited+wait+pause; limit == 0 || waited-pause < limit {
				err = clock.Sleep(ctx, m.node.Clock, pause)
			}
		}
		if err == nil {
			err = o.CatchUp()
		}
		if err != nil {
			return err
		}
	}
}

// isResult compares errors by their text, since a subtransaction returns a copy.
func isResult(err error, result *pgerr.Error) bool { return pgerr.Of(err).Message == result.Message }

// lockSources keeps other DDL from the tables that have copies. It fails if one has been rewritten since its copy began,
// perhaps by a client that has repeated an interrupted statement, whose values must not be converted twice.
func (m Runner) lockSources(ctx context.Context, o *OnlineRewrite) error {
	for _, c := range o.Copies {
		snapshot, err := m.env.Catalog()
		if err != nil {
			return err
		}
		if r := snapshot.Relation(c.Table); r != nil {
			if err := m.env.Txn.LockRelation(ctx, m.env.LockID(r), kv.ShareUpdateExclusive, kv.Wait{Timeout: m.env.LockTimeout()}); err != nil {
				return err
			}
			o.locked = append(o.locked, m.env.LockID(r))
		}
		if snapshot, err = m.env.Catalog(); err != nil {
			return err
		}
		if r := snapshot.Relation(c.Table); r == nil || kv.StorageID(r.Storage) != c.Source {
			return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the table was dropped, truncated or rewritten during its online rewrite")
		}
	}
	return nil
}

// unlockSources must precede a wait for an exclusive lock. That wait is too short for deadlock detection, and a
// transaction that uses the table may be waiting for these locks.
func (m Runner) unlockSources(o *OnlineRewrite) {
	for _, id := range o.locked {
		m.env.Txn.UnlockRelation(id, kv.ShareUpdateExclusive)
	}
	o.locked = nil
}

// copyTables records and fills a copy of each table that the last attempt has rewritten.
func (m Runner) copyTables(ctx context.Context, o *OnlineRewrite, sessions backfill.Sessions) error {
	defer m.unlockSources(o)
	if err := m.lockSources(ctx, o); err != nil {
		return err
	}
	record := *o.Record
	if err := m.node.commitSeparately(ctx, func(ctx context.Context, txn kv.Txn) (err error) {
		if record.Copies, err = o.Allocate(ctx, txn, sessions); err != nil {
			return err
		}
		if record.ID == 0 {
			record.ID = record.Copies[0].RowStorage
			m.node.building.Store(record.ID, true)
		}
		return record.put(ctx, txn)
	}); err != nil {
		m.node.building.Delete(record.ID)
		return err
	}
	*o.Record, o.Copies = record, record.Copies
	if err := m.lockSources(ctx, o); err != nil {
		return err
	}
	for _, c := range o.Copies {
		if err := c.Fill(func() error {
			if o.Record.Attempts == 0 {
				return nil
			}
			o.Record.Attempts = 0
			return m.node.commitSeparately(ctx, o.Record.put)
		}, o.Record.put); err != nil {
			return err
		}
	}
	return nil
}

// endRewrite disposes of the record. After a failure it drops the copies. After a success that is left to the end of the
// transaction, which may still fail.
func (m Runner) endRewrite(ctx context.Context, o *OnlineRewrite, err error) error {
	record := o.Record
	if record.ID == 0 {
		return err
	}
	defer m.node.building.Delete(record.ID)
	if err == nil && !o.Adopted() {
		m.node.AbandonRewrite(ctx, record) // the last attempt had nothing to rewrite
		return nil
	}
	if err == nil && record.Statement != "" { // a statement whose transaction fails must not be resumed
		record.Statement, record.Settings = "", nil
		err = m.node.commitSeparately(ctx, record.put)
	}
	if err == nil {
		err = deleteRecord(ctx, m.env.Txn, record)
	}
	if err != nil {
		m.node.AbandonRewrite(ctx, record)
		return err
	}
	// This waits for the lock on the record, and finds the record only after a rollback. If it fails, the next primary
	// drops the copies.
	o.Aside(func(ctx context.Context) { _ = m.node.commitSeparately(ctx, record.discard) })
	return nil
}
