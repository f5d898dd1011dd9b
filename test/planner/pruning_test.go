package planner

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// schemes divide the same rows in different ways: what follows CREATE TABLE, and the partitions of each.
var schemes = map[string]struct {
	by    string
	parts []string
}{
	"ranges":    {"range (a)", []string{"from (minvalue) to (3)", "from (3) to (4)", "from (4) to (9)", "from (12) to (maxvalue)", "default"}},
	"pairs":     {"range (a, b)", []string{"from (0, minvalue) to (4, 5)", "from (4, 5) to (4, 9)", "from (4, 9) to (10, 0)", "default"}},
	"computed":  {"range (abs(b), a)", []string{"from (minvalue, minvalue) to (5, 5)", "from (5, 5) to (9, maxvalue)", "default"}},
	"days":      {"range (d)", []string{"from ('2024-03-01') to ('2024-03-05')", "from ('2024-03-05') to ('2024-03-06')", "default"}},
	"moments":   {"range (z)", []string{"from ('2024-03-01 00:00+00') to ('2024-03-05 12:00+00')", "default"}},
	"listed":    {"list (a)", []string{"in (1, 2, 3)", "in (null, 7)", "in (8)", "default"}},
	"texts":     {"list (t)", []string{"in ('a', 'b')", "in ('c')", "in (null)", "default"}},
	"flags":     {"list (f)", []string{"in (true)", "in (false)", "in (null)"}},
	"contrary":  {"list ((not f))", []string{"in (true)", "default"}},
	"hashes":    {"hash (a)", []string{"with (modulus 3, remainder 0)", "with (modulus 3, remainder 1)", "with (modulus 3, remainder 2)"}},
	"many":      {"list (a)", each("in (%d)", 0, 13, 20, 25)},
	"manypairs": {"range (a, b)", each("from (%d, 2) to (%[1]d, 6)", 0, 17)},
	"manyhash":  {"hash (a, b)", each("with (modulus 17, remainder %d)", 0, 17)},
	"hashpairs": {"hash (a, t)", []string{"with (modulus 2, remainder 0)", "with (modulus 4, remainder 1)", "with (modulus 4, remainder 3)"}},
}

// each writes partitions for the numbers between pairs of others, and a default one if some are missing.
func each(form string, ends ...int) (list []string) {
	for ; len(ends) > 0; ends = ends[2:] {
		for i := ends[0]; i < ends[1]; i++ {
			list = append(list, fmt.Sprintf(form, i))
		}
	}
	if !strings.Contains(form, "modulus") {
		list = append(list, "default")
	}
	return list
}

// TestPruningKeepsRows asks partitioned tables and one that is not for the same rows, by random conditions: written out,
// as parameters of a plan that knows none of their values, and for each row of another table.
func TestPruningKeepsRows(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	const columns = "(id int, a int, b int, t text, d date, z timestamptz, f bool)"
	servertest.Exec(t, conn, "SET timezone = 'Asia/Kolkata'", "CREATE TABLE plain "+columns,
		`INSERT INTO plain SELECT g, nullif(g % 15, 14), nullif(g / 15 % 13 - 3, 9), nullif(chr(97 + g % 6), 'f'), nullif(date '2024-03-01' + g % 9, '2024-03-09'),
			timestamptz '2024-03-01 00:00+00' + g % 300 * interval '1 hour', (ARRAY[true, false, null])[1 + g % 3] FROM generate_series(1, 900) g`)
	tables := []string{"plain"}
	for name, s := range schemes {
		servertest.Exec(t, conn, fmt.Sprintf("CREATE TABLE %s %s PARTITION BY %s", name, columns, s.by))
		for i, part := range s.parts {
			if part != "default" {
				part = "FOR VALUES " + part
			}
			servertest.Exec(t, conn, fmt.Sprintf("CREATE TABLE %s%d PARTITION OF %[1]s %[3]s", name, i, part))
		}
		servertest.Exec(t, conn, fmt.Sprintf("INSERT INTO %s TABLE plain", name))
		tables = append(tables, name)
	}
	servertest.Exec(t, conn, "CREATE TABLE nested "+columns+" PARTITION BY RANGE (a)", "CREATE TABLE nested1 PARTITION OF nested FOR VALUES FROM (3) TO (8) PARTITION BY LIST (a)",
		"CREATE TABLE nested11 PARTITION OF nested1 FOR VALUES IN (4, 6)", "CREATE TABLE nested12 PARTITION OF nested1 DEFAULT",
		"CREATE TABLE nested2 PARTITION OF nested DEFAULT PARTITION BY LIST (t)", "CREATE TABLE nested21 PARTITION OF nested2 FOR VALUES IN ('a', 'c')",
		"CREATE TABLE nested22 PARTITION OF nested2 DEFAULT", "INSERT INTO nested TABLE plain", "ANALYZE")
	tables = append(tables, "nested")
	r := rand.New(rand.NewPCG(11, 12))
	for asked := range testsize.Rounds(400) {
		w := &condition{Rand: r, values: asked%3 != 0}
		where := w.any(3)
		mode := "force_custom_plan"
		if asked%3 == 1 {
			mode = "force_generic_plan"
		}
		servertest.Exec(t, conn, "SET plan_cache_mode = "+mode)
		from := ""
		if asked%3 == 2 { // the values come from a row
			from = fmt.Sprintf("(SELECT %s) v(%s) JOIN LATERAL ", strings.Join(w.list, ", "), strings.Join(w.names("v%d"), ", "))
			if len(w.list) == 0 {
				from = "(SELECT 1) v JOIN LATERAL "
			}
			where = strings.NewReplacer(w.pairs("$%d.", "v%d")...).Replace(where)
		} else {
			where = strings.NewReplacer(w.pairs("$%d.", "$%d")...).Replace(where)
		}
		var want string
		for _, table := range tables {
			sql := fmt.Sprintf("SELECT count(*), sum(id) FROM %s AS s WHERE %s", table, where)
			if from != "" {
				sql = fmt.Sprintf("SELECT s.* FROM %s (%s) s ON true", from, sql)
			}
			got := answer(conn, sql, w, from == "")
			if table == "plain" {
				want = got
			} else if got != want {
				t.Errorf("%s\nby %v: %s, not %s", sql, w.list, got, want)
			}
		}
	}
}

