package ddl

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// schemaObjectKinds has the names, for messages, of the kinds of objects that belong to a schema and share their DDL
// code (desc.PlacedObject). For some of them PostgreSQL reports a duplicate name as a unique violation in a system
// catalog; schemaObjectIndexes has the index and key columns for that error.
var (
	schemaObjectKinds = map[types.OID]string{desc.ClassCollation: "collation", desc.ClassStatisticsObject: "statistics object",
		desc.ClassTSConfig: "text search configuration", desc.ClassTSDictionary: "text search dictionary", desc.ClassTSTemplate: "text search template",
		desc.ClassTSParser: "text search parser", desc.ClassConversion: "conversion"}
	schemaObjectIndexes = map[types.OID][2]string{desc.ClassTSConfig: {"pg_ts_config_cfgname_index", "cfgname, cfgnamespace"},
		desc.ClassTSDictionary: {"pg_ts_dict_dictname_index", "dictname, dictnamespace"},
		desc.ClassTSTemplate:   {"pg_ts_template_tmplname_index", "tmplname, tmplnamespace"},
		desc.ClassTSParser:     {"pg_ts_parser_prsname_index", "prsname, prsnamespace"}}
)

func (x objectDDL) createSchemaObject(u *logical.CreatePlaced) error {
	o := u.Object.Duplicate()
	p := o.Place()
	if err := x.mayCreate(p.Schema); err != nil {
		return err
	}
	p.Owner = x.User
	if err := x.checkSchemaObject(o); err != nil {
		return err
	}
	taken, err := x.claimName(o.Lookup())
	if err != nil {
		return err
	}
	if taken {
		unique, ok := schemaObjectIndexes[o.ID().Class]
		if !ok {
			return pgerr.Newf(pgerr.DuplicateObject, "%s \"%s\" already exists", schemaObjectKinds[o.ID().Class], p.Name)
		}
		return pgerr.Newf(pgerr.UniqueViolation, "duplicate key value violates unique constraint \"%s\"", unique[0]).
			WithDetail("Key (%s)=(%s, %d) already exists.", unique[1], p.Name, p.Schema)
	}
	if p.OID, err = x.Writer.NewOID(x.Context); err != nil {
		return err
	}
	return x.Writer.Put(x.Context, o)
}

// checkSchemaObject validates the options of a text search dictionary, and ignores other objects.
func (x objectDDL) checkSchemaObject(o desc.PlacedObject) error {
	if d, ok := o.(*desc.SearchDictionary); ok {
		return x.CheckDictionary(d)
	}
	return nil
}

// changeSchemaObject alters an object such as a collation or text search dictionary. It checks that the user owns the
// object, applies fn to a copy, and stores that. A new name must be unused in its schema.
func (x objectDDL) changeSchemaObject(id desc.ID, fn func(desc.PlacedObject) error) error {
	old, ok := x.Writer.Snapshot().Get(id.Class, id.OID).(desc.PlacedObject)
	if !ok {
		return x.unchangeableError(id)
	}
	if err := x.checkOwner(id); err != nil {
		return err
	}
	o := old.Duplicate()
	if err := fn(o); err != nil {
		return err
	}
	if o.Lookup() != old.Lookup() {
		taken, err := x.claimName(o.Lookup())
		if err != nil {
			return err
		}
		if taken {
			p, encoding := o.Place(), ""
			if id.Class == desc.ClassCollation {
				encoding = " for encoding \"UTF8\""
			}
			return pgerr.Newf(pgerr.DuplicateObject, "%s \"%s\"%s already exists in schema \"%s\"", schemaObjectKinds[id.Class], p.Name, encoding, x.Writer.Snapshot().Schema(p.Schema).Name)
		}
	}
	return x.Writer.Put(x.Context, o)
}

func (x objectDDL) alterSchemaObject(u *logical.AlterPlaced) error {
	return x.changeSchemaObject(u.Object, func(o desc.PlacedObject) error {
		if err := u.Change(o); err != nil {
			return err
		}
		return x.checkSchemaObject(o)
	})
}

// schemaObjects returns all objects of the kinds in schemaObjectKinds, such as collations and statistics objects.
func schemaObjects(c catalog.Snapshot) []desc.PlacedObject {
	var list []desc.PlacedObject
	for class := range schemaObjectKinds {
		for o := range c.All(class) {
			list = append(list, o.(desc.PlacedObject))
		}
	}
	return list
}
