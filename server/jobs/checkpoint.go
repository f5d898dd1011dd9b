package jobs

import (
	"context"
	"errors"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// Transactional is an ext.Conn that can hold a checkpoint.
type Transactional interface {
	// Txn returns the session's transaction, which it begins if there is none.
	Txn() (kv.Txn, error)
	// WrapStore replaces the source of the session's transactions.
	WrapStore(func(kv.Session) kv.Session)
}

// checkpointTarget validates the arguments of a checkpoint.
func checkpointTarget(conn ext.Conn, data []byte) (Transactional, error) {
	session, ok := conn.(Transactional)
	if !ok {
		return nil, errors.New("a checkpoint needs a connection from Host.Connect")
	}
	if len(data) > maxCheckpoint {
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a checkpoint of %d bytes exceeds the limit of %d", len(data), maxCheckpoint)
	}
	return session, nil
}

func (a *attempt) SaveCheckpoint(ctx context.Context, conn ext.Conn, data []byte) error {
	session, err := checkpointTarget(conn, data)
	if err != nil {
		return err
	}
	txn, err := session.Txn()
	if err != nil {
		return err
	}
	return write{keyOf(checkpointTag, a.key), data}.in(ctx, txn)
}

func (a *attempt) CheckpointOnCommit(conn ext.Conn, data []byte) error {
	session, err := checkpointTarget(conn, data)
	if err != nil {
		return err
	}
	a.locks.UserSQL.Store(true)
	session.WrapStore(func(s kv.Session) kv.Session {
		return &checkpointSession{Session: s, store: a.store, checkpoint: write{keyOf(checkpointTag, a.key), data}}
	})
	return nil
}

// checkpointSession adds a checkpoint to the first of its transactions that commits a change.
type checkpointSession struct {
	kv.Session
	store      store
	checkpoint write
	saved      bool
}

func (s *checkpointSession) Begin(o kv.TxnOptions) kv.Txn {
	if s.saved {
		return s.Session.Begin(o)
	}
	return &checkpointTxn{s.Session.Begin(o), s}
}

type checkpointTxn struct {
	kv.Txn
	session *checkpointSession
}

func (t *checkpointTxn) Commit(ctx context.Context) (kv.Timestamp, error) {
	if t.Assigned() == 0 { // it has changed nothing
		return t.Txn.Commit(ctx)
	}
	if err := t.session.checkpoint.in(ctx, t.Txn); err != nil {
		return 0, err
	}
	at, err := t.Txn.Commit(ctx)
	t.session.saved = err == nil
	return at, err
}

// Prepare commits the checkpoint separately. A prepared transaction would keep its lock, for which the runner would wait.
func (t *checkpointTxn) Prepare(ctx context.Context, name string, note []byte) error {
	if err := t.session.store.commit(ctx, []write{t.session.checkpoint}); err != nil {
		return err
	}
	t.session.saved = true
	return t.Txn.Prepare(ctx, name, note)
}

// Unwrap returns the transaction beneath.
func (t *checkpointTxn) Unwrap() kv.Txn { return t.Txn }
