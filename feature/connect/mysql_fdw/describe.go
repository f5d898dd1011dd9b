package mysql_fdw

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/internal/remote"
	"datapunk/ingest/mysqltype"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
)

// column is a column of a remote table.
type column struct {
	mysqltype.Type
	name, charset, collation             string
	notNull, primary, indexed, generated bool
}

// columns describes a table by its qualified name.
func (c *connection) columns(ctx context.Context, table string) ([]column, error) {
	if list := c.tables[table]; list != nil {
		return list, nil
	}
	rows, err := c.texts(ctx, "SHOW FULL COLUMNS FROM "+table)
	if err != nil {
		return nil, err
	}
	keys, err := c.texts(ctx, "SHOW INDEX FROM "+table+" WHERE Seq_in_index = 1 AND Index_type IN ('BTREE', 'HASH')")
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		name, typ, collation, nullable, key, extra := row[0], row[1], row[2], row[3], row[4], row[6]
		charset, _, _ := strings.Cut(collation, "_")
		c.tables[table] = append(c.tables[table], column{Type: mysqltype.Parse(typ), name: name, charset: charset, collation: collation,
			notNull: nullable == "NO", primary: key == "PRI", generated: strings.Contains(extra, " GENERATED"),
			indexed: slices.ContainsFunc(keys, func(index []string) bool { return index[4] == name })})
	}
	return c.tables[table], nil
}

// find returns the remote column of a local one. The server reports a missing one if it is used.
func find(columns []column, local fdw.Column) column {
	name := remote.ColumnName(local)
	if i := slices.IndexFunc(columns, func(c column) bool { return strings.EqualFold(c.name, name) }); i >= 0 {
		return columns[i]
	}
	return column{name: name}
}

// primaryKey returns the columns that identify a row, if they can be compared exactly.
func primaryKey(columns []column) (key []column) {
	for _, c := range columns {
		if c.primary && (c.Kind == mysqltype.Float || c.Kind == mysqltype.Spatial) {
			return nil
		} else if c.primary {
			key = append(key, c)
		}
	}
	return key
}

func (wrapper) Describe(env *function.Env, t *fdw.Table, user types.OID) (*fdw.RemoteTable, error) {
	c, err := connect(env, t.Server, user)
	if err != nil {
		return nil, err
	}
	r := &fdw.RemoteTable{Dialect: fdw.MySQL, Name: tableName(t)}
	columns, err := c.columns(env.Context, r.Name)
	if err != nil {
		return nil, err
	}
	r.Columns = sliceutil.Map(t.Columns, func(local fdw.Column) fdw.RemoteColumn { return find(columns, local).as(local, nullsPartialDates(t)) })
	r.RowID = sliceutil.Map(primaryKey(columns), func(k column) fdw.RemoteColumn { return fdw.RemoteColumn{Name: quote(k.name), Fetch: k.keyFetch()} })
	if !remote.Bool(t.ServerOptions, "use_remote_estimate", t.AnalyzedRows == 0) {
		return r, nil
	}
	database, table := remoteNames(t)
	rows, err := c.texts(env.Context, "SELECT table_rows FROM information_schema.tables WHERE table_schema = "+literal(database)+
		" AND table_name = "+literal(table))
	if len(rows) > 0 {
		r.Rows, _ = strconv.ParseFloat(rows[0][0], 64) // a view has none
	}
	return r, err
}

