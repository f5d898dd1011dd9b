package ddlcmd

import (
	"cmp"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/object"
)

// RunHooks calls the DDL hooks of extensions, and then those of their objects. start is nil, or the catalog before a statement that
// has committed on its way.
func RunHooks(s ext.Session, c *ext.DDLCommand, start catalog.Snapshot) error {
	if start != nil {
		c.Before, c.Changed = start, withIndexedTables(c)
	}
	for _, e := range ext.All() {
		if e.DDL != nil {
			if err := e.DDL(s, c); err != nil {
				return err
			}
		}
	}
	return object.AfterDDL(s, c)
}

// withIndexedTables adds the tables of changed indexes, which an earlier transaction of the statement has changed.
func withIndexedTables(c *ext.DDLCommand) []desc.ID {
	changed := c.Changed
	for _, id := range c.Changed {
		if r := cmp.Or(c.After.Relation(id.OID), c.Before.Relation(id.OID)); id.Class == desc.ClassRelation && r != nil && r.Index != nil {
			if table := (desc.ID{Class: desc.ClassRelation, OID: r.Index.Table}); !slices.Contains(changed, table) {
				changed = append(changed, table)
			}
		}
	}
	return changed
}
