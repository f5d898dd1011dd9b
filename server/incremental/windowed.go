package incremental

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/dml"
	"datapunk/executor/invalidation"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
)

// What continuous aggregates need from the server (decision 074). The extension timescaledb refreshes them.

// Adjuster is implemented by Session.ExtensionSession.
type Adjuster interface {
	// OverrideSettings applies settings, written name=value, until reset is called.
	OverrideSettings(settings ...string) (reset func(), err error)
	PrepareAdjusted(q ext.Query, adjust func(*bind.Binder)) (run func() (rows int64, err error), err error)
}

// CaptureAll is Capture that includes invalidation logs.
func (m Maintainer) CaptureAll(table *desc.Relation) (dml.Capture, error) {
	views, err := m.Capture(table)
	if err != nil {
		return nil, err
	}
	refreshing := m.env.Local().materializing == table.OID
	if table.Windowed() && !refreshing {
		views = invalidation.CaptureEdits(table, views, func(buckets partition.Range, added bool) error {
			const report = "SELECT _timescaledb_functions.buckets_edited($1::oid, $2::int8, $3::int8, $4)"
			_, err := m.env.ExtensionSession.System(report, table.OID, buckets.First, buckets.Last, added)
			return err
		})
	}
	all, err := invalidation.Capture(m.env.Env, table, refreshing, views)
	if views == nil || err != nil {
		return all, err
	}
	s, err := m.env.Catalog()
	if err != nil {
		return nil, err
	} else if view, _ := keeperOf(s, table); view != nil {
		return &deletionGuard{Capture: all, m: m, view: view}, nil
	}
	return all, nil
}

// RetractAll is Retract that includes invalidation logs.
func (m Maintainer) RetractAll(s catalog.Snapshot, table *desc.Relation) error {
	if err := m.checkEmptying(s, table); err != nil {
		return err
	} else if err := invalidation.All(m.env.Env, s, table); err != nil {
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
	_, err := m.env.ExtensionSession.Run(ext.Query{SQL: refresh, Args: []any{view.OID, empty, concurrently}})
	return err
}

// LockRelation implements engine.Aggregates.
func (m Maintainer) LockRelation(oid types.OID, mode kv.Mode) error {
	return m.env.LockRelation(oid, mode)
}

// ViewQuery implements engine.Aggregates.
func (m Maintainer) ViewQuery(s catalog.Snapshot, view *desc.Relation) (*logical.Query, error) {
	b := m.env.Binder("", s)
	b.Unchecked()
	return b.View(view)
}

// Materialize implements engine.Aggregates.
func (m Maintainer) Materialize(view *desc.Relation, window *bind.TimeWindow, q ext.Query) (rows int64, _ error) {
	s, err := m.env.Catalog()
	if err != nil {
		return 0, err
	}
	q.UserSQL, q.Newest = true, true // the owner wrote the query
	local, session := m.env.Local(), m.env.ExtensionSession.(Adjuster)
	defer func(outer types.OID) { local.materializing = outer }(local.materializing)
	local.materializing = view.OID
	err = m.env.ViewOwner(s, view.Owner)(true, func(*op.Env) error {
		if zone := partition.Parameter(view.Options, desc.TimeZoneParameter); zone != "" {
			reset, err := session.OverrideSettings("TimeZone=" + zone)
			if err != nil {
				return err
			}
			defer reset()
		}
		run, err := session.PrepareAdjusted(q, func(b *bind.Binder) {
			b.RowSecurityOff, b.Unforced = false, false
			if b.Fills, b.Window, b.StoredBuckets = view.OID, window, true; window != nil {
				// One that follows commits is told only of changes to stored buckets.
				b.Expands, b.StoredBuckets = view.OID, view.FollowsCommits()
			}
		})
		if err == nil {
			rows, err = run()
		}
		return err
	})
	return rows, err
}
