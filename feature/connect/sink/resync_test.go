package sink_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	_ "datapunk/feature/schema/branch"
	_ "datapunk/feature/schema/pgroll"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// mirror is a receiver that keeps the rows of a table (id, v).
type mirror struct {
	mu        sync.Mutex
	rows      map[string]string
	snapshots int // rows that came from them
}

func (m *mirror) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var events []struct {
		Op            string
		Before, After map[string]any
	}
	_ = json.NewDecoder(r.Body).Decode(&events) // the comparison fails
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range events {
		switch e.Op {
		case "t":
			clear(m.rows)
		case "d":
			delete(m.rows, fmt.Sprint(e.Before["id"]))
		case "r":
			m.snapshots++
			fallthrough
		default:
			m.rows[fmt.Sprint(e.After["id"])] = fmt.Sprint(e.After["id"], "|", e.After["v"], strings.Repeat("|extra", max(len(e.After)-2, 0)))
		}
	}
}

// check compares the receiver with the table t after a statement, and returns the number of rows that came from snapshots.
func (m *mirror) check(t *testing.T, n *nodetest.Node, sql string) int {
	t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	if got, want := strings.Join(slices.Sorted(maps.Values(m.rows)), "\n"), n.Run("SELECT id, v FROM t ORDER BY id"); got != want {
		t.Fatalf("after %s the receiver has\n%s\nand the table\n%s", sql, got, want)
	}
	return m.snapshots
}

