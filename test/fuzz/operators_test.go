package fuzz

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/server/servertest"
)

var operatorCount = flag.Int("operators", 0, "how many questions TestOperatorFuzz asks about each group of types")

// TestOperatorFuzz holds every operator to one meaning. An operator in a select list is simply called. In a condition it may be answered
// by an index, the bounds of partitions, a segment, a hash table or an order, and each of these has to find the same rows.
func TestOperatorFuzz(t *testing.T) {
	if *operatorCount == 0 {
		t.Skip("make sqlfuzz asks for it")
	}
	text, err := os.ReadFile("testdata/kindred.txt")
	if err != nil {
		t.Fatal(err)
	}
	w := &operatorWays{t: t, conn: servertest.ConnectRaw(t, servertest.Start(t)), r: rand.New(rand.NewPCG(*servertest.Seed, 0))}
	w.must(`SET timezone = 'America/New_York'; SET client_min_messages = error; SET enable_seqscan = off; SET synchronous_commit = off;
		CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE EXTENSION ltree; CREATE EXTENSION cube; CREATE EXTENSION seg;
		CREATE EXTENSION pg_trgm; CREATE EXTENSION btree_gin; CREATE EXTENSION btree_gist;
		CREATE TYPE mood AS ENUM ('sad', 'happy');
		CREATE TYPE pair AS (n numeric, t text); CREATE DOMAIN positive AS int CHECK (VALUE > 0);
		CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level1', deterministic = false)`)
	w.must("ALTER TYPE mood ADD VALUE 'ok' BEFORE 'happy'")
	w.operators = w.must(`SELECT DISTINCT oprname FROM pg_operator WHERE oprresult = 'bool'::regtype AND oprkind = 'b' ORDER BY 1`)
	w.classes = w.must(`SELECT amname || ' (x ' || opcname || ')' FROM pg_opclass c JOIN pg_am a ON a.oid = opcmethod ORDER BY 1`)
	for group := range strings.SplitSeq(string(text), "\n\n") {
		lines := slices.DeleteFunc(strings.Split(strings.TrimSpace(group), "\n"), func(l string) bool { return l[0] == '#' })
		name, _, _ := strings.Cut(lines[0], "|")
		t.Run(name, func(t *testing.T) {
			w.t = t
			w.group(lines)
		})
	}
	t.Logf("statements: %d", w.asked)
}

type operatorWays struct {
	t                  *testing.T
	conn               *pgconn.PgConn
	r                  *rand.Rand
	operators, classes []string
	questions          []question
	tables, asked      int
}

// group tries all operators between some types.
func (w *operatorWays) group(lines []string) {
	w.must("CREATE SCHEMA kindred; SET search_path = kindred, public")
	defer w.must("DROP SCHEMA kindred CASCADE")
	var kinds []*valued
	before := w.asked
	w.questions = nil
	for _, line := range lines {
		fields := strings.Split(line, "|")
		kinds = append(kinds, w.make(fields[0], fields[1:]))
	}
	for _, left := range kinds {
		for _, right := range kinds {
			for _, op := range w.operators {
				w.operator(left, op, right)
			}
		}
	}
	w.r.Shuffle(len(w.questions), func(i, k int) { w.questions[i], w.questions[k] = w.questions[k], w.questions[i] })
	w.questions = w.questions[:min(len(w.questions), *operatorCount)]
	for _, v := range kinds {
		w.ordered(v, "x")
		for _, other := range kinds {
			w.ordered(v, "(x::"+other.name+")")
		}
	}
	for _, q := range w.questions {
		w.ask(q)
	}
	if w.asked == before {
		w.t.Error("nothing was asked")
	}
}

// valued is a type with the tables that have its values: each twice, and a null.
type valued struct {
	name   string
	values []string // as constants
	plain  string
	kept   map[string]string // the other tables, by how they keep the values
}

// try gives the first column of a statement's rows.
func (w *operatorWays) try(sql string) (rows []string, err error) {
	results, err := w.conn.Exec(context.Background(), sql).ReadAll()
	for _, r := range results {
		for _, row := range r.Rows {
			rows = append(rows, string(row[0]))
		}
	}
	return rows, err
}

func (w *operatorWays) must(sql string) []string {
	rows, err := w.try(sql)
	if err != nil {
		w.t.Fatalf("%s: %v", sql, err)
	}
	return rows
}

