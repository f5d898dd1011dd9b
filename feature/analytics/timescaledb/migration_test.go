package timescaledb

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"datapunk/ext"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// oldSales is sales without the default policy, which release 0.3 lacks.
var oldSales = strings.Replace(sales, " WITH (tsdb.hypertable, tsdb.chunk_interval = '1 day')", "; SELECT create_hypertable('sale', by_range('ts', interval '1 day'))", 1)

// startOld starts a node whose extension is that of release 0.3. upgrade restarts it with the current one.
func startOld(t *testing.T) (n *nodetest.Node, c *nodetest.Conn, upgrade func()) {
	script, err := os.ReadFile("testdata/release-0.3.sql")
	nodetest.Must(t, err)
	e := ext.Find(extension)
	current := *e
	reset := func() {
		e.Migrations, e.RequiredMigrations, e.Expand = current.Migrations, current.RequiredMigrations, current.Expand
	}
	t.Cleanup(reset)
	e.Migrations, e.RequiredMigrations, e.Expand = nil, 0, func(string) string { return withOverloads(string(script)) }
	n, c = start(t)
	return n, c, func() { n.RestartAfter(reset) }
}

func TestMigration(t *testing.T) {
	testsize.Slow(t)
	n, c, upgrade := startOld(t)
	c.Run(oldSales)
	job := c.Run("SELECT add_compression_policy('sale', interval '1 day', initial_start => now() + '1 day')")
	c.Run(`CREATE FUNCTION squeeze(c regclass) RETURNS regclass RETURN compress_chunk(c);
		CREATE VIEW retain AS SELECT add_retention_policy('sale', interval '100 years');
		REVOKE EXECUTE ON FUNCTION compress_chunk FROM PUBLIC; GRANT EXECUTE ON FUNCTION compress_chunk TO alice;
		REVOKE EXECUTE ON FUNCTION add_retention_policy FROM PUBLIC; GRANT EXECUTE ON FUNCTION add_retention_policy TO alice`)
	upgrade()

	c = n.As("postgres")
	c.Want("CALL run_job("+job+"); SELECT sum(compressed_rows) FROM show_chunks('sale') c, datapunk.compression(c)", "4")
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

// While its migration fails, the extension refuses its routines and jobs. Writes and queries go on.
func TestFailingMigration(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		n, c, upgrade := startOld(t)
		c.Run(oldSales + "CREATE FUNCTION to_uuidv7(ts timestamptz) RETURNS uuid RETURN NULL::uuid; CREATE TABLE plain (time timestamptz NOT NULL)")
		job := c.Run("SELECT add_retention_policy('sale', interval '1 day', initial_start => now() + '1 minute')")
		upgrade()

		c = n.As("postgres")
		c.Want("SELECT detail FROM datapunk.health WHERE name = 'upgrade'", "extension timescaledb in database postgres cannot be migrated: SQLSTATE 55000")
		for _, sql := range []string{"SELECT create_hypertable('plain', 'time')", "CALL run_job(" + job + ")", "ALTER TABLE sale SET (timescaledb.compress)",
			"CREATE MATERIALIZED VIEW later WITH (tsdb.continuous)" + dailyQuery + " WITH NO DATA"} {
			c.Fails(sql, "has not been migrated")
		}
		c.Run("INSERT INTO sale VALUES ('2024-02-01', 1)")
		time.Sleep(3 * time.Minute)
		c.Want("SELECT count(DISTINCT time_bucket('1 day', ts)) FROM sale", "5")

		c.Run("DROP FUNCTION to_uuidv7")
		time.Sleep(3 * time.Minute)
		c.Await("SELECT count(*) FROM sale", "0")
		c.Run("SELECT create_hypertable('plain', 'time')")
	})
}

// The dump has views that call every function which today's routines no longer use, and privileges on routines that no longer exist.
func TestRestoreCallsOfEarlierSignatures(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "psql")
	n := nodetest.Start(t)
	if out, err := exec.Command("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-f", "testdata/dump-0.5.sql", n.URL("postgres", "postgres")).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c := n.As("postgres")
	c.Run("TABLE hashed; TABLE hashed_by_name; TABLE retain; TABLE compress; TABLE refresh")
	c.Want("SELECT num_dimensions FROM timescaledb_information.hypertables WHERE hypertable_name IN ('a', 'b')", "2", "2")
	c.Want("SELECT count(squeeze(c)) FROM show_chunks('sale', older_than => timestamp '2024-01-02') c", "1")
	c.Want("TABLE compressed", "1")
	c.Want("SELECT sum(compressed_rows) FROM show_chunks('sale') c, datapunk.compression(c)", "2")
	c.Run("TABLE refreshed; TABLE unrefresh")
	c.Want(sums, "1 2")
	c.Want("TABLE altered", "7|f")
	c.Want("SELECT proc_name, application_name = 'renamed' FROM timescaledb_information.jobs ORDER BY 1", "policy_compression|f", "policy_retention|t")
	c.Want("SELECT has_new_defaults, create_hypertable, run_refresh_policy FROM helpers", "t|t|")
	c.Run("TABLE helpers_of_policies")
	c.Want("SELECT proc_name FROM timescaledb_information.jobs WHERE hypertable_name = 'c' ORDER BY 1", "policy_compression", "policy_retention")
}

// Dumps of 0.3 and 0.4 have privileges on signatures that have changed since.
func TestRestoreGrantOnEarlierSignature(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	const retain = "FUNCTION public.add_retention_policy(regclass, interval, boolean, interval, timestamptz, text)"
	c.Fails("GRANT ALL ON "+retain+" TO alice", "42883")
	c.Run("SET check_function_bodies = off")
	c.Run("REVOKE ALL ON " + retain + " FROM PUBLIC; GRANT ALL ON " + retain + " TO alice")
	c.Want(`SELECT r, count(*) FROM unnest('{alice,bob}'::name[]) r, pg_proc
		WHERE proname = 'add_retention_policy' AND pronamespace = 'public'::regnamespace AND has_function_privilege(r, oid, 'EXECUTE') GROUP BY r`, "alice|5")
	c.Run("GRANT ALL ON FUNCTION _timescaledb_functions.policy_compression(int, jsonb) TO alice")
	c.Fails("GRANT ALL ON FUNCTION pg_catalog.compress_chunk(regclass, boolean) TO alice", "42883")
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
