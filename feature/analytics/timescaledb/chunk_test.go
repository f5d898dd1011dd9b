package timescaledb

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// tenDays is a hypertable with a global key, foreign keys in both directions, and views that follow it.
const tenDays = `CREATE TABLE device (id int PRIMARY KEY); INSERT INTO device VALUES (1), (2);
	CREATE TABLE m (ts date, id serial UNIQUE, device int DEFAULT 1 REFERENCES device, PRIMARY KEY (ts, id)) WITH (tsdb.hypertable, tsdb.partition_column = ts, tsdb.chunk_interval = '1 day');
	INSERT INTO m SELECT date '2024-01-01' + g FROM generate_series(0, 9) g;
	CREATE TABLE note (ts date, id int, FOREIGN KEY (ts, id) REFERENCES m); INSERT INTO note VALUES ('2024-01-05', 5);
	CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous) AS SELECT time_bucket('1 day', ts), count(*) FROM m GROUP BY 1;
	CREATE PUBLICATION everything FOR TABLE m;`

// later starts a statement, lets it reach its lock wait, and returns a function that waits for its result.
func later(c *nodetest.Conn, sql string) func() string {
	done := make(chan string, 1)
	go func() {
		got, err := c.Try(sql)
		if err != nil {
			got = nodetest.Describe(err)
		}
		done <- got
	}()
	time.Sleep(3 * time.Second)
	return func() string { return <-done }
}

func wantResult(t *testing.T, result func() string, want string) {
	t.Helper()
	if got := result(); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRetentionLocksOnlyItsChunks(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testRetentionLocksOnlyItsChunks)
}

func testRetentionLocksOnlyItsChunks(t *testing.T) {
	n, c := start(t)
	c.Run(tenDays + "SET lock_timeout = '10ms'")
	report, retention := n.As("postgres"), n.As("postgres")
	const work = `INSERT INTO m VALUES ('2024-01-10'), (date '2025-01-01' + currval('m_id_seq')::int); INSERT INTO note VALUES ('2024-01-05', 5);
		UPDATE device SET id = id; SELECT count(*) FROM m WHERE ts > '2024-01-08'; TABLE daily;`

	report.Run("BEGIN; SELECT count(*) FROM m WHERE ts > '2024-01-08'; TABLE note; TABLE device; TABLE daily; INSERT INTO m VALUES ('2024-01-09')")
	c.Want("SELECT count(*) FROM drop_chunks('m', date '2024-01-02')", "1")
	report.Run("COMMIT")

	// Behind a dump it holds nothing, and is in no queue.
	report.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; LOCK m, note, device IN ACCESS SHARE MODE")
	result := later(retention, "SELECT count(*) FROM drop_chunks('m', date '2024-01-04')")
	c.Run(work + "TABLE m; INSERT INTO m VALUES ('2024-01-02'); SELECT show_chunks('m'), set_chunk_time_interval('m', interval '1 day')")
	c.Fails("SELECT drop_chunks('m', date '2024-01-04')", "55P03")
	report.Run("COMMIT")
	wantResult(t, result, "2")

	// A transaction that takes the chunks in the opposite order is not a deadlock.
	c.Run("INSERT INTO m VALUES ('2024-01-01')")
	report.Run("BEGIN; SELECT FROM m WHERE ts = '2024-01-04'")
	result = later(retention, "SELECT count(*) FROM drop_chunks('m', date '2024-01-05')")
	report.Run("UPDATE m SET device = 2 WHERE ts < '2024-01-05'; COMMIT")
	wantResult(t, result, "2")
	c.Fails("SELECT drop_chunks('m', date '2024-01-06')", "23503")

	// Whoever waits for a chunk goes on without it.
	c.Run("DELETE FROM note")
	inserter, upserter := n.As("postgres"), n.As("postgres")
	report.Run("PREPARE old AS SELECT count(*) FROM m WHERE ts < '2024-01-07'; EXECUTE old")
	report.Run("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT 1")
	retention.Run("BEGIN; SELECT drop_chunks('m', date '2024-01-07')")
	c.Run("INSERT INTO m VALUES ('2024-01-10'); INSERT INTO note VALUES ('2024-01-07', 7)")
	read, insert := later(report, "EXECUTE old"), later(inserter, "INSERT INTO m VALUES ('2024-01-05') RETURNING tableoid::regclass")
	upsert := later(upserter, "INSERT INTO m VALUES ('2024-01-10', 6) ON CONFLICT (id) DO UPDATE SET device = 2 RETURNING ts")
	retention.Run("COMMIT")
	wantResult(t, read, "0")
	wantResult(t, insert, "m_p20240105")
	wantResult(t, upsert, "2024-01-10")
	report.Run("COMMIT")

	// A policy waits as long as it must.
	report.Run("BEGIN; TABLE m")
	c.Run("SELECT add_retention_policy('m', now() - '2024-01-06 12:00')")
	time.Sleep(time.Minute)
	c.Run("TABLE m; INSERT INTO m VALUES ('2024-01-10')")
	report.Run("COMMIT")
	c.Await("SELECT total_successes, total_failures FROM timescaledb_information.job_stats WHERE total_runs > 0", "1|0")
}

