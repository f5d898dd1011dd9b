// Package sqlite_fdw is the extension sqlite_fdw: read-only foreign tables over SQLite files on the server.
package sqlite_fdw

import (
	"embed"
	"path/filepath"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

const name = "sqlite_fdw"

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: name, Files: files, Wrappers: map[string]ext.Wrapper{name: wrapper{}},
		Settings: []ext.Setting{remote.TimeoutSetting(name)}})
}

type wrapper struct{ remote.Statistics }

var _ interface {
	fdw.SQLSource
	fdw.Importer
} = wrapper{}

func (wrapper) Validate(env *function.Env, object fdw.Object, options fdw.Options) error {
	valid := map[fdw.Object]remote.Valid{fdw.OfServer: {"database": nil}, fdw.OfTable: {"table": nil}, fdw.OfColumn: {"column_name": nil}}
	if err := valid[object].Check(options); err != nil || object != fdw.OfServer {
		return err
	}
	s, err := ext.SessionOf(env)
	if err != nil {
		return err
	}
	if !filepath.IsAbs(options.Or("database", "")) {
		return pgerr.New(pgerr.FdwDynamicParameterValueNeeded, "option \"database\" must be the absolute path of a file")
	}
	return remote.CheckFiles(s, s.User().OID, options, "database")
}
