package trgm_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestTrigrams asks random questions of texts with indexes of pg_trgm and without: the answers are the same.
func TestTrigrams(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, servertest.Start(t))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	run := func(sql string, args ...any) {
		t.Helper()
		if _, err := conn.Exec(ctx, sql, args...); err != nil {
			t.Fatal(sql, err)
		}
	}
	run("CREATE EXTENSION pg_trgm")
	for _, kind := range []string{"plain", "gin", "gist"} {
		run("CREATE TABLE of_" + kind + " (id int, a text)")
	}
	r := rand.New(rand.NewPCG(7, 8))
	text := func(letters string, most int) string {
		var b strings.Builder
		for range r.IntN(most) {
			all := []rune(letters)
			b.WriteRune(all[r.IntN(len(all))])
		}
		return b.String()
	}
	var rows [][]any
	for id := range 1000 {
		rows = append(rows, []any{id, text("abcABé  %_.-1", 30)})
	}
	for _, kind := range []string{"plain", "gin", "gist"} {
		if _, err := conn.CopyFrom(ctx, pgx.Identifier{"of_" + kind}, []string{"id", "a"}, pgx.CopyFromRows(rows)); err != nil {
			t.Fatal(err)
		}
	}
	run("CREATE INDEX ON of_gin USING gin (a gin_trgm_ops)")
	run("CREATE INDEX ON of_gist USING gist (a gist_trgm_ops)")
	run("SET enable_seqscan = off")
	operators := map[string]string{"LIKE": `abcABé %%%_\.`, "ILIKE": `abcABé %%%_\.`, "~": `abcABé  (|)[]*+?.^$\y`, "~*": `abcABé  (|)[]*+?.^$\m`,
		"%": "abcABé 1", "%>": "abcABé 1", "%>>": "abcABé 1", "=": "abcAé. 1", "<%": "abcé "}
	found, used := 0, 0
	for range testsize.Rounds(800) {
		names := make([]string, 0, len(operators))
		for name := range operators {
			names = append(names, name)
		}
		slices.Sort(names)
		op := names[r.IntN(len(names))]
		pattern := text(operators[op], 9)
		if r.IntN(20) == 0 {
			run(fmt.Sprintf("SET pg_trgm.similarity_threshold = %g", float64(r.IntN(11))/10))
			run(fmt.Sprintf("SET pg_trgm.word_similarity_threshold = %g", float64(r.IntN(11))/10))
			run(fmt.Sprintf("SET pg_trgm.strict_word_similarity_threshold = %g", float64(r.IntN(11))/10))
		}
		var want string
		for _, kind := range []string{"plain", "gin", "gist"} {
			sql := "SELECT coalesce(string_agg(id::text, ',' ORDER BY id), '') FROM of_" + kind + " WHERE a " + op + " '" + pattern + "'"
			var got string
			if err := conn.QueryRow(ctx, sql, pgx.QueryExecModeSimpleProtocol).Scan(&got); err != nil {
				got = err.Error()
			}
			if kind == "plain" {
				want = got
				continue
			}
			if got != want {
				t.Fatalf("%s\ngot  %.300s\nwant %.300s", sql, got, want)
			}
			if found++; got != "" && strings.Contains(servertest.Explain(t, conn, sql), "Index") {
				used++
			}
		}
	}
	if used < found/4 {
		t.Errorf("an index answered %d of %d questions", used, found)
	}
}
