package session

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/session/txnmode"
	"datapunk/sql/parser"
	"datapunk/sql/readonly"
)

// A transaction's modes are its isolation level, READ ONLY and DEFERRABLE. Even a read-only transaction may write temporary
// tables, so the session enforces READ ONLY instead of the store.

// mode returns the modes of the open transaction.
func (s *Session) mode() kv.TxnOptions {
	if s.env.Txn == nil {
		return kv.TxnOptions{}
	}
	o := s.env.Txn.Options()
	o.ReadOnly = s.env.ReadOnly
	return o
}

// chain starts the next transaction of AND CHAIN, in the modes of the last.
func (s *Session) chain(n *pg.TransactionStmt, mode kv.TxnOptions) error {
	if !n.Chain {
		return nil
	}
	s.begin()
	s.block, s.env.ReadOnly = true, mode.ReadOnly
	mode.ReadOnly, mode.Snapshot = false, 0
	s.env.Txn.SetOptions(mode)
	return nil
}

// modes applies ISOLATION LEVEL, READ ONLY and the like.
func (s *Session) modes(options []*pg.Node) error {
	for _, o := range options {
		d := o.GetDefElem()
		if err := s.vars.Set(d.Defname, parser.ConstText(d.Arg), true); err != nil {
			return err
		}
	}
	return nil
}

// writing sets the open transaction's READ ONLY mode.
func (s *Session) writing(readOnly bool) error {
	if !readOnly && s.onlyReads() {
		return readonly.Refusal("set transaction read-write mode")
	}
	if !readOnly && (s.standby.On || s.inRecovery()) {
		return pgerr.New(pgerr.FeatureNotSupported, "cannot set transaction read-write mode during recovery")
	}
	if !readOnly && s.standby.Balanced {
		return pgerr.New(pgerr.FeatureNotSupported, "cannot set transaction read-write mode in a balanced session").WithHint(balancedHint)
	}
	if s.env.Txn == nil {
		return nil
	}
	if err := txnmode.SetReadOnly(&s.env, readOnly); err != nil {
		return err
	}
	s.env.ReadOnly = readOnly
	return nil
}
