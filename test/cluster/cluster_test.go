package cluster

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/backup"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestClusterFollows does something of each kind that the log has, and gives each node the lead in turn.
func TestClusterFollows(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterFollows)
}

func testClusterFollows(t *testing.T) {
	a, b, c := servertest.StartCluster(t, nil, "CREATE TABLE t (id serial PRIMARY KEY, v text)", "INSERT INTO t (v) SELECT g FROM generate_series(1, 100) g")
	const state = `SELECT (SELECT string_agg(relname, ',' ORDER BY relname) FROM pg_class WHERE relnamespace = 'public'::regnamespace),
		count(*), md5(string_agg(t::text, '' ORDER BY id)), (SELECT count(*) FROM pg_largeobject), (SELECT count(*) FROM pg_database),
		(SELECT string_agg(gid, ',' ORDER BY gid) FROM pg_prepared_xacts), has_table_privilege('public', 'pg_class', 'SELECT') FROM t`
	db := b.Writer()
	servertest.WantSameOn(db, state, b, c)
	for _, sql := range []string{
		"CREATE TABLE loaded AS SELECT g, md5(g::text) FROM generate_series(1, 60000) g; UPDATE t SET v = 'with a load' WHERE id < 10",
		"UPDATE loaded SET md5 = upper(md5); INSERT INTO t (v) SELECT max(md5) FROM loaded",
		"CREATE INDEX CONCURRENTLY ON t (v)", "SELECT lo_from_bytea(0, 'large')", "CREATE DATABASE second", "DROP DATABASE second",
		"ALTER TABLE t ALTER id TYPE bigint, ADD more int DEFAULT 7", "REVOKE SELECT ON pg_class FROM PUBLIC",
		"BEGIN; SAVEPOINT s; DELETE FROM t; ROLLBACK TO s; DELETE FROM t WHERE id % 2 = 0; COMMIT",
		"BEGIN; UPDATE t SET v = 'prepared' WHERE id = 1; CREATE TABLE late (a int); PREPARE TRANSACTION 'kept'",
		"BEGIN; DELETE FROM t WHERE id = 51; LOCK loaded; PREPARE TRANSACTION 'undone'",
	} {
		db.Do(sql)
		servertest.WantSameOn(db, state, b, c)
	}
	db.Do("CREATE TEMP TABLE mine (a int)")
	last, xid := db.Do("SELECT nextval('t_id_seq')"), db.Do("SELECT pg_current_xact_id()")

	c.Stop()
	c.Start().AwaitHealthy()
	inTheWay := b.Reader()
	inTheWay.Do("BEGIN", "SELECT count(*) FROM loaded")
	b.Writer().Try("SELECT pg_promote()")
	inTheWay.Refuses("SELECT pg_sleep(30)", "becomes the leader")
	db = b.Writer()
	db.Refuses("SET lock_timeout = 20; UPDATE t SET v = 'in the way' WHERE id = 1", "lock timeout")
	db.Do("ROLLBACK PREPARED 'undone'")
	db.Await("SELECT nextval('t_id_seq') > "+last+", pg_current_xact_id() > '"+xid+"'", "t|t")
	db = c.Lead()
	db.Do("COMMIT PREPARED 'kept'", "INSERT INTO late VALUES (1)", "TRUNCATE loaded", "INSERT INTO t (v) VALUES ('last')", "CREATE TEMP TABLE mine (b int)")
	db.Await("SELECT v FROM t WHERE id = 1", "prepared")
	servertest.WantSameOn(db, state, a, b)
	servertest.WantSameOn(db, "SELECT count(*) FROM late, t WHERE v = 'last'", a, b)
	for _, p := range []*servertest.Peer{c, a, b} {
		p.Check()
	}
}

// TestClusterSessions: a session that is carried to the leader is as any other, and one that stays is as on a hot standby.
func TestClusterSessions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterSessions)
}