// as says how to read and compare the column as a local one.
func (c column) as(local fdw.Column, nullsPartial bool) fdw.RemoteColumn {
	t := local.Type.BaseType()
	r := fdw.RemoteColumn{Name: quote(c.name), Indexed: c.indexed, NotNull: c.notNull}
	if t != types.Bytea && (c.Kind != mysqltype.Float || t == types.Float4) {
		r.Fetch = c.Select("@")
	}
	if nullsPartial && t.Category == 'D' {
		r.Fetch = textOrNull
	}
	integer := t == types.Int2 || t == types.Int4 || t == types.Int8
	sameScale := local.Type == types.NumericType && (local.Mod < 0 || int(local.Mod-4)&0x7ff == c.Scale)
	switch {
	case t == types.BoolType && (c.Kind == mysqltype.Integer || c.Kind == mysqltype.Bit):
		r.Fetch, r.Value, r.Indexed = "(@ <> 0)", "(@ <> 0)", false
	case integer && (c.Kind == mysqltype.Bit || c.Name == "year"): // a year takes 24 for 2024
		r.Fetch, r.Value, r.Indexed = "(@ + 0)", "(@ + 0)", false
	case integer && c.Kind == mysqltype.Integer && c.Unsigned: // arithmetic on it would be unsigned, and fail for a negative result
		if r.Value, r.Lookup = "CAST(@ AS SIGNED)", remote.SameComparison; c.Name == "bigint" {
			r.Value = "CAST(@ AS DECIMAL(20))"
		}
	case integer && c.Kind == mysqltype.Integer, sameScale && c.Kind == mysqltype.Decimal, t == types.Float8 && c.Name == "double" && c.Length == 0:
	case sameScale && c.Kind == mysqltype.Integer && c.Name != "year":
		r.Value, r.Lookup = "CAST(@ AS DECIMAL(20))", remote.SameComparison
	case t == types.Bytea && c.Kind == mysqltype.Binary:
		r.Long = c.Length == 0 || c.Length >= sortBytes/2
	case (t == types.Text || t == types.Varchar) && c.Kind == mysqltype.String:
		r.Value, r.Long = "CAST(CONVERT(@ USING utf8mb4) AS BINARY)", strings.HasSuffix(c.Name, "text") || 4*c.Length >= sortBytes
		r.Lookup, r.Indexed = c.textLookup, c.indexed && slices.Contains([]string{"utf8mb4", "utf8mb3", "utf8", "latin1", "ascii"}, c.charset)
	case c.sameTime(local):
		r.Value, r.Lookup, r.NotNull = dateOrError, remote.SameComparison, false
		if nullsPartial || c.Name == "timestamp" { // which is never partial
			r.Value = dateOrNull
		}
	default:
		if c.Kind == mysqltype.Bit && t.Category == 'N' {
			r.Fetch = "(@ + 0)"
		}
		r.Opaque = fmt.Sprintf("MySQL's %s does not compare like %s", c.Name, format.TypeName(local.Type, local.Mod))
	}
	if !r.Indexed {
		r.Lookup = nil
	}
	return r
}

// sameTime reports whether a date or timestamp is read without rounding.
func (c column) sameTime(local fdw.Column) bool {
	if local.Type == types.Date {
		return c.Name == "date"
	}
	return (local.Type == types.Timestamp || local.Type == types.Timestamptz) && c.Kind == mysqltype.Temporal &&
		(local.Mod < 0 || int(local.Mod) >= c.Length)
}

// textLookup compares by the column's own collation, under which equal bytes are equal too.
func (c column) textLookup(column, op, operand string) string {
	switch {
	case op == "=":
		return fmt.Sprintf("%s = CONVERT(CONVERT(%s USING utf8mb4) USING %s) COLLATE %s", column, operand, c.charset, quote(c.collation))
	case op == "IN" && (c.charset == "utf8mb4" || !strings.ContainsFunc(operand, func(r rune) bool { return r < ' ' || r > '~' || r == '_' })):
		return column + " IN " + operand // a literal that the character set lacks would be an error
	}
	return ""
}

// Import leaves dates nullable, since zero dates are read as null.
func (wrapper) Import(env *function.Env, r fdw.ImportRequest) ([]string, error) {
	valid := remote.Valid{"import_not_null": remote.IsBool, "import_default": remote.Only("false", "off"),
		"import_generated": remote.Only("false", "off"), "import_enum_as_text": remote.Only("true", "on")}
	if err := valid.Check(r.Options); err != nil {
		return nil, err
	}
	c, err := connect(env, r.Server, r.User)
	if err != nil {
		return nil, err
	}
	tables, err := c.texts(env.Context, "SHOW TABLES FROM "+quote(r.Schema))
	if pgerr.Is(err, pgerr.InvalidSchemaName) {
		return nil, remote.SchemaNotFound(r)
	} else if err != nil {
		return nil, err
	}
	return remote.ImportTables(r, tables, func(table string) (list []string, _ fdw.Options, _ error) {
		columns, err := c.columns(env.Context, quote(r.Schema)+"."+quote(table))
		for _, c := range columns {
			notNull := c.notNull && c.Kind != mysqltype.Temporal && remote.Bool(r.Options, "import_not_null", true)
			list = append(list, remote.ColumnDefinition(c.name, c.Postgres(), notNull))
		}
		return list, fdw.Options{{Name: "dbname", Value: r.Schema}, {Name: "table_name", Value: table}}, err
	})
}
