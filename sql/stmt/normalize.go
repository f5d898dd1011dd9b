package stmt

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
)

// SelectInto returns the CREATE TABLE AS that a SELECT … INTO stands for, and any other statement as it is. The given tree stays
// whole, since it may be run again.
func SelectInto(n *pg.Node) *pg.Node {
	if q := n.GetSelectStmt(); q == nil || parser.IntoClause(q) == nil {
		return n
	}
	n = proto.CloneOf(n)
	first := n.GetSelectStmt()
	for first.Larg != nil {
		first = first.Larg
	}
	into := first.IntoClause
	first.IntoClause = nil
	return &pg.Node{Node: &pg.Node_CreateTableAsStmt{CreateTableAsStmt: &pg.CreateTableAsStmt{Query: n, Into: into, Objtype: pg.ObjectType_OBJECT_TABLE, IsSelectInto: true}}}
}

// InsertOf returns the INSERT that fills a table from a query. A data-modifying WITH moves to the top level, the only place that
// allows it.
func InsertOf(table *pg.RangeVar, query *pg.Node) *pg.Node {
	insert := &pg.InsertStmt{Relation: table, SelectStmt: query, Override: pg.OverridingKind_OVERRIDING_NOT_SET}
	changes := func(n *pg.Node) bool { return n.GetCommonTableExpr().Ctequery.GetSelectStmt() == nil }
	if with := query.GetSelectStmt().GetWithClause(); slices.ContainsFunc(with.GetCtes(), changes) {
		insert.WithClause, insert.SelectStmt = with, proto.CloneOf(query)
		insert.SelectStmt.GetSelectStmt().WithClause = nil
	}
	return &pg.Node{Node: &pg.Node_InsertStmt{InsertStmt: insert}}
}

// OrderSchemaElements sorts the elements of CREATE SCHEMA into dependency order.
func OrderSchemaElements(schema string, elements []*pg.Node) ([]*pg.Node, error) {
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
