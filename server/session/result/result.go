// Package result describes the results of statements, by their columns and command tags, and buffers their rows.
package result

import (
	"strconv"
	"strings"

	"datapunk/server/pgwire/client"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Columns returns the columns of a query's result, or nil if it has none.
func Columns(q *logical.Query) []client.Column {
	list := q.Targets
	if q.Change != nil {
		if list = q.Change.Returning; len(list) == 0 {
			return nil
		}
	}
	out := []client.Column{}
	for _, t := range list {
		if !t.Junk {
			out = append(out, Column(t))
		}
	}
	return out
}

// Column is a column as clients are told of it: a domain is its base type.
func Column(t logical.Target) client.Column {
	c := client.Column{Name: t.Name, Table: t.Table, Number: t.Column, Type: t.Expr.Type(), Mod: t.Expr.Mod()}
	for c.Type.Kind == types.Domain {
		c.Type, c.Mod = c.Type.Base, c.Type.BaseMod
	}
	return c
}

// SameColumn reports whether a client that was told of one column can read the other.
func SameColumn(a, b client.Column) bool {
	return a.Name == b.Name && a.Type.OID == b.Type.OID && a.Mod == b.Mod
}

// Fields returns columns as routines see them.
func Fields(columns []client.Column) []types.Field {
	if columns == nil {
		return nil
	}
	out := make([]types.Field, len(columns))
	for i, c := range columns {
		out[i] = types.Field{Name: c.Name, Type: c.Type, Mod: c.Mod}
	}
	return out
}

// WithCount is a command tag with another number of rows, if it has one.
func WithCount(tag string, rows int64) string {
	at := strings.LastIndexByte(tag, ' ') + 1
	if _, err := strconv.ParseInt(tag[at:], 10, 64); err != nil {
		return tag
	}
	return tag[:at] + strconv.FormatInt(rows, 10)
}

// Count returns the row count of a command tag. It is called for every statement.
func Count(tag string) (rows int64) {
	if strings.HasPrefix(tag, "MOVE") {
		return 0
	}
	for i, scale := len(tag)-1, int64(1); i >= 0 && '0' <= tag[i] && tag[i] <= '9'; i, scale = i-1, scale*10 {
		rows += int64(tag[i]-'0') * scale
	}
	return rows
}

// Tag returns the command tag of a query.
func Tag(command logical.Command, changed, returned int64) string {
	one, rows := "SELECT 1", changed
	switch command {
	case logical.Insert:
		one = "INSERT 0 1"
	case logical.Update:
		one = "UPDATE 1"
	case logical.Delete:
		one = "DELETE 1"
	case logical.Merge:
		one = "MERGE 1"
	default:
		rows = returned
	}
	if rows == 1 {
		return one
	}
	return one[:len(one)-1] + strconv.FormatInt(rows, 10)
}
