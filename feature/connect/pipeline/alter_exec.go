package pipeline

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/safesql"
)

// column returns a column of the foreign table or the target as it is now, or nil. Like a loader, it accepts another case.
func (a *alteration) column(table types.OID, name string) (found *desc.Column) {
	r, err := relation(a.s, table, "target")
	for i := 0; err == nil && i < len(r.Columns); i++ {
		if c := &r.Columns[i]; !c.Dropped && c.Name == name {
			return c
		} else if !c.Dropped && found == nil && strings.EqualFold(c.Name, name) && !a.isRemote(c.Name, name) {
			found = c
		}
	}
	return found
}

// isRemote reports whether the source has columns of two names.
func (a *alteration) isRemote(names ...string) bool {
	return a.after != nil && !slices.ContainsFunc(names, func(name string) bool {
		return !slices.ContainsFunc(a.after.Columns, func(c connector.Column) bool { return c.Name == name })
	})
}

func owns(s ext.Session, r *desc.Relation) bool {
	snapshot, err := s.Catalog()
	return err == nil && privilege.Inherits(snapshot, s.User().OID, r.Owner)
}

// inForeignTable runs a step that records do not need unless there is a transform, which has the foreign table's types.
func (a *alteration) inForeignTable(step func() error) error {
	if a.m.Transform != "" {
		return step()
	}
	return a.optionally(step)
}

// optionally runs a step, and goes on without it if privileges, dependent objects or rows do not allow it.
func (a *alteration) optionally(step func() error) error {
	if err := a.begin(); err != nil {
		return err
	}
	var cause error // Try returns only the SQL error in it
	err := a.s.Try(func() error { cause = step(); return cause })
	err = cmp.Or(cause, err)
	if _, recopies := errors.AsType[*connector.Recopy](err); err == nil || recopies || errors.Is(err, errChanged) || !isRefusal(pgerr.Of(err)) {
		return err
	}
	return nil
}

func isRefusal(e *pgerr.Error) bool {
	return slices.Contains([]string{"0A", "22", "23", "2B", "3F", "42", "54"}, string(e.Code[:2]))
}

// begin precedes the first statement.
func (a *alteration) begin() error {
	if a.altered {
		return nil
	}
	if err := a.excludeOthers(); err != nil {
		return err
	}
	settled, err := a.settle()
	if a.altered = true; err == nil && !settled {
		return a.recopy("it was altered while rows were in conflict")
	}
	return err
}

// excludeOthers waits for the pipelines that share one of the tables, and restarts the worker if one has altered it meanwhile.
func (a *alteration) excludeOthers() error {
	_, err := a.s.System(`SELECT FROM datapunk_pipeline.pipelines WHERE source = $1::oid OR target = $2::oid
		OR id IN (SELECT pipeline FROM datapunk_pipeline.tables WHERE source = $1::oid OR target = $2::oid) ORDER BY id FOR UPDATE`, a.m.source, a.m.target)
	if err != nil {
		return err
	}
	source, err := a.m.sourceRelation(a.s)
	if err != nil {
		return err
	}
	target, err := relation(a.s, a.m.target, "target")
	if err == nil && (!reflect.DeepEqual(source.request.Table, a.foreign) || !reflect.DeepEqual(target.Columns, a.target.Columns)) {
		return errChanged
	}
	return err
}

// exec runs an action of ALTER TABLE on the foreign table or the target.
func (a *alteration) exec(table types.OID, action safesql.SQL) error {
	if err := a.begin(); err != nil {
		return err
	}
	snapshot, err := a.s.Catalog()
	if err != nil {
		return err
	}
	r := snapshot.Relation(table)
	statement := safesql.Format("ALTER TABLE %s %s", ext.RelationName(snapshot, r), action)
	err = a.s.Try(func() error { return a.asIfPaused(table, func() error { return define(a.s, statement) }) })
	switch {
	case err == nil:
		return nil
	case pgerr.Is(err, pgerr.ObjectInUse) && !a.copying: // a copy alters the table before it applies changes
		return a.recopy("it was altered while constraints were deferred")
	case !isRefusal(pgerr.Of(err)):
		return err
	}
	e := a.stopped(statement, err)
	if name := ext.QualifiedName(snapshot, r); !owns(a.s, r) {
		e.WithHint("Run ALTER TABLE %s OWNER TO %s, and the pipeline continues.", name, pgformat.QuoteIdent(a.s.User().Name))
	}
	return e
}

// stopped returns the error for a statement that the database has refused.
func (a *alteration) stopped(statement safesql.SQL, cause error) *pgerr.Error {
	c := pgerr.Of(cause)
	e := pgerr.Newf(c.Code, "cannot follow the migration of \"%s\": %s", a.foreign.Name, c.Message).
		WithDetail("%s", strings.TrimSpace(fmt.Sprintf("The statement was: %s. %s", strings.TrimSpace(statement.String()), c.Detail)))
	if c.Code == pgerr.DependentObjectsStillExist || c.Code == pgerr.FeatureNotSupported {
		return e.WithHint("Drop what depends on the column, and the pipeline continues. Then create it again.")
	}
	return e.WithHint("Pause the pipeline, adapt foreign table \"%s\" and its target, call datapunk.resync_pipeline for it, and resume.", a.foreign.Name)
}

// asIfPaused lifts keepColumns while a statement runs, for this pipeline and for others that will follow the same migration.
func (a *alteration) asIfPaused(table types.OID, run func() error) error {
	rows, err := a.s.System(`SELECT id, source::oid FROM datapunk_pipeline.pipelines
		WHERE NOT paused AND $1::oid IN (source::oid, target::oid) AND source IS NOT NULL AND NOT definition ? 'cursor_column' FOR UPDATE`, table)
	if err != nil {
		return err
	}
	rows = slices.DeleteFunc(rows, func(r ext.Row) bool {
		return r.Int(0) != a.m.id && !(&pipeline{source: types.OID(r.Int(1))}).migrates(a.s)
	})
	setPaused := func(paused bool) error {
		for _, r := range rows {
			if _, err := a.s.System("UPDATE datapunk_pipeline.pipelines SET paused = $2 WHERE id = $1", r.Int(0), paused); err != nil {
				return err
			}
		}
		return nil
	}
	if err := setPaused(true); err != nil {
		return err
	} else if err := run(); err != nil {
		return err
	}
	return setPaused(false)
}
