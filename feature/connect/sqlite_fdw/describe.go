package sqlite_fdw

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/internal/remote"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/sql/remotesql"
	"datapunk/types"
	"datapunk/types/format"
)

func quote(name string) string   { return remotesql.QuoteName(fdw.SQLite, name) }
func literal(text string) string { return remotesql.QuoteString(fdw.SQLite, text) }

// column is a column of a table or view.
type column struct {
	name, declared   string
	notNull, indexed bool
	stored           bool // in an ordinary table, whose values have had the affinity applied
}

const columnsSQL = `SELECT name, upper(type), "notnull",
		pk = 1 OR name IN (SELECT i.name FROM pragma_index_list(%[1]s) l, pragma_index_xinfo(l.name) i
			WHERE seqno = 0 AND NOT partial AND coll = 'BINARY'),
		(SELECT type = 'table' FROM pragma_table_list(%[1]s))
	FROM pragma_table_xinfo(%[1]s) WHERE hidden <> 1`

func (c *connection) columns(ctx context.Context, table string) (list []column, err error) {
	rows, err := c.texts(ctx, fmt.Sprintf(columnsSQL, literal(table)))
	if err == nil && rows == nil {
		return nil, pgerr.Newf(pgerr.FdwTableNotFound, "the SQLite file has no table \"%s\"", table)
	}
	for _, row := range rows {
		list = append(list, column{name: row[0], declared: row[1], notNull: row[2] == "1", indexed: row[3] == "1", stored: row[4] == "1"})
	}
	return list, err
}

// declaredTypes begins with SQLite's rules for affinity: the first part that a declared type contains decides.
var declaredTypes = []struct{ part, local string }{{"INT", "bigint"}, {"CHAR", "text"}, {"CLOB", "text"}, {"TEXT", "text"}, {"BLOB", "bytea"},
	{"REAL", "float8"}, {"FLOA", "float8"}, {"DOUB", "float8"}, {"BOOL", "boolean"}, {"DATETIME", "timestamp"}, {"TIMESTAMP", "timestamp"},
	{"DATE", "date"}, {"TIME", "time"}, {"NUM", "numeric"}, {"DEC", "numeric"}}

// namedTypes are imported by their names, since their affinity does not describe their values.
var namedTypes = map[string]string{"POINT": "text", "INTERVAL": "text", "UUID": "uuid",
	"TIMESTAMPTZ": "timestamptz", "TIMESTAMP WITH TIME ZONE": "timestamptz"}

// localType returns the type that fits the declared one, or "". It has no length, which SQLite does not enforce.
func (c column) localType() string {
	for _, t := range declaredTypes {
		if strings.Contains(c.declared, t.part) {
			return t.local
		}
	}
	return ""
}

func (wrapper) Describe(env *function.Env, t *fdw.Table, _ types.OID) (*fdw.RemoteTable, error) {
	c, err := connect(env, t.Server)
	if err != nil {
		return nil, err
	}
	table := t.Options.Or("table", t.Name)
	columns, err := c.columns(env.Context, table)
	if err != nil {
		return nil, err
	}
	r := &fdw.RemoteTable{Dialect: fdw.SQLite, Name: quote(table)}
	for _, local := range t.Columns {
		found := column{name: remote.ColumnName(local)}
		if i := slices.IndexFunc(columns, func(c column) bool { return strings.EqualFold(c.name, found.name) }); i >= 0 {
			found = columns[i]
		}
		r.Columns = append(r.Columns, found.as(local.Type.BaseType(), c.utf8))
	}
	if t.AnalyzedRows == 0 && columns[0].stored {
		span := fmt.Sprintf("SELECT min((SELECT max(_rowid_) FROM %[1]s) - (SELECT min(_rowid_) FROM %[1]s) + 1, 1e7)", r.Name)
		if rows, _ := c.texts(env.Context, span); rows != nil { // it fails for a table WITHOUT ROWID
			r.Rows, _ = strconv.ParseFloat(rows[0][0], 64)
		}
	}
	return r, nil
}

// as says how to read and compare the column as a type. The unary plus keeps the driver from converting by the declared type.
func (c column) as(t *types.Type, utf8 bool) fdw.RemoteColumn {
	r := fdw.RemoteColumn{Name: quote(c.name), Fetch: "+@", Indexed: c.indexed}
	checked := func(class string) string {
		return "iif(typeof(@) IN ('" + class + "', 'null'), @, mismatch(" + literal(strings.ReplaceAll(c.name, "@", "?")) + ", @))"
	}
	switch affinity := c.localType(); {
	case !c.stored:
		r.Opaque = "only the columns of SQLite's ordinary tables have a known affinity"
	case affinity == "bigint" && (t == types.Int2 || t == types.Int4 || t == types.Int8):
		r.Value, r.Lookup = checked("integer"), remote.SameComparison
	case affinity == "float8" && t == types.Float8:
		r.Value, r.Lookup = checked("real"), remote.SameComparison
	case affinity == "text" && (t == types.Text || t == types.Varchar) && utf8:
		if r.Value = "(CAST(@ AS TEXT) COLLATE BINARY)"; c.indexed {
			r.Lookup = textLookup
		}
	default:
		r.Opaque = fmt.Sprintf("SQLite does not compare column %s like %s", c.name, format.TypeName(t, -1))
	}
	return r
}

// textLookup also finds a text that was stored as a blob.
func textLookup(column, op, operand string) string {
	if op != "=" {
		return ""
	}
	return column + " IN (" + operand + ", CAST(" + operand + " AS BLOB))"
}

// Import takes the schema main, or public as its synonym.
func (wrapper) Import(env *function.Env, r fdw.ImportRequest) ([]string, error) {
	if err := (remote.Valid{"import_not_null": remote.IsBool, "import_default": remote.Only("false", "off")}).Check(r.Options); err != nil {
		return nil, err
	}
	if r.Schema != "main" && r.Schema != "public" {
		return nil, pgerr.Of(remote.SchemaNotFound(r)).WithHint("A SQLite file has the schema main.")
	}
	c, err := connect(env, r.Server)
	if err != nil {
		return nil, err
	}
	tables, err := c.texts(env.Context, "SELECT name FROM pragma_table_list WHERE type IN ('table', 'view') AND name NOT GLOB 'sqlite_*' ORDER BY 1")
	if err != nil {
		return nil, err
	}
	return remote.ImportTables(r, tables, func(table string) (list []string, _ fdw.Options, _ error) {
		columns, err := c.columns(env.Context, table)
		for _, c := range columns {
			notNull := c.notNull && remote.Bool(r.Options, "import_not_null", true)
			list = append(list, remote.ColumnDefinition(c.name, cmp.Or(namedTypes[c.declared], c.localType(), "text"), notNull))
		}
		return list, fdw.Options{{Name: "table", Value: table}}, err
	})
}
