package timescaledb

import (
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// followHashColumn keeps the parameter of a hash dimension with its column.
func followHashColumn(s ext.Session, before, after *desc.Relation) error {
	name, _ := partition.HashDimension(after)
	number, old := before.Column(name)
	if old == nil {
		return nil
	}
	switch column := after.Columns[number-1]; {
	case column.Dropped:
		return pgerr.Newf(pgerr.InvalidTableDefinition, "cannot drop column \"%s\" because it is a dimension of \"%s\"", name, after.Name)
	case column.Name != name:
		x, err := engine.SessionOf(s).DDL()
		if err != nil {
			return err
		}
		return x.UpdateParameter(after.OID, partition.HashColumnParameter, func(string) string { return column.Name })
	}
	return nil
}

// followTables gives chunks the new schema and replica identity of their table. It also does so without the extension.
func followTables(s ext.Session, c *ext.DDLCommand) error {
	if c.Tag != "ALTER TABLE" {
		return nil
	}
	for _, id := range c.Changed {
		before, after := c.Before.Relation(id.OID), c.After.Relation(id.OID)
		if id.Class != desc.ClassRelation || before == nil || after == nil {
			continue
		} else if err := followHashColumn(s, before, after); err != nil {
			return err
		} else if before.Schema == after.Schema && before.Replica == after.Replica {
			continue
		}
		for _, chunk := range derived.Chunks(c.After, after) {
			var action safesql.SQL
			switch {
			case before.Schema != after.Schema && chunk.Schema == before.Schema:
				action = safesql.Format("SET SCHEMA %s", safesql.Ident(c.After.Schema(after.Schema).Name))
			case before.Replica == after.Replica || chunk.Kind != desc.Table:
				continue
			case after.Replica == 'f' || after.Replica == 'i': // as for a new chunk
				action = safesql.Text("REPLICA IDENTITY FULL")
			default:
				action = safesql.Text("REPLICA IDENTITY DEFAULT")
			}
			if err := run(s, safesql.Format("ALTER TABLE %s %s", ext.RelationName(c.After, chunk), action).String()); err != nil {
				return err
			}
		}
	}
	return nil
}
