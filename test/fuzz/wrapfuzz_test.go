package fuzz

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/server/servertest"
)

var wrappedCount = flag.Int("wrapped", 0, "how many statements TestWrappedFuzz asks in other places")

type wrapper struct{ name, sql string }

// wrappers are places for a query, which stands for §. The last statement of each gives its rows as texts, as the first one does.
var wrappers = []wrapper{
	{"subquery", "SELECT ¤::text FROM (§) ¤"},
	{"view", "CREATE VIEW ¤v AS §; SELECT ¤::text FROM ¤v ¤"},
	{"printed view", `CREATE VIEW ¤v AS §; DO $¤$ BEGIN EXECUTE 'CREATE VIEW ¤w AS ' || pg_get_viewdef('¤v'); EXECUTE 'CREATE VIEW ¤x AS ' || pg_get_viewdef('¤w', true); END $¤$;
		SELECT ¤::text FROM ¤x ¤`},
	{"table", "CREATE TABLE ¤t AS §; SELECT ¤::text FROM ¤t ¤"},
	{"materialized view", "CREATE MATERIALIZED VIEW ¤m AS § WITH NO DATA; REFRESH MATERIALIZED VIEW ¤m; SELECT ¤::text FROM ¤m ¤"},
	{"atomic body", "CREATE FUNCTION ¤f() RETURNS SETOF text STABLE BEGIN ATOMIC SELECT ¤::text FROM (§) ¤; END; SELECT * FROM ¤f()"},
	{"loop", `CREATE FUNCTION ¤f() RETURNS SETOF text LANGUAGE plpgsql AS $¤$ DECLARE ¤ record; BEGIN FOR ¤i IN 1..3 LOOP FOR ¤ IN § LOOP
		IF ¤i = 3 THEN RETURN NEXT ¤::text; END IF; EXIT WHEN ¤i = 1; END LOOP; END LOOP; END $¤$; SELECT ¤f()`},
	{"cursor", "DECLARE ¤c SCROLL CURSOR FOR SELECT ¤::text FROM (§) ¤; FETCH 1 FROM ¤c; MOVE ALL IN ¤c; FETCH BACKWARD ALL FROM ¤c"},
	{"prepared", "PREPARE ¤p(int) AS SELECT ¤::text FROM (§) ¤ WHERE $1 > 0; EXECUTE ¤p(1); EXECUTE ¤p(0); EXECUTE ¤p(2)"},
	{"again", "SELECT ¤t FROM (VALUES (1, 1), (2, NULL), (3, NULL)) ¤r (¤n, ¤k), LATERAL (SELECT ¤::text AS ¤t FROM (§) ¤ LIMIT ¤k) ¤l WHERE ¤n + length(¤t) - length(¤t) = 3"},
	{"array", "SELECT unnest(array_agg(¤))::text FROM (§) ¤"},
	{"outer join", "SELECT ¤::text FROM (SELECT) ¤o LEFT JOIN (§) ¤ ON true WHERE ¤::text IS NOT NULL"},
	{"shared", "WITH ¤w AS (§) SELECT ¤::text FROM ¤w ¤ WHERE EXISTS (SELECT FROM ¤w)"},
	{"explained", "EXPLAIN (ANALYZE, VERBOSE, BUFFERS, FORMAT JSON) §; SELECT ¤::text FROM (§) ¤"},
	{"neighbour", "SELECT ¤::text FROM (SELECT * FROM (§) ¤a LIMIT 1) ¤b, (§) ¤"},
	{"under its own names", "SELECT ¤t FROM (SELECT * FROM (§) ¤a LIMIT 1) ¤b, LATERAL (SELECT ¤::text AS ¤t FROM (§) ¤) ¤l"},
	{"inlined body", "CREATE FUNCTION ¤f(¤a int) RETURNS TABLE (¤r text) STABLE LANGUAGE sql AS $¤$ SELECT ¤::text FROM (§) ¤ WHERE ¤a > 0 $¤$; SELECT * FROM ¤f(1)"},
	{"union", "(§) UNION ALL (§) LIMIT 0; SELECT ¤::text FROM (§) ¤ UNION ALL (SELECT ¤::text FROM (§) ¤ EXCEPT ALL SELECT ¤::text FROM (§) ¤)"},
	{"recursion", "WITH RECURSIVE ¤w (¤n, ¤t) AS (SELECT 0, ''::text COLLATE \"C\" UNION ALL SELECT 1, ¤::text FROM ¤w, (§) ¤ WHERE ¤n = 0) SELECT ¤t FROM ¤w WHERE ¤n = 1"},
	{"update", "CREATE TABLE ¤t AS SELECT NULL::text[] AS ¤a; UPDATE ¤t SET ¤a = ARRAY(SELECT ¤::text FROM (§) ¤); SELECT unnest(¤a) FROM ¤t"},
	{"merge", "CREATE TABLE ¤t (¤a text); MERGE INTO ¤t USING (§) ¤ ON ¤a = ¤::text WHEN NOT MATCHED THEN INSERT VALUES (¤::text); TABLE ¤t"},
	{"rule", "CREATE TABLE ¤t (¤a text); CREATE TABLE ¤u (¤b int); CREATE RULE ¤r AS ON INSERT TO ¤u DO INSERT INTO ¤t SELECT ¤::text FROM (§) ¤; INSERT INTO ¤u VALUES (1); TABLE ¤t"},
	{"window", "SELECT ¤t FROM (SELECT ¤::text AS ¤t, count(*) OVER () AS ¤n FROM (§) ¤) ¤x WHERE ¤n > 0"},
}

