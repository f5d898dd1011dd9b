// Package pg_graphql serves GraphQL by the function graphql.resolve and at /graphql/v1. Package schema derives the types from
// the catalog, and package query runs requests.
package pg_graphql

import (
	"embed"
	"strconv"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/feature/app/pg_graphql/query"
	"datapunk/feature/app/pg_graphql/schema"
	"datapunk/sql/function"
)

const (
	extension    = "pg_graphql"
	depthSetting = "graphql.max_depth"
	costSetting  = "graphql.max_cost"
)

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts,
		Routes:    api.Service{Name: "graphql", Root: "/graphql/v1", Serve: serve}.Routes(),
		Functions: function.Table{"resolve": ext.Function(resolve), "comment_directive": ext.Function(commentDirective)},
		Settings: []ext.Setting{
			{Name: depthSetting, Kind: "integer", Default: "32", Min: 1, Max: 100, Context: "superuser", About: "Sets how deeply the fields of a GraphQL request may nest."},
			{Name: costSetting, Kind: "integer", Default: "1000000", Max: 1e9, Context: "superuser", About: "Sets how many values a GraphQL request may ask for.", More: "0 removes the limit."},
		}})
}

func commentDirective(_ ext.Session, args ext.Row) (any, error) {
	return schema.DirectiveText(args.Text(0)), nil
}

func resolve(s ext.Session, args ext.Row) (any, error) {
	request, err := query.Parse(args.Text(0), []byte(args.Text(1)), args.Text(2))
	if err != nil {
		return string(query.Refusal(err)), nil
	}
	var path []string
	_, err = s.Run(ext.Query{SQL: "SELECT pg_catalog.unnest(pg_catalog.current_schemas(false))",
		Each: func(row ext.Row) error { path = append(path, row.Text(0)); return nil }})
	if err != nil {
		return nil, err
	}
	response, err := request.Run(s, path, limitsOf(s))
	return string(response), err
}

func limitsOf(s ext.Session) query.Limits {
	depth, _ := strconv.Atoi(s.Setting(depthSetting)) // the server has validated both
	cost, _ := strconv.Atoi(s.Setting(costSetting))
	return query.Limits{Depth: depth, Cost: cost}
}
