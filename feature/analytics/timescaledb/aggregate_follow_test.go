package timescaledb

import (
	"fmt"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
)

func TestManagedBucketsChangeOnlyByRefresh(t *testing.T) {
	testsize.Slow(t)
	for name, manage := range map[string]string{
		"no data": " WITH NO DATA;" + refreshAll,
		"window":  "; CALL refresh_continuous_aggregate('daily', '2024-01-03', NULL)",
		"policy":  ";" + idlePolicy + "; SELECT remove_continuous_aggregate_policy('daily')",
	} {
		t.Run(name, func(t *testing.T) {
			simulation.Run(t, func(t *testing.T) {
				_, c := start(t)
				c.Run(sales + daily + manage)
				c.Run("DELETE FROM sale WHERE amount < 4; INSERT INTO sale VALUES ('2024-01-04', 1)")
				c.Want("SELECT pg_sleep(10);"+sums, "1 2 4 8")
				c.Want("CALL refresh_continuous_aggregate('daily', '2024-01-02', '2024-01-04');"+sums, "1 4 8")
			})
		})
	}
}

func TestFollowsJoinedTables(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testFollowsJoinedTables)
}

func testFollowsJoinedTables(t *testing.T) {
	_, c := start(t)
	c.Run(sales + `CREATE TABLE rate (r int, seen int); INSERT INTO rate VALUES (1, 0); CREATE VIEW v AS SELECT r FROM rate;
		CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous) AS SELECT time_bucket('1 day', ts) AS day, sum(amount * r) FROM sale, v GROUP BY 1`)
	c.Want("UPDATE rate SET seen = 1; SELECT state FROM datapunk.incremental_views", "current")
	for _, step := range [][2]string{{"UPDATE rate SET r = 2", "2 4 8 16"}, {"INSERT INTO rate VALUES (1)", "3 6 12 24"},
		{"CREATE OR REPLACE VIEW v AS SELECT r FROM rate WHERE r = 1", "1 2 4 8"}, {"TRUNCATE rate", "NULL"}} {
		c.Run(step[0])
		c.Await(sums, step[1])
	}
	// The commits before a policy are applied, and later ones are not.
	c.Run("INSERT INTO rate VALUES (1);" + idlePolicy)
	c.Want("DELETE FROM rate;"+refreshAll+";"+sums, "1 2 4 8")
}

func TestFollowsUnusualJoins(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testFollowsUnusualJoins)
}

func testFollowsUnusualJoins(t *testing.T) {
	_, c := start(t)
	const create = "CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous) AS SELECT time_bucket('1 day', ts) AS day, "
	c.Run(sales + "CREATE VIEW top AS SELECT max(amount) top FROM sale; CREATE TABLE wanted AS VALUES (1), (2), (3)")
	for _, top := range []string{"top", "LATERAL (SELECT max(amount) top FROM sale) x"} {
		c.Run(create + "sum(top - amount) FROM sale, " + top + " GROUP BY 1; SELECT pg_sleep(5); UPDATE sale SET amount = 9 WHERE amount = 8")
		c.Await(sums, "8 7 5 0")
		c.Run("DROP MATERIALIZED VIEW daily; UPDATE sale SET amount = 8 WHERE amount = 9")
	}
	// A row without a time is in no bucket.
	c.Want(create+"sum(column1) FROM wanted LEFT JOIN sale ON amount = column1 GROUP BY 1;"+sums, "1 2")
}

// Dropping an aggregate blocks the writers that append to its log, which SELECT must not allow.
func TestFollowingNeedsTrigger(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testFollowingNeedsTrigger)
}

func testFollowingNeedsTrigger(t *testing.T) {
	n, c := start(t)
	alice := n.As("alice")
	c.Run("CREATE TABLE rate AS SELECT 1 r; GRANT SELECT ON rate TO alice")
	wantNotice(t, alice, sales+"CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous) AS SELECT time_bucket('1 day', ts) AS day, sum(amount * r) FROM sale, rate GROUP BY 1", "does not follow")
	c.Want("SELECT count(*) FROM ("+problems+") p", "1")
	alice.Run("BEGIN; DROP MATERIALIZED VIEW daily")
	c.Run("SET lock_timeout = '1s'; UPDATE rate SET r = 2")
	alice.Run("ROLLBACK")
	c.Run("GRANT TRIGGER ON rate TO alice")
	c.Run("UPDATE rate SET r = 3")
	c.Await(sums, "3 6 12 24")
}

