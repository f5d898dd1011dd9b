package visible

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

// Setting, which feature/security/policy defines, restricts the system catalogs to what a role sees if it is "own".
const Setting = "datapunk.catalog_visibility"

// Object reports whether the role sees an object of any class: users' OIDs are unique across classes. It sees the parts of a
// relation with the relation, a type with its schema, and all that is built in or of another class.
func (v To) Object(oid types.OID) bool {
	if oid < desc.FirstUser {
		return true
	}
	c := v.Catalog
	if r := c.Relation(oid); r != nil {
		return v.relation(r)
	}
	if r := c.OwningRelation(oid); r != nil {
		return v.relation(r)
	}
	for _, class := range []types.OID{desc.ClassSchema, desc.ClassProc, desc.ClassTrigger, desc.ClassStatisticsObject, desc.ClassDatabase} {
		switch o := c.Get(class, oid).(type) {
		case *desc.Schema:
			return v.Schema(oid)
		case *desc.Function:
			return v.Routine(oid)
		case *desc.TriggerDef:
			return v.Object(o.Table)
		case *desc.StatisticsObject:
			return v.Object(o.Relation)
		case *desc.Database:
			return v.holds(o.Owner, 'd', o.Grants)
		}
	}
	if t := c.Type(oid); t != nil {
		return v.Schema(t.Schema) && v.Object(t.Rel) && (t.Elem == nil || v.Object(t.Elem.Rel))
	}
	return true
}

func (v To) relation(r *desc.Relation) bool {
	switch {
	case r.Index != nil:
		return v.Object(r.Index.Table)
	case r.Kind == desc.CompositeRel:
		return v.Schema(r.Schema)
	case r.Persistence == desc.Temp: // its schema has no grants
		return v.holds(r.Owner, 'r', r.Grants)
	}
	return v.Column(r, 0) || r.Owned != nil && v.Object(r.Owned.OID)
}

// Keys returns the columns of a system catalog whose objects a role must see in order to see the row.
func Keys(catalog string) []string {
	switch catalog {
	case "pg_class", "pg_namespace", "pg_type", "pg_proc", "pg_database", "pg_statistic_ext":
		return []string{"oid"}
	case "pg_attribute":
		return []string{"attrelid"}
	case "pg_attrdef":
		return []string{"adrelid"}
	case "pg_constraint":
		return []string{"conrelid", "confrelid", "contypid"}
	case "pg_index":
		return []string{"indrelid"}
	case "pg_trigger":
		return []string{"tgrelid", "tgconstrrelid"}
	case "pg_rewrite":
		return []string{"ev_class"}
	case "pg_policy":
		return []string{"polrelid"}
	case "pg_sequence":
		return []string{"seqrelid"}
	case "pg_inherits":
		return []string{"inhrelid", "inhparent"}
	case "pg_partitioned_table":
		return []string{"partrelid"}
	case "pg_foreign_table":
		return []string{"ftrelid"}
	case "pg_publication_rel":
		return []string{"prrelid"}
	case "pg_enum":
		return []string{"enumtypid"}
	case "pg_range":
		return []string{"rngtypid"}
	case "pg_aggregate":
		return []string{"aggfnoid"}
	case "pg_description", "pg_shdescription", "pg_seclabel":
		return []string{"objoid"}
	case "pg_depend":
		return []string{"objid", "refobjid"}
	}
	return nil
}
