// Package systemrows is the extension tsm_system_rows: a sample of a table that has a given number of rows.
package systemrows

import (
	"embed"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	method := ext.Uncallable
	method.Sample = size
	ext.Register(ext.Extension{Name: "tsm_system_rows", Files: files, Functions: function.Table{"tsm_system_rows_handler": method}})
}

func size(asked int64) (int64, error) {
	if asked < 0 {
		return 0, pgerr.New(pgerr.InvalidTablesampleArgument, "sample size must not be negative")
	}
	return asked, nil
}
