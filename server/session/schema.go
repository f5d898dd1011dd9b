package session

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/sql/logical"
	"datapunk/sql/stmt"
)

// createSchema runs CREATE SCHEMA with elements: each is a statement of its own, run as
// the schema's owner with the schema first on the search path.
func (s *Session) createSchema(ctx context.Context, sql string, n *pg.CreateSchemaStmt) (string, error) {
	made, err := s.define(ctx, sql, &pg.Node{Node: &pg.Node_CreateSchemaStmt{CreateSchemaStmt: n}})
	if err != nil {
		return "", err
	}
	schema := made.(*logical.CreateSchema)
	list, err := stmt.OrderSchemaElements(schema.Name, n.SchemaElts)
	if err != nil {
		return "", err
	}
	user, acting := s.user, s.acting
	defer s.vars.PrependSchema(schema.Name)()
	defer func() { s.user, s.acting = user, acting }()
	s.user = s.writer.Snapshot().Role(schema.Owner)
	if s.acting == "" {
		s.acting = asDefiner
	}
	for _, e := range list {
		if _, err := s.define(ctx, sql, e); err != nil {
			return "", err
		}
	}
	return made.Tag(), nil
}
