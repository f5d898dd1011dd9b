package raftgroup_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// TestTimeoutsWhileIsolated runs statements that need other nodes just after their coordinator has been cut off.
func TestTimeoutsWhileIsolated(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testTimeoutsWhileIsolated)
}

func testTimeoutsWhileIsolated(t *testing.T) {
	nodes, c := threeNodes(t)
	c.Run(`CREATE TABLE plain (id int PRIMARY KEY, n int); CREATE TABLE keyless (n int); CREATE SEQUENCE s; CREATE TABLE large (id int PRIMARY KEY, body text);
		SELECT create_distributed_table('large', 'id');
		INSERT INTO large SELECT id, (SELECT string_agg(md5(g::text), '') FROM generate_series(1, 2000) g) FROM generate_series(1, 9) id`)
	cases := []struct{ before, statement string }{
		{"", "UPDATE t SET n = 1 WHERE id = " + rowOn(c, 3)},
		{"", "INSERT INTO t VALUES (1000, 0)"},
		{"", "SELECT count(*) FROM t"},
		{"", "INSERT INTO plain VALUES (1, 0)"},
		{"", "INSERT INTO keyless VALUES (1)"},
		{"", "INSERT INTO keyless VALUES (2)"},
		{"", "SELECT nextval('s')"},
		{"", "SELECT nextval('s')"},
		{"", "SELECT last_value FROM s"},
		{"", "SELECT pg_current_xact_id()"},
		{"", "SELECT pg_advisory_xact_lock(1)"},
		{"", "CREATE TABLE moved ()"},
		{"BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT count(*) FROM t"},
		{"BEGIN ISOLATION LEVEL SERIALIZABLE", "SELECT count(*) FROM t"},
		{"BEGIN; DECLARE c CURSOR FOR SELECT md5(body) FROM large; FETCH c", "FETCH ALL c"},
		{"BEGIN; INSERT INTO t SELECT generate_series(2000, 2020)", "COMMIT"},
		{"BEGIN; INSERT INTO t SELECT generate_series(3000, 3020)", "SELECT pg_sleep(100)"},
		{"BEGIN; SAVEPOINT s; INSERT INTO t SELECT generate_series(4000, 4020)", "SELECT pg_sleep(100)"},
		{"BEGIN; SAVEPOINT s; INSERT INTO t SELECT generate_series(5000, 5020)", "ROLLBACK TO s"},
	}
	// The lease is still valid in the first round, and has expired in the second.
	for _, delay := range []time.Duration{0, 4 * election} {
		conns := make([]*nodetest.Conn, len(cases))
		for i, x := range cases {
			conns[i] = nodes[2].connectWith(localCoordinator + "&statement_timeout=1s")
			if conns[i].Run("SELECT count(*) FROM t"); x.before != "" {
				conns[i].Run(x.before)
			}
		}
		heal := nodes[2].cut(nodes[0], nodes[1])
		time.Sleep(delay)
		var clients sync.WaitGroup
		for i, x := range cases {
			clients.Go(func() {
				began := time.Now()
				var err error
				if i%2 == 0 {
					_, err = conns[i].Try(x.statement)
				} else {
					err = conns[i].ExecParams(t.Context(), x.statement, nil, nil, nil, nil).Read().Err
				}
				if took := time.Since(began); err == nil && x.statement != "ROLLBACK TO s" || took > time.Second+election*3/2 {
					t.Errorf("%v after the cut, %s; %s: after %v: %v", delay, x.before, x.statement, took, err)
				}
				_, _ = conns[i].Try("ROLLBACK")
			})
		}
		clients.Wait()
		heal()
		time.Sleep(20 * election)
		c.Want("SELECT count(*), sum(n) FROM t", "100|0")
	}
}

// TestCancelWhileIsolated cancels a statement that a follower has carried to the leader, at different times after a cut.
func TestCancelWhileIsolated(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testCancelWhileIsolated)
}

func testCancelWhileIsolated(t *testing.T) {
	nodes, c := threeNodes(t)
	c.Run("CREATE TABLE plain (n int)")
	cancel := func(conn *nodetest.Conn, after time.Duration) {
		time.AfterFunc(after, func() { _ = conn.CancelRequest(t.Context()) })
	}
	for i, delay := range []time.Duration{election / 10, election, election * 5 / 2} {
		carried, moved := nodes[2].connectWith("datapunk.coordinator=leader"), nodes[2].connectWith(localCoordinator)
		moved.Run("CREATE TEMP TABLE moves ()")
		var clients sync.WaitGroup
		for _, conn := range []*nodetest.Conn{carried, moved} {
			cancel(conn, election)
			conn.Fails("SELECT pg_sleep(100)", "57014")
		}
		for _, conn := range []*nodetest.Conn{carried, moved} {
			cancel(conn, election/10+delay)
			clients.Go(func() {
				began := time.Now().Add(election/10 + delay)
				_, err := conn.Try("INSERT INTO plain SELECT 1 FROM pg_sleep(1)") // it commits behind the cut
				if took := time.Since(began); err == nil || !strings.Contains(nodetest.Describe(err), "may or may not") || took > election*3/2 {
					t.Errorf("a cancel %v after the cut has taken %v: %v", delay, took, err)
				}
			})
		}
		time.Sleep(election / 10)
		heal := nodes[2].cut(nodes[0], nodes[1])
		clients.Wait()
		heal()
		time.Sleep(10 * election)
		c.Want("SELECT count(*) FROM plain", fmt.Sprint(2*(i+1)))
	}

	// A short outage only delays the cancel.
	conn := nodes[2].connectWith("datapunk.coordinator=leader")
	time.AfterFunc(election, func() { time.AfterFunc(election/2, nodes[2].cut(nodes[0], nodes[1])) })
	cancel(conn, election+election/10)
	conn.Fails("SELECT pg_sleep(100)", "57014")
	conn.Want("SELECT 1", "1")
}