func testClusterSessions(t *testing.T) {
	a, b, c := servertest.StartCluster(t, nil, "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)")
	db, other := b.Writer(), c.Writer()
	db.Await("SELECT pg_backend_pid(), pg_is_in_recovery(), inet_server_port() = "+strings.TrimPrefix(b.Options.Listen, "127.0.0.1:"), fmt.Sprint(db.Conn.PID(), "|f|t"))

	db.Do("LISTEN news", "SELECT pg_advisory_lock(7)")
	other.Await("SELECT pg_try_advisory_lock(7)", "f")
	other.Do("NOTIFY news")
	if err := db.Conn.WaitForNotification(t.Context()); err != nil {
		t.Error(err)
	}
	var waiting sync.WaitGroup
	waiting.Go(func() { other.Refuses("SELECT pg_advisory_lock(7)", "user request") })
	db.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	other.Conn.CancelRequest(t.Context())
	waiting.Wait()
	db.Conn.Conn().Close()
	other.Do("SELECT pg_advisory_lock(7)")

	other.Do("CREATE ROLE report LOGIN", "ALTER ROLE report SET default_transaction_read_only = on")
	report := servertest.Dial(t, strings.Replace(b.URL(), "postgres@", "report@", 1))
	report.Await("SELECT current_setting('in_hot_standby'), pg_last_wal_replay_lsn() IS NOT NULL", "on|t")
	report.Refuses("TABLE datapunk.nodes", "permission denied for view nodes")
	report.Refuses("SELECT pg_promote()", "permission denied")
	if _, err := nodetest.Dial(t.Context(), strings.Replace(b.URL(), "/postgres?", "/none?", 1)); err == nil || !strings.Contains(err.Error(), "3D000") {
		t.Errorf("a database that is not there: %v", err)
	}
	hosts := "postgres://postgres@%s,%s/postgres?sslmode=disable&target_session_attrs=%s"
	servertest.Dial(t, fmt.Sprintf(hosts, a.Options.Listen, b.Options.Listen, "standby")).Await("SHOW in_hot_standby", "on")
	servertest.Dial(t, fmt.Sprintf(hosts, b.Options.Listen, a.Options.Listen, "primary")).Await("SELECT inet_server_port()", strings.TrimPrefix(a.Options.Listen, "127.0.0.1:"))
	servertest.Dial(t, fmt.Sprintf(hosts, b.Options.Listen, c.Options.Listen, "read-write")).Do("UPDATE t SET v = 1")
	for path, want := range map[string]string{"/primary": "200 503", "/replica": "503 200", "/health": "200 200", "/other": "404 404",
		"/quorum": "503 200", "/read-only-quorum": "200 200", "/async": "503 503", "/sync": "503 503", "/read-only-sync": "200 503", "/patroni": "200 200",
		"/replica?lag=1GB": "503 200", "/replica?lag=-1": "503 503", "/read-only?lag=-1": "200 503", "/replica?lag=some": "503 200"} {
		if got := fmt.Sprint(a.Status(path), b.Status(path)); got != want {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}

	read := b.Reader()
	for sql, words := range map[string]string{"INSERT INTO t VALUES (2)": "read-only transaction", "SET transaction_read_only = off": "during recovery",
		"VACUUM t": "during recovery", "NOTIFY a": "during recovery", "SELECT txid_current()": "during recovery", "SELECT pg_current_wal_lsn()": "recovery is in progress",
		"SELECT pg_create_logical_replication_slot('s', 'pgoutput')": "in recovery",
		"BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE t":                "hot standby"} {
		read.Refuses(sql, words)
		read.Do("ROLLBACK")
	}
	// What the leader does meanwhile waits for no reader, and takes nothing from one.
	read.Do("BEGIN ISOLATION LEVEL REPEATABLE READ", "TABLE t")
	fresh := b.Reader()
	fresh.Do("BEGIN", "PREPARE q AS SELECT sum(v) FROM t", "EXECUTE q")
	other.Do("SET synchronous_commit = remote_apply", "ALTER TABLE t ALTER v TYPE numeric USING v + 0.5")
	c.LocalReader().Await("TABLE t", "1|1.5")
	fresh.Refuses("EXECUTE q", "must not change result type")
	other.Do("DROP TABLE t")
	time.Sleep(500 * time.Millisecond) // for the store to remove what nobody reads
	read.Await("TABLE t", "1|1")
	read.Do("COMMIT")
	read.Refuses("TABLE t", "does not exist")

	other.Do("CREATE DATABASE brief")
	stranded := servertest.Dial(t, strings.Replace(read.URL, "/postgres?", "/brief?", 1))
	other.Do("DROP DATABASE brief")
	stranded.Refuses("SELECT 1", "57P04")
	stranded.Refuses("SELECT 1", "conn closed")

	// The readers of a node go on when it becomes the leader, and the sessions of the old one are told why they end.
	other.Do("CREATE TABLE u AS SELECT 1 AS a")
	read.Do("BEGIN", "TABLE u")
	b.Lead().Do("UPDATE u SET a = 2")
	read.Await("TABLE u", "2")
	read.Do("COMMIT", "SET default_transaction_read_only = off", "UPDATE u SET a = 3")
	other.Refuses("SELECT 1", "terminating connection")
}

// TestClusterInService adds, drains, replaces and removes nodes, and recovers from the loss of the majority.
func TestClusterInService(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterInService)
}

