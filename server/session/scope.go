package session

import (
	"datapunk/catalog"
	"datapunk/kv/shard"
	"datapunk/planner/plan"
	"datapunk/server/distsql"
	"datapunk/sql/logical"
)

func (s *Session) hasPlacedStorages() bool {
	return shard.Of(s.txn).Placement().Has(uint32(s.database.OID))
}

// planScope records in a plan which groups its view has to cover.
func (s *Session) planScope(of *Prepared, snapshot catalog.Snapshot, query *logical.Query, p *plan.Plan) {
	if !s.hasPlacedStorages() {
		return
	}
	scope := distsql.ScopeOf(snapshot, shard.Of(s.txn).Placement(), query, p)
	if of.cursor && (scope == shard.OneShard || s.standby.coordinates) { // its snapshot must not wait for the first FETCH
		scope = shard.Global
	}
	p.Scope = uint8(scope)
}

// setScope tells the store what the execution's view will read.
func (x *execution) setScope() {
	if scope := shard.Scope(x.plan.Scope); scope != shard.Unknown {
		shard.Of(x.session.txn).SetScope(scope)
	}
}
