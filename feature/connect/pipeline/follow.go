package pipeline

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/safesql"
)

// This file connects a stream's transaction with the migrations of its source (decision 101).

// restart ends a worker without a failure. Its transaction is rolled back, and prepare runs in one of its own.
type restart struct{ prepare func(ext.Session) error }

func (r *restart) Error() string { return errChanged.Error() }
func (r *restart) Unwrap() error { return errChanged }

// restarting notes a restart, and makes one of the request for a new copy.
func (x *streamSource) restarting(err error) error {
	if recopy, ok := errors.AsType[*connector.Recopy](err); ok {
		err = x.copyAgain(recopy)
	}
	x.restart, _ = errors.AsType[*restart](err) // a session passes on only the SQL error in it
	return err
}

func (x *streamSource) copyAgain(recopy *connector.Recopy) *restart {
	sources := sliceutil.Map(recopy.Tables, func(table int) types.OID { return x.members[table].source })
	return &restart{func(s ext.Session) error {
		members, err := x.pipeline.members(s) // without what the transaction has changed
		if members = slices.DeleteFunc(members, func(m *member) bool { return !slices.Contains(sources, m.source) || copies(m) }); err != nil || len(members) == 0 {
			return cmp.Or[error](err, recopy.Drift) // the copy itself has failed
		}
		for _, m := range members {
			m.state.Copy, m.state.Automatic = resyncCopy, true
		}
		s.Host().Logf("pipeline %q copies %d of its tables again: %s", x.name, len(members), recopy.Drift.Message)
		return x.saveStates(s, members)
	}}
}

// prepareCopies gives the tables that are about to be copied the definitions of the snapshot. It precedes all changes, whose
// deferred checks would prevent DDL.
func (t *transaction) prepareCopies() error {
	x := t.source
	if x.database.migrator == nil {
		return nil
	}
	if tracer, ok := x.snapshot.(renameTracer); ok && slices.ContainsFunc(x.members, func(m *member) bool { return m.state.Automatic }) {
		if err := tracer.TraceRenames(t.s.Context(), x.position); err != nil {
			return err
		}
	}
	define := func(table int) error {
		x.described[table] = x.snapshot.Table(table)
		return t.setState(table, x.snapshot.State(table))
	}
	for _, step := range []func(table int) error{t.checkAutomaticCopy, t.dropCascades, define, t.addCascades} {
		for i, m := range x.members {
			if !copies(m) {
				continue
			}
			if err := step(i); err != nil {
				return err
			}
		}
	}
	return nil
}

// renameTracer is a snapshot whose catalog does not number columns. It finds the new names of those to be copied in the log after
// a position.
type renameTracer interface {
	TraceRenames(ctx context.Context, since string) error
}

// checkAutomaticCopy keeps a copy that no user has asked for from deleting what the target is known to have beyond its source.
func (t *transaction) checkAutomaticCopy(table int) error {
	m, target := t.source.members[table], t.targets[table]
	key := t.source.described[table].Key
	versions := target.KeepsVersions && key != nil && len(load.PrimaryKey(target.Loader.Target)) > len(key)
	if !m.state.Automatic || m.state.Copy != resyncCopy || !versions && (!m.state.OwnRows || m.Scope != "") {
		return nil
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "a migration needs a new copy of \"%s\", which would delete the rows or versions that only the target has",
		target.Loader.Target.Name).WithHint("Save those that you need in another table, and call datapunk.resync_pipeline for foreign table \"%s\".",
		t.source.relations[table].request.Table.Name)
}

// countRows counts the rows of a target.
func (t *transaction) countRows(table int) (n int64, _ error) {
	snapshot, err := t.s.Catalog()
	if err != nil {
		return 0, err
	}
	target := t.targets[table].Loader.Target
	if needPrivilege(t.s, target, "SELECT") != nil { // it cannot delete them either
		return 0, nil
	}
	_, err = t.s.Run(ext.Query{SQL: safesql.Format("SELECT pg_catalog.count(*) FROM %s", ext.RelationName(snapshot, target)).String(),
		Each: func(r ext.Row) error { n = r.Int(0); return nil }})
	return n, err
}

