// Package moddatetime is the extension moddatetime: a trigger that notes when a row was last updated.
package moddatetime

import (
	"embed"

	"datapunk/ext"
	"datapunk/sql/function"
	"datapunk/types"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	stamp := ext.Stamp{Name: "moddatetime", Events: []string{"UPDATE"},
		Types: []*types.Type{types.Timestamp, types.Timestamptz}, TypeNames: "TIMESTAMP or TIMESTAMPTZ",
		Text: func(*function.Env) string { return "now" }}
	ext.Register(ext.Extension{Name: "moddatetime", Files: files, Functions: function.Table{"moddatetime": stamp.Kernel()}})
}
