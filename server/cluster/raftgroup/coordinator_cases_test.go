package raftgroup_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/server/nodetest"
)

// coordinators has the URLs of a session on the meta leader, and of one on a follower.
type coordinators struct{ leader, follower string }

func (c coordinators) connect(t *testing.T) (leader, follower *nodetest.Conn) {
	return nodetest.Connect(t, c.leader), nodetest.Connect(t, c.follower)
}

// inBackground starts a statement and returns a function that waits for its error.
func inBackground(c *nodetest.Conn, sql string) func() error {
	done := make(chan error, 1)
	go func() {
		_, err := c.Try(sql)
		done <- err
	}()
	return func() error { return <-done }
}

func (c coordinators) testHandover(t *testing.T) {
	leader, local := c.connect(t)
	leader.Run("CREATE TABLE log (id serial, v text); GRANT ALL ON t, log, log_id_seq TO app; GRANT ALL ON SCHEMA public TO app")
	local.Run("SET ROLE app; SET my.a = 1; PREPARE q(int) AS SELECT count(*) FROM t WHERE id > $1")
	local.Run(`BEGIN; SET LOCAL work_mem = '7MB'; INSERT INTO t VALUES (101); INSERT INTO log (v) VALUES ('kept'); SELECT pg_advisory_xact_lock(5);
		SAVEPOINT s; SET my.a = 2; INSERT INTO t VALUES (102); INSERT INTO log (v) VALUES ('undone')`)
	const identity = "SELECT pg_backend_pid(), txid_current_if_assigned(), now(), current_user, lastval(), current_setting('work_mem'), current_setting('my.a')"
	before, xid := local.Run(identity), local.Run("SELECT txid_current_if_assigned()")
	local.Want(`INSERT INTO t VALUES (103);
		DO $$ BEGIN INSERT INTO t VALUES (104); BEGIN CREATE TABLE made (); EXCEPTION WHEN OTHERS THEN NULL; END; END $$; SELECT count(*) FROM made`, "0")
	local.Want(identity, before)
	local.Want("EXECUTE q(100)", "4")
	local.Want("ROLLBACK TO s; SELECT current_setting('my.a'), to_regclass('made') IS NULL", "1|t")
	leader.Want("SELECT count(*), pg_try_advisory_xact_lock(5), txid_status("+xid+") FROM t", "100|f|in progress")
	leader.Fails("DO $$ BEGIN LOCK log NOWAIT; END $$", "could not obtain lock")
	local.Run("CREATE TABLE made AS TABLE log; COMMIT")
	local.Want("SELECT current_setting('work_mem') = '7MB'", "f")
	leader.Want("SELECT v, (SELECT max(id) FROM t), txid_status("+xid+") FROM made JOIN log USING (v)", "kept|101|committed")

	for _, sql := range []string{"VACUUM t", "ANALYZE t", "TRUNCATE made", "CREATE TEMP TABLE tmp AS TABLE t", "SELECT lo_create(0)", "SELECT pg_advisory_lock(1)",
		"BEGIN; UPDATE t SET n = 1; LOCK t; ROLLBACK", "CREATE INDEX CONCURRENTLY ON made (v)", "SET lock_timeout = '1min'; ALTER TABLE made ADD x int",
		"BEGIN ISOLATION LEVEL SERIALIZABLE; DROP TABLE made; COMMIT", "SELECT datapunk.split_shard('t', 3)", "CREATE ROLE other",
		"CREATE TABLE base (k int); CREATE MATERIALIZED VIEW counted WITH (datapunk.incremental) AS SELECT count(*) FROM base", "INSERT INTO base VALUES (1) RETURNING k"} {
		local = nodetest.Connect(t, c.follower)
		local.Run(sql)
		local.Want("SELECT pg_is_in_recovery(), sum(n) FROM t", "f|0")
	}
	leader.Want("TABLE counted", "1")

	local = nodetest.Connect(t, c.follower)
	local.Fails("DO $$ BEGIN INSERT INTO base VALUES (2); COMMIT; END $$", "0A000")
	leader.Run("CREATE TABLE checked (k int UNIQUE INITIALLY DEFERRED)")
	leader.Fails("DO $$ BEGIN INSERT INTO checked VALUES (1), (1); COMMIT; END $$", "23505")

	local = nodetest.Connect(t, c.follower) // the second run of a statement starts from the same state as the first
	local.Run("DO $$ BEGIN EXECUTE 'PREPARE one AS SELECT 1; PREPARE two AS SELECT 2'; END $$")
	current := local.Run("SELECT nextval('log_id_seq')")
	local.Want(`DO $$ DECLARE id int := lastval(); BEGIN PERFORM nextval('log_id_seq'); DEALLOCATE one; PREPARE three AS SELECT 3;
		CREATE TEMP TABLE seen AS SELECT id; END $$; TABLE seen`, current)
	local.Want("EXECUTE two", "2")

	leader.Run("SELECT pg_replication_origin_create('source')")
	local = nodetest.Connect(t, c.follower)
	local.Run("SELECT pg_replication_origin_session_setup('source')")
	local.Want("ANALYZE log; SELECT pg_replication_origin_session_is_setup()", "t")
	leader.Fails("SELECT pg_replication_origin_session_setup('source')", "55006")

	local = nodetest.Connect(t, c.follower)
	local.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; INSERT INTO log (v) VALUES ('own')")
	leader.Run("UPDATE t SET n = 1; INSERT INTO log (v) VALUES ('later')")
	local.Want("CREATE TEMP TABLE old AS TABLE t; SELECT sum(n), (SELECT string_agg(v, ',' ORDER BY v) FROM log) FROM old", "0|kept,own")
	local.Run("COMMIT")

	local = nodetest.Connect(t, c.follower)
	const withCursor = "BEGIN; DECLARE c CURSOR FOR TABLE t; TRUNCATE log; COMMIT"
	local.Fails(withCursor, "0A000")
	local.Run("ROLLBACK")
	local.Run(withCursor)

	config, err := pgx.ParseConfig(c.follower)
	nodetest.Must(t, err)
	notices := 0
	config.OnNotice = func(*pgconn.PgConn, *pgconn.Notice) { notices++ }
	leader.Run("CREATE FUNCTION take(k int) RETURNS void LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'once'; PERFORM pg_advisory_lock(k); END $$")
	conn, err := pgx.ConnectConfig(t.Context(), config)
	nodetest.Must(t, err)
	defer conn.Close(t.Context())
	var pipeline pgx.Batch
	pipeline.Queue("INSERT INTO t VALUES ($1)", 102)
	pipeline.Queue("SELECT take($1), $2::text, $3::text", 77, "", nil)
	pipeline.Queue("INSERT INTO t VALUES ($1)", 103)
	nodetest.Must(t, conn.SendBatch(t.Context(), &pipeline).Close())
	leader.Want("SELECT count(*), pg_try_advisory_lock(77) FROM t", "103|f")
	if notices != 1 {
		t.Errorf("got %d notices, want 1", notices)
	}
	sleep := conn.PgConn().Exec(t.Context(), "SELECT pg_sleep(600)")
	leader.Await("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'", "1")
	nodetest.Must(t, conn.PgConn().CancelRequest(t.Context()))
	wantError(t, sleep.Close(), "canceling statement")
}

