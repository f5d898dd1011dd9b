package sqlfuzz

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/internal/sliceutil"
)

// kept is a table of Ways. All have the same columns, and differ in their rows, keys, partitions and indexes.
type kept struct {
	leaves []string
	name   string
	rows   int      // the largest id that it has had
	made   []string // the statements that make and fill it
}

// keptColumns have kinds in the place of types: "many" are whole numbers up to the rows of the largest table, "few" those up to 7.
var keptColumns = []column{{"id", "many"}, {"a", "few"}, {"b", "many"}, {"c", "few"}, {"t", "text"}, {"v", "text"}, {"d", "date"},
	{"n", "numeric"}, {"f", "bool"}, {"r", "array"}}

const keptAs = "id int NOT NULL, a int, b bigint, c smallint NOT NULL, t text, v varchar(20), d date NOT NULL, n numeric(8,2), f bool, r int[]"

// scope are the table's columns under an alias. No two rows have the same id, whether or not a key says so.
func (t *kept) scope(alias string) *scope {
	s := &scope{keys: []string{alias + ".id"}}
	s.columns = sliceutil.Map(keptColumns, func(c column) column { return column{alias + "." + c.ref, c.of} })
	return s
}

// partitioning is a way to divide a table: by what, the key that it can have then, and the bounds of its partitions.
type partitioning struct {
	by, key string
	bounds  []string
}

func partitionings(rows int) []partitioning {
	ids := func(key, rest string) []string {
		return []string{fmt.Sprintf("FROM (%d%s) TO (MAXVALUE%s)", rows/2+2, key, rest), fmt.Sprintf("FROM (MINVALUE%s) TO (%d%s)", rest, rows/5+1, key),
			fmt.Sprintf("FROM (%d%s) TO (%d%s)", rows/5+1, key, rows/2+2, key)}
	}
	var weeks []string
	for from := 0; from < 100; from += 5 {
		weeks = append(weeks, fmt.Sprintf("FROM ('%s') TO ('%s')", day(from), day(from+5)))
	}
	return []partitioning{
		{"RANGE (id)", "id", ids("", "")},
		{"RANGE (id, c)", "id, c", ids(", 3", ", MAXVALUE")[:1]},
		{"RANGE (d)", "id, d", weeks},
		{"RANGE (d)", "d, id", []string{weeks[7], weeks[2], weeks[3], ""}},
		{"RANGE (a)", "", []string{"FROM (0) TO (2)", "FROM (2) TO (5)", "FROM (5) TO (9)", ""}},
		{"RANGE (c, id)", "c, id", []string{"FROM (MINVALUE, MINVALUE) TO (1, 100)", "FROM (1, 100) TO (4, MINVALUE)", "FROM (4, MINVALUE) TO (MAXVALUE, MAXVALUE)"}},
		{"RANGE ((id % 10))", "", []string{"FROM (0) TO (3)", "FROM (3) TO (10)"}},
		{"LIST (a)", "", []string{"IN (0, 5)", "IN (1)", "IN (2, 3, NULL)", ""}},
		{"LIST (c)", "c, id", []string{"IN (0)", "IN (1, 2)", "IN (3, 4, 5, 6, 7)"}},
		{"LIST (f)", "", []string{"IN (true)", "IN (false)", "IN (NULL)"}},
		{"HASH (id)", "id", []string{"WITH (MODULUS 2, REMAINDER 0)", "WITH (MODULUS 4, REMAINDER 1)", "WITH (MODULUS 4, REMAINDER 3)"}},
	}
}

