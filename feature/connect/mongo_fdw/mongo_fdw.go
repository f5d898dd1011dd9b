// Package mongo_fdw is the extension mongo_fdw: foreign tables over MongoDB collections, for queries and pipelines.
package mongo_fdw

import (
	"cmp"
	"embed"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "mongo_fdw", Files: files, Wrappers: map[string]ext.Wrapper{"mongo_fdw": wrapper{spec}}})
}

type wrapper struct{ *connector.Spec }

var _ fdw.ChangeSource = wrapper{}

var spec = &connector.Spec{
	Server: connector.ServerOptions.With(connector.Checks{"address": nil, "port": connector.Between(1, 65535), "ssl": connector.Boolean,
		"authentication_database": nil, "replica_set": nil,
		"read_preference": connector.OneOf("primary", "secondary", "primaryPreferred", "secondaryPreferred", "nearest")}),
	Mapping:  connector.MappingOptions,
	Table:    connector.Checks{"database": nil, "collection": nil, "on_error": connector.OnError},
	Column:   connector.Checks{"field": nil},
	Required: []string{"address"},
}

func namespace(t *fdw.Table) (database, collection string) {
	return cmp.Or(connector.Text(t.Options, "database"), "test"), cmp.Or(connector.Text(t.Options, "collection"), t.Name)
}

func (wrapper) Explain(_ *function.Env, t *fdw.Table, _ bool) []fdw.Property {
	database, collection := namespace(t)
	return []fdw.Property{{Name: "Foreign Namespace", Value: database + "." + collection}}
}
