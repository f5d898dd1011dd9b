package connector

import (
	"fmt"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/sql/fdw"
	pgformat "datapunk/types/format"
)

// Wanted reports whether IMPORT FOREIGN SCHEMA asks for a table.
func Wanted(r fdw.ImportRequest, name string) bool {
	return r.Wants(pgformat.ClipName(name))
}

// ColumnDefinition returns the column for a remote field. If its name is too long or that of a system column, the column gets another,
// and option names the field.
func ColumnDefinition(field, typeName, option string) string {
	name := remote.LocalName(field)
	if name != field {
		typeName += fmt.Sprintf(" OPTIONS (%s %s)", option, ext.QuoteLiteral(field))
	}
	return ext.QuoteName(name) + " " + typeName
}

// CreateTable returns a statement for fdw.Importer.
func CreateTable(r fdw.ImportRequest, name string, columns []string, options fdw.Options) string {
	return remote.CreateTable(r.Server, name, columns, options)
}
