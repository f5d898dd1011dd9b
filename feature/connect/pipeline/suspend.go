package pipeline

import (
	"cmp"
	"slices"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types"
	"datapunk/types/safesql"
)

// A table that the source has dropped, or cannot log, is suspended: its target stays, and the other tables go on. It is copied as
// soon as that is possible.

const suspendedByDrop = "the source's table was dropped or renamed"

func suspended(m *member) bool { return m.state.Suspended != "" }

func active(members []*member) []*member { return slices.DeleteFunc(slices.Clone(members), suspended) }

// retire suspends a table at the place in the log where it was dropped. The worker restarts after the transaction.
func (x *streamSource) retire(m *member, foreign *fdw.Table) error {
	if x.database == nil || x.database.migrator == nil {
		return fdw.Drift(foreign, "the remote table of \"%s\" was dropped or renamed", foreign.Name).
			WithHint("Call datapunk.remove_pipeline_table for foreign table \"%s\", or datapunk.resync_pipeline once the table exists again.", foreign.Name)
	}
	m.state.Suspended, x.retired = suspendedByDrop, true
	return nil
}

// remoteRelations describes the tables of some members as the source has them now.
func remoteRelations(s ext.Session, members []*member) ([]connector.Relation, error) {
	d, err := changeSource(s, members)
	if err != nil {
		return nil, err
	}
	return d.readSchema(s)
}

// suspendOrResume decides which tables the worker follows. One that is still being followed is suspended only when the log reaches
// its end, unless a snapshot is due before, whose rows its foreign keys could block.
func (x *streamSource) suspendOrResume(s ext.Session) error {
	waits := func(m *member) bool { return copies(m) || suspended(m) || x.position == "" }
	if !x.migrates(s) || !slices.ContainsFunc(x.all, waits) {
		return nil
	}
	relations, err := remoteRelations(s, x.all)
	if err != nil {
		return err
	}
	var obstacle error
	var snapshotDue bool
	for i, m := range x.all {
		snapshotDue = snapshotDue || waits(m) && relations[i].Obstacle == nil
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return err
	}
	related := func(m *member) bool {
		target := snapshot.Relation(m.target)
		return target == nil || len(target.ForeignKeys)+len(target.References) > 0
	}
	var missing []*member
	x.suspendedNames = nil
	for i, m := range x.all {
		switch r := relations[i]; {
		case r.Obstacle != nil && (waits(m) || r.Missing && snapshotDue && related(m)):
			if m.state.Suspended = r.Obstacle.Message; r.Missing {
				m.state.Suspended = suspendedByDrop
				err = x.dropForeignKeys(s, m, relations)
			}
			obstacle, x.suspendedNames = cmp.Or[error](obstacle, r.Obstacle), append(x.suspendedNames, r.Name)
		case r.Missing && snapshotDue:
			missing = append(missing, m)
		case suspended(m):
			m.state.Suspended, m.state.Automatic = "", true
			if m.state.Copy != firstCopy && x.position != "" {
				m.state.Copy = resyncCopy
			}
		}
		if err != nil {
			return err
		}
	}
	present := slices.DeleteFunc(active(x.all), func(m *member) bool { return slices.Contains(missing, m) })
	if x.members, x.missing = append(present, missing...), len(missing); len(x.members) == 0 {
		return obstacle
	}
	return x.saveStates(s, x.all)
}

// dropForeignKeys drops the foreign keys between the target of a dropped table and the other targets, whose changes they would block
// or cascade to it. A table to which the source still cascades is copied, which gives it a key to the new parent.
func (x *streamSource) dropForeignKeys(s ext.Session, dropped *member, relations []connector.Relation) error {
	sources, _, err := writers(s)
	if err != nil || sources[dropped.target] > 1 {
		return err
	}
	loaded := map[types.OID]bool{}
	for i, m := range x.all {
		loaded[m.target] = loaded[m.target] || !relations[i].Missing
	}
	for _, m := range x.all {
		snapshot, err := s.Catalog()
		if err != nil {
			return err
		}
		target := snapshot.Relation(m.target)
		if target == nil || !owns(s, target) {
			continue
		}
		for _, f := range target.ForeignKeys {
			if !(m == dropped && loaded[f.Target] || f.Target == dropped.target && loaded[m.target]) {
				continue
			}
			if err := define(s, safesql.Format("ALTER TABLE %s DROP CONSTRAINT %s", ext.RelationName(snapshot, target), safesql.Ident(f.Name))); err != nil {
				return err
			}
			s.Host().Logf("pipeline %q drops foreign key %q of %q, since the source has dropped or renamed one of its tables", x.name, f.Name, target.Name)
			if cascades, err := hasCascades(s, m); err != nil {
				return err
			} else if cascades && m != dropped && !copies(m) {
				m.state.Copy, m.state.Automatic = resyncCopy, true
			}
		}
	}
	return nil
}

func hasCascades(s ext.Session, m *member) (bool, error) {
	d, err := changeSource(s, []*member{m})
	if err != nil || m.state.Source == "" {
		return false, err
	}
	definition, err := d.migrator.Definition(s.Env(), d.request, 0, m.state.Source)
	return err == nil && len(definition.Cascades) > 0, err
}

// mayResume reports whether a suspended table can be copied now.
func (x *streamSource) mayResume(s ext.Session) (bool, error) {
	members := slices.DeleteFunc(slices.Clone(x.all), func(m *member) bool { return !suspended(m) })
	if len(members) == 0 {
		return false, nil
	}
	relations, err := remoteRelations(s, members)
	for i, r := range relations {
		if r.Obstacle == nil || r.Missing != (members[i].state.Suspended == suspendedByDrop) {
			return true, err
		}
	}
	return false, err
}

var errHasRows = pgerr.New(pgerr.DependentObjectsStillExist, "the target has rows")

// forgetScratchTables drops what the pipeline has created for a table that came and went, if it is empty and nothing depends on it.
func (x *streamSource) forgetScratchTables(s ext.Session) (changed bool, _ error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return false, err
	}
	for _, m := range x.all[1:] {
		if !m.state.Created || m.state.Suspended != suspendedByDrop || snapshot.Relation(m.source) == nil || snapshot.Relation(m.target) == nil {
			continue
		}
		source, target := ext.RelationName(snapshot, snapshot.Relation(m.source)), ext.RelationName(snapshot, snapshot.Relation(m.target))
		err := s.Try(func() error {
			if n, err := s.Run(ext.Query{SQL: safesql.Format("SELECT FROM %s LIMIT 1", target).String()}); err != nil || n > 0 || snapshot.Relation(m.target).Secured { // a policy may hide them
				return cmp.Or[error](err, errHasRows)
			}
			_, err := changeTables(s, ext.Row{x.name}, func(p *pipeline, _ []*member) error {
				_, err := s.System(`WITH states AS (DELETE FROM datapunk_pipeline.table_states WHERE pipeline = $1 AND source = $2::oid)
					DELETE FROM datapunk_pipeline.tables WHERE pipeline = $1 AND source = $2::oid`, p.id, m.source)
				return err
			})
			if err == nil {
				err = define(s, safesql.Format("DROP FOREIGN TABLE %s", source))
			}
			if err == nil {
				err = define(s, safesql.Format("DROP TABLE %s", target))
			}
			return err
		})
		if err != nil && !isRefusal(pgerr.Of(err)) {
			return false, err
		}
		changed = changed || err == nil
	}
	return changed, nil
}