// indexes are those of which a table gets some.
var indexes = []string{"(id)", "(a)", "(b)", "(b)", "(c)", "(t)", "(v)", "(d)", "(d)", "(n)", "(f)", "(a, b)", "(a, d)", "(c, id)", "(b, a)", "(a, c, b)", "(t, id)",
	"(d DESC)", "(b DESC NULLS LAST)", "(b NULLS FIRST)", "(a, b DESC)", "(a DESC, d, id)", "(f, d)", "(b) INCLUDE (t)", "(t text_pattern_ops)",
	"(lower(t))", "((a + b))", "(coalesce(b, 0))", "(b) WHERE f", "(d) WHERE a = 1", "(id) WHERE b IS NULL", "(b) WHERE b > 100", "(t) WHERE a IN (1, 2)",
	"USING hash (b)", "USING hash (t)", "USING gin (r)", "USING brin (d)", "USING brin (id)",
	"USING hash (v)", "USING hash (n)", "USING brin (t, n)", "USING brin (b, v, a)", "USING brin (d) WHERE f", "USING gist (int8range(b, b + a + 1))",
	"USING spgist (t)", "USING bloom (a, id, t, v)", "USING bloom (a) WITH (length = 16) WHERE f",
	"(b reversed_ops)", "(c, b reversed_ops DESC)", "(b reversed_ops, a) WHERE f", "USING hash (b reversed_ops)"}

// operatorClasses order bigint backwards, by functions in SQL. The operators are named for what they do in that order.
var operatorClasses = func() []string {
	list := []string{"CREATE EXTENSION IF NOT EXISTS bloom",
		"CREATE FUNCTION reversed(bigint, bigint) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT btint8cmp($2, $1)'",
		"CREATE FUNCTION coarse(bigint) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT ($1 / 3)::int'"}
	var members []string
	for i, operator := range reversedOperators {
		list = append(list, fmt.Sprintf("CREATE OPERATOR %s (LEFTARG = bigint, RIGHTARG = bigint, FUNCTION = int8%s, RESTRICT = eqsel)",
			operator, []string{"gt", "ge", "eq", "le", "lt"}[i]))
		members = append(members, fmt.Sprintf("OPERATOR %d %s", i+1, operator))
	}
	return append(list, "CREATE OPERATOR CLASS reversed_ops FOR TYPE bigint USING btree AS "+strings.Join(members, ", ")+", FUNCTION 1 reversed(bigint, bigint)",
		"CREATE FUNCTION same(bigint, bigint) RETURNS bool IMMUTABLE STRICT LANGUAGE plpgsql AS 'BEGIN RETURN $1 = $2; END'",
		"CREATE OPERATOR |==| (LEFTARG = bigint, RIGHTARG = bigint, FUNCTION = same, RESTRICT = eqsel)",
		"CREATE OPERATOR CLASS reversed_ops FOR TYPE bigint USING hash AS OPERATOR 1 |==|, FUNCTION 1 coarse(bigint)")
}()

var reversedOperators = []string{"|<|", "|<=|", "|=|", "|>=|", "|>|"}

// ours runs a statement that only Datapunk knows, and that changes no answer.
func ours(sql string) string {
	return "DO $$BEGIN " + sql + "; EXCEPTION WHEN invalid_parameter_value OR undefined_object THEN END$$"
}

// compress compresses a table by some layout, or decompresses it.
func (w *Ways) compress(table, on string) string {
	return ours(fmt.Sprintf("ALTER TABLE %s SET (datapunk.compressed = %s, datapunk.segmentby = '%s', datapunk.orderby = '%s')", table, on,
		pick(&w.Generator, []string{"", "", "c", "f, t"}), pick(&w.Generator, []string{"", "id DESC", "d, b NULLS FIRST"})))
}

