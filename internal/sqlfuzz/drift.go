package sqlfuzz

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"datapunk/internal/sliceutil"
)

// Drift generates a table whose value distributions change along its key, so that column segments and their zone maps differ in
// scale, encoding and nulls. It also generates queries that pruning, top-N and cached results could get wrong, and the settings
// and schema changes to put between them.
type Drift struct {
	rng   *rand.Rand
	rows  int
	added int // columns added so far
}

// NewDrift returns the generator of a seed, for a table named drift of the given size.
func NewDrift(seed uint64, rows int) *Drift {
	return &Drift{rng: rand.New(rand.NewPCG(seed, 0xd21f7)), rows: rows}
}

// driftColumn has the distributions of a column, as expressions of the row number g, and constants to compare it with.
type driftColumn struct {
	name, typ         string
	shapes, constants []string
}

var driftColumns = []driftColumn{
	{"n", "numeric", []string{"g", "g * 0.01", "-g * 0.001", "g % 7", "g * 1e12", "g * 0.5", "(g % 100) * 0.000001", "g * 1e20", "CASE g % 5000 WHEN 0 THEN 'NaN' ELSE g * 0.1 END"},
		[]string{"0", "3", "700.005", "-70", "65536", "1e17", "'NaN'"}},
	{"i", "int8", []string{"g", "-g", "g % 3", "g * 7919 % 10007", "9223372036854775807 - g", "g - 9223372036854775807", "42"},
		[]string{"0", "2", "42", "70000", "-70000", "2.5", "9223372036854775000"}},
	{"f", "float8", []string{"g", "g * 0.25", "-g", "g % 4", "CASE g % 3000 WHEN 0 THEN 'NaN' WHEN 1 THEN '-Infinity' ELSE g::float8 END"},
		[]string{"0", "2", "20000.25", "'NaN'", "'-Infinity'"}},
	{"d", "date", []string{"date '2020-01-01' + (g / 500)::int", "date '2020-06-01' - (g / 100)::int", "CASE g % 4000 WHEN 0 THEN 'infinity' ELSE date '2020-03-01' END"},
		[]string{"date '2020-03-01'", "timestamp '2020-03-01 12:00'", "timestamptz '2020-03-01 00:00+00'", "date 'infinity'"}},
	{"at", "timestamptz", []string{"timestamptz '2020-01-01 00:00+00' + g * interval '1 min'", "timestamptz '2020-03-01 00:00+00' + g % 5 * interval '7 h'", "timestamptz '-infinity'"},
		[]string{"date '2020-03-01'", "timestamp '2020-02-10 08:00'", "'2020-03-01 07:00'"}},
	{"s", "text", []string{"chr(97 + (g % 3)::int)", "chr(99 + (g % 2)::int)", "'k' || g", "'a'", "'k' || g / 1000"},
		[]string{"'a'", "'c'", "'k70'", "'k70000'", "current_setting('drift.pick')"}},
	{"day", "text", []string{"'0' || 1 + g % 3 || '/04/2020'", "'2020-03-01 0' || g % 4 || ':00'"}, []string{"'02/04/2020'"}},
}

// driftStable are expressions over dictionary-encoded columns whose values depend on settings.
var driftStable = []string{"current_setting('drift.' || s, true)", "day::date", "day::timestamptz", "to_timestamp(left(day, 2), 'YY')",
	"at::date", "to_char(at, 'HH24')", "d::text", "concat(left(s, 1), date '2020-01-02')", "quote_ident(left(s, 1))", "to_tsvector(left(s, 1))::text"}

func (d *Drift) pick(list ...string) string { return list[d.rng.IntN(len(list))] }

func (d *Drift) column() driftColumn { return driftColumns[d.rng.IntN(len(driftColumns))] }

func (d *Drift) shape(c driftColumn) string {
	switch shape := d.pick(c.shapes...); d.rng.IntN(12) {
	case 0:
		return "NULL::" + c.typ
	case 1:
		return "CASE WHEN g % 11 > 0 THEN " + shape + " END"
	default:
		return shape
	}
}

// Schema returns the statements that create and fill the table. Most changes of distribution are at multiples of segmentRows.
func (d *Drift) Schema(segmentRows int) []string {
	create := "CREATE TABLE drift (id int PRIMARY KEY"
	for _, c := range driftColumns {
		create += ", " + c.name + " " + c.typ
	}
	list := []string{create + ")"}
	for from := 1; from <= d.rows; {
		to := ((from-1)/segmentRows + 1) * segmentRows
		if d.rng.IntN(4) == 0 {
			to = from + d.rng.IntN(to-from+1)
		}
		values := sliceutil.Map(driftColumns, d.shape)
		list = append(list, fmt.Sprintf("INSERT INTO drift SELECT g, %s FROM generate_series(%d::int8, %d) g", strings.Join(values, ", "), from, min(to, d.rows)))
		from = to + 1
	}
	return list
}