// changeWrappers are places for a statement that changes a table, whose rows are read afterwards.
var changeWrappers = []wrapper{
	{"plain", "§"},
	{"WITH", "WITH ¤w AS (§) SELECT"},
	{"body", "CREATE FUNCTION ¤f() RETURNS void LANGUAGE sql AS $¤$ §; SELECT $¤$; SELECT ¤f()"},
	{"atomic body", "CREATE PROCEDURE ¤f() BEGIN ATOMIC §; END; CALL ¤f()"},
	{"printed body", "CREATE PROCEDURE ¤f() BEGIN ATOMIC §; END; DO $¤$ BEGIN EXECUTE pg_get_functiondef('¤f'::regproc); END $¤$; CALL ¤f()"},
	{"block", "DO $¤$ BEGIN FOR ¤i IN 1..3 LOOP BEGIN §; IF ¤i < 3 THEN RAISE SQLSTATE 'W0001'; END IF; EXCEPTION WHEN SQLSTATE 'W0001' THEN END; END LOOP; END $¤$"},
	{"rule", "CREATE TABLE ¤u (¤b int); CREATE RULE ¤r AS ON INSERT TO ¤u DO §; INSERT INTO ¤u VALUES (1)"},
	{"prepared", "PREPARE ¤p AS §; SAVEPOINT ¤s; EXECUTE ¤p; ROLLBACK TO ¤s; EXECUTE ¤p"},
	{"explained", "EXPLAIN (ANALYZE, VERBOSE) §"},
}

var changedTable = regexp.MustCompile(`(?i)^(?:insert into|update|delete from|merge into)(?: only)? (\w+)\s`)

// wrappedReasons are the differences that stay, by the place, the statement and the node's answer.
var wrappedReasons = []struct {
	where  *regexp.Regexp
	reason string
}{
	{regexp.MustCompile(`(?is)^(table|merge|update|rule|materialized view): .*\b(pg_|information_schema)`), "a statement that fills a new table sees it in the catalogs"},
	{regexp.MustCompile(`(?s)^cursor: .*SCROLL CURSOR ... FOR UPDATE`), "a cursor that scrolls locks no rows, in a subquery either"},
	{regexp.MustCompile(`(?is)^again: select \* from \w+\(|^recursion: select (\* from )?\w+\(`), "a volatile function is called again for each run of its subquery"},
	{regexp.MustCompile(`(?s)^merge: .*(division by zero|more than one row)`), "the source of a change computes columns that nobody reads"},
	{regexp.MustCompile(`EXPLAIN of a statement to which rules add others|storing expression \*expr.CurrentOf`), "these are not supported, and say so"},
	{regexp.MustCompile(`(?s)^printed view: .*ORDER BY expressions must appear`), "subqueries with aggregates of the outer query are never taken for equal"},
	{regexp.MustCompile(`pg_temp\.|search_path|'columns'::regclass|E'a' --`), "the file's session has another path, or other strings, than the place expects"},
}

