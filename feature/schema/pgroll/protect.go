package pgroll

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/mention"
)

// A plan and its triggers refer to relations and columns by name. So while a migration is active, other DDL may not rename, retype or
// drop those.

// running marks a session while it runs the statements of a migration, which are exempt.
type running struct{ id int64 }

func (*running) Close()     {}
func (*running) Shareable() {}

func runningIn(s ext.Session) *running {
	return s.State("pgroll", func() ext.SessionState { return &running{} }).(*running)
}

// exempt returns the function that removes the mark.
func (m *migration) exempt(s ext.Session) func() {
	mark := runningIn(s)
	outer := mark.id
	mark.id = m.id
	return func() { mark.id = outer }
}

// statements returns the SQL that the migration may yet run, and the tables that it names otherwise.
func (m *migration) statements() []string {
	list := slices.Concat(m.plan.Complete, m.plan.Rollback)
	for _, w := range m.plan.Swaps {
		list = append(list, w.Table)
	}
	if m.state == backfilling {
		for _, s := range m.plan.Steps {
			list = append(list, s.Table, s.SQL)
		}
		list = append(list, m.plan.Publish...)
	}
	return list
}

func anyContains(list []string, part string) bool {
	return slices.ContainsFunc(list, func(text string) bool { return strings.Contains(text, part) })
}

// alteration is the drop of an object or column, or a change of its name or type.
type alteration struct {
	verb   string
	id     desc.ID
	column string
}

func alterations(c *ext.DDLCommand) (list []alteration) {
	for _, id := range c.Changed {
		if id.Class != desc.ClassRelation && id.Class != desc.ClassSchema && id.Class != desc.ClassProc {
			continue
		}
		switch was, now := mention.NameOf(c.Before, id), mention.NameOf(c.After, id); {
		case was.Name == "":
		case now.Name == "":
			list = append(list, alteration{verb: "drop", id: id})
		case now != was:
			list = append(list, alteration{verb: "rename", id: id})
		case id.Class == desc.ClassRelation:
			list = append(list, columnAlterations(c.Before.Relation(id.OID), c.After.Relation(id.OID))...)
		}
	}
	return list
}

func columnAlterations(before, after *desc.Relation) (list []alteration) {
	for i, old := range before.Columns {
		switch {
		case old.Dropped:
		case i >= len(after.Columns) || after.Columns[i].Dropped:
			list = append(list, alteration{"drop", before.ID(), old.Name})
		case after.Columns[i].Name != old.Name:
			list = append(list, alteration{"rename", before.ID(), old.Name})
		case after.Columns[i].Type != old.Type || after.Columns[i].Mod != old.Mod || after.Columns[i].Collation != old.Collation:
			list = append(list, alteration{"change the type of", before.ID(), old.Name})
		}
	}
	return list
}

// breaks reports whether the migration needs the object as it was.
func (a alteration) breaks(m *migration, before catalog.Snapshot) bool {
	switch o := before.Get(a.id.Class, a.id.OID).(type) {
	case *desc.Schema:
		return o.Name == m.schema || o.Name == m.helperSchema() || o.Name == m.versionSchema && m.state == inProgress && a.verb == "rename"
	case *desc.Function:
		return before.Schema(o.Schema).Name == m.helperSchema()
	case *desc.Relation:
		if before.Schema(o.Schema).Name != m.schema {
			return false
		}
		// The views of the new version name all columns that existed at the start, unless complete drops or replaces them.
		replaced := slices.ContainsFunc(m.plan.Swaps, func(w swap) bool { originals, _ := w.names(); return slices.Contains(originals, a.column) })
		statements := m.statements()
		return anyContains(statements, qualified(m.schema, o.Name)) &&
			(a.column == "" || a.column == stateColumn || replaced || anyContains(append(statements, m.plan.Publish...), quote(a.column)))
	}
	return false
}

// protectMigrations is the ext.DDLHook.
func protectMigrations(s ext.Session, c *ext.DDLCommand) error {
	installed := desc.Lookup{Class: desc.ClassExtension, Name: "pgroll"}
	if c.Scripted || c.Before.Find(installed) == nil || c.After.Find(installed) == nil {
		return nil
	}
	// A reset, and a restore with --clean, replace the migrations along with the tables.
	replacing := c.Tag == "RESET BRANCH" || s.Setting("check_function_bodies") == "off" && s.Setting("row_security") == "off"
	list := alterations(c)
	if list == nil || replacing {
		return nil
	}
	migrations, err := active(s, "id <> $1", runningIn(s).id)
	for _, m := range migrations {
		for _, a := range list {
			if !a.breaks(m, c.Before) {
				continue
			}
			what := textutil.When(a.column != "", "column "+quote(a.column)+" of ") + mention.NameOf(c.Before, a.id).String()
			return pgerr.Newf(pgerr.ObjectInUse, "cannot %s %s because migration \"%s\" of schema \"%s\" is active", a.verb, what, m.name, m.schema).
				WithHint("Complete it, or roll it back.")
		}
	}
	return err
}
