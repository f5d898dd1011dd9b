package session

import (
	"context"
	"encoding/json"
	"errors"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/notify"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Two-phase commit (docs/decision/009-prepared-transactions.md). kv keeps a prepared
// transaction, with a note of what the session would have done at its commit.

// maxIdentifier is how long the name of a prepared transaction may be.
const maxIdentifier = 199

// twoPhase is the note of a prepared transaction.
type twoPhase struct {
	Owner    types.OID          `json:"owner"`
	Database types.OID          `json:"db"`
	At       datetime.Timestamp `json:"at"`
	Catalog  json.RawMessage    `json:"catalog,omitempty"` // catalog.Writer.Changes
	Rows     []grown            `json:"rows,omitempty"`
}

// grown is a count, written down.
type grown struct {
	Storage uint32 `json:"storage"`
	Rows    int64  `json:"rows"`
	Changed int64  `json:"changed"`
}

// prepareTransaction runs PREPARE TRANSACTION. Whatever comes of it, the session has no
// transaction afterwards.
func (s *Session) prepareTransaction(ctx context.Context, name string) (string, error) {
	if !s.block {
		s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.NoActiveSqlTransaction, Message: "there is no transaction in progress"})
		if !s.several {
			return "ROLLBACK", nil
		}
	}
	tag, err := "ROLLBACK", error(nil)
	if !s.failed {
		tag, err = "PREPARE TRANSACTION", s.leaveTransaction(ctx, name)
	}
	s.closePortals()
	s.end()
	return tag, err
}

// leaveTransaction makes the transaction a prepared one, which is the session's no more.
func (s *Session) leaveTransaction(ctx context.Context, name string) error {
	s.begin()
	if err := s.notOnStandby("PREPARE TRANSACTION"); err != nil {
		return err
	}
	if err := s.checks.PreCommit(); err != nil {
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
	most := knob.MaxPreparedTransactions.In(s)
	switch temporary, err := s.temp.UsedByTxn(s.kv.ID()); {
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
	note := twoPhase{Owner: s.user.OID, Database: s.database.OID, At: s.engine.Now()}
	for _, c := range s.counts {
		note.Rows = append(note.Rows, grown{c.Storage, c.Rows, c.Changed})
	}
	err := s.flushCatalog(ctx)
	if err != nil {
		return err
	}
	if s.writer != nil {
		if note.Catalog, err = s.writer.Changes(); err != nil {
			return err
		}
	}
	text, err := json.Marshal(note)
	if err != nil {
		return err
	}
	s.closePortals() // their views
	s.largeObjects.CloseAll()
	switch err := s.txn.Prepare(ctx, name, text); {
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
	s.txn = nil
	s.vars.Commit() // what SET said stays, whatever becomes of the transaction
	return nil
}

// endPrepared runs COMMIT PREPARED and ROLLBACK PREPARED.
func (s *Session) endPrepared(ctx context.Context, n *pg.TransactionStmt) (string, error) {
	tag, commit := "COMMIT PREPARED", n.Kind == pg.TransactionStmtKind_TRANS_STMT_COMMIT_PREPARED
	if !commit {
		tag = "ROLLBACK PREPARED"
	}
	if err := s.notOnStandby(tag); err != nil {
		return "", err
	}
	if err := s.alone(tag); err != nil {
		return "", err
	}
	missing := pgerr.Newf(pgerr.UndefinedObject, "prepared transaction with identifier \"%s\" does not exist", n.Gid)
	x, note, err := s.engine.preparedAs(n.Gid)
	switch {
	case err != nil:
		return "", err
	case x == 0:
		return "", missing
	case note.Owner != s.user.OID && !s.superuser():
		return "", pgerr.New(pgerr.InsufficientPrivilege, "permission denied to finish prepared transaction").
			WithHint("Must be superuser or the user that prepared the transaction.")
	case note.Database != s.database.OID:
		return "", pgerr.New(pgerr.FeatureNotSupported, "prepared transaction belongs to another database").
			WithHint("Connect to the database where the transaction was prepared to finish it.")
	}
	if commit {
		err = s.engine.commitPrepared(ctx, x, note)
	} else {
		err = s.engine.DB.RollbackPrepared(ctx, x)
	}
	switch {
	case errors.Is(err, kv.ErrNotPrepared): // somebody else was faster
		return "", missing
	case errors.Is(err, kv.ErrPreparedBusy):
		return "", pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "prepared transaction with identifier \"%s\" is busy", n.Gid)
	case err != nil:
		return "", err
	case commit:
		s.tally.End(true, s.current().counts)
	default:
		s.tally.End(false, s.current().counts)
	}
	return tag, nil
}

// commitPrepared commits a prepared transaction and does what its session would have done.
func (e *Engine) commitPrepared(ctx context.Context, x kv.XID, note *twoPhase) error {
	publish, err := e.Catalog.Publisher(note.Database, note.Catalog)
	if err != nil {
		return err
	}
	if _, err := e.DB.CommitPrepared(ctx, x, publish); err != nil {
		return err
	}
	for _, r := range note.Rows {
		e.tables.Rows.Add(r.Storage, r.Rows, r.Changed)
	}
	return nil
}

// preparedAs finds a prepared transaction by its name; 0 if there is none.
func (e *Engine) preparedAs(name string) (kv.XID, *twoPhase, error) {
	for _, p := range e.DB.Prepared() {
		if p.Name == name {
			note, err := readTwoPhase(p)
			return p.XID, note, err
		}
	}
	return 0, nil, nil
}

func readTwoPhase(p kv.Prepared) (*twoPhase, error) {
	note := &twoPhase{}
	if err := json.Unmarshal(p.Note, note); err != nil {
		return nil, pgerr.Newf(pgerr.DataCorrupted, "prepared transaction \"%s\": %v", p.Name, err)
	}
	return note, nil
}

// preparedIn counts the prepared transactions of a database.
func (e *Engine) preparedIn(database types.OID) (n int) {
	for _, p := range e.DB.Prepared() {
		if note, err := readTwoPhase(p); err != nil || note.Database == database {
			n++
		}
	}
	return n
}

// preparedRows is pg_prepared_xact.
func (e *Engine) preparedRows() (list [][]any, err error) {
	for _, p := range e.DB.Prepared() {
		note, err := readTwoPhase(p)
		if err != nil {
			return nil, err
		}
		list = append(list, []any{int64(uint32(p.XID)), p.Name, int64(note.At), note.Owner, note.Database})
	}
	return list, nil
}
