package datapunk

import (
	"maps"
	"slices"

	"datapunk/ext"
	"datapunk/sql/fdw"
	"datapunk/types"
)

var fdwCapabilities = ext.View{OID: 15160, Name: "fdw_capabilities", Grantee: ext.Public,
	Comment: "What the foreign-data wrappers of this server can do.",
	Columns: []ext.Column{
		column("wrapper", types.Text, "The name of the wrapper."),
		column("installed", types.BoolType, "Whether this database has its extension."),
		column("filters", types.BoolType, "Whether it pushes down conditions."),
		column("limits", types.BoolType, "Whether it pushes down LIMIT."),
		column("sorts", types.BoolType, "Whether it pushes down ORDER BY."),
		column("aggregates", types.BoolType, "Whether it pushes down aggregates, GROUP BY and DISTINCT."),
		column("joins", types.BoolType, "Whether it pushes down joins."),
		column("inserts", types.BoolType, "Whether it supports INSERT and COPY FROM."),
		column("updates", types.BoolType, "Whether it supports UPDATE and DELETE."),
		column("truncates", types.BoolType, "Whether it supports TRUNCATE."),
		column("imports", types.BoolType, "Whether it supports IMPORT FOREIGN SCHEMA."),
		column("analyzes", types.BoolType, "Whether it supports ANALYZE."),
		column("streams", types.BoolType, "Whether it delivers new records or changes to a pipeline."),
	},
	Rows: func(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
		for _, e := range ext.All() {
			for _, name := range slices.Sorted(maps.Keys(e.Wrappers)) {
				installed, err := ext.Installed(s, e.Name)
				if err != nil {
					return nil, err
				}
				rows = append(rows, append(ext.Row{name, installed}, capabilities(e.Wrappers[name])...))
			}
		}
		return rows, nil
	}}

func capabilities(w fdw.Wrapper) ext.Row {
	sql, modifies := implements[fdw.SQLSource](w), implements[fdw.Modifier](w)
	filters, limits := sql, sql
	if f, ok := w.(fdw.Filterer); ok {
		filters, limits = f.Pushdown()
	}
	return ext.Row{filters, limits, sql, sql, sql, modifies, modifies && sql, implements[fdw.Truncater](w), implements[fdw.Importer](w),
		implements[fdw.Analyzer](w), implements[fdw.Streamer](w) || implements[fdw.ChangeSource](w)}
}

func implements[T any](w fdw.Wrapper) bool {
	_, ok := w.(T)
	return ok
}
