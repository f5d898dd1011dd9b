package compatibility

import (
	"os/exec"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

func TestBuiltinSchemaCatalog(t *testing.T) {
	testsize.Slow(t)
	db := servertest.Dial(t, servertest.Start(t))
	db.Await("SELECT string_agg(column_name, ',' ORDER BY ordinal_position) FROM information_schema.columns WHERE table_name = 'health'",
		"name,state,detail,remedy")
	db.Await("SELECT 'datapunk.nodes'::regclass, 'datapunk.drain'::regproc::regprocedure", "datapunk.nodes|datapunk.drain(text)")
	db.Await("SELECT col_description('datapunk.health'::regclass, 2)", "ok, warning or failing.")
	db.Await("SELECT prokind, pronargdefaults FROM pg_proc WHERE proname = 'undrop'", "p|2")
	db.Await("CREATE VIEW v AS SELECT n FROM datapunk.nodes n; SELECT pg_get_viewdef('v') ~ '::datapunk.nodes'", "t")
	db.Do("CREATE TABLE t (i int); CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN END'; CREATE ROLE al")
	for _, sql := range []string{
		"DROP SCHEMA datapunk CASCADE", "DROP VIEW datapunk.nodes", "DROP PROCEDURE datapunk.drain", "DROP TYPE datapunk.nodes",
		"ALTER SCHEMA datapunk RENAME TO x", "ALTER SCHEMA datapunk OWNER TO al", "ALTER VIEW datapunk.nodes RENAME TO x",
		"ALTER VIEW datapunk.nodes RENAME id TO x", "ALTER VIEW datapunk.nodes SET SCHEMA public", "ALTER VIEW datapunk.nodes OWNER TO al",
		"ALTER PROCEDURE datapunk.drain OWNER TO al", "ALTER PROCEDURE datapunk.drain SECURITY DEFINER",
		"ALTER PROCEDURE datapunk.drain RENAME TO x", "ALTER PROCEDURE datapunk.drain SET SCHEMA public",
		"CREATE TABLE datapunk.t ()", "CREATE TYPE datapunk.e AS ENUM ()", "ALTER TABLE t SET SCHEMA datapunk",
		"CREATE EXTENSION pgcrypto SCHEMA datapunk", "CREATE OR REPLACE PROCEDURE datapunk.drain(node text) LANGUAGE sql AS ''",
		"CREATE OR REPLACE VIEW datapunk.health AS SELECT '' AS name, '' AS state, '' AS detail, '' AS remedy", "DELETE FROM datapunk.jobs",
		"CREATE TRIGGER x INSTEAD OF INSERT ON datapunk.nodes FOR EACH ROW EXECUTE FUNCTION f()",
	} {
		if _, err := db.Try(sql); err == nil || strings.Contains(err.Error(), "XX000") {
			t.Errorf("%s: %v, want a refusal", sql, err)
		}
	}
	db.Do("DROP SCHEMA IF EXISTS datapunk CASCADE", "SET search_path = public, datapunk", "TABLE nodes",
		"CREATE PROCEDURE drain(int) LANGUAGE sql AS ''", "CALL drain(2)")
	db.Refuses("CALL datapunk.drain(2)", "in no cluster")
	db.Refuses("CALL backup(keep => '2')", "needs a unit")
	db.Await("RESET search_path; CREATE ROLE datapunk; SET ROLE datapunk; SELECT current_schema", "public")
}

func TestBuiltinSchemaPrivileges(t *testing.T) {
	testsize.Slow(t)
	n, db, _ := servertest.StartArchiving(t, "datapunk.history=3600")
	db.Do("CREATE ROLE al; GRANT CREATE ON SCHEMA public TO al; GRANT SELECT (id) ON datapunk.nodes TO al", "SET ROLE al")
	db.Refuses("TABLE datapunk.health", "permission denied for view health")
	db.Refuses(`SELECT * FROM "datapunk.nodes"()`, "permission denied for view nodes")
	db.Refuses("CALL datapunk.backup()", "permission denied for procedure backup")
	db.Do("SELECT id FROM datapunk.nodes", "RESET ROLE", `GRANT SELECT ON datapunk.health TO al; REVOKE ALL ON datapunk.segments FROM PUBLIC;
		GRANT EXECUTE ON ALL PROCEDURES IN SCHEMA datapunk TO al; REVOKE USAGE ON SCHEMA datapunk FROM PUBLIC`)
	db = n.Restart()
	db.Do("CREATE TABLE secret (i int); CREATE INDEX ON secret (i)", "SET ROLE al")
	db.Refuses("TABLE datapunk.health", "permission denied for schema")
	db.Refuses("CALL datapunk.check()", "permission denied for schema")
	db.Do("RESET ROLE; GRANT USAGE ON SCHEMA datapunk TO al; SET ROLE al", "TABLE datapunk.health", "CALL datapunk.backup()",
		"CALL datapunk.check()", "CALL datapunk.repair_index('secret')", "CALL datapunk.activate()",
		"CREATE TABLE mine (i serial PRIMARY KEY); INSERT INTO mine DEFAULT VALUES", "DROP TABLE mine", "CALL datapunk.undrop('mine')")
	db.Await("INSERT INTO mine DEFAULT VALUES; TABLE mine", "1 2")
	db.Refuses("TABLE datapunk.segments", "permission denied for view segments")
	db.Refuses("CALL datapunk.backup('"+t.TempDir()+"')", "pg_write_server_files")
	db.Refuses("CALL datapunk.restore_table('secret', now(), 'copy')", "must be owner")
	db.Refuses("CALL datapunk.restore_table('mine', source => '"+t.TempDir()+"')", "must be superuser")
	db.Refuses("CALL datapunk.restore_database('postgres', new_name => 'copy')", "must be superuser")
	db.Refuses("CALL datapunk.token()", "must be superuser")
	db.Do("RESET ROLE", "DROP OWNED BY al", "DROP ROLE al")
	db.Await("SELECT proacl FROM pg_proc WHERE proname = 'undrop'", "{postgres=X/postgres}")
}

func TestBuiltinSchemaFromFunctions(t *testing.T) {
	testsize.Slow(t)
	db := servertest.StartRestartable(t, map[string]string{"datapunk.history": "3600"}).Restart()
	db.Do(`CREATE TABLE t (i serial PRIMARY KEY); INSERT INTO t VALUES (7); CREATE ROLE al;
		CREATE FUNCTION recover(copy text) RETURNS int SECURITY DEFINER LANGUAGE plpgsql
			AS 'DECLARE old text := ''t''; BEGIN CALL datapunk.undrop(old, copy); RETURN 1; END';
		CREATE PROCEDURE recover_sql(copy text) LANGUAGE sql AS 'CALL datapunk.undrop(''t'', copy)';
		CREATE VIEW checks AS SELECT name FROM datapunk.health; GRANT SELECT ON checks TO al`, "DROP TABLE t")
	db.Do("SET ROLE al", "SELECT recover(x) FROM unnest('{a,b,NULL}'::text[]) x", "TABLE checks", "RESET ROLE", "CALL recover_sql('c')")
	db.Await("SELECT * FROM a, b, c, t", "7|7|7|7")
	// The foreign keys of the outer statement are checked at its end, not by the restore.
	db.Do("CREATE TABLE tree (id int PRIMARY KEY, up int REFERENCES tree)",
		"INSERT INTO tree SELECT g * recover('d' || g), 3 FROM generate_series(1, 3) g")
	db.Refuses("DO 'BEGIN CALL datapunk.check(); END'", "cannot be executed from a function")
}

func TestBuiltinSchemaYieldsItsName(t *testing.T) {
	testsize.Slow(t)
	const names = "SELECT nspname FROM pg_namespace WHERE nspname ~ 'datapunk' ORDER BY oid"
	n := servertest.StartRestartable(t, map[string]string{})
	db := n.Restart()
	db.Do(`DROP POLICY IF EXISTS p ON datapunk.jobs; DROP TRIGGER IF EXISTS t ON datapunk.jobs; DROP PROCEDURE IF EXISTS datapunk.drain(text);
		ALTER TABLE IF EXISTS datapunk.jobs DROP CONSTRAINT IF EXISTS k; DROP TABLE IF EXISTS datapunk.jobs`) // as pg_dump --clean begins
	db.Do("BEGIN; CREATE SCHEMA datapunk; ROLLBACK")
	db.Await(names, "datapunk")
	db.Do(`CREATE ROLE al; GRANT USAGE ON SCHEMA datapunk TO al; CREATE SCHEMA datapunk AUTHORIZATION al; SET ROLE al;
		CREATE TABLE datapunk.jobs AS SELECT 1 AS own; CREATE TABLE datapunk.nodes (); CREATE VIEW datapunk.job_runs AS SELECT`)
	db = n.Restart()
	db.Await(names, "pg_datapunk datapunk")
	db.Await("SELECT own FROM datapunk.jobs", "1")
	db.Do("SELECT address, attempt, next_run FROM datapunk.nodes, datapunk.job_runs, pg_datapunk.jobs", "CALL datapunk.activate()",
		"ALTER SCHEMA datapunk RENAME TO other")
	db.Await(names, "datapunk")
	db.Do("ALTER SCHEMA other RENAME TO datapunk", "DROP SCHEMA datapunk CASCADE", "TABLE pg_datapunk.nodes")
	db.Await(names, "datapunk")
}

func TestBuiltinSchemaIsNotDumped(t *testing.T) {
	testsize.Slow(t)
	if _, err := exec.LookPath("pg_dump"); err != nil {
		t.Skip("needs pg_dump")
	}
	url := servertest.Start(t)
	db := servertest.Dial(t, url)
	for _, step := range []struct{ sql, want string }{
		{"SELECT", ""},
		{"DROP EXTENSION plpgsql", ""},
		{"GRANT SELECT ON datapunk.nodes TO PUBLIC", "GRANT SELECT ON TABLE datapunk.nodes TO PUBLIC;\n"},
	} {
		db.Do(step.sql)
		out, err := exec.Command("pg_dump", url).CombinedOutput()
		got := ""
		for line := range strings.Lines(string(out)) {
			if strings.Contains(line, "datapunk") && !strings.HasPrefix(line, "--") {
				got += line
			}
		}
		if err != nil || got != step.want {
			t.Errorf("after %s: %v\n%s", step.sql, err, out)
		}
	}
}

func TestBuiltinSchemaJobs(t *testing.T) {
	testsize.Slow(t)
	db := servertest.Dial(t, servertest.Start(t))
	db.Do(`CREATE EXTENSION pg_cron; CREATE ROLE al LOGIN; CREATE ROLE bo; CREATE ROLE watcher IN ROLE pg_read_all_stats;
		GRANT USAGE ON SCHEMA cron TO al`, "SET ROLE al", "SELECT cron.schedule('slow', '0 0 29 2 *', 'SELECT pg_sleep(100)')")
	db.Await("SELECT extension, job_id, name, owner, state, next_run > now() FROM datapunk.jobs", "pg_cron|1|slow|al|scheduled|t")
	db.Do("BEGIN READ ONLY")
	db.Refuses("CALL datapunk.run_job(1)", "read-only transaction")
	db.Do("ROLLBACK", "CALL datapunk.run_job(1)")
	db.Await("SELECT state FROM datapunk.jobs", "running")
	db.Await("SET ROLE bo; SELECT job_id FROM datapunk.jobs UNION SELECT job_id FROM datapunk.job_runs", "")
	db.Refuses("CALL datapunk.cancel_job(1)", "belongs to another role")
	db.Await("SET ROLE watcher; SELECT job_id FROM datapunk.jobs", "1")
	db.Refuses("CALL datapunk.cancel_job(1)", "must be owner")
	db.Do("SET ROLE al", "CALL datapunk.cancel_job(1, 'pg_cron')")
	db.Await("SELECT run, attempt, outcome, ended >= started FROM datapunk.job_runs", "1|1|cancelled|t")
	db.Refuses("CALL datapunk.run_job(1, 'other')", "does not exist")
}
