package planner

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// routinesAndTypes is a schema whose objects reach a plan in many ways.
const routinesAndTypes = `CREATE SCHEMA early; SET check_function_bodies = off;
	CREATE TYPE mood AS ENUM ('a', 'b');
	CREATE TYPE pair AS (m mood, n int);
	CREATE FUNCTION leaf(bigint) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 1';
	CREATE FUNCTION inlined(i int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT leaf(i) + 10';
	CREATE FUNCTION folded(i int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN leaf(i) + 20; END';
	CREATE FUNCTION filler() RETURNS int IMMUTABLE RETURN 1;
	CREATE FUNCTION allowed(int) RETURNS bool IMMUTABLE RETURN true;
	CREATE FUNCTION step(int, int) RETURNS int IMMUTABLE RETURN $1 + $2;
	CREATE FUNCTION combine(int, int) RETURNS int IMMUTABLE RETURN $1 + $2;
	CREATE AGGREGATE total(int) (sfunc = step, stype = int);
	CREATE OPERATOR ### (function = combine, leftarg = int, rightarg = int);
	CREATE DOMAIN amount AS int CHECK (allowed(VALUE));
	CREATE DOMAIN price AS amount;
	CREATE DOMAIN code AS text DEFAULT 'x';
	CREATE TABLE item (id int, m mood, p pair, moods mood[]);
	INSERT INTO item VALUES (1, 'a', ('a', 1), '{a}'), (2, 'b', ('b', 2), '{b}');
	CREATE TABLE log (id int, filled int DEFAULT filler(), c code, note text);
	CREATE FUNCTION annotate() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.note = 0; RETURN NEW; END';
	CREATE TRIGGER annotate BEFORE INSERT ON log FOR EACH ROW EXECUTE FUNCTION annotate();
	CREATE VIEW shown AS SELECT filler() + id AS n FROM item;
	CREATE FUNCTION last_mood() RETURNS mood STABLE LANGUAGE plpgsql AS 'BEGIN RETURN enum_last(NULL::mood); END';
	CREATE FUNCTION first_pair() RETURNS pair STABLE LANGUAGE sql AS 'SELECT p FROM item WHERE id = 1';
	CREATE FUNCTION label(m mood) RETURNS text LANGUAGE plpgsql AS 'DECLARE r record; BEGIN SELECT m AS v INTO r; RETURN r.v::text || m; END'`

