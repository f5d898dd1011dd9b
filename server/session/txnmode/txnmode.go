// Package txnmode sets and enforces the modes of a transaction: its isolation level, READ ONLY and DEFERRABLE.
package txnmode

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
)

// CheckUnused refuses what must be said at a transaction's begin: before is for one that has
// run a query, within for a subtransaction.
func CheckUnused(env *stmtenv.Env, before, within string) error {
	switch {
	case env.Queried:
		return pgerr.New(pgerr.ActiveSqlTransaction, before)
	case env.Depth() > 0:
		return pgerr.New(pgerr.ActiveSqlTransaction, within)
	}
	return nil
}

// SetIsolation sets the open transaction's level.
func SetIsolation(env *stmtenv.Env, value string) error {
	if env.Txn == nil {
		return nil
	}
	o := env.Txn.Options()
	if value == LevelName(o) {
		return nil
	}
	o.Isolation, o.Uncommitted = ParseLevel(value)
	if err := CheckUnused(env, "SET TRANSACTION ISOLATION LEVEL must be called before any query", "SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction"); err != nil {
		return err
	}
	env.Txn.SetOptions(o)
	return nil
}

// levels are the names of the isolation levels.
var levels = []string{kv.ReadCommitted: "read committed", kv.RepeatableRead: "repeatable read", kv.Serializable: "serializable"}

const readUncommitted = "read uncommitted"

// LevelName returns the value of transaction_isolation.
func LevelName(o kv.TxnOptions) string {
	if o.Uncommitted {
		return readUncommitted
	}
	return levels[o.Isolation]
}

// ParseLevel is the inverse of LevelName.
func ParseLevel(name string) (level kv.Isolation, uncommitted bool) {
	if name == readUncommitted {
		return kv.ReadCommitted, true
	}
	return kv.Isolation(slices.Index(levels, name)), false
}

// SetDeferrable sets DEFERRABLE, which means something for SERIALIZABLE alone.
func SetDeferrable(env *stmtenv.Env, value bool) error {
	if env.Txn == nil {
		return nil
	}
	if env.Depth() > 0 {
		return pgerr.New(pgerr.ActiveSqlTransaction, "SET TRANSACTION [NOT] DEFERRABLE cannot be called within a subtransaction")
	}
	if env.Queried {
		return pgerr.New(pgerr.ActiveSqlTransaction, "SET TRANSACTION [NOT] DEFERRABLE must be called before any query")
	}
	o := env.Txn.Options()
	o.Deferrable = value
	env.Txn.SetOptions(o)
	return nil
}

// CheckReadOnly refuses a query of a READ ONLY transaction that writes, or locks for writing,
// what is not temporary.
func CheckReadOnly(snapshot catalog.Snapshot, query *logical.Query) error {
	if Writes(snapshot, query.Needs) {
		return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s in a read-only transaction", verb(query))
	}
	return nil
}

// Writes reports whether a statement with these needs is such a query.
func Writes(snapshot catalog.Snapshot, needs []*logical.Need) bool {
	return slices.ContainsFunc(needs, func(n *logical.Need) bool {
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

// SetReadOnly checks a change of READ ONLY, and tells the store. The session keeps the mode itself.
func SetReadOnly(env *stmtenv.Env, readOnly bool) error {
	if env.ReadOnly && !readOnly {
		if env.Depth() > 0 {
			return pgerr.New(pgerr.ActiveSqlTransaction, "cannot set transaction read-write mode inside a read-only transaction")
		}
		if env.Queried {
			return pgerr.New(pgerr.ActiveSqlTransaction, "transaction read-write mode must be set before any query")
		}
	}
	if o := env.Txn.Options(); !env.Queried {
		o.Observes = readOnly
		env.Txn.SetOptions(o)
	}
	return nil
}

// Verb returns the name of a plan that changes or locks rows.
func Verb(p *plan.Plan) string {
	if p.Locks != nil && (p.Command == logical.Select || p.Command == logical.Values) {
		return lockingVerbs[p.Locks.Strength]
	}
	return verbs[p.Command]
}
