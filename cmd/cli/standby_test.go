package cli

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/cluster/standby"
	"datapunk/server/nodetest"
)

// archiving starts a primary with a table t, whose archive has its first backup.
func archiving(t *testing.T, flags ...string) (_ *process, archive string) {
	archive = t.TempDir()
	flags = append(flags, "-c", "autovacuum=off") // its commits would change which batch is the last
	p := newProcess(t, t.TempDir()).start(append(flags, "-c", "datapunk.archive="+archive, "-c", "max_prepared_transactions=2")...)
	p.Await("SELECT state FROM datapunk.archive_status", "archiving")
	p.Run("CREATE TABLE t (id serial PRIMARY KEY, v text); CREATE INDEX ON t (lower(v)); CREATE ROLE plain LOGIN")
	p.Run("CREATE ROLE monitor LOGIN PASSWORD 'secret' IN ROLE pg_monitor")
	return p, archive
}

func newStandby(t *testing.T, archive string, flags ...string) *process {
	p := newProcess(t, t.TempDir())
	must(t, restore(append(flags, archive, "--standby", "--data", p.data)))
	return p
}

func (p *process) awaitArchive() {
	p.Await("SELECT archived_through > '"+p.Run("SELECT now()")+"' FROM datapunk.archive_status", "t")
}

func (p *process) asPlain() *nodetest.Conn {
	return nodetest.Connect(p.t, strings.Replace(p.url(), "postgres@", "plain@", 1))
}

func (p *process) wantHTTP(path string, status int, part string) {
	p.t.Helper()
	response, err := http.Get("http://monitor:secret@" + p.address + path)
	must(p.t, err)
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != status || !strings.Contains(string(body), part) {
		p.t.Errorf("%s: got %s %.300s", path, response.Status, body)
	}
}

// hideLast moves the last object of a folder away until undo is called.
func hideLast(t *testing.T, folder string) (path string, undo func()) {
	names, err := filepath.Glob(folder + "/*[^p]") // not *.tmp
	must(t, err)
	path, aside := names[len(names)-1], t.TempDir()+"/object"
	must(t, os.Rename(path, aside))
	return path, func() { must(t, os.Rename(aside, path)) }
}

func TestStandby(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	key := newKeyFile(t, 1).flag()
	p, archive := archiving(t, key)
	p.Run("BEGIN; INSERT INTO t (v) VALUES ('committed'); PREPARE TRANSACTION 'a'")
	p.Run("BEGIN; INSERT INTO t (v) VALUES ('undecided'); PREPARE TRANSACTION 'b'")
	p.Run("CALL datapunk.backup()")
	s := newStandby(t, archive, key)
	first, err := standby.Load(s.data)
	must(t, err)
	s.start(key)
	p.Run("COMMIT PREPARED 'a'")
	p.Run("CREATE TABLE big AS SELECT i, md5(i::text) FROM generate_series(1, 20000) i; ALTER TABLE big ADD PRIMARY KEY (i)")
	xid := p.Run("DELETE FROM big WHERE i > 15000; SELECT txid_current()")
	const contents, want = "SELECT v, (SELECT count(*) FROM big) FROM t", "committed|15000"
	s.Await(contents, want)
	p.stop(syscall.SIGKILL)
	objects := readTree(archive)

	s.stop(syscall.SIGKILL)
	must(t, first.Save(s.data)) // as after a crash between a commit and the checkpoint
	s.start(key, "-c", "datapunk.archive="+archive)
	s.Await("SELECT state, pending_bytes FROM datapunk.standby_status WHERE archived_through IS NOT NULL", "following|0")
	s.Want("SELECT pg_is_in_recovery(), pg_last_xact_replay_timestamp() < now(), state <> 'failing' FROM datapunk.health WHERE name = 'standby'", "t|t|t")
	for sql, code := range map[string]string{"DELETE FROM t": "25006", "SELECT nextval('t_id_seq')": "25006", "LISTEN c": "25006",
		"SELECT pg_current_snapshot()": "0A000",
		"CALL datapunk.activate()":     "25006", "SELECT datapunk.dr_drill()": "25006", "CALL datapunk.backup()": "0A000"} {
		s.Fails(sql, code)
	}
	for _, sql := range []string{"SELECT pg_promote()", "CALL datapunk.promote()", "SELECT pg_wal_replay_pause()", "TABLE datapunk.standby_status"} {
		s.asPlain().Fails(sql, "42501")
	}
	s.wantHTTP("/primary", 503, "replica")
	s.wantHTTP("/replica", 200, "running")
	s.wantHTTP("/metrics", 200, "datapunk_standby_stopped 0")

	s.Fails("SELECT pg_promote()", "whose primary has prepared transactions")
	if err := restore([]string{key, archive, "--data", t.TempDir()}); err != errIncomplete {
		t.Errorf("a restore without the prepared transaction: %v", err)
	}
	s.Run("CALL datapunk.promote(accept_loss => true)")
	s.wantHTTP("/primary", 200, "primary")
	s.Want(contents, want)
	s.Want("CREATE TABLE later (i int); INSERT INTO t (v) VALUES ('new') RETURNING id > 2, txid_current() > "+xid, "t|t")
	s.Fails("CALL datapunk.backup()", "original of this restored copy")
	if !reflect.DeepEqual(objects, readTree(archive)) {
		t.Error("the standby has changed the archive")
	}
	s.stop(syscall.SIGKILL)
	s.start(key).Want("SELECT count(*), pg_is_in_recovery() FROM t", "2|f")
	s.Run("CALL datapunk.check()")
}