// Readers whose transactions overlap cannot keep retention out for ever.
func TestRetentionGetsItsTurn(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testRetentionGetsItsTurn)
}

func testRetentionGetsItsTurn(t *testing.T) {
	n, c := start(t)
	c.Run(tenDays)
	var readers sync.WaitGroup
	for range 2 {
		reader := n.As("postgres")
		readers.Go(func() {
			for range 30 {
				if _, err := reader.Try("SELECT pg_sleep(3), count(*) FROM m"); err != nil {
					t.Error(err)
				}
			}
		})
		time.Sleep(1500 * time.Millisecond)
	}
	c.Want("SET lock_timeout = '1min'; SELECT count(*) FROM drop_chunks('m', date '2024-01-03')", "2")
	readers.Wait()
}

func TestMaintenanceBesideReports(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	c.Run(tenDays + `CREATE TABLE i (n int) WITH (tsdb.hypertable, tsdb.partition_column = n); CREATE FUNCTION present() RETURNS int STABLE RETURN 0;
		CREATE MATERIALIZED VIEW total WITH (datapunk.incremental = deferred) AS SELECT device, count(*) FROM m GROUP BY 1; SET lock_timeout = '5s'`)
	n.As("postgres").Run("BEGIN; SELECT FROM m WHERE ts > '2024-01-08'; TABLE i; TABLE note; TABLE total; INSERT INTO m VALUES ('2024-01-10'); INSERT INTO i VALUES (1)")
	for _, sql := range []string{
		"ALTER TABLE m SET (timescaledb.compress, timescaledb.segmentby = 'device', timescaledb.orderby = 'ts')",
		"SELECT set_chunk_time_interval('m', interval '2 days'), set_integer_now_func('i', 'present'), add_dimension('i', by_hash('n', 2), true)",
		"SELECT add_retention_policy('m', now() - '2024-01-02 12:00', initial_start => now() + '1 day'), add_compression_policy('m', interval '100 years')",
		"SELECT alter_job(job_id, max_retries => 1) FROM timescaledb_information.jobs",
		"DO $$ DECLARE j int; BEGIN FOR j IN SELECT job_id FROM timescaledb_information.jobs LOOP CALL run_job(j); END LOOP; END $$",
		"SELECT remove_retention_policy('m'), remove_compression_policy('m')",
		"SELECT show_chunks('m'), hypertable_size('m'), chunks_detailed_size('m'), approximate_row_count('m'); TABLE timescaledb_information.chunks",
		"GRANT SELECT ON m TO bob; REVOKE SELECT ON m FROM bob", "INSERT INTO m VALUES ('2025-01-01')", "DROP TABLE IF EXISTS m_p20240101; SELECT drop_chunks('m', date '2024-01-03')",
	} {
		c.Run(sql)
	}
}

