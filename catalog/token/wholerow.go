package token

import (
	"regexp"
	"strconv"
	"strings"

	"datapunk/types"
)

// In an expression over one table, column 0 is the whole row, as attribute number 0 is in PostgreSQL. It is expanded when the
// expression is bound, so it follows added, dropped and renamed columns.
//
// Older catalogs have a row constructor over the table's columns in its place: "@y16385"(1, "@c1", 2, "@c2").

// HasWholeRow reports whether a stored expression over one table has a whole-row reference.
func HasWholeRow(stored string) bool { return strings.Contains(stored, `"@c0"`) }

// RowOfColumns is a row constructor whose fields are all plain columns.
type RowOfColumns struct {
	Type    types.OID
	Implied bool    // no cast was written
	Fields  []int16 // attribute numbers in Type
	Columns []int16 // the column that fills each field
}

var (
	rowOfColumns = regexp.MustCompile(`"@([wy])(\d+)"\(\d+, "@c\d+"(?:, \d+, "@c\d+")*\)`)
	rowField     = regexp.MustCompile(`(\d+), "@c(\d+)"`)
)

// ReplaceRows replaces each such constructor by the text that replace returns for it. An empty text keeps it.
func ReplaceRows(stored string, replace func(RowOfColumns) string) string {
	return rowOfColumns.ReplaceAllStringFunc(stored, func(text string) string {
		head := rowOfColumns.FindStringSubmatch(text)
		row := RowOfColumns{Implied: Kind(head[1][0]) == ImpliedRow}
		row.Type, _ = leadingNumber(head[2])
		for _, pair := range rowField.FindAllStringSubmatch(text, -1) {
			field, _ := strconv.Atoi(pair[1])
			column, _ := strconv.Atoi(pair[2])
			row.Fields, row.Columns = append(row.Fields, int16(field)), append(row.Columns, int16(column))
		}
		if replacement := replace(row); replacement != "" {
			return replacement
		}
		return text
	})
}

// KeepRows parenthesizes the columns in such constructors of a type, so that ReplaceRows does not mistake a user's ROW(a, b)
// for an old whole-row reference.
func KeepRows(stored string, rowType types.OID) string {
	return rowOfColumns.ReplaceAllStringFunc(stored, func(text string) string {
		if oid, _ := leadingNumber(text[len(`"@w`):]); oid != rowType {
			return text
		}
		return columnText.ReplaceAllString(text, "($0)")
	})
}

// RowAs is the whole-row reference with the given column number, converted to the row type of a parent table.
func RowAs(column int16, rowType types.OID) string {
	return "CAST(" + ColumnText(column) + " AS " + Type.Text(rowType) + ")"
}

// ConvertRow converts such a reference to a parent's row type wherever it is not converted yet.
func ConvertRow(stored string, column int16, rowType types.OID) string {
	converted := "CAST(" + ColumnText(column) + " AS "
	return strings.NewReplacer(converted, converted, ColumnText(column), RowAs(column, rowType)).Replace(stored)
}
