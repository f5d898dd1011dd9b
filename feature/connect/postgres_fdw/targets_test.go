package postgres_fdw_test

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestVersionsOfRows(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY, version int); INSERT INTO t VALUES (1, 1), (2, 1)")
		n.Run(importSource + `CREATE TABLE t (LIKE src.t, PRIMARY KEY (id, version)); SELECT datapunk.create_pipeline('p', 'src.t', 't', on_error => 'quarantine');
			UPDATE datapunk_pipeline.pipelines SET definition = definition - 'replaces_versions'`) // as an earlier release has stored it
		verified(t, n)
		far.Run("UPDATE t SET version = 2 WHERE id = 1; DELETE FROM t WHERE id = 2")
		n.Await("TABLE t ORDER BY 1, 2", "1|1", "1|2", "2|1")
		n.Want("SELECT records_rejected FROM datapunk.pipeline_tables", "1")
		n.Run("SELECT datapunk.alter_pipeline('p', upsert => true)")
		far.Run("UPDATE t SET version = 3")
		n.Await("SELECT version FROM t WHERE id = 1 ORDER BY 1", "1", "2", "3")
		n.Run("SELECT datapunk.alter_pipeline('p', upsert => false, options => jsonb_build_object('keep_versions', false))")
		far.Run("UPDATE t SET version = 4")
		n.Await("SELECT version FROM t WHERE id = 1", "4")
	})
}

func TestTargetRefusesChanges(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'a'), (2, 'a'), (3, 'a')")
		n.Run(importSource + `CREATE TABLE t (id int PRIMARY KEY, v char(2)); ALTER TABLE t ENABLE ROW LEVEL SECURITY;
			CREATE POLICY everything ON t USING (true); CREATE POLICY keep ON t AS RESTRICTIVE FOR DELETE USING (id <> 2);
			CREATE ROLE o LOGIN; GRANT ALL ON SCHEMA public, src TO o; GRANT ALL ON t, src.t TO o; GRANT USAGE ON FOREIGN SERVER s TO o;
			CREATE USER MAPPING FOR o SERVER s OPTIONS (user 'postgres', password_required 'false');
			SET ROLE o; SELECT datapunk.create_pipeline('p', 'src.t', 't', 'SELECT DISTINCT ON (v) id, v FROM batch', on_error => 'quarantine'); RESET ROLE`)
		verified(t, n)
		n.Run("SELECT datapunk.resync_pipeline('p')") // which also has to transform each row by itself
		verified(t, n)
		far.Run("UPDATE t SET id = 9, v = 'long' WHERE id = 1; DELETE FROM t WHERE id IN (2, 3)")
		n.Await("SELECT records_rejected FROM datapunk.pipeline_tables", "2")
		n.Want("SELECT id FROM t ORDER BY 1", "1", "2")
	})
}

func TestViewsAndTakenNames(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (a int, g int GENERATED ALWAYS AS (a * 2) STORED PRIMARY KEY); INSERT INTO t VALUES (1); CREATE VIEW a AS TABLE t")
		n.Run(importSource + "CREATE TABLE users (id int PRIMARY KEY, name text); INSERT INTO users VALUES (1, 'local');" + createMirror)
		verified(t, n)
		far.Run("UPDATE t SET a = 2")
		n.AwaitFailure("generated column of its key")
		n.Run("SELECT datapunk.resync_pipeline('p')")
		verified(t, n)
		far.Run("CREATE TABLE users (id int PRIMARY KEY, name text); INSERT INTO users VALUES (1, 'remote')")
		n.AwaitFailure("already exists and has rows")
		n.Want("TABLE users", "1|local")
	})
}

func TestLargerScale(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (n numeric(5,2) PRIMARY KEY)")
		n.Run(importSource + createMirror)
		verified(t, n)
		far.Run("ALTER TABLE t ALTER n TYPE numeric; INSERT INTO t VALUES (1.2345)")
		n.Await("TABLE t", "1.2345")
	})
}