// answer is what a statement gives, as text. Its parameters' values are SQL.
func answer(conn *pgx.Conn, sql string, w *condition, prepared bool) string {
	ctx := context.Background()
	if prepared && len(w.list) > 0 {
		if _, err := conn.Exec(ctx, fmt.Sprintf("PREPARE asked(%s) AS %s", strings.Join(w.types, ", "), sql)); err != nil {
			return err.Error()
		}
		defer conn.Exec(ctx, "DEALLOCATE asked") //nolint:errcheck // the next PREPARE tells
		sql = fmt.Sprintf("EXECUTE asked(%s)", strings.Join(w.list, ", "))
	}
	results, err := conn.PgConn().Exec(ctx, sql).ReadAll()
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s", results[0].Rows)
}

// condition writes conditions whose values stand beside them, if there are any.
type condition struct {
	*rand.Rand
	values      bool
	list, types []string
}

func (w *condition) names(form string) (out []string) {
	for i := range w.list {
		out = append(out, fmt.Sprintf(form, i+1))
	}
	return out
}

// pairs replaces each value's place by its name.
func (w *condition) pairs(from, to string) (out []string) {
	for i, name := range w.names(to) {
		out = append(out, fmt.Sprintf(from, i+1), name)
	}
	return out
}

// value is one of a type, written out or by its place in the list.
func (w *condition) value(typ, text string) string {
	if w.Float64() < 0.04 {
		text = "null"
	}
	text += "::" + typ
	if !w.values {
		return text
	}
	w.list, w.types = append(w.list, text), append(w.types, typ)
	return fmt.Sprintf("$%d.", len(w.list))
}

func (w *condition) one(list ...string) string { return list[w.IntN(len(list))] }

func (w *condition) any(depth int) string {
	if depth > 0 {
		switch w.IntN(5) {
		case 0:
			return "(" + w.any(depth-1) + " OR " + w.any(depth-1) + ")"
		case 1:
			return "(" + w.any(depth-1) + " AND " + w.any(depth-1) + ")"
		case 2:
			return "NOT (" + w.any(depth-1) + ")"
		}
	}
	op := w.one("=", "=", "=", "<", "<=", ">", ">=", "<>")
	number := func() string {
		return w.value(w.one("int", "int", "bigint", "smallint", "numeric", "float8"), fmt.Sprint(w.IntN(18)-2))
	}
	switch w.IntN(10) {
	case 0, 1:
		return w.one("a", "b", "abs(b)") + " " + op + " " + number()
	case 2:
		return number() + " " + op + " " + w.one("a", "b")
	case 3:
		day := fmt.Sprintf("'2024-03-%02d %02d:30'", 1+w.IntN(12), w.IntN(24))
		return w.one("d", "z") + " " + op + " " + w.value(w.one("date", "timestamp", "timestamptz"), day)
	case 4:
		return "t " + op + " " + w.value("text", "'"+w.one("a", "b", "c", "d", "e", "x")+"'")
	case 5:
		return w.one("f", "NOT f", "f IS TRUE", "f IS NOT TRUE", "f IS FALSE", "f IS NOT FALSE", "f IS UNKNOWN", "f IS NOT UNKNOWN", "f = false", "f <> true")
	case 6:
		return w.one("a", "b", "t", "d", "f") + w.one(" IS NULL", " IS NOT NULL")
	case 8:
		return "a " + op + " (SELECT p.a FROM plain p WHERE p.id = " + w.one("s.b", "7", number()) + ")"
	case 7:
		return w.one("a", "b") + " " + op + w.one(" ANY", " ALL") + " (" + w.value("int[]", fmt.Sprintf("'{%d,%d,%s}'", w.IntN(15), w.IntN(15), w.one("3", "7", "null"))) + ")"
	}
	return fmt.Sprintf("(a, b) %s (%s, %s)", op, w.value("int", fmt.Sprint(w.IntN(15))), w.value("int", fmt.Sprint(w.IntN(10))))
}
