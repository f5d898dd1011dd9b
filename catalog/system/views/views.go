// Package views defines the views of pg_catalog and information_schema in SQL, over the tables of catalog/system. They are
// written from chapters 37, 53 and 54 of the PostgreSQL manual.
//
// Each file holds CREATE VIEW statements. Names are resolved in pg_catalog, and then in the view's own schema. A view about a
// feature that does not exist here has no definition, and catalog/system returns no rows for it.
//
// The folder of a later compatibility level has the views that it adds or reshapes; their schema is "17/pg_catalog", for example. There
// FROM previous reads the view's earlier shape, and the columns are selected by name.
package views

import (
	"embed"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
)

//go:embed pg_catalog/*.sql information_schema/*.sql */*/*.sql
var files embed.FS

// Query is the SELECT of a view, or "".
func Query(schema, view string) string { return load()[schema+"."+view] }

// Names returns the defined views, as schema.view.
func Names() []string {
	return slices.Collect(maps.Keys(load()))
}

const create = "CREATE VIEW "

var load = sync.OnceValue(func() map[string]string {
	queries := map[string]string{}
	later, _ := fs.Glob(files, "[0-9]*/*")
	for _, schema := range append(later, "pg_catalog", "information_schema") {
		entries, err := files.ReadDir(schema)
		if err != nil {
			panic(err)
		}
		for _, e := range entries {
			text, err := files.ReadFile(schema + "/" + e.Name())
			if err != nil {
				panic(err)
			}
			for _, part := range strings.Split("\n"+string(text), "\n"+create)[1:] {
				name, query, _ := strings.Cut(part, " AS\n")
				end := strings.LastIndex(query, ";")
				queries[schema+"."+name] = query[:end]
			}
		}
	}
	return queries
})
