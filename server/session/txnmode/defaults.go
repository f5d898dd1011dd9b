package txnmode

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/setting"
	"datapunk/kv"
)

// Defaults returns the options that the settings give a new transaction.
func Defaults(s setting.Source) (o kv.TxnOptions) {
	o.Isolation, o.Uncommitted = ParseLevel(setting.DefaultTransactionIsolation.In(s))
	o.ReadOnly, o.Deferrable = setting.DefaultTransactionReadOnly.In(s), setting.DefaultTransactionDeferrable.In(s)
	if after := setting.DeadlockTimeout.In(s); after != 1000 { // by default it need not be so long here
		o.DeadlockAfter = after
	}
	return o
}

// Durability returns what synchronous_commit asks of a commit that is made now.
func Durability(s setting.Source) kv.Durability {
	switch setting.SynchronousCommit.In(s) {
	case "off":
		return kv.Async
	case "local":
		return kv.LocalSync
	case "remote_apply":
		return kv.RemoteApply
	}
	return kv.Sync // also for remote_write: a follower answers only once it has synced
}

// SetDurability precedes a commit. It keeps the choice of a command that has made its own, such as VACUUM. ddl may be nil.
func SetDurability(txn kv.Txn, d kv.Durability, ddl catalog.Writer) {
	if d == kv.Sync || d == kv.Async && ddl != nil && forcesSync(ddl) {
		return
	}
	if o := txn.Options(); o.Durability == kv.Sync {
		o.Durability = d
		txn.SetOptions(o)
	}
}

// forcesSync reports whether a transaction has made a change that PostgreSQL never commits asynchronously: it has dropped,
// truncated or rewritten a lasting relation, or created or dropped a database or tablespace.
func forcesSync(ddl catalog.Writer) bool {
	before, changed := ddl.Since(0)
	after := ddl.Snapshot()
	return slices.ContainsFunc(changed, func(id desc.ID) bool {
		old, now := before.Get(id.Class, id.OID), after.Get(id.Class, id.OID)
		if r, ok := old.(*desc.Relation); ok && r.Storage != 0 && r.Persistence != desc.Temp {
			return now == nil || now.(*desc.Relation).Storage != r.Storage
		}
		return (id.Class == desc.ClassDatabase || id.Class == desc.ClassTablespace) && (old == nil || now == nil)
	})
}
