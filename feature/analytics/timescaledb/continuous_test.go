package timescaledb

import (
	"fmt"
	"os/exec"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// keepsDropped are the parameters with which earlier releases made a continuous aggregate.
const keepsDropped = "datapunk.incremental = deferred, datapunk.keep_dropped = on"

// The table "every" has all rows that the hypertable ever had. The weekly buckets straddle the dropped chunks.
func TestDroppedChunksSurviveRefreshAndRestore(t *testing.T) {
	testsize.Slow(t)
	n, admin := start(t)
	admin.Run("GRANT CREATE ON DATABASE postgres TO alice")
	c := n.As("alice")
	c.Run(`CREATE SCHEMA old; CREATE TYPE mood AS ENUM ('sad', 'fine'); CREATE TABLE device (id int PRIMARY KEY, name text); INSERT INTO device VALUES (0, 'a'), (1, 'b');
		CREATE TABLE m (gone int, ts timestamp, d int, k mood, v numeric, f float8) WITH (tsdb.hypertable, tsdb.chunk_interval = '3 days');
		ALTER TABLE m DROP gone; CREATE TABLE every (LIKE m); SET datestyle = German; SET extra_float_digits = -12`)
	queries := []string{
		"k, count(*), count(v) c, sum(v), avg(v), min(v), max(ts), sum(f) f FROM %s WHERE f > 1 GROUP BY 1, 2 HAVING count(*) > 1",
		"k, first(f, ts), count(DISTINCT d) FROM %s GROUP BY 1, 2",
		"name, sum(v) FROM %s JOIN device ON id = d GROUP BY 1, id", // pg_dump puts it after the primary key
	}
	query := func(i int, table string) string {
		return fmt.Sprintf("SELECT time_bucket('7 days', ts), "+queries[i], table)
	}
	insert := func(c *nodetest.Conn) {
		c.Run(`WITH i AS (INSERT INTO m SELECT timestamp '2024-01-01' + random() * interval '20 days', g % 2, ('{sad,fine}'::mood[])[g % 3], nullif(g % 7, 0) * 1.50, g / 8.0
			FROM generate_series(1, 200) g RETURNING *) INSERT INTO every TABLE i`)
	}
	check := func(c *nodetest.Conn, how string) {
		t.Helper()
		for i := range queries {
			c.Want(fmt.Sprintf("REFRESH MATERIALIZED VIEW %s new.w%d; TABLE new.w%[2]d ORDER BY 1, 2", how, i), c.Run(query(i, "every")+" ORDER BY 1, 2"))
		}
	}
	for i := range queries {
		c.Run(fmt.Sprintf("CREATE MATERIALIZED VIEW old.v%d WITH (%s) AS %s", i, keepsDropped, query(i, "m")))
	}
	const drop = "SELECT drop_chunks('m', date '2024-01-13')"
	insert(c)
	c.Run("BEGIN;" + drop + "; ROLLBACK")
	c.Run(drop)
	insert(c)
	c.Run(drop)
	c.Run("RESET ALL; ALTER SCHEMA old RENAME TO new; ALTER TABLE new.v0 RENAME TO w0; ALTER TABLE new.v1 RENAME TO w1; ALTER TABLE new.v2 RENAME TO w2")
	check(c, "CONCURRENTLY")
	check(c, "")
	c.Run("REFRESH MATERIALIZED VIEW new.w0 WITH NO DATA")
	check(c, "")
	c.Fails("TABLE datapunk_retained.contributions", "permission denied")
	const saved = "SELECT DISTINCT view, content::jsonb ? 'rows' FROM datapunk_retained.contributions ORDER BY 1"
	admin.Want(saved, "new.w0|f", "new.w1|t", "new.w2|t")

	t.Run("restored", func(t *testing.T) {
		nodetest.Need(t, "pg_dump")
		admin.Run("CREATE DATABASE copy")
		restore := exec.Command("sh", "-c", `pg_dump -Fc -f "$2" "$0" && pg_restore -e -j 3 -d "$1" "$2"`,
			n.URL("postgres", "postgres"), n.URL("postgres", "copy"), t.TempDir()+"/dump")
		if out, err := restore.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		restored := nodetest.Connect(t, n.URL("alice", "copy"))
		check(restored, "CONCURRENTLY")
		restored.Run("SET timescaledb.follow_deletions = on; WITH d AS (DELETE FROM m WHERE f > 9 RETURNING ts) DELETE FROM every WHERE ts IN (TABLE d)")
		insert(restored)
		check(restored, "CONCURRENTLY")
	})

	c.Run("ALTER MATERIALIZED VIEW new.w0 RESET (datapunk.keep_dropped); DROP MATERIALIZED VIEW new.w1")
	c.Want("REFRESH MATERIALIZED VIEW new.w0; TABLE new.w0 ORDER BY 1, 2", c.Run(query(0, "m")+" ORDER BY 1, 2"))
	admin.Want(saved, "new.w2|t")
	c.Run("DROP SCHEMA new CASCADE")
	admin.Want(saved)
}

func TestDroppedChunksOfChangedViews(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	c.Run(`CREATE TABLE m (ts timestamp, v int) WITH (tsdb.hypertable); GRANT ALL ON m TO alice;
		INSERT INTO m SELECT unnest('{2020-01-01,2021-01-01}'::date[]), g FROM generate_series(1, 30000) g;
		CREATE VIEW q AS SELECT v, count(*) n FROM m GROUP BY 1; ALTER VIEW q OWNER TO alice`)
	const create = "CREATE MATERIALIZED VIEW %s WITH (tsdb.continuous) AS SELECT sum(n) FROM q;"
	n.As("alice").Run(fmt.Sprintf(create, "total"))
	c.Run("SELECT drop_chunks('m', date '2020-06-01'); REVOKE ALL ON m FROM alice; SELECT drop_chunks('m', date '2021-06-01'); GRANT ALL ON m TO alice")
	c.Want("REFRESH MATERIALIZED VIEW total; TABLE total", "60000")

	c.Run("INSERT INTO datapunk_retained.contributions SELECT 'public.orphan', id, content FROM datapunk_retained.contributions")
	n.As("alice").Want(fmt.Sprintf(create, "orphan")+"TABLE orphan", "NULL")
	c.Want("REFRESH MATERIALIZED VIEW orphan; TABLE orphan", "NULL")

	c.Run("CREATE OR REPLACE VIEW q AS SELECT v, sum(v) n FROM m GROUP BY 1")
	c.Fails("REFRESH MATERIALIZED VIEW total", "does not fit")
	c.Fails("TABLE total", "is stale")
	c.Run("CREATE OR REPLACE VIEW q AS SELECT v, count(*) n FROM m GROUP BY 1")
	c.Want("REFRESH MATERIALIZED VIEW total; TABLE total", "60000")
}

// A window would protect nothing in an incremental view.
func TestQueryWithoutBuckets(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	wantNotice(t, c, sales+"CREATE MATERIALIZED VIEW v WITH (tsdb.continuous) AS SELECT count(*) FROM sale", "is an incremental view")
	c.Fails("SELECT add_continuous_aggregate_policy('v', '3 days', interval '1 hour', '1 hour')", "0A000")
	c.Fails("CALL refresh_continuous_aggregate('v', '2024-01-02', NULL)", "0A000")
	job := c.Run("SELECT add_continuous_aggregate_policy('v', NULL, interval '1 hour', '1 hour')")
	c.Fails("SELECT alter_job("+job+`, config => '{"start_offset": "3 days"}')`, "0A000")
	c.Fails("CALL _timescaledb_functions.policy_refresh_continuous_aggregate("+job+`, '{"start_offset": "3 days"}')`, "0A000")
	c.Want("SET timescaledb.follow_deletions = on; DELETE FROM sale WHERE amount = 1; CALL refresh_continuous_aggregate('v', NULL, NULL); TABLE v", "3")
}
