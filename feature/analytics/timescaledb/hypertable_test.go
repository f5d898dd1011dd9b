package timescaledb

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"sync"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"

	_ "datapunk/feature/analytics/incremental"
	_ "datapunk/feature/security/compliance"
)

func start(t *testing.T) (*nodetest.Node, *nodetest.Conn) {
	n := nodetest.Start(t)
	n.As("postgres").Run(`ALTER ROLE ALL SET search_path = "$user", public, _timescaledb_internal`) // so that tests need not qualify chunks
	c := n.As("postgres")
	c.Run("CREATE EXTENSION timescaledb; SET timezone = 'UTC'; CREATE USER alice; CREATE USER bob; GRANT CREATE ON SCHEMA public TO alice")
	return n, c
}

func TestChunks(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	alice, bob := n.As("alice"), n.As("bob")
	alice.Run(`CREATE TABLE device (id int PRIMARY KEY); INSERT INTO device VALUES (1);
		CREATE TABLE m (ts timestamptz, device int REFERENCES device); CREATE VIEW v AS TABLE m; GRANT INSERT ON m, device TO bob`)
	bob.Fails("SELECT create_hypertable('m', 'ts')", "must be owner")
	alice.Fails("SELECT create_hypertable('m', by_range('ts', interval '-1 day'))", "invalid partition width")
	alice.Want("SELECT table_name, created FROM create_hypertable('m', 'ts', chunk_time_interval => interval '1 day')", "m|t")
	alice.Want("SELECT created FROM create_hypertable('m', by_range('ts'), if_not_exists => true)", "f")
	alice.Fails("SELECT create_hypertable('m', 'ts')", "TS110")

	// An open reader and an open writer block nobody.
	c.Run("BEGIN; TABLE m")
	bob.Run("BEGIN; INSERT INTO device VALUES (2); INSERT INTO m VALUES ('2024-01-01 10:00Z', 2)")
	alice.Run("INSERT INTO m VALUES ('2024-01-01 11:00Z', 1), ('2024-01-02 11:00Z', 1)")
	bob.Run("ROLLBACK")
	c.Run("COMMIT")
	bob.Fails("TABLE m_p20240101", "permission denied")
	bob.Fails("INSERT INTO m VALUES ('2024-01-02Z', 2)", "23503")
	bob.Fails("SELECT drop_chunks('m', now())", "must be owner")
	alice.Fails("DELETE FROM device", "23503")
	alice.Run("SELECT set_chunk_time_interval('m', interval '1 month')")
	if got := bob.Copy("COPY m FROM STDIN", "2024-01-20Z\t1\n2024-02-29Z\t1\n"); got != "COPY 2" {
		t.Fatal(got)
	}
	c.Want("SELECT chunk_name, range_end::date FROM timescaledb_information.chunks ORDER BY 1",
		"m_p20240101|2024-01-02", "m_p20240102|2024-01-03", "m_p20240103|2024-02-01", "m_p20240201|2024-03-01")
	c.Want("SELECT show_chunks('m', older_than => '2024-02-02', newer_than => date '2024-01-03')", "m_p20240103")
	alice.Want("SELECT drop_chunks('m', timestamptz '2024-01-02 23:00Z')", "_timescaledb_internal.m_p20240101")
	c.Run("INSERT INTO m VALUES ('infinity'), ('-infinity'), ('0044-03-15 BC'); UPDATE m SET ts = ts + '1 year'")
	c.Want("SELECT count(*), hypertable_size('m') = (SELECT total_bytes FROM hypertable_detailed_size('m')) FROM v", "6|t")
	c.Run("ALTER TABLE m OWNER TO bob")
	bob.Want("SELECT count(*) > 0 FROM drop_chunks('m', now())", "t")

	c.Run("BEGIN; CREATE TABLE i (n int2) WITH (tsdb.hypertable, tsdb.partition_column = n, tsdb.chunk_interval = 10); INSERT INTO i VALUES (-32768), (-1), (32767)")
	c.Want("SELECT show_chunks('i')", "i_pmin", "i_pm10", "i_p32760")
	c.Want("ROLLBACK; SELECT to_regclass('i_pmin')", "NULL")
	c.Want("CREATE TEMP TABLE d (d date) PARTITION BY RANGE (d) WITH (datapunk.auto_partition = '1 year'); INSERT INTO d VALUES ('2024-05-05') RETURNING tableoid::regclass", "d_p20240101")
	c.Fails("CREATE TABLE x (ts timestamp) WITH (tsdb.hypertable, tsdb.other = 1)", "0A000")
}