func TestAttachBesideNewAggregate(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testAttachBesideNewAggregate)
}

func testAttachBesideNewAggregate(t *testing.T) {
	n, c := start(t)
	c.Run(sales + "CREATE TABLE loaded (LIKE sale); INSERT INTO loaded VALUES ('2024-02-01', 16)")
	c.Run("BEGIN;" + daily)
	n.As("postgres").Run("ALTER TABLE sale ATTACH PARTITION loaded FOR VALUES FROM ('2024-02-01') TO ('2024-02-02')")
	c.Run("COMMIT")
	c.Want(refreshAll+";"+sums, "1 2 4 8 16")
}

// The watch invalidates whole chunks, which must not cost a bucket the rows of its dropped ones.
func TestWatchSparesDroppedBuckets(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testWatchSparesDroppedBuckets)
}

func testWatchSparesDroppedBuckets(t *testing.T) {
	n, c := start(t)
	open := n.As("postgres")
	c.Run(sales)
	open.Run("BEGIN; INSERT INTO sale VALUES ('2024-01-04', 16)")
	c.Run("CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous) AS SELECT time_bucket('36 hours', ts, timestamp '2024-01-01') AS day, sum(amount) FROM sale GROUP BY 1")
	c.Run("INSERT INTO sale VALUES ('2024-01-02', 32); SELECT drop_chunks('sale', date '2024-01-02')")
	c.Run("INSERT INTO sale VALUES ('2024-01-02 20:00', 64)")
	open.Run("COMMIT")
	c.Want(refreshAll+";"+sums, "33 70 24")
}

// Invariant L3 of package invalidation.
func TestNewAggregateBlocksNoWriter(t *testing.T) {
	testsize.Slow(t)
	for _, clause := range []string{"", " WITH NO DATA;" + refreshAll} {
		t.Run(clause, func(t *testing.T) {
			simulation.Run(t, func(t *testing.T) {
				n, c := start(t)
				before, during := n.As("postgres"), n.As("postgres")
				c.Run(sales)
				before.Run("BEGIN; INSERT INTO sale VALUES ('2024-01-01', 10)")
				during.Run("SET lock_timeout = '1s'; PREPARE p AS INSERT INTO sale VALUES ('2024-01-02', 20)")
				c.Run("SET lock_timeout = '1s'; BEGIN;" + daily + clause)
				during.Run("EXECUTE p; INSERT INTO sale VALUES ('2024-02-01', 5)")
				c.Run("COMMIT")
				c.Want("SELECT pg_sleep(5);"+refreshAll+";"+sums, "1 22 4 8 5")
				before.Run("COMMIT")
				c.Want("SELECT pg_sleep(5);"+refreshAll+";"+sums, "11 22 4 8 5")
				during.Run("EXECUTE p")
				c.Want("CALL refresh_continuous_aggregate('daily', NULL, NULL);"+sums, "11 42 4 8 5")
			})
		})
	}
}

