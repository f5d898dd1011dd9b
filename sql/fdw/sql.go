package fdw

import (
	"cmp"
	"strings"

	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
)

// SQLSource is an optional interface of a Wrapper for a database that speaks SQL. The planner turns as much of a plan as it can into
// remote queries, whose results are not rechecked. Scan is then only called by ANALYZE, and can be ScanSQL.
type SQLSource interface {
	// Describe is called when a statement is planned. It may contact the server.
	Describe(env *function.Env, t *Table, user types.OID) (*RemoteTable, error)
	// Query starts a query. Several may be open at once.
	Query(env *function.Env, q Query) (Rows, error)
}

// Dialect is the SQL of a kind of database.
type Dialect string

// The dialects.
const (
	PostgreSQL Dialect = "PostgreSQL"
	MySQL      Dialect = "MySQL"
	SQLite     Dialect = "SQLite"
)

// RemoteTable says how a foreign table is written in remote queries.
type RemoteTable struct {
	Dialect Dialect
	Name    string         // quoted and qualified
	Columns []RemoteColumn // one for each of Table.Columns
	// RowID are the columns that identify a row for a Modifier. They are read as text.
	RowID []RemoteColumn
	// Rows replaces Estimate.Rows unless it is 0.
	Rows float64
	// Extensions names those whose types and immutable functions the server has too.
	Extensions []string
}

// RemoteColumn is a column of a RemoteTable. In Fetch and Value, @ stands for the column, and so does an empty text.
type RemoteColumn struct {
	Name string // quoted
	// Fetch reads the column. Value does too, and also compares as the local type does.
	Fetch, Value string
	// Opaque, if not empty, says why there is no such Value. The column is then only fetched.
	Opaque string
	// Long values are sorted and grouped by a prefix.
	Long bool
	// NotNull reports whether Value is known never to be null.
	NotNull bool
	// Indexed reports whether an index begins with the column.
	Indexed bool
	// Lookup, if not nil, returns a condition that an index can serve and that "Value op operand" implies, or "". op may be IN.
	Lookup func(column, op, operand string) string
}

// Expand puts a column into a Fetch or Value.
func Expand(template, column string) string {
	return strings.ReplaceAll(cmp.Or(template, "@"), "@", column)
}

// Query is a remote statement.
type Query struct {
	Table *Table // the first that it reads
	User  types.OID
	SQL   string
	// Fields describes the result. Without any, the result has one column that is ignored.
	Fields []Field
	// Command is empty for a SELECT. Only a DirectModifier gets others.
	Command Command
	// Small results have at most 1000 rows.
	Small bool
	// Locks reports whether it locks the rows that it returns.
	Locks bool
}

// Field is a column of a query's result.
type Field struct {
	Type *types.Type
	Mod  int32
	// Table and Column are local names for error messages. They are empty for a computed value.
	Table, Column string
}

// Fields describes some columns of a table.
func (t *Table) Fields(columns []int) (list []Field) {
	for _, k := range columns {
		c := t.Columns[k]
		list = append(list, Field{Type: c.Type, Mod: c.Mod, Table: t.Name, Column: c.Name})
	}
	return list
}

// ScanSQL implements Wrapper.Scan by a query for all rows.
func ScanSQL(env *function.Env, source SQLSource, r Request) (Rows, error) {
	remote, err := source.Describe(env, r.Table, r.User)
	if err != nil {
		return nil, err
	}
	list := sliceutil.Map(r.Columns, func(k int) string { return Expand(remote.Columns[k].Fetch, "r."+remote.Columns[k].Name) })
	sql := "SELECT " + cmp.Or(strings.Join(list, ", "), "NULL") + " FROM " + remote.Name + " r"
	return source.Query(env, Query{Table: r.Table, User: r.User, SQL: sql, Fields: r.Table.Fields(r.Columns)})
}