func TestRetentionFailsNobody(t *testing.T) {
	testsize.Slow(t)
	for _, dimension := range []string{"", "SELECT add_dimension('m', by_hash('id', 2))"} {
		n, c := start(t)
		c.Run(`CREATE TABLE device (id int PRIMARY KEY); INSERT INTO device VALUES (1);
			CREATE TABLE m (ts int, id serial UNIQUE, device int DEFAULT 1 REFERENCES device) WITH (tsdb.hypertable, tsdb.partition_column = ts, tsdb.chunk_interval = 10);
			CREATE MATERIALIZED VIEW total WITH (datapunk.incremental = deferred) AS SELECT device, count(*) FROM m GROUP BY 1;` + dimension)
		var sessions sync.WaitGroup
		for i, level := range []string{"READ COMMITTED", "REPEATABLE READ", "READ COMMITTED", "READ COMMITTED"} {
			c := n.As("postgres")
			c.Run("PREPARE since(int) AS SELECT count(*) FROM m WHERE ts > $1; PREPARE put(int, int) AS INSERT INTO m VALUES ($1), ($2)")
			sessions.Go(func() {
				for range 60 {
					sql := fmt.Sprintf("BEGIN ISOLATION LEVEL %s; EXECUTE put(%d, %d); EXECUTE since(%d); SELECT hypertable_size('m'), hypertable_compression_stats('m'); TABLE timescaledb_information.chunks; COMMIT",
						level, rand.N(50), rand.N(50), rand.N(50))
					if i > 1 {
						sql = fmt.Sprintf("SELECT drop_chunks('m', %d)", rand.N(50))
					}
					if _, err := c.Try(sql); err != nil {
						t.Errorf("%s: %s", sql, nodetest.Describe(err))
						return
					}
				}
			})
		}
		sessions.Wait()
		c.Want("SELECT datapunk.catch_up('total'); SELECT coalesce(sum(count), 0) = (SELECT count(*) FROM m) FROM total", "t")
	}
}

const listChunks = "SELECT chunk_schema || '.' || chunk_name FROM timescaledb_information.chunks ORDER BY 1"

