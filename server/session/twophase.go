package session

import (
	"context"
	"encoding/json"
	"errors"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/command/notify"
	"datapunk/server/session/twophase"
)

// Two-phase commit (docs/decision/009-prepared-transactions.md). kv stores a prepared transaction, with a record of what the
// session would have done at its commit.

// maxIdentifier is how long the name of a prepared transaction may be.
const maxIdentifier = 199

// prepareTransaction runs PREPARE TRANSACTION. Whether it succeeds or not, the session has no transaction afterwards.
func (s *Session) prepareTransaction(ctx context.Context, name string) (string, error) {
	if !s.block {
		s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.NoActiveSqlTransaction, Message: "there is no transaction in progress"})
		if !s.several {
			return "ROLLBACK", nil
		}
	}
	if s.handover.armed { // the transaction has to stay open for the move
		return "", s.notOnStandby("PREPARE TRANSACTION")
	}
	tag, err := "ROLLBACK", error(nil)
	if !s.failed {
		tag, err = "PREPARE TRANSACTION", s.leaveTransaction(ctx, name)
	}
	s.closePortals()
	s.end()
	return tag, err
}

// leaveTransaction prepares the transaction, and detaches it from the session.
func (s *Session) leaveTransaction(ctx context.Context, name string) error {
	s.begin()
	if err := s.notOnStandby("PREPARE TRANSACTION"); err != nil {
		return err
	}
	if err := s.checks.PreCommit(); err != nil {
		return err
	}
	if err := s.extensions().states.Validate(); err != nil {
		return err
	}
	if err := s.incremental().Commit(); err != nil {
		return err
	}
	if err := s.extensions().states.PrePrepare(); err != nil {
		return err
	}
	if err := s.replication.PreCommit(ctx); err != nil {
		return err
	}
	for _, q := range s.portals {
		if q.toHold() {
			return pgerr.New(pgerr.FeatureNotSupported, "cannot PREPARE a transaction that has created a cursor WITH HOLD")
		}
	}
	most := setting.MaxPreparedTransactions.In(s)
	switch temporary, err := s.temp.UsedByTxn(s.env.Locker.ID()); {
	case err != nil:
		return err
	case temporary:
		return pgerr.New(pgerr.FeatureNotSupported, "cannot PREPARE a transaction that has operated on temporary objects")
	case len(name) > maxIdentifier:
		return pgerr.Newf(pgerr.InvalidParameterValue, "transaction identifier \"%s\" is too long", name)
	case most == 0:
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "prepared transactions are disabled").
			WithHint("Set max_prepared_transactions to a nonzero value.")
	case s.exports:
		return pgerr.New(pgerr.FeatureNotSupported, "cannot PREPARE a transaction that has exported snapshots")
	case s.notify.Mark() != notify.Mark{}:
		return pgerr.New(pgerr.FeatureNotSupported, "cannot PREPARE a transaction that has executed LISTEN, UNLISTEN, or NOTIFY")
	}
	note := twophase.State{Owner: s.env.User.OID, Database: s.env.Database.OID, At: s.engine.Now()}
	for _, c := range s.counts {
		note.Rows = append(note.Rows, twophase.RowDelta(c))
	}
	err := s.flushCatalog(ctx)
	if err != nil {
		return err
	}
	if s.env.CatalogChanges != nil {
		if note.Catalog, err = s.env.CatalogChanges.Changes(); err != nil {
			return err
		}
	}
	text, err := json.Marshal(note)
	if err != nil {
		return err
	}
	s.closePortals() // their views
	s.closeViews(wholeTxn)
	switch err := s.env.Txn.Prepare(ctx, name, text); {
	case errors.Is(err, kv.ErrPreparedName):
		return pgerr.Newf(pgerr.DuplicateObject, "transaction identifier \"%s\" is already in use", name)
	case errors.Is(err, kv.ErrPreparedLimit):
		return pgerr.New(pgerr.OutOfMemory, "maximum number of prepared transactions reached").
			WithHint("Increase max_prepared_transactions (currently %d).", most)
	case errors.Is(err, kv.ErrMixedLocks):
		return pgerr.New(pgerr.FeatureNotSupported, "cannot PREPARE while holding both session-level and transaction-level locks on the same object")
	case err != nil:
		return err
	}
	s.env.Txn = nil
	s.vars.Commit() // SET stays in effect, whatever the transaction's outcome
	return nil
}
