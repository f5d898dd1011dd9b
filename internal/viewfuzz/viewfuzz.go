// Package viewfuzz generates random incremental views and changes of their tables. Every query has one possible result, so a view
// can be compared with a recomputation.
package viewfuzz

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
)

// Schema creates the tables. They and all queries have the columns a and b (integer), and c (numeric).
const Schema = `CREATE TABLE r (a int, b int, c numeric, id serial PRIMARY KEY);
	CREATE TABLE s (a int, b int, c numeric, r int REFERENCES r ON DELETE CASCADE ON UPDATE CASCADE);
	CREATE TABLE p (a int, b int, c numeric) PARTITION BY LIST (a);
	CREATE TABLE p0 PARTITION OF p DEFAULT; CREATE TABLE p1 (c numeric, b int, a int); ALTER TABLE p ATTACH PARTITION p1 FOR VALUES IN (1, 2);
	CREATE FUNCTION bump() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
		UPDATE s SET b = 0 WHERE b = 3;
		BEGIN DELETE FROM s; RAISE 'undo'; EXCEPTION WHEN raise_exception THEN END;
		RETURN NEW; END$$;
	CREATE TRIGGER bump BEFORE INSERT ON s FOR EACH ROW WHEN (NEW.a = 3) EXECUTE FUNCTION bump()`

var grammar = map[string][]string{
	"table": {"r", "s", "p", "p1"},
	"test":  {"true", "x.a > 0", "x.b IS NOT NULL", "x.a <> x.b", "(x.c < 2 OR x.a IS NULL)"},
	"on":    {"x.a = y.a", "x.a = y.b", "x.a = y.a AND x.b < y.b", "x.c = y.c", "x.a = y.a::bigint AND x.b = y.b", "x.b = y.b AND y.a > 1"},
	"join":  {"JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"},
	"set":   {"UNION", "UNION ALL", "INTERSECT", "INTERSECT ALL", "EXCEPT", "EXCEPT ALL"},
	"order": {"a, b, c", "c DESC, a, b", "b NULLS FIRST, a DESC, c"},
	"aggregate": {"count(*)", "count(b)", "sum(b)", "sum(c)", "min(b)", "max(c)", "count(DISTINCT c)", "sum(DISTINCT b)", "round(avg(c), 3)",
		"sum(b::float8)", "avg(b::float8)", "sum(10 / b) FILTER (WHERE b > 0)", "bool_or(b > 1)::int", "round(var_pop(b), 3)",
		"percentile_disc(0.5) WITHIN GROUP (ORDER BY b)", "(array_agg(b ORDER BY c, b))[1]"},
	"window": {"rank() OVER (PARTITION BY a ORDER BY b)", "sum(b) OVER (ORDER BY a RANGE 1 PRECEDING)", "count(*) OVER ()", "max(c) OVER (PARTITION BY b)"},
	"query": {
		"SELECT a, (b + 1) % 4 b, c FROM <input> x WHERE <test>",
		"SELECT x.a, y.b, coalesce(x.c, y.c) c FROM <input> x <join> <input> y ON <on> WHERE <test>",
		"SELECT a, x.b, y.c FROM <input> x <join> <input> y USING (a)",
		"SELECT DISTINCT x.a, y.b, z.c FROM <table> x, <table> z, <input> y WHERE <on> AND z.a < y.a",
		"SELECT a, (<aggregate>)::int b, (<aggregate>)::numeric c FROM <input> x WHERE <test> GROUP BY a",
		"SELECT a % 2 a, 1 b, (<aggregate>)::numeric c FROM <input> x GROUP BY 1 HAVING <aggregate> > 1",
		"SELECT (<aggregate>)::int a, (<aggregate>)::int b, (<aggregate>)::numeric c FROM <input> x",
		"SELECT a, b, c FROM <input> x <set> SELECT b, a, c FROM <input> y",
		"SELECT a, b, c FROM <input> x ORDER BY <order> LIMIT 4 OFFSET 1",
		"SELECT DISTINCT ON (a) a, b, c FROM <input> x ORDER BY a, c DESC, b",
		"SELECT a, (<window>)::int b, (<window>)::numeric c FROM <input> x",
		"SELECT a, n::int b, c FROM (SELECT a, c, row_number() OVER (PARTITION BY a ORDER BY <order>) n FROM <input> x) y WHERE n <= 2",
		"SELECT a, b, c FROM <input> x WHERE <not> EXISTS (SELECT FROM <input> y WHERE <on>)",
		"SELECT a, b, c FROM <input> x WHERE a IN (SELECT b FROM <input> y WHERE y.c >= x.c) AND b IN (SELECT a FROM <table>)",
		"SELECT a, g b, c FROM <input> x LEFT JOIN LATERAL generate_series(1, least(x.b, 2)) g ON g <> a",
		"SELECT unnest(ARRAY[a, v]) a, b, c FROM <input> x JOIN (VALUES (1), (2)) k (v) ON v = b",
		"WITH w AS (SELECT * FROM <input> x) SELECT x.a, y.b, x.c FROM w x JOIN w y ON <on>"},
	"level":  {"READ COMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"},
	"undo":   {"ROLLBACK TO", "RELEASE"},
	"not":    {"", "NOT"},
	"int":    {"0", "1", "2", "3", "NULL::int"},
	"row":    {"(<int>, <int>, 0.5)", "(<int>, <int>, 1.25)", "(<int>, <int>, <int>)"},
	"target": {"r", "s", "p"},
	"change": {
		"INSERT INTO <target> (a, b, c) VALUES <row>, <row>",
		"INSERT INTO <target> (a, b, c) VALUES <row>",
		"INSERT INTO s SELECT b, a, c, id FROM r WHERE a = <int> LIMIT 2",
		"INSERT INTO r SELECT * FROM r LIMIT 1 ON CONFLICT (id) DO UPDATE SET b = <int>",
		"UPDATE <target> x SET a = b, b = <int> WHERE a = <int>",
		"UPDATE r SET id = DEFAULT, c = <int> WHERE b = <int>",
		"DELETE FROM <table> WHERE b IS NOT DISTINCT FROM <int>",
		"WITH d AS (DELETE FROM <table> WHERE a = <int> RETURNING a, b, c) INSERT INTO <target> (a, b, c) TABLE d LIMIT 2",
		"MERGE INTO <target> x USING (VALUES <row>) v (a, b, c) ON x.b = v.b WHEN MATCHED AND x.a = v.a THEN DELETE " +
			"WHEN MATCHED THEN UPDATE SET c = v.c WHEN NOT MATCHED THEN INSERT (a, b) VALUES (v.a, v.b)"},
	"rare": {"TRUNCATE p1", "TRUNCATE r CASCADE", "ALTER TABLE p DETACH PARTITION p1; DELETE FROM p1 WHERE b = 1; ALTER TABLE p ATTACH PARTITION p1 FOR VALUES IN (1, 2)",
		"DROP TABLE p0; CREATE TABLE p0 PARTITION OF p DEFAULT", "REFRESH MATERIALIZED VIEW v0", "ANALYZE"},
	"transaction": {"<change>", "<change>; <change>", "BEGIN; <change>; SAVEPOINT s; <change>; ROLLBACK TO s; <change>; COMMIT", "BEGIN; <change>; ROLLBACK",
		"BEGIN ISOLATION LEVEL REPEATABLE READ; <change>; <change>; COMMIT"},
}

