package execution

import (
	"fmt"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// wantSameEffects runs statements with each of some settings, and compares their error, or else the result of digest.
func wantSameEffects(t *testing.T, c *nodetest.Conn, statements, digest string, settings ...string) {
	t.Helper()
	outcome := func(setting string) string {
		defer c.Run("ROLLBACK")
		rows, err := c.Try("BEGIN; SET LOCAL datapunk." + setting + ";" + statements + ";" + digest)
		return rows + nodetest.Describe(err)
	}
	got := outcome("disabled_optimizations = ''")
	for _, setting := range settings {
		if want := outcome(setting); got != want {
			t.Errorf("%s: got %s, and with %s %s", statements, got, setting, want)
		}
	}
}

const batchSource = `CREATE EXTENSION amcheck;
	CREATE TABLE source AS SELECT g AS id, nullif(g % 7, 3) AS a, (nullif(g % 101, 5) / 4.0)::numeric(9, 2) AS p, repeat('long text ', g % 3) || nullif(g % 13, 1) AS s,
		date '2026-01-01' + g AS d, g % 2 = 0 AS even, nullif(g % 9, 2) * interval '7 hours' AS span, CASE WHEN g % 11 > 0 THEN ARRAY[g, NULL] END AS list
	FROM generate_series(1, 6000) g; ANALYZE source;`

func TestBatchMerge(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run(batchSource + `CREATE TABLE t (id int PRIMARY KEY, gone int, a int CHECK (a < 100), p numeric(9, 2), s varchar, d date NOT NULL DEFAULT '2000-01-01');
		ALTER TABLE t DROP gone; CREATE INDEX ON t (a, s) WHERE p > 3; INSERT INTO t SELECT id, id % 5, p + 1, s FROM source WHERE id % 3 > 0;
		CREATE TABLE child (id int REFERENCES t ON DELETE CASCADE); INSERT INTO child SELECT id FROM t WHERE a = 1; ANALYZE t`)
	const digest = `SELECT count(*), sum(hashtext(t::text)), (SELECT count(*) FROM child), (SELECT max(bt_index_check(indexrelid, true)::text) FROM pg_index WHERE indrelid = 't'::regclass),
		(SELECT (n_tup_ins, n_tup_upd, n_tup_del) = (0, 0, 0) FROM pg_stat_xact_user_tables WHERE relname = 't') FROM t`
	const upsert = "WHEN MATCHED THEN UPDATE SET a = u.a, p = t.p + u.p, s = u.s WHEN NOT MATCHED THEN INSERT VALUES (u.id, u.a, u.p, u.s, u.d)"
	const repeated = "(TABLE source UNION ALL SELECT * FROM source WHERE id IN (%d, 5000))"
	for _, m := range [][2]string{
		{"source", upsert},
		{"source", "WHEN NOT MATCHED AND u.even THEN INSERT (id, s) VALUES (u.id, 'new') WHEN MATCHED AND t.a = 1 THEN DELETE WHEN MATCHED AND u.a > 4 THEN DO NOTHING " + upsert},
		{"source", "WHEN MATCHED AND u.a = 0 THEN DELETE WHEN MATCHED THEN UPDATE SET a = 60 / u.a"},
		{"source", "WHEN MATCHED THEN UPDATE SET id = -t.id"},
		{"source", "WHEN MATCHED THEN UPDATE SET a = CASE u.id WHEN 1501 THEN 100 ELSE 1 / (u.id - 1600) END"},
		{"source", "WHEN MATCHED AND 1 / (u.id - 1501) < 5 THEN DELETE WHEN NOT MATCHED THEN INSERT (id, d) VALUES (u.id, nullif(u.d, date '2026-01-01' + 1500))"},
		{fmt.Sprintf(repeated, 4999), upsert},
		{fmt.Sprintf(repeated, 4998), "WHEN NOT MATCHED THEN INSERT VALUES (u.id)"},
		{fmt.Sprintf(repeated, 4999), "WHEN MATCHED THEN DELETE"},
		{"(SELECT id / 2 AS id, even FROM source)", "WHEN MATCHED AND u.even THEN UPDATE SET a = 0 WHEN MATCHED THEN DO NOTHING"},
		{"(SELECT id / 2 AS id FROM source)", "WHEN MATCHED THEN UPDATE SET a = 0"},
	} {
		wantSameEffects(t, n.Conn, "MERGE INTO t USING "+m[0]+" u ON t.id = u.id "+m[1], digest, "disabled_optimizations = 'batch-merge'", "forced_fallbacks = 'batch-merge'")
	}

	// After a concurrent update or delete, the WHEN conditions are evaluated again for that row.
	other, done := n.As("postgres"), make(chan error)
	n.Run("BEGIN; UPDATE t SET a = 50 WHERE id = 1501; DELETE FROM t WHERE id = 1502")
	go func() {
		_, err := other.Try("MERGE INTO t USING source u ON t.id = u.id WHEN MATCHED AND t.a = 50 THEN UPDATE SET a = 51 WHEN MATCHED THEN UPDATE SET a = 7 WHEN NOT MATCHED THEN INSERT VALUES (u.id, 8)")
		done <- err
	}()
	n.As("postgres").Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	n.Run("COMMIT")
	nodetest.Must(t, <-done)
	n.Want("SELECT a, count(*) FROM t GROUP BY a ORDER BY a", "7|3998", "8|2001", "51|1")
}

func TestBatchLoad(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run(batchSource + "CREATE TYPE pair AS (a int, s text); CREATE TABLE parent AS SELECT id FROM source WHERE id <> 5000; ALTER TABLE parent ADD PRIMARY KEY (id)")
	const digest = `SET LOCAL datapunk.disabled_optimizations = 'column-segments';
		SELECT md5(string_agg(t::text, '')), count(DISTINCT ctid), (SELECT max(bt_index_check(indexrelid, true)::text) FROM pg_index WHERE indrelid = 't'::regclass) FROM t`
	like := func(rest string) string {
		return "CREATE TABLE t (LIKE source" + rest + "); INSERT INTO t SELECT * FROM source"
	}
	for _, sql := range []string{
		"CREATE TABLE t AS SELECT *, 1 AS one, NULL::text AS none, p * 1e30 AS wide, md5(s)::uuid, a::int2 AS small, p::real AS f FROM source WHERE a <> 2",
		"CREATE TABLE t AS SELECT id, (a, s)::pair, CASE WHEN id % 900 = 0 THEN repeat(s, 100000) END AS large FROM source",
		"CREATE TABLE t AS SELECT id, CASE WHEN id % 2500 = 0 THEN repeat(s, 100000) ELSE s END FROM source",
		like(", PRIMARY KEY (d, id), UNIQUE (id), CHECK (id > 0)"),
		like(", twice int GENERATED ALWAYS AS (2 * a) STORED, n int GENERATED ALWAYS AS IDENTITY"),
		like(", FOREIGN KEY (id) REFERENCES parent"),
		like(", CHECK (id <> 3000)"),
		like(", CHECK (id <> 1)"),
		like(", PRIMARY KEY (p)"),
		"CREATE TABLE t (LIKE source, CHECK (id <> 3001)); CREATE INDEX ON t ((1 / (id - 3000))); INSERT INTO t TABLE source",
		"CREATE TABLE t (gone text, LIKE source); ALTER TABLE t DROP gone; INSERT INTO t TABLE source; INSERT INTO t VALUES (0)",
	} {
		wantSameEffects(t, n.Conn, sql, digest, "disabled_optimizations = 'batch-load'")
	}
}
