package remote

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/sqlscan"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types/format"
)

// Statistics implements Estimate and fdw.Analyzer for a wrapper that embeds it.
type Statistics struct{}

// Estimate uses the last ANALYZE, and the options fdw_startup_cost and fdw_tuple_cost.
func (Statistics) Estimate(_ *function.Env, t *fdw.Table) fdw.Estimate {
	const unknownRows, decodeCost, tupleCostUnit = 1000, 0.4, 10
	return fdw.Estimate{Rows: cmp.Or(t.AnalyzedRows, unknownRows), Startup: Number(t.ServerOptions, "fdw_startup_cost", 100),
		PerRow: decodeCost + tupleCostUnit*Number(t.ServerOptions, "fdw_tuple_cost", 0.01)}
}

// Analyze allows a full scan.
func (Statistics) Analyze(*function.Env, *fdw.Table) (int64, bool, error) { return 0, true, nil }

// ColumnName returns the remote name of a column.
func ColumnName(c fdw.Column) string { return c.Options.Or("column_name", c.Name) }

// LocalName returns a valid column name for a remote one, which may be too long, empty or that of a system column.
func LocalName(name string) string {
	if slices.Contains([]string{"", "ctid", "xmin", "xmax", "cmin", "cmax", "tableoid"}, name) {
		return name + "_"
	}
	return format.ClipName(name)
}

// ImportTables returns a statement for each wanted table. The names are in the first column of rows.
func ImportTables(r fdw.ImportRequest, rows [][]string, define func(table string) ([]string, fdw.Options, error)) (statements []string, _ error) {
	for _, row := range rows {
		if !r.Wants(format.ClipName(row[0])) {
			continue
		}
		columns, options, err := define(row[0])
		if err != nil {
			return nil, new(*pgerr.Of(err)).WithWhere("importing foreign table \"%s\"", row[0])
		}
		statements = append(statements, CreateTable(r.Server, row[0], columns, options))
	}
	return statements, nil
}

// ColumnDefinition begins a column for CreateTable.
func ColumnDefinition(name, typ string, notNull bool) string {
	sql := ext.QuoteName(LocalName(name)) + " " + typ + " OPTIONS (column_name " + ext.QuoteLiteral(name) + ")"
	if notNull {
		sql += " NOT NULL"
	}
	return sql
}

// distinctColumns numbers the columns whose local names collide. One without options keeps its name, which is also the remote one.
func distinctColumns(definitions []string) []string {
	definitions, taken := slices.Clone(definitions), map[string]bool{}
	for _, renamable := range []bool{false, true} {
		for i, d := range definitions {
			end := sqlscan.End(d, 0)
			if strings.Contains(d[end:], " OPTIONS (") != renamable {
				continue
			}
			name := strings.ReplaceAll(strings.TrimSuffix(strings.TrimPrefix(d[:end], `"`), `"`), `""`, `"`)
			const maxStem = 58 // leaves room for the number
			for n, stem := 2, strings.ToValidUTF8(name[:min(len(name), maxStem)], ""); renamable && taken[name]; n++ {
				name = stem + "_" + strconv.Itoa(n)
				definitions[i] = ext.QuoteName(name) + d[end:]
			}
			taken[name] = true
		}
	}
	return definitions
}

// CreateTable returns a statement for fdw.Importer.
func CreateTable(server *fdw.Server, name string, columns []string, options fdw.Options) string {
	list := sliceutil.Map(options, func(o fdw.Option) string { return ext.QuoteName(o.Name) + " " + ext.QuoteLiteral(o.Value) })
	return "CREATE FOREIGN TABLE " + ext.QuoteName(name) + " (\n  " + strings.Join(distinctColumns(columns), ",\n  ") + "\n) SERVER " +
		ext.QuoteName(server.Name) + " OPTIONS (" + strings.Join(list, ", ") + ")"
}

// SchemaNotFound returns the error for an import of a missing schema.
func SchemaNotFound(r fdw.ImportRequest) error {
	return pgerr.Newf(pgerr.FdwSchemaNotFound, "schema \"%s\" is not present on foreign server \"%s\"", r.Schema, r.Server.Name)
}

// SameComparison is the fdw.RemoteColumn.Lookup of a column that equals its Value unless that is null.
func SameComparison(column, op, operand string) string { return column + " " + op + " " + operand }
