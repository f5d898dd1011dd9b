package cluster

import (
	"fmt"

	"datapunk/server/servertest"
)

// keyOn returns a value of a table's distribution column whose group a node leads, or does not.
func keyOn(db *servertest.Client, table string, p *servertest.Peer, led bool) string {
	return db.Do(fmt.Sprintf(`WITH s AS MATERIALIZED (SELECT k, get_shard_id_for_distribution_column('%s', k) shardid FROM generate_series(1, 40) k)
		SELECT min(k) FROM s JOIN pg_dist_placement USING (shardid) JOIN pg_dist_node USING (groupid) WHERE ('%s' LIKE '%%:' || nodeport) = %t`,
		table, p.Options.Listen, led))
}

// checkMovedRow lets a one-shard UPDATE wait for a row that moves to another group, which its subquery reads only afterwards.
func checkMovedRow(a *servertest.Peer) {
	mover, waiter := a.Writer(), a.Writer()
	mover.Do(`CREATE TABLE items (tenant int, id int, n int, PRIMARY KEY (tenant, id)); CREATE TABLE notes (tenant int, id int);
		SELECT create_distributed_table('items', 'tenant'), create_distributed_table('notes', 'tenant');
		INSERT INTO items SELECT g, 0, 0 FROM generate_series(100, 2000) g; ANALYZE items, notes`)
	from, to := keyOn(mover, "items", a, true), keyOn(mover, "items", a, false)
	mover.Do("INSERT INTO items SELECT "+from+", g, 0 FROM generate_series(1, 2) g",
		"BEGIN; UPDATE items SET n = 10 WHERE tenant = "+from, "UPDATE items SET tenant = "+to+" WHERE id = 2")
	pid, done := waiter.Do("SELECT pg_backend_pid()"), make(chan error)
	go func() {
		_, err := waiter.Try("UPDATE items i SET n = n + 1 + (SELECT count(*) FROM notes WHERE (tenant, id) = (i.tenant, i.id)) WHERE tenant = " + from)
		done <- err
	}()
	mover.Await("SELECT pg_blocking_pids("+pid+") = ARRAY[pg_backend_pid()]", "t")
	mover.Do("COMMIT")
	if err := <-done; err != nil {
		a.Error(err)
	}
	mover.Want("SELECT tenant || ':' || n FROM items WHERE id = 2", to+":10")
}

// checkRepeatedStatements covers auto-parameterized plans, which need a scope like any other.
func checkRepeatedStatements(a *servertest.Peer) {
	db, other, snapshots := a.Writer(), a.Writer(), &a.Node.ShardCounters().Snapshots
	before := snapshots.Load()
	for k := range 40 {
		db.Do(fmt.Sprintf("SELECT n FROM items WHERE tenant = %d AND id = 0", 100+k))
	}
	if n := snapshots.Load() - before; n >= 20 {
		a.Errorf("40 reads by key took %d global snapshots", n)
	}
	db.Do("CREATE TABLE copies (id int)")
	done := make(chan error, 1)
	go func() {
		var err error
		for k := 0; k < 100 && err == nil; k++ {
			_, err = other.Try(fmt.Sprintf("INSERT INTO notes VALUES (%d, 1); INSERT INTO copies VALUES (1)", k))
		}
		done <- err
	}()
	for len(done) == 0 && !a.Failed() {
		db.Want("SELECT (SELECT count(*) FROM notes) - (SELECT count(*) FROM copies WHERE id > 0)", "0")
	}
	if err := <-done; err != nil {
		a.Error(err)
	}
}

// checkLostLock stops the node that has granted the only lock of a transaction.
func checkLostLock(a, c *servertest.Peer) {
	db := a.Writer()
	key := keyOn(db, "items", c, true)
	db.Do("INSERT INTO items VALUES ("+key+", 3, 0)", "BEGIN; SELECT FROM items WHERE id = 3 AND tenant = "+key+" FOR UPDATE")
	c.Stop()
	db.Refuses("COMMIT", "40001")
}
