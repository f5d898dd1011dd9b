package ddl

import (
	"datapunk/executor/backfill"
	"datapunk/executor/verify"
	"datapunk/sql/bind"
)

// backfill returns the runner for the parts of a DDL statement that read or write all of a table's rows, such as index
// builds and table rewrites.
func (x *Executor) backfill() *backfill.Runner {
	r := &backfill.Runner{Context: x.Context, Txn: x.Txn, Writer: x.Writer, Env: x.Env, Counters: x.Session, ForOwner: x.ForMaintenance,
		LockTimeout: x.LockTimeout, MemoryLimit: x.MemoryLimit(), Tally: x.Tally, Progress: x.Progress, Indexing: x.Indexing, Online: x.Online,
		Binder: func() *bind.Binder { return x.env.Bind("", x.Writer.Snapshot(), nil, false) }}
	if x.Session != nil {
		r.Segments = x.Session.Segments
	}
	return r
}

// Checker returns a consistency checker in the executor's transaction.
func (x *Executor) Checker() *verify.Checker {
	return &verify.Checker{Runner: x.backfill(), ValidateForeignKey: x.authorizer().foreignKeys().validateForeign}
}
