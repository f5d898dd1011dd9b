package session

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/internal/optimization"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/cluster/distsql"
	"datapunk/server/monitor/tablestats"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// ship returns nil unless a statement should run whole in its groups. Workers would bypass a transaction's wrapper, which meters
// its writes.
func (s *Session) ship(snapshot catalog.Snapshot, b *bind.Binder, q *logical.Query, params []*vector.Vector) *distsql.Shipment {
	if !s.env.Eval.Uses(optimization.ShippedDML) {
		return nil
	}
	if q.Change == nil || s.env.CatalogChanges != nil || s.current().replica || s.checks.Replaying() || s.env.Txn != kv.Txn(shard.Of(s.env.Txn)) {
		return nil
	}
	return s.distsql().Ship(snapshot, b, q, params)
}

// wrote implements distsql.Env.Wrote.
func (s *Session) wrote(table *desc.Relation) bool {
	if table.Kind == desc.MatView { // an incremental view does not count its rows
		return s.env.Txn.Assigned() != 0
	}
	return slices.ContainsFunc(s.counts, func(d tablestats.Delta) bool { return d.Storage == table.Storage })
}

// writesAnywhere implements distsql.Env.WritesAnywhere.
func (s *Session) writesAnywhere(table *desc.Relation) bool {
	capture, err := operators{s}.Capture(table)
	return capture == nil && err == nil && distsql.EvaluatesAnywhere(operators{s}, table)
}

// Write implements distsql.Worker.
func (w fragmentSession) Write(tables []*desc.Relation, run func() error) (map[types.OID]tally.Counts, error) {
	s := w.s
	s.env.ReadOnly = false
	err := run()
	if err == nil {
		err = s.checks.EndStatement()
	}
	changes := map[types.OID]tally.Counts{}
	for _, table := range tables {
		if c := s.tally.Sofar(table.OID); c.Inserted+c.Updated+c.Deleted > 0 {
			usage := s.tally.Of(table.OID)
			changes[table.OID], *usage.Now() = c, tally.Counts{Scans: c.Scans, Read: c.Read, Fetched: c.Fetched}
		}
	}
	s.counts = nil
	return changes, err
}
