package raftgroup_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"datapunk/server/nodetest"
)

func (c coordinators) testSessionState(t *testing.T) {
	leader, local := c.connect(t)
	leader.Run("CREATE TABLE altered AS SELECT 1 a")
	local.Run(`SET DateStyle = DMY; SET TIME ZONE 3; SET array_nulls = off; LOAD 'pg_hint_plan';
		PREPARE kept AS SELECT '1/2/2020'::timestamptz, '{NULL}'::text[] FROM t LIMIT 1; PREPARE renewed AS SELECT '1/2/2020'::date FROM altered`)
	local.Run("RESET ALL; SET TIME ZONE UTC")
	leader.Run("ALTER TABLE altered ADD b int")
	queries := []string{"SELECT backend_start FROM pg_stat_activity WHERE pid = pg_backend_pid()",
		"SELECT sum(generic_plans + custom_plans) FROM pg_prepared_statements", "/*+ Set(work_mem 9MB) SeqScan(t) */ EXPLAIN (COSTS OFF) SELECT n FROM t WHERE id = 1"}
	kept, before := local.Run("EXECUTE kept"), map[string]string{}
	for _, sql := range queries {
		before[sql] = local.Run(sql)
	}
	local.Run("CREATE TEMP TABLE moved ()")
	for _, sql := range queries {
		local.Await(sql, before[sql])
	}
	local.Want("EXECUTE kept", kept)
	local.Want("EXECUTE renewed", "2020-01-02")
}

func (c coordinators) testListeners(t *testing.T) {
	const count = 200
	for _, url := range []string{c.leader, c.follower} {
		for _, move := range []string{"ANALYZE log", "BEGIN; LISTEN b; SAVEPOINT s; UNLISTEN *; LOCK log; ROLLBACK TO s; COMMIT"} {
			conn, err := nodetest.DialPgx(t.Context(), c.follower)
			nodetest.Must(t, err)
			defer conn.Close(t.Context())
			nodetest.Must(t, conn.PgConn().Exec(t.Context(), "LISTEN a").Close())
			sent := inBackground(nodetest.Connect(t, url), fmt.Sprintf("DO $$ BEGIN FOR i IN 0..%d LOOP PERFORM pg_notify('a', i::text); COMMIT; END LOOP; END $$", count-1))
			for i := range count {
				if n, err := conn.WaitForNotification(t.Context()); err != nil || n.Payload != fmt.Sprint(i) {
					t.Fatalf("got %v, %v, want %d", n, err, i)
				} else if i == 3 {
					nodetest.Must(t, conn.PgConn().Exec(t.Context(), move).Close())
				}
			}
			nodetest.Must(t, sent())
			var channels int
			nodetest.Must(t, conn.QueryRow(t.Context(), "SELECT count(*) FROM pg_listening_channels()").Scan(&channels))
			if channels != 1+strings.Count(move, " LISTEN") {
				t.Errorf("%d channels after %s", channels, move)
			}
		}
	}
}

func testDDLOverHTTP(t *testing.T, follower *peer) {
	follower.connect().Run("ALTER ROLE app PASSWORD 'secret'")
	for sql, want := range map[string]string{"SELECT pg_is_in_recovery()": "true", "CREATE TABLE by_http ()": "CREATE"} {
		r, err := http.Post("http://app:secret@"+follower.Addr()+"/sql?database=shop", "application/json", strings.NewReader(`{"query": "`+sql+`"}`))
		nodetest.Must(t, err)
		body, err := io.ReadAll(r.Body)
		if r.Body.Close(); err != nil || r.StatusCode != http.StatusOK || !strings.Contains(string(body), want) {
			t.Errorf("%s: %s, %v", sql, body, err)
		}
	}
}

func (c coordinators) testLongKeys(t *testing.T) {
	leader, local := c.connect(t)
	leader.Run("CREATE TABLE keyed (k int, a text, b text UNIQUE); CREATE INDEX ON keyed (a); SELECT create_distributed_table('keyed', 'k')")
	for _, conn := range []*nodetest.Conn{leader, local} {
		conn.Run("BEGIN; INSERT INTO keyed VALUES (1); SAVEPOINT s")
		for _, column := range []string{"a", "b"} {
			conn.Fails("INSERT INTO keyed (k, "+column+") VALUES (1, repeat('x', 2000000))", "54000")
			conn.Run("ROLLBACK TO s")
		}
		conn.Run("COMMIT")
	}
	leader.Want("SELECT count(*) FROM keyed", "2")
}

func (c coordinators) testSnapshots(t *testing.T) {
	for _, writes := range []string{c.leader, c.follower} {
		for _, reads := range []string{c.leader, c.follower} {
			checkSnapshots(nodetest.Connect(t, writes), nodetest.Connect(t, reads), nodetest.Connect(t, c.leader))
		}
	}
}

// checkSnapshots compares pg_current_snapshot with the rows of transactions that do not ask for their IDs.
func checkSnapshots(writer, reader, other *nodetest.Conn) {
	const write = "UPDATE t SET n = 0 WHERE id = 1 RETURNING xmin"
	seen := func(xid string) string {
		return "SELECT xmin = '" + xid + "', pg_visible_in_snapshot('" + xid + "', pg_current_snapshot()) FROM t WHERE id = 1"
	}
	xid := writer.Run("BEGIN;" + write)
	other.Run("UPDATE t SET n = 0 WHERE id = 2")
	reader.Want(seen(xid), "f|f")
	reader.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t")
	writer.Run("COMMIT")
	other.Want("SELECT txid_status("+xid+")", "committed")
	reader.Want(seen(xid), "f|f")
	reader.Run("COMMIT")
	reader.Want(seen(writer.Run(write)), "t|t")

	done := inBackground(writer, "DO $$ BEGIN FOR i IN 1..100 LOOP UPDATE t SET n = 0 WHERE id = 1; COMMIT; END LOOP; END $$")
	for range 50 {
		reader.Want("SELECT pg_visible_in_snapshot(xmin::text::xid8, pg_current_snapshot()) FROM t WHERE id = 1", "t")
	}
	_ = done() // it only provides load
}
