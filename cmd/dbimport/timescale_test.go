package dbimport_test

import (
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	_ "datapunk/feature/analytics/timescaledb"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// peer is a database on the TimescaleDB at TIMESCALEDB_URL, which must name a superuser and let other roles in without a password.
type peer struct {
	*nodetest.Conn
	url           *url.URL
	owner, reader string
}

func newPeer(t *testing.T, script string) peer {
	address := os.Getenv("TIMESCALEDB_URL")
	if address == "" {
		t.Skip("make timescaledb runs this, with TIMESCALEDB_URL")
	}
	u, err := url.Parse(address)
	nodetest.Must(t, err)
	name := fmt.Sprint(strings.ToLower(t.Name()), os.Getpid())
	admin, p := nodetest.Connect(t, address), peer{url: u, owner: name + "_owner", reader: name + "_reader"}
	admin.Run("CREATE DATABASE " + name)
	admin.Run("CREATE USER " + p.owner + "; CREATE USER " + p.reader)
	t.Cleanup(func() {
		admin.Run("DROP DATABASE " + name + " WITH (FORCE)")
		admin.Run("DROP USER " + p.owner + ", " + p.reader)
	})
	u.Path = "/" + name
	p.Conn = nodetest.Connect(t, u.String())
	p.Run("SET timezone = UTC")
	for statement := range strings.SplitSeq(strings.NewReplacer("@owner", p.owner, "@reader", p.reader).Replace(script), ";\n") {
		p.Run(statement)
	}
	return p
}

func (p peer) equals(d target, queries ...string) {
	d.t.Helper()
	for _, query := range queries {
		query = "SELECT q::text FROM (" + query + `) q ORDER BY q::text COLLATE "C"`
		if theirs, ours := p.Run(query), d.Run(query); theirs != ours || ours == "" {
			only := func(rows, others string) []string {
				return slices.DeleteFunc(strings.Split(rows, "\n"), func(row string) bool { return slices.Contains(strings.Split(others, "\n"), row) })
			}
			d.t.Errorf("%s\nonly in TimescaleDB: %s\nonly in Datapunk: %s", query, only(theirs, ours), only(ours, theirs))
		}
	}
}

func TestTimescaleDB(t *testing.T) {
	script, err := os.ReadFile("testdata/timescaledb.sql")
	nodetest.Must(t, err)
	p, n := newPeer(t, string(script)), nodetest.Start(t)
	d, source := newTarget(t, n, "moved"), p.url.String()
	d.refuses("cannot be followed", source, "--follow")
	d.reports(d.imports(source, "--check"), "checked, and nothing imported")
	d.Want("SELECT to_regclass('readings')", "NULL")
	if out := d.imports(source); strings.Contains(out, "imported:") || strings.Count(out, "verified") != 14 {
		t.Error(out)
	}
	d.refuses("already exists", source)
	const mine = " WHERE hypertable_name IN ('readings', 'Ticks', 'days', 'events')"
	p.equals(d, "TABLE readings", `TABLE "Plant"."Ticks"`, "TABLE hourly", "TABLE daily", "TABLE by_site", "TABLE wrapped", "TABLE by_key", `TABLE "Plant"."Tens"`,
		"TABLE months", "TABLE event_days", "TABLE busiest", "TABLE summary",
		"SELECT hypertable_name, owner, num_dimensions, num_chunks, compression_enabled FROM timescaledb_information.hypertables",
		"SELECT hypertable_name, column_name, integer_interval, integer_now_func, num_partitions FROM timescaledb_information.dimensions"+mine,
		"SELECT time_interval FROM timescaledb_information.dimensions WHERE hypertable_name IN ('readings', 'days')",
		"SELECT hypertable_name, range_start, range_end, range_start_integer, range_end_integer, is_compressed, CASE WHEN range_start IS NOT NULL THEN chunk_creation_time END FROM timescaledb_information.chunks"+mine,
		"SELECT * FROM timescaledb_information.compression_settings WHERE hypertable_name = 'readings'",
		"SELECT view_name, view_owner, materialized_only, compression_enabled FROM timescaledb_information.continuous_aggregates",
		`SELECT job_id, proc_name, owner, scheduled, schedule_interval, fixed_schedule, max_runtime, max_retries, retry_period, config - 'hypertable_id' - 'mat_hypertable_id', CASE WHEN job_id NOT IN (1004, 1005) THEN initial_start END
			FROM timescaledb_information.jobs WHERE job_id >= 1000`,
		"SELECT indexname FROM pg_indexes WHERE tablename IN ('readings', 'Ticks', 'days', 'events') OR indexname = 'daily_total'",
		"SELECT conname, convalidated FROM pg_constraint WHERE conrelid IN ('readings'::regclass, 'holidays'::regclass) AND conparentid = 0",
		"SELECT has_table_privilege('"+p.reader+"', name, 'SELECT'), name, obj_description(name::regclass, 'pg_class') FROM unnest('{readings,hourly,daily}'::text[]) name",
		"SELECT col_description('hourly'::regclass, 3)")
	d.Want("SELECT bool_and(has_table_privilege('"+p.reader+"', c, 'SELECT')) FROM show_chunks('readings') c", "t")
	d.Want("SELECT relname FROM pg_class WHERE relname ~ '_hyper|_view_[0-9]'")
	d.Fails("INSERT INTO holidays VALUES ('2024-01-02')", "23503")
	d.Fails("INSERT INTO readings (at, device, serial) VALUES ('2024-03-29Z', 1, 0)", "23505")

	// Both recompute the same buckets. by_site keeps the former site where no row has changed.
	both := func(sql string) { p.Run(sql); d.Run(sql) }
	both("INSERT INTO readings (at, device, v) VALUES ('2024-04-01 00:30Z', 0, 7)")
	for _, window := range []string{"'hourly', '2024-03-28Z'", "'daily', '2024-03-28Z'", "'wrapped', '2024-03-29Z'", "'by_site', '2024-03-29Z'", "'months', NULL", `'"Plant"."Tens"', NULL`} {
		both("CALL refresh_continuous_aggregate(" + window + ", NULL)")
	}
	p.equals(d, "TABLE readings", "TABLE hourly", "TABLE daily", "TABLE wrapped", "TABLE by_site", "TABLE months", `TABLE "Plant"."Tens"`)
	d.Run("CALL refresh_continuous_aggregate('hourly', NULL, NULL)") // it keeps those of dropped chunks
	p.equals(d, "TABLE hourly")

	d = newTarget(t, n, "filtered")
	d.refuses("matches no table", source, "--exclude-table=_hyper_1_5_chunk")
	out := d.imports(source, "--include-table=readings,devices", "--exclude-table=daily")
	d.reports(out[:strings.Index(out, "verified")], "will not be imported", "view public.months", "view public.busiest")
	d.Want("SELECT job_id FROM timescaledb_information.jobs ORDER BY 1", "1000", "1001", "1002", "1003")
	p.equals(d, "TABLE readings", "TABLE hourly")
}

func TestTimescaleDBOmissions(t *testing.T) {
	p := newPeer(t, `CREATE EXTENSION IF NOT EXISTS timescaledb;
		CREATE FUNCTION seconds(text) RETURNS int8 LANGUAGE sql IMMUTABLE AS 'SELECT $1::int8';
		CREATE TABLE odd (t text NOT NULL);
		SELECT create_hypertable('odd', by_range('t', 10, 'seconds'));
		INSERT INTO odd VALUES ('1'), ('100');
		CREATE TABLE m (t timestamp NOT NULL, k int NOT NULL, v int) WITH (fillfactor = 80);
		SELECT create_hypertable('m', 't'), add_dimension('m', by_range('k', 10));
		INSERT INTO m VALUES ('2024-01-01', 1, 1), ('2024-01-01', 100, 2), ('0100-01-01 BC', 1, 3);
		CREATE INDEX lonely ON _timescaledb_internal._hyper_2_3_chunk (v);
		CREATE VIEW chunk_count AS SELECT count(*) FROM _timescaledb_catalog.chunk;
		SELECT add_reorder_policy('m', 'm_t_idx', initial_start => '2100-01-01')`)
	d := newTarget(t, nodetest.Start(t), "moved")
	out := d.imports(p.url.String())
	d.reports(out[:strings.Index(out, "verified")], "hypertable public.odd", "dimension k of public.m", "lonely", "chunk_count", "reorder policy of public.m")
	d.Want("SELECT DISTINCT 'fillfactor=80' = ANY (reloptions) FROM pg_class WHERE oid IN (SELECT show_chunks('m'))", "t")
	p.equals(d, "TABLE odd", "TABLE m")
	d.Want("SELECT hypertable_name, num_chunks FROM timescaledb_information.hypertables", "m|2")
}

func TestTimescaleDBDetails(t *testing.T) {
	p := newPeer(t, `CREATE EXTENSION IF NOT EXISTS timescaledb;
		CREATE UNLOGGED TABLE m (t timestamp NOT NULL, k int);
		SELECT create_hypertable('m', 't', 'k', 2);
		ALTER TABLE m REPLICA IDENTITY FULL;
		INSERT INTO m SELECT '2024-01-01', generate_series(1, 20);
		CREATE TABLE n (t int NOT NULL) WITH (tsdb.hypertable, tsdb.partition_column = 't', tsdb.chunk_interval = 10);
		INSERT INTO n VALUES (0), (10), (20);
		CREATE PROCEDURE tidy(job int, config jsonb) LANGUAGE sql AS 'SELECT 1';
		SELECT add_job('tidy', '1 month 1 day', fixed_schedule => false, initial_start => '2100-01-01Z');
		SELECT alter_job(add_job('tidy', '1 day', initial_start => '2100-01-01 03:00Z'), next_start => '2100-02-01 17:00Z')`)
	before := p.Run("SELECT now()::text")
	d := newTarget(t, nodetest.Start(t), "moved")
	if out := d.imports(p.url.String()); strings.Contains(out, "imported:") {
		t.Error(out)
	}
	p.equals(d, "SELECT relpersistence, relreplident FROM pg_class WHERE oid IN (SELECT show_chunks('m', created_before => timestamptz '"+before+"'))",
		"SELECT job_id, schedule_interval, fixed_schedule, initial_start, next_start FROM timescaledb_information.jobs WHERE job_id > 1000")
	d.Want("CALL run_job(1000); SELECT range_start_integer FROM timescaledb_information.chunks WHERE is_compressed", "0")
}

// An ordinary role imports its own database while chunks are compressed and decompressed.
func TestTimescaleDBInUse(t *testing.T) {
	p := newPeer(t, `CREATE EXTENSION IF NOT EXISTS timescaledb; GRANT CREATE ON SCHEMA public TO @owner; SET ROLE @owner;
		CREATE TABLE m (t timestamptz NOT NULL, v int);
		SELECT create_hypertable('m', by_range('t', interval '1 day'));
		ALTER TABLE m SET (timescaledb.compress);
		INSERT INTO m SELECT t, 1 FROM generate_series(timestamptz '2024-01-01Z', '2024-01-05 23:59Z', '1 minute') t;
		CREATE MATERIALIZED VIEW a WITH (timescaledb.continuous) AS SELECT time_bucket('1 day', t), sum(v) FROM m GROUP BY 1;
		SELECT add_retention_policy('m', interval '1 day', initial_start => '2100-01-01')`)
	n := nodetest.Start(t)
	n.Run("CREATE USER " + p.owner)
	p.url.User = url.User(p.owner)
	var changing sync.WaitGroup
	done := make(chan struct{})
	changing.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			default:
				_, _ = p.Try(fmt.Sprintf("SELECT %s_chunk(c), pg_sleep(0.005) FROM (SELECT show_chunks('m') c OFFSET %d LIMIT 1) c", []string{"compress", "decompress"}[i%2], i%5))
			}
		}
	})
	defer changing.Wait()
	defer close(done)
	for i := range 5 {
		name := fmt.Sprint("moved", i)
		d := newTarget(t, n, name)
		d.Run("CREATE EXTENSION timescaledb; ALTER DATABASE " + name + " OWNER TO " + p.owner)
		d.url = n.URL(p.owner, name)
		if out := d.imports(p.url.String()); strings.Contains(out, "imported:") {
			t.Error(out)
		}
		d.Want("SELECT count(*), (SELECT sum(sum) FROM a), (SELECT count(*) FROM timescaledb_information.jobs) FROM m", "7200|7200|1")
	}
}

