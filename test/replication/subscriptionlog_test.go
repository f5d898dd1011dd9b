package replication

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// loggedEnd is a database of a new node, and that node's log.
func loggedEnd(t *testing.T) (*servertest.Client, *servertest.LogBuffer) {
	log := &servertest.LogBuffer{}
	return servertest.Dial(t, servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: log, Settings: map[string]string{"log_line_prefix": "%q"}})), log
}

// TestDebugLogged: DEBUG is of level debug1.
func TestDebugLogged(t *testing.T) {
	db, log := loggedEnd(t)
	for _, level := range []string{"info", "debug1", "debug"} {
		db.Do("SET log_min_messages = "+level, "DO $$ BEGIN RAISE DEBUG 'at "+level+"'; END $$")
	}
	wantLines(t, log, "DEBUG", "at debug1", "at debug")
}

// TestWorkerKeepsSettings: a reload does not change the settings that a worker needs.
func TestWorkerKeepsSettings(t *testing.T) {
	p := servertest.Pair{Pub: servertest.Dial(t, servertest.Start(t)), Sub: servertest.Dial(t, servertest.Start(t))}
	p.Both("CREATE TABLE t (v text)")
	p.Pub.Do("CREATE PUBLICATION p FOR TABLE t")
	p.Sub.Do(`SET client_encoding = UTF8; ALTER TABLE t ADD path text DEFAULT current_setting('search_path');
		CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.v = NEW.v || ' fired'; RETURN NEW; END $$;
		CREATE TRIGGER usual BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()`)
	p.Subscribe("p", "")
	awaitCaughtUp(p)
	p.Sub.Reload("session_replication_role", "local")
	p.Sub.Reload("client_encoding", "LATIN1")
	p.Sub.Reload("search_path", "public")
	p.Pub.Do("INSERT INTO t VALUES ('é')")
	awaitCaughtUp(p)
	if got, want := p.Sub.Do("TABLE t"), `é|""`; got != want {
		t.Errorf("the row is %s, want %s", got, want)
	}
}

// TestWorkerNotices: what triggers say in a copy or a change is logged as log_min_messages wants.
func TestWorkerNotices(t *testing.T) {
	testsize.Slow(t)
	sub, log := loggedEnd(t)
	p := servertest.Pair{Pub: servertest.Dial(t, servertest.Start(t)), Sub: sub}
	p.Both("CREATE TABLE t (n int)")
	p.Pub.Do("INSERT INTO t VALUES (1); CREATE PUBLICATION p FOR TABLE t")
	p.Sub.Do(`CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE 'quiet'; RAISE WARNING 'row %', NEW.n; RETURN NEW; END $$;
		CREATE TRIGGER loud BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f(); ALTER TABLE t ENABLE REPLICA TRIGGER loud`)
	p.Subscribe("p", "")
	p.Pub.Do("INSERT INTO t VALUES (2)")
	awaitCaughtUp(p)
	wantLines(t, log, "WARNING", "row 1", "row 2")
	p.Pub.Do("INSERT INTO t VALUES (3)")
	awaitCaughtUp(p)
	wantLines(t, log, "NOTICE")
}

// TestMissingRowsLogged: at debug1 the log tells of changes that find no row, and where that would be.
func TestMissingRowsLogged(t *testing.T) {
	testsize.Slow(t)
	sub, log := loggedEnd(t)
	p := servertest.Pair{Pub: servertest.Dial(t, servertest.Start(t)), Sub: sub}
	p.Both("CREATE TABLE plain (k int PRIMARY KEY)")
	p.Pub.Do("CREATE TABLE parted (k int PRIMARY KEY, v text); INSERT INTO plain VALUES (1); INSERT INTO parted VALUES (1), (30); CREATE PUBLICATION p FOR ALL TABLES")
	p.Sub.Do(`CREATE TABLE parted (v text, k int PRIMARY KEY) PARTITION BY RANGE (k); CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (10);
		CREATE TABLE high PARTITION OF parted FOR VALUES FROM (10) TO (20) PARTITION BY HASH (k); CREATE TABLE leaf PARTITION OF high FOR VALUES WITH (MODULUS 1, REMAINDER 0)`)
	p.Subscribe("p", "WITH (copy_data = false)")
	p.Pub.Do("UPDATE plain SET k = 2")
	awaitCaughtUp(p)
	wantLines(t, log, "DEBUG")
	p.Sub.Reload("log_min_messages", "debug1")
	p.Pub.Do("INSERT INTO plain VALUES (5); UPDATE plain SET k = k + 1; DELETE FROM plain",
		"UPDATE parted SET k = 11 WHERE k = 1; DELETE FROM parted WHERE k = 11; DELETE FROM parted")
	awaitCaughtUp(p)
	const updated, deleted = "logical replication did not find row to be updated in replication target relation", "logical replication did not find row to be deleted in replication target relation"
	wantLines(t, log, "DEBUG", updated+` "plain"`, deleted+` "plain"`, updated+`'s partition "low"`, deleted+` "leaf"`, deleted+` "parted"`)
}

