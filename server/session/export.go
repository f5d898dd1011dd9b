package session

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"datapunk/catalog"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/types"
)

// exports are the snapshots that other transactions may read too, as the jobs of pg_dump do.
// Who exports one keeps a view of it open until the transaction's end.
type exports struct {
	mu struct {
		sync.Mutex
		last int
		list map[string]exported
	}
}

type exported struct {
	view       kv.View
	session    *Session // nil if it is no transaction's
	database   types.OID
	catalog    catalog.Snapshot // on a follower, else nil
	atSnapshot catalog.Snapshot // see standby
}

// export is pg_export_snapshot.
func (s *Session) export(ctx context.Context) (string, error) {
	if len(s.savepoints) > 0 {
		return "", pgerr.New(pgerr.ActiveSqlTransaction, "cannot export a snapshot from a subtransaction")
	}
	before, err := s.snapshot()
	if err != nil {
		return "", err
	}
	if t := shard.Of(s.txn); t != nil {
		t.SetScope(shard.Global)
	}
	view, err := s.txn.View(ctx)
	if err != nil {
		return "", err
	}
	s.exports = true
	return s.engine.exports.add(s.pid, exported{view, s, s.database.OID, s.standby.catalog, cmp.Or(s.standby.atSnapshot, before)}), nil
}

// add gives a snapshot of a session's a name.
func (x *exports) add(pid int32, e exported) string {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.mu.last++
	name := fmt.Sprintf("%08X-%08X-1", pid, x.mu.last)
	if x.mu.list == nil {
		x.mu.list = map[string]exported{}
	}
	x.mu.list[name] = e
	return name
}

// remove closes some.
func (x *exports) remove(meant func(string, exported) bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for name, e := range x.mu.list {
		if meant(name, e) {
			e.view.Close()
			delete(x.mu.list, name)
		}
	}
}

// withdraw ends what the transaction has exported.
func (s *Session) withdraw() {
	if s.exports {
		s.engine.exports.remove(func(_ string, e exported) bool { return e.session == s })
		s.exports = false
	}
}

// takeSnapshot is SET TRANSACTION SNAPSHOT.
func (s *Session) takeSnapshot(ctx context.Context, name string) error {
	const late = "SET TRANSACTION SNAPSHOT must be called before any query"
	if err := s.tooLate(late, late); err != nil {
		return err
	}
	switch s.txn.Options().Isolation {
	case kv.ReadCommitted:
		return pgerr.New(pgerr.FeatureNotSupported, "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ")
	case kv.Serializable:
		return pgerr.Unsupported("SET TRANSACTION SNAPSHOT of a SERIALIZABLE transaction")
	}
	x := &s.engine.exports
	x.mu.Lock() // so that it stays open until it is read here
	defer x.mu.Unlock()
	e, ok := x.mu.list[name]
	if !ok {
		return pgerr.Newf(pgerr.InvalidParameterValue, "invalid snapshot identifier: \"%s\"", name)
	}
	if e.database != s.database.OID {
		return pgerr.New(pgerr.FeatureNotSupported, "cannot import a snapshot from a different database")
	}
	if e.catalog != nil && s.standby.on {
		s.standby.catalog = e.catalog
	}
	if (e.catalog != nil) != s.standby.on && (s.standby.coordinates || shard.SnapshotOf(e.view) != nil) {
		return pgerr.Unsupported("sharing a snapshot between sessions that differ in reading stale data")
	}
	if cut := shard.SnapshotOf(e.view); cut != nil {
		s.standby.atSnapshot = e.atSnapshot
		return shard.Of(s.txn).UseSnapshot(ctx, cut)
	}
	return s.readAt(ctx, e.view.Snapshot())
}

// readAt makes a snapshot the transaction's. Somebody else holds it open meanwhile.
func (s *Session) readAt(ctx context.Context, snapshot kv.Timestamp) error {
	o := s.txn.Options()
	o.Snapshot = snapshot
	s.txn.SetOptions(o)
	view, err := s.txn.View(ctx)
	if err != nil {
		return err
	}
	view.Close()
	return nil
}