func TestPromotionWaitsForPreparedTransactions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p, archive := archiving(t)
	s := newStandby(t, archive).start()
	p.awaitArchive()
	p.Run("BEGIN; INSERT INTO t (id) VALUES (1); PREPARE TRANSACTION 'a'")
	p.awaitArchive()
	s.Fails("SELECT pg_promote()", "0A000")
	p.Run("ROLLBACK PREPARED 'a'")
	p.awaitArchive()
	s.Want("SELECT pg_promote()", "t")
}

func TestStandbyDelayed(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p, archive := archiving(t)
	early, all := newStandby(t, archive).start("-c", "recovery_min_apply_delay=1h"), newStandby(t, archive).start("-c", "recovery_min_apply_delay=1h")
	p.Run("INSERT INTO t (v) VALUES ('kept')")
	mistake := p.Run("SELECT now()")
	p.Run("UPDATE t SET v = 'spoiled'")
	p.awaitArchive()
	early.Await("SELECT pg_last_wal_receive_lsn() > pg_last_wal_replay_lsn()", "t")
	early.Fails("TABLE t", "42P01")
	early.Run("SELECT pg_wal_replay_pause()")
	early.stop(syscall.SIGKILL)
	early.start().Await("SELECT state, pg_is_wal_replay_paused(), pending_bytes > 0 FROM datapunk.standby_status", "paused|t|t")
	early.Fails("CALL datapunk.promote(before => '2001-01-01')", "already replayed")
	early.Fails("CALL datapunk.promote(before => '2999-01-01')", "future")
	early.Fails("CALL datapunk.promote(before => '-infinity')", "out of range")
	early.Run("CALL datapunk.promote(before => '" + mistake + "')")
	early.Want("DELETE FROM t RETURNING v", "kept")
	all.Want("SELECT pg_promote()", "t")
	all.Want("DELETE FROM t RETURNING v", "spoiled")
}

func TestStandbyStops(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p, archive := archiving(t)
	s, other := newStandby(t, archive), newStandby(t, archive)
	p.Run("INSERT INTO t (v) VALUES ('a')")
	p.awaitArchive() // a shutdown gives the archiver only a few seconds
	p.stop(syscall.SIGINT)
	_, undo := hideLast(t, archive+"/stream")
	s.start().Await("SELECT state, error ~ 'lacks the commits' FROM datapunk.standby_status", "stopped|t")
	s.wantHTTP("/readyz", 503, "cannot follow")
	s.Fails("SELECT pg_promote()", "accept_loss")
	s.Run("SELECT pg_wal_replay_pause(), pg_wal_replay_resume()")
	undo()

	f, err := standby.Load(other.data)
	must(t, err)
	f.Promoting = true // as after a crash during a promotion
	must(t, f.Save(other.data))
	other.start("-c", "datapunk.archive="+archive).Await("SELECT pg_is_in_recovery()", "f")
	other.Run("CALL datapunk.activate()")
	s.Await("SELECT state, error ~ 'another history' FROM datapunk.standby_status", "stopped|t")
	s.Run("CALL datapunk.promote(accept_loss => true)")
	s.Want("DELETE FROM t RETURNING v", "a")
}

func TestDrill(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p, archive := archiving(t, newKeyFile(t, 1).flag())
	p.Run("INSERT INTO t (v) SELECT generate_series(1, 100)")
	p.Run("CREATE EXTENSION plv8; CREATE FUNCTION js(i int) RETURNS int IMMUTABLE LANGUAGE plv8 AS 'return i'; CREATE INDEX ON t (js(id))")
	p.awaitArchive()
	p.asPlain().Fails("SELECT datapunk.dr_drill()", "42501")
	p.Run("GRANT EXECUTE ON FUNCTION datapunk.dr_drill TO plain")
	p.asPlain().Want("SELECT passed, problem, replayed_commits > 1, recovery_time > '0' FROM datapunk.dr_drill()", "t|NULL|t|t")
	fails := func(why string) {
		t.Helper()
		p.Want("SELECT passed, coalesce(substring(problem FROM '"+why+"'), problem) FROM datapunk.dr_drill()", "f|"+why)
	}
	p.awaitArchive()
	_, undo := hideLast(t, archive+"/stream")
	fails("lacks the commits")
	undo()
	chunk, undo := hideLast(t, archive+"/chunks")
	must(t, os.WriteFile(chunk, make([]byte, 100), 0o600))
	fails("checksum")
	undo()

	p.Run("CREATE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'; CREATE INDEX ON t (f(id))")
	p.Run("CREATE OR REPLACE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN -$1; END'")
	p.Run("CALL datapunk.backup()")
	fails("tables and indexes")
	p.Want("SELECT state FROM datapunk.health WHERE name = 'recovery drill'", "warning")
	p.wantHTTP("/metrics", 200, "datapunk_dr_drill_passed 0")

	p.Run("CREATE OR REPLACE FUNCTION f(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(600); END'")
	p.Run("CALL datapunk.backup()")
	slow, cancelled := p.asPlain(), make(chan struct{})
	go func() { slow.Fails("SELECT datapunk.dr_drill()", "57014"); close(cancelled) }()
	const copies = "SELECT count(*) FROM pg_ls_dir('backing') d WHERE d LIKE 'drill%'"
	p.Await(copies, "1")
	p.Fails("SELECT datapunk.dr_drill()", "55006")
	p.Run("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE usename = 'plain'")
	<-cancelled
	p.Want(copies, "0")
	p.Want("SELECT passed FROM datapunk.dr_drills", "t", "f", "f", "f")
}