var symbol = regexp.MustCompile(`<[a-z]+>`)

// derive expands the symbols of a text. An input is a table, one of so many views, or within depth a subquery.
func derive(r *rand.Rand, text string, views, depth int) string {
	return symbol.ReplaceAllStringFunc(text, func(name string) string {
		choices := grammar[strings.Trim(name, "<>")]
		switch n := r.IntN(6); {
		case choices != nil:
			return derive(r, choices[r.IntN(len(choices))], views, depth)
		case n < 2 && depth > 0:
			return derive(r, "(<query>)", 0, depth-1)
		case n == 2 && views > 0:
			return fmt.Sprint("v", r.IntN(views))
		}
		return derive(r, "<table>", 0, 0)
	})
}

// View returns the statements that create the incremental view vN and the plain view qN of the same query.
func View(r *rand.Rand, n int) string {
	return fmt.Sprintf("CREATE MATERIALIZED VIEW v%d WITH (datapunk.incremental = %s) AS %s; CREATE VIEW q%[1]d AS %[3]s",
		n, []string{"on", "deferred"}[r.IntN(2)], derive(r, "<query>", min(n, 2), 1))
}

// Transaction returns one that changes the tables.
func Transaction(r *rand.Rand) string {
	if r.IntN(25) == 0 {
		return derive(r, "<rare>", 0, 0)
	}
	return derive(r, "<transaction>", 0, 0)
}

// Check returns a statement that fails if view N is immediate and differs from its query in the statement's snapshot.
func Check(n int) string {
	return fmt.Sprintf(`DO $$BEGIN ASSERT NOT EXISTS ((TABLE v%d EXCEPT ALL TABLE q%[1]d) UNION ALL (TABLE q%[1]d EXCEPT ALL TABLE v%[1]d))
		OR EXISTS (SELECT FROM pg_class WHERE relname = 'v%[1]d' AND 'datapunk.incremental=deferred' = ANY (reloptions)), 'v%[1]d is wrong'; END$$`, n)
}

// CheckedTransaction returns one that changes the tables, and in between checks some of so many views. Its lock
// excludes TRUNCATE and the like, which an older snapshot would see in the tables and not in the views.
func CheckedTransaction(r *rand.Rand, views int) string {
	check := func() string { return Check(r.IntN(views)) }
	return fmt.Sprintf(derive(r, "BEGIN ISOLATION LEVEL <level>; LOCK r, s, p IN ROW EXCLUSIVE MODE; "+
		"<change>; %s; SAVEPOINT s; <change>; %s; <undo> s; <change>; %s; COMMIT", 0, 0), check(), check(), check())
}

// Difference returns statements that bring view N up to date, and select the rows that are wrong or missing.
func Difference(n int) string {
	return fmt.Sprintf(`DO $$BEGIN PERFORM datapunk.catch_up('v%d'); END$$;
		SELECT 'extra', * FROM (TABLE v%[1]d EXCEPT ALL TABLE q%[1]d) x UNION ALL SELECT 'missing', * FROM (TABLE q%[1]d EXCEPT ALL TABLE v%[1]d) x`, n)
}
