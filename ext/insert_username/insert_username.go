// Package insert_username is the extension insert_username: a trigger that notes who wrote a row.
package insert_username

import (
	"embed"

	"datapunk/ext"
	"datapunk/sql/function"
	"datapunk/types"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	stamp := ext.Stamp{Name: "insert_username", Events: []string{"INSERT", "UPDATE"},
		Types: []*types.Type{types.Text}, TypeNames: "TEXT",
		Text: func(env *function.Env) string { return env.Names.CurrentUser() }}
	ext.Register(ext.Extension{Name: "insert_username", Files: files, Functions: function.Table{"insert_username": stamp.Kernel()}})
}
