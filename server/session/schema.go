package session

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
)

// createSchema runs CREATE SCHEMA with elements: each is a statement of its own, run as
// the schema's owner with the schema first on the search path.
func (s *Session) createSchema(ctx context.Context, sql string, n *pg.CreateSchemaStmt) (string, error) {
	made, err := s.define(ctx, sql, &pg.Node{Node: &pg.Node_CreateSchemaStmt{CreateSchemaStmt: n}})
	if err != nil {
		return "", err
	}
	schema := made.(*logical.CreateSchema)
	list, err := inOrder(schema.Name, n.SchemaElts)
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

// inOrder puts the elements of a schema in the order in which they may need one another.
func inOrder(schema string, elements []*pg.Node) ([]*pg.Node, error) {
	var sequences, tables, views, indexes, triggers, grants []*pg.Node
	for _, e := range elements {
		var r *pg.RangeVar
		switch n := e.Node.(type) {
		case *pg.Node_CreateSeqStmt:
			r, sequences = n.CreateSeqStmt.Sequence, append(sequences, e)
		case *pg.Node_CreateStmt:
			r, tables = n.CreateStmt.Relation, append(tables, e)
		case *pg.Node_ViewStmt:
			r, views = n.ViewStmt.View, append(views, e)
		case *pg.Node_IndexStmt:
			r, indexes = n.IndexStmt.Relation, append(indexes, e)
		case *pg.Node_CreateTrigStmt:
			r, triggers = n.CreateTrigStmt.Relation, append(triggers, e)
		default:
			grants = append(grants, e)
			continue
		}
		if r.Schemaname == "" {
			r.Schemaname = schema
		}
		if r.Schemaname != schema {
			return nil, pgerr.Newf(pgerr.InvalidSchemaDefinition, "CREATE specifies a schema (%s) different from the one being created (%s)", r.Schemaname, schema)
		}
	}
	var all []*pg.Node
	for _, list := range [][]*pg.Node{sequences, tables, views, indexes, triggers, grants} {
		all = append(all, list...)
	}
	return all, nil
}
