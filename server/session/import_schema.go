package session

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/parser"
)

// importSchema runs IMPORT FOREIGN SCHEMA.
func (s *Session) importSchema(ctx context.Context, sql string, n *pg.ImportForeignSchemaStmt) error {
	if s.readOnly {
		return notReadOnly(ddlbind.ImportTag)
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return err
	}
	importer, request, err := ddlbind.New(s.binder(sql, snapshot, nil, false)).ImportSchema(n)
	if err != nil {
		return err
	}
	env := s.env
	env.Context = ctx
	texts, err := importer.Import(&env, request)
	if err != nil {
		return err
	}
	for _, text := range texts {
		list, err := parser.Parse(text)
		if err != nil {
			return within(err, text)
		}
		if len(list) != 1 || list[0].Node.GetCreateForeignTableStmt() == nil {
			return pgerr.New(pgerr.FdwError, "foreign-data wrapper returned a statement that is not one CREATE FOREIGN TABLE")
		}
		name := list[0].Node.GetCreateForeignTableStmt().BaseStmt.Relation
		if !request.Wants(name.Relname) {
			continue
		}
		name.Schemaname = n.LocalSchema
		if _, err := s.define(ctx, text, list[0].Node); err != nil {
			return pgerr.Of(within(s.translate(ctx, err), text)).WithWhere("importing foreign table \"%s\"", name.Relname)
		}
	}
	return nil
}
