package btreegin_test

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

// TestBtreeGin asks random questions of columns in one gin index with a jsonb column, and of the table alone: the answers are the same.
func TestBtreeGin(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, servertest.Start(t))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	for _, sql := range []string{
		"CREATE EXTENSION btree_gin",
		"CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy')",
		`CREATE TABLE plain AS SELECT i AS id, CASE WHEN i % 11 > 0 THEN i * 7 % 40 - 20 END AS a, (i * 13 % 60)::numeric / 4 AS b,
			repeat(chr(97 + i % 5), i % 9 * (1 + i % 3 * 9)) AS c, '2024-02-01'::timestamptz + i % 50 * '1 h'::interval AS d,
			(ARRAY['sad', 'ok', 'happy'])[1 + i % 3]::mood AS e, (i % 17 - 8) / 3.0::float8 AS f, jsonb_build_object('k', i % 6, 'v', i % 4) AS g
			FROM generate_series(1, 2000) i`,
		"CREATE TABLE indexed AS TABLE plain",
		"CREATE INDEX ON indexed USING gin (a, b, c, d, e, f, g)",
		"SET enable_seqscan = off",
	} {
		if _, err := conn.Exec(ctx, sql); err != nil {
			t.Fatal(sql, err)
		}
	}
	r := rand.New(rand.NewPCG(3, 4))
	values := map[string]func() string{
		"a": func() string { return fmt.Sprint(r.IntN(44) - 22) }, "b": func() string { return fmt.Sprintf("%g::numeric", float64(r.IntN(64))/4) },
		"c": func() string { return "'" + strings.Repeat(string(rune('a'+r.IntN(6))), r.IntN(90)) + "'" },
		"d": func() string { return fmt.Sprintf("'2024-02-01'::timestamptz + '%d h'::interval", r.IntN(52)-1) },
		"e": func() string { return "'" + []string{"sad", "ok", "happy"}[r.IntN(3)] + "'" }, "f": func() string { return fmt.Sprintf("%d / 3.0::float8", r.IntN(20)-10) },
	}
	for range testsize.Rounds(500) {
		var conds []string
		for range 1 + r.IntN(3) {
			column := string(rune('a' + r.IntN(7)))
			if value := values[column]; value != nil {
				conds = append(conds, column+[]string{" < ", " <= ", " = ", " >= ", " > "}[r.IntN(5)]+value())
			} else {
				conds = append(conds, fmt.Sprintf(`g @> '{"%c": %d}'`, "kv"[r.IntN(2)], r.IntN(6)))
			}
		}
		var got [2]string
		sql := ""
		for i, table := range []string{"plain", "indexed"} {
			sql = "SELECT coalesce(string_agg(id::text, ',' ORDER BY id), '') FROM " + table + " WHERE " + strings.Join(conds, " AND ")
			if err := conn.QueryRow(ctx, sql, pgx.QueryExecModeSimpleProtocol).Scan(&got[i]); err != nil {
				t.Fatal(sql, err)
			}
		}
		if got[0] != got[1] {
			t.Fatalf("%s\ngot  %.300s\nwant %.300s", sql, got[1], got[0])
		}
	}
	if p := servertest.Explain(t, conn, "SELECT FROM indexed WHERE a = 5 AND g @> '{\"k\": 1}'"); !strings.Contains(p, "Index Cond: ((a = 5) AND (g @>") {
		t.Error(p)
	}
}
