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

// TableSteps is the query that gives the statements by which a table is made again elsewhere: under its own name with all
// that belongs to it, or under a new one, which is written as SQL has it. It has to run without a search path. table.sql
// says what its columns are.
func TableSteps(table types.OID, newName string) string {
	name := "NULL::text"
	if newName != "" {
		name = format.QuoteLiteral(newName) + "::text"
	}
	return strings.NewReplacer(":table", fmt.Sprintf("%d::oid", table), ":name", name).Replace(tableSteps[strings.Index(tableSteps, "WITH "):])
}