func testClusterInService(t *testing.T) {
	a, b, c := servertest.StartCluster(t, map[string]string{"datapunk.replace_after": "4s", "datapunk.zone": "west"},
		"CREATE TABLE t AS SELECT 1 AS a")
	const roles = "SELECT string_agg(replace(role, 'leader', 'voter') || ' ' || state, ', ' ORDER BY id) FROM datapunk.nodes"
	d := b.AddMember()
	watch := d.LocalReader()
	watch.Await(roles, "voter ready, voter ready, voter ready, spare ready")
	watch.Await("SELECT count(*) FROM datapunk.nodes WHERE zone = 'west'", "4")
	watch.Do("CALL datapunk.drain('" + a.Options.Listen + "')")
	watch.Await(roles, "spare drained, voter ready, voter ready, voter ready")
	watch.Do("CALL datapunk.undrain('1')")
	watch.Refuses("CALL datapunk.drain('9')", "does not exist")

	c.Stop()
	watch.Await(roles, "voter ready, voter ready, spare dead, voter ready")
	watch.Await("SELECT state, may_fail, advice LIKE '%remove_node(''3'')%' FROM datapunk.quorum_status", "degraded|1|t")
	watch.Do("CALL datapunk.remove_node('3')")
	if err := <-c.Start().Node.Failed(); !strings.Contains(err.Error(), "was removed") {
		t.Errorf("the removed node ends with: %v", err)
	}
	c.Stop()

	b.Stop() // it comes back at another address
	b.Options.Listen = "127.0.0.1:0"
	b.Start()
	watch.Await("SELECT address, state FROM datapunk.nodes WHERE id = 2", b.Options.Listen+"|ready")
	b.Writer().Do("SET synchronous_commit = remote_apply", "UPDATE t SET a = 2")

	d.Lead()
	a.Stop()
	b.Stop()
	if _, err := node.RecoverWith(d.Options, true); err == nil {
		t.Error("a running node was recovered")
	}
	d.Stop()
	watch = d.Start().LocalReader()
	watch.Await("SELECT state, advice LIKE '%datapunk recover%' FROM datapunk.quorum_status", "no leader|t")
	watch.Await("TABLE t", "2")
	if got := d.Status("/health"); got != http.StatusServiceUnavailable {
		t.Errorf("/health without a majority: %d", got)
	}
	d.Stop()
	if _, err := node.RecoverWith(d.Options, false); err != nil {
		t.Fatal(err)
	}
	a.Start() // it is of the cluster before, and disturbs nobody
	db := d.Start().Writer()
	db.Do("UPDATE t SET a = a + 1")
	servertest.WantSameOn(db, "TABLE t", d.AddMember())
	db.Await("SELECT count(*), (TABLE t) FROM datapunk.nodes", "2|3")
}

// TestLongAway: a node that has missed more than the log keeps gets a new copy.
func TestLongAway(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testLongAway)
}