func TestChunkSchema(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	alice, bob := n.As("alice"), n.As("bob")
	c.Run("GRANT CREATE ON DATABASE postgres TO alice")
	alice.Run(`CREATE SCHEMA other; CREATE TABLE m (ts timestamp PRIMARY KEY) WITH (tsdb.hypertable); CREATE TABLE other.m (ts timestamp PRIMARY KEY) WITH (tsdb.hypertable);
		CREATE TABLE own (ts timestamp); SELECT create_hypertable('own', 'ts', associated_schema_name => 'parts', associated_table_prefix => 'o');
		CREATE TABLE plain (ts timestamp) PARTITION BY RANGE (ts) WITH (datapunk.auto_partition = '7 days');
		CREATE MATERIALIZED VIEW daily WITH (tsdb.continuous) AS SELECT time_bucket('1 day', ts), count(*) FROM m GROUP BY 1; CREATE MATERIALIZED VIEW ordinary AS SELECT 1;
		ALTER SCHEMA parts RENAME TO pieces`)
	for _, table := range []string{"m", "other.m", "own", "plain"} {
		alice.Run("INSERT INTO " + table + " VALUES ('2024-01-04')")
	}
	chunks := []string{"_timescaledb_internal.m_p20240104", "_timescaledb_internal.other_m_p20240104", "pieces.o_p20240104", "public.plain_p20240104"}
	c.Want(listChunks, chunks...)
	alice.Want("SELECT table_name, table_type FROM information_schema.tables WHERE table_schema = 'public' AND table_name < 'p' ORDER BY 1", "daily|VIEW", "m|BASE TABLE", "own|BASE TABLE")
	alice.Want("SELECT column_name FROM information_schema.columns JOIN information_schema.views USING (table_name) WHERE table_name = 'daily' ORDER BY 1", "count", "time_bucket")
	alice.Want(`CREATE MATERIALIZED VIEW unnamed WITH (tsdb.continuous) AS SELECT count(*) FROM m GROUP BY time_bucket('1 day', ts);
		SELECT column_name FROM information_schema.columns WHERE table_name = 'unnamed'`, "count")
	alice.Run("DROP MATERIALIZED VIEW unnamed")
	bob.Fails("CREATE TABLE _timescaledb_internal.t ()", "permission denied")
	alice.Fails("CREATE FUNCTION _timescaledb_internal.f() RETURNS int RETURN 1", "permission denied")
	alice.Fails("CREATE TABLE x (ts timestamp) WITH (tsdb.hypertable, tsdb.associated_schema = timescaledb_information)", "permission denied")
	alice.Want("ALTER TABLE own SET (datapunk.partition_schema = timescaledb_information); INSERT INTO own VALUES ('2025-01-02') RETURNING tableoid::regclass", "o_p20250102")
	alice.Run("SELECT drop_chunks('own', newer_than => date '2025-01-01')")

	t.Run("restored", func(t *testing.T) {
		const created = "SELECT extract(epoch FROM min(chunk_creation_time)) FROM timescaledb_information.chunks WHERE hypertable_name = 'm'"
		copy := restore(t, n, "alice")
		copy.Want(listChunks, chunks...)
		copy.Want(created, c.Run(created))
		copy.Want("INSERT INTO other.m VALUES ('2025-01-02'); SELECT tableoid::regclass FROM other.m ORDER BY ts", "other_m_p20240104", "m_p20250102")
		copy.Want("SELECT count(*) FROM timescaledb_information.jobs", "2")
	})
	t.Run("dumped in part", func(t *testing.T) {
		nodetest.Need(t, "pg_dump")
		for options, fails := range map[string]bool{"-n other": true, "-t public.m": true, "-a -n other": true, "-s -n other": false,
			"-n other -n _timescaledb_internal": false, "-t plain": false, "": false} {
			out, err := exec.Command("pg_dump", append(strings.Fields(options), n.URL("postgres", "postgres"))...).CombinedOutput()
			if (err != nil) != fails || strings.Contains(string(out), "does not include the chunks") != fails {
				t.Errorf("pg_dump %s: got %v, expected a failure: %v", options, err, fails)
			}
		}
	})

	c.Fails("DROP SCHEMA public CASCADE", "has chunks in it")
	c.Want("DROP MATERIALIZED VIEW daily; DROP EXTENSION timescaledb; INSERT INTO other.m VALUES ('2025-01-02'); SELECT tableoid::regclass FROM other.m ORDER BY ts",
		"other.other_m_p20240104", "other.m_p20250102")
}

