package connector

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/ext"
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
	name := pgformat.ClipName(field)
	if slices.Contains([]string{"", "ctid", "xmin", "xmax", "cmin", "cmax", "tableoid"}, name) {
		name += "_"
	}
	if name != field {
		typeName += fmt.Sprintf(" OPTIONS (%s %s)", option, ext.QuoteLiteral(field))
	}
	return ext.QuoteName(name) + " " + typeName
}

// CreateTable returns a statement for fdw.Importer.
func CreateTable(r fdw.ImportRequest, name string, columns []string, options fdw.Options) string {
	var list []string
	for _, o := range options {
		list = append(list, ext.QuoteName(o.Name)+" "+ext.QuoteLiteral(o.Value))
	}
	return fmt.Sprintf("CREATE FOREIGN TABLE %s (%s) SERVER %s OPTIONS (%s)",
		ext.QuoteName(name), strings.Join(columns, ", "), ext.QuoteName(r.Server.Name), strings.Join(list, ", "))
}
