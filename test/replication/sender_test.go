package replication

import (
	"context"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// TestSender takes the steps of a tool that captures changes: a slot with its snapshot, a copy from that, then the changes,
// which begin again where they were confirmed.
func TestSender(t *testing.T) {
	server := *servertest.OracleURL
	if server == "" {
		server = servertest.Start(t)
	}
	db := servertest.NewDatabase(t, server, "captured")
	tool, copier := servertest.Dial(t, db.URL+"&replication=database"), servertest.Dial(t, db.URL)
	db.Do("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
	if got := strings.Split(tool.Do("IDENTIFY_SYSTEM"), "|"); len(got) != 4 || got[1] != "1" || got[3] != "captured" || !strings.HasPrefix(tool.Do("IDENTIFY_SYSTEM;"), got[0]) {
		t.Errorf("IDENTIFY_SYSTEM gives %q", got)
	}
	made := strings.Split(tool.Do(`CREATE_REPLICATION_SLOT "tool" LOGICAL test_decoding`), "|")
	db.Do("INSERT INTO t VALUES (2)", "INSERT INTO t VALUES (3)")
	copier.Do("BEGIN ISOLATION LEVEL REPEATABLE READ", "SET TRANSACTION SNAPSHOT '"+made[2]+"'")
	copier.Await("TABLE t", "1")
	copier.Do("COMMIT")

	want := func(id string) uint64 {
		t.Helper()
		got, at := receiveTransaction(tool)
		if got != "BEGIN; table public.t: INSERT: id[integer]:"+id+"; COMMIT" {
			t.Fatalf("for row %s came %q", id, got)
		}
		return at
	}
	startSending(tool, "tool", made[1])
	copier.Refuses("BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '"+made[2]+"'", "invalid snapshot identifier")
	second := want("2")
	want("3")
	db.Do("INSERT INTO t VALUES (4)")
	want("4")
	db.Refuses("SELECT pg_drop_replication_slot('tool')", "is active for PID")
	db.Await("SELECT backend_type FROM pg_stat_activity JOIN pg_replication_slots ON pid = active_pid WHERE slot_name = 'tool'", "walsender")
	stopSending(tool, second)
	tool = servertest.Dial(t, tool.URL)
	startSending(tool, "tool", "0/0")
	want("3")
	stopSending(tool, 0)

	tool.Refuses("CREATE_REPLICATION_SLOT other LOGICAL", "syntax error")
	tool.Refuses("CREATE_REPLICATION_SLOT other LOGICAL pgoutput (SNAPSHOT 'use')", "must be called inside a transaction")
	tool.Refuses("START_REPLICATION SLOT none LOGICAL 0/0", `replication slot "none" does not exist`)
	tool.Do("DROP_REPLICATION_SLOT tool WAIT", "CREATE_REPLICATION_SLOT brief TEMPORARY LOGICAL pgoutput NOEXPORT_SNAPSHOT")
	tool.Await("SELECT slot_name FROM pg_replication_slots WHERE database = current_database()", "brief")
	tool.Conn.Close(context.Background())
	db.Await("SELECT count(*) FROM pg_replication_slots WHERE database = current_database()", "0")
}

// TestSenderLimits has readers that fall behind: one is silent, and one's slot passes max_slot_wal_keep_size.
func TestSenderLimits(t *testing.T) {
	testsize.Slow(t)
	db := servertest.Dial(t, servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"max_slot_wal_keep_size": "64"}}))
	db.Do("CREATE TABLE t (pad text STORAGE EXTERNAL); CREATE ROLE plain LOGIN", "SELECT pg_create_logical_replication_slot('slow', 'test_decoding')")
	db.Do("INSERT INTO t SELECT repeat('x', 1 << 20) FROM generate_series(1, 30)") // more than a connection holds
	silent := servertest.Dial(t, db.URL+"&replication=database&wal_sender_timeout=200")
	startSending(silent, "slow", "0/0")
	db.Await("SELECT active, wal_status FROM pg_replication_slots", "f|reserved")
	db.Do("INSERT INTO t TABLE t", "INSERT INTO t SELECT * FROM t LIMIT 10")
	db.Await("SELECT wal_status, restart_lsn FROM pg_replication_slots", "lost|")
	db.Refuses("SELECT pg_logical_slot_get_changes('slow', NULL, NULL)", "cannot read from logical replication slot")
	db.Do("SELECT pg_drop_replication_slot('slow')")

	for url, words := range map[string]string{strings.Replace(silent.URL, "postgres@", "plain@", 1): "must be superuser or replication role", db.URL + "&replication=true": "physical"} {
		if _, err := pgconn.Connect(context.Background(), url); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%s: %v", url, err)
		}
	}
}

// startSending sends START_REPLICATION for a slot of test_decoding, and reads up to the first message of the slot.
func startSending(e *servertest.Client, slot, from string) {
	e.Helper()
	post(e, &pgproto3.Query{String: "START_REPLICATION SLOT " + slot + " LOGICAL " + from + ` ("include-xids" '0', "skip-empty-xacts")`})
	if m := receive(e); !isA[*pgproto3.CopyBothResponse](m) {
		e.Fatalf("START_REPLICATION gives %#v", m)
	}
}

func isA[T any](m any) bool { _, is := m.(T); return is }

func post(e *servertest.Client, m pgproto3.FrontendMessage) {
	e.Helper()
	e.Conn.Frontend().Send(m)
	if err := e.Conn.Frontend().Flush(); err != nil {
		e.Fatal(err)
	}
}

func receive(e *servertest.Client) pgproto3.BackendMessage {
	e.Helper()
	m, err := e.Conn.Frontend().Receive()
	if err != nil {
		e.Fatal(err)
	}
	return m
}

// receiveTransaction reads the lines of one decoded transaction, and the position of its end.
func receiveTransaction(e *servertest.Client) (string, uint64) {
	e.Helper()
	for lines := []string{}; ; {
		m, ok := receive(e).(*pgproto3.CopyData)
		if !ok {
			e.Fatal("the slot's changes have ended")
		}
		if m.Data[0] == 'w' {
			if lines = append(lines, string(m.Data[25:])); string(m.Data[25:]) == "COMMIT" {
				return strings.Join(lines, "; "), binary.BigEndian.Uint64(m.Data[1:])
			}
		}
	}
}

// stopSending confirms a position and ends the COPY.
func stopSending(e *servertest.Client, at uint64) {
	status := []byte{'r'}
	for range 4 {
		status = binary.BigEndian.AppendUint64(status, at)
	}
	post(e, &pgproto3.CopyData{Data: append(status, 0)})
	post(e, &pgproto3.CopyDone{})
	for !isA[*pgproto3.ReadyForQuery](receive(e)) {
	}
}
