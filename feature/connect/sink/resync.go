package sink

import (
	"slices"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/safesql"
)

// Some DDL changes a table's rows without logging them. It marks the table's sinks in its own transaction. A marked sink
// delivers the changes so far, and then a new snapshot.

const resyncMigration = "ALTER TABLE datapunk_sink.sinks ADD resync smallint NOT NULL DEFAULT 0"

const resyncSetting = "datapunk.sink_resync"

// resync is what a receiver needs in order to have a table's rows again. Its values are stored.
type resync int64

const (
	inSync       resync = iota
	needsRows           // a snapshot
	needsReplace        // a truncation and a snapshot, since keys are gone
	restarted           // a snapshot, after a truncation if the sink's own session has the setting replace
)

// markStale is the DDL hook.
func markStale(s ext.Session, c *ext.DDLCommand) error {
	if c.Scripted || c.After.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) == nil {
		return nil
	}
	for _, id := range c.Changed {
		if relabeled(c, id) {
			if err := markUsers(s, c.After, id.OID); err != nil {
				return err
			}
		}
		before := c.Before.Relation(id.OID)
		if id.Class != desc.ClassRelation || before == nil || before.Kind != desc.Table || before.Persistence != desc.Permanent {
			continue
		}
		need, sources, probe := staleness(c, before)
		if need == inSync {
			continue
		}
		for _, source := range sources {
			if err := markSinks(s, c.After, source, need, probe); err != nil {
				return err
			}
		}
	}
	return nil
}

// relabeled reports whether a statement has renamed a value of an enum.
func relabeled(c *ext.DDLCommand, id desc.ID) bool {
	before, _ := c.Before.Get(id.Class, id.OID).(*desc.Type)
	after, _ := c.After.Get(id.Class, id.OID).(*desc.Type)
	return before != nil && after != nil && len(before.Labels) == len(after.Labels) && !slices.Equal(before.Labels, after.Labels)
}

// markUsers marks the sinks of the tables that have values of an enum.
func markUsers(s ext.Session, c catalog.Snapshot, enum types.OID) error {
	var has func(t *types.Type) bool
	has = func(t *types.Type) bool {
		return t != nil && (t.Root().OID == enum || t.Root().IsArray() && has(t.Root().Elem) ||
			slices.ContainsFunc(t.Root().Fields, func(f types.Field) bool { return has(f.Type) }))
	}
	found, err := list(s, "name IS NOT NULL")
	for _, k := range found {
		r, need := c.Relation(k.source), inSync
		for i := 0; r != nil && i < len(r.Columns); i++ {
			if !r.Columns[i].Dropped && has(c.Type(r.Columns[i].Type)) {
				need = max(need, changedValues(r, int16(i+1)))
			}
		}
		if need != inSync && err == nil {
			err = markSinks(s, c, r, need, nil)
		}
	}
	return err
}

// changedValues returns what new values in a column demand.
func changedValues(r *desc.Relation, column int16) resync {
	if slices.Contains(keyColumns(r), column) {
		return needsReplace
	}
	return needsRows
}

// replaced returns what a statement demands that gives a column a new generation expression, or drops it and adds it again.
func replaced(before, after *desc.Relation) (need resync) {
	for i, now := range after.Columns {
		if number, old := before.Column(now.Name); !now.Dropped && old != nil && (int(number) != i+1 || now.Generated && now.Default != old.Default) {
			need = max(need, changedValues(after, int16(i+1)))
		}
	}
	return need
}

// staleness returns what a statement's change of one table demands of the sinks of some tables. If probe is not nil, it does
// so only if that table has rows.
func staleness(c *ext.DDLCommand, before *desc.Relation) (need resync, sources []*desc.Relation, probe *desc.Relation) {
	switch after := c.After.Relation(before.OID); {
	case before.Bound != nil && (after == nil || after.Bound == nil):
		if c.Background || after == nil && partition.Automatic(before.Root(c.Before)) {
			return inSync, nil, nil // retention does not reach the receiver
		}
		return needsReplace, ancestors(c.Before, before), after
	case after == nil:
	case before.Bound == nil && after.Bound != nil:
		return needsRows, ancestors(c.After, after), after
	case c.Tag == "TRUNCATE TABLE" && before.Storage != after.Storage:
		above := ancestors(c.After, after)
		named := statement(c).GetTruncateStmt().GetRelations()
		logged := slices.IndexFunc(above, func(r *desc.Relation) bool { // a sink hears of the truncation of its own table
			return slices.ContainsFunc(named, func(n *pg.Node) bool { return n.GetRangeVar().GetRelname() == r.Name })
		})
		if logged >= 0 {
			above = above[logged+1:]
		}
		return needsReplace, above, nil
	case c.Tag == "ALTER TABLE" && after.Partition == nil:
		// There is no probe, since the table is empty until an online rewrite has ended.
		return max(retyped(c, before, after), replaced(before, after)), append(ancestors(c.After, after), after), nil
	}
	return inSync, nil, nil
}