func TestChunkGrants(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	bob := n.As("bob")
	c.Run(`CREATE SCHEMA s; CREATE TABLE s.m (gone int, ts timestamp, secret int) WITH (tsdb.hypertable); ALTER TABLE s.m DROP gone; INSERT INTO s.m VALUES ('2024-01-04', 1);
		GRANT SELECT (ts) ON s.m TO bob; GRANT INSERT ON ALL TABLES IN SCHEMA s TO alice WITH GRANT OPTION; INSERT INTO s.m VALUES ('2025-01-02', 2)`)
	const readable = "SELECT count(*) FROM show_chunks('s.m') c WHERE has_column_privilege('bob', c, 'ts', 'SELECT')"
	bob.Fails("SELECT ts FROM m_p20240104", "permission denied") // without USAGE on the hypertable's schema
	c.Want("GRANT USAGE ON SCHEMA s TO PUBLIC;"+readable, "2")
	bob.Fails("SELECT secret FROM m_p20250102", "permission denied")
	n.As("alice").Run("GRANT INSERT ON s.m TO bob")
	bob.Run("INSERT INTO m_p20250102 VALUES ('2025-01-03')")
	c.Run("REVOKE INSERT ON s.m FROM alice CASCADE")
	bob.Fails("INSERT INTO m_p20250102 VALUES ('2025-01-03')", "permission denied")

	c.Run("ALTER TABLE s.m ENABLE ROW LEVEL SECURITY")
	bob.Fails("SELECT ts FROM m_p20240104", "permission denied")
	c.Run("CALL detach_chunk('m_p20240104')")
	bob.Fails("SELECT ts FROM m_p20240104", "permission denied")
	c.Want(`ALTER TABLE s.m DISABLE ROW LEVEL SECURITY; CALL attach_chunk('s.m', 'm_p20240104', '{"ts": ["2024-01-04", 1704931200000000]}');`+readable, "2")
	c.Want("DROP OWNED BY bob;"+readable, "0")
	c.Want(`CREATE TABLE plain (n int) PARTITION BY RANGE (n) WITH (datapunk.auto_partition = 10); GRANT SELECT ON plain TO bob;
		INSERT INTO plain VALUES (1) RETURNING has_table_privilege('bob', tableoid, 'SELECT')`, "f")
}

func TestCreationTime(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testCreationTime)
}

func testCreationTime(t *testing.T) {
	_, c := start(t)
	c.Run("CREATE TABLE m (n int) WITH (tsdb.hypertable, tsdb.partition_column = n, tsdb.chunk_interval = 10)")
	for _, key := range []string{"20", "10", "0"} {
		c.Run("INSERT INTO m VALUES (" + key + ")")
		time.Sleep(time.Minute)
	}
	c.Want("SELECT show_chunks('m', created_before => interval '90 s', created_after => now() - interval '150 s')", "m_p10")
	c.Fails("SELECT show_chunks('m', 5, created_before => now())", "together with")
	c.Fails("SELECT add_retention_policy('m', 5, drop_created_before => '1 day')", "one of")
	c.Run("SELECT add_retention_policy('m', drop_created_before => '150 s'), add_compression_policy('m', compress_created_before => '90 s')")
	c.Await("SELECT chunk_name, is_compressed FROM timescaledb_information.chunks ORDER BY 1", "m_p0|f", "m_p10|t")

	// A part of a hash dimension that was created again keeps its whole range.
	c.Run("CREATE TABLE h (n int, k int); SELECT create_hypertable('h', 'n', 'k', 2); INSERT INTO h SELECT 0, generate_series(1, 20)")
	time.Sleep(time.Minute)
	c.Run("SELECT _timescaledb_functions.drop_chunk('h_p0_h0'); INSERT INTO h SELECT 0, generate_series(1, 20)")
	c.Want("SELECT count(*) FROM drop_chunks('h', created_before => interval '30 s')", "0")
}

