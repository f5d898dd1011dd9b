package mysqlschema

import (
	"slices"
	"strings"

	"github.com/pingcap/tidb/pkg/parser/ast"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
)

// field is a column that an expression may name, or one of a query's result.
type field struct {
	table, name string
	term
}

func (t *Table) fields() []field {
	return sliceutil.Map(t.Columns, func(c *Column) field { return field{t.Source.Table, c.Source, c.term()} })
}

// fields returns the columns of a table or view, whose name may be in another case on some servers.
func (s *Schema) fields(name mysqllex.Name) []field {
	for _, same := range []func(a, b string) bool{func(a, b string) bool { return a == b }, strings.EqualFold} {
		for known := range s.names {
			if !same(known.Table, name.Table) || !same(known.Database, name.Database) {
				continue
			} else if t := s.tables[known]; t != nil {
				return t.fields()
			} else if s.views[known] != nil && s.translated != nil {
				return s.view(known).fields
			}
		}
	}
	return nil
}

func (f field) belongsTo(table ast.CIStr) bool {
	return table.O == "" || strings.EqualFold(f.table, table.O)
}

// enter adds the columns of a table or subquery to the scope.
func (x *translator) enter(alias string, fields []field) {
	for _, f := range fields {
		f.table, f.constant = alias, nil
		x.scope = append(x.scope, f)
	}
}

// column returns the innermost column of a name. An unknown one is opaque.
func (x *translator) column(name *ast.ColumnName) (t term) {
	for _, f := range slices.Backward(x.scope) {
		if f.belongsTo(name.Table) && strings.EqualFold(f.name, name.Name.O) {
			t = f.term
			break
		}
	}
	t.sql = textutil.When(name.Table.O != "", identifier(name.Table.O)+".") + columnName(name.Name.O)
	return t
}
