package session

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/dml"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/server/incremental"
	"datapunk/server/incremental/dataflow"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

func (s *Session) incremental() incremental.Maintainer { return incremental.New(facade{s}) }

// maintains reports whether a relation is an incremental view. A dry run treats it as an ordinary one.
func (s *Session) maintains(view *desc.Relation) bool {
	return view.Kind == desc.MatView && view.Maintenance() != desc.Manual && s.engine.dryRun == nil
}

// Capture implements dml.Capturer.
func (o operators) Capture(table *desc.Relation) (dml.Capture, error) {
	return o.s.incremental().Capture(table)
}

// Maintainer implements engine.Session.
func (x extSession) Maintainer() engine.Maintainer { return x.s.incremental() }

// RefreshIncremental implements matview.Incremental. CONCURRENTLY only applies what is queued, unless the view is stale.
func (f facade) RefreshIncremental(snapshot catalog.Snapshot, view *desc.Relation, empty, concurrently bool) (bool, error) {
	if !f.s.maintains(view) || concurrently && view.View.Empty {
		return false, nil
	}
	m := f.s.incremental()
	if state := catalog.DataflowState(snapshot, view.OID); concurrently && state != nil {
		if err := m.CatchUp(view.OID); err != nil {
			return true, err
		} else if _, _, stale, err := m.Status(state); stale == "" || err != nil {
			return true, err
		}
	}
	_, err := m.Refresh(view.OID, empty)
	return true, err
}

// maintenanceSettings are those on which immutable functions still depend.
var maintenanceSettings = [][2]string{{"search_path", "pg_catalog, pg_temp"}, {"extra_float_digits", "1"}, {"bytea_output", "hex"},
	{"TimeZone", "UTC"}, {"DateStyle", "ISO, MDY"}, {"IntervalStyle", "postgres"}, {"xmlbinary", "base64"}, {"quote_all_identifiers", "off"}}

// RelationInUse implements incremental.Session.
func (f facade) RelationInUse(oid types.OID) bool { return f.s.inUse(oid) != nil }

// ExtensionSession implements incremental.Session.
func (f facade) ExtensionSession() ext.Session { return extSession(f) }

// InSubtransaction implements incremental.Session.
func (f facade) InSubtransaction(fn func() error) error { return extSession(f).Try(fn) }

// AsViewOwner implements incremental.Session.
func (f facade) AsViewOwner(snapshot catalog.Snapshot, owner types.OID, fn func(*op.Env) error) error {
	s := f.s
	defer s.forOwner(owner)()
	defer s.calls.SetOrigin(s.calls.SetOrigin(bind.Origin{})) // the owner wrote the query, and its fingerprint must not depend on the caller
	for _, setting := range maintenanceSettings {
		if s.Setting(setting[0]) != setting[1] {
			reset, err := s.vars.Override(setting[0] + "=" + setting[1])
			if err != nil {
				return err
			}
			defer reset()
		}
	}
	p, err := s.planQuery(snapshot, &logical.Query{}, nil, false)
	if err != nil {
		return err
	}
	x, err := s.execute(s.env.Context, snapshot, p, nil, nil)
	if err != nil {
		return err
	}
	defer x.close()
	return fn(x.env)
}

// PlanFragment implements incremental.Session. A fragment is no statement: it is not audited, and ends no command.
func (f facade) PlanFragment(snapshot catalog.Snapshot, q *logical.Query) (dataflow.Runner, error) {
	p, err := f.s.planQuery(snapshot, q, nil, false)
	return func(each func(*vector.Batch) error) error {
		x, err := f.s.execute(f.s.env.Context, snapshot, p, nil, nil)
		if err != nil {
			return err
		}
		defer x.close()
		x.opened = true
		for err = x.root.Open(); err == nil; {
			var b *vector.Batch
			if b, err = x.next(vector.Size); b == nil || err != nil {
				break
			}
			err = each(b)
		}
		return err
	}, err
}

// AuditRead implements incremental.Session.
func (f facade) AuditRead(snapshot catalog.Snapshot, needs []*logical.Need) error {
	a := f.s.auditor()
	if a == nil {
		return nil
	}
	done, err := a.Query(extSession(f), &ext.AuditedQuery{Text: f.s.extensions().audit.text, Needs: needs, Catalog: snapshot, Parameters: func() []string { return nil }})
	if done == nil || err != nil {
		return err
	}
	return done(0)
}
