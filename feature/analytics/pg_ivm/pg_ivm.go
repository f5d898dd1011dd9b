// Package pg_ivm has the functions of pg_ivm over incremental materialized views, and windows of event time.
package pg_ivm

import (
	"embed"

	"datapunk/catalog/desc"
	"datapunk/ext"
	_ "datapunk/feature/analytics/incremental" // the script reads its view
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/types/safesql"
)

//go:embed pg_ivm.control pg_ivm--*.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "pg_ivm", Files: files,
		Functions: function.Table{"create_immv": ext.Function(create), "refresh_immv": ext.Function(refresh)}})
}

func create(s ext.Session, args ext.Row) (any, error) {
	name, query := safesql.Unchecked(args.Text(0)).String(), safesql.Unchecked(args.Text(1)).String()
	if list, err := parser.Parse(query); err != nil {
		return nil, err
	} else if len(list) != 1 || list[0].Node.GetSelectStmt() == nil {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "view definition must specify SELECT statement")
	}
	// Of what may follow CREATE MATERIALIZED VIEW, only a name with a list of columns may also follow ANALYZE.
	if list, err := parser.Parse("ANALYZE (VERBOSE) " + name); err != nil || len(list) != 1 {
		return nil, pgerr.New(pgerr.InvalidName, "invalid name syntax")
	}
	return s.Run(ext.Query{SQL: "CREATE MATERIALIZED VIEW " + name + "\nWITH (" + desc.IncrementalParameter + " = on) AS " + query, UserSQL: true})
}

func refresh(s ext.Session, args ext.Row) (count any, _ error) {
	view, c, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	} else if view.Maintenance() == desc.Manual {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "\"%s\" is not an IMMV", view.Name)
	}
	name := ext.QualifiedName(c, view)
	if !args.Bool(1) {
		return s.Run(ext.Query{SQL: "REFRESH MATERIALIZED VIEW " + name + " WITH NO DATA"})
	}
	if _, err := s.Run(ext.Query{SQL: "REFRESH MATERIALIZED VIEW " + name}); err != nil {
		return nil, err
	}
	return s.Run(ext.Query{SQL: "SELECT FROM " + name})
}
