package cluster

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

func TestDistributedTransactions(t *testing.T) {
	testsize.Slow(t)
	a, b, c := servertest.StartCluster(t, map[string]string{"datapunk.history": "10min"}, `CREATE EXTENSION citus;
		CREATE TABLE regions (id int PRIMARY KEY, name text);
		CREATE TABLE accounts (id int PRIMARY KEY, region int REFERENCES regions, balance int, email text UNIQUE);
		CREATE TABLE orders (account int REFERENCES accounts ON DELETE CASCADE, id serial, total int, PRIMARY KEY (account, id));
		CREATE VIEW totals AS SELECT account, sum(total) FROM orders GROUP BY account;
		CREATE FUNCTION everything() RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM accounts); END';
		INSERT INTO regions VALUES (0, 'east'), (1, 'west');
		INSERT INTO accounts SELECT g, g % 2, 100, 'u' || g FROM generate_series(1, 60) g;
		INSERT INTO orders (account, total) SELECT 1 + g % 50, g FROM generate_series(1, 200) g`)
	queries := []string{
		"SELECT count(*), sum(balance), max(email) FROM accounts",
		"SELECT count(email) FROM accounts WHERE email > 'u3'",
		"SELECT name, count(o.id), avg(total) FROM accounts a LEFT JOIN orders o ON o.account = a.id JOIN regions r ON r.id = region GROUP BY 1 ORDER BY 1",
		"SELECT count(*) FROM orders o JOIN accounts a ON a.id = o.total",
		"SELECT id FROM accounts a WHERE NOT EXISTS (SELECT FROM orders WHERE account = a.id) ORDER BY id DESC LIMIT 3",
		"SELECT max(sum) FROM totals JOIN accounts ON id = account"}
	leader, plain := a.Writer(), map[string]string{}
	for _, sql := range queries {
		plain[sql] = leader.Do(sql)
	}
	leader.Do("SELECT create_distributed_table('accounts', 'id'), create_distributed_table('orders', 'account')")

	for _, db := range []*servertest.Client{a.Writer(), b.Coordinator(), c.Reader()} {
		for _, sql := range queries {
			db.Want(sql, plain[sql])
			db.Do("SET datapunk.distribute = always; SET enable_seqscan = off")
			if db.Want(sql, plain[sql]); !strings.Contains(db.Do("EXPLAIN ANALYZE "+sql), "in 3 groups") {
				t.Errorf("%s has no fragments", sql)
			}
			db.Do("RESET ALL")
		}
	}
	checkScopes(a)
	checkRoundTrips(b)
	checkLocalCoordinator(a, b, c)
	checkOldSnapshots(a, b)
	checkDDLUnderLoad(a, b, c)
	checkOnlineDistribution(a, b, c)
	checkMovedRow(a)
	checkRepeatedStatements(a)
	checkSerializableAcrossGroups(a, b, c)
	checkEarlierSnapshots(a, b)
	checkLostLock(a, c)
}

func checkScopes(a *servertest.Peer) {
	db, snapshots := a.Writer(), &a.Node.ShardCounters().Snapshots
	for sql, global := range map[string]bool{
		"SELECT * FROM regions":                                                                  false,
		"UPDATE accounts SET balance = balance WHERE id = 1":                                     false,
		"SELECT * FROM accounts a LEFT JOIN totals ON account = id WHERE id = 2":                 false,
		"SELECT (SELECT count(*) FROM orders WHERE account = a.id) FROM accounts a WHERE id = 3": false,
		"SELECT * FROM accounts WHERE id IN (1, 2)":                                              true,
		"SELECT * FROM accounts a, orders WHERE a.id = 1 AND account = 2":                        true,
		"SELECT * FROM accounts a LEFT JOIN orders ON account = a.id AND a.id = 1":               true,
		"SELECT * FROM (SELECT * FROM accounts ORDER BY balance LIMIT 3) s WHERE id = 1":         true,
		"SELECT * FROM accounts a JOIN regions r ON r.id = region WHERE a.id = 1":                true,
		"SELECT everything() FROM accounts WHERE id = 1":                                         true,
	} {
		const runs = 20 // background work takes a few snapshots too
		before := snapshots.Load()
		for range runs {
			db.Do(sql)
		}
		if n := snapshots.Load() - before; (n >= runs) != global {
			a.Errorf("%s: %d global snapshots in %d runs", sql, n, runs)
		}
	}
}

// checkRoundTrips wants one call to read and lock a row, and one to write and commit it.
func checkRoundTrips(b *servertest.Peer) {
	db, calls := b.Coordinator(), &b.Node.ShardCounters().RemoteCalls
	for id := range 10 {
		before := calls.Load()
		db.Do(fmt.Sprint("UPDATE accounts SET balance = balance WHERE id = ", id+1))
		if n := calls.Load() - before; n > 2 {
			b.Errorf("an update by key makes %d calls", n)
		}
	}
}

