package session

import (
	"cmp"

	"datapunk/catalog"
	"datapunk/kv/shard"
	"datapunk/planner/plan"
	"datapunk/server/cluster/distsql"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

func (s *Session) hasPlacedStorages() bool {
	return shard.Of(s.env.Txn).Placement().Has(uint32(s.env.Database.OID))
}

// planScope records in a plan which groups its view has to cover.
func (s *Session) planScope(cursor bool, snapshot catalog.Snapshot, query *logical.Query, p *plan.Plan) {
	if !s.hasPlacedStorages() {
		return
	}
	scope := distsql.ScopeOf(snapshot, shard.Of(s.env.Txn).Placement(), query, p)
	if cursor && (scope == shard.OneShard || s.standby.Coordinates) { // its snapshot must not wait for the first FETCH
		scope = shard.Global
	}
	if scope == shard.Unplaced && s.standby.Coordinates && len(query.Uses) == 0 { // it need not ask for a snapshot
		scope = shard.OneShard
	}
	p.Scope = uint8(scope)
}

// planQuery plans a statement without hints or planner hooks.
func (s *Session) planQuery(snapshot catalog.Snapshot, query *logical.Query, params []*vector.Vector, fixed bool) (*plan.Plan, error) {
	p, err := s.planner(snapshot, params, fixed).Plan(query)
	if err == nil {
		s.planScope(false, snapshot, query, p)
	}
	return p, err
}

// setScope tells the store what the next view will read. It covers all groups unless a narrower scope has been proven.
func (s *Session) setScope(scope shard.Scope) {
	if s.hasPlacedStorages() {
		shard.Of(s.env.Txn).SetScope(cmp.Or(scope, shard.Global))
	}
}