func testLongAway(t *testing.T) {
	a, _, c := servertest.StartCluster(t, map[string]string{"datapunk.log_keep_size": "0"}, "CREATE TABLE t (a int)")
	db := a.Writer()
	copies := func() int { return strings.Count(c.ServerLog.String(), "image") }
	before := copies()
	for away := 2 * time.Second; copies() == before; away *= 2 { // the leader shortens its log about once a second
		if away > 20*time.Second {
			t.Fatal("the node got no new copy")
		}
		c.Stop()
		db.Do("INSERT INTO t SELECT generate_series(1, 100)")
		end := db.Do("SELECT pg_current_wal_lsn()")
		time.Sleep(away)
		c.Start()
		db.Await("SELECT count(*) FROM pg_stat_replication WHERE replay_lsn >= '"+end+"'", "2")
	}
	servertest.WantSameOn(db, "SELECT count(*), sum(a) FROM t", c)
}

// TestClusterNotifies: a session on a follower hears what the leader's commits notify, once each and in their order, whoever leads.
func TestClusterNotifies(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterNotifies)
}

func testClusterNotifies(t *testing.T) {
	a, b, c := servertest.StartCluster(t, map[string]string{"datapunk.history": "1h"}, "CREATE TABLE t (id int PRIMARY KEY)", "CREATE DATABASE second",
		"SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
	var heard []string
	config, _ := nodetest.ParseConfig(b.URL() + "&default_transaction_read_only=on&datapunk.max_staleness=-1")
	var from uint32
	config.OnNotification = func(_ *pgconn.PgConn, n *pgconn.Notification) { heard, from = append(heard, n.Payload), n.PID }
	conn, err := pgconn.ConnectConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	listener, db := &servertest.Client{T: t, Conn: conn}, a.Writer()
	hears := func(want ...string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		for len(heard) < len(want) && conn.WaitForNotification(ctx) == nil {
		}
		if !slices.Equal(heard, want) {
			t.Fatalf("heard %.200q, want %.200q", heard, want)
		}
		heard = nil
	}
	listener.Do("LISTEN news")
	for i := range 20 {
		db.Do(fmt.Sprintf("INSERT INTO t VALUES (%d); NOTIFY news, '%[1]d'", i))
		hears(fmt.Sprint(i))
		if got := listener.Do("SELECT max(id) FROM t"); got != fmt.Sprint(i) || from != db.Conn.PID() {
			t.Fatalf("after notification %d of process %d the last row is %s", i, from, got)
		}
	}
	servertest.Dial(t, strings.Replace(a.URL(), "/postgres?", "/second?", 1)).Do("NOTIFY news, 'elsewhere'")
	db.Do("NOTIFY other", "BEGIN; NOTIFY news, 'undone'; ROLLBACK",
		"BEGIN; NOTIFY news, 'a'; SAVEPOINT s; NOTIFY news, 'undone'; ROLLBACK TO s; NOTIFY news, 'a'; NOTIFY news; COMMIT",
		"BEGIN READ ONLY ISOLATION LEVEL SERIALIZABLE; TABLE t; NOTIFY news, 'a'; COMMIT",
		"INSERT INTO t SELECT generate_series(100, 60000); NOTIFY news, 'large'",
		"SET datapunk.as_of = '"+db.Do("SELECT now()")+"'", "NOTIFY news, 'past'", "RESET datapunk.as_of")
	hears("a", "", "a", "large", "past")
	db.Await("SELECT count(*) FROM pg_logical_slot_get_changes('s', NULL, NULL, 'skip-empty-xacts', '1')", fmt.Sprint(20*3+59901+2))

	c.Lead().Do("NOTIFY news, 'from the next'")
	hears("from the next")
	b.Lead().Do("NOTIFY news, 'from here'", "NOTIFY news, 'last'")
	hears("from here", "last")
}

// TestClusterSlowListener: a follower cannot refuse the leader's notifications. It ends the session that does not take them.
func TestClusterSlowListener(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterSlowListener)
}