// TestEmptyTransactionLogged: a sender that runs takes a new log_min_messages, and tells of what it leaves out.
func TestEmptyTransactionLogged(t *testing.T) {
	testsize.Slow(t)
	pub, log := loggedEnd(t)
	p := servertest.Pair{Pub: pub, Sub: servertest.Dial(t, servertest.Start(t))}
	p.Both("CREATE TABLE t (n int); CREATE TABLE other (n int)")
	p.Pub.Do("CREATE PUBLICATION p FOR TABLE t")
	p.Subscribe("p", "")
	p.Pub.Do("INSERT INTO other VALUES (1)")
	awaitCaughtUp(p)
	p.Pub.Reload("log_min_messages", "debug1")
	xid := p.Pub.Do("INSERT INTO t VALUES (1)", "INSERT INTO other VALUES (2) RETURNING pg_current_xact_id()")
	awaitCaughtUp(p)
	wantLines(t, log, "DEBUG", "skipped replication of an empty transaction with XID: "+xid)
}

// TestSenderTimeoutReloaded: a new wal_sender_timeout holds for senders that run, but for those that have their own.
func TestSenderTimeoutReloaded(t *testing.T) {
	testsize.Slow(t)
	db, _ := loggedEnd(t)
	db.Reload("wal_sender_timeout", "0")
	for _, name := range []string{"own", "usual"} {
		db.Do("SELECT pg_create_logical_replication_slot('" + name + "', 'test_decoding')")
		silent := servertest.Dial(t, db.URL+"&replication=database")
		if name == "own" {
			silent.Do("SET wal_sender_timeout = 0")
		}
		silent.Conn.Frontend().Send(&pgproto3.Query{String: "START_REPLICATION SLOT " + name + " LOGICAL 0/0"})
		if err := silent.Conn.Frontend().Flush(); err != nil {
			t.Fatal(err)
		}
		if _, err := silent.Conn.ReceiveMessage(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	db.Reload("wal_sender_timeout", "100")
	db.Await("SELECT slot_name FROM pg_replication_slots WHERE active", "own")
}

// TestCopyStates: a table is in state d from the start of its copy until one succeeds.
func TestCopyStates(t *testing.T) {
	p := servertest.Pair{Pub: servertest.Dial(t, servertest.Start(t)), Sub: servertest.Dial(t, servertest.Start(t))}
	p.Both("CREATE TABLE a (n int PRIMARY KEY); CREATE TABLE b (n int); INSERT INTO a VALUES (1)")
	p.Pub.Do("CREATE PUBLICATION p FOR ALL TABLES")
	p.Sub.Do("CREATE SUBSCRIPTION s CONNECTION '" + p.Pub.URL + "' PUBLICATION p WITH (enabled = false)")
	const states = "SELECT srsubstate FROM pg_subscription_rel ORDER BY srrelid"
	p.Sub.Await(states, "i i")
	other := servertest.Dial(t, p.Sub.URL)
	other.Do("BEGIN; LOCK a")
	p.Sub.Do("ALTER SUBSCRIPTION s ENABLE")
	p.Sub.Await(states, "d i")
	other.Do("COMMIT")
	p.Sub.Await(states, "d r")
	p.Sub.Await("SELECT srrelid::regclass FROM pg_subscription_rel WHERE srsubstate = 'd'", "a")
	p.Sub.Do("ALTER SUBSCRIPTION s DISABLE", "DELETE FROM a", "ALTER SUBSCRIPTION s ENABLE")
	p.Sub.Await(states, "r r")
}

// wantLines wants the new lines of a severity to be some texts.
func wantLines(t *testing.T, l *servertest.LogBuffer, severity string, want ...string) {
	t.Helper()
	var got []string
	for _, line := range l.Take() {
		if text, is := strings.CutPrefix(line, severity+":  "); is {
			got = append(got, text)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the log has %q as %s, want %q", got, severity, want)
	}
}