// TestStaleReadsWhileIsolated cuts a follower off under transfers between groups, at different moments.
func TestStaleReadsWhileIsolated(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testStaleReadsWhileIsolated)
}

func testStaleReadsWhileIsolated(t *testing.T) {
	nodes, c := threeNodes(t)
	c.Run("CREATE TABLE visits (n int)")
	transfer := fmt.Sprintf("UPDATE t SET n = n + CASE id WHEN %s THEN 2 ELSE -1 END WHERE id IN (%[1]s, %s, %s)", rowOn(c, 1), rowOn(c, 2), rowOn(c, 3))
	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for sql, pause := range map[string]time.Duration{transfer: 410 * time.Millisecond, "INSERT INTO visits VALUES (1)": 270 * time.Millisecond} {
		writer := nodes[0].connect()
		writers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pause) {
				_, _ = writer.Try(sql)
			}
		})
	}
	const options = "default_transaction_read_only=on&datapunk.max_staleness=-1&statement_timeout=1s"
	for round := range 3 {
		time.Sleep(5*election + time.Duration(round)*130*time.Millisecond)
		reader := nodes[2].connectWith(options)
		heal := nodes[2].cut(nodes[0], nodes[1])
		for range 4 {
			reader.Want("SELECT count(*), sum(n), max(n) > 0 FROM t", "100|0|t")
			time.Sleep(2 * election)
		}
		nodes[2].connectWith(options).Want("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*), sum(n) FROM t", "100|0")
		heal()
		time.Sleep(15 * election)
	}
}

// TestHungCoordinator checks that only the database in which a follower has coordinated waits for its lease.
func TestHungCoordinator(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testHungCoordinator)
}

func testHungCoordinator(t *testing.T) {
	nodes, c := threeNodes(t)
	in := func(database string, p *peer) *nodetest.Conn {
		return nodetest.Connect(t, "postgres://postgres@"+p.Addr()+"/"+database+"?sslmode=disable&"+localCoordinator)
	}
	c.Run("CREATE DATABASE other")
	c.Run("CREATE DATABASE shop")
	other, shop := in("other", nodes[0]), in("shop", nodes[0])
	distribute(shop)
	nodes[1].connectWith(localCoordinator).Want(total, all)
	hung := nodes[2].connectWith(localCoordinator)
	hung.Run("BEGIN; SELECT FROM t")

	// A follower that comes to another database respects the locks that were taken there without telling it.
	shop.Run("BEGIN; ALTER TABLE t ADD added int DEFAULT 7")
	late := in("shop", nodes[1])
	late.Fails("SET lock_timeout = 100; SELECT FROM t", "lock timeout")
	shop.Run("COMMIT")
	late.Want("SELECT min(added) FROM t", "7")

	nodes[2].cut(nodes[0], nodes[1])
	began := time.Now()
	for _, sql := range []string{"CREATE TEMP TABLE scratch (i int)", "CREATE TABLE a (i serial PRIMARY KEY)", "ALTER TABLE a ADD j int", "TRUNCATE a",
		"CREATE INDEX CONCURRENTLY ON a (j)", "VACUUM FULL a", "DROP TABLE a", "DISCARD TEMP"} {
		other.Run(sql)
		shop.Run(sql)
		if took := time.Since(began); took > election/2 {
			t.Fatalf("%s has waited for %v", sql, took)
		}
	}
	c.Run("BEGIN; LOCK t IN ACCESS EXCLUSIVE MODE")
	if took := time.Since(began); took < 2*election {
		t.Errorf("a lock was granted after %v, while the follower's lease was valid", took)
	}
}

// TestStatusDuringPartitions asks each side.
func TestStatusDuringPartitions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testStatusDuringPartitions)
}

func testStatusDuringPartitions(t *testing.T) {
	nodes, _ := threeNodes(t)
	var admins []*nodetest.Conn
	for _, p := range nodes {
		admins = append(admins, p.connectWith("default_transaction_read_only=on&datapunk.max_staleness=-1"))
	}
	check := func(c *nodetest.Conn, quorum, advice string, states ...string) {
		t.Helper()
		c.Want("SELECT state, may_fail FROM datapunk.quorum_status", quorum)
		c.Want("SELECT state FROM datapunk.nodes ORDER BY id", states...)
		if got := c.Run("SELECT advice FROM datapunk.quorum_status"); !strings.Contains(got, advice) {
			t.Errorf("got the advice %q, want %q", got, advice)
		}
	}
	t.Cleanup(nodes[1].host.Cut(nodes[2].host))
	time.Sleep(3 * election)
	for _, c := range admins {
		check(c, "degraded|0", "Node 2 reaches node 3 only through another", "ready", "ready", "ready")
	}
	nodes[2].cut(nodes[0])
	t.Cleanup(nodes[2].host.Cut(nodes[1].host))
	time.Sleep(3 * election)
	check(admins[0], "degraded|0", "Node 3 is dead", "ready", "ready", "dead")
	check(admins[2], "no leader|0", "may be working without it", "unreachable", "unreachable", "ready")
	admins[2].Want("SELECT detail FROM datapunk.health WHERE name = 'raft groups'", "group 1 has no leader that this node reaches")
}
