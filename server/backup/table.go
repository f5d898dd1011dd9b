package backup

import (
	_ "embed"
	"fmt"
	"strings"

	"datapunk/types"
	"datapunk/types/format"
)

//go:embed table.sql
var tableSteps string

// TableSteps returns a query that yields the statements for recreating a table elsewhere: under its own name with all its
// dependent objects, or under newName, which is in SQL syntax. The query must run with an empty search path. table.sql
// describes its columns.
func TableSteps(table types.OID, newName string) string {
	name := "NULL::text"
	if newName != "" {
		name = format.QuoteLiteral(newName) + "::text"
	}
	return strings.NewReplacer(":table", fmt.Sprintf("%d::oid", table), ":name", name).Replace(tableSteps[strings.Index(tableSteps, "WITH "):])
}