func TestSnapshotBesideOtherSessions(t *testing.T) {
	t.Parallel()
	p, n := nodetest.StartPostgres(t, "wal_level=logical"), nodetest.Start(t)
	far, local := p.Connect("postgres"), nodetest.Connect(t, n.URL("postgres", "postgres"))
	host, port, _ := strings.Cut(p.Address, ":")
	far.Run("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); INSERT INTO a VALUES (1); INSERT INTO b VALUES (1)")
	local.Run("SELECT pg_advisory_lock(1)")
	n.Run(`CREATE EXTENSION postgres_fdw; CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '` + host + `', port '` + port + `', dbname 'postgres');
		CREATE USER MAPPING FOR postgres SERVER s; CREATE TABLE a (id int PRIMARY KEY, waited text DEFAULT pg_advisory_xact_lock(1));` + importSource + createMirror)
	n.Await("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted", "1")
	far.Fails("SET LOCAL lock_timeout = 1; ALTER TABLE b ADD r float8 DEFAULT random()", "lock timeout") // it would hide the rows from the copy
	local.Run("SELECT pg_advisory_unlock(1)")
	verified(t, n)

	p.Connect("postgres").Run("BEGIN; INSERT INTO b VALUES (2)") // a new slot waits for it
	pid, done := local.Run("SELECT pg_backend_pid()"), make(chan error, 1)
	go func() { _, err := local.Try("SELECT datapunk.verify_pipeline('p')"); done <- err }()
	far.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	if n.Run("SELECT pg_cancel_backend(" + pid + ")"); <-done == nil {
		t.Error("the verification was not cancelled")
	}
	far.Await("SELECT count(*) FROM pg_replication_slots", "1")
	far.Run("INSERT INTO b VALUES (3)")
	n.Await("TABLE b ORDER BY 1", "1", "3")
	n.Want("SELECT last_error FROM datapunk.pipelines", "NULL")
}

func TestUpsertByAnotherKey(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		far.Run("CREATE TABLE t (id int PRIMARY KEY, code text, v int); INSERT INTO t VALUES (1, 'a', 1)")
		n.Run(importSource + "CREATE TABLE t (LIKE src.t, PRIMARY KEY (code)); SELECT datapunk.create_pipeline('p', 'src.t', 't', upsert => true)")
		verified(t, n)
		far.Run("INSERT INTO t VALUES (2, 'b', 1); UPDATE t SET v = 2")
		verified(t, n)
		far.Run("UPDATE t SET code = 'c' WHERE id = 1")
		n.AwaitFailure("needs the primary key of its source")
		n.Run("CREATE UNIQUE INDEX ON t (id); SELECT datapunk.resume_pipeline('p')")
		n.Await("TABLE t ORDER BY 1", "1|c|2", "2|b|2")
	})
}

func TestWholeTransactionsAndDivergence(t *testing.T) {
	testsize.Slow(t)
	withRemotes(t, func(t *testing.T, n *nodetest.Node, far *nodetest.Conn) {
		const diverged, warned = "SELECT diverged FROM datapunk.pipeline_tables", "SELECT count(*) FROM datapunk.health h WHERE h::text ~ 'diverged copy in public.t'"
		far.Run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT generate_series(1, 50), 5")
		n.Run(importSource + "CREATE TABLE t (id int PRIMARY KEY, v int CHECK (v < 9));" + createMirror + "SELECT datapunk.alter_pipeline('p', rate_limit => 40)")
		verified(t, n)
		far.Run("UPDATE t SET v = 4; UPDATE t SET v = 54 WHERE id = 50") // longer than a pipeline's transaction, at that rate
		n.AwaitFailure("on_error => ")
		n.Want("SELECT sum(v), ("+diverged+") FROM t", "250|NULL")
		n.Run("SELECT datapunk.alter_pipeline('p', on_error => 'quarantine', rate_limit => 0)")
		n.Await(diverged, "a change was rejected")
		n.Want("SELECT count(*), ("+warned+") FROM p_errors", "1|1")
		n.Run("ALTER TABLE t DROP CONSTRAINT t_v_check; SELECT datapunk.resync_pipeline('p', 'public.t')")
		n.Await(diverged, "NULL")

		n.Run("DELETE FROM t WHERE id = 1")
		n.Run("BEGIN; SELECT datapunk.verify_pipeline('p'), datapunk.verify_pipeline('p'); ROLLBACK")
		far.Run("INSERT INTO t VALUES (0, 0)")
		n.Await("SELECT min(id), ("+diverged+") FROM t", "0|verification found differences")
		n.Run("INSERT INTO t VALUES (1, 4)")
		verified(t, n)
		n.Want("SELECT ("+diverged+"), ("+warned+")", "NULL|0")

		far.Run("ALTER PUBLICATION " + far.Run("SELECT pubname FROM pg_publication") + " SET (publish = 'insert')")
		n.AwaitFailure("left the publication")
		n.Run("SELECT datapunk.replay_pipeline('p', position) FROM datapunk.pipelines")
		n.Want(warned, "1")
	})
}