func TestAggregateQueries(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	c.Run(`SET timezone = 'America/New_York'; CREATE TABLE m (at timestamptz NOT NULL, d int, v int) WITH (tsdb.hypertable, tsdb.chunk_interval = '1 day');
		INSERT INTO m SELECT timestamptz '2024-03-01' + g * interval '1 hour', g % 2, g FROM generate_series(1, 100) g; CREATE TABLE device AS SELECT 1 id, 'a' name`)
	queries := []string{
		"time_bucket('1 day', at) b, sum(v) FILTER (WHERE extract(hour FROM at) < 6), concat(min(v), '-', max(at)), jsonb_build_object('top', max(v)) FROM m GROUP BY 1",
		"time_bucket('1 day', at) + interval '1 day' b, d, sum(v) FROM m GROUP BY time_bucket('1 day', at), d",
		"d, max(v) FROM m GROUP BY d, time_bucket('1 day', at, 'Asia/Tokyo') HAVING count(*) > 1 ORDER BY 2",
		"time_bucket('1 day', at), d, rank() OVER (PARTITION BY time_bucket('1 day', at) ORDER BY sum(v)) FROM m GROUP BY 1, 2",
		"time_bucket('1 day', at), name, count(*) FROM m LEFT JOIN LATERAL (SELECT name FROM device WHERE id = d) x ON true GROUP BY 1, 2",
		"time_bucket(coalesce(NULL, CASE WHEN 1 < 2 THEN interval '1 day' END), at, 'UTC'::varchar), count(*) FROM m GROUP BY 1",
		"time_bucket('1 day', at), name, count(*) FROM device LEFT JOIN m ON id = d GROUP BY 1, 2",
		"time_bucket('1 day', at), sum(v) FROM m, LATERAL (SELECT min(d) least FROM m o WHERE o.d = m.d) x WHERE d = least GROUP BY 1",
	}
	all := func(relation string) string {
		return "SELECT string_agg(r::text, ' ' ORDER BY r::text) FROM " + relation + " r"
	}
	utc := n.As("postgres")
	for i, q := range queries {
		name := fmt.Sprint("a", i)
		c.Run("CREATE MATERIALIZED VIEW " + name + " WITH (tsdb.continuous, tsdb.materialized_only = false) AS SELECT " + q + " WITH NO DATA")
		c.Want("SELECT mode FROM datapunk.incremental_views WHERE view = '"+name+"'::regclass", "windowed")
		utc.Run("CALL refresh_continuous_aggregate('" + name + "', NULL, '2024-03-04')")
		c.Want(all(name), c.Run(all("(SELECT "+q+")")))
		utc.Run("UPDATE m SET v = v + 1 WHERE at < '2024-03-03'; CALL refresh_continuous_aggregate('" + name + "', NULL, NULL)")
		c.Want(all("ONLY "+name), c.Run(all("(SELECT "+q+")")))
	}
	c.Run("SELECT drop_chunks('m', timestamptz '2024-03-03'); DROP MATERIALIZED VIEW a4, a6")
	c.Run("ALTER MATERIALIZED VIEW a1 SET (tsdb.compress); ALTER MATERIALIZED VIEW a2 SET (tsdb.compress); SELECT compress_chunk(show_chunks('a2'))")
	c.Run("CREATE VIEW buckets AS SELECT datapunk_bucket FROM a1; INSERT INTO m VALUES ('2024-04-01', 0, 1)")
	c.Want("SELECT count(DISTINCT datapunk_bucket) FROM buckets", "6")
	t.Run("restored", func(t *testing.T) {
		restored := restore(t, n, "postgres")
		for i := range 4 {
			name := fmt.Sprint("a", i)
			restored.Want("SET timezone = 'America/New_York'; REFRESH MATERIALIZED VIEW "+name+";"+all(name), c.Run(all(name)))
		}
	})
}

func TestEditBuckets(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	bob := n.As("bob")
	c.Run(sales + daily + " WITH NO DATA; GRANT SELECT ON daily TO bob")
	bob.Fails("DELETE FROM daily", "permission denied")
	bob.Fails("SELECT _timescaledb_functions.buckets_edited('daily'::regclass, 0, 0, true)", "permission denied")
	c.Run("GRANT INSERT ON daily TO bob")
	bob.Run("INSERT INTO daily VALUES ('2020-01-01', 5), ('2024-01-01', 100)")
	if tag := bob.Copy("COPY daily FROM STDIN", "2019-01-01\t3\n"); tag != "COPY 1" {
		t.Error(tag)
	}
	c.Fails("INSERT INTO daily VALUES ('2020-01-02', 1), (NULL, 1), ('2020-01-03', 1)", "23502")
	c.Want(refreshAll+";"+sums, "3 5 1 2 4 8")
	c.Want("UPDATE daily SET sum = 6 WHERE sum = 5; DELETE FROM daily WHERE sum = 2;"+refreshAll+";"+sums, "3 6 1 4 8")
	c.Want(`MERGE INTO daily USING (VALUES (timestamp '2018-01-01'), ('2019-01-01')) s (day) ON s.day = daily.day
		WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (s.day, 7); REFRESH MATERIALIZED VIEW daily;`+sums, "7 6 1 2 4 8")
	c.Want("TRUNCATE daily;"+sums, "NULL")
	c.Want(refreshAll+";"+sums, "1 2 4 8")
}