func testClusterSlowListener(t *testing.T) {
	a := servertest.NewPeer(t, map[string]string{"datapunk.election_timeout": "5s"}).Start()
	b := a.AddMember()
	var slow []*servertest.Client
	for range 30 { // each counts what waits for it
		s := b.LocalReader()
		s.Do("LISTEN news", "BEGIN")
		slow = append(slow, s)
	}
	a.Writer().Do("SELECT count(pg_notify('news', rpad(g::text, 7900))) FROM generate_series(1, 1200) g")
	b.Reader().Do("SELECT 1") // all have had their chance
	a.Writer().Do("NOTIFY news")
	b.Reader().Await("SELECT count(*) FROM pg_stat_activity WHERE state = 'idle in transaction'", "28")
	ended := 0
	for _, s := range slow {
		if _, err := s.Try("SELECT 1"); err != nil {
			ended++
		}
	}
	if ended != 2 {
		t.Errorf("%d sessions were ended, and without two the rest fits", ended)
	}
}

// TestClusterMonitors: the leader shows its followers, and a follower its leader, where PostgreSQL shows standbys.
func TestClusterMonitors(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterMonitors)
}

func testClusterMonitors(t *testing.T) {
	a, b, c := servertest.StartCluster(t, nil, "CREATE TABLE t (at timestamptz)", "CREATE ROLE plain LOGIN")
	d, db := a.AddMember(), a.Writer()
	db.Await("SELECT string_agg(concat_ws(' ', application_name, client_addr, state, sync_state, sync_priority), ', ' ORDER BY application_name) FROM pg_stat_replication",
		"node2 127.0.0.1 streaming quorum 1, node3 127.0.0.1 streaming quorum 1, node4 127.0.0.1 streaming async 0")
	servertest.Dial(t, strings.Replace(a.URL(), "postgres@", "plain@", 1)).Await("SELECT count(pid), count(state), count(client_addr) FROM pg_stat_replication", "3|0|0")
	db.Do("INSERT INTO t VALUES (now())")
	db.Await(`SELECT count(*) FROM pg_stat_replication WHERE pg_current_wal_lsn() = ALL (ARRAY[sent_lsn, write_lsn, flush_lsn, replay_lsn])
		AND replay_lag IS NULL AND reply_time > now() - interval '5 s'`, "3")
	db.Await("SELECT (SELECT count(*) FROM pg_stat_wal_receiver), pg_last_wal_receive_lsn(), pg_last_xact_replay_timestamp()", "0||")
	end := db.Do("SELECT pg_current_wal_lsn()")
	b.Reader().Await("SELECT status, sender_host || ':' || sender_port, flushed_lsn, pg_last_wal_replay_lsn(), (SELECT count(*) FROM pg_stat_replication) FROM pg_stat_wal_receiver",
		"streaming|"+a.Options.Listen+"|"+end+"|"+end+"|0")

	d.Stop()
	db.Do("UPDATE t SET at = now()")
	after := db.Do("SELECT clock_timestamp()")
	db.Await("SELECT count(*) FROM pg_stat_replication WHERE application_name = 'node4' AND replay_lsn >= pg_current_wal_lsn()", "0")
	db.Await("SELECT count(*) FROM pg_stat_replication", "2")
	d.Start().Reader().Await("SELECT pg_last_xact_replay_timestamp() BETWEEN at - interval '1 ms' AND '"+after+"' FROM t", "t") // not when it was redone

	c.Lead().Await("SELECT string_agg(application_name, ' ' ORDER BY application_name) FROM pg_stat_replication WHERE replay_lsn = pg_current_wal_lsn()", "node1 node2 node4")
	a.LocalReader().Await("SELECT sender_host || ':' || sender_port FROM pg_stat_wal_receiver", c.Options.Listen)
}

// TestClusterZones: a spare in a zone of its own gets the vote of one of three in another.
func TestClusterZones(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterZones)
}

func testClusterZones(t *testing.T) {
	a, _, _ := servertest.StartCluster(t, map[string]string{"datapunk.zone": "west"})
	d := servertest.NewPeer(t, maps.Clone(a.Options.Settings))
	d.Options.Join, d.Options.Token, d.Options.Settings["datapunk.zone"] = a.Options.Listen, a.Token(""), "east"
	d.Start().LocalReader().Await("SELECT string_agg(zone || ' ' || role, ', ' ORDER BY zone, role) FROM datapunk.nodes", "east voter, west leader, west spare, west voter")
}

