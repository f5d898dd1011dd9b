package sqlfuzz

import (
	"fmt"
	"strings"

	"datapunk/internal/sliceutil"
)

// table is a table with a key, whose other columns have few distinct values.
type table struct {
	name    string
	columns []column // the first is id, a key
	unique  bool     // an index says that id is one
	rows    int
}

// Types are those that columns and expressions have.
var types = []string{"int", "bigint", "numeric", "float8", "text", "bool", "date", "timestamp", "interval", "int[]", "jsonb"}

// values are what columns and constants are taken from: few, so that rows meet. Equal ones are
// written alike, and sums of floats are exact in any order.
var values = map[string][]string{
	"int":       {"0", "1", "2", "3", "5", "7", "-1", "10", "100"},
	"bigint":    {"0", "1", "2", "3", "-4", "10", "3000000000"},
	"numeric":   {"0.00", "1.50", "2.25", "-3.10", "10.00", "99.99"},
	"float8":    {"0", "0.5", "1.5", "-2.25", "8", "100"},
	"text":      {"", "a", "b", "ab", "Abc", "x y", "10", "é"},
	"bool":      {"true", "false"},
	"date":      {"2020-01-01", "2020-02-29", "1999-12-31", "2024-06-15"},
	"timestamp": {"2020-01-01 00:00:00", "2020-02-29 12:30:00", "1999-12-31 23:59:59.5", "2024-06-15 06:00:00"},
	"interval":  {"1 day", "02:30:00", "1 mon", "-3 days", "1 year 2 mons"},
	"int[]":     {"{}", "{1}", "{1,2}", "{3,NULL}", "{2,1,0}"},
	"jsonb":     {"{}", `{"a": 1}`, `{"a": "x", "b": [1, 2]}`, "[1, 2]", "1", `"a"`, "null"},
}

func (g *Generator) table(number int) *table {
	t := &table{name: fmt.Sprintf("t%d", number), columns: []column{{"id", "int"}}, unique: true, rows: 2 + g.r.IntN(14)}
	if number == 0 {
		t.rows = 0 // an empty one is a case of its own
	}
	for i := range 4 + g.r.IntN(6) {
		t.columns = append(t.columns, column{fmt.Sprintf("c%d", i+1), pick(g, types)})
	}
	t.columns = append(t.columns, column{"k", "int"})
	return t
}

// literal is a value of a type, written as a constant.
func (g *Generator) literal(of string) string {
	value := pick(g, values[of])
	switch {
	case of == "int" && value[0] != '-', of == "numeric" && value[0] != '-', of == "bool":
		return value
	}
	return "'" + value + "'::" + of
}

// Schema writes the statements that make the tables and fill them.
func (g *Generator) Schema() []string {
	var out []string
	for i, t := range g.tables {
		columns := sliceutil.Map(t.columns, func(c column) string { return c.ref + " " + c.of })
		key, parted := ", PRIMARY KEY (id)", ""
		switch i {
		case 3:
			parted = " PARTITION BY RANGE (id)"
		case 4:
			parted = " PARTITION BY HASH (id)"
		case 5:
			parted, key, t.unique = " PARTITION BY LIST (k)", "", false
		}
		out = append(out, "CREATE TABLE "+t.name+" ("+strings.Join(columns, ", ")+key+")"+parted)
		for j, bounds := range map[int][]string{
			3: {"FROM (MINVALUE) TO (5)", "FROM (5) TO (12)", "FROM (12) TO (MAXVALUE)"},
			4: {"WITH (MODULUS 2, REMAINDER 0)", "WITH (MODULUS 2, REMAINDER 1)"},
			5: {"IN (0, 1)", "IN (2, 3, NULL)", ""},
		}[i] {
			values := " FOR VALUES " + bounds
			if bounds == "" {
				values = " DEFAULT"
			}
			out = append(out, fmt.Sprintf("CREATE TABLE %sp%d PARTITION OF %s%s", t.name, j, t.name, values))
		}
		if t.rows > 0 {
			rows := make([]string, t.rows)
			for id := range rows {
				row := []string{fmt.Sprint(id)}
				for _, c := range t.columns[1:] {
					if g.chance(20) {
						row = append(row, "NULL")
					} else {
						row = append(row, g.literal(c.of))
					}
				}
				rows[id] = "(" + strings.Join(row, ", ") + ")"
			}
			out = append(out, "INSERT INTO "+t.name+" VALUES "+strings.Join(rows, ", "))
		}
		for _, c := range t.columns[1:] {
			if c.of != "jsonb" && g.chance(25) {
				out = append(out, "CREATE INDEX ON "+t.name+" ("+c.ref+")")
			}
		}
	}
	return append(out, "ANALYZE")
}

// Contents are queries that show all rows of all tables.
func (g *Generator) Contents() []string {
	return sliceutil.Map(g.tables, func(t *table) string { return "SELECT tableoid::regclass, * FROM " + t.name })
}