// TestPlansFollowRoutinesAndTypes checks that a plan is made again after a change of what it uses, and only then.
func TestPlansFollowRoutinesAndTypes(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run(routinesAndTypes)
	n.Run("CREATE TYPE other AS ENUM ('x'); CREATE TYPE other_pair AS (a other); CREATE FUNCTION of_pair(other_pair) RETURNS int RETURN 1")
	unrelated := []string{
		"CREATE OR REPLACE FUNCTION unrelated() RETURNS int RETURN 1",
		"CREATE FUNCTION pg_temp.leaf(int) RETURNS int RETURN 1; DROP FUNCTION pg_temp.leaf",
		"CREATE TYPE fresh AS ENUM ('x'); CREATE DOMAIN over AS fresh CHECK (unrelated() > 0); DROP TYPE fresh CASCADE",
		"ALTER TYPE other RENAME VALUE 'x' TO 'y'; ALTER TYPE other RENAME VALUE 'y' TO 'x'; ALTER TYPE other ADD VALUE IF NOT EXISTS 'z'",
		"ALTER TYPE other_pair ADD ATTRIBUTE b int; ALTER TYPE other_pair DROP ATTRIBUTE b",
	}
	app := n.As("postgres")
	app.Run("SET search_path = early, public")
	n.Run("PREPARE misses AS SELECT misses FROM datapunk.cache_stats WHERE cache = 'plan'")
	misses := func() int {
		count, err := strconv.Atoi(n.Run("EXECUTE misses"))
		nodetest.Must(t, err)
		return count
	}
	for _, c := range []struct{ name, query, before, change, after string }{
		{"nested inlining", "SELECT max(inlined(id)) FROM item", "11", "CREATE OR REPLACE FUNCTION leaf(bigint) RETURNS int IMMUTABLE RETURN 2", "12"},
		{"new overload", "SELECT max(leaf(id)) FROM item", "2", "CREATE FUNCTION leaf(int) RETURNS int IMMUTABLE RETURN 3", "3"},
		{"hidden routine", "SELECT max(leaf(id)) FROM item", "3", "CREATE FUNCTION early.leaf(int) RETURNS int IMMUTABLE RETURN 4", "4"},
		{"overload of a built-in", "SELECT max(sqrt(id * id)) FROM item", "2", "CREATE FUNCTION sqrt(int) RETURNS float8 RETURN 0", "0"},
		{"view", "SELECT max(n) FROM shown", "3", "CREATE OR REPLACE FUNCTION filler() RETURNS int IMMUTABLE RETURN 2", "4"},
		{"default", "INSERT INTO log (id) VALUES (1) RETURNING filled", "2", "CREATE OR REPLACE FUNCTION filler() RETURNS int IMMUTABLE RETURN 3", "3"},
		{"domain default", "INSERT INTO log (id) VALUES (1) RETURNING c", "x", "ALTER DOMAIN code SET DEFAULT 'y'", "y"},
		{"trigger", "INSERT INTO log (id) VALUES (1) RETURNING note", "0",
			"CREATE OR REPLACE FUNCTION annotate() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.note = 1; RETURN NEW; END'", "1"},
		{"operator", "SELECT max(id ### 5) FROM item", "7", "CREATE OR REPLACE FUNCTION combine(int, int) RETURNS int IMMUTABLE RETURN $1 * $2", "10"},
		{"label in a composite", "SELECT (p).m::text FROM item WHERE id = 1", "a", "ALTER TYPE mood RENAME VALUE 'a' TO 'c'", "c"},
		{"label of a result", "SELECT last_mood()::text", "b", "ALTER TYPE mood ADD VALUE 'd'", "d"},
		{"attribute of a result", "SELECT to_json(first_pair())::text", `{"m":"c","n":1}`, "ALTER TYPE pair RENAME ATTRIBUTE n TO k", `{"m":"c","k":1}`},
		{"hidden type", "SELECT max(id::text::code) FROM item", "2", "CREATE DOMAIN early.code AS varchar(1) CHECK (false)", "23514"},
		{"constraint of a base domain", "SELECT 7::price::int", "7", "ALTER DOMAIN amount ADD CHECK (VALUE < 7)", "23514"},
		{"function of a constraint", "SELECT 1::price::int", "1", "CREATE OR REPLACE FUNCTION allowed(int) RETURNS bool IMMUTABLE RETURN false", "23514"},
	} {
		app.Run("DEALLOCATE ALL; PREPARE p AS " + c.query)
		for _, change := range unrelated {
			app.Want("EXECUTE p", c.before)
			n.Run(change)
			before := misses()
			if app.Want("EXECUTE p", c.before); misses() > before+1 { // reading the counter takes one plan
				t.Errorf("%s: planned again after %s", c.name, change)
			}
		}
		if n.Run(c.change); rowsOrState(app, "EXECUTE p") != c.after {
			t.Errorf("%s: got %s, want %s", c.name, rowsOrState(app, "EXECUTE p"), c.after)
		}
	}

	// A routine that was run during planning, or whose result PL/pgSQL has cached, may have called any other.
	app.Run(`CREATE FUNCTION public.cached(i int) RETURNS text LANGUAGE plpgsql
		AS 'DECLARE a int[]; BEGIN a[1] = i + folded(1); RETURN a[1] + folded(1); END'; PREPARE folded AS SELECT folded(1), cached(0)`)
	app.Want("EXECUTE folded", "24|48")
	n.Run("DROP FUNCTION early.leaf")
	app.Want("EXECUTE folded", "23|46")
}

var stateInMessage = regexp.MustCompile(`SQLSTATE (\w{5})`)

// rowsOrState returns the rows of a statement, or the SQLSTATE of its error.
func rowsOrState(c *nodetest.Conn, sql string) string {
	rows, err := c.Try(sql)
	if err == nil {
		return rows
	} else if code := stateInMessage.FindStringSubmatch(err.Error()); code != nil {
		return code[1]
	}
	return err.Error()
}

