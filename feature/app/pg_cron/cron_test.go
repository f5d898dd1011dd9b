package cron_test

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/backup"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

func TestCron(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	url := servertest.Start(t)
	db := servertest.NewDatabase(t, url, "shop")
	db.Do(`CREATE EXTENSION pg_cron; CREATE ROLE al LOGIN; GRANT USAGE ON SCHEMA cron TO al; CREATE TABLE ran (who text); GRANT ALL ON ran TO al;
		CREATE SEQUENCE tries; CREATE PROCEDURE two() LANGUAGE plpgsql AS 'BEGIN COMMIT; END';
		CREATE ROLE reader LOGIN; ALTER ROLE reader SET default_transaction_read_only = on`)
	db.Reload("cron.log_statement", "off")
	db.Do("BEGIN", "SELECT cron.schedule('1 second', $$INSERT INTO ran VALUES ('undone')$$)", "ROLLBACK")
	db.Do(`SELECT cron.schedule(name, 'RETRIES=1 1 second', command) FROM (VALUES ('call', 'CALL two()'), ('open', 'BEGIN'), ('vacuum', 'VACUUM ran'),
		('retry', 'SELECT 1 / (nextval(''tries'') - 1)'), ('serializable', 'BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE ran; COMMIT')) j (name, command)`,
		"SELECT cron.schedule_in_database('read', '1 second', 'SELECT 1', 'shop', 'reader'), cron.schedule('sleep', '1 second', 'SELECT pg_sleep(600)')",
		"SET ROLE al", "SELECT cron.schedule('own', '1 second', 'RESET ROLE; INSERT INTO ran VALUES (current_user)')")
	db.Await("SELECT jobname FROM cron.job", "own")
	db.Refuses("UPDATE cron.job SET username = 'postgres'", "permission denied")
	db.Refuses("SELECT cron.unschedule(2)", "permission denied")
	db.Do("RESET ROLE")
	db.Refuses("SELECT cron.schedule_in_database('far', '@daily', '', 'postgres')", "cron.database_name")
	db.Await("SELECT DISTINCT jobname, status FROM cron.job JOIN cron.job_run_details USING (jobid) WHERE status <> 'running' ORDER BY 1, 2",
		"call|succeeded open|failed own|succeeded read|succeeded retry|failed retry|succeeded serializable|succeeded vacuum|succeeded")
	db.Await("SELECT DISTINCT who FROM ran", "al")

	db.Reload("cron.max_run_details", "2")
	db.Do("DELETE FROM cron.job WHERE jobname <> 'own'")
	db.Await("SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'", "0")
	db.Await("SELECT count(*) FROM cron.job_run_details", "2")
}

// TestCronFailover stops the leader while one job has not committed yet and another has. Each takes effect once.
func TestCronFailover(t *testing.T) {
	simulation.Run(t, testCronFailover)
}

func testCronFailover(t *testing.T) {
	a, b, _ := servertest.StartCluster(t, nil, `CREATE EXTENSION pg_cron; CREATE TABLE effect (job text); CREATE TABLE hold (); INSERT INTO hold DEFAULT VALUES;
		CREATE PROCEDURE wait() LANGUAGE plpgsql AS 'BEGIN WHILE EXISTS (TABLE hold) LOOP PERFORM pg_sleep(0.02); END LOOP; END'`)
	db := a.Writer()
	db.Do(`SELECT cron.schedule('1 second', $$BEGIN; SELECT; COMMIT; INSERT INTO effect VALUES ('pending'); CALL wait()$$),
		cron.schedule('RETRIES=3 1 second', $$BEGIN; ROLLBACK; BEGIN; INSERT INTO effect VALUES ('committed'); COMMIT; CALL wait()$$)`)
	db.Await("SELECT count(*), (TABLE effect) FROM cron.job_run_details WHERE status = 'running'", "2|committed")
	db.Do("UPDATE cron.job SET schedule = 'RETRIES=3 0 0 30 2 *'") // no further runs
	a.Stop()
	db = b.Writer()
	db.Do("DELETE FROM hold")
	db.Await("SELECT jobid, status FROM cron.job_run_details ORDER BY jobid, runid", "1|failed 1|succeeded 2|failed")
	db.Await("TABLE effect ORDER BY 1", "committed pending")
}