func TestCutoffs(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	c.Run("CREATE TABLE m (ts timestamptz) WITH (tsdb.hypertable, tsdb.chunk_interval = '1 hour'); INSERT INTO m VALUES (now()), ('2024-02-01')")
	c.Run("CREATE TABLE d (ts date); SELECT create_hypertable('d', by_range('ts', interval '1 day')); INSERT INTO d VALUES ('2024-01-01'), ('2024-01-02')")
	c.Want("SELECT show_chunks('d', newer_than => timestamp '2024-01-01 12:00')", "d_p20240102")
	c.Run("SET datestyle = 'German, MDY'")
	c.Want("SELECT count(*) FROM drop_chunks('m', date '2024-01-03')", "0")
	c.Run("SET datestyle = 'SQL, MDY'; SET timezone = 'Asia/Shanghai'") // on input, CST is an American zone
	c.Want("SELECT count(*) FROM drop_chunks('m', interval '3 hours')", "1")
}

func TestMigrate(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	alice := n.As("alice")
	alice.Run(`CREATE TABLE m (gone int, id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, ts date, twice int GENERATED ALWAYS AS (2 * id) STORED);
		ALTER TABLE m DROP gone; INSERT INTO m (ts) SELECT date '2024-01-04' + g FROM generate_series(0, 20) g;
		CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE $$fired$$; END';
		CREATE TRIGGER fail BEFORE INSERT ON m FOR EACH ROW EXECUTE FUNCTION fail();
		ALTER TABLE m ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY`)
	alice.Fails("SELECT create_hypertable('m', 'ts')", "not empty")
	alice.Want("SELECT create_hypertable('m', 'ts', migrate_data => true); SELECT count(*) FROM m", "0")
	c.Want("SELECT count(*), sum(twice), count(DISTINCT tableoid) FROM m", "21|462|3")
	c.Fails("INSERT INTO m (ts) VALUES ('2024-01-05')", "fired")
	c.Fails("INSERT INTO m (ts) VALUES ('2025-01-05')", "fired")
}

