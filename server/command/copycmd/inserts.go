package copycmd

import (
	"strconv"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
)

// ReplaceDroppedRoles applies object.WithoutDroppedRole to a bound INSERT … VALUES, which a dump may have in place of COPY.
func ReplaceDroppedRoles(c catalog.Snapshot, statement *pg.Node, q *logical.Query) {
	lists := statement.GetInsertStmt().GetSelectStmt().GetSelectStmt().GetValuesLists()
	if len(lists) == 0 || q.Change == nil || q.Change.Source == nil || len(q.Change.Source.Rows) < len(lists) {
		return
	}
	table, rows := q.Change.Table.Relation, q.Change.Source.Rows
	for k, number := range q.Change.Named {
		if int(number) > len(table.Columns) || table.Columns[number-1].Type != types.OIDRegrole || !ext.KindTable(c.Schema(table.Schema).Name, table.Name) {
			continue
		}
		i, regrole := -1, c.Type(types.OIDRegrole)
		for items := range parser.Rows(lists) {
			if i++; i >= len(rows) || len(items) != len(rows[i]) || k >= len(items) {
				continue
			}
			if oid, err := strconv.ParseUint(object.WithoutDroppedRole(regrole, items[k].GetAConst().GetSval().GetSval()), 10, 32); err == nil {
				rows[i][k] = expr.NewConst(regrole, int64(oid))
			}
		}
	}
}