// TestWrappedFuzz asks the queries and changes of the logic files from within views, functions, cursors and other queries. Wherever PostgreSQL
// answers there as it does in the first place, the node has to do so too.
func TestWrappedFuzz(t *testing.T) {
	if *wrappedCount == 0 {
		t.Skip("make sqlfuzz")
	}
	files := servertest.AllLogicFiles()
	d := duel{t: t, sides: [2]*side{{url: servertest.Start(t)}, {url: servertest.ScratchPostgres(t)}}}
	asked := 0
	for _, i := range rand.New(rand.NewPCG(*servertest.Seed, 0)).Perm(len(files)) {
		if asked >= *wrappedCount {
			break
		}
		blocks, err := servertest.ReadLogic(files[i])
		if err != nil {
			t.Fatal(err)
		}
		d.open(fmt.Sprint("wrapped", i))
		for _, b := range blocks {
			if sql := strings.TrimSuffix(b.SQL, ";"); !strings.Contains(sql, ";") && !unasked.MatchString(sql) && d.wrap(filepath.Base(files[i]), &b, sql) {
				asked++
			}
			d.both(func(s *side) []string { return b.Run(context.Background(), s.conn, &s.notices) })
		}
		d.end()
	}
	t.Logf("%d statements were asked in other places", asked)
}

// wrap asks a statement in all places, unless it fails in the first or is slow.
func (d *duel) wrap(file string, b *servertest.Block, sql string) bool {
	places, after := wrappers, ""
	if m := changedTable.FindStringSubmatch(sql); m != nil {
		places, after = changeWrappers, "; SELECT ¤::text FROM "+m[1]+" ¤"
	} else if !strings.HasPrefix(b.Head, "query") {
		return false
	}
	ours, theirs := d.sides[0], d.sides[1]
	plain := ours.wrapped(places[0].sql+after, sql)
	if strings.HasPrefix(plain, "ERROR") || ours.took > patience/200 {
		return false
	}
	for _, w := range places[1:] {
		got := ours.wrapped(w.sql+after, sql)
		if got == plain {
			continue
		}
		known := false
		for _, r := range wrappedReasons {
			known = known || r.where.MatchString(w.name+": "+sql+": "+got)
		}
		if !known && theirs.wrapped(w.sql+after, sql) == plain && theirs.wrapped(places[0].sql+after, sql) == plain {
			d.t.Errorf("%s, in %s: %s\ngot  %s\nwant %s", file, w.name, sql, servertest.Truncate(got, 300), servertest.Truncate(plain, 300))
		}
		if ours.conn.IsClosed() {
			ours.connect(d.t)
		}
	}
	return true
}

// wrapped gives the sorted rows of a wrapper's last statement, or the error, and undoes all.
func (s *side) wrapped(wrapper, sql string) string {
	ctx := context.Background()
	undo := s.undoable(ctx)
	if undo == nil {
		return "ERROR"
	}
	start := time.Now()
	results, err := s.conn.Exec(ctx, strings.ReplaceAll(strings.ReplaceAll(wrapper, "¤", "wrap_"), "§", sql+"\n")).ReadAll()
	s.took = time.Since(start)
	undo()
	if strings.HasPrefix(wrapper, "PREPARE") && len(results) > 0 {
		s.conn.Exec(ctx, "DEALLOCATE wrap_p").Close()
	}
	if e := (*pgconn.PgError)(nil); errors.As(err, &e) && e.Severity == "ERROR" {
		return "ERROR " + e.Code + ": " + e.Message
	} else if err != nil {
		return "ERROR LOST: " + err.Error()
	}
	var rows []string
	for _, row := range results[len(results)-1].Rows {
		rows = append(rows, string(row[0]))
	}
	slices.Sort(rows)
	return strings.Join(rows, " ")
}