// Dumps of earlier releases create incremental views.
func TestConvertIncrementalViews(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testConvertIncrementalViews)
}

func testConvertIncrementalViews(t *testing.T) {
	_, c := start(t)
	const modes = "SELECT string_agg(mode, ' ' ORDER BY view::text) FROM datapunk.incremental_views"
	c.Run(sales + "CREATE MATERIALIZED VIEW daily WITH (" + keepsDropped + ", datapunk.bucket_column = 1)" + dailyQuery +
		"; CREATE MATERIALIZED VIEW plain WITH (" + keepsDropped + ")" + dailyQuery +
		"; CREATE MATERIALIZED VIEW stale WITH (" + keepsDropped + ", datapunk.bucket_column = 1) AS SELECT time_bucket('1 day', ts), 8 / sum(amount) q FROM sale GROUP BY 1" +
		"; CREATE MATERIALIZED VIEW weekly WITH (" + keepsDropped + ", datapunk.bucket_column = 1) AS SELECT time_bucket('7 days', ts), sum(amount) FROM sale GROUP BY 1" +
		"; SELECT drop_chunks('sale', date '2024-01-02'); INSERT INTO sale VALUES ('2024-01-02', -2)")
	c.Await(modes, "windowed deferred windowed deferred")
	c.Want(sums, "1 0 4 8")
	c.Run("INSERT INTO sale VALUES ('2024-01-02', 1)")
	c.Await(sums, "1 1 4 8")
	c.Await("SELECT sum(q) FROM stale", "19")

	c.Want("CALL refresh_continuous_aggregate('weekly', NULL, NULL); SELECT sum FROM weekly", "14") // it needs the state of the dropped chunk
	c.Run("DROP MATERIALIZED VIEW weekly")

	// A window converts one without a bucket column.
	c.Run("CALL refresh_continuous_aggregate('plain', '2024-01-03', NULL); DELETE FROM sale WHERE amount = 4")
	c.Want("REFRESH MATERIALIZED VIEW plain; SELECT sum(sum), (SELECT count(*) FROM datapunk_retained.contributions) FROM plain", "10|0")
}

func TestRefreshInBatches(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testRefreshInBatches)
}

func testRefreshInBatches(t *testing.T) {
	_, c := start(t)
	c.Run(sales + daily + " WITH NO DATA")
	const add = "SELECT add_continuous_aggregate_policy('daily', NULL, interval '-100 years', '1 day', initial_start => now() + '1 day', "
	c.Fails(add+"buckets_per_batch => -1)", "negative")
	job := c.Run(add + "buckets_per_batch => 1, max_batches_per_execution => 2)")
	c.Fails("SELECT add_continuous_aggregate_policy('daily', interval '-100 years', NULL, '1 day')", "0A000")
	c.Want("CALL run_job("+job+");"+sums, "4 8")
	c.Run("SELECT alter_job(" + job + `, config => '{"buckets_per_batch": 1, "max_batches_per_execution": 1, "refresh_newest_first": false}')`)
	c.Want("CALL run_job("+job+");"+sums, "1 4 8")
	c.Run("UPDATE sale SET amount = amount * 10; SELECT alter_job(" + job + `, config => '{"buckets_per_batch": 1}', next_start => now())`)
	c.Await(sums, "10 20 40 80")
	c.Want(`TRUNCATE daily; CALL refresh_continuous_aggregate('daily', NULL, NULL, options => '{"buckets_per_batch": 3, "max_batches_per_execution": 1}');`+sums, "20 40 80")
}