// TestClusterTakesBack: a leader without a majority answers no commit but an asynchronous one, and takes all back later.
func TestClusterTakesBack(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterTakesBack)
}

func testClusterTakesBack(t *testing.T) {
	a, b, c := servertest.StartCluster(t, nil, "CREATE TABLE t AS SELECT 1 AS a", "CREATE TABLE kept AS SELECT 1 AS a")
	db := a.Writer()
	db.Do("SET synchronous_commit = off")
	var stopping sync.WaitGroup
	stopping.Go(b.Stop)
	stopping.Go(c.Stop)
	stopping.Wait()
	db.Do("UPDATE t SET a = 2; CREATE TABLE lost AS SELECT 1")
	db.Refuses("UPDATE t SET a = 3; DROP TABLE kept", "FATAL") // which is always synchronous
	a.Check()
	b.Start()
	c.Start().Writer().Do("UPDATE t SET a = a + 10")
	a.Start().Reader().Await("SELECT t.a, kept.a, to_regclass('lost') FROM t, kept", "11|1|")
	if a.Check(); !strings.Contains(a.ServerLog.String(), "took back") {
		t.Error("the log does not tell of it")
	}
}

// TestClusterRefusals: what cannot join is told why.
func TestClusterRefusals(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterRefusals)
}

func testClusterRefusals(t *testing.T) {
	a, other := servertest.NewPeer(t, nil).Start(), servertest.NewPeer(t, nil).Start()
	db := a.Writer()
	db.Await("SELECT count(*) FROM datapunk.nodes", "0")
	db.Refuses("CALL datapunk.drain('1')", "in no cluster")
	db.Do("BEGIN; CREATE TABLE t ()") // a founder waits for it, and may give up
	a.Writer().Refuses("SET statement_timeout = 200; SELECT 1; CALL datapunk.token()", "transaction block")
	impatient := a.Writer()
	impatient.Do("SET statement_timeout = 300")
	impatient.Refuses("CALL datapunk.token()", "statement timeout")
	db.Do("COMMIT")
	a.Stop()
	a.Start().Writer().Await("SELECT count(*) FROM datapunk.nodes", "0")

	good, brief := a.Token(""), a.Token("'1 microsecond'")
	foreign := other.Token("")
	other.Stop()
	used := servertest.NewPeer(t, nil).Start()
	used.Stop()
	time.Sleep(1100 * time.Millisecond)
	forged := good[:len(good)-5] + "AAAAA"
	for words, o := range map[string]config.Options{"needs a token": {}, "is not whole": {Token: good[:40]}, "of another cluster": {Token: foreign}, "has expired": {Token: brief},
		"not made by this cluster": {Token: forged}, "has a database": {Token: good, Data: used.Options.Data}} {
		p := servertest.NewPeer(t, nil)
		if p.Options.Join, p.Options.Token = a.Options.Listen, o.Token; o.Data != "" {
			p.Options.Data = o.Data
		}
		if err := p.TryStart(); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%v, want an error with %q", err, words)
		}
	}
	duplicate := servertest.NewPeer(t, nil)
	duplicate.Options.Data = a.Options.Data
	if err := duplicate.TryStart(); err == nil || !strings.Contains(err.Error(), "used by another node") {
		t.Errorf("a second node on a member's directory: %v", err)
	}
}

// TestClusterStream: slots and the archive go on at the next leader, with the same positions.
func TestClusterStream(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterStream)
}

