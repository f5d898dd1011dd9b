package manual

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"
)

// labelled formats one field of an error or notice, if it is set.
func labelled(label, text string) string {
	if text == "" {
		return ""
	}
	return label + ":  " + text + "\n"
}

// formatResult returns a result as the guides print it, without the temporary directory in paths.
func formatResult(r *pgconn.Result, directory string) string {
	rows := make([][]string, 1+len(r.Rows))
	for _, f := range r.FieldDescriptions {
		rows[0] = append(rows[0], f.Name)
	}
	for i, row := range r.Rows {
		for _, value := range row {
			rows[i+1] = append(rows[i+1], strings.ReplaceAll(string(value), directory, ""))
		}
	}
	var rule, lines []string
	for column := range rows[0] {
		width := 0
		for _, row := range rows {
			width = max(width, utf8.RuneCountInString(row[column]))
		}
		for _, row := range rows {
			row[column] = fmt.Sprintf("%-*s", width, row[column])
		}
		rule = append(rule, strings.Repeat("-", width))
	}
	for _, row := range rows {
		lines = append(lines, strings.TrimRight(strings.Join(row, " | "), " "))
	}
	return strings.Join(slices.Insert(lines, 1, strings.Join(rule, "-+-")), "\n") + "\n"
}
