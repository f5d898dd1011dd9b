package pipeline_test

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
)

func TestRejectedRowsAreWarnings(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testRejectedRowsAreWarnings)
}

func testRejectedRowsAreWarnings(t *testing.T) {
	const warnings = "SELECT detail FROM datapunk.health WHERE name = 'pipeline' AND state = 'warning' ORDER BY 1"
	const ofP, ofQ = "p has rejected rows in database postgres: they are in public.t_errors", "q has rejected rows in database postgres: they are in public.t_errors"
	n, s := startFiles(t, "")
	other := spool{t, t.TempDir()}
	n.Run("SELECT datapunk.create_pipeline('q', '" + other.dir + "/', 't', schedule => '10ms'); CREATE ROLE monitor LOGIN IN ROLE pg_monitor")
	n.Want(warnings)
	s.put("a.csv", "id,name\n-1,secret\n-2,secret\n")
	n.Await(warnings, ofP)
	n.As("monitor").Want(warnings, "p has rejected rows in database postgres")
	other.put("a.csv", "id,name\n-3,c\n")
	n.Await(warnings, ofP, ofQ)
	n.Run("DELETE FROM t_errors WHERE id = 1")
	n.Want(warnings, ofP, ofQ)
	n.Run("DELETE FROM t_errors WHERE pipeline = 'p'")
	n.Want(warnings, ofQ)

	// Neither a policy nor a column's expression of the table's owner runs.
	n.Run(`CREATE ROLE app; ALTER TABLE t_errors OWNER TO app, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
		CREATE POLICY hidden ON t_errors USING (1 / (id - id) = 1)`)
	n.Want(warnings, ofQ)
	n.Run("REVOKE SELECT ON t_errors FROM app")
	n.Want(warnings+" DESC LIMIT 1", "q may have rejected rows in database postgres: its error table could not be read: permission denied for table t_errors")
	n.Run("GRANT SELECT ON t_errors TO app; ALTER TABLE t_errors OWNER TO postgres; ALTER TABLE t DROP CONSTRAINT t_id_check")
	n.Run("SELECT datapunk.retry_errors('t')")
	n.Want(warnings)
}

func TestRetryReadsTimesAsThePipeline(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testRetryReadsTimesAsThePipeline)
}

func testRetryReadsTimesAsThePipeline(t *testing.T) {
	n, _ := startFiles(t, "")
	n.Run("CREATE TABLE u (at timestamptz, n int)")
	for _, zone := range []string{"Asia/Tokyo", "Europe/Berlin"} {
		s := spool{t, t.TempDir()}
		s.put("a.csv", "at,n\n2026-07-01 12:00,1\n2026-07-01 12:00,x\n")
		n.Run("SET timezone = '" + zone + "'; SELECT datapunk.create_pipeline('" + zone + "', '" + s.dir + "/', 'u', schedule => '10ms')")
	}
	n.Await("SELECT count(*) FROM u_errors", "2")
	n.Run(`SET timezone = 'America/New_York'; UPDATE u_errors SET fields = fields || '{"n": 2}'`)
	n.Want("SELECT loaded, current_setting('timezone') FROM datapunk.retry_errors('u')", "2|America/New_York")
	n.Want("SELECT to_char(at AT TIME ZONE 'UTC', 'HH24:MI'), sum(n) FROM u GROUP BY 1 ORDER BY 1", "03:00|3", "10:00|3")
}
