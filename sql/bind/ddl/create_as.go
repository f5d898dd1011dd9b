package ddl

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/types"
)

// CreateAs binds the new table of CREATE TABLE AS or SELECT INTO, which has the columns of the query.
func (b *Binder) CreateAs(n *pg.CreateTableAsStmt) (*logical.CreateTable, error) {
	query, err := b.Query(n.Query)
	if err != nil {
		return nil, err
	}
	into := n.Into
	view := n.Objtype == pg.ObjectType_OBJECT_MATVIEW
	if view {
		if err := b.materializable(query, into); err != nil {
			return nil, err
		}
	}
	temp := into.Rel.Relpersistence == "t" || b.inTemp(into.Rel)
	if view && temp { // other sessions would run its query
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "cannot create temporary table within security-restricted operation")
	}
	schema, err := b.targetSchema(into.Rel, temp)
	if err != nil {
		return nil, err
	}
	t := &logical.CreateTable{Reads: query.Needs, Schema: schema, Name: into.Rel.Relname, Temp: temp, IfNotExists: n.IfNotExists, Unlogged: into.Rel.Relpersistence == "u"}
	if t.Method, err = b.tableMethod(into.AccessMethod, false); err != nil {
		return nil, err
	}
	if t.Space, err = b.Tablespace(into.TableSpaceName); err != nil {
		return nil, err
	}
	if t.Options, err = storageParameters('t', into.Options); err != nil {
		return nil, err
	}
	if t.Options, err = b.withMethod(t.Options, into.AccessMethod); err != nil {
		return nil, err
	}
	switch into.OnCommit {
	case pg.OnCommitAction_ONCOMMIT_DELETE_ROWS:
		t.OnCommit = 'd'
	case pg.OnCommitAction_ONCOMMIT_DROP:
		t.OnCommit = 'D'
	}
	if !temp && b.Catalog.RelationNamed(schema, t.Name) != nil { // reported before any error in the columns
		return t, nil
	}
	if into.OnCommit > pg.OnCommitAction_ONCOMMIT_NOOP && !temp {
		return nil, pgerr.New(pgerr.InvalidTableDefinition, "ON COMMIT can only be used on temporary tables")
	}
	aliases, visible := bind.Names(into.ColNames), bind.VisibleTargets(query)
	if len(aliases) > len(visible) {
		return nil, pgerr.New(pgerr.SyntaxError, "too many column names were specified")
	}
	for i, v := range visible {
		c := outputColumn(v.Name, v.Expr)
		if i < len(aliases) {
			c.Name = aliases[i]
		}
		if c.Collation == types.NoCollation {
			return nil, b.indeterminateCollation(pgerr.IndeterminateCollation, "column \""+c.Name+"\"", v.Expr.Type())
		}
		if v.Expr.Type().Kind == types.Pseudo {
			return nil, pgerr.Newf(pgerr.InvalidTableDefinition, "column \"%s\" has pseudo-type %s", c.Name, b.FormatType(v.Expr.Type()))
		}
		for k := range t.Columns {
			if t.Columns[k].Name == c.Name {
				return nil, pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" specified more than once", c.Name)
			}
		}
		t.Columns = append(t.Columns, c)
	}
	if view {
		t.View = &desc.ViewDef{Empty: into.SkipData, Origins: origins(query), FixedLevel: b.FixedLevel()}
		t.View.Query, t.Needs, err = b.StoreQuery(query)
	}
	return t, err
}

// materializable rejects queries that a materialized view cannot have.
func (b *Binder) materializable(query *logical.Query, into *pg.IntoClause) error {
	if slices.ContainsFunc(query.CTEs, func(c *logical.CTE) bool { return c.Changes }) {
		return pgerr.New(pgerr.FeatureNotSupported, "materialized views must not use data-modifying statements in WITH")
	}
	for _, u := range query.Uses {
		if r := b.Catalog.Relation(u.Relation); r != nil && r.Persistence == desc.Temp {
			return pgerr.New(pgerr.FeatureNotSupported, "materialized views must not use temporary tables or views")
		}
	}
	if into.Rel.Relpersistence == "u" {
		return pgerr.New(pgerr.FeatureNotSupported, "materialized views cannot be unlogged")
	}
	return nil
}

// RelationExists reports whether the name of a new relation is in use.
func (b *Binder) RelationExists(r *pg.RangeVar) bool {
	temp := r.Relpersistence == "t" || b.inTemp(r)
	schema, err := b.targetSchema(r, temp)
	if temp {
		schema = b.TempSchema
	}
	return err == nil && b.Catalog.RelationNamed(schema, r.Relname) != nil
}
