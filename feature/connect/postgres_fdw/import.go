package postgres_fdw

import (
	"encoding/json"
	"fmt"

	"datapunk/feature/internal/remote"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types/format"
)

// tablesSQL describes the tables of a schema. Columns that old servers lack are read through to_json.
const tablesSQL = `SELECT json_build_object('name', relname, 'partition', to_json(c)->'relispartition', 'columns', (
		SELECT json_agg(json_build_object('name', attname, 'type', format_type(atttypid, atttypmod), 'notnull', attnotnull,
			'default', pg_get_expr(adbin, adrelid), 'generated', to_json(a)->'attgenerated',
			'collation', quote_ident(cn.nspname) || '.' || quote_ident(collname)) ORDER BY attnum)
		FROM pg_attribute a
			LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
			LEFT JOIN pg_collation co ON co.oid = attcollation
			LEFT JOIN pg_namespace cn ON cn.oid = collnamespace
		WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped))
	FROM pg_namespace n LEFT JOIN pg_class c ON relnamespace = n.oid AND relkind IN ('r', 'v', 'f', 'm', 'p')
	WHERE nspname = %s ORDER BY relname`

type importedTable struct {
	Name      string
	Partition bool
	Columns   []struct {
		Name, Type, Default, Generated, Collation string
		NotNull                                   bool
	}
}

// Import leaves out partitions unless LIMIT TO names them.
func (wrapper) Import(env *function.Env, r fdw.ImportRequest) (statements []string, err error) {
	valid := remote.Valid{"import_collate": remote.IsBool, "import_default": remote.IsBool, "import_generated": remote.IsBool,
		"import_not_null": remote.IsBool}
	if err := valid.Check(r.Options); err != nil {
		return nil, err
	}
	c, err := connect(env, r.Server, r.User)
	if err != nil {
		return nil, err
	}
	result, err := c.query(env.Context, fmt.Sprintf(tablesSQL, format.QuoteLiteral(r.Schema)))
	if err != nil {
		return nil, err
	} else if len(result.Rows) == 0 {
		return nil, remote.SchemaNotFound(r)
	}
	for _, row := range result.Rows {
		var t importedTable
		if err := json.Unmarshal(row[0], &t); err != nil {
			return nil, err
		}
		if t.Name != "" && r.Wants(t.Name) && (!t.Partition || r.LimitTo != nil) {
			statements = append(statements, t.definition(r))
		}
	}
	return statements, nil
}

func (t *importedTable) definition(r fdw.ImportRequest) string {
	var columns []string
	for _, c := range t.Columns {
		sql := remote.ColumnDefinition(c.Name, c.Type, c.NotNull && remote.Bool(r.Options, "import_not_null", true))
		if c.Collation != "" && remote.Bool(r.Options, "import_collate", true) {
			sql += " COLLATE " + c.Collation
		}
		if c.Generated != "" && remote.Bool(r.Options, "import_generated", true) {
			sql += " GENERATED ALWAYS AS (" + c.Default + ") STORED"
		} else if c.Generated == "" && c.Default != "" && remote.Bool(r.Options, "import_default", false) {
			sql += " DEFAULT " + c.Default
		}
		columns = append(columns, sql)
	}
	return remote.CreateTable(r.Server, t.Name, columns, fdw.Options{{Name: "schema_name", Value: r.Schema}, {Name: "table_name", Value: t.Name}})
}