func testClusterStream(t *testing.T) {
	target, err := backup.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	a, b, c := servertest.StartCluster(t, map[string]string{"datapunk.archive": target.Name}, "CREATE TABLE t (id int PRIMARY KEY, v text)",
		"SELECT pg_create_logical_replication_slot('early', 'test_decoding')", "INSERT INTO t SELECT g, repeat('x', 1000) FROM generate_series(101, 2100) g")
	const changes = "SELECT count(*), md5(string_agg(lsn || ' ' || xid || data, '')) FROM pg_logical_slot_peek_changes('%s', NULL, NULL)"
	db := a.Writer()
	db.Do("SELECT pg_create_logical_replication_slot('late', 'test_decoding')", "SELECT pg_create_logical_replication_slot('brief', 'test_decoding', true)",
		"INSERT INTO t VALUES (1)", "SELECT pg_logical_slot_get_changes('late', NULL, NULL)", "ALTER TABLE t ADD more int", "UPDATE t SET v = v || 'y'")
	early, late := db.Do(fmt.Sprintf(changes, "early")), db.Do(fmt.Sprintf(changes, "late"))
	db = b.Lead()
	db.Await("SELECT string_agg(slot_name, ',' ORDER BY slot_name) FROM pg_replication_slots", "early,late")
	db.Await(fmt.Sprintf(changes, "early"), early)
	db.Await(fmt.Sprintf(changes, "late"), late)
	db.Do("INSERT INTO t VALUES (2)", "SELECT pg_drop_replication_slot('early')")
	db = c.Lead()
	db.Do("INSERT INTO t VALUES (3)")
	db.Await("SELECT count(*) FROM pg_replication_slots", "1")
	const state = "SELECT count(*), md5(string_agg(t::text, '' ORDER BY id)) FROM t"
	want := db.Do(state)
	c.Stop() // a leader archives all when it stops
	servertest.RestoreAt(t, target, "").Await(state, want)
}

// TestClusterSegments: each node makes its own column segments, of the rows that it has redone.
func TestClusterSegments(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterSegments)
}

func testClusterSegments(t *testing.T) {
	a, b, c := servertest.StartCluster(t, map[string]string{"autovacuum_naptime": "1"})
	db := a.Writer()
	db.Do("CREATE TABLE t (id int PRIMARY KEY, v int) WITH (datapunk.columnar = on)", "INSERT INTO t SELECT g, g FROM generate_series(1, 5000) g")
	for _, p := range []*servertest.Peer{b, c} {
		p.Reader().Await("SELECT sum(rows) FROM datapunk.segments WHERE segment IS NOT NULL", "5000")
	}
	db.Do("DELETE FROM t WHERE id % 100 = 0", "UPDATE t SET v = 0 WHERE id < 50", "CREATE TABLE u (a int PRIMARY KEY)")
	servertest.WantSameOn(db, "SELECT count(*), sum(v) FROM t", b, c)
	if b.Node.SegmentScans() == 0 {
		t.Error("the follower read no segments")
	}
	db = b.Lead()
	db.Do("INSERT INTO t VALUES (0, 7)", "CREATE TABLE w AS SELECT 1")
	servertest.WantSameOn(db, "SELECT count(*), sum(v) FROM t, w", a, c)
	for _, p := range []*servertest.Peer{a, b, c} {
		p.Check()
	}
}

// TestFollowerCounts: a follower plans with about the leader's numbers of rows, also if it redoes commits before anybody asks.
func TestFollowerCounts(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testFollowerCounts)
}

func testFollowerCounts(t *testing.T) {
	const rows = "SELECT round(reltuples::numeric, -2) FROM pg_class WHERE relname = 't'"
	a, b, _ := servertest.StartCluster(t, nil)
	db := a.Writer()
	db.Do("BEGIN", "CREATE TABLE t (id int)", "CREATE INDEX ON t (id)", "INSERT INTO t SELECT generate_series(1, 5000)", "COMMIT", "ANALYZE t")
	db.Do("INSERT INTO t SELECT generate_series(1, 400)") // too few for an ANALYZE
	servertest.WantSameOn(db, "SELECT count(*) FROM t", b)
	b.Reader().Await(rows, "5400")
	b.Stop()
	b.Start()
	b.Reader().Await(rows, "5400")
	b.Stop()
	if err := os.RemoveAll(b.Options.Data + "/pg_stat"); err != nil { // as after a crash
		t.Fatal(err)
	}
	db.Do("INSERT INTO t VALUES (0)")
	b.Start()
	db.Do("SET synchronous_commit = remote_apply")
	db.Await("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'", "2")
	db.Do("INSERT INTO t VALUES (0)")
	b.Reader().Await(rows, "5000") // a guess, by the statistics
	db.Do("ANALYZE t")
	b.Reader().Await(rows, "5400")
}
