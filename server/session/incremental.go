package session

import (
	"cmp"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/dml"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/planner/plan"
	"datapunk/server/incremental"
	"datapunk/server/incremental/dataflow"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

func (s *Session) incremental() incremental.Maintainer { return incremental.New(&s.envs.views) }

// maintains reports whether a relation is an incremental view. A dry run treats it as an ordinary one.
func (s *Session) maintains(view *desc.Relation) bool {
	return view.Kind == desc.MatView && view.Maintenance() != desc.Manual && s.engine.dryRun == nil
}

// Capture implements dml.Capturer.
func (o operators) Capture(table *desc.Relation) (dml.Capture, error) {
	return o.s.incremental().CaptureAll(table)
}

// Maintainer implements engine.Session.
func (x extSession) Maintainer() engine.Maintainer { return x.s.incremental() }

// AuditRead implements engine.Session.
func (x extSession) AuditRead(snapshot catalog.Snapshot, needs []*logical.Need) error {
	return x.s.auditRead(snapshot, needs)
}

// RunningQueries implements engine.Session.
func (x extSession) RunningQueries() (list []engine.RunningQuery) {
	for _, q := range slices.Backward(x.s.pulling) {
		if !q.env.RunsToCompletion && q.progress == nil {
			q.progress = new(engine.CursorProgress)
		}
		list = append(list, engine.RunningQuery{Plan: q.plan, Params: q.env.Params, FirstOnly: q.firstOnly, Cursor: q.progress})
	}
	return list
}

// OverrideSettings implements incremental.Adjuster.
func (x extSession) OverrideSettings(settings ...string) (func(), error) {
	return x.s.vars.OverrideAll(settings, nil)
}

// refreshIncremental implements matview.Env.RefreshIncremental.
func (s *Session) refreshIncremental(snapshot catalog.Snapshot, view *desc.Relation, empty, concurrently bool) (bool, error) {
	if !s.maintains(view) && (!view.Windowed() || s.engine.dryRun != nil) || concurrently && view.View.Empty {
		return false, nil
	}
	return true, s.incremental().RefreshAny(snapshot, view, empty, concurrently)
}

// viewOwner implements incremental.Env.ViewOwner.
func (s *Session) viewOwner(snapshot catalog.Snapshot, owner types.OID) incremental.AsOwner {
	var x *execution
	return func(fixSettings bool, fn func(*op.Env) error) (err error) {
		defer s.forOwner(owner)()
		defer s.calls.SetOrigin(s.calls.SetOrigin(bind.Origin{})) // the owner wrote the query, and its fingerprint must not depend on the caller
		if fixSettings {
			reset, err := s.vars.OverrideAll(incremental.FixedSettings(s.Setting), nil)
			if err != nil {
				return err
			}
			defer reset()
		}
		var p *plan.Plan
		if x != nil {
			err = x.prepare(s.env.Eval.Context, nil)
		} else if p, err = s.planQuery(snapshot, &logical.Query{}, nil, false); err == nil {
			x, err = s.execute(s.env.Eval.Context, snapshot, p, nil, nil)
		}
		if err != nil {
			return err
		}
		defer x.close()
		x.env.StoredRecords = true
		return fn(x.env)
	}
}

func (s *Session) checkNotInUse(u logical.Utility) error {
	return cmp.Or(s.checks.CheckNotInUse(u, s.inUse), s.incremental().BeforeDDL(u))
}

// planFragment implements incremental.Env.PlanFragment. A fragment is no statement: it is not audited, and ends no command.
func (s *Session) planFragment(snapshot catalog.Snapshot, q *logical.Query) (dataflow.Runner, error) {
	p, err := s.planQuery(snapshot, q, nil, false)
	return func(each func(*vector.Batch) error) error {
		p.StoredRecords = true
		x, err := s.execute(s.env.Eval.Context, snapshot, p, nil, nil)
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

// auditRead implements incremental.Env.AuditRead.
func (s *Session) auditRead(snapshot catalog.Snapshot, needs []*logical.Need) error {
	a := s.auditor()
	if a == nil {
		return nil
	}
	present, err := s.presentCatalog()
	if err != nil {
		return err
	}
	done, err := a.Query(extSession{s}, &ext.AuditedQuery{Text: s.extensions().audit.Text, Needs: needs, Catalog: snapshot, Present: present,
		Parameters: func() []string { return nil }})
	if done == nil || err != nil {
		return err
	}
	return done(0)
}
