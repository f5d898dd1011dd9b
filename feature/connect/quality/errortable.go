package quality

import (
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

const recreateHint = "Drop the expectation and add it again, which creates the error table."

func afterDDL(s ext.Session, c *ext.DDLCommand) error {
	for _, id := range c.Changed {
		if old, ok := c.Before.Get(id.Class, id.OID).(*desc.Relation); ok && c.After.Relation(id.OID) == nil && old.Number("raw") != 0 {
			warnOfDrop(s, c.After, ext.QualifiedName(c.Before, old))
		}
	}
	return followErrorTables(s, c)
}

// warnOfDrop names the expectations that remain after their error table was dropped.
func warnOfDrop(s ext.Session, c catalog.Snapshot, errorTable string) {
	for o := range c.All(desc.ClassTrigger) {
		if t := o.(*desc.TriggerDef); t.Function == triggerFunction && t.Parent == 0 && len(t.Args) == 2 && t.Args[1] == errorTable {
			e := pgerr.Newf(pgerr.Warning, "expectation \"%s\" of table %s has lost its error table, and now rejects the rows that fail it",
				t.Name, ext.QualifiedName(c, c.Relation(t.Table))).WithHint(recreateHint)
			e.Severity = "WARNING"
			s.Notice(e)
		}
	}
}

// followErrorTables gives the triggers of expectations the new names of their error tables.
func followErrorTables(s ext.Session, c *ext.DDLCommand) error {
	newName, err := object.Renames(s, c)
	if newName == nil {
		return err
	}
	var stale []*desc.TriggerDef
	for o := range c.After.All(desc.ClassTrigger) {
		if t := o.(*desc.TriggerDef); t.Function == triggerFunction && len(t.Args) == 2 && newName(t.Args[1]) != t.Args[1] {
			stale = append(stale, t)
		}
	}
	for _, t := range stale {
		if t.Parent == 0 && err == nil {
			err = s.As(c.After.Relation(t.Table).Owner, func() error { return setErrorTable(s, t, newName(t.Args[1])) })
		}
	}
	for _, t := range stale {
		if err == nil {
			err = restoreFiring(s, c.After, t)
		}
	}
	return err
}

func setErrorTable(s ext.Session, t *desc.TriggerDef, name string) error {
	rows, err := s.System("SELECT pg_get_triggerdef($1::oid)", t.OID)
	if err != nil {
		return err
	}
	// The definition ends with the name as a literal, so it is found by counting quotes.
	head := strings.TrimPrefix(rows[0].Text(0), "CREATE ")
	for range 2 + 2*strings.Count(t.Args[1], "'") {
		head = head[:strings.LastIndexByte(head, '\'')]
	}
	_, err = s.Run(ext.Query{SQL: safesql.Format("CREATE OR REPLACE %s%s)", safesql.Unchecked(strings.TrimSuffix(head, "E")), safesql.Literal(name)).String()})
	return err
}

var firingModes = map[byte]safesql.SQL{'D': safesql.Text("DISABLE"), 'R': safesql.Text("ENABLE REPLICA"), 'A': safesql.Text("ENABLE ALWAYS")}

// restoreFiring gives a replaced trigger the mode that it had.
func restoreFiring(s ext.Session, c catalog.Snapshot, t *desc.TriggerDef) error {
	mode, special := firingModes[t.Enabled]
	if !special {
		return nil
	}
	table := c.Relation(t.Table)
	return s.As(table.Owner, func() error {
		_, err := s.Run(ext.Query{SQL: safesql.Format("ALTER TABLE ONLY %s %s TRIGGER %s", ext.RelationName(c, table), mode, safesql.Ident(t.Name)).String()})
		return err
	})
}