func TestAggregatesOfDatapunk(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dump")
	n := nodetest.Start(t, "wal_level=logical")
	source := newTarget(t, n, "source")
	source.Run(`CREATE EXTENSION timescaledb; CREATE TABLE m (t timestamptz PRIMARY KEY, v int) WITH (tsdb.hypertable, tsdb.chunk_interval = '1 day', tsdb.columnstore = false);
		CREATE TABLE other (); INSERT INTO m SELECT t, 1 FROM generate_series(timestamptz '2024-03-01Z', '2024-03-03 23:00Z', '1 hour') t;
		CREATE MATERIALIZED VIEW a WITH (tsdb.continuous, tsdb.materialized_only = false) AS SELECT time_bucket('1 day', t), sum(v) FROM m GROUP BY 1;
		CREATE MATERIALIZED VIEW hidden WITH (tsdb.continuous) AS SELECT sum(v) FROM m GROUP BY time_bucket('1 day', t);
		SELECT add_continuous_aggregate_policy('a', interval '7 days', interval '1 day', '1 day', initial_start => '2100-01-01'),
			add_retention_policy('m', interval '1 day', initial_start => '2100-01-01');
		SELECT drop_chunks('m', timestamptz '2024-03-02Z')`)
	const jobs = "SELECT hypertable_name, scheduled FROM timescaledb_information.jobs ORDER BY 1"

	d := newTarget(t, n, "whole")
	d.refuses("aggregate public.a cannot be followed", source.url, "--follow")
	d.reports(d.imports(source.url), "public.a: 3 rows, checksum", "public.hidden: 3 rows, checksum")
	d.Want("SELECT sum(sum), (SELECT sum(sum) FROM hidden) FROM a", "72|72")
	d.Want(jobs, "a|t", "m|t")

	d = newTarget(t, n, "filtered")
	d.imports(source.url, "--include-table=m", "--exclude-table=a")
	d.Want("SELECT sum(sum), (SELECT count(*) FROM _timescaledb_config.restored_buckets) FROM hidden", "72|0")
	d.Want(jobs, "m|t")

	source.Run("DROP MATERIALIZED VIEW a, hidden")
	d = newTarget(t, n, "followed")
	d.follow(source.url, "m")()
	d.Want(jobs, "m|f")
	source.Run("INSERT INTO m VALUES ('2024-03-03 00:30Z', 1), ('2024-04-01Z', 1)")
	d.imports(source.url, "--cutover")
	d.Want("SELECT count(*) FROM m", "50")
	d.Want(jobs, "m|t")
}
