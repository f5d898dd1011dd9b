package ddlcmd

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/server/session/sqlerror"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
)

// createSchema runs CREATE SCHEMA with elements: each is a statement of its own, run as
// the schema's owner with the schema first on the search path.
func createSchema(ctx context.Context, env *Env, sql string, n *pg.CreateSchemaStmt) (string, error) {
	made, err := define(ctx, env, sql, &pg.Node{Node: &pg.Node_CreateSchemaStmt{CreateSchemaStmt: n}})
	if err != nil {
		return "", err
	}
	schema := made.(*logical.CreateSchema)
	list, err := stmt.OrderSchemaElements(schema.Name, n.SchemaElts)
	if err != nil {
		return "", err
	}
	defer env.Settings.PrependSchema(schema.Name)()
	defer env.AsDefiner(env.CatalogChanges.Snapshot().Role(schema.Owner))()
	for _, e := range list {
		if _, err := define(ctx, env, sql, e); err != nil {
			return "", err
		}
	}
	return made.Tag(), nil
}

// importSchema runs IMPORT FOREIGN SCHEMA.
func importSchema(ctx context.Context, env *Env, sql string, n *pg.ImportForeignSchemaStmt) error {
	if env.ReadOnly {
		return sqlerror.ReadOnly(ddlbind.ImportTag)
	}
	snapshot, err := env.Catalog()
	if err != nil {
		return err
	}
	importer, request, err := ddlbind.New(env.Binder(sql, snapshot)).ImportSchema(n)
	if err != nil {
		return err
	}
	evalEnv := env.Eval
	evalEnv.Context = ctx
	texts, err := importer.Import(&evalEnv, request)
	if err != nil {
		return err
	}
	for _, text := range texts {
		list, err := parser.Parse(text)
		if err != nil {
			return sqlerror.Within(err, text)
		}
		if len(list) != 1 || list[0].Node.GetCreateForeignTableStmt() == nil {
			return pgerr.New(pgerr.FdwError, "foreign-data wrapper returned a statement that is not one CREATE FOREIGN TABLE")
		}
		name := list[0].Node.GetCreateForeignTableStmt().BaseStmt.Relation
		if !request.Wants(name.Relname) {
			continue
		}
		name.Schemaname = n.LocalSchema
		if _, err := define(ctx, env, text, list[0].Node); err != nil {
			return pgerr.Of(sqlerror.Within(env.Translate(ctx, err), text)).WithWhere("importing foreign table \"%s\"", name.Relname)
		}
	}
	return nil
}