func (w *Ways) keep(number, rows int) *kept {
	t := &kept{name: fmt.Sprintf("w%d", number), rows: rows + rows/50}
	do := func(format string, args ...any) { t.made = append(t.made, fmt.Sprintf(format, args...)) }
	key, leaves := pick(&w.Generator, []string{"id", "id", "id", "c, id", "id, d", ""}), []string{t.name}
	switch {
	case w.chance(40):
		p := pick(&w.Generator, partitionings(rows))
		key, leaves = p.key, nil
		do("CREATE TABLE %s (%s) PARTITION BY %s", t.name, keptAs, p.by)
		if len(p.bounds) == 1 {
			p.bounds = append(p.bounds, "")
		}
		for i, bound := range p.bounds {
			name := fmt.Sprintf("%sp%d", t.name, i)
			if bound = "FOR VALUES " + bound; p.bounds[i] == "" {
				bound = "DEFAULT"
			}
			if i != 1 || w.chance(75) {
				do("CREATE TABLE %s PARTITION OF %s %s", name, t.name, bound)
				leaves = append(leaves, name)
				continue
			}
			do("CREATE TABLE %s PARTITION OF %s %s PARTITION BY HASH (id)", name, t.name, bound)
			for rest := range 2 {
				do("CREATE TABLE %sh%d PARTITION OF %[1]s FOR VALUES WITH (MODULUS 2, REMAINDER %[2]d)", name, rest)
			}
		}
	case w.chance(15):
		do("CREATE TABLE %s (%s); CREATE TABLE %[1]sc (CHECK (c >= 2)) INHERITS (%[1]s)", t.name, keptAs)
		leaves = append(leaves, t.name+"c")
	default:
		do("CREATE TABLE %s (%s)", t.name, keptAs)
	}
	do("INSERT INTO %s %s", t.name, w.rows(1, rows))
	if slices.Contains(leaves, t.name+"c") {
		do("WITH moved AS (DELETE FROM %s WHERE c >= 2 AND id %% 3 > 0 RETURNING *) INSERT INTO %[1]sc SELECT * FROM moved", t.name)
	}
	if key != "" {
		do("ALTER TABLE %s ADD %s (%s)", t.name, pick(&w.Generator, []string{"PRIMARY KEY", "PRIMARY KEY", "UNIQUE"}), key)
	}
	for range w.r.IntN(9) {
		do("CREATE INDEX ON %s %s", pick(&w.Generator, []string{t.name, t.name, t.name, pick(&w.Generator, leaves)}), pick(&w.Generator, indexes))
	}
	columnar := w.chance(35) || rows > 50_000 && w.chance(50)
	for _, leaf := range leaves {
		if columnar && w.chance(85) {
			t.made = append(t.made, ours("ALTER TABLE "+leaf+" SET (datapunk.columnar = on)"))
		}
		if t.leaves = append(t.leaves, leaf); w.chance(25) {
			t.made = append(t.made, w.compress(leaf, "on"))
		}
		if w.chance(10) {
			t.made = append(t.made, ours("CREATE INDEX ON "+leaf+" USING bitmap ("+pick(&w.Generator, []string{"a", "c", "f"})+")"))
		}
	}
	do("VACUUM ANALYZE %s", strings.Join(slices.Compact(append([]string{t.name}, leaves...)), ", "))
	if w.chance(50) { // segments and statistics are behind the rows
		do("UPDATE %s SET b = b + 1, t = upper(t) WHERE id %% 37 = 5; DELETE FROM %[1]s WHERE id %% 41 = 3", t.name)
		do("INSERT INTO %s %s", t.name, w.rows(rows+1, rows+rows/50))
	}
	return t
}

// rows writes a query for the rows with some ids. Their values are the same on every server: d rises with id, c is skewed, others are
// scattered, and some are null.
func (w *Ways) rows(from, to int) string {
	scattered := func(values int) string {
		return fmt.Sprintf("(i * i * %d + i * %d) %% 1000003 %% %d", 1+w.r.IntN(1000), 1+w.r.IntN(100_000), values)
	}
	nullable := func(value string) string {
		return fmt.Sprintf("CASE WHEN %s > 0 THEN %s END", scattered(pick(&w.Generator, []int{3, 10, 100, 1_000_000})), value)
	}
	values := []string{"i", nullable(scattered(8)), nullable(scattered(pick(&w.Generator, []int{w.most, max(to, 1), 300, 50}))),
		"7 / (1 + " + scattered(10) + ")", nullable("'k' || " + scattered(300)), nullable("'k' || " + scattered(30)),
		fmt.Sprintf("date '%s' + (i * 99 / %d)::int", day(0), max(to, 1)), nullable(scattered(2000) + " / 4.0"), nullable(scattered(5) + " = 0"),
		nullable("ARRAY[" + scattered(8) + ", " + scattered(50) + "]")}
	return fmt.Sprintf("SELECT %s FROM generate_series(%d::bigint, %d) AS i", strings.Join(values, ", "), from, to)
}

// Schema writes the statements that make the tables and fill them.
func (w *Ways) Schema() (out []string) {
	out = slices.Clone(operatorClasses)
	for _, t := range w.kept {
		out = append(out, t.made...)
	}
	return out
}
