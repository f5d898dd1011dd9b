package timescaledb

import (
	"testing"

	"datapunk/ext"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
)

// Until its migration has run, the extension makes what earlier releases made.
func TestMigration(t *testing.T) {
	testsize.Slow(t)
	e := ext.Find(extension)
	migrations := e.Migrations
	e.Migrations = nil
	t.Cleanup(func() { e.Migrations = migrations })
	n, c := start(t)
	c.Run(sales + daily + " WITH NO DATA; SELECT drop_chunks('sale', date '2024-01-02'), compress_chunk('sale_p20240102');" + idlePolicy)
	job := c.Run("SELECT add_compression_policy('sale', interval '1 day', initial_start => now() + '1 day')")
	c.Fails("ALTER TABLE sale SET (timescaledb.segmentby = 'amount')", "0A000")
	c.Run(`CREATE FUNCTION squeeze(c regclass) RETURNS regclass RETURN compress_chunk(c);
		CREATE VIEW retain AS SELECT add_retention_policy('sale', interval '100 years');
		REVOKE EXECUTE ON FUNCTION compress_chunk FROM PUBLIC; GRANT EXECUTE ON FUNCTION compress_chunk TO alice;
		REVOKE EXECUTE ON FUNCTION add_retention_policy FROM PUBLIC; GRANT EXECUTE ON FUNCTION add_retention_policy TO alice`)
	c.Run("ALTER SYSTEM SET timezone = 'Asia/Tokyo'") // the migration checks the aggregate in UTC, and has no client to tell
	n.RestartAfter(func() { e.Migrations = migrations })

	c = n.As("postgres")
	c.Await("SELECT to_regproc('set_integer_now_func') IS NOT NULL", "t")
	c.Want("SELECT count(*) FROM show_chunks('sale', created_before => interval '1 hour')", "0")
	c.Run("INSERT INTO sale VALUES ('2024-01-01', 10)")
	c.Await(sums, "11 2 4 8")
	c.Want("SELECT count(*) FROM timescaledb_information.chunks WHERE is_compressed", "1")
	c.Want("CALL run_job("+job+"); SELECT sum(compressed_rows) FROM show_chunks('sale') c, datapunk.compression(c)", "4")
	c.Run("CREATE MATERIALIZED VIEW later WITH (tsdb.continuous)" + dailyQuery + " WITH NO DATA")
	c.Want("SELECT view, mode FROM datapunk.incremental_views ORDER BY view::text", "daily|deferred", "later|windowed")
	const mayCompress = "SELECT has_function_privilege(r, 'compress_chunk'::regproc::oid, 'EXECUTE') FROM unnest('{alice,bob}'::name[]) r"
	c.Want(mayCompress, "t", "f")
	c.Want(`SELECT r, count(*) FROM unnest('{alice,bob}'::name[]) r, pg_proc
		WHERE proname = 'add_retention_policy' AND pronamespace = 'public'::regnamespace AND has_function_privilege(r, oid, 'EXECUTE') GROUP BY r`, "alice|5")
	c.Run("INSERT INTO sale VALUES ('2024-02-01', 1); TABLE retain; SELECT squeeze('sale_p20240201')")
	c.Want("SELECT compressed_rows FROM datapunk.compression('sale_p20240201')", "1")
	t.Run("restored", func(t *testing.T) {
		restore(t, n, "postgres").Want("SELECT squeeze('sale_p20240201')", "sale_p20240201")
	})
}

// Releases before 0.6 and their dumps have the value "always", or none.
func TestFollowParameterIsMigrated(t *testing.T) {
	testsize.Slow(t)
	const reset, always = "; ALTER TABLE daily RESET (datapunk.follow)", "; ALTER TABLE daily SET (datapunk.follow = always)"
	for name, test := range map[string]struct{ sql, follow, sums string }{
		"always":             {"; " + idlePolicy + always, "on", "11 2 4 8"},
		"none":               {reset, "on", "11 2 4 8"},
		"none, never filled": {" WITH NO DATA" + reset, "on", "11 2 4 8"},
		"none with a policy": {"; " + idlePolicy + reset, "off", "1 2 4 8"},
	} {
		t.Run(name, func(t *testing.T) {
			simulation.Run(t, func(t *testing.T) {
				_, c := start(t)
				c.Run(sales + daily + test.sql)
				c.Run("INSERT INTO sale VALUES ('2024-01-01', 10)")
				c.Await("SELECT _timescaledb_functions.parameter('daily'::regclass, 'follow')", test.follow)
				c.Want("SELECT pg_sleep(10);"+sums, test.sums)
			})
		})
	}
}