// Settings returns statements that change what stable expressions return. Mostly they leave cached plans valid.
func (d *Drift) Settings() string {
	custom := fmt.Sprintf("SET drift.a = %s; SET drift.c = %s; SET drift.pick = %s", d.pick("x", "y"), d.pick("x", "y"), d.pick("a", "b", "c"))
	return custom + d.pick("", "", "", "; SET TimeZone = "+d.pick("'UTC'", "'Asia/Tokyo'", "'America/New_York'"),
		"; SET DateStyle = "+d.pick("'ISO, DMY'", "'ISO, MDY'", "'German, DMY'"), "; SET default_text_search_config = "+d.pick("simple", "english"))
}

func (d *Drift) condition() string {
	c := d.column()
	switch d.rng.IntN(8) {
	case 0:
		return c.name + d.pick(" IS NULL", " IS NOT NULL")
	case 1:
		return fmt.Sprintf("%s BETWEEN %s AND %s", c.name, d.pick(c.constants...), d.pick(c.constants...))
	case 2:
		return fmt.Sprintf("%s IN (%s, %s)", c.name, d.pick(c.constants...), d.pick(c.constants...))
	case 3:
		return "current_setting('drift.' || s, true) = 'x'"
	}
	return c.name + d.pick(" = ", " < ", " <= ", " > ", " >= ", " <> ") + d.pick(c.constants...)
}

// Query returns a query whose rows and their order are determined.
func (d *Drift) Query() string {
	c, where := d.column().name, d.pick("true", d.condition(), d.condition(), d.condition()+d.pick(" AND ", " OR ")+d.condition())
	switch d.rng.IntN(8) {
	case 0:
		return fmt.Sprintf("SELECT count(*), sum(id), sum(n), sum(i) FROM drift WHERE %s", where)
	case 1:
		return fmt.Sprintf("SELECT trim_scale(min(n)), trim_scale(max(n)), min(i), max(d), min(at) FROM drift WHERE %s", where)
	case 2:
		return fmt.Sprintf("SELECT %s, count(*) FROM drift WHERE %s GROUP BY 1 ORDER BY 1 LIMIT 20", d.pick(driftStable...), where)
	case 3:
		return fmt.Sprintf("SELECT min(id), count(*) FROM drift WHERE %s GROUP BY %s ORDER BY 2 DESC, 1 LIMIT 5", where, c)
	case 4:
		return fmt.Sprintf("SELECT count(*), sum(id) FROM drift WHERE %s AND %s IN (SELECT %[2]s FROM drift WHERE id %% 30011 = %d)", where, c, d.rng.IntN(9))
	}
	return fmt.Sprintf("SELECT id, %s FROM drift WHERE %s ORDER BY %[1]s %[3]s %s, id LIMIT %s OFFSET %s",
		d.pick("n", c), where, d.pick("", "DESC"), d.pick("", "NULLS FIRST", "NULLS LAST"), d.pick("1", "3", "40"), d.pick("0", "0", "3000"))
}

// Change returns a statement that changes rows or the schema, and with that the answers.
func (d *Drift) Change() string {
	c, from := d.column(), d.rng.IntN(d.rows)
	switch d.rng.IntN(6) {
	case 0:
		return fmt.Sprintf("DELETE FROM drift WHERE id BETWEEN %d AND %d", from, from+d.rng.IntN(3000))
	case 1:
		return "DELETE FROM drift WHERE id IN (SELECT id FROM drift ORDER BY n DESC NULLS LAST, id LIMIT 2500)"
	case 2:
		return fmt.Sprintf("ALTER TABLE drift DROP %s, ADD %[1]s %s DEFAULT %s", c.name, c.typ, c.constants[0])
	case 3:
		return "ALTER TABLE drift ALTER n TYPE " + d.pick("numeric", "numeric(40, 1)")
	}
	return fmt.Sprintf("UPDATE drift SET %s = %s FROM generate_series(%d::int8, %d) g WHERE id = g", c.name, d.shape(c), from, from+d.rng.IntN(3000))
}

// Maintenance returns a statement that changes no answer, for another session to run during the queries.
func (d *Drift) Maintenance() string {
	d.added++
	return d.pick("VACUUM drift", "ANALYZE drift", "CREATE INDEX ON drift USING bitmap ("+d.pick("s", "day", "d")+")",
		fmt.Sprintf("ALTER TABLE drift ADD extra%d int; UPDATE drift SET extra%[1]d = 1 WHERE id %% 9001 = 0", d.added),
		fmt.Sprintf("ALTER TABLE drift DROP IF EXISTS extra%d", d.added-1))
}
