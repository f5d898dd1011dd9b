// Package quality checks data: expectations on the rows that are written, profiles of tables, and scheduled queries.
package quality

import (
	"embed"
	"slices"

	"datapunk/ext"
)

const extension = "datapunk_quality"

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, DDL: afterDDL, Health: health, Jobs: listJobs,
		Views:            []ext.View{expectationsView, checksView, resultsView},
		BuiltinFunctions: slices.Concat(expectationFunctions, checkFunctions, []ext.BuiltinFunction{profileFunction})})
}