// TestCronCommands runs commands that would notice the runner's checkpoint in their transaction, one job at a time.
func TestCronCommands(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	db := servertest.NewPeer(t, map[string]string{"max_prepared_transactions": "1", "cron.max_running_jobs": "1"}).Start().Writer()
	db.Refuses("ALTER SYSTEM SET cron.timezone = 'Nowhere'", "not recognized")
	db.Do(`CREATE EXTENSION pg_cron; CREATE TABLE t (i int); SELECT cron.schedule('1 second', command) FROM unnest(ARRAY[
		$$BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'p'$$, 'SELECT 1 / (txid_current_if_assigned() IS NULL)::int, pg_sleep(0.1)',
		$$DO 'BEGIN RAISE ''x'' USING DETAIL = ''why''; END'$$]) command`)
	db.Await("SELECT outcome FROM datapunk.job_runs WHERE run = 1 ORDER BY job_id", "succeeded succeeded failed")
	db.Await("SELECT DISTINCT jobid FROM cron.job_run_details WHERE return_message ~ 'DETAIL:  why.CONTEXT:  PL/pgSQL'", "3")
	db.Await("SELECT count(*) FROM datapunk.job_runs a, datapunk.job_runs b WHERE a.started > b.started AND a.started < b.ended", "0")
	db.Do("SELECT cron.schedule('@yearly', '') FROM generate_series(1, 300)")
	db.Await("SELECT count(*) FROM datapunk.jobs", "303")
	db.Do("DELETE FROM cron.job")
	db.Await("SELECT count(*) FROM datapunk.jobs", "0")
	db.Do("COMMIT PREPARED 'p'")
}

func TestCronRestoredCopy(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	target, _ := backup.Open(t.TempDir())
	servertest.NewPeer(t, nil).Start().Writer().Do(`CREATE EXTENSION pg_cron; CREATE TABLE ran (port text DEFAULT current_setting('port'));
		SELECT cron.schedule(s, 'INSERT INTO ran DEFAULT VALUES') FROM unnest('{1 second, @reboot}'::text[]) s`,
		"CALL datapunk.backup('"+target.Name+"')")
	db := servertest.RestoredPeer(t, target, nil).Start().Writer()
	const ranHere = "SELECT count(*) > 0 FROM ran WHERE port = current_setting('port')"
	db.Await("SELECT state FROM datapunk.jobs WHERE paused_because ~ 'restored copy'", "paused paused")
	db.Refuses("CALL datapunk.run_job(1)", "restored copy")
	db.Await(ranHere, "f")
	db.Do("CALL datapunk.activate()")
	db.Await(ranHere, "t")
}

func TestCronFollowsDatabaseRename(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE DATABASE old")
	n.Run("CREATE EXTENSION pg_cron; SELECT cron.schedule_in_database('far', '1 second', $$INSERT INTO ran VALUES ('far', current_database())$$, 'old')")
	c := nodetest.Connect(t, n.URL("postgres", "old"))
	c.Run(`CREATE EXTENSION pg_cron; CREATE TABLE ran (job text, place text);
		SELECT cron.schedule('1 second', $$INSERT INTO ran VALUES ('near', current_database())$$)`)
	n.Run("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'old'")
	n.Run("ALTER DATABASE old RENAME TO new")
	nodetest.Connect(t, n.URL("postgres", "new")).Await("SELECT DISTINCT job FROM ran WHERE place = 'new' ORDER BY 1", "far", "near")

	n.Run("CREATE DATABASE a")
	n.Run("CREATE DATABASE b")
	n.Run("DELETE FROM cron.job; SELECT cron.schedule_in_database(d, '0 0 1 1 *', 'SELECT', d) FROM unnest('{a,b}'::text[]) d")
	for _, want := range []string{"b a", "a b", "b a", "a b"} {
		n.Run("ALTER DATABASE a RENAME TO c; ALTER DATABASE b RENAME TO a; ALTER DATABASE c RENAME TO b")
		n.Await("SELECT string_agg(database, ' ' ORDER BY jobname) FROM cron.job", want)
	}
}
