package object_test

import (
	"testing"

	"datapunk/server/nodetest"
)

func TestRunFollowsRename(t *testing.T) {
	_, app := start(t)
	app.Run(`SELECT datapunk.create_workflow('w'); SELECT datapunk.add_step('w', 's', 'INSERT INTO U&"\0074" VALUES (1)');
		SELECT datapunk.start_workflow('w'); ALTER TABLE t RENAME TO renamed`)
	app.Await("SELECT id FROM renamed", "1")
}

func TestExpectationFollowsErrorTable(t *testing.T) {
	_, app := start(t)
	app.Run(`CREATE SCHEMA s; CREATE TABLE s.t (id int) PARTITION BY LIST (id); CREATE TABLE s.part PARTITION OF s.t DEFAULT;
		SELECT datapunk.add_expectation('s.t', 'positive', 'id > 0', 'quarantine'); SELECT datapunk.add_expectation('s.t', 'off', 'false', 'warn');
		ALTER TABLE s.t DISABLE TRIGGER off`)
	app.Run(`ALTER TABLE s.t_errors RENAME TO "it's\"; INSERT INTO s.t VALUES (-1), (1)`)
	app.Want(`ALTER SCHEMA s RENAME TO z; INSERT INTO z.t VALUES (-2), (2); SELECT count(*) FROM z."it's\"`, "2")
	app.Want(`ALTER TABLE z."it's\" RENAME TO old; CREATE TABLE z."it's\" (LIKE z.old INCLUDING ALL); INSERT INTO z.t VALUES (-3); SELECT count(*) FROM z."it's\"`, "1")
}

func TestNamesInOtherDatabases(t *testing.T) {
	n, app := start(t)
	n.Run("CREATE DATABASE elsewhere")
	n.Run("SET allow_in_place_tablespaces = on; CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO app")
	n.Run("CREATE TABLESPACE cold LOCATION ''")
	n.Run("CREATE TABLE days (day date) PARTITION BY RANGE (day); SELECT datapunk.add_tiering_policy('days', '1 day', 'cold')")
	app.Run("SELECT cron.schedule('j', '1 1 1 1 *', 'SELECT')")
	elsewhere := nodetest.Connect(t, n.URL("postgres", "elsewhere"))
	elsewhere.Fails("DROP TABLESPACE cold", `in database "postgres" still names`)
	for _, rename := range []string{"ALTER ROLE app RENAME TO team", "ALTER TABLESPACE cold RENAME TO ice"} {
		elsewhere.Fails(rename, `in database "postgres" still names`)
		n.Run(rename)
	}
	n.Want("SELECT username, tablespace FROM cron.job, datapunk_tiering.policies", "team|ice")
}

func TestCreationHoldsOffDrops(t *testing.T) {
	n, app := start(t)
	n.Run(`CREATE EXTENSION pg_cron; CREATE EXTENSION timescaledb; GRANT USAGE ON SCHEMA cron TO PUBLIC; CREATE ROLE brief LOGIN;
		CREATE TABLE days (day date) PARTITION BY RANGE (day); SELECT datapunk.create_workflow('w'); SET lock_timeout = '20ms'`)
	app.Run(jobProcedure + "; CREATE TABLE copy (LIKE u)")
	creator := n.As("postgres")
	for _, c := range [][2]string{
		{"SELECT datapunk.create_pipeline('p', 'u', 'copy', cursor_column => 'id')", "DROP TABLE copy"},
		{"SELECT datapunk.add_tiering_policy('days', '1 day', 'pg_default')", "DROP TABLE days"},
		{"SELECT datapunk.add_step('w', 's', 'TABLE t')", "ALTER TABLE t RENAME TO v"},
		{define("retention policy", dayPolicy+`"drop_after": "1 day", "schedule": "1 h"`), "DROP TABLE t"},
		{"SET ROLE brief; SELECT cron.schedule('1 1 1 1 *', 'SELECT')", "DROP ROLE brief"},
		{"SET ROLE brief; SELECT add_job('p', '1 h')", "DROP ROLE brief"},
	} {
		creator.Run("BEGIN; " + c[0])
		n.Fails(c[1], "lock timeout")
		creator.Run("ROLLBACK")
	}
	creator.Run("BEGIN; DROP TABLE t")
	n.Fails("SELECT datapunk.add_step('w', 's', 'TABLE t')", "lock timeout")
}