// make makes the tables of a type, in every way that the type allows.
func (w *operatorWays) make(name string, values []string) *valued {
	v := &valued{name: name, kept: map[string]string{}}
	plainType, _, _ := strings.Cut(name, " COLLATE ")
	for _, text := range values {
		v.values = append(v.values, "'"+text+"'::"+plainType)
	}
	fill := "INSERT INTO @ SELECT row_number() OVER (), x FROM (VALUES (" + strings.Join(slices.Concat(v.values, v.values), "), (") + "), (NULL)) v (x)"
	create := "CREATE TABLE @ (id int, x " + name + ")"
	keep := func(how string, steps ...string) {
		table := fmt.Sprint("t", w.tables)
		if _, err := w.try(strings.ReplaceAll(strings.Join(steps, ";"), " @", " "+table)); err == nil {
			w.must("VACUUM ANALYZE " + table)
			w.tables, v.kept[how] = w.tables+1, table
		} else if how == "plain" {
			w.t.Fatalf("%s: %v", name, err)
		}
	}
	keep("plain", create, fill)
	v.plain = v.kept["plain"]
	keys := []string{"btree (x DESC)", "btree (x, id)", "bitmap (x)", `btree (x COLLATE "C")`, `btree (x COLLATE "en-x-icu")`}
	for _, class := range w.classes {
		if _, err := w.try("BEGIN; CREATE INDEX ON " + v.plain + " USING " + class); err == nil {
			keys = append(keys, class)
		}
		w.must("ROLLBACK")
	}
	for _, key := range keys {
		keep(key, create, fill, "CREATE INDEX ON @ USING "+key)
	}
	keep("segments", create+" USING columnar", fill)
	part := func(n int, bound string) string { return fmt.Sprintf("CREATE TABLE @_%d PARTITION OF @ %s", n, bound) }
	first, middle := v.values[0], v.values[len(v.values)/2]
	for _, key := range []string{"x", `x COLLATE "C"`, `x COLLATE "en-x-icu"`, "x text_pattern_ops"} {
		by := func(how string) string { return create + " PARTITION BY " + how + " (" + key + ")" }
		keep("list of "+key, by("LIST"), part(0, "FOR VALUES IN ("+first+", NULL)"), part(1, "FOR VALUES IN ("+middle+")"), part(2, "DEFAULT"), fill)
		keep("ranges of "+key, by("RANGE"), part(0, "FOR VALUES FROM (MINVALUE) TO ("+middle+")"), part(1, "FOR VALUES FROM ("+middle+") TO (MAXVALUE)"), part(2, "DEFAULT"), fill)
		keep("hash of "+key, by("HASH"), part(0, "FOR VALUES WITH (MODULUS 2, REMAINDER 0)"), part(1, "FOR VALUES WITH (MODULUS 2, REMAINDER 1)"), fill)
	}
	keep("checks", create, "CREATE TABLE @_0 (CHECK (x < "+middle+")) INHERITS ( @)", "CREATE TABLE @_1 (CHECK (x = "+middle+")) INHERITS ( @)",
		"INSERT INTO @_0 SELECT * FROM "+v.plain+" WHERE (x < "+middle+") IS TRUE", "INSERT INTO @_1 SELECT * FROM "+v.plain+" WHERE (x = "+middle+") IS TRUE",
		"INSERT INTO @ SELECT * FROM "+v.plain+" WHERE id NOT IN (SELECT id FROM @)")
	keep("partial", create, fill, "CREATE INDEX ON @ (id) WHERE x > "+middle, "CREATE INDEX ON @ (id) WHERE x <> "+first)
	return v
}

// question is a statement about any of a type's tables, which stands there as @.
type question struct {
	of       *valued
	sql      string
	right    string   // the statement that gives the right answer
	settings []string // each names some ways that may be switched off
}

func (w *operatorWays) same(v *valued, sql, right string, settings ...string) {
	w.questions = append(w.questions, question{v, sql, right, settings})
}

// ask asks one of a few of the tables.
func (w *operatorWays) ask(q question) {
	want, err := w.try(q.right)
	if err != nil { // some value does not do for the operator, or the type has no order
		return
	}
	ways := slices.Sorted(maps.Keys(q.of.kept))
	for _, i := range w.r.Perm(len(ways))[:min(len(ways), 8)] {
		w.asked++
		sql := strings.ReplaceAll(q.sql, "FROM @", "FROM "+q.of.kept[ways[i]])
		for name := range strings.FieldsSeq(q.settings[w.r.IntN(len(q.settings))]) {
			sql = "SET LOCAL enable_" + name + " = off; " + sql
		}
		if got, err := w.try(sql); err != nil || !slices.Equal(got, want) {
			w.t.Errorf("%s, %s: %s: %v %v, want %v", q.of.name, ways[i], sql, got, err, want)
		}
	}
}

