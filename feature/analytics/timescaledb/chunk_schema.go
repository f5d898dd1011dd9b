package timescaledb

import (
	"slices"
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

const chunkSchemaName = "_timescaledb_internal"

// chunkSchema returns the extension's schema for chunks, or nil. A user may have had that name first.
func chunkSchema(c catalog.Snapshot) *desc.Schema {
	schema, ok := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: chunkSchemaName}).(*desc.Schema)
	if !ok {
		return nil
	} else if e := system.ExtensionOf(c, schema.ID()); e == nil || e.Name != extension {
		return nil
	}
	return schema
}

// placeChunks chooses the schema and the names of a new hypertable's chunks. It creates a missing schema.
func placeChunks(s ext.Session, c catalog.Snapshot, r *desc.Relation, schema, prefix string) (statements []string, _ error) {
	var options []string
	if prefix != "" {
		options = append(options, partition.PrefixParameter+"="+prefix)
	}
	switch found, exists := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: schema}).(*desc.Schema); {
	case schema == "" && chunkSchema(c) != nil && r.Persistence != desc.Temp:
		schema = chunkSchemaName
	case schema == "":
	case !exists:
		statements = append(statements, safesql.Format("CREATE SCHEMA %s AUTHORIZATION %s", safesql.Ident(schema), safesql.Ident(c.Role(r.Owner).Name)).String())
	case privilege.Schema(found).Allows(c, r.Owner, desc.Create) != nil || !privilege.Uses(c, r.Owner, found):
		return nil, privilege.Schema(found).Denied()
	}
	if schema != "" {
		options = append(options, partition.SchemaParameter+"="+schema)
	}
	if options == nil {
		return nil, nil
	}
	return append(statements, safesql.Format("ALTER TABLE %s SET (%s)", ext.RelationName(c, r), safesql.Options(options)).String()), nil
}

// managesChunks tells hypertables from tables that only have automatic partitions. create_hypertable has always allowed global keys.
func managesChunks(table *desc.Relation) bool {
	return table != nil && partition.Automatic(table) && (partition.AllowsGlobal(table) || partition.Parameter(table.Options, partition.SchemaParameter) != "")
}

// managerOf returns the hypertable of which a relation, which may be nil, is a partition at any depth; or nil.
func managerOf(c catalog.Snapshot, r *desc.Relation) *desc.Relation {
	if r == nil || r.Bound == nil || !managesChunks(r.Root(c)) {
		return nil
	}
	return r.Root(c)
}