// TestRandomChangesOfRoutinesAndTypes compares a session that keeps its plans with new sessions that keep none.
func TestRandomChangesOfRoutinesAndTypes(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run(routinesAndTypes)
	queries := []string{
		"SELECT max(leaf(id)) FROM item", "SELECT max(inlined(id)) FROM item", "SELECT folded(1)", "SELECT max(folded(id)) FROM item",
		"SELECT max(sqrt(id))::text FROM item", "SELECT max(n) FROM shown", "SELECT total(id) FROM item", "SELECT max(id ### 3) FROM item",
		"SELECT 3::price::text", "SELECT max(id::price)::text FROM item", "SELECT ('{3}'::amount[])::text", "SELECT '12'::code::text", "SELECT code('12')::text",
		"SELECT m::text FROM item WHERE id = 1", "SELECT moods::text FROM item WHERE id = 1", "SELECT to_json(p)::text FROM item WHERE id = 2",
		"SELECT count(*) FROM item WHERE m <= 'c'", "SELECT count(*) FROM item WHERE (p).m = 'a'", "SELECT enum_range(NULL::mood)::text",
		"SELECT last_mood()::text", "SELECT to_json(first_pair())::text", "SELECT label(last_mood())", "SELECT i.extra::text FROM item i WHERE id = 1",
		"SELECT 'leaf'::regproc::oid", "SELECT 'code'::regtype::oid", "INSERT INTO log (id) VALUES (1) RETURNING log::text",
	}
	// One of the alternatives in each pair of brackets is chosen. Many of the changes fail.
	changes := []string{
		"CREATE OR REPLACE FUNCTION [early|public].[leaf|sqrt|code]([int|bigint|numeric]) RETURNS int [IMMUTABLE|STABLE|VOLATILE] RETURN [1|2|3|4]",
		"CREATE OR REPLACE FUNCTION [early|public].leaf([int|bigint]) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN [5|6]; END'",
		"DROP FUNCTION [early|public].[leaf|sqrt|code]([int|numeric])",
		"ALTER FUNCTION [early|public].[leaf|sqrt|spare](int) [RENAME TO leaf|RENAME TO spare|SET SCHEMA early|SET SCHEMA public]",
		"CREATE OR REPLACE FUNCTION filler() RETURNS int IMMUTABLE RETURN [1|2|3]",
		"CREATE OR REPLACE FUNCTION allowed(int) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT [true|$1 < 3|leaf($1) < 3]'",
		"CREATE OR REPLACE FUNCTION [step|combine](int, int) RETURNS int IMMUTABLE STRICT RETURN $1 [+|*|-] $2",
		"CREATE OR REPLACE FUNCTION annotate() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.note = [1|2|leaf(1)|folded(1)]; RETURN NEW; END'",
		"CREATE OR REPLACE FUNCTION [early|public].extra(item) RETURNS int RETURN [1|2]", "DROP FUNCTION [early|public].extra",
		"ALTER TYPE mood ADD VALUE '[a|c|d|e|f]' [|BEFORE 'b']", "ALTER TYPE mood RENAME VALUE '[a|c|d]' TO '[a|c|d|g]'",
		"ALTER TYPE pair [RENAME ATTRIBUTE n TO k|RENAME ATTRIBUTE k TO n|ADD ATTRIBUTE z int|DROP ATTRIBUTE z]",
		"ALTER DOMAIN [amount|price] [ADD CONSTRAINT small CHECK (VALUE < 3)|DROP CONSTRAINT small]",
		"ALTER DOMAIN public.code SET DEFAULT [leaf(1)|filler()|'y']",
		"CREATE DOMAIN early.code AS [varchar(1)|numeric(4, 1)]", "DROP DOMAIN early.code", "ALTER DOMAIN early.[code|spare] RENAME TO [code|spare]",
	}
	const path = "SET search_path = early, public"
	kept, r, brackets := n.As("postgres"), rand.New(rand.NewPCG(9, 8)), regexp.MustCompile(`\[[^]]*\]`)
	kept.Run(path)
	kept.Run("CREATE FUNCTION extra(item) RETURNS int RETURN 0; ALTER FUNCTION extra SET SCHEMA public; ALTER TYPE mood ADD VALUE 'c'")
	for i, query := range queries {
		kept.Run(fmt.Sprintf("PREPARE p%d AS %s", i, query))
	}
	for range testsize.Rounds(240) {
		change := brackets.ReplaceAllStringFunc(changes[r.IntN(len(changes))], func(choice string) string {
			alternatives := strings.Split(choice[1:len(choice)-1], "|")
			return alternatives[r.IntN(len(alternatives))]
		})
		if r.IntN(5) == 0 { // the plans that see an uncommitted change must not outlive it
			rowsOrState(kept, "BEGIN; SET LOCAL search_path = public; "+change+"; "+path)
			for i := range queries {
				rowsOrState(kept, fmt.Sprintf("SAVEPOINT s; EXECUTE p%d", i))
				rowsOrState(kept, "ROLLBACK TO s")
			}
			kept.Run("ROLLBACK")
		} else if _, err := n.Try(change); err != nil {
			continue
		}
		fresh := n.As("postgres")
		fresh.Run(path + "; SET datapunk.disabled_optimizations = 'plan-cache, shared-plans'")
		for i, query := range queries {
			want := rowsOrState(fresh, query)
			for _, sql := range []string{fmt.Sprint("EXECUTE p", i), query} {
				if got := rowsOrState(kept, sql); got != want {
					t.Fatalf("after %s: %s as %s: got %s, want %s", change, query, sql, got, want)
				}
			}
		}
		nodetest.Must(t, fresh.Close(t.Context()))
	}
}

func TestTransitionTableFollowsItsTable(t *testing.T) {
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run(`CREATE TABLE t (s text COLLATE "en-x-icu"); CREATE TABLE seen (s text);
		CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO seen SELECT min(s) FROM added; RETURN NULL; END';
		CREATE TRIGGER f AFTER INSERT ON t REFERENCING NEW TABLE AS added EXECUTE FUNCTION f()`)
	c.Want("INSERT INTO t VALUES ('B'), ('a'); DELETE FROM seen RETURNING s", "a")
	c.Run("ALTER TABLE t ALTER s TYPE int USING 0")
	c.Want("INSERT INTO t VALUES (10), (9); DELETE FROM seen RETURNING s", "9")
}