func TestReceiverFollowsDDL(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	m := &mirror{rows: map[string]string{}}
	hook := httptest.NewServer(m)
	t.Cleanup(hook.Close)
	n := nodetest.Start(t, "datapunk.outbound_allow="+hook.Listener.Addr().String(), "datapunk.history=3600")
	after := func(sql string) (snapshots int) {
		t.Helper()
		n.Run(sql)
		n.Await("SELECT position >= '"+n.Run("SELECT pg_current_wal_lsn() - 1")+"' AND resync = 0 FROM (SELECT pg_lsn(position) AS position, resync FROM datapunk_sink.sinks WHERE NOT needs_snapshot) k", "t")
		return m.check(t, n, sql)
	}
	create := "SELECT datapunk.create_sink('s', 't', '" + hook.URL + "', schedule => '10 ms');"
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, v numeric(4, 1)) PARTITION BY LIST (id); CREATE TABLE a PARTITION OF t FOR VALUES IN (1, 2);
		CREATE TABLE b (LIKE t); CREATE TABLE c (LIKE t); INSERT INTO t VALUES (1, 1.5); INSERT INTO b VALUES (3, 3.5);
		CREATE ROLE app; ALTER TABLE c OWNER TO app; ALTER TABLE b OWNER TO app, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY`)
	sent := after(create)
	if after("ALTER TABLE t ATTACH PARTITION c FOR VALUES IN (4); INSERT INTO t VALUES (4, 4.5)") != sent {
		t.Error("an empty partition caused a snapshot")
	}
	after("ALTER TABLE t ATTACH PARTITION b FOR VALUES IN (3)")
	after("INSERT INTO t VALUES (2, 2.5); ALTER TABLE t ALTER v TYPE int")
	sent = after("ALTER TABLE t ALTER v TYPE int USING v * 2")
	n.Run("TRUNCATE c")
	if after("INSERT INTO t VALUES (4, 9); DELETE FROM t WHERE id = 4") != sent {
		t.Error("the receiver was replaced by default")
	}
	after("SET datapunk.sink_resync = replace; INSERT INTO t VALUES (4, 9); TRUNCATE c")
	after("ALTER TABLE t DROP v, ADD v int DEFAULT 7")
	after("CREATE TYPE e AS ENUM ('x'); ALTER TABLE t DROP v, ADD v e DEFAULT 'x'")
	after("ALTER TYPE e RENAME VALUE 'x' TO 'y'")
	after("ALTER TABLE t DROP v, ADD v int DEFAULT 8")
	after("ALTER DATABASE postgres SET datapunk.sink_resync = replace; ALTER TABLE t DETACH PARTITION b")
	after("DROP TABLE a; INSERT INTO t VALUES (4, 4)")

	n.Run("DROP TABLE t CASCADE; CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (4, 4), (5, 5)")
	n.Run("SELECT dolt_commit('-Am', 'table')")
	n.Run("SELECT dolt_branch('b')")
	nodetest.Connect(t, n.URL("postgres", "postgres/b")).Run("INSERT INTO t VALUES (6, 6); " + create)
	after("SELECT dolt_merge('b')")
	after("ALTER TABLE t ALTER id TYPE bigint USING id + 1")
	n.Run("CREATE EXTENSION pgroll")
	n.Run(`SELECT pgroll.start('{"name": "v2", "operations": [{"alter_column": {"table": "t", "column": "v", "type": "bigint", "up": "v * 2", "down": "v / 2"}}]}')`)
	after("CALL pgroll.wait()") // without the shadow columns
	after("SELECT pgroll.complete()")
	n.Run("SELECT dolt_commit('-Am', 'sink')")
	n.Run("DELETE FROM t WHERE id = 5")
	n.Run("DROP TABLE t CASCADE")
	after("CALL datapunk.undrop('t')")
	n.Run("SELECT datapunk.drop_sink('s')")
	n.Await(slots, "0")
	after("SELECT dolt_reset('--hard')")
}

func TestDivergedReceiver(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	m := &mirror{rows: map[string]string{}}
	hook := httptest.NewServer(m)
	t.Cleanup(hook.Close)
	n := nodetest.Start(t, "datapunk.outbound_allow="+hook.Listener.Addr().String(), "datapunk.history=3600")
	const warnings = "SELECT detail FROM datapunk.health WHERE name = 'sink'"
	const warning = "s has a receiver that may differ from its table in database postgres"
	repair := func(sql string) {
		t.Helper()
		n.Run(sql)
		n.Await(warnings, warning)
		n.Run("SELECT datapunk.resync_sink('s')")
		n.Await("SELECT state, diverged FROM datapunk.sinks", "running|NULL")
		n.Want(warnings)
		m.check(t, n, sql)
	}
	create := "SELECT datapunk.create_sink('s', 't', '" + hook.URL + "', schedule => '10 ms')"
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, v int) PARTITION BY LIST (id); CREATE TABLE a PARTITION OF t FOR VALUES IN (1);
		CREATE TABLE b PARTITION OF t DEFAULT; INSERT INTO t VALUES (1, 1), (2, 2), (3, 3); CREATE ROLE app LOGIN`)
	n.Run(create)
	n.Await("SELECT rows_sent FROM datapunk.sinks", "3")
	n.Run("BEGIN; TRUNCATE a; ROLLBACK")
	n.Want(warnings)
	n.As("app").Fails("SELECT datapunk.resync_sink('s')", "must be owner")
	n.As("app").Fails("SELECT datapunk.accept_sink_divergence('s')", "must be owner")
	older := n.As("postgres") // whose snapshot does not have the worker's latest position
	older.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
	n.Run("INSERT INTO t VALUES (4, 4)")
	n.Await("SELECT rows_sent FROM datapunk.sinks", "4")
	older.Run("TRUNCATE a; COMMIT")
	repair("INSERT INTO t VALUES (1, 1)")
	repair("ALTER TABLE t DETACH PARTITION a")
	repair("SET datapunk.sink_resync = off; ALTER TABLE t ALTER v TYPE bigint USING v * 2; RESET datapunk.sink_resync")
	repair("SELECT datapunk.pause_sink('s'); DELETE FROM t WHERE id = 2; SELECT datapunk.resume_sink('s', restart => true)")
	n.Run("TRUNCATE b")
	n.Want(warnings, warning)
	n.Run("SELECT datapunk.accept_sink_divergence('s')")
	n.Want(warnings)

	n.Run("DROP TABLE t CASCADE; CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (4, 4), (5, 5)")
	n.Run("SELECT dolt_commit('-Am', 'table')")
	n.Run("SELECT dolt_branch('b')")
	nodetest.Connect(t, n.URL("postgres", "postgres/b")).Run("INSERT INTO t VALUES (6, 6); " + create)
	repair("SELECT dolt_merge('b')")
	n.Run("SELECT dolt_commit('--allow-empty', '-Am', 'sink')")
	n.Run("DROP TABLE t CASCADE")
	repair("CALL datapunk.undrop('t')")
	n.Run("INSERT INTO t VALUES (7, 7)")
	n.Await("SELECT position >= '"+n.Run("SELECT pg_current_wal_lsn() - 1")+"' FROM datapunk.sinks", "t")
	n.Run("SELECT datapunk.drop_sink('s')")
	n.Await(slots, "0")
	repair("SELECT dolt_reset('--hard')")

	// Under a running sink a reset is refused, and the rows of a merge are ordinary changes.
	follows := func(sql string) {
		t.Helper()
		n.Run(sql)
		n.Await("SELECT position >= '"+n.Run("SELECT pg_current_wal_lsn() - 1")+"', diverged FROM datapunk.sinks", "t|NULL")
		m.check(t, n, sql)
	}
	n.Fails("SELECT dolt_reset('--hard')", "replication slot")
	n.Run("SELECT dolt_branch('c')")
	nodetest.Connect(t, n.URL("postgres", "postgres/c")).Run("TRUNCATE t; INSERT INTO t VALUES (9, 9)")
	follows("SELECT dolt_merge('c')")
}
