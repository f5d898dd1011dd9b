package derived

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/types"
)

// The names that feature/schema/pgroll adds to a table during a migration.
const (
	migrationPrefix        = "_pgroll_"
	downTrigger, upTrigger = desc.FirstShadowTrigger, desc.LastShadowTrigger
)

// ColumnEdge says that a migration computes a column from another of its table.
type ColumnEdge struct {
	From, To string
	// Down is set if To belongs to the old version. Replaces is set if To is the new version of From.
	Down, Replaces bool
}

// migrationSyntax matches the assignments in the triggers of a migration, NEW.to := function(NEW.from, ...), and their fields.
var migrationSyntax = sync.OnceValues(func() (assignment, field *regexp.Regexp) {
	const name = `NEW\.("(?:[^"]|"")+"|[\w$]+)`
	return regexp.MustCompile(name + ` := "?` + migrationPrefix + `[\w."]+\((?:` + name + `(?:, )?)*\)`), regexp.MustCompile(name)
})

type columnsKey types.OID

// Columns returns the edges between the columns of a table. It has none outside a migration.
func Columns(s catalog.Snapshot, table *desc.Relation) []ColumnEdge {
	if len(table.Triggers) == 0 {
		return nil
	}
	return s.Memo(columnsKey(table.OID), func() any {
		edges := append(assignments(s, table, upTrigger), assignments(s, table, downTrigger)...)
		for i, e := range edges {
			edges[i].Replaces = !e.Down && slices.Contains(edges, ColumnEdge{From: e.To, To: e.From, Down: true}) && strings.HasPrefix(e.To, migrationPrefix+e.From+"_")
		}
		return edges
	}).([]ColumnEdge)
}

func assignments(s catalog.Snapshot, table *desc.Relation, trigger string) (edges []ColumnEdge) {
	for _, oid := range table.Triggers {
		t, _ := s.Get(desc.ClassTrigger, oid).(*desc.TriggerDef)
		if t == nil || t.Name != trigger {
			continue
		}
		f, _ := s.Get(desc.ClassProc, t.Function).(*desc.Function)
		if f == nil {
			continue
		}
		assignment, field := migrationSyntax()
		for _, statement := range assignment.FindAllString(f.Source, -1) {
			fields := field.FindAllStringSubmatch(statement, -1)
			for _, from := range fields[1:] {
				e := ColumnEdge{From: unquote(from[1]), To: unquote(fields[0][1]), Down: trigger == downTrigger}
				if table.Number(e.From) > 0 && table.Number(e.To) > 0 {
					edges = append(edges, e)
				}
			}
		}
	}
	return edges
}

func unquote(name string) string {
	if name[0] != '"' {
		return name
	}
	return strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
}

// IsMigrationColumn reports whether a column belongs to a migration that is under way.
func IsMigrationColumn(c desc.Column) bool {
	return !c.Dropped && strings.HasPrefix(c.Name, migrationPrefix)
}

// Present maps a column in a table's change feed, which has the table or partition as it was then, to the table's column now. It
// returns 0 if the column was dropped. If the partition has left the table, the column is found by name, and exact is false.
func Present(s catalog.Snapshot, table, then *desc.Relation, number int16) (column int16, exact bool) {
	now := s.Relation(then.OID)
	if !partition.Inherits(s, now, table.OID) || int(number) > len(now.Columns) {
		return table.Number(then.Columns[number-1].Name), false
	} else if now.Columns[number-1].Dropped {
		return 0, true
	}
	return table.Number(now.Columns[number-1].Name), true
}

// UsesType reports whether the values of a table's columns are read through a type, at any depth.
func UsesType(s catalog.Snapshot, table *desc.Relation, wanted types.OID) bool {
	return slices.ContainsFunc(table.Columns, func(c desc.Column) bool { return !c.Dropped && containsType(s, s.Type(c.Type), wanted) })
}

func containsType(s catalog.Snapshot, t *types.Type, wanted types.OID) bool {
	if t == nil || t.OID < desc.FirstUser {
		return false
	}
	t = t.BaseType()
	switch d, _ := s.Get(desc.ClassType, t.OID).(*desc.Type); {
	case t.OID == wanted:
		return true
	case t.IsArray():
		return containsType(s, t.Elem, wanted)
	case d != nil && d.Range != nil:
		return containsType(s, s.Type(d.Range.Subtype), wanted)
	case d != nil && d.Parts != 0:
		return containsType(s, s.Type(d.Parts), wanted)
	}
	row := s.Relation(t.Rel)
	return row != nil && UsesType(s, row, wanted)
}