func TestGlobalKeys(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	const table = "CREATE TABLE m (id int PRIMARY KEY, ts int, code int UNIQUE, n int DEFAULT 1) PARTITION BY RANGE (ts)"
	c.Fails(table, "must include all partitioning columns")
	c.Run(table + " WITH (datapunk.auto_partition = 10, datapunk.global_unique); INSERT INTO m VALUES (1, 1, 1), (2, 11, 2), (3, 1, NULL), (4, 11, NULL)")
	for _, sql := range []string{
		"INSERT INTO m VALUES (1, 21)", "INSERT INTO m_p10 VALUES (5, 11, 1)", "INSERT INTO m VALUES (5, 31), (5, 41)",
		"UPDATE m SET id = 1 WHERE id = 2", "UPDATE m SET code = 1 WHERE id = 2", "CREATE UNIQUE INDEX ON m (n) WHERE id < 3",
		"INSERT INTO m_p10 VALUES (1, 11) ON CONFLICT (id) DO UPDATE SET n = 2",
		"CREATE TABLE p (LIKE m); INSERT INTO p VALUES (1, -1); ALTER TABLE m ATTACH PARTITION p FOR VALUES FROM (-5) TO (0)",
	} {
		c.Fails(sql, "23505")
	}
	c.Fails("CREATE TABLE f (id int REFERENCES m)", "0A000")
	c.Fails("ALTER TABLE m RESET (datapunk.global_unique)", "must include")
	c.Run("UPDATE m SET ts = ts + 50; CREATE UNIQUE INDEX ON m (abs(code))")
	c.Want("INSERT INTO m VALUES (1, 5, 2) ON CONFLICT (code) DO UPDATE SET n = 7 RETURNING id, ts, n", "2|61|7")
	c.Want("INSERT INTO m VALUES (1, 5), (9, 5) ON CONFLICT DO NOTHING RETURNING id", "9")

	c.Run("TRUNCATE m")
	var wg sync.WaitGroup
	for range 4 {
		w := n.As("postgres")
		wg.Go(func() {
			for id := range 60 {
				if _, err := w.Try(fmt.Sprintf("INSERT INTO m VALUES (%d, %d) ON CONFLICT (id) DO UPDATE SET n = m.n + 1", id, rand.IntN(400))); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	n.Restart()
	c = n.As("postgres")
	c.Want("SELECT count(*), min(n), max(n) FROM m", "60|4|4")
	c.Fails("INSERT INTO m VALUES (1, 1000)", "23505")
}

func TestJobs(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testJobs)
}

func testJobs(t *testing.T) {
	n, c := start(t)
	alice, bob := n.As("alice"), n.As("bob")
	alice.Run(`CREATE TABLE m (ts timestamptz) WITH (timescaledb.hypertable); INSERT INTO m VALUES (now()), (now() - interval '1 month'), (now() - interval '1 year');
		ALTER TABLE m SET (timescaledb.compress, timescaledb.compress_orderby = 'ts'); CREATE TABLE log (who name, config jsonb);
		CREATE PROCEDURE work(id int, config jsonb) LANGUAGE plpgsql AS 'BEGIN INSERT INTO log VALUES (current_user, config); COMMIT; END'`)
	bob.Fails("SELECT add_retention_policy('m', interval '1 day')", "must be owner")
	alice.Run("SELECT add_retention_policy('m', interval '6 months', schedule_interval => '100 ms', initial_start => now())")
	c.Await("SELECT count(*) FROM m", "2")
	c.Run("CALL run_job(" + alice.Run("SELECT add_compression_policy('m', interval '1 day', initial_start => now() + '1 day')") + ")")
	c.Want("SELECT is_compressed FROM timescaledb_information.chunks ORDER BY range_start", "t", "f")
	alice.Want("SELECT add_compression_policy('m', interval '1 day', if_not_exists => true)", "-1")
	alice.Run("SELECT remove_retention_policy('m')")
	job := alice.Run(`SELECT add_job('work', '100 ms', '["it''s"]', now())`)
	c.Await("SELECT DISTINCT * FROM log", `alice|["it's"]`)
	alice.Await("SELECT last_run_status FROM timescaledb_information.job_stats WHERE job_id = "+job, "Success")
	bob.Want("SELECT count(*) FROM timescaledb_information.jobs", "0")
	bob.Fails("SELECT delete_job("+job+")", "not found")
	bob.Fails("CALL run_job("+job+")", "not found")
	alice.Want("SELECT scheduled FROM alter_job("+job+", scheduled => false)", "f")
	alice.Want("DROP TABLE m; SELECT proc_name FROM timescaledb_information.jobs", "work")
}

func TestSerializableSeesNewChunks(t *testing.T) {
	testsize.Slow(t)
	n, a := start(t)
	b := n.As("postgres")
	a.Run("CREATE TABLE m (ts timestamp) WITH (tsdb.hypertable)")
	a.Run("BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE m")
	b.Run("BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE m")
	a.Run("INSERT INTO m VALUES ('2024-01-01'); COMMIT")
	b.Fails("INSERT INTO m VALUES ('2025-01-01'); COMMIT", "40001")
}

func TestLegalHold(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	c.Run("CREATE TABLE m (id int PRIMARY KEY, ts timestamp) WITH (tsdb.hypertable); INSERT INTO m VALUES (1, '2020-01-02'); GRANT INSERT ON m TO bob")
	c.Run("SELECT datapunk.legal_hold('case', 'm')")
	n.As("bob").Run("INSERT INTO m VALUES (2, '2020-01-09')")
	c.Fails("SELECT drop_chunks('m', now())", "legal hold")
	c.Fails("TRUNCATE m_p20200109", "legal hold")
	c.Run("SELECT datapunk.release_legal_hold('case')")
	c.Want("SELECT count(*) FROM drop_chunks('m', now())", "2")
}

func TestContinuousAggregates(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	c := n.As("alice")
	const perDay = "SELECT time_bucket('1 day', ts) AS day, count(*), avg(v), last(v, ts) FROM m GROUP BY 1"
	c.Run("CREATE TABLE m (id serial PRIMARY KEY, ts timestamp, v int) WITH (tsdb.hypertable)")
	c.Run("CREATE MATERIALIZED VIEW lazy WITH (timescaledb.continuous) AS " + perDay + " WITH NO DATA")
	c.Run("CREATE MATERIALIZED VIEW live WITH (timescaledb.continuous, timescaledb.materialized_only = false) AS " + perDay)
	c.Run("CALL run_job(" + c.Run("SELECT add_continuous_aggregate_policy('lazy', NULL, interval '1 hour', '1 hour')") + ")")
	change := func(c *nodetest.Conn) {
		c.Run("INSERT INTO m (ts, v) SELECT timestamp '2024-01-01' + random() * interval '90 days', g FROM generate_series(1, 20) g")
		c.Run("UPDATE m SET ts = ts - interval '20 days' WHERE random() < 0.1; DELETE FROM m WHERE random() < 0.1")
		for _, view := range []string{"lazy", "live"} {
			c.Run("CALL refresh_continuous_aggregate('" + view + "', NULL, '2025-01-01')")
			c.Want("TABLE "+view+" ORDER BY 1", c.Run(perDay+" ORDER BY 1"))
		}
	}
	for range 3 {
		change(c)
	}
	c.Want("SELECT hypertable_name, view_name, materialized_only FROM timescaledb_information.continuous_aggregates ORDER BY 2", "m|lazy|t", "m|live|f")
	t.Run("restored", func(t *testing.T) {
		nodetest.Need(t, "pg_dump")
		n.As("postgres").Run("CREATE DATABASE copy")
		restore := exec.Command("bash", "-o", "pipefail", "-c", `pg_dump "$0" | psql -Xq -v ON_ERROR_STOP=1 "$1"`, n.URL("postgres", "postgres"), n.URL("postgres", "copy"))
		if out, err := restore.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		restored := nodetest.Connect(t, n.URL("alice", "copy"))
		change(restored)
		restored.Fails("INSERT INTO m SELECT min(id), '2030-01-01' FROM m", "23505")
		restored.Want("SELECT hypertable_name FROM timescaledb_information.jobs", "m", "lazy")
	})
	rows := c.Run("SELECT count(*) FROM m")
	c.Run("SELECT drop_chunks('m', date '2030-01-01')")
	c.Run("CALL refresh_continuous_aggregate('lazy', NULL, NULL)")
	c.Run("ALTER MATERIALIZED VIEW lazy SET (timescaledb.materialized_only = false)")
	c.Want("SELECT sum(count) FROM lazy UNION ALL SELECT sum(count) FROM live", rows, rows)
}

func TestJobsNeedSetRole(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "datapunk.compatibility=17")
	c := n.As("postgres")
	c.Run(`CREATE EXTENSION timescaledb; CREATE USER alice; CREATE USER bob; GRANT alice TO bob WITH INHERIT TRUE, SET FALSE;
		CREATE PROCEDURE work(int, jsonb) LANGUAGE sql AS ''`)
	bob, job := n.As("bob"), n.As("alice").Run("SELECT add_job('work', '1 day', scheduled => false)")
	const columns = "application_name, schedule_interval, proc_schema, proc_name, owner, scheduled, initial_start"
	statements := []string{"SELECT alter_job(" + job + ", config => '1')", "CALL run_job(" + job + ")",
		"INSERT INTO _timescaledb_config.bgw_job (" + columns + ") SELECT " + columns + " FROM _timescaledb_config.bgw_job"}
	for _, sql := range statements {
		bob.Fails(sql, "must be able to SET ROLE")
	}
	c.Run("GRANT alice TO bob WITH SET TRUE")
	for _, sql := range statements {
		bob.Run(sql)
	}
}