func (c coordinators) testLocks(t *testing.T) {
	for _, urls := range []coordinators{c, {c.follower, c.leader}} {
		waiter, holder := urls.connect(t)
		watcher := nodetest.Connect(t, urls.leader)
		waiting, holding := waiter.Run("SELECT pg_backend_pid()"), holder.Run("SELECT pg_backend_pid()")
		xid := holder.Run("BEGIN; UPDATE t SET n = 1 WHERE id = 1 RETURNING xmin")
		result := inBackground(waiter, "UPDATE t SET n = 0 WHERE id = 1")
		watcher.Await("SELECT waiting_gpid, blocking_gpid FROM citus_lock_waits", waiting+"|"+holding)
		holder.Want("SELECT pid, relation::regclass, wait_event_type FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE NOT granted", waiting+"|t|Lock")
		watcher.Want("SELECT state, backend_xid FROM pg_stat_activity WHERE pid = "+holding, "idle in transaction|"+xid)
		watcher.Want("SET ROLE app; SELECT query FROM citus_stat_activity WHERE pid = "+holding, "<insufficient privilege>")
		watcher.Fails("SELECT pg_terminate_backend("+holding+")", "42501")
		holder.Want("SELECT pg_cancel_backend("+waiting+")", "t")
		wantError(t, result(), "canceling statement")
		watcher.Want("RESET ROLE; SELECT pg_terminate_backend("+holding+", 60000)", "t")
		waiter.Run("UPDATE t SET n = 0 WHERE id = 1")
	}
}

