package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

func (b *Binder) createSchema(n *pg.CreateSchemaStmt) (logical.Utility, error) {
	s := &logical.CreateSchema{Name: n.Schemaname, Owner: b.User, IfNotExists: n.IfNotExists}
	if n.Authrole == nil {
		return s, nil
	}
	owner, err := b.role(n.Authrole)
	if err != nil {
		return nil, err
	}
	if s.Owner = owner; s.Name == "" {
		s.Name = b.Catalog.Role(owner).Name
	}
	return s, nil
}

// creationSchema returns the schema of a new object and checks the CREATE privilege on it.
func (b *Binder) creationSchema(r *pg.RangeVar, temp bool) (types.OID, error) {
	schema, err := b.targetSchema(r, temp)
	if s := b.Catalog.Schema(schema); err == nil && s != nil && schema != b.TempSchema {
		err = privilege.Schema(s).Allows(b.Catalog, b.User, desc.Create)
	}
	return schema, err
}

// inTemp reports whether a new object of this name goes in the session's temporary schema.
func (b *Binder) inTemp(r *pg.RangeVar) bool {
	return r.Schemaname == "pg_temp" || r.Schemaname == "" && b.TempFirst != nil && b.TempFirst()
}

// targetSchema returns the schema of a new object, or 0 for a temporary one.
func (b *Binder) targetSchema(r *pg.RangeVar, temp bool) (types.OID, error) {
	if b.inTemp(r) {
		r = &pg.RangeVar{Schemaname: "pg_temp"}
	}
	b.WantsTemporary = !temp && r.Schemaname == "pg_temp" && b.TempSchema == 0
	if r.Schemaname != "" && !(temp && r.Schemaname == "pg_temp") {
		schema, err := b.LookupSchema(r.Schemaname, -1)
		if err == nil && temp {
			return 0, pgerr.New(pgerr.InvalidTableDefinition, "cannot create temporary relation in non-temporary schema")
		}
		return schema, err
	}
	if temp {
		return 0, nil
	}
	if s := b.currentSchema(); s != 0 {
		return s, nil
	}
	return 0, pgerr.New(pgerr.InvalidSchemaName, "no schema has been selected to create in")
}

// currentSchema returns the first schema in search_path other than the temporary one, or 0.
func (b *Binder) currentSchema() types.OID {
	for _, s := range b.SearchPath {
		if s != b.TempSchema && (s != types.PgCatalog || b.NamesCatalog != nil && b.NamesCatalog()) {
			return s
		}
	}
	return 0
}