// followChunks gives a new chunk its creation time and the grants of its hypertable, and repeats a GRANT on the chunks. The core repeats
// a REVOKE. A detached chunk loses those grants, since the hypertable's row security no longer restricts them.
func followChunks(s ext.Session, c *ext.DDLCommand) error {
	for _, id := range c.Changed {
		before, after := c.Before.Relation(id.OID), c.After.Relation(id.OID)
		if id.Class != desc.ClassRelation || after == nil {
			continue
		}
		was, table := managerOf(c.Before, before), managerOf(c.After, after)
		var chunks []*desc.Relation
		switch {
		case was == nil && table != nil || was != nil && table == nil:
			chunks = partition.Under(c.After, after).All
		case c.Tag == "GRANT" && managesChunks(after):
			table, chunks = after, partition.Under(c.After, after).All[1:]
		default:
			continue
		}
		x, err := engine.SessionOf(s).DDL()
		if err != nil {
			return err
		}
		for _, chunk := range ddl.InLockOrder(c.After, chunks) {
			if table == nil {
				err = x.CopyGrants(was, chunk.OID, true)
			} else if err = x.CopyGrants(table, chunk.OID, false); err == nil && table != after &&
				partition.Parameter(chunk.Options, partition.CreatedParameter) == "" && chunk.Kind == desc.Table {
				err = x.UpdateParameter(chunk.OID, partition.CreatedParameter, func(string) string { return strconv.FormatInt(s.Host().Now().UnixMicro(), 10) })
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// guardChunkSchema limits CREATE on the schema for chunks. Everybody has it, so that any owner can restore a dump. It is only for
// relations, and for roles that can create tables elsewhere.
func guardChunkSchema(s ext.Session, c *ext.DDLCommand) error {
	schema := chunkSchema(c.After)
	if schema == nil || s.Superuser() {
		return nil
	}
	for _, id := range c.Changed {
		before, after := c.Before.Get(id.Class, id.OID), c.After.Get(id.Class, id.OID)
		if after == nil || after.Lookup().Namespace != schema.OID || before != nil && before.Lookup().Namespace == schema.OID {
			continue
		}
		r, ok := after.(*desc.Relation)
		if !ok || r.View != nil || (r.Kind == desc.Table || r.Kind == desc.SequenceKind) && r.Bound == nil && !createsElsewhere(c.After, s.User().OID, schema) {
			return pgerr.Of(privilege.Schema(schema).Denied()).WithDetail("The schema is only for the chunks of hypertables.")
		}
	}
	return nil
}

func createsElsewhere(c catalog.Snapshot, role types.OID, except *desc.Schema) bool {
	for o := range c.All(desc.ClassSchema) {
		if schema := o.(*desc.Schema); schema.OID != except.OID && !schema.Temp && privilege.Schema(schema).Allows(c, role, desc.Create) == nil {
			return true
		}
	}
	return privilege.Database(c.Get(desc.ClassDatabase, c.Database()).(*desc.Database)).Allows(c, role, desc.Create) == nil
}

// followSchemas keeps the parameter that names the schema for chunks with that schema. It is removed with the schema, or else another
// role could take the name. The extension's own schema cannot be dropped with chunks of a hypertable that remains.
func followSchemas(s ext.Session, c *ext.DDLCommand) error {
	for _, id := range c.Changed {
		before, after := c.Before.Schema(id.OID), c.After.Schema(id.OID)
		if id.Class != desc.ClassSchema || before == nil || after != nil && after.Name == before.Name || c.Tag == "RESET BRANCH" {
			continue
		}
		for _, table := range tablesUsing(c.After, before.Name) {
			name := ""
			if after != nil {
				name = after.Name
			} else if old := c.Before.Relation(table.OID); before == chunkSchema(c.Before) && old != nil && len(old.Children) > len(table.Children) {
				return pgerr.Newf(pgerr.DependentObjectsStillExist, "cannot drop schema %s because hypertable %s has chunks in it", before.Name, table.Name).
					WithHint("Run DROP EXTENSION timescaledb first, which moves them.")
			}
			x, err := engine.SessionOf(s).DDL()
			if err != nil {
				return err
			} else if err := x.UpdateParameter(table.OID, partition.SchemaParameter, func(string) string { return name }); err != nil {
				return err
			}
		}
	}
	return nil
}

// tablesUsing lists the tables whose new chunks go to a schema.
func tablesUsing(c catalog.Snapshot, schema string) (tables []*desc.Relation) {
	for o := range c.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); partition.Parameter(r.Options, partition.SchemaParameter) == schema {
			tables = append(tables, r)
		}
	}
	return tables
}

func dropsExtension(n *pg.Node) bool {
	return n.GetDropStmt().GetRemoveType() == pg.ObjectType_OBJECT_EXTENSION &&
		slices.ContainsFunc(n.GetDropStmt().Objects, func(name *pg.Node) bool { return name.GetString_().GetSval() == extension })
}

// returnChunks moves the chunks to the schemas of their hypertables, which outlive the extension.
func returnChunks(s ext.Session) error {
	c, err := s.Catalog()
	if err != nil || chunkSchema(c) == nil {
		return err
	}
	schema := chunkSchema(c)
	if e := system.ExtensionOf(c, schema.ID()); !s.Superuser() && !privilege.Inherits(c, s.User().OID, e.Owner) {
		return nil // the statement fails
	}
	return s.As(desc.Superuser, func() error {
		for o := range c.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); r.Schema == schema.OID && r.Bound != nil && r.Root(c).Schema != schema.OID {
				if err := run(s, safesql.Format("ALTER TABLE %s SET SCHEMA %s", ext.RelationName(c, r), safesql.Ident(c.Schema(r.Root(c).Schema).Name)).String()); err != nil {
					return err
				}
			}
		}
		return nil
	})
}