func (c coordinators) testXIDs(t *testing.T) {
	for _, urls := range []coordinators{c, {c.follower, c.leader}} {
		reader, writer := urls.connect(t)
		state := func(xid string) string {
			return "SELECT txid_status(" + xid + "), txid_visible_in_snapshot(" + xid + ", txid_current_snapshot())"
		}
		const write = "BEGIN; UPDATE t SET n = 0 WHERE id = 1 RETURNING xmin"
		xid := writer.Run(write)
		writer.Want("SELECT txid_current()", xid)
		reader.Want(state(xid), "in progress|f")
		reader.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t")
		writer.Run("COMMIT")
		reader.Want(state(xid), "committed|f")
		reader.Want("COMMIT;"+state(xid), "committed|t")
		for end, status := range map[string]string{"COMMIT": "committed", "ROLLBACK": "aborted"} {
			xid = writer.Run(write)
			reader.Want(state(xid), "in progress|f")
			writer.Run(end)
			reader.Want("SELECT txid_status("+xid+")", status)
		}
		xid = writer.Run("SELECT txid_current()")
		reader.Want(state(xid), "committed|t")
		if urls == c {
			reader.Await("SELECT txid_snapshot_xmin(txid_current_snapshot()) > "+xid, "t")
		}
	}
}

func (c coordinators) testSequences(t *testing.T) {
	leader, local := c.connect(t)
	leader.Run("CREATE TABLE numbered (id serial); ALTER SEQUENCE numbered_id_seq RENAME TO s; CREATE SEQUENCE short MAXVALUE 3")
	for _, reset := range []string{"SELECT setval('s', 1, false)", "ALTER SEQUENCE s RESTART", "TRUNCATE numbered RESTART IDENTITY"} {
		for _, by := range []*nodetest.Conn{leader, nodetest.Connect(t, c.follower)} {
			local.Want("DO $$ BEGIN FOR i IN 1..99 LOOP PERFORM nextval('s'); END LOOP; END $$; SELECT nextval('s')", "100")
			leader.Want("SELECT nextval('s')", "128")
			by.Run(reset)
		}
	}
	local.Want("SELECT nextval('s'), nextval('short'), nextval('short')", "1|1|2")
	leader.Want("SELECT nextval('short')", "3")
}

func (c coordinators) testReferenceKeys(t *testing.T, a, b *peer) {
	leader, local := c.connect(t)
	leader.Run(`CREATE TABLE plans (id int PRIMARY KEY); SELECT create_reference_table('plans'); INSERT INTO plans VALUES (1);
		CREATE TABLE users (id int, plan int REFERENCES plans); SELECT create_distributed_table('users', 'id')`)
	twoPhase := func() int64 {
		return a.ShardCounters().TwoPhaseCommits.Load() + b.ShardCounters().TwoPhaseCommits.Load()
	}
	for _, writer := range []*nodetest.Conn{leader, local} {
		for _, url := range []string{c.leader, c.follower} {
			remover := nodetest.Connect(t, url)
			leader.Run("TRUNCATE users") // which also brings the lease up to date
			before := twoPhase()
			writer.Run("BEGIN; INSERT INTO users VALUES (1, 1)")
			result := inBackground(remover, "UPDATE plans SET id = 3")
			nodetest.Connect(t, c.leader).Await("SELECT count(*) FROM citus_lock_waits", "1")
			writer.Run("INSERT INTO users VALUES (1, 1); COMMIT")
			wantError(t, result(), "violates foreign key")
			if n := twoPhase() - before; n != 0 {
				t.Errorf("got %d two-phase commits, want none", n)
			}
			remover.Run("INSERT INTO plans VALUES (2)")
			remover.Run("BEGIN; INSERT INTO users VALUES (2, 2); DELETE FROM users; DELETE FROM plans WHERE id = 2")
			result = inBackground(writer, "INSERT INTO users VALUES (1, 2)")
			nodetest.Connect(t, c.leader).Await("SELECT count(*) FROM citus_lock_waits", "1")
			remover.Run("COMMIT")
			wantError(t, result(), "violates foreign key")
			writer.Fails("INSERT INTO users VALUES (1, 2)", "violates foreign key")
		}
	}
}
