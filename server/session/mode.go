package session

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
)

// The modes of a transaction: its isolation, whether it may write, and DEFERRABLE. What is
// temporary may be written in any, so that the store is not told of READ ONLY.

// mode is those of the open transaction.
func (s *Session) mode() kv.TxnOptions {
	if s.txn == nil {
		return kv.TxnOptions{}
	}
	o := s.txn.Options()
	o.ReadOnly = s.readOnly
	return o
}

// chain starts the next transaction of AND CHAIN, in the modes of the last.
func (s *Session) chain(n *pg.TransactionStmt, mode kv.TxnOptions) error {
	if !n.Chain {
		return nil
	}
	s.begin()
	s.block, s.readOnly = true, mode.ReadOnly
	mode.ReadOnly, mode.Snapshot = false, 0
	s.txn.SetOptions(mode)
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

// tooLate refuses what must be said at a transaction's begin: before is for one that has
// run a query, within for a subtransaction.
func (s *Session) tooLate(before, within string) error {
	switch {
	case s.queried:
		return pgerr.New(pgerr.ActiveSqlTransaction, before)
	case len(s.savepoints) > 0:
		return pgerr.New(pgerr.ActiveSqlTransaction, within)
	}
	return nil
}

// isolation sets the open transaction's level.
func (s *Session) isolation(value string) error {
	if s.txn == nil {
		return nil
	}
	o := s.txn.Options()
	if value == levelName(o) {
		return nil
	}
	o.Isolation, o.Uncommitted = levelNamed(value)
	if err := s.tooLate("SET TRANSACTION ISOLATION LEVEL must be called before any query", "SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction"); err != nil {
		return err
	}
	s.txn.SetOptions(o)
	return nil
}

// levels are the names of the isolation levels.
var levels = []string{kv.ReadCommitted: "read committed", kv.RepeatableRead: "repeatable read", kv.Serializable: "serializable"}

const readUncommitted = "read uncommitted"

func levelName(o kv.TxnOptions) string {
	if o.Uncommitted {
		return readUncommitted
	}
	return levels[o.Isolation]
}

func levelNamed(name string) (level kv.Isolation, uncommitted bool) {
	if name == readUncommitted {
		return kv.ReadCommitted, true
	}
	return kv.Isolation(slices.Index(levels, name)), false
}

// writing sets whether the open transaction may write.
func (s *Session) writing(readOnly bool) error {
	if !readOnly && (s.standby.on || s.inRecovery()) {
		return pgerr.New(pgerr.FeatureNotSupported, "cannot set transaction read-write mode during recovery")
	}
	if !readOnly && s.standby.balanced {
		return pgerr.New(pgerr.FeatureNotSupported, "cannot set transaction read-write mode in a balanced session").WithHint(balancedHint)
	}
	if s.txn == nil {
		return nil
	}
	if s.readOnly && !readOnly {
		if len(s.savepoints) > 0 {
			return pgerr.New(pgerr.ActiveSqlTransaction, "cannot set transaction read-write mode inside a read-only transaction")
		}
		if s.queried {
			return pgerr.New(pgerr.ActiveSqlTransaction, "transaction read-write mode must be set before any query")
		}
	}
	s.readOnly = readOnly
	if o := s.txn.Options(); !s.queried {
		o.Observes = readOnly
		s.txn.SetOptions(o)
	}
	return nil
}

// postponable sets DEFERRABLE, which means something for SERIALIZABLE alone.
func (s *Session) postponable(value bool) error {
	if s.txn == nil {
		return nil
	}
	if len(s.savepoints) > 0 {
		return pgerr.New(pgerr.ActiveSqlTransaction, "SET TRANSACTION [NOT] DEFERRABLE cannot be called within a subtransaction")
	}
	if s.queried {
		return pgerr.New(pgerr.ActiveSqlTransaction, "SET TRANSACTION [NOT] DEFERRABLE must be called before any query")
	}
	o := s.txn.Options()
	o.Deferrable = value
	s.txn.SetOptions(o)
	return nil
}

// mayWrite refuses a query of a READ ONLY transaction that writes, or locks for writing,
// what is not temporary.
func (s *Session) mayWrite(snapshot catalog.Snapshot, query *logical.Query) error {
	if s.barred(snapshot, query.Needs) {
		return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s in a read-only transaction", verb(query))
	}
	return nil
}

// barred tells whether a statement with these needs is such a query.
func (s *Session) barred(snapshot catalog.Snapshot, needs []*logical.Need) bool {
	return s.readOnly && slices.ContainsFunc(needs, func(n *logical.Need) bool {
		r := snapshot.Relation(n.Relation)
		return r != nil && r.Persistence != desc.Temp && n.Privilege&^(desc.Select|desc.Execute) != 0
	})
}

// The names of queries in PostgreSQL's messages, by their command or by how they lock rows.
var (
	verbs        = [...]string{logical.Select: "SELECT", logical.Insert: "INSERT", logical.Update: "UPDATE", logical.Delete: "DELETE", logical.Merge: "MERGE", logical.Values: "SELECT"}
	lockingVerbs = [...]string{kv.KeyShare: "SELECT FOR KEY SHARE", kv.Share: "SELECT FOR SHARE", kv.NoKeyExclusive: "SELECT FOR NO KEY UPDATE", kv.Exclusive: "SELECT FOR UPDATE"}
)

func verb(q *logical.Query) string {
	if len(q.Locks) > 0 {
		return lockingVerbs[q.Locks[0].Strength]
	}
	return verbs[q.Command]
}