// operator adds the questions about one between two types, if there is such a one.
func (w *operatorWays) operator(left *valued, op string, right *valued) {
	op = " " + op + " "
	if _, err := w.try("SELECT a.x" + op + "b.x AND true FROM " + left.plain + " a, " + right.plain + " b LIMIT 0"); err != nil {
		return
	}
	// called computes a condition in the select list of a subquery, which stays one.
	called := func(columns, condition, from string) string {
		return "SELECT k FROM (SELECT " + columns + " AS k, " + condition + " AS met FROM " + from + " OFFSET 0) s WHERE met ORDER BY 1"
	}
	where := func(v *valued, condition string) {
		w.same(v, "SELECT id FROM @ a WHERE "+condition+" ORDER BY id + 0", called("id", condition, v.plain+" a"), "")
	}
	for i, value := range right.values {
		other := right.values[(i+1)%len(right.values)]
		where(left, "x"+op+value)
		where(left, "NOT (x"+op+value+")")
		where(left, "(x::"+right.name+")"+op+value)
		where(left, "x"+op+value+" AND x"+op+other)
		where(left, "x"+op+value+" OR x"+op+other)
		where(left, "x"+op+"ANY (ARRAY["+value+", "+other+"])")
		where(left, "x"+op+"ALL (ARRAY["+value+", "+other+"])")
	}
	for _, value := range left.values {
		where(right, value+op+"x")
	}
	pairs := called("a.id * 100 + b.id", "a.x"+op+"b.x", left.plain+" a, "+right.plain+" b")
	methods := []string{"hashjoin mergejoin", "hashjoin nestloop", "mergejoin nestloop"}
	w.same(left, "SELECT a.id * 100 + b.id FROM @ a JOIN "+right.plain+" b ON a.x"+op+"b.x ORDER BY 1", pairs, methods...)
	w.same(right, "SELECT a.id * 100 + b.id FROM @ b JOIN "+left.plain+" a ON a.x"+op+"b.x ORDER BY 1", pairs, methods...)
	for _, test := range [][2]string{{"ANY", "bool_or"}, {"ALL", "bool_and"}} {
		some := " FROM " + right.plain + " b WHERE b.id <= 2"
		want := called("id", "(SELECT "+test[1]+"((a.x"+op+"b.x) IS TRUE)"+some+")", left.plain+" a")
		w.same(left, "SELECT id FROM @ a WHERE x"+op+test[0]+" (SELECT x"+some+") ORDER BY id + 0", want, methods...)
		w.same(left, "SELECT id FROM @ a WHERE x"+op+test[0]+" (SELECT x"+some+") OR id < 0 ORDER BY id + 0", want, "")
	}
}

// ordered adds the questions about the order of a key, and which values it takes for the same.
func (w *operatorWays) ordered(v *valued, key string) {
	for _, sql := range []string{"SELECT id FROM @ ORDER BY KEY, id LIMIT 20", "SELECT id FROM @ ORDER BY KEY DESC, id DESC LIMIT 20",
		`SELECT id FROM @ ORDER BY KEY COLLATE "C", id LIMIT 20`, "SELECT id FROM @ ORDER BY KEY USING ~<~, id LIMIT 20",
		`SELECT id FROM @ WHERE x = ` + v.values[len(v.values)/3] + ` ORDER BY KEY, id DESC LIMIT 20`,
		"SELECT min(id) * 100 + count(*) FROM @ GROUP BY KEY ORDER BY 1", "SELECT count(*) FROM (SELECT DISTINCT KEY FROM @) s",
		"SELECT id FROM @ WHERE KEY = (SELECT max(KEY) FROM @) OR KEY = (SELECT min(KEY) FROM @) ORDER BY 1",
		"SELECT a.id * 100 + b.id FROM @ a, (SELECT id, KEY AS k FROM @) b WHERE k = KEY ORDER BY 1",
		"SELECT id * 100 + rank() OVER (ORDER BY KEY) FROM @ ORDER BY 1"} {
		sql = strings.ReplaceAll(sql, "KEY", key)
		w.same(v, sql, strings.ReplaceAll(sql, "FROM @", "FROM "+v.plain), "", "sort", "hashagg hashjoin")
	}
}