func ancestors(c catalog.Snapshot, r *desc.Relation) (list []*desc.Relation) {
	for r.Bound != nil {
		r = c.Relation(r.Parents[0])
		list = append(list, r)
	}
	return list
}

// statement returns the syntax tree of a command, or nil.
func statement(c *ext.DDLCommand) *pg.Node {
	if list, err := parser.Parse(c.Text); err == nil && len(list) == 1 {
		return list[0].Node
	}
	return nil
}

// retyped returns what ALTER COLUMN TYPE demands. Widening a column, or a change between text and varchar, keeps its values.
func retyped(c *ext.DDLCommand, before, after *desc.Relation) (need resync) {
	isText := func(t types.OID) bool { return t == types.OIDText || t == types.Varchar.OID }
	for _, command := range statement(c).GetAlterTableStmt().GetCmds() {
		cmd := command.GetAlterTableCmd()
		number, old := before.Column(cmd.GetName())
		_, now := after.Column(cmd.GetName())
		if cmd.GetSubtype() != pg.AlterTableType_AT_AlterColumnType || old == nil || now == nil {
			continue
		}
		if before.Storage != after.Storage || cmd.GetDef().GetColumnDef().GetRawDefault() != nil ||
			old.Type != now.Type && !(isText(old.Type) && isText(now.Type)) {
			need = max(need, changedValues(before, number))
		}
	}
	return need
}

// markSinks marks the sinks of one table.
func markSinks(s ext.Session, c catalog.Snapshot, source *desc.Relation, need resync, probe *desc.Relation) error {
	if source = c.Relation(source.OID); source == nil {
		return nil
	}
	if keyColumns(source) == nil { // a receiver could not tell which rows it has already
		need = needsReplace
	}
	found, err := list(s, "name IS NOT NULL AND source = $1::oid", source.OID)
	if found = slices.DeleteFunc(found, func(k *sink) bool { return k.resync > need }); len(found) == 0 {
		return err
	}
	if probe != nil {
		if empty, err := isEmpty(s, c, probe); empty || err != nil {
			return err
		}
	}
	if mode := s.Setting(resyncSetting); mode == "off" || need == needsReplace && mode != "replace" {
		for _, k := range found {
			if err := k.setDiverged(s, causeDDL); err != nil {
				return err
			}
			if mode != "off" {
				s.Notice(&ext.Error{Severity: "WARNING", Code: pgerr.Warning, Hint: resyncHint,
					Message: "the receiver of sink \"" + k.name + "\" will differ from table \"" + source.Name + "\""})
			}
		}
		return nil
	}
	for _, k := range found {
		if err := k.demand(s, need); err != nil {
			return err
		}
		if k.resync == inSync {
			s.Notice(&ext.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion,
				Message: "sink \"" + k.name + "\" will send all rows of table \"" + source.Name + "\" again"})
		}
	}
	return nil
}

// demand makes a sink resynchronize its receiver after the commit.
func (k *sink) demand(s ext.Session, need resync) error {
	s.OnCommit(s.Host().Jobs().Reload)
	_, err := s.System("UPDATE datapunk_sink.sinks SET resync = $2::bigint, version = version + 1 WHERE id = $1", k.id, int64(need))
	return err
}

// isEmpty reports whether a table is known to have no rows. Row security could hide them from its owner.
func isEmpty(s ext.Session, c catalog.Snapshot, table *desc.Relation) (empty bool, err error) {
	err = s.As(table.Owner, func() error {
		names := s.Env().Names
		if may, _, _ := names.Has(table.Owner, "table", table.OID, 0, "SELECT"); !may || names.Secured(table.OID) {
			return nil
		}
		if may, _, _ := names.Has(table.Owner, "schema", table.Schema, 0, "USAGE"); !may {
			return nil
		}
		rows, err := s.Run(ext.Query{SQL: safesql.Format("SELECT FROM %s LIMIT 1", ext.RelationName(c, table)).String()})
		empty = rows == 0
		return err
	})
	return empty, err
}

// sendSnapshot sends the table's rows, after a truncation if the receiver may have others.
func (w *worker) sendSnapshot(s ext.Session, table *desc.Relation, send func(*ext.Change) error) error {
	if w.truncates(s) {
		if err := send(&ext.Change{Op: 'T', Relation: table, LSN: uint64(w.position - 1), Time: w.host.Now()}); err != nil {
			return err
		}
	}
	return w.sendRows(s, send)
}

func (w *worker) truncates(s ext.Session) bool {
	return w.resync == needsReplace || w.resync == restarted && s.Setting(resyncSetting) == "replace"
}

// finishResync records that the snapshot is delivered, and whether the receiver matches the table now.
func (w *worker) finishResync(s ext.Session) error {
	truncated, need := w.truncates(s), w.resync
	w.resync, w.stored = inSync, time.Time{}
	current, err := s.System("UPDATE datapunk_sink.sinks SET resync = 0 WHERE id = $1 AND version = $2 RETURNING 1", w.id, w.version)
	switch {
	case current == nil:
		return err
	case truncated:
		return w.setDiverged(s, "")
	case need == restarted:
		return w.setDiverged(s, causeRestart)
	}
	return nil
}
