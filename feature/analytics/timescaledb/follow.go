package timescaledb

import (
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types/safesql"
)

// followTables gives chunks the new schema and replica identity of their table. It also does so without the extension.
func followTables(s ext.Session, c *ext.DDLCommand) error {
	if c.Tag != "ALTER TABLE" {
		return nil
	}
	for _, id := range c.Changed {
		before, after := c.Before.Relation(id.OID), c.After.Relation(id.OID)
		if id.Class != desc.ClassRelation || before == nil || after == nil || before.Schema == after.Schema && before.Replica == after.Replica {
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
