package session

import (
	"cmp"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
	"datapunk/server/auth/login"
	"datapunk/server/session/sqlerror"
	"datapunk/types"
)

// In a database with placed storages, a session on a follower of the meta group coordinates its transactions as one on the leader
// does, under the node's lease (decision 057). It may write if datapunk.coordinator is local.

// Placement returns which groups have which storages. It is nil on a node that is only inspected.
func (e *Engine) Placement() *placement.Map {
	if db, ok := e.DB.(*shard.DB); ok {
		return db.Placement()
	}
	return nil
}

func (e *Engine) newStoreSession(database types.OID) kv.Session {
	s := e.DB.NewSession()
	if routed, ok := s.(*shard.Session); ok {
		routed.Database = uint32(database)
	}
	if shared, err := e.Catalog.Latest(0); err == nil {
		d, _ := shared.Get(desc.ClassDatabase, database).(*desc.Database)
		catalog.Confine(s, d)
	}
	return s
}

// mayCoordinate reports whether a transaction that begins on a follower needs the other groups, and may depend on their leaders.
func (s *Session) mayCoordinate() bool {
	return s.engine.followsLeader() && s.engine.Placement().Has(uint32(s.env.Database.OID)) && s.kind != login.FragmentWorker && !s.standby.Probed &&
		s.current().options.Past == 0 && setting.MaxStaleness.In(s) >= 0
}

func (s *Session) writesOnFollower() bool {
	return !s.standby.On && s.mayCoordinate() && s.kind == login.ClientBackend && !s.standby.Balanced && setting.Coordinator.In(s) == "local"
}

// inRecovery reports whether the session is read-only because of its node.
func (s *Session) inRecovery() bool { return s.engine.Follows() && !s.writesOnFollower() }

// coordinated returns the transaction if it runs under a lease, or nil.
func (s *Session) coordinated() *shard.Txn {
	if s.standby.Coordinates {
		return shard.Of(s.env.Txn)
	}
	return nil
}

// checkLease verifies that a coordinating follower may still use its catalog. It is called before each use.
func (s *Session) checkLease() error {
	t := s.coordinated()
	if t == nil || s.failed {
		return nil
	}
	if _, err := s.engine.Catalog.Latest(s.env.Database.OID); err != nil {
		s.End(sqlerror.DatabaseDropped())
		return sqlerror.DatabaseDropped()
	}
	ctx := cmp.Or(s.env.Eval.Context, s.engine.Context)
	if t.Leased() || s.kind != login.ClientBackend {
		return t.CheckLease(ctx)
	}
	return s.interruptibly(ctx, t.CheckLease)
}

// coordinatesOnFollower implements notify.Env.Coordinates.
func (s *Session) coordinatesOnFollower() bool { return s.standby.Coordinates && s.writesOnFollower() }