// noteOwnRows is called after a copy.
func (t *transaction) noteOwnRows(table int) error {
	m := t.source.members[table]
	if m.state.OwnRows = false; m.state.Copy == resyncCopy || t.source.database.migrator == nil || t.targets[table].Shared {
		return nil
	}
	n, err := t.countRows(table)
	m.state.OwnRows = n > t.targets[table].Loader.Rows
	return err
}

// setState takes a table's new state, and alters its foreign table and its target if that has another definition.
func (t *transaction) setState(table int, state string) (err error) {
	x, m := t.source, t.source.members[table]
	former := m.state.Source
	if m.state.Source = state; x.database == nil || x.database.migrator == nil || state == "" {
		return nil
	}
	a := t.alteration(table)
	if a.after, err = x.database.migrator.Definition(t.s.Env(), x.database.request, table, state); err != nil {
		return err
	}
	if a.before, err = x.database.migrator.Definition(t.s.Env(), x.database.request, table, former); err != nil { // there is none
		a.before = a.after
	}
	if a.after.Dropped {
		return x.retire(m, a.foreign)
	}
	if err := a.run(); err != nil || !a.altered {
		return err
	}
	return t.retarget(m)
}

func (t *transaction) alteration(table int) *alteration {
	m, target := t.source.members[table], t.targets[table]
	return &alteration{s: t.s, m: m, index: table, foreign: t.source.relations[table].request.Table, target: target.Loader.Target,
		copying: copies(m), shared: target.Shared, settle: func() (bool, error) { return t.settle(m) }}
}

// adoptColumns gives the targets the columns that their sources got while new_columns was not add.
func (t *transaction) adoptColumns() error {
	x := t.source
	for i := 0; !x.adopted && x.NewColumns == load.Add && i < len(x.members); i++ {
		if m := x.members[i]; !copies(m) {
			if err := t.setState(i, m.state.Source); err != nil {
				return err
			}
		}
	}
	x.adopted = true
	return nil
}

// settle is Applier.Settle for all sources of a member's target.
func (t *transaction) settle(m *member) (bool, error) {
	for i, other := range t.source.members {
		if other.target != m.target {
			continue
		}
		if settled, err := t.Settle(i); !settled {
			return false, err
		}
	}
	return true, nil
}

// retarget has the transaction and the source go on with the altered tables of a member.
func (t *transaction) retarget(altered *member) (err error) {
	x := t.source
	for i, m := range x.members {
		if m.target != altered.target {
			continue
		}
		if x.relations[i], err = m.sourceRelation(t.s); err != nil {
			return err
		}
		foreign := x.relations[i].request.Table
		x.database.request.Tables[i].Table = foreign
		if r, ok := x.stream.(connector.Redeclarer); ok {
			r.Redeclare(i, foreign)
		}
		if r, ok := x.snapshot.(connector.Redeclarer); ok && (i < len(x.members)-x.missing || x.verification != nil) {
			r.Redeclare(i, foreign)
		}
		if x.snapshot != nil && copies(m) {
			x.described[i] = x.snapshot.Table(i)
		}
		former := t.targets[i]
		if t.targets[i], err = m.applyTarget(t.s, x.relations[i], x.described[i], former.Shared); err != nil {
			return err
		}
		l := t.targets[i].Loader
		l.Ledger, l.RunID, l.Started, t.absent[i] = former.Loader.Ledger, former.Loader.RunID, former.Loader.Started, nil
		if err := t.Retarget(i, t.targets[i]); err != nil {
			return err
		}
		if err := t.compareColumns(i); err != nil {
			return err
		}
	}
	return nil
}