func TestChunkParameters(t *testing.T) {
	testsize.Slow(t)
	n, _ := start(t)
	alice := n.As("alice")
	const parameters = `SELECT DISTINCT ARRAY(SELECT o FROM unnest(reloptions) o WHERE o !~ '^datapunk' ORDER BY 1) FROM pg_class
		WHERE oid = 'm'::regclass OR oid IN (SELECT show_chunks('m'))`
	alice.Run("CREATE TABLE m (ts timestamp, k int) WITH (fillfactor = 70, autovacuum_enabled = off); SELECT create_hypertable('m', 'ts'); INSERT INTO m VALUES ('2024-01-04')")
	alice.Want(parameters, "{autovacuum_enabled=off,fillfactor=70}")
	alice.Run(`SELECT add_dimension('m', by_hash('k', 2)); ALTER TABLE m SET (fillfactor = 80, autovacuum_analyze_threshold = 5, tsdb.segmentby = 'k'), RESET (autovacuum_enabled);
		INSERT INTO m VALUES ('2025-01-04', 1)`)
	alice.Want(parameters, "{autovacuum_analyze_threshold=5,fillfactor=80}")
	alice.Fails("ALTER TABLE m SET (fillfactor = 1)", "out of bounds")
	t.Run("restored", func(t *testing.T) {
		restore(t, n, "alice").Want("INSERT INTO m VALUES ('2026-01-04', 1);"+parameters, "{autovacuum_analyze_threshold=5,fillfactor=80}")
	})
	alice.Run("CREATE TABLE plain (n int) PARTITION BY RANGE (n) WITH (datapunk.auto_partition = 10, fillfactor = 70)")
	wantNotice(t, alice, "ALTER TABLE plain RESET (datapunk.auto_partition)", "dropping storage parameter fillfactor")
	alice.Fails("ALTER TABLE plain SET (fillfactor = 70)", "parameter")
}

// The text of a regclass is folded and truncated as a name in a statement is.
func TestUnusualNames(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	for _, name := range []string{"Übergabe", strings.Repeat("long_", 12) + "größe"} {
		c.Want(fmt.Sprintf("CREATE TABLE %s (ts date); SELECT created FROM create_hypertable('%[1]s', 'ts')", name), "t")
	}
}

func TestDefaultPolicy(t *testing.T) {
	testsize.Slow(t)
	n, c := start(t)
	alice := n.As("alice")
	alice.Run(`CREATE TABLE a (ts timestamptz) WITH (tsdb.hypertable, tsdb.chunk_interval = '1 hour'); INSERT INTO a VALUES (now()), (now() - interval '3 hours');
		CREATE TABLE i (n int) WITH (tsdb.hypertable, tsdb.partition_column = n, tsdb.chunk_interval = 10); INSERT INTO i VALUES (0), (10), (20);
		CREATE TABLE b (ts timestamptz) WITH (tsdb.hypertable, tsdb.columnstore = false); CREATE TABLE d (ts timestamptz) WITH (tsdb.hypertable);
		ALTER TABLE d SET (tsdb.compress = false); CREATE TABLE e (ts timestamptz); SELECT create_hypertable('e', 'ts'); ALTER TABLE e SET (tsdb.compress)`)
	const policies = "SELECT hypertable_name, config->>'compress_after' FROM timescaledb_information.jobs ORDER BY 1"
	c.Want(policies, "a|01:00:00", "i|10")
	alice.Want("CALL run_job(1000); CALL run_job(1001); SELECT hypertable_name FROM timescaledb_information.chunks WHERE is_compressed ORDER BY 1", "a", "i")
	alice.Want("CALL add_columnstore_policy('a', interval '3 days'); CALL remove_columnstore_policy('i');"+policies, "a|3 days")
	alice.Fails("CALL add_columnstore_policy('a', interval '4 days')", "already exists")
	c.Run("CREATE ROLE nobody; GRANT CREATE ON SCHEMA public TO nobody; SET ROLE nobody")
	wantNotice(t, c, "CREATE TABLE f (ts timestamptz) WITH (tsdb.hypertable)", "cannot log in")
}

func TestRestoreHypertableAsTable(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "datapunk.history=1h")
	n.Run("CREATE EXTENSION timescaledb; CREATE TABLE m (ts timestamp) WITH (tsdb.hypertable, tsdb.associated_table_prefix = x); INSERT INTO m VALUES ('2024-01-04')")
	moment := n.Run("SELECT clock_timestamp() FROM pg_sleep(0.05)")
	n.Run("SELECT drop_chunks('m', date '2025-01-01')")
	n.Run("CALL datapunk.restore_table('m', as_of => '" + moment + "', new_name => 'before')")
	n.Want("SELECT count(*) FROM before", "1")
}
