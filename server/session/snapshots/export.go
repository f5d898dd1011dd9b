// Package snapshots lets a transaction read a snapshot other than its own: one that was exported, or one of the past.
package snapshots

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"datapunk/catalog"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/cluster/follower"
	"datapunk/server/session/txnmode"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Follower *follower.State
}

// Exports holds the exported snapshots, which other transactions such as pg_dump's workers may import. The exporter keeps a
// view open until its transaction ends.
type Exports struct {
	mu struct {
		sync.Mutex
		last int
		list map[string]exported
	}
}

type exported struct {
	view       kv.View
	pid        int32 // of the exporting transaction, or 0
	database   types.OID
	catalog    catalog.Snapshot // on a follower, else nil
	atSnapshot catalog.Snapshot // see follower.State
}

// Export is pg_export_snapshot.
func (x *Exports) Export(ctx context.Context, env *Env) (string, error) {
	if env.Depth() > 0 {
		return "", pgerr.New(pgerr.ActiveSqlTransaction, "cannot export a snapshot from a subtransaction")
	}
	before, err := env.Catalog()
	if err != nil {
		return "", err
	}
	if t := shard.Of(env.Txn); t != nil {
		t.SetScope(shard.Global)
	}
	view, err := env.Txn.View(ctx)
	if err != nil {
		return "", err
	}
	return x.add(env.PID, exported{view, env.PID, env.Database.OID, env.Follower.Catalog, cmp.Or(env.Follower.AtSnapshot, before)}), nil
}

// add gives a snapshot of a session's a name.
func (x *Exports) add(pid int32, e exported) string {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.mu.last++
	name := fmt.Sprintf("%08X-%08X-1", pid, x.mu.last)
	maputil.Put(&x.mu.list, name, e)
	return name
}

// remove closes some.
func (x *Exports) remove(meant func(string, exported) bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for name, e := range x.mu.list {
		if meant(name, e) {
			e.view.Close()
			delete(x.mu.list, name)
		}
	}
}

// Import is SET TRANSACTION SNAPSHOT.
func (x *Exports) Import(ctx context.Context, env *Env, name string) error {
	const late = "SET TRANSACTION SNAPSHOT must be called before any query"
	if err := txnmode.CheckUnused(env.Env, late, late); err != nil {
		return err
	}
	switch env.Txn.Options().Isolation {
	case kv.ReadCommitted:
		return pgerr.New(pgerr.FeatureNotSupported, "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ")
	case kv.Serializable:
		return pgerr.Unsupported("SET TRANSACTION SNAPSHOT of a SERIALIZABLE transaction")
	}
	x.mu.Lock() // so that it stays open until it is read here
	defer x.mu.Unlock()
	e, ok := x.mu.list[name]
	if !ok {
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid snapshot identifier: \"%s\"", name)
	}
	if e.database != env.Database.OID {
		return pgerr.New(pgerr.FeatureNotSupported, "cannot import a snapshot from a different database")
	}
	if e.catalog != nil && env.Follower.On {
		env.Follower.Catalog = e.catalog
	}
	if (e.catalog != nil) != env.Follower.On && (env.Follower.Coordinates || shard.SnapshotOf(e.view) != nil) {
		return pgerr.Unsupported("sharing a snapshot between sessions that differ in reading stale data")
	}
	if cut := shard.SnapshotOf(e.view); cut != nil {
		env.Follower.AtSnapshot = e.atSnapshot
		return shard.Of(env.Txn).UseSnapshot(ctx, cut)
	}
	return ReadAt(ctx, env.Txn, e.view.Snapshot())
}

// ReadAt makes a transaction use a snapshot, which its exporter must keep open meanwhile.
func ReadAt(ctx context.Context, txn kv.Txn, snapshot kv.Timestamp) error {
	o := txn.Options()
	o.Snapshot = snapshot
	txn.SetOptions(o)
	view, err := txn.View(ctx)
	if err != nil {
		return err
	}
	view.Close()
	return nil
}

// Withdraw removes the snapshots that a session's transaction has exported.
func (x *Exports) Withdraw(pid int32) {
	x.remove(func(_ string, e exported) bool { return e.pid == pid })
}

// Loan is the snapshot that a new replication slot has exported. It is valid until the connection's next command.
type Loan struct {
	Name    string
	session kv.Session
}

// Lend exports a snapshot that is no transaction's of the session.
func (x *Exports) Lend(ctx context.Context, env *Env, at kv.Timestamp, cut *shard.Snapshot) (*Loan, error) {
	own := catalog.Confine(env.DB.NewSession(), env.Database)
	txn := own.Begin(kv.TxnOptions{Isolation: kv.RepeatableRead, ReadOnly: true, Snapshot: at})
	if cut != nil {
		if err := shard.Of(txn).UseSnapshot(ctx, cut); err != nil {
			own.Close()
			return nil, err
		}
	}
	view, err := txn.View(ctx)
	if err != nil {
		own.Close()
		return nil, err
	}
	return &Loan{x.add(env.PID, exported{view: view, database: env.Database.OID}), own}, nil
}

// Return ends a Loan, which may be nil.
func (x *Exports) Return(l *Loan) {
	if l != nil {
		x.remove(func(name string, _ exported) bool { return name == l.Name })
		l.session.Close()
	}
}
