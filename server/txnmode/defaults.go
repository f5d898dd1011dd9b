package txnmode

import (
	"datapunk/internal/knob"
	"datapunk/kv"
)

// Defaults returns the options that the settings give a new transaction.
func Defaults(s knob.Source) (o kv.TxnOptions) {
	o.Isolation, o.Uncommitted = ParseLevel(knob.DefaultTransactionIsolation.In(s))
	o.ReadOnly, o.Deferrable = knob.DefaultTransactionReadOnly.In(s), knob.DefaultTransactionDeferrable.In(s)
	if after := knob.DeadlockTimeout.In(s); after != 1000 { // by default it need not be so long here
		o.DeadlockAfter = after
	}
	switch knob.SynchronousCommit.In(s) { // remote_write is on: a follower answers only once it has synced
	case "off":
		o.Durability = kv.Async
	case "local":
		o.Durability = kv.LocalSync
	case "remote_apply":
		o.Durability = kv.RemoteApply
	}
	return o
}
