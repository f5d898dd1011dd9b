package pipeline

import (
	"cmp"
	"slices"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types/safesql"
)

// A table that the source has dropped, or cannot log, is suspended: its target stays, and the other tables go on. It is copied as
// soon as that is possible.

const suspendedByDrop = "the source's table was dropped or renamed"

func suspended(m *member) bool { return m.state.Suspended != "" }

func active(members []*member) []*member { return slices.DeleteFunc(slices.Clone(members), suspended) }

// retire suspends a table at the place in the log where it was dropped. The worker restarts after the transaction.
func (x *streamSource) retire(m *member, foreign *fdw.Table) error {
	if !x.Migrates {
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
// its end, unless a snapshot is due before.
func (x *streamSource) suspendOrResume(s ext.Session) error {
	waits := func(m *member) bool { return copies(m) || suspended(m) || x.position == "" }
	if !x.Migrates || !slices.ContainsFunc(x.all, waits) {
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
	x.suspendedNames = nil
	for i, m := range x.all {
		switch r := relations[i]; {
		case r.Obstacle != nil && (waits(m) || r.Missing && snapshotDue):
			if m.state.Suspended = r.Obstacle.Message; r.Missing {
				m.state.Suspended = suspendedByDrop
				err = x.releaseParents(s, m)
			}
			obstacle, x.suspendedNames = cmp.Or[error](obstacle, r.Obstacle), append(x.suspendedNames, r.Name)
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
	if x.members = active(x.all); len(x.members) == 0 {
		return obstacle
	}
	return x.saveStates(s, x.all)
}

// releaseParents drops the foreign keys from the target of a dropped table to the other targets, whose changes they would block or
// cascade to it.
func (x *streamSource) releaseParents(s ext.Session, m *member) error {
	snapshot, err := s.Catalog()
	if err != nil {
		return err
	}
	target := snapshot.Relation(m.target)
	for i := 0; target != nil && err == nil && i < len(target.ForeignKeys); i++ {
		f := target.ForeignKeys[i]
		if f.Target != m.target && slices.ContainsFunc(x.all, func(parent *member) bool { return parent.target == f.Target }) && owns(s, target) {
			err = define(s, safesql.Format("ALTER TABLE %s DROP CONSTRAINT %s", ext.RelationName(snapshot, target), safesql.Ident(f.Name)))
		}
	}
	return err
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
