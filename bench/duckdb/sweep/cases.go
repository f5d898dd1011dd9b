package main

import (
	"context"
	"database/sql"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// sweepCase is a query to time. Its later variants have smaller arguments, in case those of the first are out of range.
type sweepCase struct {
	variants []variant
	common   bool
	further  bool // an earlier case has the same expression
}

type variant struct {
	label            string
	query, duckQuery string // they read " t ", and return one row
	exact            bool   // the answer depends neither on the order of rows nor on rounding
}

var (
	//go:embed calls.txt
	callsFile string
	//go:embed queries.sql
	queriesFile string
	//go:embed common.txt
	commonFile string
	//go:embed exact.txt
	exactFile string
)

// constants has a value of each type that schema.sql has.
var constants = map[string]string{
	"bool": "true", "int2": "3::int2", "int4": "3", "int8": "3::int8", "float4": "2.5::float4", "float8": "2.5::float8", "numeric": "2.5",
	"text": "'e'", "date": "date '2020-02-03'", "time": "time '12:30'", "timestamp": "timestamp '2020-02-03 04:05'",
	"timestamptz": "timestamptz '2020-02-03 04:05+00'", "interval": "interval '1 month 2 days'",
	"uuid": "'80000000-0000-0000-0000-000000000000'::uuid", "jsonb": `'{"a": 1}'::jsonb`,
}

// generator collects the cases.
type generator struct {
	ctx     context.Context
	db      *sql.DB
	columns []string        // of t
	written map[string]bool // the names in calls.txt
	cases   []sweepCase
}

// generate makes the cases from the catalog of a database that has the table t.
func generate(ctx context.Context, db *sql.DB) ([]sweepCase, error) {
	g := &generator{ctx: ctx, db: db, written: map[string]bool{}}
	columns, err := g.list("SELECT attname FROM pg_attribute WHERE attrelid = 't'::regclass")
	if err != nil {
		return nil, err
	}
	g.columns = slices.Concat(columns...)
	for _, add := range []func() error{g.addWritten, g.addFunctions, g.addOperators, g.addCasts, g.addAggregates} {
		if err := add(); err != nil {
			return nil, err
		}
	}
	g.addWindows()
	for _, paragraph := range strings.Split(queriesFile, "\n\n-- ")[1:] {
		name, query, _ := strings.Cut(paragraph, "\n")
		query = strings.ReplaceAll(strings.TrimSpace(query), " t)", " t )") + " "
		g.cases = append(g.cases, sweepCase{variants: []variant{{"query: " + name, query, query, !strings.Contains(query, "float")}}, common: true})
	}
	return g.cases, nil
}

// list returns the rows of a query of one column, each split into words.
func (g *generator) list(query string) (list [][]string, err error) {
	rows, err := g.db.QueryContext(g.ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var line string
		if err := rows.Scan(&line); err != nil {
			return nil, err
		}
		list = append(list, strings.Fields(line))
	}
	return list, rows.Err()
}

// signatures is list for rows of a name and argument types. It keeps those whose types all have columns.
func (g *generator) signatures(query string) ([][]string, error) {
	list, err := g.list(query)
	return slices.DeleteFunc(list, func(s []string) bool {
		return g.written[s[0]] || slices.ContainsFunc(s[1:], func(t string) bool { return constants[t] == "" })
	}), err
}

const argumentTypes = `(SELECT string_agg(typname, ' ' ORDER BY n) FROM unnest(proargtypes::oid[]) WITH ORDINALITY a (type, n) JOIN pg_type ON oid = type)`

func isCommon(name string) bool {
	_, names, _ := strings.Cut(commonFile, "\n")
	return slices.Contains(strings.Fields(names), name)
}

// hasExactDigits reports whether exact.txt lists a case.
func hasExactDigits(label string) bool {
	for line := range strings.Lines(exactFile) {
		if !strings.HasPrefix(line, "#") && regexp.MustCompile(strings.TrimSpace(line)).MatchString(label) {
			return true
		}
	}
	return false
}

func (g *generator) addWritten() error {
	for line := range strings.Lines(callsFile) {
		head, calls, found := strings.Cut(strings.TrimSpace(line), ": ")
		if !found || strings.HasPrefix(line, "#") {
			continue
		}
		words := strings.Fields(head)
		g.written[words[0]] = true
		for call := range strings.SplitSeq(calls, "; ") {
			for _, typ := range words[1:] {
				g.addExpression(words[0], typ, call)
			}
		}
	}
	return nil
}

// addFunctions leaves out the functions behind operators, casts, aggregates and indexes, and those that read the catalog.
func (g *generator) addFunctions() error {
	list, err := g.signatures(`SELECT proname || ' ' || ` + argumentTypes + ` FROM pg_proc p
		WHERE pronamespace = 'pg_catalog'::regnamespace AND prokind = 'f' AND provolatile <> 'v' AND NOT proretset AND pronargs > 0
			AND proname !~ '^(pg_|has_|to_reg|current_|row_security|.*(send|out|_larger|_smaller|_cmp.*|_to_xml.*|inc|dec)$|bt.*cmp|in_range|.*hash)'
			AND NOT EXISTS (SELECT FROM pg_operator WHERE oprcode = p.oid AND oid < 16384 AND proname !~ '^(starts_with)$')
			AND NOT EXISTS (SELECT FROM pg_cast WHERE castfunc = p.oid)
			AND NOT EXISTS (SELECT FROM pg_aggregate WHERE p.oid IN (aggtransfn, aggfinalfn))
		ORDER BY 1`)
	for _, s := range list {
		args := []string{"#"}
		for _, typ := range s[2:] {
			args = append(args, constants[typ])
		}
		name := s[0]
		if name == "position" || name == "overlaps" { // keywords
			name = `"` + name + `"`
		}
		g.addExpression(s[0], s[1], name+"("+strings.Join(args, ", ")+")")
	}
	return err
}

func (g *generator) addOperators() error {
	list, err := g.signatures(`SELECT concat_ws(' ', oprname, l.typname, r.typname) FROM pg_operator
		LEFT JOIN pg_type l ON l.oid = oprleft JOIN pg_type r ON r.oid = oprright WHERE oprname NOT IN ('<=', '>', '>=') ORDER BY 1`) // these share the code of <
	for _, s := range list {
		if len(s) == 2 {
			g.addExpression(s[0], s[1], s[0]+" #")
			continue
		}
		g.addExpression(s[0], s[1], "# "+s[0]+" "+constants[s[2]])
		other := s[2] + "_o"
		if s[0] == "^" { // otherwise its results have hundreds of digits
			other = s[2] + "_s"
		}
		g.addExpression(s[0], s[1], "# "+s[0]+" "+other)
	}
	return err
}

func (g *generator) addCasts() error {
	list, err := g.signatures(`SELECT concat_ws(' ', 'cast', s.typname, t.typname) FROM pg_cast
		JOIN pg_type s ON s.oid = castsource JOIN pg_type t ON t.oid = casttarget WHERE s.oid <> t.oid ORDER BY 1`)
	for _, s := range list {
		g.addExpression("CAST", s[1], "#::"+s[2])
	}
	return err
}

// addExpression adds an expression over each column of a type. It stands under each consumer for the flat column, and under min
// for the other encodings. A text after " => " is DuckDB's spelling.
func (g *generator) addExpression(name, typ, expression string) {
	ours, duck, found := strings.Cut(expression, " => ")
	if !found {
		duck = ours
	}
	var resultType string // an error leaves it empty, and shows when the case runs
	_ = g.db.QueryRowContext(g.ctx, "SELECT typname FROM pg_type WHERE oid = pg_typeof((SELECT "+withColumn(ours, typ+"_f")+" FROM t LIMIT 0))").Scan(&resultType)
	for i, c := range consumersOf(resultType) {
		for _, encoding := range []string{"_f", "_d", "_r"} {
			if encoding == "_f" || i == 0 && slices.Contains(g.columns, typ+encoding) {
				g.add(name, c, ours, duck, typ, encoding, !strings.HasPrefix(resultType, "float") && name != "gin_compare_jsonb") // only its sign counts
				g.cases[len(g.cases)-1].further = i > 0 || encoding != "_f"
			}
		}
	}
}

// withColumn replaces the # that stands for a column, but not the operators of that name.
func withColumn(expression, column string) string {
	if rest, found := strings.CutPrefix(expression, "# #"); found {
		return column + " #" + rest
	}
	return strings.ReplaceAll(expression, "#", column)
}

// consumer is a query with %s for an expression.
type consumer struct{ name, query string }

func consumersOf(typ string) []consumer {
	filter := consumer{"filter", "SELECT count(*) FROM t WHERE (%s) > " + constants[typ]}
	least := consumer{"min", "SELECT min(%s) FROM t "}
	group := consumer{"group", "SELECT count(*) FROM (SELECT %s FROM t GROUP BY 1) g"}
	switch typ {
	case "bool":
		return []consumer{{"filter", "SELECT count(*) FROM t WHERE %s"}, group}
	case "int2", "int4", "int8", "float4", "float8", "numeric":
		return []consumer{least, {"sum", "SELECT sum(%s) FROM t "}, filter, group}
	case "text", "date", "time", "timestamp", "timestamptz", "interval":
		return []consumer{least, filter, group}
	}
	return []consumer{{"count", "SELECT count(%s) FROM t "}}
}

func (g *generator) add(name string, c consumer, ours, duck, typ, encoding string, exact bool) {
	added := sweepCase{common: isCommon(name)}
	for _, column := range []string{typ + encoding, typ + "_s"} {
		if len(added.variants) == 0 || encoding == "_f" && slices.Contains(g.columns, column) {
			expression := withColumn(ours, column)
			added.variants = append(added.variants,
				variant{c.name + ": " + expression, fmt.Sprintf(c.query, expression), fmt.Sprintf(c.query, withColumn(duck, column)), exact})
		}
	}
	g.cases = append(g.cases, added)
}

func (g *generator) addAggregates() error {
	list, err := g.signatures(`SELECT proname || ' ' || ` + argumentTypes + ` FROM pg_proc JOIN pg_aggregate ON aggfnoid = oid
		WHERE pronamespace = 'pg_catalog'::regnamespace AND aggkind = 'n' AND pronargs > 0 AND proname <> 'string_agg' ORDER BY 1`)
	add := func(name, typ, call string) {
		for _, c := range []consumer{
			{"aggregate", "SELECT count(a) FROM (SELECT %s a FROM t ) g"},
			{"few groups", "SELECT count(a) FROM (SELECT %s a FROM t GROUP BY few) g"},
			{"many groups", "SELECT count(a) FROM (SELECT %s a FROM t GROUP BY many) g"},
		} {
			g.add(name, c, call, call, typ, "_f", name != "corr" && !strings.HasPrefix(name, "regr_")) // PostgreSQL's rounding decides on nulls
		}
	}
	for _, s := range list {
		if len(s) == 2 {
			add(s[0], s[1], s[0]+"(#)")
		} else {
			add(s[0], s[1], s[0]+"(#, "+s[2]+"_o)")
		}
	}
	add("string_agg", "text", "string_agg(#, ',')")
	add("string_agg", "text", "string_agg(#, ',' ORDER BY id)")
	for _, typ := range []string{"int4", "int8", "float8", "numeric", "text", "date", "timestamp", "uuid"} { // the polymorphic ones
		for _, call := range []string{"count(#)", "count(DISTINCT #)", "any_value(#)", "array_agg(#)", "jsonb_agg(#)", "mode() WITHIN GROUP (ORDER BY #)",
			"percentile_disc(0.5) WITHIN GROUP (ORDER BY #)"} {
			add(call[:strings.Index(call, "(")], typ, call)
		}
	}
	add("percentile_cont", "float8", "percentile_cont(0.5) WITHIN GROUP (ORDER BY #)")
	add("sum", "numeric", "sum(DISTINCT #)")
	return err
}

func (g *generator) addWindows() {
	add := func(typ, call string, windows ...string) {
		for _, window := range windows {
			over := call + " OVER (" + window + ")"
			g.add(call[:strings.Index(call, "(")], consumer{"window", "SELECT min(w) FROM (SELECT %s w FROM t ) w"}, over, over, typ, "_f", strings.Contains(window, "ORDER") && typ != "float8")
		}
	}
	orders := []string{"", "ORDER BY id", "ORDER BY timestamp_o, id", "PARTITION BY few ORDER BY id", "PARTITION BY many ORDER BY id"}
	for _, call := range []string{"row_number()", "rank()", "dense_rank()", "percent_rank()", "cume_dist()", "ntile(10)", "count(*)"} {
		add("int4", call, orders...)
	}
	frames := append(orders, "PARTITION BY few", "ORDER BY id ROWS 10 PRECEDING", "PARTITION BY few ORDER BY id ROWS BETWEEN 100 PRECEDING AND 100 FOLLOWING",
		"ORDER BY id RANGE 10 PRECEDING")
	for _, typ := range []string{"int4", "numeric", "text"} {
		add(typ, "lag(#)", orders...)
		add(typ, "lead(#, 2)", orders...)
		for _, call := range []string{"first_value(#)", "last_value(#)", "nth_value(#, 2)", "min(#)"} {
			add(typ, call, frames...)
		}
	}
	for _, typ := range []string{"int4", "float8", "numeric"} {
		for _, call := range []string{"sum(#)", "avg(#)", "stddev(#)"} {
			add(typ, call, frames...)
		}
	}
}