func checkLocalCoordinator(a, b, c *servertest.Peer) {
	leader, local, other := a.Writer(), b.Coordinator(), c.Coordinator()
	local.Want("SELECT pg_backend_pid() > 0, pg_is_in_recovery(), current_setting('transaction_read_only')", "t|t|off")
	for i, db := range []*servertest.Client{local, other, leader, local} {
		db.Want("INSERT INTO orders (account, total) VALUES (60, 0) RETURNING id", fmt.Sprint(201+i))
	}
	local.Do("BEGIN; INSERT INTO regions VALUES (2, repeat(md5('x'), 9999)); SAVEPOINT s; DELETE FROM accounts; ROLLBACK TO s; UPDATE accounts SET region = 2 WHERE id < 9; COMMIT")
	other.Want("SELECT count(*), min(length(name)) FROM accounts JOIN regions r ON r.id = region WHERE r.id = 2", "8|319968")
	other.Refuses("DELETE FROM regions WHERE id = 2", "violates foreign key")
	other.Refuses("INSERT INTO accounts VALUES (99, 0, 0, 'u1')", "duplicate key")
	c.LocalReader().Await("SELECT count(*) FROM accounts WHERE region = 2", "8")

	local.Do("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_advisory_xact_lock(1), balance FROM accounts WHERE id = 1")
	leader.Want("SELECT pg_try_advisory_xact_lock(1)", "f")
	leader.Refuses("BEGIN; LOCK accounts NOWAIT", "could not obtain lock")
	leader.Do("ROLLBACK")
	other.Do("UPDATE accounts SET balance = balance + 1")
	local.Want("SELECT sum(balance) FROM accounts", "6000")
	local.Refuses("UPDATE accounts SET balance = 0 WHERE id = 7", "40001")
	local.Do("ROLLBACK")

	for _, db := range []*servertest.Client{local, other} { // write skew within one shard
		db.Do("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT sum(total) FROM orders WHERE account = 60")
	}
	local.Do("UPDATE orders SET total = 1 WHERE account = 60 AND id = 201; COMMIT")
	other.Refuses("UPDATE orders SET total = 1 WHERE account = 60 AND id = 202; COMMIT", "40001")
	other.Want("ROLLBACK; BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM orders", "204")
	other.Do("ROLLBACK")

	leader.Do("CREATE ROLE clerk; GRANT SELECT ON accounts TO clerk; ALTER TABLE accounts ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON accounts USING (id < 4)")
	local.Want("SET ROLE clerk; SET datapunk.distribute = always; SELECT count(*) FROM accounts", "3")
	leader.Do("REVOKE SELECT ON accounts FROM clerk")
	local.Refuses("SELECT count(*) FROM accounts", "permission denied")
}

// checkDDLUnderLoad builds indexes while other nodes write. A missed lock would leave rows without entries.
func checkDDLUnderLoad(a, b, c *servertest.Peer) {
	leader := a.Writer()
	var done atomic.Bool
	var written atomic.Int64
	var clients sync.WaitGroup
	defer done.Store(true)
	for _, db := range []*servertest.Client{b.Coordinator(), c.Coordinator()} {
		clients.Go(func() {
			for !done.Load() {
				if _, err := db.Try(fmt.Sprintf("INSERT INTO orders (account, total) VALUES (%d, -1), (5, -1)", 1+written.Add(2)%60)); err != nil {
					a.Error(err)
					return
				}
			}
		})
	}
	leader.Do("DROP VIEW totals; ALTER TABLE orders ALTER total TYPE bigint", "CREATE INDEX one ON orders (total)", "BEGIN; TRUNCATE orders; ROLLBACK",
		"CREATE UNIQUE INDEX CONCURRENTLY two ON orders (id)", "CREATE EXTENSION amcheck")
	done.Store(true)
	clients.Wait()
	leader.Do("SELECT bt_index_check('one', true), bt_index_check('two', true)")
	leader.Want("SELECT count(*) FROM orders WHERE total < 0", fmt.Sprint(written.Load()))
}

// checkOldSnapshots wants the right rows or 40001 from a snapshot that is older than a table's or an index's storage.
func checkOldSnapshots(a, b *servertest.Peer) {
	const rewrite = "ALTER TABLE orders DROP CONSTRAINT orders_pkey, ADD PRIMARY KEY (account, id)"
	const orders, east = "SELECT count(*) FROM orders WHERE account = 60", "SELECT count(*) FROM regions WHERE md5(name) = md5('east')"
	leader, onLeader, onFollower := a.Writer(), a.Writer(), b.Coordinator()
	for _, c := range []struct {
		db                      *servertest.Client
		level, ddl, query, want string
	}{
		{onLeader, "REPEATABLE READ", rewrite, orders, "4"},
		{onLeader, "SERIALIZABLE", rewrite, orders, "4"},
		{onLeader, "REPEATABLE READ", "ALTER TABLE orders ADD noise float DEFAULT random()", orders, "40001"},
		{onFollower, "REPEATABLE READ", rewrite, orders, "40001"},
		{onFollower, "REPEATABLE READ", "UPDATE regions SET name = '' WHERE id = 0; CREATE INDEX ON regions (md5(name))", east, "1"},
		{onFollower, "REPEATABLE READ", "ALTER TABLE regions ADD noise float DEFAULT random()", east, "40001"},
	} {
		c.db.Do("BEGIN ISOLATION LEVEL " + c.level + "; SET enable_seqscan = off; SELECT")
		leader.Do(c.ddl)
		if got, err := c.db.Try(c.query); got != c.want && servertest.SQLState(err) != c.want {
			a.Errorf("%s, %s: %q, %v; want %s", c.level, c.ddl, got, err, c.want)
		}
		c.db.Do("ROLLBACK")
	}
}
