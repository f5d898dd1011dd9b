package execution

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

func anyOf(r *rand.Rand, list ...string) string { return list[r.IntN(len(list))] }

func randomDocument(r *rand.Rand, depth int) string {
	if r.IntN(7) < 1+4*depth && (depth > 0 || r.IntN(2) == 0) {
		return anyOf(r, "null", "true", "1.50", "1e20", `""`, `"x"`, `"a string beyond twelve bytes"`, `["a", {"a": 1}]`, fmt.Sprint(r.Int32()))
	}
	var pairs []string
	for range r.IntN(6) {
		pairs = append(pairs, fmt.Sprintf("%q: %s", anyOf(r, "a", "a", "a", "a", "ab", "ab", "1", ""), randomDocument(r, depth+1)))
	}
	return "{" + strings.Join(pairs, ",") + "}"
}

// expectSameAsRows compares a query's result between segments and the row store.
func expectSameAsRows(t *testing.T, db *servertest.Client, query string) {
	t.Helper()
	sql := "SELECT count(*) || ' ' || coalesce(sum(hashtext(q::text)), 0) FROM (" + query + ") q"
	db.Do("SET datapunk.columnar = off")
	want := db.Do(sql)
	db.Do("RESET datapunk.columnar")
	if got := db.Do(sql); got != want {
		t.Errorf("%s: %s, want %s", query, got, want)
	}
}

func TestPathColumns(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db, r := servertest.StartWithSettings(t, "", nil), rand.New(rand.NewPCG(1, 39))
	rows := []string{"(0, NULL)"}
	for id := 1; id < 420; id++ {
		rows = append(rows, fmt.Sprintf("(%d, '%s')", id, randomDocument(r, 0)))
	}
	db.Do("CREATE TABLE doc (id int PRIMARY KEY, j jsonb) USING columnar", "INSERT INTO doc VALUES "+strings.Join(rows, ","),
		"INSERT INTO doc SELECT id + 420 * g, j FROM doc, generate_series(1, 4) g", // more than one block
		"CREATE TABLE parent (id int, j jsonb)", "ALTER TABLE doc INHERIT parent", "INSERT INTO parent SELECT -id - 1, j FROM doc LIMIT 20", "VACUUM ANALYZE doc")
	db.Await("SELECT encodings LIKE '%j->a: %' FROM datapunk.segments", "t")
	if plan := db.Do("EXPLAIN (FORMAT JSON) SELECT max(j->>'a') FROM parent"); !strings.Contains(plan, "Path Columns") {
		t.Error(plan)
	}
	key := func() string { return anyOf(r, "a", "a", "a", "ab", "1", "", "absent") }
	path := func(marker string) string { // $J is a jsonb path, and $T a text one
		text := strings.Repeat(">", strings.Count(marker, "T"))
		return anyOf(r, fmt.Sprintf("(d.j->%s'%s')", text, key()), fmt.Sprintf("(d.j->%s->%s'%s')", anyOf(r, "'a'", "'ab'", "1"), text, key()),
			fmt.Sprintf("(d.j#>%s'{%q,%q}')", text, key(), key()))
	}
	for round, change := range []string{
		"SELECT",
		"UPDATE doc SET j = j->'a' WHERE id % 37 = 0; DELETE FROM doc WHERE id % 101 = 1",
		"BEGIN; INSERT INTO doc SELECT id + 3000, j FROM doc WHERE id < 50",
		`ALTER TABLE parent RENAME j TO old; ALTER TABLE parent ADD j jsonb DEFAULT '{"a": {"a": 2}}'; UPDATE doc SET j = old WHERE id % 9 = 0`,
	} {
		db.Do(change)
		for i, query := range []string{
			"SELECT id, $T, $J, $T, j->'a', j->>'a' FROM doc d",
			"SELECT * FROM doc d WHERE $T > '1' OR $J = 'null'",
			"SELECT count(*) FROM doc d WHERE $T IS NULL",
			"SELECT $T, count($J), max($T) FILTER (WHERE $T <> 'x') FROM parent d WHERE $J IS NULL GROUP BY 1",
			"SELECT id, $J FROM doc d WHERE $T IS NOT NULL ORDER BY $T, id LIMIT 7",
			"SELECT $J FROM doc d WHERE $T = 'x' LIMIT 1",
			"SELECT e.j->>'a', $T FROM doc e LEFT JOIN doc d ON d.id + 1 = e.id * 2 AND $T = e.j->>'ab'",
			"SELECT $T, (SELECT $J WHERE id > 9) FROM doc d WHERE $T <> ''",
			"SELECT $T, n FROM doc d, generate_series(1, length($T) % 3) n WHERE $T <> ''",
		} {
			if i == 0 || (i+round)%2 == 0 {
				expectSameAsRows(t, db, regexp.MustCompile(`\$[JT]`).ReplaceAllStringFunc(query, path))
			}
		}
	}
}

func TestRangeIndex(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db, r := servertest.StartWithSettings(t, "", nil), rand.New(rand.NewPCG(2, 39))
	db.Do(`CREATE TABLE event USING columnar AS SELECT id, nullif(hashint4(id) % 2000, 1990) AS n,
		CASE id % 500 WHEN 0 THEN NULL WHEN 1 THEN 'infinity' WHEN 2 THEN '-infinity'
		ELSE timestamp '2026-01-15' + hashint4(-id) % 2000 * interval '1 hour' END AS ts FROM generate_series(1, 9000) id`, "VACUUM ANALYZE event")
	if plan := db.Do("EXPLAIN (ANALYZE, FORMAT JSON) SELECT count(*) FROM event WHERE ts > '2026-04-01'"); !strings.Contains(plan, `"Rows Pruned": 8`) {
		t.Error(plan)
	}
	day := func() string {
		return fmt.Sprintf("%s '2026-01-%d'", anyOf(r, "timestamp", "timestamp", "date", "timestamptz"), 1+r.IntN(28))
	}
	for _, change := range []string{"SELECT", "UPDATE event SET ts = ts - interval '9 days', n = -n WHERE id > 7000 AND id % 7 = 0; DELETE FROM event WHERE id IN (700, 3001, 3005)"} {
		db.Do(change)
		for range 2 {
			above, below := anyOf(r, " > ", " >= "), anyOf(r, " < ", " <= ")
			for _, filter := range []string{"ts" + above + day() + " AND ts" + below + day(), "ts = " + day(),
				anyOf(r, "ts"+above+"'infinity'", "ts"+below+"'-infinity'"), fmt.Sprint("n", above, 1900+r.IntN(100), " AND ts", below, day())} {
				expectSameAsRows(t, db, "SELECT * FROM event WHERE "+filter)
			}
		}
	}
}
