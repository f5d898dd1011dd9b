package load

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/confine"
	"datapunk/feature/internal/copies"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// The label of derived.ErrorsProvider links an error table to its targets.

func checkTargets(s ext.Session, _ desc.ID, text *string) error {
	if text != nil {
		if _, err := derived.ParseErrorsLabel(*text); err != nil {
			return pgerr.New(pgerr.InvalidParameterValue, "the targets of an error table must be a JSON array of [schema, name]")
		}
	}
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	return privilege.CheckUnmasked(c, s.User().OID, "change the targets of an error table")
}

func hasSource(edges []derived.Edge, target *desc.Relation) bool {
	return slices.ContainsFunc(edges, func(e derived.Edge) bool { return e.From != nil && e.From.OID == target.OID })
}

// recordTarget adds a target to the sources of an error table. An unknown source stays while the table has rows of other targets.
func recordTarget(s ext.Session, table, target *desc.Relation) error {
	c, err := s.Catalog()
	if err != nil || derived.KindOf(c, table) != derived.ErrorTable || table.Persistence == desc.Temp || target.Persistence == desc.Temp {
		return err
	}
	edges := slices.Clone(derived.Sources(c, table))
	if hasSource(edges, target) {
		return nil
	}
	if err := privilege.Relation(table).Allows(c, s.User().OID, desc.Insert); err != nil && privilege.HasColumn(c, s.User().OID, table, table.Number("raw"))&desc.Insert == 0 {
		return err
	}
	others, err := copies.ErrorRows{Table: table}.Exist(s, safesql.Format("target <> %s", safesql.Literal(ext.QualifiedName(c, target))))
	if err != nil {
		return err
	} else if !others {
		edges = slices.DeleteFunc(edges, func(e derived.Edge) bool { return e.From == nil })
	}
	if err := setTargets(s, c, table, append(edges, derived.Edge{From: target})); err != nil {
		return err
	}
	if _, labelled := label.Of(c, derived.ErrorsProvider, table.ID()); !labelled &&
		!slices.ContainsFunc(edges, func(e derived.Edge) bool { return e.From != nil }) {
		return nil // its grants were not meant for another target
	}
	return confineReused(s, table, target)
}

// confineReused closes an error table to the roles that cannot read its additional target. Only its owner may do so.
func confineReused(s ext.Session, table, target *desc.Relation) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	source := confine.Source{Catalog: c, Table: target, Keep: ^desc.Privilege(0) &^ desc.Select}
	if !source.Restricts(c, c.Relation(table.OID)) {
		return nil
	}
	if !privilege.Inherits(c, s.User().OID, table.Owner) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "error table \"%s\" has readers that cannot read \"%s\"",
			table.Name, target.Name).WithHint("Name another error table.")
	}
	s.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.Warning,
		Message: fmt.Sprintf("error table \"%s\" is now restricted to the readers of \"%s\"", table.Name, target.Name)})
	return confine.Table(s, table.OID, source)
}

func setTargets(s ext.Session, c catalog.Snapshot, table *desc.Relation, edges []derived.Edge) error {
	return s.As(desc.Superuser, func() error {
		_, err := s.Run(ext.Query{SQL: safesql.Format("SECURITY LABEL FOR %s ON TABLE %s IS %s", safesql.Ident(derived.ErrorsProvider),
			ext.RelationName(c, table), safesql.Literal(derived.ErrorsLabel(c, edges))).String()})
		return err
	})
}

// changesNames reports whether a statement has changed something by which error tables are linked to their targets.
func changesNames(c *ext.DDLCommand) bool {
	return slices.ContainsFunc(c.Changed, func(id desc.ID) bool {
		before, after := c.Before.Get(id.Class, id.OID), c.After.Get(id.Class, id.OID)
		if t, ok := before.(*desc.TriggerDef); ok {
			return t.Function == derived.ExpectationFunction
		}
		return before != nil && after != nil && before.Lookup() != after.Lookup()
	})
}

// followTargets keeps error tables linked to their targets through renames, and when an expectation is dropped.
func followTargets(s ext.Session, c *ext.DDLCommand) error {
	if err := confineOrphans(s, c); err != nil || !changesNames(c) {
		return err
	}
	for _, old := range derived.AllCopies(c.Before) {
		table := c.After.Relation(old.OID)
		if derived.KindOf(c.After, table) != derived.ErrorTable {
			continue
		}
		edges, lost := slices.Clone(derived.Sources(c.Before, old)), false
		for i, e := range edges {
			if e.From != nil {
				edges[i].From = c.After.Relation(e.From.OID)
				if err := renameTarget(s, c, table, e.From); err != nil {
					return err
				}
				lost = lost || edges[i].From != nil && !hasSource(derived.Sources(c.After, table), e.From)
			}
		}
		if lost {
			if err := setTargets(s, c.After, table, edges); err != nil {
				return err
			}
		}
	}
	return nil
}

// renameTarget gives a target's rows in an error table its new name, by which a retry finds them.
func renameTarget(s ext.Session, c *ext.DDLCommand, table, target *desc.Relation) error {
	renamed := c.After.Relation(target.OID)
	if renamed == nil || !strings.HasPrefix(c.Tag, "ALTER ") || // a reset brings back the rows with the name
		table.Owner != renamed.Owner && !privilege.Inherits(c.After, s.User().OID, table.Owner) { // a stranger's table must not stop a rename
		return nil
	}
	before, after := ext.QualifiedName(c.Before, target), ext.QualifiedName(c.After, renamed)
	if before == after {
		return nil
	}
	if found, err := (copies.ErrorRows{Table: table}).Exist(s, safesql.Format("target = %s", safesql.Literal(before))); !found || err != nil {
		return err
	}
	return s.As(table.Owner, func() error {
		_, err := s.Run(ext.Query{SQL: safesql.Format("UPDATE %s SET target = $1 WHERE target = $2", ext.RelationName(c.After, table)).String(),
			Args: []any{after, before}, Unforced: true})
		return err
	})
}

// confineOrphans closes the error tables that the row security of a dropped target has protected.
func confineOrphans(s ext.Session, c *ext.DDLCommand) error {
	for _, id := range c.Changed {
		target := c.Before.Relation(id.OID)
		if id.Class != desc.ClassRelation || target == nil || !target.Secured || c.After.Relation(id.OID) != nil {
			continue
		}
		for _, old := range derived.ErrorTables(c.Before, target) {
			// Anybody can create a table whose name makes it a target.
			table := c.After.Relation(old.OID)
			if table == nil || table.Secured || !privilege.Inherits(c.After, s.User().OID, table.Owner) {
				continue
			}
			if err := confine.Table(s, table.OID, confine.Source{Catalog: c.Before, Table: target}); err != nil {
				return err
			}
		}
	}
	return nil
}
