package planner

import (
	"fmt"
	"slices"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// TestHintedAnswers: no hint changes an answer.
func TestHintedAnswers(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.ConnectRaw(t, servertest.Start(t))
	servertest.Rows(t, conn, `LOAD 'pg_hint_plan';
		CREATE TABLE a (id int PRIMARY KEY, k int, n int); CREATE INDEX a_k ON a (k); CREATE INDEX a_n ON a USING hash (n);
		CREATE TABLE b (id int, k int) PARTITION BY HASH (id); CREATE INDEX b_k ON b (k);
		CREATE TABLE b0 PARTITION OF b FOR VALUES WITH (MODULUS 2, REMAINDER 0); CREATE TABLE b1 PARTITION OF b FOR VALUES WITH (MODULUS 2, REMAINDER 1);
		INSERT INTO a SELECT g, nullif(g % 9, 0), g % 4 FROM generate_series(1, 60) g;
		INSERT INTO b SELECT g % 30, nullif(g % 7, 3) FROM generate_series(1, 50) g; ANALYZE`)
	for _, sql := range []string{
		"SELECT * FROM a WHERE id < 30 AND (k = 1 OR n = 2)",
		"SELECT * FROM a WHERE k IN (1, 2) OR k IS NULL ORDER BY id DESC LIMIT 5",
		"SELECT min(k), max(id) FROM a",
		"SELECT * FROM a, b, a c WHERE a.k = b.k AND b.id = c.id",
		"SELECT * FROM a LEFT JOIN b ON a.k = b.k JOIN a c ON c.id = a.n",
		"SELECT * FROM a FULL JOIN b ON a.k = b.k AND a.n < b.id",
		"SELECT * FROM a WHERE NOT EXISTS (SELECT FROM b WHERE b.k = a.k) AND n IN (SELECT id FROM a c)",
		"SELECT * FROM a, LATERAL (SELECT id FROM b WHERE b.k = a.k ORDER BY id LIMIT 2) b, a c WHERE c.id = b.id",
		"SELECT a.* FROM a JOIN a c ON c.id = a.k FOR UPDATE",
	} {
		want := servertest.Sorted(servertest.Rows(t, conn, sql))
		for _, scan := range []string{"SeqScan(a) SeqScan(b)", "IndexScan(a a_k) IndexOnlyScan(b b_k)", "IndexScan(a a_n)", "BitmapScan(a) BitmapScan(b) BitmapScan(c)"} {
			for _, method := range []string{"NestLoop", "HashJoin", "MergeJoin"} {
				for _, order := range []string{"(b a)", "((a c) b)", "(c (b a))"} {
					hints := fmt.Sprintf("/*+ %s %[2]s(a b) %[2]s(a c) %[2]s(a b c) Leading(%s) */ ", scan, method, order)
					if got := servertest.Sorted(servertest.Rows(t, conn, hints+sql)); !slices.Equal(got, want) {
						t.Fatalf("%s%s\ngot  %q\nwant %q", hints, sql, got, want)
					}
				}
			}
		}
	}
}

// TestHintedRuns: Parallel and Set reach the runs of a plan, and texts that differ in their hints alone share none.
func TestHintedRuns(t *testing.T) {
	testsize.Slow(t)
	n := servertest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0"})
	conn := servertest.ConnectRaw(t, servertest.URL(n))
	servertest.Rows(t, conn, "LOAD 'pg_hint_plan'; CREATE TABLE t AS SELECT g AS a FROM generate_series(1, 20000) g; ANALYZE t")
	servertest.Rows(t, conn, "SET datapunk.columnar = off") // segments, which are built in the background, would make the scan too cheap
	for i := range 3 {
		for hints, want := range map[string]bool{
			"":                            false,
			"Parallel(t 2)":               false,
			"Parallel(t 2 hard)":          true,
			"Set(parallel_setup_cost 10)": true,
			"Set(parallel_setup_cost 10) Parallel(t 0)":                          false,
			"Set(parallel_setup_cost 10) Set(max_parallel_workers_per_gather 0)": false,
		} {
			if hints != "" {
				hints = "/*+ " + hints + " */"
			}
			before := n.Spread()
			servertest.Rows(t, conn, fmt.Sprintf("SELECT %s a FROM t WHERE a > %d", hints, i))
			if spread := n.Spread() > before; spread != want {
				t.Errorf("%s: done in parts: %v", hints, spread)
			}
		}
	}
}
