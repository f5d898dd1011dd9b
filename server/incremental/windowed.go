package incremental

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/dml"
	"datapunk/executor/invalidation"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
)

// What windowed continuous aggregates need from the server (decision 074). The extension timescaledb refreshes them.

// Adjuster is implemented by Session.ExtensionSession.
type Adjuster interface {
	PrepareAdjusted(q ext.Query, adjust func(*bind.Binder)) (run func() (rows int64, err error), err error)
}

// CaptureAll is Capture that includes invalidation logs.
func (m Maintainer) CaptureAll(table *desc.Relation) (dml.Capture, error) {
	views, err := m.Capture(table)
	if err != nil {
		return nil, err
	}
	return invalidation.Capture(m.s, table, views)
}

// RetractAll is Retract that includes invalidation logs.
func (m Maintainer) RetractAll(s catalog.Snapshot, table *desc.Relation) error {
	if err := invalidation.All(m.s, s, table); err != nil {
		return err
	}
	return m.Retract(s, table)
}

// RefreshAny is RefreshStatement for an incremental view or a windowed aggregate.
func (m Maintainer) RefreshAny(s catalog.Snapshot, view *desc.Relation, empty, concurrently bool) error {
	if !view.Windowed() {
		return m.RefreshStatement(s, view.OID, empty, concurrently)
	}
	const refresh = "SELECT _timescaledb_functions.refresh_view($1::pg_catalog.oid, $2, $3)"
	_, err := m.s.ExtensionSession().Run(ext.Query{SQL: refresh, Args: []any{view.OID, empty, concurrently}})
	return err
}

// LockRelation implements engine.Aggregates.
func (m Maintainer) LockRelation(oid types.OID, mode kv.Mode) error {
	return m.s.LockRelation(oid, mode)
}

// ViewQuery implements engine.Aggregates.
func (m Maintainer) ViewQuery(s catalog.Snapshot, view *desc.Relation) (*logical.Query, error) {
	b := m.s.Binder("", s)
	b.Unchecked()
	return b.View(view)
}

// Materialize implements engine.Aggregates.
func (m Maintainer) Materialize(view *desc.Relation, window *bind.TimeWindow, q ext.Query) (rows int64, _ error) {
	s, err := m.s.Catalog()
	if err != nil {
		return 0, err
	}
	q.UserSQL, q.Newest = true, true // the owner wrote the query
	err = m.s.ViewOwner(s, view.Owner)(true, func(*op.Env) error {
		run, err := m.s.ExtensionSession().(Adjuster).PrepareAdjusted(q, func(b *bind.Binder) {
			b.Unsecured, b.Unforced = false, false
			if b.Fills, b.Window, b.StoredBuckets = view.OID, window, true; window != nil {
				b.Expands = view.OID
			}
		})
		if err == nil {
			rows, err = run()
		}
		return err
	})
	return rows, err
}
