package raftgroup_test

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestLocalCoordinator(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a, c := found(t, "datapunk.raft_groups=1", "datapunk.voters=1")
	b := a.join()
	c.Run("CREATE DATABASE shop")
	url := func(p *peer, role string) string {
		return "postgres://" + role + "@" + p.Addr() + "/shop?sslmode=disable"
	}
	admin := nodetest.Connect(t, url(a, "postgres"))
	distribute(admin)
	admin.Run(`CREATE TABLE events (at int, tenant int) PARTITION BY RANGE (at) WITH (datapunk.auto_partition = 10, datapunk.distribution_column = tenant);
		CREATE ROLE app LOGIN; GRANT ALL ON events TO app`)

	_, err := nodetest.Dial(t.Context(), url(b, "app")+"&datapunk.coordinator=local")
	wantError(t, err, "permission denied to set parameter")
	reader := nodetest.Connect(t, url(b, "app")+"&default_transaction_read_only=on")
	reader.Fails("SET datapunk.coordinator = local", "after connection start")
	admin.Fails("SET ROLE app; ALTER ROLE app SET datapunk.coordinator = local", "permission denied")
	admin.Run("ALTER ROLE app SET datapunk.coordinator = local")
	admin.Fails("SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(60)", "terminating")

	local := nodetest.Connect(t, url(b, "app"))
	local.Run("INSERT INTO events SELECT g, g FROM generate_series(1, 25) g")
	local.Want("SELECT count(*), count(DISTINCT tableoid), pg_is_in_recovery() FROM events", "25|3|t")
	admin = nodetest.Connect(t, url(a, "postgres"))
	admin.Run(`ALTER TABLE events SET (datapunk.hash_column = tenant, datapunk.hash_partitions = 1); INSERT INTO events VALUES (30, 1); DROP TABLE events_p30_h0`)
	local.Want("INSERT INTO events VALUES (30, 1) RETURNING tableoid::regclass", "events_p30_h0")
	cluster := coordinators{url(a, "postgres"), url(b, "postgres") + "&datapunk.coordinator=local"}
	t.Run("handover", cluster.testHandover)
	t.Run("session state", cluster.testSessionState)
	t.Run("listeners", cluster.testListeners)
	t.Run("HTTP", func(t *testing.T) { testDDLOverHTTP(t, b) })
	t.Run("long keys", cluster.testLongKeys)
	t.Run("snapshots", func(t *testing.T) {
		cluster.testSnapshots(t)
		c.Run("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)")
		checkSnapshots(a.connect(), nodetest.Connect(t, "postgres://postgres@"+b.Addr()+"/postgres?default_transaction_read_only=on&datapunk.max_staleness=0"), c)
	})
	t.Run("locks", cluster.testLocks)
	t.Run("transaction IDs", cluster.testXIDs)
	t.Run("sequences", cluster.testSequences)
	t.Run("reference keys", func(t *testing.T) { cluster.testReferenceKeys(t, a, b) })
	c.Fails("CREATE DATABASE copy TEMPLATE shop", "is being accessed by other users")
	nodetest.Connect(t, url(b, "app")+"&datapunk.coordinator=leader&password=secret").Run("TRUNCATE events")
	c.Run("DROP DATABASE shop WITH (FORCE)")
}

// TestLastDistributedTable undistributes it under sessions that coordinate on a follower.
func TestLastDistributedTable(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testLastDistributedTable)
}

func testLastDistributedTable(t *testing.T) {
	a, c := found(t, "datapunk.raft_groups=1", "datapunk.voters=1")
	b := a.join()
	distribute(c)
	used, unused, unmovable := b.connectWith(localCoordinator), b.connectWith(localCoordinator), b.connectWith(localCoordinator)
	used.Run("SET work_mem = '7MB'; INSERT INTO t VALUES (101)")
	unmovable.Run("DECLARE c CURSOR WITH HOLD FOR SELECT 1")
	repeating := b.connectWith(localCoordinator) // the second statement of a shape is analyzed before it starts
	repeating.Run("UPDATE t SET n = 1 WHERE id = 3")
	c.Run("SELECT undistribute_table('t')")
	repeating.Run("UPDATE t SET n = 1 WHERE id = 4")
	used.Want("INSERT INTO t VALUES (102) RETURNING current_setting('work_mem'), pg_is_in_recovery()", "7MB|f")
	must(t, unused.ExecParams(t.Context(), "INSERT INTO t VALUES (103)", nil, nil, nil, nil).Read().Err)
	unmovable.Fails("INSERT INTO t VALUES (104)", "terminating connection")
	c.Want("SELECT count(*) FROM t", "103")
}
