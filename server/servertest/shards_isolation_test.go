package servertest

import "fmt"

// keyOn returns a value of a table's distribution column whose group a node leads, or does not.
func keyOn(db *end, table string, p *peer, led bool) string {
	return db.do(fmt.Sprintf(`WITH s AS MATERIALIZED (SELECT k, get_shard_id_for_distribution_column('%s', k) shardid FROM generate_series(1, 40) k)
		SELECT min(k) FROM s JOIN pg_dist_placement USING (shardid) JOIN pg_dist_node USING (groupid) WHERE ('%s' LIKE '%%:' || nodeport) = %t`,
		table, p.options.Listen, led))
}

// checkMovedRow lets a one-shard UPDATE wait for a row that moves to another group, which its subquery reads only afterwards.
func checkMovedRow(a *peer) {
	mover, waiter := a.writer(), a.writer()
	mover.do(`CREATE TABLE items (tenant int, id int, n int, PRIMARY KEY (tenant, id)); CREATE TABLE notes (tenant int, id int);
		SELECT create_distributed_table('items', 'tenant'), create_distributed_table('notes', 'tenant');
		INSERT INTO items SELECT g, 0, 0 FROM generate_series(100, 2000) g; ANALYZE items, notes`)
	from, to := keyOn(mover, "items", a, true), keyOn(mover, "items", a, false)
	mover.do("INSERT INTO items SELECT "+from+", g, 0 FROM generate_series(1, 2) g",
		"BEGIN; UPDATE items SET n = 10 WHERE tenant = "+from, "UPDATE items SET tenant = "+to+" WHERE id = 2")
	pid, done := waiter.do("SELECT pg_backend_pid()"), make(chan error)
	go func() {
		_, err := waiter.try("UPDATE items i SET n = n + 1 + (SELECT count(*) FROM notes WHERE (tenant, id) = (i.tenant, i.id)) WHERE tenant = " + from)
		done <- err
	}()
	mover.comes("SELECT pg_blocking_pids("+pid+") = ARRAY[pg_backend_pid()]", "t")
	mover.do("COMMIT")
	if err := <-done; err != nil {
		a.Error(err)
	}
	mover.returns("SELECT tenant || ':' || n FROM items WHERE id = 2", to+":10")
}

// checkRepeatedStatements covers auto-parameterized plans, which need a scope like any other.
func checkRepeatedStatements(a *peer) {
	db, other, snapshots := a.writer(), a.writer(), &a.node.ShardCounters().Snapshots
	before := snapshots.Load()
	for k := range 40 {
		db.do(fmt.Sprintf("SELECT n FROM items WHERE tenant = %d AND id = 0", 100+k))
	}
	if n := snapshots.Load() - before; n >= 20 {
		a.Errorf("40 reads by key took %d global snapshots", n)
	}
	db.do("CREATE TABLE copies (id int)")
	done := make(chan error, 1)
	go func() {
		var err error
		for k := 0; k < 100 && err == nil; k++ {
			_, err = other.try(fmt.Sprintf("INSERT INTO notes VALUES (%d, 1); INSERT INTO copies VALUES (1)", k))
		}
		done <- err
	}()
	for len(done) == 0 && !a.Failed() {
		db.returns("SELECT (SELECT count(*) FROM notes) - (SELECT count(*) FROM copies WHERE id > 0)", "0")
	}
	if err := <-done; err != nil {
		a.Error(err)
	}
}

// checkLostLock stops the node that has granted the only lock of a transaction.
func checkLostLock(a, c *peer) {
	db := a.writer()
	key := keyOn(db, "items", c, true)
	db.do("INSERT INTO items VALUES ("+key+", 3, 0)", "BEGIN; SELECT FROM items WHERE id = 3 AND tenant = "+key+" FOR UPDATE")
	c.stop()
	db.refuses("COMMIT", "40001")
}
