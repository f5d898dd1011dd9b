package main

import (
	"database/sql"
	"encoding/csv"
	"fmt"
	"math"
	"math/big"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// null is how both answers write NULL.
	null = `\N`
	// float stands before DuckDB's floats, which may be off by a share of tolerance. It divides in floats.
	float     = "float "
	tolerance = 1e-10
)

var (
	limit   = regexp.MustCompile(`(?i)\s+limit\s+\d+$`)
	orderBy = regexp.MustCompile(`(?is)^.*\sorder\s+by\s+(.*)$`)
)

// compare tells how the rows of a CSV file differ from DuckDB's answer to a query, or "" if they do not. Rows that ORDER BY
// does not tell apart may come in any order, and LIMIT may keep any of them.
func compare(db *sql.DB, query, file string) (string, error) {
	got, err := readCSV(file)
	if err != nil {
		return "", err
	}
	query = strings.TrimRight(query, "; \n")
	names, want, err := texts(db, query)
	switch {
	case err != nil:
		return "", err
	case len(got) != len(want):
		return fmt.Sprintf("%d rows, DuckDB has %d", len(got), len(want)), nil
	case slices.EqualFunc(got, want, sameRow):
		return "", nil
	}
	unlimited := limit.ReplaceAllString(query, "")
	keys := sortKeys(unlimited, names)
	for i, row := range got {
		if len(row) != len(names) || slices.ContainsFunc(keys, func(k int) bool { return !same(row[k], want[i][k]) }) {
			return fmt.Sprintf("row %d is %q, DuckDB has %q", i+1, row, want[i]), nil
		}
	}
	_, all, err := texts(db, unlimited)
	if err != nil {
		return "", err
	}
	for i, row := range got {
		at := slices.IndexFunc(all, func(other []string) bool { return sameRow(row, other) })
		if at < 0 {
			return fmt.Sprintf("row %d is %q, DuckDB has none such, and %q there", i+1, row, want[i]), nil
		}
		all[at] = nil
	}
	return "", nil
}

// sortKeys are the columns that a query's last ORDER BY names. They are all columns if it names anything else.
func sortKeys(query string, names []string) (keys []int) {
	m := orderBy.FindStringSubmatch(query)
	if m == nil {
		return nil
	}
	for key := range strings.SplitSeq(strings.ToLower(m[1]), ",") {
		key = strings.Replace(strings.Fields(key)[0], "count(*)", "count_star()", 1)
		at := slices.Index(names, key[strings.LastIndex(key, ".")+1:])
		if n, err := strconv.Atoi(key); err == nil {
			at = n - 1
		}
		if at < 0 {
			for i := range names {
				keys = append(keys, i)
			}
			return keys
		}
		keys = append(keys, at)
	}
	return keys
}

func sameRow(got, want []string) bool { return slices.EqualFunc(got, want, same) }

// same tells whether PostgreSQL's text of a value means what DuckDB's does. DuckDB pads no char(n).
func same(got, want string) bool {
	if strings.TrimRight(got, " ") == strings.TrimRight(want, " ") || got == "t" && want == "true" || got == "f" && want == "false" {
		return true
	}
	if want, ok := strings.CutPrefix(want, float); ok {
		a, errA := strconv.ParseFloat(got, 64)
		b, errB := strconv.ParseFloat(want, 64)
		return errA == nil && errB == nil && math.Abs(a-b) <= tolerance*math.Abs(b)
	}
	a, isA := new(big.Rat).SetString(got)
	b, isB := new(big.Rat).SetString(want)
	return isA && isB && a.Cmp(b) == 0
}

func readCSV(file string) ([][]string, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return csv.NewReader(f).ReadAll()
}

// texts are the names of a query's columns, and its rows as DuckDB writes them.
func texts(db *sql.DB, query string) (names []string, all [][]string, err error) {
	rows, err := db.Query(fmt.Sprintf(`select coalesce(if(typeof(columns(*)) in ('FLOAT', 'DOUBLE'), '%s', '') || columns(*)::varchar, '%s') as "\0"
		from (%s
		)`, float, null, query))
	if err != nil {
		return nil, nil, err
	}
	defer rows.Close()
	if names, err = rows.Columns(); err != nil {
		return nil, nil, err
	}
	for rows.Next() {
		row, places := make([]string, len(names)), make([]any, len(names))
		for i := range row {
			places[i] = &row[i]
		}
		if err := rows.Scan(places...); err != nil {
			return nil, nil, err
		}
		all = append(all, row)
	}
	return names, all, rows.Err()
}
